#include "client/ctl/ctl.h"

/* As `patronictl reinit` is typed: the node without an option. All else is `rebuild`. */
enum ctl_exit ctl_reinit(struct ctl *ctl, int argc, char **argv)
{
    char *arguments[CTL_ARGUMENTS_MAX] = {argv[0], (char *)"--node"};

    if (argc < 2 || argv[1][0] == '-' || argc + 1 >= CTL_ARGUMENTS_MAX)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl reinit: name the node whose database is to be rebuilt: mhactl reinit NODE\n");
    for (int i = 1; i < argc; i++)
        arguments[i + 1] = argv[i];
    return ctl_rebuild(ctl, argc + 1, arguments);
}
