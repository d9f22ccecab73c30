#include <string.h>

#include "client/ctl/verbs.h"

static enum ctl_exit switch_maintenance(struct ctl *ctl, const struct command_line *line)
{
    Mha__MaintenanceRequest maintenance = MHA__MAINTENANCE_REQUEST__INIT;

    maintenance.node = line->words[0];
    maintenance.over = strcmp(line->words[1], "off") == 0;
    if (!maintenance.over && strcmp(line->words[1], "on") != 0)
        return ctl_refuse_words(ctl, line);
    return ctl_command(ctl, &maintenance.base, CTL_COMMAND_TIMEOUT_MS);
}

static const struct usage usage = {
    .name = "maintenance",
    .purpose = "take a node out of service while you work on its host",
    .words = {{.value = "NODE", .help = "any database node but the primary", .offers = OFFER_NODES},
              {.value = "on|off",
               .help = "off puts it back, and starts its server if that is stopped",
               .choices = "on off"}},
    .lacking = "name the node, then on or off: mhactl maintenance NODE on, mhactl maintenance NODE off",
    .examples = {"maintenance db2 on --reason \"new disks\"", "maintenance db2 off"},
};
const struct ctl_verb ctl_maintenance = {&usage, VERB_ASKS, .run = switch_maintenance};
