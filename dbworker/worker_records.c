/* The epoch record, when its table is not what this cluster wrote.
 *
 * mysqldump --all-databases takes our tables along, and loading such a dump replaces them on every server: by
 * another cluster's records, by old ones of this one, and for a moment by none. That says nothing about what
 * the server holds. So the newest record that was seen counts for as long as the server runs and its log does
 * not go back, and the primary writes it again (worker_upkeep.c). A promotion that comes first removes what
 * is beyond its epoch.
 *
 * A server that was restored from such a dump before any agent of ours saw it is foreign, like one without
 * records, provided that they name another cluster. If in doubt it counts as the cluster's, and is fenced. */
#include <stdio.h>
#include <stdlib.h>

#include "dbworker/worker.h"

/* The state of the table of epochs since the server started. */
struct epoch_table {
    uint64_t newest; /* the newest record of this cluster's that was seen; 0: none */
    bool older_data;
    uint64_t logged;
    uint64_t wrong_since_us; /* the table says otherwise since then; 0: it does not */
    uint64_t found;          /* what it says then */
    bool foreign;            /* it is another cluster's, and the server was never this one's */
};

struct worker_records {
    struct epoch_table table;
    char why_closed[PROBE_TEXT_BYTES]; /* it was closed for records that may be from a dump; "": it was not */
};

static bool server_is_known_as_ours(const struct worker *worker)
{
    const struct permit_facts seen = worker_seen(worker);

    return seen.ours || seen.opened_here || worker->permit.lease.open_epoch;
}

/* An open server whose commits wait for a replica without a time limit may be our former primary with a dump
 * loaded, and is the very one that the cluster replaces without asking. */
static bool has_foreign_records(const struct worker *worker)
{
    const struct probe_result *probed = &worker->probed;

    return !probed->foreign && db_author_is_foreign(&worker->settings, probed->record_author) &&
           !server_is_known_as_ours(worker) && (probed->read_only || probed->acks == 0);
}

static void mark_probe_foreign(struct probe_result *probed)
{
    probed->foreign = true;
    probed->written_epoch = 0;
    probed->older_data = !probed->empty;
    probed->read_only = probed->read_only || probed->half_closed;
    probed->half_closed = false;
}

/* Until it follows or is promoted, the status says why a server was closed that no agent had seen before. */
static void explain_closing(struct worker *worker)
{
    struct probe_result *probed = &worker->probed;

    if (probed->foreign || worker->source_epoch || worker->permit.record_epoch ||
        worker->permit.lease.open_epoch)
        worker->records->why_closed[0] = '\0';
    else if (!probed->read_only && !probed->half_closed && probed->record_author[0] &&
             !server_is_known_as_ours(worker))
        snprintf(worker->records->why_closed, sizeof worker->records->why_closed,
                 "fenced as a possible former primary: mha4rdb.epoch holds epoch %llu of %.60s. Only if this "
                 "server has never been a member of this cluster, and the record came with a dump (otherwise "
                 "this opens a second writer), stop the agent, connect to this server directly (not through "
                 "the VIP) and run: %s",
                 (unsigned long long)probed->written_epoch, probed->record_author,
                 worker->kind->disown_records ? worker->kind->disown_records : "TRUNCATE mha4rdb.epoch;");
    if (worker->records->why_closed[0] && probed->read_only && !probed->trouble[0]) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING;
        snprintf(probed->trouble, sizeof probed->trouble, "%s", worker->records->why_closed);
    }
}

void worker_see_records(struct worker *worker, bool first)
{
    struct epoch_table *records = &worker->records->table;
    struct probe_result *probed = &worker->probed;
    const struct write_lease *lease = &worker->permit.lease;
    bool ahead = probed->written_epoch > lease->epoch_seen;

    if (has_foreign_records(worker)) {
        /* The start note is saved at once: without one, the next worker would take the server for ours. */
        if (!records->foreign)
            worker_save_starts_soon(worker);
        *records = (struct epoch_table){.foreign = true};
        mark_probe_foreign(probed);
    } else {
        records->foreign = false;
    }
    if (worker->settings.kind->galera) /* nobody orders it to follow */
        worker->source_epoch = probed->written_epoch;
    explain_closing(worker);
    if (!worker->kind->restore_record || records->foreign)
        return;
    if (first || probed->logged < records->logged)
        *records = (struct epoch_table){.newest = 0};
    records->logged = probed->logged;
    /* A replica may get a record before its agent tells of that epoch; a primary cannot. */
    if (probed->written_epoch >= records->newest && !(ahead && records->newest && lease->open_epoch)) {
        if (!ahead) {
            records->newest = probed->written_epoch;
            records->older_data = probed->older_data;
        }
        records->wrong_since_us = 0;
        return;
    }
    if (!records->wrong_since_us)
        records->wrong_since_us = worker->view_us;
    records->found = probed->written_epoch;
    probed->written_epoch = records->newest;
    probed->older_data = probed->older_data || records->older_data;
    probed->foreign = false;
}

bool worker_records_are_foreign(const struct worker *worker)
{
    return worker->records->table.foreign;
}

struct wrong_record worker_wrong_record(const struct worker *worker)
{
    const struct epoch_table *table = &worker->records->table;

    return (struct wrong_record){
        .since_us = table->wrong_since_us, .newest = table->newest, .found = table->found};
}

bool worker_records_start(struct worker *worker)
{
    worker->records = calloc(1, sizeof *worker->records);
    return worker->records != NULL;
}
