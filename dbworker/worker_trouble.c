/* What is wrong with a server that does not hang, and who writes to it against the rules. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/trouble.h"
#include "dbworker/worker.h"

/* After a write to a closed server, all sessions that could write are killed for this long. */
#define INTRUDED_US 10000000

#define UNACKED_COMMITS                                                                                     \
    "clients saw commits succeed that no replica had acknowledged (Rpl_semi_sync_master_no_tx has grown); " \
    "a KILL has that effect unless the guard is loaded; see `mhactl check`"

struct worker_trouble {
    struct trouble counted;
    uint64_t withdrawn_us;     /* since when probed.withdrawn; 0: it is not */
    Mha__DbTrouble write_kind; /* the result of the last probe that wrote */
    char write_text[PROBE_TEXT_BYTES];
    unsigned writes_refused_in_a_row;
    uint64_t unacked_commit_us; /* when a commit completed that no replica had acknowledged; 0: never */
    uint64_t intruded_us;       /* when the closed server was written to; 0: never */
    char intruder[PROBE_TEXT_BYTES];
};

/* ---- the trouble that counts ---- */

static void log_trouble(struct worker *worker, enum trouble_change change, const struct trouble *before,
                        uint64_t now_us)
{
    if (change == TROUBLE_BEGINS)
        log_warning("trouble: %s (seen for %llu ms)", worker->trouble->counted.text,
                    (unsigned long long)(now_us - worker->trouble->counted.candidate_us) / 1000);
    else if (change == TROUBLE_ENDS)
        log_notice("the trouble is over after %llu ms: %s",
                   (unsigned long long)(before->seen_us - before->since_us) / 1000, before->text);
}

static bool intruded_lately(const struct worker *worker, uint64_t now_us)
{
    return worker->trouble->intruded_us && now_us < worker->trouble->intruded_us + INTRUDED_US;
}

/* The primary locks a replica's account before the replica learns that it is to stand by. */
static Mha__DbTrouble probed_trouble(struct worker *worker, uint64_t now_us)
{
    struct worker_trouble *trouble = worker->trouble;
    const struct probe_result *probed = &worker->probed;

    if (!probed->withdrawn || !trouble->withdrawn_us)
        trouble->withdrawn_us = probed->withdrawn ? now_us : 0;
    if (probed->withdrawn && probed->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED &&
        now_us < trouble->withdrawn_us + CHANGE_OVER_US)
        return MHA__DB_TROUBLE__DB_TROUBLE_NONE;
    return probed->trouble_kind;
}

void worker_judge_trouble(struct worker *worker, uint64_t now_us, const char *writes_held)
{
    struct worker_trouble *trouble = worker->trouble;
    struct trouble before = trouble->counted;
    Mha__DbTrouble probed = probed_trouble(worker, now_us), kind = probed;
    const char *text = worker->probed.trouble;
    enum trouble_change change;

    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING) /* all else comes first */
        kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE;
    /* The receiver hears "access denied" for a missing TLS as for a wrong password: a login tells which. */
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED && worker_replicas_refusal(worker)[0])
        text = worker_replicas_refusal(worker);
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE) {
        kind = trouble->write_kind;
        text = trouble->write_text;
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE && writes_held[0]) {
        kind = MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD;
        text = writes_held;
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE && worker_refusal(worker)[0]) {
        kind = MHA__DB_TROUBLE__DB_TROUBLE_ACCOUNT_REFUSED;
        text = worker_refusal(worker);
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE && intruded_lately(worker, now_us)) {
        kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        text = trouble->intruder;
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE && trouble->unacked_commit_us &&
        now_us < trouble->unacked_commit_us + INTRUDED_US) {
        kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        text = UNACKED_COMMITS;
    }
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_NONE) {
        kind = probed;
        text = worker->probed.trouble;
    }
    /* The server still shows the error from the old primary's end. */
    if (kind == MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS && worker->ops.frozen_term &&
        worker->probed.applying && !worker->probed.drained)
        text = "the agent stopped its receiver for a change of primary, and it is still applying its backlog";
    change = trouble_probe(&trouble->counted, now_us, kind, text);
    log_trouble(worker, change, &before, now_us);
}

void worker_note_trouble(struct worker *worker, Mha__DbTrouble kind, const char *text)
{
    if (trouble_probe(&worker->trouble->counted, clock_now_us(), kind, text) == TROUBLE_BEGINS)
        log_warning("trouble: %s", text);
}

/* ---- the probe's own writes ---- */

/* Not every probe writes: the result of the last write holds until the next one. */
void worker_see_write(struct worker *worker, bool probe_wrote)
{
    struct worker_trouble *trouble = worker->trouble;

    if (!probe_wrote) {
        if (worker->probed.read_only)
            trouble->write_kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE;
        return;
    }
    trouble->write_kind = worker->probed.trouble_kind;
    memcpy(trouble->write_text, worker->probed.trouble, sizeof trouble->write_text);
    trouble->writes_refused_in_a_row =
        worker->probed.write_refused ? trouble->writes_refused_in_a_row + 1 : 0;
}

const char *worker_write_refusal(const struct worker *worker, Mha__DbTrouble *kind)
{
    const struct worker_trouble *trouble = worker->trouble;

    if (trouble->writes_refused_in_a_row < 2)
        return NULL;
    *kind = trouble->write_kind;
    return trouble->write_text;
}

/* ---- who writes all the same ---- */

bool worker_see_intruder(struct worker *worker, const struct earlier_probe *before)
{
    struct worker_trouble *trouble = worker->trouble;
    const struct probe_result *probed = &worker->probed;
    uint64_t now_us = clock_now_us();

    /* An operation writes too: the probes on both sides of it say nothing. And who fills a server before it
     * is the cluster's is no intruder. */
    if (before->read_only && !probed->foreign && probed->read_only &&
        probed->own_writes > before->own_writes && !probed->own_writes_received &&
        worker->ops.running.id == 0 && before->began_us > worker->ops.changed_us &&
        before->began_us > worker->permit.settled_us && !worker->permit.fencing) {
        if (!intruded_lately(worker, now_us)) {
            log_error("the database is read-only, but was written to");
            snprintf(trouble->intruder, sizeof trouble->intruder,
                     "it is read-only, but was written to: its own log has grown%s%s; %s",
                     probed->own_last[0] ? " to " : "", probed->own_last, worker->kind->intruder);
        }
        trouble->intruded_us = now_us;
    }
    return intruded_lately(worker, now_us) && probed->read_only;
}

void worker_note_expelled(struct worker *worker, const char *sessions)
{
    if (sessions[0] == '\0')
        return;
    log_error("the database is read-only: killed sessions that can bypass read_only: %s", sessions);
    snprintf(worker->trouble->intruder, sizeof worker->trouble->intruder,
             "it is read-only, but was written to; sessions that can bypass read_only are killed, most "
             "recently of %s",
             sessions);
}

/* Tried on MariaDB 10.11: commits that came together wait in the session of the first of them. KILL of that
 * one, and KILL QUERY of any, lets all of them go, and their clients are told "committed". Only the guard
 * prevents it. Each further one could be lost too, and a gentle fence would take its time.
 *
 * A RESET MASTER lets them go too, but only once, and the agent then takes the replicas out of the sync set.
 * A server that is killed in it may have no binary log to start with. */
bool worker_see_unacked_commits(struct worker *worker, const struct earlier_probe *before)
{
    const struct probe_result *probed = &worker->probed;

    if (before->acks == 0 || probed->acks == 0 || probed->unacked_commits <= before->unacked_commits ||
        probed->unacked_by_reset || worker->ops.running.id || before->began_us <= worker->ops.changed_us ||
        before->began_us <= worker->permit.settled_us || worker->permit.fencing)
        return false;
    log_error("%llu commits: %s", (unsigned long long)(probed->unacked_commits - before->unacked_commits),
              UNACKED_COMMITS);
    worker->trouble->unacked_commit_us = clock_now_us();
    return true;
}

/* ---- the report; start, end of a server ---- */

void worker_report_trouble(struct worker *worker, Mha__DbObservation *out)
{
    struct worker_trouble *trouble = worker->trouble;

    out->unacknowledged_us = trouble->unacked_commit_us;
    if (worker->state != MHA__DB_STATE__DB_UP)
        return;
    out->trouble_kind = trouble->counted.kind;
    out->trouble = trouble->counted.text;
}

void worker_forget_trouble(struct worker *worker)
{
    struct worker_trouble *trouble = worker->trouble;

    trouble_forget(&trouble->counted);
    trouble->intruded_us = 0;
    trouble->writes_refused_in_a_row = 0;
    trouble->write_kind = MHA__DB_TROUBLE__DB_TROUBLE_NONE;
}

bool worker_trouble_start(struct worker *worker)
{
    worker->trouble = calloc(1, sizeof *worker->trouble);
    return worker->trouble != NULL;
}
