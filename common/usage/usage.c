#include "common/usage/usage.h"

#include <ctype.h>
#include <string.h>

#include "common/base/text.h"

#define LABEL_COLUMNS 28 /* with the margins on both sides */
#define SYNOPSIS_INDENT 14

const char *usage_last_word(const struct usage *usage)
{
    const char *space = strrchr(usage->name, ' ');

    return space ? space + 1 : usage->name;
}

int usage_word_count(const struct usage *usage)
{
    int count = 0;

    while (count < USAGE_WORDS_MAX && usage->words[count].value)
        count++;
    return count;
}

const struct usage_option *usage_option_at(const struct usage *usage, unsigned index)
{
    const struct usage_option *lists[] = {usage->options, usage->shared};

    for (unsigned i = 0; i < sizeof lists / sizeof lists[0]; i++)
        for (const struct usage_option *option = lists[i]; option && option->name; option++)
            if (index-- == 0)
                return option;
    return NULL;
}

/* A space and `piece`; on a new line, at `indent`, if they do not fit. Returns the column after them. */
static int print_piece(FILE *out, int column, int indent, const char *piece, size_t length)
{
    if (column + 1 + (int)length > USAGE_COLUMNS)
        column = fprintf(out, "\n%*s", indent - 1, "") - 1;
    return column + fprintf(out, " %.*s", (int)length, piece);
}

void usage_print_synopsis(FILE *out, const char *lead, const struct usage *usage)
{
    int column = fprintf(out, "%s mhactl %s", lead, usage->name);
    const struct usage_option *option;

    for (int i = 0; i < usage_word_count(usage); i++)
        column += fprintf(out, " %s", usage->words[i].value);
    for (unsigned i = 0; (option = usage_option_at(usage, i)); i++) {
        char piece[USAGE_COLUMNS];

        snprintf(piece, sizeof piece, "%s--%s%s%s%s%s", option->needed ? "" : "[", option->name,
                 option->value ? " " : "", option->value ? option->value : "", option->needed ? "" : "]",
                 option->repeats ? "..." : "");
        column = print_piece(out, column, SYNOPSIS_INDENT, piece, strlen(piece));
    }
    fputc('\n', out);
}

void usage_print_entry(FILE *out, const char *label, const char *text)
{
    int column = fprintf(out, "  %-*s", LABEL_COLUMNS - 3, label);

    if (strlen(label) > LABEL_COLUMNS - 4) /* the text begins on the next line */
        column = USAGE_COLUMNS;
    while (*text) {
        size_t length = strcspn(text, " ");

        column = print_piece(out, column, LABEL_COLUMNS, text, length);
        text += length + strspn(text + length, " ");
    }
    fputc('\n', out);
}

void usage_print_option(FILE *out, const struct usage_option *option)
{
    char label[USAGE_COLUMNS] = "";

    if (option->letter)
        text_append(label, sizeof label, "-%c, ", option->letter);
    if (option->name)
        text_append(label, sizeof label, "--%s", option->name);
    if (option->alias)
        text_append(label, sizeof label, ", --%s", option->alias);
    if (option->value)
        text_append(label, sizeof label, "%s%s", label[0] ? " " : "", option->value);
    usage_print_entry(out, label, option->help);
}

void usage_print(FILE *out, const struct usage *usage)
{
    const struct usage_option *option;
    bool listed = usage_option_at(usage, 0) != NULL;

    usage_print_synopsis(out, "usage:", usage);
    fprintf(out, "  %c%s.\n\n", toupper((unsigned char)usage->purpose[0]), usage->purpose + 1);
    for (option = usage->words; option < usage->words + USAGE_WORDS_MAX; option++)
        if (option->help) {
            usage_print_option(out, option);
            listed = true;
        }
    for (unsigned i = 0; (option = usage_option_at(usage, i)); i++)
        usage_print_option(out, option);
    if (listed)
        fputc('\n', out);
    for (unsigned i = 0; i < USAGE_EXAMPLES_MAX && usage->examples[i]; i++)
        fprintf(out, "  %-8s mhactl %s\n", i == 0 ? "Example:" : "", usage->examples[i]);
}
