#include <string.h>

#include "client/ctl/verbs.h"
#include "client/setup/site.h"
#include "common/base/shell.h"
#include "common/status/galera.h"
#include "common/status/node_site.h"

#define INVITE_COMMAND_BYTES 500

/* Asks for a code for one new host. `command`: what is to be typed there, with the code in it. The reply is
 * the caller's, as with ctl_ask. */
static enum ctl_exit invitation_ask(struct ctl *ctl, bool arbiter, bool full_key, const char *replace,
                                    char command[INVITE_COMMAND_BYTES], Mha__ControlReply **reply)
{
    Mha__InviteRequest invite = MHA__INVITE_REQUEST__INIT;
    struct text host = {0};
    enum ctl_exit result;

    invite.arbiter = arbiter;
    invite.full_key = full_key;
    invite.replace = (char *)replace;
    result = ctl_ask(ctl, &invite.base, CTL_TIMEOUT_MS, reply);
    if (result != CTL_OK)
        return result;
    if (!(*reply)->invitation || strcmp((*reply)->invitation->replaces, replace) != 0) {
        fprintf(ctl->err, "mhactl: the agent %s: is it a different version? See `mhactl version`\n",
                (*reply)->invitation ? "does not support --replace" : "returned no code");
        control_client_reply_free(*reply);
        *reply = NULL;
        return CTL_REFUSED;
    }
    shell_add_word(&host, "", (*reply)->invitation->address); /* brackets are a pattern */
    snprintf(command, INVITE_COMMAND_BYTES, "mhactl join %s --code %s%s",
             host.failed ? (*reply)->invitation->address : host.data, (*reply)->invitation->code,
             arbiter                             ? " --arbiter"
             : (*reply)->invitation->no_database ? " --no-database"
                                                 : "");
    text_free(&host);
    if ((*reply)->invitation->sites[0])
        text_append(command, INVITE_COMMAND_BYTES, " --site %s%s",
                    (*reply)->invitation->site[0] ? (*reply)->invitation->site : SITE_PLACEHOLDER,
                    (*reply)->invitation->distant ? " --distant" : "");
    return CTL_OK;
}

static enum ctl_exit print_missing(struct ctl *ctl, bool arbiter, const char *where)
{
    char command[INVITE_COMMAND_BYTES];
    Mha__ControlReply *reply;
    enum ctl_exit result = invitation_ask(ctl, arbiter, false, "", command, &reply);

    if (result != CTL_OK)
        return result;
    /* Nothing follows the command: behind a comment, a --dry-run that somebody adds would be lost. */
    fprintf(ctl->out, "    # %s%s\n    %s\n", where,
            reply->invitation->sites[0] ? ", with its site as " SITE_PLACEHOLDER : "", command);
    explicit_bzero(command, sizeof command);
    control_client_reply_free(reply);
    return CTL_OK;
}

/* In the Primary view of this host's server; 0: it is no Galera node. */
static unsigned count_galera_servers(const Mha__StatusReply *status)
{
    const Mha__GaleraState *galera = node_galera(status_find_name(status, status->self));
    unsigned count = 0;

    for (size_t i = 0; galera && galera->view && i < galera->view->n_members; i++)
        count += !galera->view->members[i]->garbd;
    return count;
}

static enum ctl_exit print_unmanaged(struct ctl *ctl, unsigned count)
{
    enum ctl_exit result = CTL_OK;

    fprintf(ctl->out,
            "Galera has nodes without an agent. Within 15 minutes, run as root, one after the other:\n\n");
    for (unsigned i = 0; i < count && result == CTL_OK; i++)
        result = print_missing(ctl, false, i ? "on the next" : "on one of their hosts");
    fputc('\n', ctl->out);
    return result;
}

enum ctl_exit invitation_print_missing(struct ctl *ctl, const Mha__StatusReply *status)
{
    unsigned data = 0, arbiters = 0, servers = count_galera_servers(status);
    enum ctl_exit result = CTL_OK;

    for (size_t i = 0; i < status->n_nodes; i++) {
        bool is_arbiter = status->nodes[i]->kind == MHA__MEMBER_KIND__MEMBER_ARBITER;

        arbiters += is_arbiter;
        data += !is_arbiter && !node_is_far(status, status->nodes[i]);
    }
    if (servers > 2 && servers > data)
        return print_unmanaged(ctl, servers - data);
    if (data >= 2 && (arbiters || data > 2))
        return CTL_OK;
    fprintf(ctl->out, "Failover is not possible yet. Within 15 minutes, run as root:\n\n");
    if (data < 2)
        result = print_missing(ctl, false,
                               status->no_database ? "on the second host" : "on the second database host");
    if (result == CTL_OK && !arbiters)
        result = print_missing(ctl, true, "on the arbiter's host");
    if (result == CTL_OK && !arbiters && status->no_database)
        result = print_missing(ctl, false, "or, instead of an arbiter, on a third host");
    if (result == CTL_OK && !arbiters && servers == 1)
        result = print_missing(ctl, false, "or, instead of an arbiter, on a third database host");
    fputc('\n', ctl->out);
    return result;
}

static enum ctl_exit invite_host(struct ctl *ctl, const struct command_line *line)
{
    bool arbiter = option_is_given(line, "arbiter");
    const char *replace = option_value(line, "replace");
    char command[INVITE_COMMAND_BYTES];
    Mha__ControlReply *reply;
    enum ctl_exit result;

    if (replace && !replace[0])
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl invite: --replace needs a member's name; see mhactl member list\n");
    result = invitation_ask(ctl, arbiter, option_is_given(line, "full-key"), replace ? replace : "", command,
                            &reply);
    if (result != CTL_OK)
        return result;
    if (ctl->json)
        result = ctl_print_json(ctl, json_pack("{s:s s:s s:i s:b s:s s:s?}", "code", reply->invitation->code,
                                               "address", reply->invitation->address, "valid_s",
                                               (int)reply->invitation->valid_s, "arbiter", arbiter, "command",
                                               command, "replaces", replace));
    else
        fprintf(ctl->out, "On the new %shost, as root, within %u minutes:\n\n    %s\n\n",
                arbiter                          ? "arbiter's "
                : reply->invitation->no_database ? ""
                                                 : "database ",
                reply->invitation->valid_s / 60, command);
    if (!ctl->json && reply->invitation->sites[0] && !reply->invitation->site[0])
        fprintf(ctl->out, SITE_PLACEHOLDER " is the site where that host stands: %s, or a new one.\n",
                reply->invitation->sites);
    if (replace && !ctl->json)
        fprintf(ctl->out, "That host replaces %s. Nothing changes until then.\n", replace);
    if (replace && !ctl->json && !arbiter && !reply->invitation->no_database)
        fprintf(ctl->out, "Reuse a database host's name only if that host is off, not just unreachable, or "
                          "writes can be lost.\n"
                          "If in doubt, add --node with another name.\n");
    explicit_bzero(command, sizeof command);
    control_client_reply_free(reply);
    return result;
}

static const struct usage_option options[] = {
    {"arbiter", .help = "the new host is an arbiter, which votes but holds no data"},
    {"full-key", .help = "an arbiter of release 0.3.0 or older gets the cluster's key, and so is an admin"},
    {"replace", "NODE", .help = "the new host takes the place of this member", .offers = OFFER_NODES},
    {0}};

static const struct usage usage = {
    .name = "invite",
    .purpose = "create a code that lets one new host join",
    .options = options,
    .examples = {"invite", "invite --arbiter --replace arb"},
};
const struct ctl_verb ctl_invite = {&usage, VERB_ASKS, .run = invite_host};
