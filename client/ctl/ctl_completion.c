/* Scripts for shells, made of the table of verbs.
 *
 * Each first works out `verb`, the name of the verb or command that has been typed so far. It passes over
 * `help`, which is followed by just such a name. */
#include <string.h>

#include "client/ctl/verbs.h"

/* Commands that print what is offered. */
static const char *const listings[] = {
    [OFFER_NODES] = "mhactl --timeout 1000 list 2>/dev/null | awk '!NF {exit} NR > 1 {print $1}'",
    [OFFER_INTERFACES] = "ls /sys/class/net 2>/dev/null",
};

/* Each way to write the option, between `before` and `after`, and `separator` between them. */
static void print_spellings(FILE *out, const struct usage_option *option, const char *before,
                            const char *after, const char *separator)
{
    fprintf(out, "%s--%s%s", before, option->name, after);
    if (option->alias)
        fprintf(out, "%s%s--%s%s", separator, before, option->alias, after);
    if (option->letter)
        fprintf(out, "%s%s-%c%s", separator, before, option->letter, after);
}

/* The names that can be typed, in quotes. */
static void print_names(FILE *out, const char *separator)
{
    const struct ctl_verb *verb;

    for (unsigned i = 0; (verb = ctl_verb_at(i)); i++)
        if (verb != &ctl_help)
            fprintf(out, "%s'%s'", i ? separator : "", verb->usage->name);
}

static bool has_offer(const struct usage_option *value)
{
    return value->offers != OFFER_NOTHING || value->choices;
}

static bool takes_common(const struct ctl_verb *verb)
{
    return verb->run && (verb->kind == VERB_ASKS || verb->kind == VERB_LOCAL);
}

/* ---- bash and zsh ---- */

struct shell {
    const char *words, *current; /* the array of words, and the index of the one to complete */
    unsigned first;              /* the index of the first argument */
    const char *files;           /* offers files */
};

/* `position` becomes the number of the word to complete, counted from the name; 0 for an option. A word that
 * is no name is passed over: bash splits "db1:7422" into three. */
static void print_find_verb(FILE *out, const struct shell *shell)
{
    fprintf(out,
            "local word=${%s[%s]} before=${%s[%s-1]} verb='' found='' position=0 i\n"
            "for ((i = %u; i < %s; i++)); do\n"
            "\tcase ${verb:+$verb }${%s[i]} in\n\t",
            shell->words, shell->current, shell->words, shell->current, shell->first, shell->current,
            shell->words);
    for (const struct usage_option *option = ctl_common_options; option->name; option++) {
        print_spellings(out, option, "", "", "|");
        fputs(option[1].name ? "|" : ") ((i++)) ;;\n\t", out);
    }
    print_names(out, "|");
    fprintf(out,
            ") verb=${verb:+$verb }${%s[i]} position=$((%s - i)) ;;\n"
            "\tesac\n"
            "done\n"
            "if [[ $word = -* ]]; then position=0; fi\n",
            shell->words, shell->current);
}

/* Ends a case. */
static void print_offer(FILE *out, const struct shell *shell, const struct usage_option *value)
{
    if (value->offers == OFFER_FILES)
        fprintf(out, ") %s; return ;;\n", shell->files);
    else if (value->offers != OFFER_NOTHING)
        fprintf(out, ") found=\"%s $(%s)\" ;;\n", value->choices ? value->choices : "",
                listings[value->offers]);
    else
        fprintf(out, ") found='%s' ;;\n", value->choices ? value->choices : "");
}

/* `verb` is a pattern. */
static void print_value_case(FILE *out, const struct shell *shell, const char *verb,
                             const struct usage_option *option)
{
    if (option->value) {
        print_spellings(out, option, verb, ":*", "|");
        print_offer(out, shell, option);
    }
}

static void print_verb_cases(FILE *out, const struct shell *shell, const struct ctl_verb *verb)
{
    const struct usage *usage = verb->usage;
    const struct usage_option *option;

    for (int i = 0; i < usage_word_count(usage); i++)
        if (has_offer(&usage->words[i])) {
            fprintf(out, "'%s':*:%d", usage->name, i + 1);
            print_offer(out, shell, &usage->words[i]);
        }
    fprintf(out, "'%s':*) found=\"", usage->name);
    for (const struct ctl_verb *const *command = verb->commands; command && *command; command++)
        fprintf(out, "%s ", usage_last_word((*command)->usage));
    for (unsigned i = 0; (option = usage_option_at(usage, i)); i++)
        print_spellings(out, option, "", " ", "");
    fprintf(out, "%s\" ;;\n", takes_common(verb) ? "$common" : "");
}

/* `found` becomes the words that fit. The first case that matches counts, so values come first. */
static void print_cases(FILE *out, const struct shell *shell)
{
    const struct usage_option *option;
    const struct ctl_verb *verb;

    print_find_verb(out, shell);
    fprintf(out, "local common='");
    for (option = ctl_common_options; option->name; option++)
        fprintf(out, "--%s%s", option->name, option[1].name ? " " : "'\n");
    fprintf(out, "case $verb:$before:$position in\n");
    for (unsigned i = 0; (verb = ctl_verb_at(i)); i++) {
        char pattern[USAGE_COLUMNS];

        snprintf(pattern, sizeof pattern, "'%s':", verb->usage->name);
        for (unsigned k = 0; (option = usage_option_at(verb->usage, k)); k++)
            print_value_case(out, shell, pattern, option);
    }
    for (option = ctl_common_options; option->name; option++)
        print_value_case(out, shell, "*:", option);
    for (unsigned i = 0; (verb = ctl_verb_at(i)); i++)
        print_verb_cases(out, shell, verb);
    fprintf(out, "*) found=\"");
    for (const struct ctl_task *task = ctl_tasks; task->title; task++)
        for (const struct ctl_verb *const *listed = task->verbs; *listed; listed++)
            fprintf(out, "%s ", (*listed)->usage->name);
    fprintf(out, "$common --help --version\" ;;\nesac\n");
}

static void print_bash(FILE *out)
{
    fprintf(out, "_mhactl() {\nCOMPREPLY=()\n");
    print_cases(out, &(struct shell){"COMP_WORDS", "COMP_CWORD", 1,
                                     "mapfile -t COMPREPLY < <(compgen -f -- \"$word\")"});
    fprintf(out, "mapfile -t COMPREPLY < <(compgen -W \"$found\" -- \"$word\")\n"
                 "}\n"
                 "complete -F _mhactl mhactl\n");
}

static void print_zsh(FILE *out)
{
    fprintf(out, "#compdef mhactl\n");
    print_cases(out, &(struct shell){"words", "CURRENT", 2, "_files"});
    fprintf(out, "compadd -- ${=found}\n");
}

/* ---- fish ---- */

/* Ends a line. */
static void print_fish_offer(FILE *out, const struct usage_option *value)
{
    if (value->offers == OFFER_FILES)
        fprintf(out, " -F");
    else if (value->offers != OFFER_NOTHING)
        fprintf(out, " -f -a '%s (__mhactl_list_%d)'", value->choices ? value->choices : "", value->offers);
    else if (value->value)
        fprintf(out, " -f -a '%s'", value->choices ? value->choices : "");
    fputc('\n', out);
}

static void print_fish_option(FILE *out, const struct usage_option *option)
{
    fprintf(out, " -l %s", option->name);
    if (option->alias)
        fprintf(out, " -l %s", option->alias);
    if (option->letter)
        fprintf(out, " -s %c", option->letter);
    fputs(option->value ? " -r" : "", out);
    print_fish_offer(out, option);
}

static void print_fish_verb(FILE *out, const struct usage *usage)
{
    const char *word = usage_last_word(usage);
    const struct usage_option *option;

    fprintf(out, "complete -c mhactl -n '__mhactl_at \"%.*s\"' -a %s -d \"%s\"\n",
            (int)(word == usage->name ? 0 : word - usage->name - 1), usage->name, word, usage->purpose);
    for (int i = 0; i < usage_word_count(usage); i++)
        if (has_offer(&usage->words[i])) {
            fprintf(out, "complete -c mhactl -n '__mhactl_at \"%s\" %d'", usage->name, i + 1);
            print_fish_offer(out, &usage->words[i]);
        }
    for (unsigned i = 0; (option = usage_option_at(usage, i)); i++) {
        fprintf(out, "complete -c mhactl -n '__mhactl_at \"%s\"'", usage->name);
        print_fish_option(out, option);
    }
}

static void print_fish(FILE *out)
{
    const struct ctl_verb *verb;

    /* Not __fish_use_subcommand, which takes the value of an option for the verb. */
    fprintf(out, "function __mhactl_at -a wanted at\n"
                 "\tset -l verb; set -l position 0; set -l before\n"
                 "\tfor word in (commandline -opc)[2..-1]\n"
                 "\t\tset position (math $position + 1)\n"
                 "\t\tset -l name $verb $word\n"
                 "\t\tif not contains -- \"$before\"");
    for (const struct usage_option *option = ctl_common_options; option->name; option++)
        print_spellings(out, option, " ", "", "");
    fprintf(out, "; and contains -- \"$name\" ");
    print_names(out, " ");
    fprintf(out, "\n"
                 "\t\t\tset verb $name; set position 1\n"
                 "\t\tend\n"
                 "\t\tset before $word\n"
                 "\tend\n"
                 "\ttest \"$verb\" = \"$wanted\"; and contains -- \"$at\" '' $position\n"
                 "end\n"
                 "complete -c mhactl -f\n");
    for (unsigned i = 0; i < sizeof listings / sizeof listings[0]; i++)
        if (listings[i])
            fprintf(out, "function __mhactl_list_%u; %s; end\n", i, listings[i]);
    for (const struct usage_option *option = ctl_common_options; option->name; option++) {
        fprintf(out, "complete -c mhactl");
        print_fish_option(out, option);
    }
    for (unsigned i = 0; (verb = ctl_verb_at(i)); i++)
        print_fish_verb(out, verb->usage);
}

static enum ctl_exit print_script(struct ctl *ctl, const struct command_line *line)
{
    static const struct {
        const char *name;
        void (*print)(FILE *out);
    } shells[] = {{"bash", print_bash}, {"zsh", print_zsh}, {"fish", print_fish}};

    for (unsigned i = 0; i < sizeof shells / sizeof shells[0]; i++)
        if (strcmp(line->words[0], shells[i].name) == 0) {
            shells[i].print(ctl->out);
            return CTL_OK;
        }
    return ctl_refuse_words(ctl, line);
}

static const struct usage usage = {
    .name = "completion",
    .purpose = "print a shell completion script",
    .words = {{.value = "bash|zsh|fish", .choices = "bash zsh fish"}},
    .lacking = "name the shell: bash, zsh or fish",
    .examples = {"completion bash"},
};
const struct ctl_verb ctl_completion = {&usage, VERB_PRINTS, .run = print_script};
