/* GTIDs that were reset by hand (RESET MASTER, RESET BINARY LOGS AND GTIDS).
 *
 * The server gives the same GTIDs to other transactions then. Positions go on being compared by GTIDs,
 * so a node that has the old transactions would seem to have the new ones. So each reset gets a
 * mark, its time: in the probe's table, where no log sees it. It comes to another server with a copy of the
 * data, and never by replication: a node whose mark differs from the primary's has diverged, whatever its
 * GTIDs are.
 *
 * Signs of a reset, the first of which is enough:
 *   - the log has fewer transactions than the last probe has shown. That cannot be missed where commits wait
 * for a replica: none of them ends until the agent has seen to it (tried on both servers).
 *   - between the two probes somebody began a RESET, and all that is in the log may have been written since:
 * it is in its first file, and short. Some RESETs mean other things (a cache, what was replicated); where
 * they are not told apart this takes the safe side.
 *   - after a start, of the server or of this worker: the log has fewer than the table noted some seconds
 * ago, or none. (What a crash cuts off the end of a log is younger than that.)
 *
 * A replica of MariaDB goes on from where it was: its position is kept elsewhere. It holds what it says, so
 * that is no reset here, unless only the log knew of other servers' transactions. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/log.h"
#include "db/position/position.h"
#include "dbworker/worker.h"

/* What is noted was so at least this long before. */
#define NOTE_US 5000000
/* No server commits more in a millisecond. */
#define COMMITS_PER_MS 20
#define EMPTY_PROBES 3
/* A suspected reset that the log leaves unclear this long is believed. */
#define DIAGNOSE_US 1000000

/* The state of the server's own log at the last probe. */
struct worker_gtid_reset {
    bool seen; /* the rest is of this start of the server */
    uint64_t probed_us, logged, resets;
    char executed[PROBE_POSITION_BYTES];
    bool replicated;            /* it had a source then */
    unsigned empty_probes;      /* so many in a row, the first ones */
    uint64_t steady, steady_us; /* `logged` at that time */
    uint64_t noted;             /* some seconds before that */
    uint64_t diagnosed_us;      /* it may have been reset then; 0: no reset is known */
    uint64_t since_us;          /* the mark of a reset that its table does not have yet; 0: none */
    uint64_t mark;              /* the one that counts */
    bool numbers_lag;           /* since a reset; see adapter_kind.number_on */
    bool overwritten;           /* its table has notes that this server's workers did not write */
    bool inherited; /* they came with another cluster's epoch records, before the server was adopted */
};

/* A domain that has gone as a whole was removed on purpose (FLUSH BINARY LOGS DELETE_DOMAIN_ID). */
static bool gtid_list_went_back(const struct position *before, const struct position *now)
{
    for (unsigned i = 0; i < before->count; i++) {
        const struct position_item *item = &before->items[i];
        bool domain = false, held = false;
        for (unsigned j = 0; j < now->count; j++)
            if (now->items[j].domain == item->domain) {
                domain = true;
                held |= now->items[j].server == item->server && now->items[j].sequence >= item->sequence;
            }
        if (domain && !held)
            return true;
    }
    return before->count > 0 && now->count == 0;
}

static bool gtids_went_back(const struct worker_gtid_reset *before, const struct probe_result *now)
{
    struct position then, since;

    if (!position_parse(before->executed, &then) || !position_parse(now->executed, &since))
        return false;
    if (then.kind == POSITION_GTID_LIST && then.count > 0)
        return gtid_list_went_back(&then, &since);
    /* A primary's set includes what has not committed yet, and may never. */
    return now->logged < before->logged || (before->replicated && !position_contains(&since, &then));
}

/* Somebody began a RESET of some kind, and the new GTIDs may have passed the old ones meanwhile. (A closed
 * server gives none; and a replica that was reset lacks all that it had, however much comes after.) */
static bool reset_is_suspected(const struct worker *worker, const struct worker_gtid_reset *before)
{
    const struct probe_result *now = &worker->probed;
    uint64_t most = ((worker->view_us - before->probed_us) / 1000 + 1) * COMMITS_PER_MS;

    return !now->read_only && now->resets > before->resets && now->logged > before->logged &&
           now->logged <= most && worker->ops.running.id == 0 &&
           before->probed_us > worker->ops.changed_us; /* some are our own */
}

/* The log begins with its first file again. It is asked beside the probes, for it may owe its answer for as
 * long as commits wait. */
static bool log_confirms_reset(struct worker *worker)
{
    struct worker_gtid_reset *gtid_reset = worker->gtid_reset;
    bool answered = worker_log_answered_after(worker, gtid_reset->diagnosed_us);

    if (!gtid_reset->diagnosed_us || (!answered && worker->view_us < gtid_reset->diagnosed_us + DIAGNOSE_US))
        return false;
    gtid_reset->diagnosed_us = 0;
    return !answered || worker->kind->log_file(worker->adapter) <= 1;
}

static bool gtids_were_reset(struct worker *worker)
{
    struct worker_gtid_reset *gtid_reset = worker->gtid_reset;
    const struct probe_result *probed = &worker->probed;

    if (!gtid_reset->seen)
        return probed->logged < probed->noted_logged || gtid_reset->empty_probes >= EMPTY_PROBES;
    if (!gtid_reset->diagnosed_us && reset_is_suspected(worker, gtid_reset))
        gtid_reset->diagnosed_us = worker->view_us;
    return gtids_went_back(gtid_reset, probed) || log_confirms_reset(worker);
}

static uint64_t time_of_day_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static void remember_gtids(struct worker *worker)
{
    struct worker_gtid_reset *gtid_reset = worker->gtid_reset;
    const struct probe_result *probed = &worker->probed;
    uint64_t log_asked_us = worker_log_asked_us(worker);
    /* A transaction that waits for room on the disk has its number already, and a crash takes that back. */
    bool log_waits = log_asked_us && worker->view_us > log_asked_us + DIAGNOSE_US;

    if (!gtid_reset->seen || (!log_waits && worker->view_us >= gtid_reset->steady_us + NOTE_US)) {
        gtid_reset->noted = gtid_reset->seen ? gtid_reset->steady : probed->noted_logged;
        gtid_reset->steady = probed->waiting_commits ? gtid_reset->noted : probed->logged;
        gtid_reset->steady_us = worker->view_us;
    }
    gtid_reset->seen = true;
    gtid_reset->probed_us = worker->view_us;
    gtid_reset->logged = probed->logged;
    gtid_reset->resets = probed->resets;
    gtid_reset->replicated = probed->source[0] != '\0';
    memcpy(gtid_reset->executed, probed->executed, sizeof gtid_reset->executed);
}

static void report_mark(struct worker *worker)
{
    if (worker->gtid_reset->since_us)
        worker->probed.numbers_since_us = worker->gtid_reset->since_us;
}

/* A dump that is loaded brings another server's notes. Those that were seen here go on counting. */
static void keep_notes(struct worker *worker)
{
    struct worker_gtid_reset *gtid_reset = worker->gtid_reset;
    struct probe_result *probed = &worker->probed;

    gtid_reset->overwritten = gtid_reset->seen && (probed->numbers_since_us != gtid_reset->mark ||
                                                   probed->noted_logged > probed->logged);
    if (gtid_reset->overwritten)
        probed->numbers_since_us = gtid_reset->mark;
    gtid_reset->mark = probed->numbers_since_us;
}

/* As if the last probe had shown no notes: keep_notes then has those in the table overwritten. */
static void disown_notes(struct worker *worker)
{
    struct worker_gtid_reset *gtid_reset = worker->gtid_reset;

    remember_gtids(worker);
    gtid_reset->mark = gtid_reset->noted = gtid_reset->steady = 0;
    gtid_reset->inherited = false;
}

void worker_see_gtid_reset(struct worker *worker)
{
    struct worker_gtid_reset *gtid_reset = worker->gtid_reset;
    struct probe_result *probed = &worker->probed;

    if (worker_records_are_foreign(worker)) {
        gtid_reset->inherited = true;
        probed->numbers_since_us = 0;
    }
    if (probed->foreign || !probed->log_is_on || !worker->kind->note_gtid_reset) {
        gtid_reset->seen =
            false; /* not ours yet: whatever its owner does is done before anybody follows it */
        return;
    }
    /* The previous worker may have ended before it had moved them. */
    if (!gtid_reset->seen && !probed->read_only && probed->unlogged[0])
        gtid_reset->numbers_lag = true;
    if (gtid_reset->inherited)
        disown_notes(worker);
    /* The record of its epoch was logged: a log without anything was reset. No probe is one moment: that
     * record may have been written, or have come by replication, after the position was read. */
    gtid_reset->empty_probes = gtid_reset->seen || probed->logged ? 0 : gtid_reset->empty_probes + 1;
    if (gtid_reset->empty_probes && gtid_reset->empty_probes < EMPTY_PROBES) {
        report_mark(worker);
        return;
    }
    if (gtids_were_reset(worker)) {
        log_error("the server's binary log and GTIDs have gone backwards, as after a reset: its GTIDs now "
                  "count as different transactions, and no other server has what was written here since. "
                  "Back this server up first; then rebuild the replicas that mhactl status names");
        gtid_reset->since_us = time_of_day_us();
        gtid_reset->numbers_lag = true;
        gtid_reset->seen = false;
        gtid_reset->diagnosed_us = probed->noted_logged = 0;
        gtid_reset->empty_probes = 0;
    } else if (probed->numbers_since_us == gtid_reset->since_us) {
        gtid_reset->since_us = 0; /* it is noted */
    }
    report_mark(worker);
    keep_notes(worker);
    remember_gtids(worker);
    worker->kind->note_gtid_reset(worker->adapter, probed->numbers_since_us,
                                  gtid_reset->since_us != 0 || gtid_reset->overwritten, gtid_reset->noted);
}

bool worker_gtid_notes_are_overwritten(const struct worker *worker)
{
    return worker->gtid_reset->overwritten;
}

bool worker_gtid_numbers_lag(const struct worker *worker)
{
    return worker->gtid_reset->numbers_lag;
}

void worker_gtid_numbers_moved(struct worker *worker)
{
    worker->gtid_reset->numbers_lag = false;
}

void worker_forget_gtids(struct worker *worker)
{
    worker->gtid_reset->seen = false;
}

bool worker_gtid_reset_start(struct worker *worker)
{
    worker->gtid_reset = calloc(1, sizeof *worker->gtid_reset);
    return worker->gtid_reset != NULL;
}
