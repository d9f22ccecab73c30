/* mhactl: one command that shows the state of a cluster and one that moves the primary; mhactl(1). */
#include <getopt.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/ctl/verbs.h"
#include "common/base/text.h"

#define WITHOUT_LETTER 256 /* getopt's value for such an option is its index above this */

static int getopt_value(const struct usage_option *option)
{
    return option->letter ? option->letter : WITHOUT_LETTER + (int)(option - ctl_common_options);
}

/* These follow the rules of getopt(3), and leave optind at the verb. */
static bool read_before_verb(struct ctl *ctl, int argc, char **argv)
{
    struct option options[2 + COMMON_OPTIONS_MAX + 1] = {{"help", .val = 'h'}, {"version", .val = 'V'}};
    char letters[sizeof "+hV" + 2 * COMMON_OPTIONS_MAX] = "+hV";
    const struct usage_option *option;
    unsigned count = 2;
    int got;

    for (option = ctl_common_options; option->name; option++) {
        options[count++] = (struct option){option->name, required_argument, NULL, getopt_value(option)};
        if (option->letter)
            text_append(letters, sizeof letters, "%c:", option->letter);
    }
    while ((got = getopt_long(argc, argv, letters, options, NULL)) != -1) {
        if (got == 'h') {
            help_print_overview(stdout);
            exit(CTL_OK);
        }
        if (got == 'V') {
            printf("mhactl " MHA_VERSION "\n");
            exit(CTL_OK);
        }
        for (option = ctl_common_options; option->name && getopt_value(option) != got;)
            option++;
        if (!option->name)
            fprintf(stderr, "`mhactl --help` shows the usage\n");
        if (!option->name || !ctl_take_common(ctl, option, optarg))
            return false;
    }
    return true;
}

int main(int argc, char **argv)
{
    struct ctl ctl = {.socket = CONTROL_SOCKET, .in = stdin, .out = stdout, .err = stderr};
    enum ctl_exit result;

    ctl.terminal = isatty(STDIN_FILENO);
    ctl.screen = isatty(STDOUT_FILENO);
    ctl.colour = isatty(STDOUT_FILENO) && !getenv("NO_COLOR");
    if (!read_before_verb(&ctl, argc, argv))
        return CTL_USAGE;
    if (optind >= argc) {
        help_print_overview(stderr);
        return CTL_USAGE;
    }
    result = ctl_run(&ctl, argc - optind, argv + optind);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        fprintf(stderr, "mhactl: cannot write the output\n");
        return CTL_REFUSED;
    }
    return (int)result;
}
