#include "client/ctl/verbs.h"

static enum ctl_exit trust_node(struct ctl *ctl, const struct command_line *line)
{
    Mha__TrustRequest trust = MHA__TRUST_REQUEST__INIT;

    trust.node = line->words[0];
    return ctl_command(ctl, &trust.base, CTL_COMMAND_TIMEOUT_MS);
}

static const struct usage usage = {
    .name = "trust",
    .purpose = "end the doubt about a node's data without rebuilding it",
    .words = {{.value = "NODE",
               .help = "one whose tables you have compared or repaired",
               .offers = OFFER_NODES}},
    .lacking = "name the node: mhactl trust NODE",
    .examples = {"trust db2 --reason \"tables compared\""},
};
const struct ctl_verb ctl_trust = {&usage, VERB_ASKS, .run = trust_node};
