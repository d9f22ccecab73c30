#include "client/ctl/status_notes.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "common/base/moment.h"
#include "common/base/text.h"
#include "common/status/backup.h"
#include "common/status/galera.h"
#include "common/status/jobs_verdict.h"
#include "common/status/node_health.h"

#define NOTE_BYTES 2048

const char *status_short_health(const Mha__NodeStatus *node)
{
    const char *kind = node->database ? status_trouble_name(node->database->trouble_kind) : "";

    if (!node->database || strlen(node->health) <= HEALTH_WIDTH ||
        !node_health_reads(node, node->database->trouble))
        return node->health[0] ? node->health : "unknown";
    return kind[0] ? kind : "see the notes";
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

    if (status->no_database) /* the table has it all */
        return;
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

void status_print_notes(const struct ctl *ctl, const Mha__StatusReply *status)
{
    bool any = false;

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        bool primary = strcmp(node->role, "primary") == 0;
        bool galera_down = node_galera(node) && node->database->state == MHA__DB_STATE__DB_DOWN;
        bool health_noted =
            node_galera(node) && strlen(status_short_health(node)) > HEALTH_WIDTH && !node->n_findings;

        if (health_noted)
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
        if (node->kind == MHA__MEMBER_KIND__MEMBER_DATA && node->waiting_for[0] &&
            !(health_noted ? node_health_mentions : node_health_reads)(node, node->waiting_for) &&
            (!primary || !status_is_serving(status)))
            note_waiting(ctl, &any, node);
    }
    note_backups_and_jobs(ctl, &any, status);
}
