#include <string.h>

#include "client/ctl/verbs.h"
#include "common/status/priority.h"

static bool parse_priority(const char *text, uint32_t *value)
{
    *value = PRIORITY_NEVER;
    return strcmp(text, "never") == 0 || strcmp(text, "0") == 0 ||
           ctl_parse_number(text, PRIORITY_MAX, value);
}

static enum ctl_exit set_priority(struct ctl *ctl, const struct command_line *line)
{
    Mha__PriorityRequest priority = MHA__PRIORITY_REQUEST__INIT;

    priority.node = line->words[0];
    if (!parse_priority(line->words[1], &priority.value))
        return ctl_refuse_words(ctl, line);
    return ctl_command(ctl, &priority.base, CTL_COMMAND_TIMEOUT_MS);
}

_Static_assert(PRIORITY_MAX == 1000000, "the texts below name the limit");

static const struct usage usage = {
    .name = "priority",
    .purpose = "prefer a node as the next primary, or never promote it",
    .words = {{.value = "NODE", .offers = OFFER_NODES},
              {.value = "NUMBER|never",
               .help = "from 1, the default, to 1000000; the highest is preferred",
               .choices = "never"}},
    .lacking =
        "name the node, then a number from 1 (the default) to 1000000, or never: mhactl priority NODE 2",
    .examples = {"priority db2 10", "priority db3 never"},
};
const struct ctl_verb ctl_priority = {&usage, VERB_ASKS, .run = set_priority};
