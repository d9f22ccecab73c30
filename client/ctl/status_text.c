#include <inttypes.h>
#include <string.h>

#include "client/ctl/ctl.h"
#include "client/ctl/status_notes.h"
#include "client/ctl/table.h"
#include "common/base/moment.h"
#include "common/base/text.h"
#include "common/status/addresses.h"
#include "common/status/backup.h"
#include "common/status/galera.h"
#include "common/status/jobs_verdict.h"
#include "common/status/node_health.h"
#include "common/status/node_site.h"
#include "common/status/priority.h"
#include "common/status/tries.h"

#define POSITION_WIDTH 32

static void add_heading(struct table *facts, const char *name)
{
    table_add_row(facts);
    table_set(facts, 0, CTL_PLAIN, "  %s", name);
}

static void show_primary(struct table *facts, const Mha__StatusReply *status)
{
    const Mha__NodeStatus *primary = status_primary(status);

    add_heading(facts, "primary");
    if (!primary)
        table_set(facts, 1, CTL_RED, "none yet");
    else if (!status_primary_open(status))
        table_set(facts, 1, CTL_RED, "%s, epoch %" PRIu64 ", not writable yet", primary->name,
                  status_epoch(status));
    else if (!primary->self && !primary->reachable)
        table_set(facts, 1, CTL_RED, "%s, epoch %" PRIu64 ", not reachable from here", primary->name,
                  status_epoch(status));
    else
        table_set(facts, 1, CTL_BOLD, "%s, epoch %" PRIu64, primary->name, status_epoch(status));
}

static void show_vip(struct table *facts, const Mha__StatusReply *status)
{
    const Mha__NodeStatus *primary = status_primary(status);
    bool right = primary && strcmp(primary->name, status->vip_holder) == 0;

    add_heading(facts, "VIP");
    if (status->vip[0] == '\0')
        table_set(facts, 1, CTL_PLAIN, "none configured");
    else if (status->vip_holder[0] == '\0')
        table_set(facts, 1, CTL_RED, "%s, not held by any node", status->vip);
    else
        table_set(facts, 1, right ? CTL_PLAIN : CTL_RED, "%s, held by %s", status->vip, status->vip_holder);
}

static void show_addresses(struct table *facts, const Mha__StatusReply *status)
{
    struct status_address addresses[STATUS_ADDRESSES_MAX];
    unsigned count = status_addresses(status, addresses);

    for (const struct status_address *at = addresses; at < addresses + count; at++) {
        add_heading(facts, at->reader ? "reader VIP" : "VIP");
        table_set(facts, 1,
                  at->fallen_back  ? CTL_YELLOW
                  : at->in_service ? CTL_PLAIN
                                   : CTL_RED,
                  "%s, %s%s%s%s%s%s", at->address, at->holder ? "held by " : "not held by any node",
                  at->holder ? at->holder->name : "", at->fallen_back ? ", the primary" : "",
                  at->why[0] ? " (" : "", at->why, at->why[0] ? ")" : "");
    }
}

static void show_vip_change(struct table *facts, const Mha__StatusReply *status)
{
    const Mha__VipChange *change = status_vip_change(status);
    char names[TABLE_CELL_BYTES / 2] = "";

    if (!change)
        return;
    for (size_t i = 0; i < change->n_awaited; i++)
        text_append(names, sizeof names, "%s%s", i ? ", " : "", status_node_name(status, change->awaited[i]));
    add_heading(facts, "VIP change");
    table_set(facts, 1, CTL_YELLOW, "to %s, waiting for %s", change->address, names);
}

static void show_sync(struct table *facts, const Mha__StatusReply *status)
{
    const Mha__SyncSet *sync = status->state ? status->state->sync : NULL;
    char names[TABLE_CELL_BYTES / 2] = "";

    add_heading(facts, "sync set");
    if (!sync || sync->n_members == 0) {
        table_set(facts, 1, CTL_YELLOW, "none yet");
        return;
    }
    for (size_t i = 0; i < sync->n_members; i++)
        text_append(names, sizeof names, "%s%s", i ? ", " : "",
                    status_node_name(status, sync->members[i]->node));
    if (sync->acks == 0)
        table_set(facts, 1, CTL_YELLOW, "{%s}, 0 acknowledgements: each commit is on one node only", names);
    else if (status->verdict && status->verdict->in_one_site)
        table_set(facts, 1, CTL_YELLOW, "{%s}, %u acknowledgement%s per commit: it may be in one site only",
                  names, sync->acks, sync->acks == 1 ? "" : "s");
    else
        table_set(facts, 1, CTL_PLAIN, "{%s}, %u acknowledgement%s per commit", names, sync->acks,
                  sync->acks == 1 ? "" : "s");
}

static void show_galera_view(struct table *facts, const Mha__StatusReply *status)
{
    const Mha__GaleraRecord *record = status->state ? status->state->galera : NULL;
    char names[TABLE_CELL_BYTES / 2] = "";

    add_heading(facts, "last view");
    for (size_t i = 0; record && i < record->n_members; i++)
        text_append(names, sizeof names, "%s%s", i ? ", " : "", status_node_name(status, record->members[i]));
    if (record)
        table_set(facts, 1, CTL_PLAIN, "{%s}, from seqno %" PRIu64, names, record->seqno);
    else
        table_set(facts, 1, CTL_YELLOW, "none known");
}

/* Replicas whose acknowledgements never count: they wait to be taken in, or for somebody to leave. */
static void show_standing_by(struct table *facts, const Mha__StatusReply *status)
{
    char names[TABLE_CELL_BYTES / 2] = "";

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        if (node_stands_by(status, node) && !node_is_far(status, node))
            text_append(names, sizeof names, "%s%s", names[0] ? ", " : "", node->name);
    }
    if (names[0] == '\0')
        return;
    add_heading(facts, "standing by");
    table_set(facts, 1, CTL_PLAIN,
              "%s: replicates, but commits do not wait for it, so it may lack the latest", names);
}

static void show_far_sites(struct table *facts, const Mha__Verdict *verdict)
{
    for (size_t i = 0; verdict && i < verdict->n_sites; i++) {
        const Mha__SiteVerdict *site = verdict->sites[i];
        if (!site->lacks[0])
            continue;
        add_heading(facts, "distant");
        table_set(facts, 1,
                  site->lag_is_known && site->lag_ms + site->unseen_ms < 10000 ? CTL_PLAIN : CTL_YELLOW,
                  "%s %s", site->name, site->lacks);
    }
}

static void show_priorities(struct table *facts, const Mha__StatusReply *status)
{
    char list[TABLE_CELL_BYTES] = "";

    for (size_t i = 0; i < status->n_nodes; i++) {
        unsigned priority = node_priority(status, status->nodes[i]);
        if (priority == PRIORITY_NEVER)
            text_append(list, sizeof list, "%s%s: never promoted", list[0] ? ", " : "",
                        status->nodes[i]->name);
        else if (priority != PRIORITY_DEFAULT)
            text_append(list, sizeof list, "%s%s: %u", list[0] ? ", " : "", status->nodes[i]->name, priority);
    }
    if (list[0] == '\0')
        return;
    add_heading(facts, "priority");
    table_set(facts, 1, CTL_PLAIN, "%s", list);
}

static void show_durability(struct table *facts, const Mha__StatusReply *status)
{
    if (!status->durability_available)
        return;
    add_heading(facts, "durability");
    table_set(facts, 1, CTL_YELLOW,
              "available: commits wait for no replica, and a failover may lose %" PRIu64 ".%" PRIu64
              " s of acknowledged writes",
              status->lag_most_ms / 1000, status->lag_most_ms % 1000 / 100);
}

static void show_quorum(struct table *facts, const Mha__StatusReply *status)
{
    add_heading(facts, "quorum");
    if (!status->formed)
        table_set(facts, 1, CTL_YELLOW, "the cluster is not formed yet");
    else if (!status->has_quorum)
        table_set(facts, 1, CTL_RED,
                  "no, as seen from %s (term %" PRIu64
                  "): everything there is fenced until a majority is back",
                  status->self, status->term);
    else
        table_set(facts, 1, CTL_PLAIN, "yes, term %" PRIu64 ", leader %s", status->term,
                  status->leader[0] ? status->leader : "not known");
}

/* Nodes that are kept out of the sync set, for a rebuild or at an operator's request. */
static void show_exclusions(struct table *facts, const Mha__StatusReply *status)
{
    for (size_t i = 0; status->state && i < status->state->n_asides; i++) {
        const Mha__Aside *exclusion = status->state->asides[i];
        const Mha__NodeStatus *node = status_find_node(status, exclusion->node);
        char progress[TABLE_CELL_BYTES / 2] = "";
        if (node)
            rebuild_describe(node, progress, sizeof progress);
        if (exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN) {
            add_heading(facts, exclusion->reason[0] ? exclusion->reason : "drained");
            table_set(facts, 1, CTL_YELLOW, "%s: %s", status_node_name(status, exclusion->node),
                      exclusion->note[0]         ? exclusion->note
                      : status->no_database      ? "it is not made the primary"
                      : status_is_galera(status) ? "it is not made the writer"
                                                 : "it is kept out of the sync set");
            continue;
        }
        add_heading(facts, "rebuild");
        table_set(facts, 1, CTL_YELLOW, "%s%s: %s%s%s%s", status_node_name(status, exclusion->node),
                  exclusion->cancelled ? ", being cancelled" : "",
                  progress[0]             ? progress
                  : node_galera(node)     ? galera_state_name(node_galera(node))
                  : node && node->in_sync ? "waiting for it to leave the sync set"
                                          : "about to begin",
                  exclusion->reason[0] ? " (" : "", exclusion->reason, exclusion->reason[0] ? ")" : "");
    }
}

static void show_under_way(struct table *facts, const Mha__StatusReply *status)
{
    const Mha__Switchover *switchover = status_switchover(status);
    const Mha__Pause *pause = status_pause(status);
    const Mha__Force *force = status_force(status);

    if (switchover) {
        add_heading(facts, "switchover");
        table_set(facts, 1, CTL_YELLOW, "in progress, from %s to %s",
                  status_node_name(status, switchover->from),
                  switchover->to ? status_node_name(status, switchover->to) : "the best candidate");
    }
    if (pause) {
        add_heading(facts, "pause");
        table_set(facts, 1, CTL_YELLOW, "in force, set for %" PRIu64 " s; %s stays the primary: no failover",
                  pause->length_us / 1000000, status_node_name(status, pause->holder));
    }
    if (status->state && status->state->init && status->state->init->id) {
        add_heading(facts, "first start");
        table_set(facts, 1, CTL_YELLOW, "an operator chose %s%s",
                  status_node_name(status, status->state->init->node),
                  status->state->init->discard_others && !status_is_galera(status)
                      ? "; errant transactions of the other nodes are saved"
                      : "");
    }
    show_exclusions(facts, status);
    if (force) {
        add_heading(facts, "failover");
        table_set(facts, 1, CTL_YELLOW, "an operator accepted the loss of data for %s%s",
                  status_node_name(status, force->node),
                  force->old_primary_is_off ? " and declared the old primary powered off" : "");
    }
}

/* Not while all is as it should be: a level in itself tells an operator nothing. */
static void show_upgrade(struct table *facts, const Mha__StatusReply *status)
{
    if (!status->upgrade[0])
        return;
    add_heading(facts, "upgrade");
    table_set(facts, 1, CTL_YELLOW, "under way, %s", status->upgrade);
}

static void show_verdict(struct table *facts, const char *title, const char *text, bool faulty)
{
    add_heading(facts, title);
    table_set(facts, 1, faulty ? CTL_YELLOW : CTL_PLAIN, "%s%s", text, faulty ? "; see the notes" : "");
}

static void show_second_repository(struct table *facts, const Mha__StatusReply *both)
{
    struct backup_second_view view;
    const Mha__StatusReply *status = backup_view_second(both, &view);
    struct backup_summary summary;
    char text[BACKUP_LINE_BYTES];

    if (!backup_summarise(status, &summary))
        return;
    backup_describe_ages(&summary, text);
    add_heading(facts, "second");
    table_set(facts, 1, CTL_PLAIN, "%s: %s", summary.reference->backup->repository, text);
    for (size_t i = 0; i < status->n_nodes; i++)
        if (backup_describe_task(status->nodes[i], text)) {
            add_heading(facts, "second's task");
            table_set(facts, 1, CTL_PLAIN, "%s: %s", status->nodes[i]->name, text);
        }
}

static void show_backups(struct table *facts, const Mha__StatusReply *status)
{
    struct findings faults = {0};
    struct backup_summary summary;
    char text[BACKUP_LINE_BYTES];

    if (!backup_summarise(status, &summary))
        return;
    backup_describe_ages(&summary, text);
    backup_find_faults(status, &faults);
    show_verdict(facts, "backups", text, !findings_none(&faults));
    findings_free(&faults);
    if (summary.reference->backup->repository[0]) {
        add_heading(facts, "repository");
        table_set(facts, 1, CTL_PLAIN, "%s", summary.reference->backup->repository);
    }
    if (summary.why_only_read[0]) {
        add_heading(facts, "not restored");
        table_set(facts, 1, CTL_YELLOW, "%s", summary.why_only_read);
    }
    if (summary.reference->backup->uncovered[0] &&
        !summary.reference->backup->incomplete) { /* or a note has it */
        add_heading(facts, "not covered");
        table_set(facts, 1, CTL_PLAIN, "%s", summary.reference->backup->uncovered);
    }
    for (size_t i = 0; i < status->n_nodes; i++)
        if (backup_describe_task(status->nodes[i], text)) {
            add_heading(facts, "backup task");
            table_set(facts, 1, CTL_PLAIN, "%s: %s", status->nodes[i]->name, text);
        }
    show_second_repository(facts, status);
}

static void show_jobs(struct table *facts, const Mha__JobsSummary *jobs)
{
    struct findings faults = {0};
    char text[JOBS_LINE_BYTES];

    if (!jobs)
        return;
    jobs_describe_queue(jobs, text);
    jobs_find_faults(jobs, &faults);
    show_verdict(facts, "jobs", text, !findings_none(&faults));
    findings_free(&faults);
    if (jobs_describe_schedules(jobs, text)) {
        add_heading(facts, "schedules");
        table_set(facts, 1, CTL_PLAIN, "%s", text);
    }
}

static void show_tries(struct table *facts, const Mha__StatusReply *status)
{
    char text[TABLE_CELL_BYTES] = "", words[TRY_WORDS_BYTES];
    bool broken = false;

    for (enum try_id what = 0; what < TRY_COUNT; what++) {
        const Mha__TryResult *worst = tries_find_worst(status, what);
        if (!worst)
            continue;
        try_describe(worst, words);
        text_append(text, sizeof text, "%s%s %s", text[0] ? ", " : "", worst->name, words);
        broken = broken || try_is_broken(worst);
    }
    if (!text[0])
        return;
    add_heading(facts, "tried");
    table_set(facts, 1, broken ? CTL_YELLOW : CTL_PLAIN, "%s", text);
}

static void show_members(struct table *facts, const Mha__StatusReply *status)
{
    if (status->changing[0]) {
        add_heading(facts, "members");
        table_set(facts, 1, CTL_YELLOW, "%s", status->changing);
    }
    for (size_t i = 0; i < status->n_strangers; i++) {
        const Mha__Stranger *non_member = status->strangers[i];
        add_heading(facts, "non-member");
        table_set(facts, 1, CTL_YELLOW,
                  "%s is trying to connect but is not a member; to admit it: mhactl member %s %s",
                  non_member->name, non_member->replaces ? "replace" : "add", non_member->name);
    }
}

static bool is_data(const Mha__NodeStatus *node)
{
    return node->kind == MHA__MEMBER_KIND__MEMBER_DATA;
}

static void show_agent(struct table *nodes, unsigned column, const Mha__NodeStatus *node)
{
    if (node->self)
        table_set(nodes, column, CTL_PLAIN, "this one");
    else if (node->reachable)
        table_set(nodes, column, CTL_PLAIN, "heard");
    else if (node->heard_ms_ago == 0)
        table_set(nodes, column, CTL_RED, "unreachable");
    else if (node->heard_ms_ago < 100000)
        table_set(nodes, column, CTL_RED, "silent %" PRIu64 ".%" PRIu64 " s", node->heard_ms_ago / 1000,
                  node->heard_ms_ago % 1000 / 100);
    else
        table_set(nodes, column, CTL_RED, "silent %" PRIu64 " min", node->heard_ms_ago / 60000);
}

static void show_lag(struct table *nodes, unsigned column, const Mha__NodeStatus *node)
{
    const Mha__DbObservation *database = node->database;

    if (!database || strcmp(node->role, "replica") != 0 || !database->applying)
        table_set(nodes, column, CTL_PLAIN, "-");
    else if (database->lag_ms < 10000)
        table_set(nodes, column, CTL_PLAIN, "%" PRIu64 " ms", database->lag_ms);
    else
        table_set(nodes, column, CTL_YELLOW, "%" PRIu64 " s", database->lag_ms / 1000);
}

/* What is longer has a remedy in it, and stands in the notes. */
/* A fault stands whole in the notes, so its beginning will do. */
static void show_health(struct table *nodes, unsigned column, const Mha__NodeStatus *node)
{
    const char *health = status_short_health(node);
    enum health_level level = health_level_of(node_health_cause(node));
    int length = (int)strlen(health);
    bool cut = length > HEALTH_WIDTH && (node->n_findings || node->failing[0] || node_galera(node));

    if (cut)
        for (length = HEALTH_WIDTH - 3; length > 0 && health[length] != ' ';)
            length--;
    table_set(nodes, column,
              level == HEALTH_LEVEL_NONE      ? CTL_GREEN
              : level == HEALTH_LEVEL_PLANNED ? CTL_YELLOW
                                              : CTL_RED,
              "%.*s%s", length, health, cut ? "..." : "");
}

static void show_node(struct table *nodes, const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    bool databases_known = !status_is_arbiters(status);
    const char *position = "";
    char shown[POSITION_WIDTH];
    unsigned column = 4;
    bool synced = !is_data(node) || !databases_known || node->in_sync || node_is_far(status, node) ||
                  (status->verdict && status->verdict->in_two_sites && node_stands_by(status, node));

    if (node->database)
        position = node->database->received[0] ? node->database->received : node->database->executed;
    status_moving_position(status, position, shown, sizeof shown);
    if (node_galera(node))
        galera_short_position(node_galera(node), shown, sizeof shown);
    table_add_row(nodes);
    table_set(nodes, 0, CTL_BOLD, "%s%s", node->name, node->leader ? " *" : "");
    table_set(nodes, 1, CTL_PLAIN, "%s", status_kind_name(node->kind));
    table_set(nodes, 2, CTL_PLAIN, "%s", node->role[0] ? node->role : "unknown");
    table_set(nodes, 3, synced ? CTL_PLAIN : CTL_YELLOW, "%s",
              !is_data(node) || !databases_known                       ? "-"
              : node->in_sync && galera_not_ready(status, node, false) ? galera_state_name(node_galera(node))
              : node->in_sync                                          ? "yes"
                                                                       : "no");
    if (!status->no_database) {
        show_lag(nodes, column++, node);
        table_set(nodes, column++, CTL_PLAIN, "%s", shown);
    }
    show_agent(nodes, column++, node);
    show_health(nodes, column++, node);
    table_set_site(nodes, column, status, node);
}

static void print_lines(const struct ctl *ctl, const char *text)
{
    while (*text) {
        size_t length = strcspn(text, "\n");
        if (length > 0)
            fprintf(ctl->out, "  %.*s\n", (int)length, text);
        text += length + (text[length] == '\n');
    }
}

void status_print(const struct ctl *ctl, const Mha__StatusReply *status)
{
    static const char *const node_headings[] = {"NAME",     "KIND",  "ROLE",   "IN SYNC", "LAG",
                                                "POSITION", "AGENT", "HEALTH", "SITE"};
    static const char *const queue_headings[] = {"NAME",  "KIND",   "ROLE", "IN SYNC",
                                                 "AGENT", "HEALTH", "SITE"};
    /* Two tables in turn in the same memory; they are too large for the stack's taste. */
    static struct table table;
    char title[TABLE_CELL_BYTES];
    const char *const headings[] = {title, ""};

    snprintf(title, sizeof title, "Cluster %s", status->cluster);
    table_start(&table, 2, headings);
    if (status->summary[0])
        table_set(&table, 1, status_is_fine(status) ? CTL_GREEN : CTL_RED, "%s", status->summary);
    if (!status_is_arbiters(status)) {
        show_primary(&table, status);
        show_vip(&table, status);
        show_addresses(&table, status);
        show_vip_change(&table, status);
        if (status_is_galera(status))
            show_galera_view(&table, status);
        else if (!status->no_database)
            show_sync(&table, status);
        show_standing_by(&table, status);
        show_far_sites(&table, status->verdict);
        show_priorities(&table, status);
        show_durability(&table, status);
    }
    show_quorum(&table, status);
    show_under_way(&table, status);
    show_members(&table, status);
    show_upgrade(&table, status);
    show_backups(&table, status);
    show_jobs(&table, status->jobs);
    show_tries(&table, status);
    if (status->confirmed) {
        add_heading(&table, "confirmed");
        table_set(&table, 1, CTL_GREEN, "by a majority, after this request was made");
    }
    table_print(&table, ctl);

    if (status->n_nodes > 0) {
        fputc('\n', ctl->out);
        table_start(&table, (status->no_database ? 6 : 8) + status_has_sites(status),
                    status->no_database ? queue_headings : node_headings);
        for (size_t i = 0; i < status->n_nodes; i++)
            show_node(&table, status, status->nodes[i]);
        table_print(&table, ctl);
    }

    status_print_notes(ctl, status);
    if (status->if_one_fails[0]) {
        fprintf(ctl->out, "\n%sIf one more fails%s\n", ctl_colour_on(ctl, CTL_BOLD),
                ctl_colour_off(ctl, CTL_BOLD));
        print_lines(ctl, status->if_one_fails);
    }
}
