#include "gate/metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/status/addresses.h"
#include "common/status/backup.h"
#include "common/status/drained.h"
#include "common/status/galera.h"
#include "common/status/jobs_verdict.h"
#include "common/status/node_site.h"
#include "common/status/status.h"
#include "common/status/tries.h"

struct writer {
    FILE *out;
    const char *metric; /* the one under way */
    const char *scope, *name;
};

static void put_value(FILE *out, const char *text)
{
    for (; *text; text++) {
        if (*text == '\\' || *text == '"')
            fputc('\\', out);
        if (*text == '\n')
            fputs("\\n", out);
        else
            fputc(*text, out);
    }
}

static void begin_metric(struct writer *writer, const char *metric, const char *type, const char *help)
{
    writer->metric = metric;
    if (help)
        fprintf(writer->out, "# HELP mha4rdb_%s %s\n# TYPE mha4rdb_%s %s\n", metric, help, metric, type);
}

/* Begin a metric; samples follow. `help` NULL: it is a part of the histogram that has begun. */
static void begin_gauge(struct writer *writer, const char *metric, const char *help)
{
    begin_metric(writer, metric, "gauge", help);
}

static void begin_counter(struct writer *writer, const char *metric, const char *help)
{
    begin_metric(writer, metric, "counter", help);
}

static void put_label(FILE *out, const char *label, const char *value)
{
    fprintf(out, "\",%s=\"", label);
    put_value(out, value);
}

static void begin_labels(struct writer *writer)
{
    fprintf(writer->out, "mha4rdb_%s{scope=\"", writer->metric);
    put_value(writer->out, writer->scope);
    fputs("\",name=\"", writer->out);
    put_value(writer->out, writer->name);
}

/* `label`: one more than scope and name; NULL: none. */
static void put_labels(struct writer *writer, const char *label, const char *value)
{
    begin_labels(writer);
    if (label)
        put_label(writer->out, label, value);
    fputs("\"} ", writer->out);
}

static void put_sample(struct writer *writer, const char *label, const char *label_value, int64_t value)
{
    put_labels(writer, label, label_value);
    fprintf(writer->out, "%" PRId64 "\n", value);
}

/* In seconds, exactly. */
static void sample_us(struct writer *writer, const char *label, const char *label_value, uint64_t us)
{
    put_labels(writer, label, label_value);
    fprintf(writer->out, "%" PRIu64 ".%06" PRIu64 "\n", us / 1000000, us % 1000000);
}

static void put_gauge(struct writer *writer, const char *metric, int64_t value, const char *help)
{
    begin_gauge(writer, metric, help);
    put_sample(writer, NULL, NULL, value);
}

/* ---- the group ---- */

static int64_t quorum_margin(const Mha__StatusReply *status)
{
    int64_t voters = 0, heard = 0;

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        voters += node->voter;
        heard += node->voter && (node->self || node->reachable);
    }
    return status->has_quorum && heard > voters / 2 ? heard - (voters / 2 + 1) : -1;
}

static void write_group(struct writer *writer, const Mha__StatusReply *status, const Mha__NodeStatus *self)
{
    begin_gauge(writer, "build_info", "Always 1; the version of the agent that runs.");
    put_sample(writer, "version", self->program_version, 1);
    put_gauge(writer, "quorum_margin", quorum_margin(status),
              "Voters that can still be lost without losing the quorum; -1 without a quorum.");
    begin_gauge(writer, "peer_reachable", "Whether the peer is reachable from this member.");
    for (size_t i = 0; i < status->n_nodes; i++)
        if (status->nodes[i] != self)
            put_sample(writer, "peer", status->nodes[i]->name, status->nodes[i]->reachable);
}

/* ---- the cluster ---- */

/* One series for each kind, so that none ends with the next change. */
static void write_change_times(struct writer *writer, const Mha__ClusterState *state)
{
    begin_gauge(writer, "last_change_timestamp_seconds",
                "Unix time of the last change of primary of this kind; 0 if never or unknown.");
    for (Mha__ChangeKind kind = MHA__CHANGE_KIND__CHANGE_FIRST_START;
         kind <= MHA__CHANGE_KIND__CHANGE_RESTORE; kind++) {
        uint64_t at_us = 0;
        for (size_t i = 0; state && i < state->n_history; i++)
            if (state->history[i]->kind == kind)
                at_us = state->history[i]->at_us;
        sample_us(writer, "kind", status_change_name(kind), at_us);
    }
}

static void write_last_change(struct writer *writer, const Mha__ClusterState *state)
{
    const Mha__Change *change = state && state->n_history ? state->history[state->n_history - 1] : NULL;
    const Mha__Phases *phases = change ? change->phases : NULL;

    if (change && change->outage_us) {
        begin_gauge(writer, "last_change_outage_seconds",
                    "How long writes were unavailable during the last change; absent if unknown.");
        sample_us(writer, NULL, NULL, change->outage_us);
    }
    if (!phases)
        return;
    begin_gauge(writer, "last_change_phase_seconds", "How long each phase of the last change took.");
    sample_us(writer, "phase", "detected", phases->detected_us);
    sample_us(writer, "phase", "elected", phases->elected_us);
    sample_us(writer, "phase", "frozen", phases->frozen_us);
    sample_us(writer, "phase", "drained", phases->drained_us);
    sample_us(writer, "phase", "promoted", phases->promoted_us);
    sample_us(writer, "phase", "announced", phases->announced_us);
}

static void sample_fault(struct writer *writer, const char *member, const char *cause)
{
    begin_labels(writer);
    put_label(writer->out, "member", member);
    put_label(writer->out, "cause", cause);
    fputs("\"} 1\n", writer->out);
}

static void write_faults(struct writer *writer, const Mha__StatusReply *status)
{
    begin_gauge(writer, "fault",
                "1 for each fatal finding of the regular check, and for an operation that keeps failing.");
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        if (node->failing[0])
            sample_fault(writer, node->name, "operation");
        for (size_t k = 0; node_finding_at(node, k); k++) {
            const char *name = node_finding_at(node, k)->name;
            size_t first = 0;
            while (strcmp(node_finding_at(node, first)->name, name) != 0)
                first++;
            if (first == k) /* Prometheus takes no series twice */
                sample_fault(writer, node->name, name);
        }
    }
}

static void put_try_labels(struct writer *writer, const Mha__TryResult *result)
{
    begin_labels(writer);
    put_label(writer->out, "try", result->name);
    put_label(writer->out, "member", result->node);
    put_label(writer->out, "subject", result->subject);
    put_label(writer->out, "by", result->tried_by);
    fputs("\"} ", writer->out);
}

static void write_tries(struct writer *writer, const Mha__StatusReply *status)
{
    if (status->n_tries == 0)
        return;
    begin_gauge(writer, "try_failed", "Whether the try of a promise keeps failing, or is overdue.");
    for (size_t i = 0; i < status->n_tries; i++) {
        put_try_labels(writer, status->tries[i]);
        fprintf(writer->out, "%d\n", try_is_broken(status->tries[i]));
    }
    begin_gauge(writer, "try_unproven_seconds", "Since that try last passed, or since it became due.");
    for (size_t i = 0; i < status->n_tries; i++) {
        put_try_labels(writer, status->tries[i]);
        fprintf(writer->out, "%" PRIu64 "\n", status->tries[i]->unproven_ms / 1000);
    }
}

static void write_cluster(struct writer *writer, const Mha__StatusReply *status)
{
    const Mha__SyncSet *sync = status->state ? status->state->sync : NULL;
    char why[STATUS_WHY_BYTES];

    put_gauge(writer, "serving", status_is_serving(status),
              "Whether clients can write, as far as this member knows.");
    put_gauge(writer, "redundant", status_is_redundant(status, why, sizeof why),
              "Whether clients could still write after the failure of any one member.");
    write_faults(writer, status);
    write_tries(writer, status);
    put_gauge(writer, "successors", status_count_successors(status),
              "Other members that could take over now, as the configured durability demands.");
    if (status->verdict && status->verdict->takeover_ms) {
        begin_gauge(writer, "takeover_seconds",
                    "How long writes would stop if the primary's host were lost now; absent if unknown.");
        sample_us(writer, NULL, NULL, status->verdict->takeover_ms * 1000);
        put_gauge(writer, "takeover_uncertain", status->verdict->takeover_doubt[0] != '\0',
                  "Whether something was seen that makes that time unreliable.");
    }
    if (!status->no_database) {
        put_gauge(writer, "sync_members", sync ? (int64_t)sync->n_members : 0,
                  "Members of the sync set, the primary included.");
        put_gauge(writer, "acks_required", sync ? sync->acks : 0,
                  "Acknowledgements that each commit waits for.");
    }
    put_gauge(writer, "epoch", (int64_t)status_epoch(status),
              "Epoch of the primary; it grows with each promotion.");
    put_gauge(writer, "is_paused", status_pause(status) != NULL, "Whether failover is paused.");
    write_change_times(writer, status->state);
    write_last_change(writer, status->state);
}

/* ---- sites ---- */

static void write_sites(struct writer *writer, const Mha__StatusReply *status, const Mha__NodeStatus *self)
{
    const Mha__Verdict *verdict = status->verdict;

    if (!verdict || !verdict->n_sites)
        return;
    begin_gauge(writer, "site_info", "Always 1; this member's site.");
    put_sample(writer, "site", node_site(status, self).name, 1);
    if (verdict->in_two_sites || verdict->in_one_site)
        put_gauge(writer, "commits_in_two_sites", verdict->in_two_sites,
                  "Whether every acknowledged commit is in two sites; absent where that is not promised.");
    begin_gauge(writer, "site_survivable", "Whether clients could still write after the loss of that site.");
    for (size_t i = 0; i < verdict->n_sites; i++)
        put_sample(writer, "site", verdict->sites[i]->name, verdict->sites[i]->survivable);
    begin_gauge(writer, "distant_lag_seconds", "The writes of how long a distant site may lack.");
    for (size_t i = 0; i < verdict->n_sites; i++) {
        const Mha__SiteVerdict *site = verdict->sites[i];
        if (site->lag_is_known || site->lag_ms)
            sample_us(writer, "site", site->name, (site->lag_ms + site->unseen_ms) * 1000);
    }
}

/* ---- backups ---- */

static void sample_age(struct writer *writer, const char *what, struct backup_moment moment)
{
    if (moment.at_us)
        put_sample(writer, "of", what, (int64_t)moment.age_s);
}

static void write_backups(struct writer *writer, const Mha__StatusReply *status, const Mha__NodeStatus *self)
{
    struct backup_summary summary;
    struct findings faults = {0};
    char task[BACKUP_LINE_BYTES];
    bool runs = backup_describe_task(self, task);

    if (!backup_summarise(status, &summary))
        return;
    begin_gauge(writer, "backup_age_seconds",
                "Age of the archived log, the newest full copy and the last verification.");
    sample_age(writer, "log", summary.archived);
    sample_age(writer, "copy", summary.copied);
    sample_age(writer, "verification", summary.verified);
    if (summary.verified.at_us)
        put_gauge(writer, "backup_restored", summary.restored,
                  "1 if that verification restored the copy and replayed the log; 0 if it only read them.");
    begin_gauge(writer, "backup_fault", "1 for each finding about backups.");
    backup_find_faults(status, &faults);
    for (size_t i = 0; i < faults.count; i++)
        sample_fault(writer, faults.items[i]->node, faults.items[i]->name);
    findings_free(&faults);
    put_gauge(writer, "backup_done_bytes", runs ? (int64_t)self->backup->done_bytes : 0,
              "Progress of the copy or verification on this host; 0 if none is running.");
    put_gauge(writer, "backup_expected_bytes", runs ? (int64_t)self->backup->total_bytes : 0,
              "Estimated size of that task; 0 if none is running, or unknown.");
}

/* ---- jobs ---- */

static void write_queue(struct writer *writer, const Mha__JobsSummary *jobs)
{
    begin_gauge(writer, "jobs_open", "Open jobs by their state.");
    put_sample(writer, "state", "waiting", (int64_t)jobs->waiting);
    put_sample(writer, "state", "ready", (int64_t)jobs->ready);
    put_sample(writer, "state", "running", (int64_t)jobs->running);
    put_sample(writer, "state", "dead", (int64_t)jobs->dead_letters);
    put_gauge(writer, "jobs_open_limit", (int64_t)jobs->jobs_max, "How many jobs may be open.");
    put_gauge(writer, "jobs_size_bytes", (int64_t)jobs->bytes, "Size of the open jobs.");
    put_gauge(writer, "jobs_size_limit_bytes", (int64_t)jobs->bytes_max, "How large they may be in all.");
    begin_gauge(writer, "jobs_oldest_ready_seconds",
                "How long the oldest ready job has been due; 0 if there is none.");
    sample_us(writer, NULL, NULL, jobs->oldest_ready_ms * 1000);
}

static void write_latency(struct writer *writer, const Mha__JobsCounters *counters)
{
    static const unsigned bounds_ms[JOBS_LATENCY_BUCKETS - 1] = {JOBS_LATENCY_MS};
    uint64_t count = 0;

    begin_metric(writer, "jobs_latency_seconds", "histogram",
                 "Time from enqueueing a job to its completion.");
    begin_counter(writer, "jobs_latency_seconds_bucket", NULL);
    for (size_t i = 0; i < JOBS_LATENCY_BUCKETS; i++) {
        char bound[16] = "+Inf";
        if (i < JOBS_LATENCY_BUCKETS - 1)
            snprintf(bound, sizeof bound, "%g", bounds_ms[i] / 1000.0);
        count += i < counters->n_latency ? counters->latency[i] : 0;
        put_sample(writer, "le", bound, (int64_t)count);
    }
    begin_counter(writer, "jobs_latency_seconds_sum", NULL);
    sample_us(writer, NULL, NULL, counters->latency_sum_ms * 1000);
    begin_counter(writer, "jobs_latency_seconds_count", NULL);
    put_sample(writer, NULL, NULL, (int64_t)count);
}

static void write_job_counters(struct writer *writer, const Mha__JobsCounters *counters)
{
    begin_counter(writer, "jobs_enqueued_total", "Jobs that were added.");
    put_sample(writer, NULL, NULL, (int64_t)counters->enqueued);
    begin_counter(writer, "jobs_dispatched_total", "Tries that began.");
    put_sample(writer, NULL, NULL, (int64_t)counters->dispatched);
    begin_counter(writer, "jobs_completed_total", "Jobs that succeeded.");
    put_sample(writer, NULL, NULL, (int64_t)counters->completed);
    begin_counter(writer, "jobs_failed_total", "Tries that failed.");
    put_sample(writer, NULL, NULL, (int64_t)counters->failed);
    begin_counter(writer, "jobs_dead_total", "Jobs that became dead letters.");
    put_sample(writer, NULL, NULL, (int64_t)counters->dead);
    write_latency(writer, counters);
}

static void write_schedules(struct writer *writer, Mha__Schedule *const *list, size_t count)
{
    begin_gauge(writer, "schedule_last_success_timestamp_seconds",
                "Unix time of its last success; 0 if never.");
    for (size_t i = 0; i < count; i++)
        put_sample(writer, "schedule", list[i]->name, (int64_t)(list[i]->last_success_ms / 1000));
    begin_gauge(writer, "schedule_next_run_timestamp_seconds",
                "Unix time of its next run; absent if there is none.");
    for (size_t i = 0; i < count; i++)
        if (!list[i]->paused && list[i]->next_ms)
            put_sample(writer, "schedule", list[i]->name, (int64_t)(list[i]->next_ms / 1000));
    begin_gauge(writer, "schedule_paused", "Whether the schedule is paused.");
    for (size_t i = 0; i < count; i++)
        put_sample(writer, "schedule", list[i]->name, list[i]->paused);
    begin_gauge(writer, "schedule_failing", "Whether its last run failed or was missed, or it cannot run.");
    for (size_t i = 0; i < count; i++)
        put_sample(writer, "schedule", list[i]->name, list[i]->trouble[0] != '\0');
}

static void write_jobs(struct writer *writer, const Mha__JobsSummary *jobs)
{
    struct findings faults = {0};

    put_gauge(writer, "jobs_serving", jobs->serving, "Whether the job queue serves on this host.");
    begin_gauge(writer, "jobs_fault", "1 for each finding about jobs.");
    jobs_find_faults(jobs, &faults);
    for (size_t i = 0; i < faults.count; i++) {
        begin_labels(writer);
        put_label(writer->out, "cause", faults.items[i]->name);
        put_label(writer->out, "subject", faults.items[i]->subject);
        fputs("\"} 1\n", writer->out);
    }
    findings_free(&faults);
    if (!jobs_have_figures(jobs))
        return;
    write_queue(writer, jobs);
    write_schedules(writer, jobs->schedules, jobs->n_schedules);
    begin_gauge(writer, "jobs_recovery_seconds", "Time from the last start of mha4rdb-jobs until it served.");
    sample_us(writer, NULL, NULL, jobs->recovery_ms * 1000);
    if (jobs->counters)
        write_job_counters(writer, jobs->counters);
}

/* ---- the node ---- */

static void write_addresses(struct writer *writer, const Mha__StatusReply *status)
{
    struct status_address addresses[STATUS_ADDRESSES_MAX];
    unsigned count = status_addresses(status, addresses);

    if (count)
        begin_gauge(writer, "address_in_service",
                    "Whether an additional or a reader address is in service on this host.");
    for (const struct status_address *at = addresses; at < addresses + count; at++) {
        begin_labels(writer);
        put_label(writer->out, "address", at->address);
        put_label(writer->out, "use", at->reader ? "reader" : "primary");
        fprintf(writer->out, "\"} %d\n", at->in_service && at->holder->self);
    }
}

static void write_maintenance(struct writer *writer, const Mha__StatusReply *status,
                              const Mha__NodeStatus *self)
{
    put_gauge(writer, "in_maintenance", node_is_in_maintenance(status, self),
              "Whether this member is in maintenance.");
}

static void write_node(struct writer *writer, const struct status_view *view, const Mha__NodeStatus *self)
{
    static const Mha__DbObservation nothing = MHA__DB_OBSERVATION__INIT;
    const Mha__DbObservation *database = self->database ? self->database : &nothing;
    bool up = database->state == MHA__DB_STATE__DB_UP,
         replicating = database->receiving && database->applying;
    bool primary = !status_view_not_primary(view);

    put_gauge(writer, "primary", primary,
              "Whether this member is the primary, is writable and is entitled to be.");
    put_gauge(writer, "replica", strcmp(self->role, "replica") == 0, "Whether this member is a replica.");
    if (view->status->vip[0])
        put_gauge(writer, "vip_held", self->vip && self->vip->held,
                  "Whether this host holds the virtual IP; absent if none is configured.");
    write_addresses(writer, view->status);
    if (view->status->no_database) {
        write_maintenance(writer, view->status, self);
        return;
    }
    put_gauge(writer, "database_up", up, "Whether the database responds.");
    put_gauge(writer, "database_writable", up && database->open, "Whether the database accepts writes.");
    write_maintenance(writer, view->status, self);
    put_gauge(writer, "in_sync", self->in_sync, "Whether this member is in the sync set.");
    put_gauge(writer, "replicating", up && replicating,
              "Whether the receiver and the applier are running; 0 on the primary.");
    if (primary || (up && replicating)) {
        begin_gauge(
            writer, "replication_lag_seconds",
            "Maximum lag behind the primary in the last 5 seconds; 0 on the primary, absent if unknown.");
        sample_us(writer, NULL, NULL, primary ? 0 : view->lag_peak_ms * 1000);
    }
    put_gauge(writer, "waiting_commits", database->waiting_commits,
              "Commits waiting for an acknowledgement.");
    begin_gauge(writer, "acknowledgement_wait_seconds",
                "How long commits have waited with none acknowledged; 0 if none are waiting.");
    sample_us(writer, NULL, NULL, database->acknowledgement_wait_ms * 1000);
    put_gauge(writer, "set_aside", self->set_aside[0] != '\0',
              "Whether this host holds saved errant transactions.");
}

static void write_galera(struct writer *writer, const Mha__StatusReply *status, const Mha__NodeStatus *self)
{
    const Mha__GaleraState *state = node_galera(self);

    if (!state)
        return;
    put_gauge(writer, "galera_ready", !galera_not_ready(status, self, false),
              "Whether this Galera server should get clients.");
    put_gauge(writer, "galera_cluster_size", state->primary ? state->cluster_size : 0,
              "Members of its Primary component; 0 outside one.");
    put_gauge(writer, "galera_receive_queue", (int64_t)state->receive_queue,
              "Write sets waiting to be applied.");
    put_gauge(writer, "galera_failed_starts", state->failed_starts,
              "Starts in a row that failed before it was synced.");
}

static void write_certificates(struct writer *writer, const Mha__DbObservation *database)
{
    if (!database || (!database->certificate_expires_s && !database->galera_certificate_expires_s))
        return;
    begin_gauge(
        writer, "certificate_expiry_timestamp_seconds",
        "Unix time at which the certificate, or that of its CA, expires; absent if it is not watched.");
    if (database->certificate_expires_s)
        put_sample(writer, "certificate", "server", database->certificate_expires_s);
    if (database->galera_certificate_expires_s)
        put_sample(writer, "certificate", "galera", database->galera_certificate_expires_s);
}

static void write_host(struct writer *writer, const Mha__StatusReply *status)
{
    begin_counter(
        writer, "stalls_total",
        "Times the agent was late by half an election timeout, because of a busy or paused machine or disk.");
    put_sample(writer, "cause", "machine", (int64_t)status->machine_stalls);
    put_sample(writer, "cause", "disk", (int64_t)status->disk_stalls);
    put_gauge(writer, "disk_free_bytes", (int64_t)(status->disk_free_mb << 20),
              "Free space on the disk with the agent's data_dir.");
}

static void write_events(struct writer *writer, const uint64_t counts[HOOK_KINDS])
{
    for (enum hook_kind kind = HOOK_NONE + 1; kind < HOOK_KINDS; kind++)
        put_sample(writer, "event", hook_names[kind], (int64_t)counts[kind]);
}

static void write_hooks(struct writer *writer, const struct hook_counts *hooks)
{
    begin_counter(writer, "hook_runs_total",
                  "Hook programs run by mha4rdb-hooks; absent if it has never run.");
    write_events(writer, hooks->runs);
    begin_counter(writer, "hook_failures_total", "Hook programs that failed or timed out.");
    write_events(writer, hooks->failures);
}

char *metrics_write(const struct status_view *view, size_t *size)
{
    const Mha__NodeStatus *self = status_view_self(view);
    struct writer writer = {.scope = view->status->cluster, .name = view->status->self};
    char *text = NULL;

    writer.out = open_memstream(&text, size);
    if (!writer.out)
        return NULL;
    if (self)
        write_group(&writer, view->status, self);
    if (self && !status_is_arbiters(view->status)) {
        write_cluster(&writer, view->status);
        write_sites(&writer, view->status, self);
        write_node(&writer, view, self);
        write_galera(&writer, view->status, self);
        write_backups(&writer, view->status, self);
        write_certificates(&writer, self->database);
    }
    if (view->status->jobs)
        write_jobs(&writer, view->status->jobs);
    if (view->status->tells_host)
        write_host(&writer, view->status);
    if (view->hooks)
        write_hooks(&writer, view->hooks);
    if (fclose(writer.out) == 0)
        return text;
    free(text);
    return NULL;
}
