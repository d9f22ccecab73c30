#include <string.h>

#include "client/ctl/verbs.h"
#include "common/status/galera.h"

static bool in_sync_set(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    const Mha__SyncSet *sync = status->state ? status->state->sync : NULL;

    for (size_t i = 0; sync && i < sync->n_members; i++) {
        if (sync->members[i]->node == node->id)
            return true;
    }
    return false;
}

static bool is_unheard(const Mha__NodeStatus *primary)
{
    return primary && !primary->reachable && !primary->self;
}

static void print_positions(const struct ctl *ctl, const Mha__NodeStatus *target,
                            const Mha__NodeStatus *primary)
{
    if (target->database)
        fprintf(ctl->err, "- %s holds %s.\n", target->name,
                target->database->received[0]   ? target->database->received
                : target->database->executed[0] ? target->database->executed
                                                : "no transaction");
    if (primary && primary->database && primary->database->executed[0])
        fprintf(ctl->err, "- the primary, %s, was last seen with %s.\n", primary->name,
                primary->database->executed);
}

void failover_explain(const struct ctl *ctl, const Mha__StatusReply *status, const char *to,
                      const char *lacks, bool accepted)
{
    const Mha__NodeStatus *target = status_find_name(status, to);
    const Mha__NodeStatus *primary = status_primary(status);
    bool galera = status_is_galera(status);

    if (!target || target->kind != MHA__MEMBER_KIND__MEMBER_DATA) {
        fprintf(ctl->err, "\"%s\" is not a database node of cluster %s; `mhactl status` lists them.\n", to,
                status->cluster);
        return;
    }
    if (target == primary && (!galera || target->in_sync)) {
        fprintf(ctl->err, "%s is already the primary.\n", to);
        return;
    }
    if ((galera || in_sync_set(status, target)) && target->promotable) {
        fprintf(ctl->err, "%s is in the %s and has every acknowledged write: there is no need to risk data. ",
                to, galera ? "Primary component" : "sync set");
        if (status->leader[0])
            fprintf(ctl->err, "Use `mhactl switchover --to %s`.\n", to);
        else
            fprintf(ctl->err,
                    "It can take over automatically once a majority of the members is reachable.\n");
        return;
    }
    fprintf(ctl->err,
            "A manual failover to %s may lose acknowledged writes: those that %s has not received are lost "
            "to the cluster for good, and any node that has them must then be %srebuilt.\n",
            to, to, galera ? "" : "rewound or ");
    if (!galera && !in_sync_set(status, target))
        fprintf(ctl->err, "- %s is not in the sync set: commits were acknowledged without it.\n", to);
    if (!galera && target->waiting_for[0])
        fprintf(ctl->err, "- %s is not promoted automatically: %s.\n", to, target->waiting_for);
    if (lacks[0])
        fprintf(ctl->err, "%s%s", lacks, lacks[strlen(lacks) - 1] == '\n' ? "" : "\n");
    else
        print_positions(ctl, target, primary);
    if (is_unheard(primary))
        fprintf(
            ctl->err,
            "- %s is unreachable, so its fence cannot be confirmed. If you know that it is powered off, add "
            "--old-primary-is-off; if it is still running, clients may be reading and writing there.\n",
            primary->name);
    fprintf(ctl->err, "If possible, bring %s back instead.\n",
            galera    ? "the missing nodes"
            : primary ? primary->name
                      : "the last primary");
    if (!accepted)
        fprintf(ctl->err,
                "To continue anyway, run:\n"
                "  mhactl failover --to %s --accept-data-loss%s\n",
                to, is_unheard(primary) ? " [--old-primary-is-off]" : "");
}

/* What would be lost, on ctl->err: from the state that the agent here knows, and in the words of the leader,
 * which knows all positions. CTL_OK: that was printed, and the leader would fail over.
 * *applies: the cluster has a database. */
static enum ctl_exit explain_loss(struct ctl *ctl, const Mha__FailoverRequest *asked, bool *applies)
{
    Mha__FailoverRequest failover = *asked;
    Mha__ControlReply *answer, *status;
    enum ctl_exit result;
    bool leaderless = false;

    failover.explain = true;
    result = ctl_ask_whole(ctl, &failover.base, CTL_TIMEOUT_MS, &answer);
    if (result != CTL_UNREACHABLE && ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &status) == CTL_OK) {
        *applies = !status->status->no_database;
        if (*applies)
            failover_explain(ctl, status->status, asked->to, answer->message, asked->accept_data_loss);
        leaderless = *applies && !status->status->leader[0];
        control_client_reply_free(status);
    } else {
        result = CTL_UNREACHABLE;
    }
    if (result == CTL_REFUSED)
        fprintf(ctl->err, "mhactl failover: %s%s\n", *applies ? "currently refused: " : "",
                leaderless ? "this needs a majority of the members, and there is none; mhactl status shows "
                             "which are missing"
                           : answer->error);
    control_client_reply_free(answer);
    return result;
}

bool failover_confirm(struct ctl *ctl, const char *to)
{
    char line[256] = "";

    if (!ctl->terminal) {
        fprintf(ctl->err, "mhactl failover: cannot ask for confirmation here, so nothing was done; in a "
                          "script, add --yes\n");
        return false;
    }
    fprintf(ctl->err, "\nType the name of the node, %s, to make it the primary: ", to);
    fflush(ctl->err);
    if (!fgets(line, sizeof line, ctl->in))
        line[0] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    if (strcmp(line, to) == 0)
        return true;
    fprintf(ctl->err, "mhactl failover: that is not \"%s\"; nothing was done\n", to);
    return false;
}

static enum ctl_exit force_failover(struct ctl *ctl, const struct command_line *line)
{
    Mha__FailoverRequest failover = MHA__FAILOVER_REQUEST__INIT;
    char *to = option_text(line, "to");
    bool accepted = option_is_given(line, "accept-data-loss"), yes = option_is_given(line, "yes"),
         applies = true;
    enum ctl_exit result;

    if (to[0] == '\0')
        return ctl_fail(ctl, CTL_USAGE, "mhactl failover: name the node: --to NODE\n");
    failover.to = to;
    failover.accept_data_loss = accepted;
    failover.old_primary_is_off = option_is_given(line, "old-primary-is-off");
    result = explain_loss(ctl, &failover, &applies);
    if (!accepted && applies)
        fprintf(ctl->err, "mhactl failover: nothing was done: --accept-data-loss is required\n");
    if (result != CTL_OK || !accepted)
        return result == CTL_OK ? CTL_REFUSED : result;
    if (!yes && !failover_confirm(ctl, to))
        return CTL_REFUSED;
    return ctl_command(ctl, &failover.base, CTL_COMMAND_TIMEOUT_MS);
}

static const struct usage_option options[] = {
    {"to", "NODE", .help = "the new primary", .alias = "candidate", .needed = true, .offers = OFFER_NODES},
    {"accept-data-loss", .help = "go ahead; without this, it only explains what could be lost"},
    {"old-primary-is-off", .help = "you have made sure that the unreachable primary is not running"},
    {"yes", .help = "do not ask for the node's name; this accepts no loss of data", .alias = "force",
     .letter = 'y'},
    {0}};

static const struct usage usage = {
    .name = "failover",
    .purpose = "promote a node even though it may lack acknowledged writes",
    .options = options,
    .examples = {"failover --to db2", "failover --to db2 --accept-data-loss --old-primary-is-off"},
};
const struct ctl_verb ctl_failover = {&usage, VERB_ASKS, .run = force_failover};
