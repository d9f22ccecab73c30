#include <string.h>

#include "client/ctl/ctl.h"
#include "common/status/priority.h"

static bool parse_priority(const char *text, uint32_t *value)
{
    *value = PRIORITY_NEVER;
    return strcmp(text, "never") == 0 || strcmp(text, "0") == 0 ||
           ctl_parse_number(text, PRIORITY_MAX, value);
}

enum ctl_exit ctl_priority(struct ctl *ctl, int argc, char **argv)
{
    Mha__PriorityRequest priority = MHA__PRIORITY_REQUEST__INIT;

    if (argc < 3 || argv[1][0] == '-' || !parse_priority(argv[2], &priority.value))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl priority: name the node, then a number from 1 (the default) to %u, or never: "
                        "mhactl priority NODE 2\n",
                        PRIORITY_MAX);
    priority.node = argv[1];
    argv[2] = argv[0];
    if (!ctl_read_options(ctl, argc - 2, argv + 2, NULL))
        return CTL_USAGE;
    return ctl_command(ctl, &priority.base, CTL_COMMAND_TIMEOUT_MS);
}
