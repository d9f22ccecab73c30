#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "client/ctl/ctl.h"
#include "client/ctl/table.h"
#include "common/base/moment.h"
#include "common/base/text.h"
#include "common/status/addresses.h"
#include "common/status/backup.h"
#include "common/status/galera.h"
#include "common/status/jobs_verdict.h"
#include "common/status/node_health.h"
#include "common/status/priority.h"
#include "common/status/tries.h"

#define POSITION_WIDTH 32
#define NOTE_BYTES 2048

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
        if (node->database && node->database->standing_by && !node->in_sync)
            text_append(names, sizeof names, "%s%s", names[0] ? ", " : "", node->name);
    }
    if (names[0] == '\0')
        return;
    add_heading(facts, "standing by");
    table_set(facts, 1, CTL_PLAIN,
              "%s: replicates, but commits do not wait for it, so it may lack the latest", names);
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
#define HEALTH_WIDTH 80

static const char *short_health(const Mha__NodeStatus *node)
{
    const char *kind = node->database ? status_trouble_name(node->database->trouble_kind) : "";

    if (!node->database || strlen(node->health) <= HEALTH_WIDTH ||
        !node_health_reads(node, node->database->trouble))
        return node->health[0] ? node->health : "unknown";
    return kind[0] ? kind : "see the notes";
}

/* A fault stands whole in the notes, so its beginning will do. */
static void show_health(struct table *nodes, unsigned column, const Mha__NodeStatus *node)
{
    const char *health = short_health(node);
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
    bool synced = !is_data(node) || !databases_known || node->in_sync;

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
    show_lag(nodes, 4, node);
    table_set(nodes, 5, CTL_PLAIN, "%s", shown);
    show_agent(nodes, 6, node);
    show_health(nodes, 7, node);
}

/* What a node has to say beyond its row; `any`: a note was printed before. */
__attribute__((format(printf, 4, 5))) static void show_note(const struct ctl *ctl, bool *any,
                                                            const char *name, const char *format, ...)
{
    char text[NOTE_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    text_make_printable(text, '?'); /* as in table.c */
    if (!*any)
        fprintf(ctl->out, "\n%sNotes%s\n", ctl_colour_on(ctl, CTL_BOLD), ctl_colour_off(ctl, CTL_BOLD));
    *any = true;
    fprintf(ctl->out, "  %s: %s\n", name, text);
}

/* Somebody is there to acknowledge: then a commit that waits is one on its way, and not worth a word. */
static bool has_acknowledger(const Mha__StatusReply *status, const Mha__NodeStatus *primary)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        if (node != primary && node->in_sync && node->reachable && node->database &&
            node->database->acknowledging)
            return true;
    }
    return false;
}

static void note_database(const struct ctl *ctl, bool *any, const Mha__StatusReply *status,
                          const Mha__NodeStatus *node)
{
    const Mha__DbObservation *database = node->database;
    const char *kind = status_trouble_name(database->trouble_kind);
    bool in_table = node_health_reads(node, database->trouble) && strlen(node->health) <= HEALTH_WIDTH;

    if (database->trouble[0] && (kind[0] || !in_table))
        show_note(ctl, any, node->name, "%s%s%s", kind, kind[0] ? ": " : "", database->trouble);
    else if (kind[0])
        show_note(ctl, any, node->name, "%s", kind);
    /* of one that is not heard it is what was */
    if (database->waiting_commits > 0 && database->open && strcmp(node->role, "unknown") != 0 &&
        !database->galera && !has_acknowledger(status, node))
        show_note(ctl, any, node->name, "%u commit%s for an acknowledgement", database->waiting_commits,
                  database->waiting_commits == 1 ? " waits" : "s wait");
}

static bool is_excluded(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    for (size_t i = 0; status->state && i < status->state->n_asides; i++)
        if (status->state->asides[i]->node == node->id)
            return true;
    return false;
}

/* While a primary serves, a replica's receiver stands still for no longer than a moment, but for these
 * reasons: it has given up, or somebody has stopped it, whom the agent does not contradict, or the agent
 * itself, which says why. With the applier
 * stopped, too, no statement is named: on MariaDB a start then throws away what was not applied yet. */
static void note_receiver(const struct ctl *ctl, bool *any, const Mha__StatusReply *status,
                          const Mha__NodeStatus *node)
{
    const Mha__DbObservation *database = node->database;

    if (database->frozen_term && database->applying && database->drain_ms >= 1000 &&
        (node->self || node->reachable) && status_has_open_primary(status))
        show_note(ctl, any, node->name,
                  "it needs about %llu s to apply its backlog before it can follow the primary",
                  (unsigned long long)(database->drain_ms / 1000));
    if (!database->receiver_stopped || database->frozen_term || database->state != MHA__DB_STATE__DB_UP ||
        !(node->self || node->reachable) || strcmp(node->role, "replica") != 0 ||
        !status_has_open_primary(status) || is_excluded(status, node))
        return;
    if (!database->applying)
        show_note(ctl, any, node->name, "its receiver and its applier are stopped");
    else if (database->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED ||
             database->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS ||
             database->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG)
        show_note(ctl, any, node->name,
                  "its receiver has given up; the agent restarts it at increasing intervals");
    else
        show_note(ctl, any, node->name,
                  "its receiver is stopped without an error, as by STOP REPLICA; to start it: START REPLICA "
                  "IO_THREAD");
}

/* A rebuild that is over, and why it was made. */
#define SHOWN_MS 3600000u

static void note_kept(const struct ctl *ctl, bool *any, const char *name, const Mha__KeptData *kept)
{
    unsigned long long number = kept->number;

    if (kept->in_place)
        show_note(ctl, any, name,
                  "an undo has given its server the kept data of %s. If that command has ended, run it there "
                  "again: "
                  "mhactl restore --to kept:%llu --over",
                  moment_format(kept->time_us).text, number);
    else
        show_note(ctl, any, name,
                  "kept:%llu has the data of %s%s, %.0f MB in %s; to remove it, run there: mhactl backup "
                  "release %llu",
                  number, moment_format(kept->time_us).text, kept->usable ? "" : " (not shown to be usable)",
                  kept->bytes / 1e6, kept->path, number);
}

static void note_rebuild(const struct ctl *ctl, bool *any, const Mha__StatusReply *status,
                         const Mha__NodeStatus *node)
{
    char progress[256];
    bool shown_above = false;

    for (size_t i = 0; status->state && i < status->state->n_asides; i++)
        shown_above = shown_above || (status->state->asides[i]->node == node->id &&
                                      status->state->asides[i]->kind == MHA__ASIDE_KIND__ASIDE_REBUILD);
    rebuild_describe(node, progress, sizeof progress);
    if (progress[0] && !shown_above)
        show_note(ctl, any, node->name, "rebuild: %s", progress);
    if (node->rebuild && node->rebuild->reason[0] && node->rebuild->phase[0])
        show_note(ctl, any, node->name, "reason for the rebuild: %s", node->rebuild->reason);
    else if (node->rebuild && node->rebuild->done_ms_ago && node->rebuild->done_ms_ago < SHOWN_MS)
        show_note(ctl, any, node->name, "it was rebuilt %llu s ago: %s",
                  (unsigned long long)node->rebuild->done_ms_ago / 1000, node->rebuild->reason);
    if (node->rebuild && node->rebuild->failed[0])
        show_note(ctl, any, node->name, "its last rebuild failed: %s", node->rebuild->failed);
    if (node->set_aside[0])
        show_note(ctl, any, node->name, "its errant transactions were saved on that host in %s",
                  node->set_aside);
    for (size_t i = 0; i < node->n_kept; i++)
        note_kept(ctl, any, node->name, node->kept[i]);
}

/* Without the database's trouble at its end, which may be cut there, and stands whole above. */
static void note_waiting(const struct ctl *ctl, bool *any, const Mha__NodeStatus *node)
{
    const char *end = strstr(node->waiting_for, ": ");
    size_t told = end ? strlen(end + 2) : 0;

    if (told == 0 || !node->database || strncmp(end + 2, node->database->trouble, told) != 0)
        show_note(ctl, any, node->name, "%s", node->waiting_for);
    else
        show_note(ctl, any, node->name, "%.*s", (int)(end - node->waiting_for), node->waiting_for);
}

static void note_finding(const struct ctl *ctl, bool *any, const char *name, const Mha__Finding *finding)
{
    show_note(ctl, any, name, "%s: %s", finding->subject, finding->problem);
    if (finding->remedy[0])
        show_note(ctl, any, name, "  remedy: %s", finding->remedy);
}

static void note_faults(const struct ctl *ctl, bool *any, const Mha__NodeStatus *node)
{
    if (node->failing[0])
        show_note(ctl, any, node->name, "%s", node->failing);
    for (size_t i = 0; node_finding_at(node, i); i++)
        if (!finding_is(node_finding_at(node, i)->name, FINDING_CANNOT_RESTORE)) /* its causes follow */
            note_finding(ctl, any, node->name, node_finding_at(node, i));
}

static void note_backups_and_jobs(const struct ctl *ctl, bool *any, const Mha__StatusReply *status)
{
    struct findings faults = {0};
    size_t backups;

    backup_find_faults(status, &faults);
    backups = faults.count;
    jobs_find_faults(status->jobs, &faults);
    for (size_t i = 0; i < faults.count; i++) {
        Mha__Finding shown = *faults.items[i];

        if (i >= backups) {
            shown.subject = (char *)"jobs";
            if (jobs_scope_of(shown.name) == JOBS_OF_HOST)
                shown.node = status->self;
            if (jobs_fault_is_said(status, &shown))
                continue;
        }
        note_finding(ctl, any, shown.node[0] ? shown.node : "the cluster", &shown);
    }
    findings_free(&faults);
}

/* Where the address is in service elsewhere, nothing else would tell. */
static void note_readers(const struct ctl *ctl, bool *any, const Mha__NodeStatus *node)
{
    if (!node->vip || node->vip->trouble[0] || !(node->self || node->reachable))
        return;
    for (size_t i = 0; i < node->vip->n_readers; i++)
        if (node->vip->readers[i]->trouble[0])
            show_note(ctl, any, node->name, "reader VIP %s: %s", node->vip->readers[i]->address,
                      node->vip->readers[i]->trouble);
    if (node->reader_obstacle[0] && strcmp(node->role, "replica") == 0)
        show_note(ctl, any, node->name, "it takes no reader VIP: %s", node->reader_obstacle);
}

static void print_notes(const struct ctl *ctl, const Mha__StatusReply *status)
{
    bool any = false;

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        bool primary = strcmp(node->role, "primary") == 0;
        bool galera_down = node_galera(node) && node->database->state == MHA__DB_STATE__DB_DOWN;

        if (node_galera(node) && strlen(short_health(node)) > HEALTH_WIDTH && !node->n_findings)
            show_note(ctl, &any, node->name, "%s", node->health);
        if (node->database && node_health_cause(node) != HEALTH_MAINTENANCE && !galera_down)
            note_database(ctl, &any, status, node);
        if (node->database)
            note_receiver(ctl, &any, status, node);
        note_faults(ctl, &any, node);
        note_rebuild(ctl, &any, status, node);
        if (node->vip && node->vip->trouble[0] && !node_health_mentions(node, node->vip->trouble))
            show_note(ctl, &any, node->name, "VIP: %s", node->vip->trouble);
        note_readers(ctl, &any, node);
        /* a primary that serves waits for something all the time: a replica to come back, say */
        if (is_data(node) && node->waiting_for[0] && !node_health_reads(node, node->waiting_for) &&
            (!primary || !status_is_serving(status)))
            note_waiting(ctl, &any, node);
    }
    note_backups_and_jobs(ctl, &any, status);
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
    static const char *const node_headings[] = {"NAME", "KIND",     "ROLE",  "IN SYNC",
                                                "LAG",  "POSITION", "AGENT", "HEALTH"};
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
        else
            show_sync(&table, status);
        show_standing_by(&table, status);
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
        table_start(&table, 8, node_headings);
        for (size_t i = 0; i < status->n_nodes; i++)
            show_node(&table, status, status->nodes[i]);
        table_print(&table, ctl);
    }

    print_notes(ctl, status);
    if (status->if_one_fails[0]) {
        fprintf(ctl->out, "\n%sIf one more fails%s\n", ctl_colour_on(ctl, CTL_BOLD),
                ctl_colour_off(ctl, CTL_BOLD));
        print_lines(ctl, status->if_one_fails);
    }
}
