#include "common/usage/command_line.h"

#include <assert.h>
#include <string.h>

struct reader {
    struct command_line *line;
    const struct usage *const *like_getopt;
    char **next, **end;
    bool after_value; /* a stray word may then be the rest of that value */
};

static bool is_name(const char *name, const char *text, size_t length)
{
    return name && strlen(name) == length && strncmp(name, text, length) == 0;
}

/* line->option_count: there is none. */
static unsigned find_name(const struct command_line *line, const char *text, size_t length)
{
    unsigned i = 0;

    while (i < line->option_count && !is_name(line->options[i].option->name, text, length) &&
           !is_name(line->options[i].option->alias, text, length))
        i++;
    return i;
}

static unsigned find_letter(const struct command_line *line, char letter)
{
    unsigned i = 0;

    while (i < line->option_count && (!letter || line->options[i].option->letter != letter))
        i++;
    return i;
}

/* The only name among the commands' options that begins like this; "": there is none, or several. */
static const char *complete_name(const struct usage *const *commands, const char *text, size_t length)
{
    const struct usage_option *option;
    const char *found = "";

    for (; commands && *commands; commands++)
        for (unsigned i = 0; (option = usage_option_at(*commands, i)); i++) {
            if (option->spelled_out || strncmp(option->name, text, length) != 0)
                continue;
            if (found[0] && strcmp(found, option->name) != 0)
                return "";
            found = option->name;
        }
    return found;
}

/* `argument` begins with a dash. *value is the one that is part of it, or NULL. */
static struct option_values *find_option(const struct reader *reader, char *argument, char **value)
{
    struct command_line *line = reader->line;
    unsigned index;

    if (argument[1] == '-') {
        size_t length = strcspn(argument + 2, "=");
        const char *whole = complete_name(reader->like_getopt, argument + 2, length);

        index = whole[0] ? find_name(line, whole, strlen(whole)) : find_name(line, argument + 2, length);
        *value = argument[2 + length] ? argument + 2 + length + 1 : NULL;
    } else {
        index = find_letter(line, argument[1]);
        *value = argument[1] && argument[2] ? argument + 2 : NULL;
    }
    return index < line->option_count ? &line->options[index] : NULL;
}

static enum error_code read_option(struct reader *reader, char *argument, struct error *err)
{
    const struct command_line *line = reader->line;
    char *value;
    struct option_values *given = find_option(reader, argument, &value);
    const struct usage_option *option;

    if (!given)
        return error_set(err, ERR_INVALID, "%s is not understood%s", argument,
                         line->usage->place == WORDS_ANYWHERE && line->word_count > 1
                             ? "; arguments that begin with a dash go after --"
                             : "");
    option = given->option;
    if (!option->value && value)
        return error_set(err, ERR_INVALID, "--%s takes no value", option->name);
    if (option->value && !value && reader->next < reader->end)
        value = *reader->next++;
    if (option->value && (!value || (reader->like_getopt && !value[0])))
        return error_set(err, ERR_INVALID, "--%s needs a value", option->name);
    if (given->count == OPTION_VALUES_MAX)
        return error_set(err, ERR_INVALID, "--%s is given too often", option->name);
    if (!option->repeats)
        given->count = 0;
    given->values[given->count++] = value ? value : "";
    reader->after_value = value != NULL;
    return option->check ? option->check(option->name, value, err) : ERR_OK;
}

/* The one before reader->next. */
static enum error_code read_word(struct reader *reader, struct error *err)
{
    struct command_line *line = reader->line;
    char *word = reader->next[-1];

    if (reader->like_getopt && !word[0])
        return error_set(err, ERR_INVALID, "an argument is empty");
    if (line->usage->place == WORD_OPTIONAL && line->word_count == 0)
        line->words = reader->next - 1;
    else if (line->usage->place != WORDS_ANYWHERE)
        return error_set(err, ERR_INVALID, "%s is not understood%s", word,
                         reader->after_value ? "; put a value with spaces in quotes" : "");
    line->words[line->word_count++] = word;
    reader->after_value = true;
    return ERR_OK;
}

static enum error_code read_first_words(struct reader *reader, struct error *err)
{
    struct command_line *line = reader->line;
    const struct usage *usage = line->usage;
    int argc = (int)(reader->end - reader->next), wanted = usage_word_count(usage);

    if (usage->count_words)
        line->word_count = usage->count_words(argc, reader->next);
    else
        while (line->word_count < wanted && line->word_count < argc &&
               line->words[line->word_count][0] != '-')
            line->word_count++;
    reader->next += line->word_count;
    return line->word_count < wanted ? error_set(err, ERR_INVALID, "%s", usage->lacking) : ERR_OK;
}

static void list_option(struct command_line *line, const struct usage_option *option)
{
    assert(line->option_count < sizeof line->options / sizeof line->options[0]);
    line->options[line->option_count++].option = option;
}

enum error_code command_line_read(struct command_line *line, const struct usage *usage,
                                  const struct command_line_rules *rules, int argc, char **argv,
                                  struct error *err)
{
    struct reader reader = {
        .line = line, .like_getopt = rules->like_getopt, .next = argv, .end = argv + argc};
    const struct usage_option *option;
    bool only_words = false;

    *line = (struct command_line){.usage = usage, .words = argv};
    for (unsigned i = 0; (option = usage_option_at(usage, i)); i++)
        list_option(line, option);
    for (option = rules->common; option && option->name; option++)
        list_option(line, option);
    if (usage->place == WORDS_FIRST)
        TRY(read_first_words(&reader, err));
    while (reader.next < reader.end) {
        char *argument = *reader.next++;
        bool ends_options = strcmp(argument, "--") == 0;

        if (only_words || argument[0] != '-' || (!argument[1] && usage->place == WORD_OPTIONAL))
            TRY(read_word(&reader, err));
        else if (ends_options &&
                 (rules->like_getopt || usage->place == WORDS_ANYWHERE || usage->place == WORD_OPTIONAL))
            only_words = true;
        else
            TRY(read_option(&reader, argument, err));
    }
    return ERR_OK;
}

bool command_line_takes(const struct command_line *line, const char *name)
{
    return find_name(line, name, strlen(name)) < line->option_count;
}

const struct option_values *option_values(const struct command_line *line, const char *name)
{
    unsigned index = find_name(line, name, strlen(name));

    assert(index < line->option_count);
    return &line->options[index];
}

bool option_is_given(const struct command_line *line, const char *name)
{
    return option_values(line, name)->count > 0;
}

char *option_value(const struct command_line *line, const char *name)
{
    return (char *)option_values(line, name)->values[0];
}

char *option_text(const struct command_line *line, const char *name)
{
    return option_is_given(line, name) ? option_value(line, name) : (char *)"";
}
