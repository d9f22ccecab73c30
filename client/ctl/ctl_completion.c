/* Scripts for shells, made of the table of verbs: their options stand in its usage texts, which are checked
 * against the options that the verbs read. */
#include <ctype.h>
#include <string.h>

#include "client/ctl/ctl.h"

#define COMMON_OPTIONS "--socket --output --timeout --reason --endpoints --key"
#define NODES "mhactl --timeout 1000 list 2>/dev/null | awk '!NF {exit} NR > 1 {print $1}'"

/* The next word of a usage text that can be typed: an option, or a word in small letters. false: none is
 * left. */
static bool next_word(const char **text, char *word, size_t size)
{
    const char *at = *text;

    while (*at) {
        size_t length;
        at += strspn(at, " []|.");
        length = strcspn(at, " []|");
        if (length > 0 && length < size && (*at == '-' || islower((unsigned char)*at))) {
            memcpy(word, at, length);
            word[length] = '\0';
            *text = at + length;
            return true;
        }
        at += length;
    }
    *text = at;
    return false;
}

static void print_words(FILE *out, const struct ctl_verb *verb)
{
    const char *text = verb->arguments;
    char word[64];

    while (next_word(&text, word, sizeof word))
        fprintf(out, "%s ", word);
}

/* `found` becomes the words that fit: the same for both shells. */
static void print_cases(FILE *out, const char *files)
{
    fprintf(
        out,
        "case $before in\n"
        "--to|--candidate|--node|--donor|--primary|--replace|reinit|maintenance|priority|trust|remove|"
        "replace)\n"
        "\t[[ $verb = schedule && $before = remove ]] || found=$(" NODES ") ;;\n"
        "--output|-o) if [[ $verb = key ]]; then %s; return; fi; found='table json' ;;\n"
        "--role) found='observer operator admin' ;;\n"
        "--on) found=\"primary replica each $(" NODES ")\" ;;\n"
        "--state) found='waiting ready running failed unclear closed' ;;\n"
        "--missed) found='once skip' ;;\n"
        "--overlap) found='skip queue' ;;\n"
        "--at|--tries|--priority|--time-limit|--tube|--after|--zone|--allow|--port) ;;\n"
        "--key|--socket|-s|--from|--file|--input) %s; return ;;\n"
        "--timeout|--reason|--endpoints|--name|--cluster|--code|--length|--wait|--rate|--vip|--address) ;;\n"
        "--reader-vip) ;;\n"
        "--interface) found=$(ls /sys/class/net 2>/dev/null) ;;\n"
        "*)\n"
        "\tcase $verb in\n"
        "\t'') found='",
        files, files);
    for (const struct ctl_verb *verb = ctl_verbs; verb->name; verb++)
        fprintf(out, "%s ", verb->name);
    fprintf(out, COMMON_OPTIONS " --help --version' ;;\n");
    for (const struct ctl_verb *verb = ctl_verbs; verb->name; verb++) {
        fprintf(out, "\t%s) found='", verb->name);
        print_words(out, verb);
        fprintf(out, COMMON_OPTIONS "' ;;\n");
    }
    fprintf(out, "\tesac ;;\n"
                 "esac\n");
}

/* The first verb that is not the value of an option. Not the first other word: bash splits "db1:7422" into
 * three. `first` and `end` count as the shell does. */
static void print_find_verb(FILE *out, const char *words, unsigned first, const char *end)
{
    fprintf(out,
            "for ((i = %u; i < %s; i++)); do\n"
            "\tcase ${%s[i]} in\n"
            "\t-s|-o|--socket|--output|--timeout|--reason|--endpoints|--key) ((i++)) ;;\n"
            "\t",
            first, end, words);
    for (const struct ctl_verb *verb = ctl_verbs; verb->name; verb++)
        fprintf(out, "%s%s", verb == ctl_verbs ? "" : "|", verb->name);
    fprintf(out, ") verb=${%s[i]}; break ;;\n\tesac\ndone\n", words);
}

static void print_bash(FILE *out)
{
    fprintf(out,
            "_mhactl() {\n"
            "local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD-1]} verb='' found='' i\n"
            "COMPREPLY=()\n");
    print_find_verb(out, "COMP_WORDS", 1, "COMP_CWORD");
    print_cases(out, "mapfile -t COMPREPLY < <(compgen -f -- \"$word\")");
    fprintf(out, "mapfile -t COMPREPLY < <(compgen -W \"$found\" -- \"$word\")\n"
                 "}\n"
                 "complete -F _mhactl mhactl\n");
}

static void print_zsh(FILE *out)
{
    fprintf(out, "#compdef mhactl\n"
                 "local before=${words[CURRENT-1]} verb='' found='' i\n");
    print_find_verb(out, "words", 2, "CURRENT");
    print_cases(out, "_files");
    fprintf(out, "compadd -- ${=found}\n");
}

static void print_fish(FILE *out)
{
    const char *text = COMMON_OPTIONS;
    char word[64];

    /* Not __fish_use_subcommand, which takes the value of an option for the verb. */
    fprintf(out, "function __mhactl_no_verb; not __fish_seen_subcommand_from");
    for (const struct ctl_verb *verb = ctl_verbs; verb->name; verb++)
        fprintf(out, " %s", verb->name);
    fprintf(out, "; end\ncomplete -c mhactl -f\n");
    while (next_word(&text, word, sizeof word))
        fprintf(out, "complete -c mhactl -l %s -r%s\n", word + 2,
                strcmp(word, "--key") == 0 || strcmp(word, "--socket") == 0 ? " -F" : "");
    for (const struct ctl_verb *verb = ctl_verbs; verb->name; verb++) {
        fprintf(out, "complete -c mhactl -n __mhactl_no_verb -a %s -d \"%s\"\n", verb->name, verb->purpose);
        text = verb->arguments;
        while (next_word(&text, word, sizeof word))
            fprintf(out, "complete -c mhactl -n '__fish_seen_subcommand_from %s' %s %s\n", verb->name,
                    word[0] != '-'   ? "-a"
                    : word[1] == '-' ? "-l"
                                     : "-s",
                    word + strspn(word, "-"));
    }
    fprintf(out, "function __mhactl_nodes; " NODES "; end\n"
                 "complete -c mhactl -n '__fish_prev_arg_in --to --candidate --node --donor --primary reinit "
                 "maintenance priority trust remove replace --replace' -a '(__mhactl_nodes)'\n"
                 "complete -c mhactl -n '__fish_prev_arg_in --role' -a 'observer operator admin'\n"
                 "complete -c mhactl -n '__fish_prev_arg_in --file --input' -F\n"
                 "complete -c mhactl -s o -l output -x -a 'table json'\n");
}

enum ctl_exit ctl_completion(struct ctl *ctl, int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*print)(FILE *out);
    } shells[] = {{"bash", print_bash}, {"zsh", print_zsh}, {"fish", print_fish}};

    for (unsigned i = 0; argc == 2 && i < sizeof shells / sizeof shells[0]; i++)
        if (strcmp(argv[1], shells[i].name) == 0) {
            shells[i].print(ctl->out);
            return CTL_OK;
        }
    return ctl_fail(ctl, CTL_USAGE, "mhactl completion: name the shell: bash, zsh or fish\n");
}
