#include "client/ctl/verbs.h"

#include <string.h>

/* Every node's worker asks its server some dozens of questions, each with its own bound. */
#define CHECK_TIMEOUT_MS 30000

static void print_finding(const struct ctl *ctl, const Mha__Finding *finding)
{
    enum ctl_colour colour = finding->fatal ? CTL_RED : CTL_YELLOW;

    fprintf(ctl->out, "  %s%s%s  %s: %s\n", ctl_colour_on(ctl, colour),
            finding->fatal ? "FATAL  " : "warning", ctl_colour_off(ctl, colour), finding->subject,
            finding->problem);
    if (finding->remedy[0])
        fprintf(ctl->out, "           %s\n", finding->remedy);
}

/* Was this node's name met in an earlier finding? */
static bool node_appeared_earlier(const Mha__ControlReply *reply, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (strcmp(reply->findings[i]->node, reply->findings[index]->node) == 0)
            return true;
    return false;
}

void check_print_findings(const struct ctl *ctl, const Mha__ControlReply *reply)
{
    for (size_t i = 0; i < reply->n_findings; i++) {
        const char *node = reply->findings[i]->node;
        if (node_appeared_earlier(reply, i))
            continue;
        fprintf(ctl->out, "%s%s%s\n", ctl_colour_on(ctl, CTL_BOLD), node[0] ? node : "the cluster",
                ctl_colour_off(ctl, CTL_BOLD));
        for (size_t k = i; k < reply->n_findings; k++)
            if (strcmp(reply->findings[k]->node, node) == 0)
                print_finding(ctl, reply->findings[k]);
    }
}

void check_print(const struct ctl *ctl, const Mha__ControlReply *reply)
{
    size_t fatal = 0;

    for (size_t i = 0; i < reply->n_findings; i++)
        fatal += reply->findings[i]->fatal;
    check_print_findings(ctl, reply);
    if (reply->n_findings == 0)
        fprintf(ctl->out, "%s\n", reply->message[0] ? reply->message : "No problems found.");
    else if (fatal > 0)
        fprintf(ctl->out,
                "\n"
                "%zu of %zu findings %s fatal: until corrected, rows or a service are at risk.\n",
                fatal, reply->n_findings, fatal == 1 ? "is" : "are");
    else
        fprintf(ctl->out, "\n%zu finding%s, none fatal.\n", reply->n_findings,
                reply->n_findings == 1 ? "" : "s");
    for (size_t i = 0; i < reply->n_advice; i++)
        fprintf(ctl->out, "\nAdvice: %s\n", reply->advice[i]);
}

static enum ctl_exit check_cluster(struct ctl *ctl, const struct command_line *line)
{
    Mha__CheckRequest check = MHA__CHECK_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    (void)line;
    result = ctl_ask(ctl, &check.base, CHECK_TIMEOUT_MS, &reply);
    if (result != CTL_OK)
        return result;
    if (ctl->json)
        result = ctl_print_json(ctl, check_to_json(reply));
    else
        check_print(ctl, reply);
    if (result == CTL_OK && check_is_fatal(reply))
        result = CTL_REFUSED;
    control_client_reply_free(reply);
    return result;
}

static const struct usage usage = {
    .name = "check",
    .purpose = "check all nodes for problems",
    .examples = {"check"},
};
const struct ctl_verb ctl_check = {&usage, VERB_ASKS, .run = check_cluster};
