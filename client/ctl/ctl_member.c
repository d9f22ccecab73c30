#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/ctl/arbiter_host.h"
#include "client/ctl/table.h"
#include "client/ctl/verbs.h"
#include "client/setup/arbiter.h"
#include "client/setup/host/files.h"
#include "common/base/io.h"
#include "common/status/node_site.h"

#define NODES_NOTE "/run/mha4rdb/nodes" /* mha4rdb-nodes.path watches it */

/* ---- list ---- */

static void show_member(struct table *table, const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    table_add_row(table);
    table_set(table, 0, CTL_BOLD, "%s", node->name);
    if (node->id)
        table_set(table, 1, CTL_PLAIN, "%016" PRIx64, node->id);
    else
        table_set(table, 1, CTL_PLAIN, "-");
    table_set(table, 2, CTL_PLAIN, "%s", status_kind_name(node->kind));
    table_set(table, 3, node->voter || node->voteless ? CTL_PLAIN : CTL_YELLOW, "%s",
              node->voter      ? "yes"
              : node->voteless ? "no"
                               : "not yet");
    table_set(table, 4, CTL_PLAIN, "%s", node->address);
    table_set(table, 5, node->self || node->reachable ? CTL_PLAIN : CTL_RED, "%s",
              node->self        ? "this one"
              : node->reachable ? "heard"
                                : "unreachable");
    table_set_site(table, 6, status, node);
}

static void print_non_members(const struct ctl *ctl, const Mha__StatusReply *status)
{
    for (size_t i = 0; i < status->n_strangers; i++) {
        const Mha__Stranger *non_member = status->strangers[i];
        fprintf(ctl->out,
                "%s (%016" PRIx64
                ", %s) is trying to connect but is not a member%s; to admit it: mhactl member %s %s\n",
                non_member->name, non_member->id,
                non_member->address[0] ? non_member->address : "address unknown",
                non_member->replaces ? ", because its mha4rdb data_dir has changed" : "",
                non_member->replaces ? "replace" : "add", non_member->name);
    }
}

void members_print(const struct ctl *ctl, const Mha__StatusReply *status)
{
    static const char *const headings[] = {"NAME", "IDENTITY", "KIND", "VOTES", "ADDRESS", "AGENT", "SITE"};
    static struct table table;

    table_start(&table, 6 + status_has_sites(status), headings);
    for (size_t i = 0; i < status->n_nodes; i++)
        show_member(&table, status, status->nodes[i]);
    table_print(&table, ctl);
    if (status->changing[0] || status->removed[0] || status->n_strangers > 0)
        fputc('\n', ctl->out);
    if (status->removed[0])
        fprintf(ctl->out, "%s\n", status->removed);
    if (status->changing[0])
        fprintf(ctl->out, "%s\n", status->changing);
    print_non_members(ctl, status);
}

static enum ctl_exit list_members(struct ctl *ctl, const struct command_line *line)
{
    const char *cluster = option_text(line, "cluster");
    Mha__ControlReply *reply;
    enum ctl_exit result;

    result = ctl_ask_status(ctl, cluster, STATUS_AS_KNOWN, &reply);
    if (result != CTL_OK)
        return result;
    if (ctl->json)
        result = ctl_print_json(ctl, members_to_json(reply->status));
    else
        members_print(ctl, reply->status);
    control_client_reply_free(reply);
    return result;
}

/* ---- save ---- */

/* NULL, or why a configuration file cannot list these members. */
static const char *read_members(const Mha__StatusReply *status, struct setup_node nodes[SETUP_NODES_MAX])
{
    memset(nodes, 0, SETUP_NODES_MAX * sizeof nodes[0]);
    if (!status->formed || status->removed[0])
        return "this host is not a member; see mhactl status";
    if (status->n_nodes > SETUP_NODES_MAX)
        return "there are too many members for a configuration file; remove one first";
    /* One of the two would be the only founder, and would form a second group if it lost its data_dir. */
    if (status->n_nodes == 2)
        return "a file cannot list two members, and works as it is; add a third: mhactl invite";
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        nodes[i].arbiter = node->kind == MHA__MEMBER_KIND__MEMBER_ARBITER;
        snprintf(nodes[i].name, sizeof nodes[i].name, "%s", node->name);
        snprintf(nodes[i].address, sizeof nodes[i].address, "%s", node->address);
        if (!node->voter && !node->voteless)
            return "a member has no vote yet; try again once `mhactl member list` shows that all vote";
        if (strpbrk(node->name, "\"\\\n") || strpbrk(node->address, "\"\\\n"))
            return "a name or address contains a quote, backslash or newline; edit `nodes` by hand";
    }
    /* An odd number forms a group. All hosts leave the same one out of that: the last database host. */
    setup_sort_nodes(nodes, (unsigned)status->n_nodes);
    if (status->n_nodes > 2 && status->n_nodes % 2 == 0)
        nodes[status->n_nodes - 1 - nodes[status->n_nodes - 1].arbiter].joins = true;
    return NULL;
}

/* spec->node_count 0: there is nothing to write, and the reason has been printed. */
static enum ctl_exit ask_members(struct ctl *ctl, const char *cluster, struct setup_spec *spec)
{
    const char *why_not;
    Mha__ControlReply *reply;
    enum ctl_exit result = ctl_ask_status(ctl, cluster, STATUS_AS_KNOWN, &reply);

    spec->node_count = 0;
    if (result != CTL_OK)
        return result;
    if ((why_not = read_members(reply->status, spec->nodes)))
        fprintf(ctl->err, "mhactl member save: nothing was written for \"%s\": %s\n", reply->status->cluster,
                why_not); /* no failure: it is usual while hosts join */
    else
        spec->node_count = (unsigned)reply->status->n_nodes;
    control_client_reply_free(reply);
    return CTL_OK;
}

static enum ctl_exit save_agent(struct ctl *ctl)
{
    struct setup_spec spec;
    struct error err;
    enum ctl_exit result = ask_members(ctl, "", &spec);

    if (spec.node_count && setup_save_members(spec.nodes, spec.node_count, &err) != ERR_OK)
        return ctl_fail(ctl, CTL_USAGE, "mhactl member save: %s\n", err.text);
    return result;
}

/* `old` with the present members of each cluster. */
static enum ctl_exit render_clusters(const struct ctl *ctl, const char *old, struct text *out)
{
    struct arbiter_entry entry = {0};
    struct setup_spec spec = {0};
    enum ctl_exit result = CTL_OK;
    struct ctl asked = *ctl;
    size_t copied = 0;

    asked.socket = arbiter_host_socket();
    while (result != CTL_UNREACHABLE && arbiter_conf_next(old, &entry)) {
        enum ctl_exit one = entry.cluster[0] ? ask_members(&asked, entry.cluster, &spec) : CTL_REFUSED;

        result = one > result ? one : result;
        if (one != CTL_OK || spec.node_count == 0)
            continue;
        text_add_bytes(out, old + copied, entry.element.begin - copied);
        arbiter_conf_render(old, &entry, &spec, out);
        copied = entry.element.end;
    }
    text_add(out, "%s", old + copied);
    return result;
}

static uint64_t changed_ns(const char *path)
{
    struct stat file;

    return stat(path, &file) == 0
               ? (uint64_t)file.st_ctim.tv_sec * 1000000000u + (uint64_t)file.st_ctim.tv_nsec
               : 0;
}

/* Asking takes seconds for thousands of clusters, so no join waits for it. *again: the file or the members
 * changed meanwhile. */
static enum ctl_exit save_arbiter(const struct ctl *ctl, bool *again)
{
    uint64_t file_ns = changed_ns(FILES_ARBITER), note_ns = changed_ns(NODES_NOTE);
    struct text old = {0}, text = {0};
    struct error err;
    enum error_code code = file_read(FILES_ARBITER, &old, &err);
    enum ctl_exit result = code ? CTL_USAGE : render_clusters(ctl, old.data, &text);
    int lock = file_lock(FILES_CONFIGURATION);

    *again = changed_ns(FILES_ARBITER) != file_ns;
    if (text.failed)
        code = error_set(&err, ERR_NO_MEMORY, "out of memory for " FILES_ARBITER);
    if (code == ERR_OK && !*again && strcmp(old.data, text.data) != 0)
        code = file_write(FILES_ARBITER, text.data, FILE_PUBLIC, &err);
    *again = *again || changed_ns(NODES_NOTE) != note_ns;
    io_close(&lock);
    text_free(&old);
    text_free(&text);
    return code ? ctl_fail(ctl, CTL_USAGE, "mhactl member save: %s\n", err.text) : result;
}

/* Saves the members for each program that this host is set up for. */
static enum ctl_exit save_members(struct ctl *ctl, const struct command_line *line)
{
    enum ctl_exit agent = CTL_OK, arbiter = CTL_OK;

    (void)line;
    ctl->endpoints = NULL; /* what is written is this host's */
    for (bool again = true; again && access(FILES_ARBITER, R_OK) == 0;)
        arbiter = save_arbiter(ctl, &again);
    if (access(FILES_AGENT, F_OK) == 0)
        agent = save_agent(ctl);
    else if (access(FILES_ARBITER, R_OK) != 0)
        fprintf(ctl->err, "mhactl member save: nothing was written: /etc/mha4rdb has no readable agent.conf "
                          "or arbiter.conf\n");
    return agent > arbiter ? agent : arbiter;
}

/* ---- add, remove, replace ---- */

static enum ctl_exit change_member(struct ctl *ctl, Mha__MemberChange change, char *name, bool drain)
{
    Mha__MemberRequest member = MHA__MEMBER_REQUEST__INIT;

    member.change = change;
    member.name = name;
    member.drain = drain;
    return ctl_command(ctl, &member.base, CTL_COMMAND_TIMEOUT_MS);
}

static enum ctl_exit add_member(struct ctl *ctl, const struct command_line *line)
{
    return change_member(ctl, MHA__MEMBER_CHANGE__MEMBER_CHANGE_ADD, line->words[0], false);
}

static enum ctl_exit remove_member(struct ctl *ctl, const struct command_line *line)
{
    return change_member(ctl, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REMOVE, line->words[0],
                         option_is_given(line, "drain"));
}

static enum ctl_exit replace_member(struct ctl *ctl, const struct command_line *line)
{
    return change_member(ctl, MHA__MEMBER_CHANGE__MEMBER_CHANGE_REPLACE, line->words[0],
                         option_is_given(line, "drain"));
}

/* ---- the rows ---- */

static const struct usage_option list_options[] = {
    {"cluster", "NAME", .help = "one of an arbiter's clusters"}, {0}};

static const struct usage list_usage = {
    .name = "member list",
    .purpose = "list the members, and the nodes that are asking to join",
    .options = list_options,
    .examples = {"member list"},
};
static const struct ctl_verb list_command = {&list_usage, VERB_ASKS, .run = list_members};

/* As `patronictl list` is typed. */
static const struct usage alias_usage = {
    .name = "list",
    .purpose = "the same as member list",
    .options = list_options,
    .examples = {"list"},
};
const struct ctl_verb ctl_list = {&alias_usage, VERB_ASKS, .run = list_members};

static const struct usage add_usage = {
    .name = "member add",
    .purpose = "admit a node that was set up by hand and is asking to join",
    .words = {{.value = "NODE", .offers = OFFER_NODES}},
    .lacking = "name the node: mhactl member add NODE",
    .examples = {"member add db3"},
};
static const struct ctl_verb add_command = {&add_usage, VERB_ASKS, .run = add_member};

static const struct usage_option drain_options[] = {
    {"drain", .help = "first take it out of the sync set, while its server keeps running"}, {0}};

static const struct usage remove_usage = {
    .name = "member remove",
    .purpose = "remove a node from the cluster",
    .words = {{.value = "NODE", .offers = OFFER_NODES}},
    .lacking = "name the node: mhactl member remove NODE",
    .options = drain_options,
    .examples = {"member remove db3 --drain"},
};
static const struct ctl_verb remove_command = {&remove_usage, VERB_ASKS, .run = remove_member};

static const struct usage replace_usage = {
    .name = "member replace",
    .purpose = "readmit a node that has lost its data_dir",
    .words = {{.value = "NODE", .offers = OFFER_NODES}},
    .lacking = "name the node: mhactl member replace NODE",
    .options = drain_options,
    .examples = {"member replace db3"},
};
static const struct ctl_verb replace_command = {&replace_usage, VERB_ASKS, .run = replace_member};

static const struct usage save_usage = {
    .name = "member save",
    .purpose = "write the members into this host's configuration, as root",
    .examples = {"member save"},
};
static const struct ctl_verb save_command = {&save_usage, VERB_ASKS, .run = save_members};

static const struct ctl_verb *const commands[] = {&list_command,    &add_command,  &remove_command,
                                                  &replace_command, &save_command, NULL};
static const struct usage usage = {.name = "member", .purpose = "list or change the members"};
const struct ctl_verb ctl_member = {&usage, VERB_ASKS, .commands = commands};
