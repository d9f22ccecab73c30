#include "client/ctl/ctl.h"

/* As `patronictl list` is typed. */
enum ctl_exit ctl_list(struct ctl *ctl, int argc, char **argv)
{
    return members_list(ctl, argc, argv);
}
