/* `mhactl leave`: the cluster lets this host go, and what setup did here is undone. */
#include <string.h>
#include <unistd.h>

#include "client/ctl/arbiter_host.h"
#include "client/ctl/verbs.h"
#include "client/setup/arbiter.h"
#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "client/setup/jobs_host.h"
#include "client/setup/setup.h"
#include "common/base/clock.h"
#include "common/base/text.h"

#define NEWS_US MS_TO_US(5000)   /* for an arbiter to learn that it has just been removed */
#define QUEUE_US MS_TO_US(20000) /* for the job queue to remove this host too */
#define ASK_INTERVAL_US 200000

struct leaving {
    bool removed, dry_run;
    bool named;                         /* with --cluster */
    bool agent;                         /* it leaves */
    char arbiter[2 * SETUP_NAME_BYTES]; /* the cluster that the arbiter leaves; "": none */
};

static enum ctl_exit refuse_to_leave(struct ctl *ctl, const char *why)
{
    return ctl_fail(ctl, CTL_REFUSED, "mhactl leave: %s\n", why);
}

static bool has_other_data(const Mha__StatusReply *status)
{
    for (size_t i = 0; i < status->n_nodes; i++)
        if (!status->nodes[i]->self && status->nodes[i]->kind == MHA__MEMBER_KIND__MEMBER_DATA)
            return true;
    return false;
}

/* A primary hands over first: clients are interrupted as by a switchover, and no longer. */
static enum ctl_exit ask_for_switchover(struct ctl *ctl)
{
    Mha__SwitchoverRequest switchover = MHA__SWITCHOVER_REQUEST__INIT;

    return ctl_command(ctl, &switchover.base, CTL_COMMAND_TIMEOUT_MS);
}

static enum ctl_exit remove_member(struct ctl *ctl, const char *name)
{
    Mha__MemberRequest member = MHA__MEMBER_REQUEST__INIT;

    member.change = MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE;
    member.name = (char *)name;
    member.drain = true;
    return ctl_command(ctl, &member.base, CTL_COMMAND_TIMEOUT_MS);
}

static enum ctl_exit leave_group(struct ctl *ctl, const Mha__StatusReply *status, bool dry_run)
{
    const Mha__NodeStatus *primary = status_primary(status);
    bool is_primary = primary && primary->self;
    enum ctl_exit result = CTL_OK;

    if (status->removed[0] || !status->formed || status->n_nodes < 2)
        return CTL_OK; /* it is already removed, or there is nobody else */
    if (!has_other_data(status))
        return refuse_to_leave(
            ctl, "the arbiter would be the only member left: first run `mhactl member remove` with "
                 "its name, then `mhactl leave` on its host");
    if (dry_run) {
        fprintf(ctl->out, "%smhactl member remove %s --drain\n\n", is_primary ? "mhactl switchover\n" : "",
                status->self);
        return CTL_OK;
    }
    if (is_primary)
        result = ask_for_switchover(ctl);
    return result == CTL_OK ? remove_member(ctl, status->self) : result;
}

static enum ctl_exit ask_group(struct ctl *ctl, bool dry_run)
{
    Mha__ControlReply *reply;
    enum ctl_exit result = ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &reply);

    if (result != CTL_OK)
        return ctl_fail(ctl, result,
                        "mhactl leave: cannot ask the other members to remove this host. Start its agent; "
                        "or, if they have already removed it or are gone, run `mhactl leave --removed`\n");
    result = leave_group(ctl, reply->status, dry_run);
    control_client_reply_free(reply);
    return result;
}

/* `--removed` is believed unless the arbiter can see that it is wrong: a name is easily mistaken. */
static bool still_votes(const Mha__StatusReply *status, bool removed)
{
    const Mha__NodeStatus *self = status_find_name(status, status->self);

    if (status->removed[0] || !status->formed || status->n_nodes < 2)
        return false;
    return !removed || (status->has_quorum && self && (self->voter || self->voteless));
}

/* Only a database host can change the members. */
static enum ctl_exit check_arbiter_is_out(const struct ctl *ctl, const struct leaving *leaving)
{
    uint64_t deadline_us = clock_now_us() + NEWS_US;
    const char *cluster = leaving->arbiter;
    enum ctl_exit result = CTL_OK;
    struct ctl asked = *ctl;
    Mha__ControlReply *reply;

    if (strcmp(ctl->socket, CONTROL_SOCKET) == 0 || access(FILES_AGENT, F_OK) == 0)
        asked.socket = arbiter_host_socket();
    while ((reply = ctl_try_status(&asked, cluster)) && still_votes(reply->status, leaving->removed) &&
           clock_now_us() < deadline_us) {
        control_client_reply_free(reply);
        usleep(ASK_INTERVAL_US);
    }
    if (!reply && !leaving->removed &&
        (result = ctl_ask_status(&asked, cluster, STATUS_AS_KNOWN, &reply)) != CTL_OK)
        return ctl_fail(ctl, result,
                        "mhactl leave: cannot tell whether \"%s\" has removed this arbiter. If it has, or is "
                        "gone, run: mhactl leave --cluster %s --removed\n",
                        cluster, cluster);
    if (reply && still_votes(reply->status, leaving->removed))
        result = ctl_fail(
            ctl, CTL_REFUSED,
            "mhactl leave: %s still votes in \"%s\": run `mhactl member remove %s` on a database host "
            "first%s\n",
            reply->status->self, cluster, reply->status->self,
            reply->status->has_quorum ? "" : "; if that is done, or the cluster is gone, add --removed here");
    control_client_reply_free(reply);
    return result;
}

/* It says itself that it was removed, or that the others are gone. */
static bool agent_is_out(struct ctl *ctl)
{
    Mha__ControlReply *reply;
    bool out;

    if (ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &reply) != CTL_OK)
        return false;
    out = reply->status->removed[0] || !reply->status->has_quorum;
    control_client_reply_free(reply);
    return out;
}

/* Leaving discards the relay log. If the other members are gone, it has the only copy of those writes. */
static bool has_backlog(const struct ctl *ctl)
{
    Mha__ControlReply *reply = ctl_try_status(ctl, "");
    const Mha__NodeStatus *self = reply ? status_find_name(reply->status, reply->status->self) : NULL;
    const Mha__DbObservation *db = self && !reply->status->removed[0] ? self->database : NULL;
    bool backlog = db && db->state == MHA__DB_STATE__DB_UP && !db->drained && !db->galera;

    control_client_reply_free(reply);
    return backlog;
}

static bool is_in_queue(const Mha__StatusReply *status)
{
    for (size_t i = 0; status->jobs && i < status->jobs->n_members; i++)
        if (strcmp(status->jobs->members[i]->name, status->self) == 0)
            return status->n_nodes > 1 || status->removed[0];
    return false;
}

/* The queue follows the cluster's members a moment later, and may need this host's vote for that. */
static void wait_for_queue(const struct ctl *ctl)
{
    uint64_t begun_us = clock_now_us(), served_us = begun_us;
    bool member;

    do {
        Mha__ControlReply *reply = ctl_try_status(ctl, "");

        member = reply && is_in_queue(reply->status);
        if (member && reply->status->jobs->serving)
            served_us = clock_now_us();
        control_client_reply_free(reply);
        if (member)
            usleep(ASK_INTERVAL_US);
    } while (member && clock_now_us() < served_us + NEWS_US && clock_now_us() < begun_us + QUEUE_US);
}

/* Then this host may have the only copy of the jobs. */
static bool may_be_last(const struct ctl *ctl)
{
    Mha__ControlReply *reply = ctl_try_status(ctl, "");
    bool last =
        !reply || (!reply->status->removed[0] && (reply->status->n_nodes <= 1 || !reply->status->has_quorum));

    control_client_reply_free(reply);
    return last;
}

/* Without a name everything leaves, but never several clusters of an arbiter at once. */
static enum ctl_exit choose_what_leaves(struct ctl *ctl, const char *cluster, struct leaving *leaving)
{
    struct text agent = {0}, arbiter = {0};
    struct arbiter_entry entry = {0};
    char own[SETUP_NAME_BYTES] = "";
    enum ctl_exit result = CTL_OK;

    leaving->named = cluster != NULL;
    if (file_read(FILES_AGENT, &agent, NULL) == ERR_OK)
        conf_get(agent.data, "cluster", own, sizeof own);
    leaving->agent = cluster ? strcmp(cluster, own) == 0 : access(FILES_AGENT, F_OK) == 0;
    if (cluster && (!leaving->agent || arbiter_host_lists(cluster))) {
        snprintf(leaving->arbiter, sizeof leaving->arbiter, "%s", cluster);
    } else if (!cluster && file_read(FILES_ARBITER, &arbiter, NULL) == ERR_OK) {
        if (!arbiter_conf_next(arbiter.data, &entry) || !entry.cluster[0])
            result =
                refuse_to_leave(ctl, "cannot find a cluster in " FILES_ARBITER "; run `mha4rdb-arbiter -t`");
        else if (arbiter_conf_next(arbiter.data, &entry))
            result = refuse_to_leave(
                ctl, "the arbiter here votes for several clusters; name one: mhactl leave --cluster NAME");
        snprintf(leaving->arbiter, sizeof leaving->arbiter, "%s", entry.cluster);
    }
    text_free(&agent);
    text_free(&arbiter);
    return result;
}

/* They are the operator's, and are left alone: a hook may still be at work for the handover, and the gate
 * tells balancers that this host does not serve. */
static void name_what_runs_on(FILE *out)
{
    static const char *const units[] = {"mha4rdb-gate.service", "mha4rdb-remote.service",
                                        "mha4rdb-hooks.service", NULL};
    char list[128] = "";

    for (const char *const *unit = units; *unit; unit++)
        if (unit_is_in_use(*unit))
            text_append(list, sizeof list, " %s", *unit);
    if (list[0])
        fprintf(
            out,
            "Other mha4rdb services are still enabled here. Unless this host will join again, stop them:\n"
            "    systemctl disable --now%s\n",
            list);
}

static enum ctl_exit carry_out_leaving(struct ctl *ctl, const struct leaving *leaving)
{
    bool undoes = leaving->agent || !leaving->named; /* also what a setup has only begun */
    enum ctl_exit result = CTL_OK;
    struct error err;

    /* The request may be about only the arbiter's cluster. */
    if (leaving->removed && leaving->arbiter[0] && leaving->agent && !agent_is_out(ctl))
        return ctl_fail(ctl, CTL_REFUSED,
                        "mhactl leave: this host also has an agent that may still be a member: leaving would "
                        "make its database writable, which could give you two writable servers. To remove "
                        "only the arbiter, run: mhactl leave --cluster %s --removed\n",
                        leaving->arbiter);
    if (leaving->removed && leaving->agent && has_backlog(ctl))
        return refuse_to_leave(
            ctl, "this server has not applied everything that it received, and may have the only "
                 "copy of those writes. Try again once it has; `mhactl status` shows its progress. "
                 "To discard them, run `systemctl stop mha4rdb-agent` first");
    /* A host that is removed and cannot undo its setup is left with a closed server. */
    if (undoes && setup_undo(true, NULL, &err) != ERR_OK)
        return refuse_to_leave(ctl, err.text);
    if (leaving->arbiter[0] && (leaving->named || !leaving->removed))
        result = check_arbiter_is_out(ctl, leaving);
    if (result == CTL_OK && leaving->arbiter[0] &&
        (jobs_host_leave(leaving->arbiter, false, leaving->dry_run, ctl->out, &err) != ERR_OK ||
         arbiter_host_remove(leaving->arbiter, leaving->dry_run, ctl->out, &err) != ERR_OK))
        result = refuse_to_leave(ctl, err.text);
    if (result == CTL_OK && leaving->agent && !leaving->removed)
        result = ask_group(ctl, leaving->dry_run);
    if (result != CTL_OK)
        return result;
    if (leaving->agent && !leaving->dry_run)
        wait_for_queue(ctl);
    if (undoes && (jobs_host_leave(NULL, may_be_last(ctl), leaving->dry_run, ctl->out, &err) != ERR_OK ||
                   setup_undo(leaving->dry_run, ctl->out, &err) != ERR_OK)) {
        refuse_to_leave(ctl, err.text);
        if (!leaving->dry_run)
            fprintf(ctl->err,
                    "The cluster has removed this host; run `mhactl leave --removed`%s to finish.\n",
                    leaving->named ? " with the same --cluster" : "");
        return CTL_REFUSED;
    }
    if (!leaving->dry_run)
        fprintf(ctl->out, "This host has left the cluster.\n");
    if (!leaving->dry_run && undoes)
        name_what_runs_on(ctl->out);
    return CTL_OK;
}

static enum ctl_exit leave_cluster(struct ctl *ctl, const struct command_line *line)
{
    struct leaving leaving = {.removed = option_is_given(line, "removed"),
                              .dry_run = option_is_given(line, "dry-run")};
    const char *cluster = option_value(line, "cluster");
    enum ctl_exit result;

    if (cluster && !cluster[0])
        return ctl_fail(ctl, CTL_USAGE, "mhactl leave: --cluster needs a name\n");
    if (geteuid() != 0)
        return refuse_to_leave(ctl, "this changes the host's files and services: run this as root");
    result = choose_what_leaves(ctl, cluster, &leaving);
    return result == CTL_OK ? carry_out_leaving(ctl, &leaving) : result;
}

static const struct usage_option options[] = {
    {"cluster", "NAME", .help = "leave only this cluster; needed if the arbiter here has several"},
    {"dry-run", .help = "print every step, and change nothing"},
    {"removed", .help = "do not ask the others: they have removed this host, or are gone for good. If they "
                        "are only cut off, you could get two primaries"},
    {0}};

static const struct usage usage = {
    .name = "leave",
    .purpose = "take this host out of its cluster, as root",
    .options = options,
    .examples = {"leave --dry-run"},
};
const struct ctl_verb ctl_leave = {&usage, VERB_LOCAL, .run = leave_cluster};
