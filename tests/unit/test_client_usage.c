/* mhactl's table of verbs: the help and the completion that are made of it, its manual page, and how command
 * lines are read. No verb is run, apart from those that only print. */
#include "client/ctl/verbs.h"
#include "common/base/text.h"
#include "common/usage/backup_usage.h"
#include "tests/unit/client_situation.h"

#define SCREEN_LINES 24

struct typed {
    char text[512];
    char *words[64];
    int count;
};

/* As a shell would, with double quotes. */
static void split(struct typed *typed, const char *text)
{
    snprintf(typed->text, sizeof typed->text, "%s", text);
    typed->count = 0;
    for (char *rest = typed->text; rest && *rest; rest += rest ? strspn(rest, " ") : 0) {
        bool quoted = *rest == '"';

        rest += quoted;
        typed->words[typed->count++] = strsep(&rest, quoted ? "\"" : " ");
    }
}

/* What it prints, to be freed. */
static char *printed_by(const char *command, enum ctl_exit expected)
{
    struct ctl ctl = {.socket = ""};
    struct typed typed;
    char *printed;
    size_t size;

    split(&typed, command);
    ctl.out = ctl.err = open_memstream(&printed, &size);
    CU_ASSERT_EQUAL(ctl_run(&ctl, typed.count, typed.words), expected);
    fclose(ctl.out);
    return printed;
}

static void expect(bool holds, const char *who, const char *what)
{
    if (!holds)
        fprintf(stderr, "%s: %s\n", who, what);
    CU_ASSERT(holds);
}

/* Returns their number. */
static unsigned check_lines(const char *text)
{
    unsigned count = 0;

    for (; *text; text = strchr(text, '\n') + 1, count++)
        expect(strcspn(text, "\n") <= 100, "too long", text);
    return count;
}

static void test_overview_fits_a_screen(void)
{
    char *printed;
    size_t size;
    FILE *out = open_memstream(&printed, &size);

    help_print_overview(out);
    fclose(out);
    CU_ASSERT(check_lines(printed) <= SCREEN_LINES);
    compare("usage_overview.txt", printed);
    free(printed);
}

static void test_help_of_each_verb(void)
{
    char *printed = printed_by("help", CTL_OK);
    const struct ctl_verb *verb;
    struct text all = {0};

    text_add(&all, "$ mhactl help\n%s", printed);
    free(printed);
    for (unsigned i = 0; (verb = ctl_verb_at(i)); i++) {
        char command[64], *same;

        snprintf(command, sizeof command, "%s --help", verb->usage->name);
        same = printed_by(command, CTL_OK);
        snprintf(command, sizeof command, "help %s", verb->usage->name);
        printed = printed_by(command, CTL_OK);
        CU_ASSERT_STRING_EQUAL(printed, same);
        if (!strchr(verb->usage->name, ' ')) /* it has the help of its commands */
            text_add(&all, "\n$ mhactl %s\n%s", command, printed);
        free(printed);
        free(same);
    }
    check_lines(all.data);
    compare("usage_verbs.txt", all.data);
    text_free(&all);
    free(printed_by("help nothing", CTL_USAGE));
    free(printed_by("help job nothing", CTL_USAGE));
}

static void test_completions(void)
{
    static const char *const shells[] = {"bash", "zsh", "fish"};

    for (unsigned i = 0; i < sizeof shells / sizeof shells[0]; i++) {
        char text[32], *printed;

        snprintf(text, sizeof text, "completion %s", shells[i]);
        printed = printed_by(text, CTL_OK);
        snprintf(text, sizeof text, "completion_%s.txt", shells[i]);
        compare(text, printed);
        free(printed);
    }
}

/* By the rules of the program that reads it. NULL: it is a mistake. *line points into *typed. */
static const struct ctl_verb *read_typed(const char *text, struct typed *typed, struct command_line *line)
{
    static const struct usage *const backups[] = {&backup_restore_usage, &backup_prune_usage, NULL};
    struct ctl ctl = {.socket = "", .err = fopen("/dev/null", "we")};
    const struct ctl_verb *verb;
    bool sound;
    int used;

    split(typed, text);
    verb = ctl_find_verb(&ctl, typed->count, typed->words, &used);
    if (verb && verb->kind == VERB_HANDS_OVER)
        sound = command_line_read(line, verb->usage, &(struct command_line_rules){.like_getopt = backups},
                                  typed->count - used, typed->words + used, NULL) == ERR_OK;
    else
        sound = verb && ctl_read_line(&ctl, verb, typed->count - used, typed->words + used, line);
    fclose(ctl.err);
    return sound ? verb : NULL;
}

static void check_example(const struct ctl_verb *verb, const char *example)
{
    const struct usage_option *option;
    struct command_line line;
    struct typed typed;
    bool read = read_typed(example, &typed, &line) == verb;

    expect(read, example, "is not a command line of its verb");
    for (unsigned i = 0; read && (option = usage_option_at(verb->usage, i)); i++)
        expect(!option->needed || option_is_given(&line, option->name), example, "lacks a needed option");
}

static void test_rows_are_complete(void)
{
    const struct usage_option *option;
    const struct ctl_verb *verb;

    for (unsigned i = 0; (verb = ctl_verb_at(i)); i++) {
        const struct usage *usage = verb->usage;

        for (unsigned k = 0; (option = usage_option_at(usage, k)); k++)
            expect(option->help && option->help[0], option->name, "is not explained");
        expect(usage->place != WORDS_FIRST || !usage_word_count(usage) || usage->lacking, usage->name,
               "has no complaint for a missing word");
        expect(verb->commands || usage->examples[0], usage->name, "has no example");
        for (unsigned k = 0; k < USAGE_EXAMPLES_MAX && usage->examples[k]; k++)
            check_example(verb, usage->examples[k]);
    }
}

/* ---- mhactl(1) ---- */

/* The lists below hold entries "\nverb\n" and "\nverb --option\n"; a verb stands for its commands too. */
static void list_entry(struct text *list, const char *name, const char *dashes, const char *option)
{
    text_add(list, "\n%.*s%s%s\n", (int)strcspn(name, " "), name, dashes, option);
}

static void list_option(struct text *list, const char *name, const struct usage_option *option)
{
    list_entry(list, name, " --", option->name);
    if (option->alias)
        list_entry(list, name, " --", option->alias);
    if (option->letter)
        list_entry(list, name, " -", (char[]){option->letter, '\0'});
}

/* ".It Cm failover Fl -to , -candidate Ar node Op Fl y", or ".It Fl s , -socket" for a common option. */
static void list_tag(struct text *list, char *tag)
{
    bool of_verb = strncmp(tag, ".It Cm ", 7) == 0, flag = false;
    char *rest = tag + (of_verb ? 7 : 4);
    const char *verb = of_verb ? strsep(&rest, " \n") : "mhactl";

    list_entry(list, verb, "", "");
    for (const char *word; (word = strsep(&rest, " \n"));) {
        if (flag && strcmp(word, "-") != 0)
            list_entry(list, verb, " -", word);
        flag = strcmp(word, "Fl") == 0 || (strcmp(word, ",") == 0 && rest[0] == '-');
    }
}

static void expect_among(const struct text *some, const struct text *all, const char *otherwise)
{
    for (const char *at = some->data; *at; at = strchr(at + 1, '\n') + 1) {
        char entry[128];

        snprintf(entry, sizeof entry, "%.*s", (int)strcspn(at + 1, "\n") + 2, at);
        expect(strstr(all->data, entry) != NULL, otherwise, entry + 1);
    }
}

static void test_manual_has_the_same_verbs_and_options(void)
{
    FILE *page = fopen("man/mhactl.1", "re");
    struct text table = {0}, manual = {0};
    const struct usage_option *option;
    const struct ctl_verb *verb;
    char tag[1024];

    CU_ASSERT_PTR_NOT_NULL_FATAL(page);
    while (fgets(tag, sizeof tag, page) && strcmp(tag, ".Ss JSON\n") != 0)
        if (strncmp(tag, ".It Cm ", 7) == 0 || strncmp(tag, ".It Fl ", 7) == 0)
            list_tag(&manual, tag);
    fclose(page);
    list_entry(&table, "mhactl", "", "");
    list_option(&table, "mhactl", &(struct usage_option){"help", .letter = 'h'});
    list_option(&table, "mhactl", &(struct usage_option){"version", .letter = 'V'});
    for (option = ctl_common_options; option->name; option++)
        list_option(&table, "mhactl", option);
    for (unsigned i = 0; (verb = ctl_verb_at(i)); i++) {
        list_entry(&table, verb->usage->name, "", "");
        for (unsigned k = 0; (option = usage_option_at(verb->usage, k)); k++)
            list_option(&table, verb->usage->name, option);
    }
    expect_among(&table, &manual, "not in mhactl(1)");
    expect_among(&manual, &table, "only in mhactl(1)");
    text_free(&table);
    text_free(&manual);
}

/* ---- reading ---- */

static void test_how_lines_are_read(void)
{
    static const struct {
        const char *typed, *read; /* the words, then the options in the row's order; NULL: a mistake */
    } cases[] = {
        {"failover -y --candidate db1 --to=db2", " to=db2 yes="},
        {"status --conf", NULL},
        {"status --watch --help", NULL},
        {"status --", NULL},
        {"trust db1 --reason -x", " db1 reason=-x"},
        {"trust --reason x db1", NULL},
        {"trust db1 db2", NULL},
        {"setup --vip a --node x --vip b", " vip=a vip=b node=x"},
        {"setup --endpoints db1", NULL},
        {"completion bash -o json", NULL},
        {"key generate -o file", " output=file"},
        {"key add --cluster a - --force", " - cluster=a force="},
        {"key add a b", NULL},
        {"key add -- a", " a"},
        {"key add -- a b", NULL},
        {"job run --wait script a -- -h --", " script a -h -- wait="},
        {"job run script a -", NULL},
        {"config set a -5 b = 1 -ojson", " a -5 b = 1 output=json"},
        {"config set a=1 b --accept-data-loss", NULL},
        {"config unset a b -ojson", " a b output=json"},
        {"restore --ov --t=latest --", " to=latest over="},
        {"restore --ov --t=latest -- --yes", NULL},
        {"backup prune -- --check", NULL},
        {"backup release --yes -- 1", " 1 yes="},
        {"backup release 1 -- 2", NULL},
        {"restore --c shop", NULL}, /* --check begins alike */
        {"restore --to=", NULL},
        {"restore -o json", NULL},
        {"backup init \"\"", NULL},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct command_line line;
        struct typed typed;
        char read[128] = "";
        bool sound = read_typed(cases[i].typed, &typed, &line) != NULL;

        for (int k = 0; sound && k < line.word_count; k++)
            text_append(read, sizeof read, " %s", line.words[k]);
        for (unsigned k = 0; sound && k < line.option_count; k++)
            for (unsigned n = 0; n < line.options[k].count; n++)
                text_append(read, sizeof read, " %s=%s", line.options[k].option->name,
                            line.options[k].values[n]);
        expect(cases[i].read ? sound && strcmp(read, cases[i].read) == 0 : !sound, cases[i].typed, read);
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("client_usage", NULL, NULL);
    CU_ADD_TEST(suite, test_overview_fits_a_screen);
    CU_ADD_TEST(suite, test_help_of_each_verb);
    CU_ADD_TEST(suite, test_completions);
    CU_ADD_TEST(suite, test_rows_are_complete);
    CU_ADD_TEST(suite, test_manual_has_the_same_verbs_and_options);
    CU_ADD_TEST(suite, test_how_lines_are_read);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
