/* `mhactl leave`: the cluster lets this host go, and what setup did here is undone. */
#include <string.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "client/setup/files.h"
#include "client/setup/setup.h"
#include "client/setup/units.h"
#include "common/base/text.h"

static enum ctl_exit refuse(struct ctl *ctl, const char *why)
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
static enum ctl_exit hand_over(struct ctl *ctl)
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
        return refuse(ctl, "the arbiter would be the only member left: first run `mhactl member remove` with "
                           "its name, then `mhactl leave` on its host");
    if (dry_run) {
        fprintf(ctl->out, "%smhactl member remove %s --drain\n\n", is_primary ? "mhactl switchover\n" : "",
                status->self);
        return CTL_OK;
    }
    if (is_primary)
        result = hand_over(ctl);
    return result == CTL_OK ? remove_member(ctl, status->self) : result;
}

/* It has no way to ask the others, which is a database host's. */
static enum ctl_exit leave_as_arbiter(struct ctl *ctl, const Mha__StatusReply *status)
{
    if (status->removed[0] || status->n_nodes < 2)
        return CTL_OK;
    return ctl_fail(
        ctl, CTL_REFUSED,
        "mhactl leave: as far as it knows, %s still votes in \"%s\": run `mhactl member remove %s` on a "
        "database host first, then `mhactl leave --removed` here\n",
        status->self, status->cluster, status->self);
}

static enum ctl_exit ask_group(const struct ctl *ctl, bool arbiter, bool dry_run)
{
    struct ctl asked = *ctl;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    if (arbiter && (strcmp(ctl->socket, CONTROL_SOCKET) == 0 || access(FILES_AGENT, F_OK) == 0))
        asked.socket = CONTROL_ARBITER_SOCKET;
    result = ctl_ask_status(&asked, "", false, &reply);
    if (result != CTL_OK) {
        fprintf(ctl->err,
                "mhactl leave: cannot ask the other members to remove this host. Start its agent or arbiter; "
                "or, if they have already removed it or are gone, run `mhactl leave --removed`\n");
        return result;
    }
    result = arbiter ? leave_as_arbiter(&asked, reply->status) : leave_group(&asked, reply->status, dry_run);
    control_client_reply_free(reply);
    return result;
}

/* It says itself that it was removed, or that the others are gone. */
static bool agent_is_out(struct ctl *ctl)
{
    Mha__ControlReply *reply;
    bool out;

    if (ctl_ask_status(ctl, "", false, &reply) != CTL_OK)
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
    bool backlog = db && db->state == MHA__DB_STATE__DB_UP && !db->drained;

    control_client_reply_free(reply);
    return backlog;
}

/* What setup_undo does to an arbiter it does to all of its clusters. */
static bool serves_several(void)
{
    char second[SETUP_NAME_BYTES];

    return setup_arbiter_cluster(1, second);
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

enum ctl_exit ctl_leave(struct ctl *ctl, int argc, char **argv)
{
    bool removed = false, dry_run = false;
    bool arbiter = access(FILES_ARBITER, F_OK) == 0, agent = access(FILES_AGENT, F_OK) == 0;
    const struct ctl_option options[] = {
        {.name = "removed", .flag = &removed}, {.name = "dry-run", .flag = &dry_run}, {0}};
    struct error err;
    enum ctl_exit result = CTL_OK;

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    if (geteuid() != 0)
        return refuse(ctl, "this changes the host's files and services: run this as root");
    if (serves_several())
        return refuse(
            ctl,
            "the arbiter here votes for several clusters, and all of them would lose it. To leave one, run "
            "`mhactl member remove` on one of its database hosts, delete it from `clusters` in " FILES_ARBITER
            ", and run `systemctl restart mha4rdb-arbiter`");
    /* setup_undo removes both, but the request may be about only the arbiter's cluster. */
    if (removed && arbiter && agent && !agent_is_out(ctl))
        return refuse(ctl, "this host also has an agent that may still be a member: leaving would make its "
                           "database writable, which could give you two writable servers. To remove only the "
                           "arbiter, run `systemctl disable --now mha4rdb-arbiter`, empty its data_dir, and "
                           "delete " FILES_ARBITER);
    if (removed && agent && has_backlog(ctl))
        return refuse(ctl, "this server has not applied everything that it received, and may have the only "
                           "copy of those writes. Try again once it has; `mhactl status` shows its progress. "
                           "To discard them, run `systemctl stop mha4rdb-agent` first");
    /* A host that is removed and cannot undo its setup is left with a closed server. */
    if (setup_undo(true, NULL, &err) != ERR_OK)
        return refuse(ctl, err.text);
    if (!removed && arbiter)
        result = ask_group(ctl, true, dry_run);
    if (!removed && result == CTL_OK && agent)
        result = ask_group(ctl, false, dry_run);
    if (result != CTL_OK)
        return result;
    if (setup_undo(dry_run, ctl->out, &err) != ERR_OK) {
        refuse(ctl, err.text);
        if (!dry_run)
            fprintf(ctl->err, "The cluster has removed this host; run `mhactl leave --removed` to finish.\n");
        return CTL_REFUSED;
    }
    if (!dry_run) {
        fprintf(ctl->out, "This host has left the cluster.\n");
        name_what_runs_on(ctl->out);
    }
    return CTL_OK;
}
