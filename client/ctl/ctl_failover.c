#include <string.h>

#include "client/ctl/verbs.h"
#include "common/base/site.h"
#include "common/base/text.h"
#include "common/status/galera.h"
#include "common/status/node_site.h"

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

static void point_to_site(const struct ctl *ctl, const Mha__StatusReply *status, const char *to)
{
    const Mha__NodeStatus *target = status_find_name(status, to);
    struct site site = target ? node_site(status, target) : (struct site){0};

    if (site.name[0] && !status_is_galera(status))
        fprintf(ctl->err,
                "If the other sites are lost, and the majority with them: mhactl failover --to-site %s\n",
                site.name);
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
        if (leaderless)
            point_to_site(ctl, status->status, asked->to);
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

static bool is_typed(struct ctl *ctl, const char *name)
{
    char line[256] = "";

    fflush(ctl->err);
    if (!fgets(line, sizeof line, ctl->in))
        line[0] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    if (strcmp(line, name) == 0)
        return true;
    fprintf(ctl->err, "mhactl failover: that is not \"%s\"; nothing was done\n", name);
    return false;
}

bool failover_confirm(struct ctl *ctl, const char *to)
{
    if (!ctl->terminal) {
        fprintf(ctl->err, "mhactl failover: cannot ask for confirmation here, so nothing was done; in a "
                          "script, add --yes\n");
        return false;
    }
    fprintf(ctl->err, "\nType the name of the node, %s, to make it the primary: ", to);
    return is_typed(ctl, to);
}

/* The agent that is asked says all: there may be no leader, and its status may lack the end of its log. */
static enum ctl_exit fail_over_to_site(struct ctl *ctl, Mha__FailoverRequest *failover, const char *site)
{
    Mha__ControlReply *answer;
    enum ctl_exit result;

    failover->explain = true;
    result = ctl_ask_whole(ctl, &failover->base, CTL_TIMEOUT_MS, &answer);
    if (answer)
        fputs(answer->message, ctl->err);
    if (result == CTL_REFUSED)
        fprintf(ctl->err, "mhactl failover: nothing was done: %s\n", answer->error);
    control_client_reply_free(answer);
    if (result != CTL_OK)
        return result;
    if (!failover->accept_data_loss) {
        if (!ctl->terminal)
            return ctl_fail(ctl, CTL_REFUSED,
                            "mhactl failover: nothing was done; to go ahead, add --accept-data-loss\n");
        fprintf(ctl->err, "\nType the name of the site, %s, to accept that: ", site);
        if (!is_typed(ctl, site))
            return CTL_REFUSED;
    }
    failover->explain = false;
    failover->accept_data_loss = true;
    return ctl_command(ctl, &failover->base, CTL_COMMAND_TIMEOUT_MS);
}

static enum ctl_exit force_failover(struct ctl *ctl, const struct command_line *line)
{
    Mha__FailoverRequest failover = MHA__FAILOVER_REQUEST__INIT;
    char to[CTL_TARGET_BYTES];
    bool accepted = option_is_given(line, "accept-data-loss"), yes = option_is_given(line, "yes"),
         applies = true;
    enum ctl_exit result = ctl_read_target(ctl, line, to);

    if (result != CTL_OK)
        return result;
    if (to[0] == '\0')
        return ctl_fail(ctl, CTL_USAGE, "mhactl failover: name the node: --to NODE\n");
    failover.to = to;
    failover.accept_data_loss = accepted;
    failover.old_primary_is_off = option_is_given(line, "old-primary-is-off");
    failover.others_are_off = option_is_given(line, "others-are-off");
    if (option_is_given(line, "to-site"))
        return fail_over_to_site(ctl, &failover, option_text(line, "to-site"));
    if (failover.others_are_off || text_after(to, SITE_AS_TARGET))
        return ctl_fail(ctl, CTL_USAGE, "mhactl failover: that needs a site: --to-site SITE\n");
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
    {"to", "NODE", .help = "the new primary", .alias = "candidate", .offers = OFFER_NODES},
    {"to-site", "SITE", .help = "instead of --to: the best host in that site, even if the majority is lost"},
    {"accept-data-loss", .help = "go ahead; without this, it only explains what could be lost"},
    {"old-primary-is-off", .help = "you have made sure that the unreachable primary is not running"},
    {"others-are-off",
     .help = "with --to-site: you have made sure that its unreachable hosts are not running"},
    {"yes", .help = "do not ask for the node's name; this accepts no loss of data", .alias = "force",
     .letter = 'y'},
    {0}};

static const struct usage usage = {
    .name = "failover",
    .purpose = "promote a node even though it may lack acknowledged writes",
    .options = options,
    .examples = {"failover --to db2", "failover --to db2 --accept-data-loss --old-primary-is-off",
                 "failover --to-site west"},
};
const struct ctl_verb ctl_failover = {&usage, VERB_ASKS, .run = force_failover};
