/* Whether the agent would be let in now, and what a server is that does not let it in.
 *
 * Connections stay open for as long as the server runs, so a changed password, or an account that expired,
 * was locked, lost its privileges or was dropped by loading a dump, shows only at the server's next start:
 * and then a closed server and an open one look alike. So a fresh login is made every few seconds, with the
 * password then in its file, and a failure is reported while there is time. Whether a server that refuses our
 * login is open is known from the note of its starts: a closed one is left running, as its account can be
 * repaired nowhere else. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/status/place.h"
#include "db/password.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

#define LOGIN_INTERVAL_US 5000000
/* A refusal is confirmed after that, and one of a server that lets nobody in is tried again. */
#define LOGIN_AGAIN_US 2000000
/* While the old connections do their work: tries with a wrong password can lock an account. */
#define LOGIN_REFUSED_US 10000000
/* The replicas' accounts, on the source, or here where there is none. */
#define AS_REPLICA_INTERVAL_US 60000000
/* Somebody may be changing both the password and its file. */
#define REFUSALS_MIN 2

#define KEPT_DOWN                                                                                         \
    "it refuses the agent's account and is configured to start writable, so it was killed and the agent " \
    "will not restart it; set read_only = 1 in its configuration, start it, and correct the account: "    \
    "mhactl check shows the statement"

struct worker_login {
    struct task task;
    struct timer *timer;
    unsigned refused_in_a_row;
    char text[PROBE_TEXT_BYTES];          /* why, and the way out; "": nobody is refused */
    char replicas_text[PROBE_TEXT_BYTES]; /* likewise, for this node's replication accounts */
    uint64_t as_replica_us;               /* when those were tried last */
    uint64_t refused_until_us;            /* it refuses logins: not probed until then */
    struct start_note starts_saved;       /* worker->starts, as it was last saved */
    bool booted_writable;                 /* how this incarnation was first seen */
    bool booted_foreign;                  /* it had no epoch record then */
    /* the job's arguments and results */
    bool logs_in;             /* else it only saves the note */
    char host[DB_TEXT_BYTES]; /* where a replica logs in; "": nowhere this time */
    unsigned port;
    bool standing_by;
    uint64_t source_epoch; /* of the worker, when it began */
    struct start_note starts;
    enum error_code code, replica_code;
    struct error error, replica_error;
};

/* ---- the start note ---- */

static bool starts_are_saved(const struct worker *worker)
{
    return memcmp(&worker->starts, &worker->login->starts_saved, sizeof worker->starts) == 0;
}

struct start_note worker_starts_to_save(struct worker *worker)
{
    worker->login->starts_saved = worker->starts;
    return start_note_copy(&worker->starts);
}

void worker_save_starts_soon(struct worker *worker)
{
    timer_set(worker->login->timer, clock_now_us());
}

void worker_save_starts_at_exit(const struct worker *worker)
{
    if (!starts_are_saved(worker))
        start_note_save(&worker->starts, false);
}

/* ---- the job ---- */

static enum error_code log_in_as_agent(struct worker *worker)
{
    struct db_settings *settings = &worker->settings;
    char password[DB_TEXT_BYTES] = "";
    struct error ignored;
    enum error_code code = ERR_OK;

    if (password_read(settings->replication_password_file, password, sizeof password, &ignored) == ERR_OK)
        password_renew(settings, NULL, password);
    password[0] = '\0';
    if (settings->password_file[0])
        code = password_read(settings->password_file, password, sizeof password, &worker->login->error);
    if (code != ERR_OK)
        return ERR_REFUSED; /* as the next start of the agent would be */
    TRY(worker->kind->login(worker->adapter, password, &worker->login->error));
    password_renew(settings, password, NULL);
    return ERR_OK;
}

static void login_job(void *context)
{
    struct worker *worker = context;
    struct worker_login *login = worker->login;

    start_note_save(&login->starts, true);
    login->code = login->replica_code = ERR_BUSY;
    if (login->logs_in)
        login->code = log_in_as_agent(worker);
    if (login->code == ERR_OK && login->host[0] && worker->kind->login_as_replica)
        login->replica_code = worker->kind->login_as_replica(worker->adapter, login->host, login->port,
                                                             login->standing_by, &login->replica_error);
}

/* Where a replica of this node would log in: at its source, or here. One that replicated before it came to
 * the cluster does so by an account of its operator's, and ours may not be there yet. */
static void choose_source(struct worker *worker, uint64_t now_us)
{
    struct worker_login *login = worker->login;
    const char *source = worker->probed.source, *colon = strrchr(source, ':');

    login->host[0] = '\0';
    if (colon && !worker->source_epoch)
        login->replicas_text[0] = '\0'; /* nobody tries that account now */
    login->source_epoch = worker->source_epoch;
    if ((login->replicas_text[0] ||
         worker->probed.trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED) &&
        now_us >= login->as_replica_us + LOGIN_REFUSED_US)
        login->as_replica_us = 0;
    if (worker->state != MHA__DB_STATE__DB_UP || !worker->has_probed || (colon && !worker->source_epoch) ||
        worker->view_us <= worker->ops.changed_us || /* an older probe may show the source before */
        now_us < login->as_replica_us + AS_REPLICA_INTERVAL_US)
        return;
    login->as_replica_us = now_us;
    login->standing_by = colon && worker->probed.standby_account;
    if (colon) {
        login->port = place_split(source, login->host, sizeof login->host);
    } else {
        snprintf(login->host, sizeof login->host, "%s", worker->settings.host);
        login->port = worker->settings.port;
    }
}

static void on_login_timer(void *arg)
{
    struct worker *worker = arg;
    struct worker_login *login = worker->login;
    uint64_t now_us = clock_now_us();

    timer_set(login->timer, now_us + LOGIN_INTERVAL_US);
    if (task_busy(&login->task))
        return;
    login->logs_in = worker->kind->login && worker->server.pidfd >= 0 &&
                     worker->state != MHA__DB_STATE__DB_DOWN && !worker->permit.fencing;
    if (!login->logs_in && starts_are_saved(worker))
        return;
    login->starts = worker_starts_to_save(worker);
    choose_source(worker, now_us);
    task_run(&login->task, login_job, worker);
}

/* ---- what comes of it ---- */

static void note_login_refused(struct worker *worker, const char *text)
{
    struct worker_login *login = worker->login;
    bool shut_out = worker->state == MHA__DB_STATE__DB_REFUSED;

    login->refused_in_a_row++;
    if (shut_out || login->refused_in_a_row >= REFUSALS_MIN)
        snprintf(login->text, sizeof login->text, "%s", text);
    if (shut_out && strcmp(worker->state_text, login->text) != 0) {
        log_warning("%s", login->text);
        worker_set_state(worker, MHA__DB_STATE__DB_REFUSED, login->text);
    }
    timer_set(login->timer,
              clock_now_us() +
                  (shut_out || login->refused_in_a_row < REFUSALS_MIN ? LOGIN_AGAIN_US : LOGIN_REFUSED_US));
}

static void note_login_accepted(struct worker *worker)
{
    struct worker_login *login = worker->login;
    bool was_refused = login->refused_in_a_row || worker->state == MHA__DB_STATE__DB_REFUSED;

    if (login->refused_in_a_row) /* the state may have another cause, which lasts */
        log_notice("the server accepts the agent's account again");
    login->refused_in_a_row = 0;
    login->text[0] = '\0';
    worker->starts.killed = false;
    if (!was_refused)
        return;
    worker->kind->renew(worker->adapter);
    login->refused_until_us = 0;
    login->as_replica_us = 0;
    worker->schedule.again = true;
}

static void on_login_done(void *context)
{
    struct worker *worker = context;
    struct worker_login *login = worker->login;

    if (!login->logs_in || worker->server.pidfd < 0)
        return;
    if (login->code == ERR_REFUSED)
        note_login_refused(worker, login->error.text);
    else if (login->code == ERR_OK)
        note_login_accepted(worker);
    if (login->source_epoch != worker->source_epoch)
        return; /* it was another source's answer */
    if (login->replica_code == ERR_REFUSED)
        snprintf(login->replicas_text, sizeof login->replicas_text, "%s", login->replica_error.text);
    else if (login->replica_code == ERR_OK)
        login->replicas_text[0] = '\0';
}

/* ---- a server that lets nobody in ---- */

static void note_server_owner(struct worker *worker, bool ours)
{
    if (worker->starts.ours == ours)
        return;
    worker->starts.ours = ours;
    worker_save_starts_soon(worker);
}

void worker_note_record(struct worker *worker)
{
    /* as permit_spares_server has it: a record that was just written may be younger than the probe */
    note_server_owner(worker, !worker->probed.foreign || worker->permit.lease.open_epoch != 0);
}

void worker_note_open(struct worker *worker, uint64_t epoch)
{
    if (epoch)
        note_server_owner(worker, true);
    worker->starts.incarnation = worker->server.incarnation;
    worker->starts.epoch = epoch;
    worker->starts.complete = true;
}

void worker_note_boot(struct worker *worker)
{
    enum start_verdict verdict = start_note_judge(&worker->starts, worker->server.incarnation);

    worker->login->booted_writable = !worker->probed.read_only && verdict != START_OPENED;
    worker->login->booted_foreign = worker->probed.foreign;
    /* an earlier worker may have changed it; or it is not ours yet */
    if (verdict == START_UNKNOWN || worker->starts.incarnation == worker->server.incarnation ||
        worker->probed.foreign)
        return;
    worker->starts.boots = worker->probed.read_only ? BOOTS_CLOSED : BOOTS_OPEN;
}

void worker_describe_boot(const struct worker *worker, struct check_request *out)
{
    out->booted_writable = worker->login->booted_writable;
    out->booted_foreign = worker->login->booted_foreign;
}

/* By the note: for the server itself shows nothing. */
static void judge_unseen_server(struct worker *worker)
{
    if (!worker->starts.ours)
        return; /* somebody else's may be open or closed */
    switch (start_note_judge(&worker->starts, worker->server.incarnation)) {
    case START_CLOSED:
        permit_presume(&worker->permit, worker->server.incarnation, false);
        break;
    case START_OPENED:
        permit_presume(&worker->permit, worker->server.incarnation,
                       true); /* worker_judge looks for its lease */
        break;
    case START_BOOTS_OPEN:
        if (worker->starts.killed)
            break; /* somebody has started it, to fix the account */
        worker->starts.killed = true;
        permit_presume(&worker->permit, worker->server.incarnation, true);
        break;
    default:
        break;
    }
}

void worker_seen_refused(struct worker *worker, const char *why)
{
    struct worker_login *login = worker->login;
    bool news = worker->state != MHA__DB_STATE__DB_REFUSED;
    struct permit_facts seen;

    worker_set_state(worker, MHA__DB_STATE__DB_REFUSED, login->text[0] ? login->text : why);
    worker->view_is_old = true;
    login->refused_until_us = clock_now_us() + LOGIN_INTERVAL_US;
    seen = worker_seen(worker);
    if (permit_is_unseen(&worker->permit, &seen))
        judge_unseen_server(worker);
    if (news)
        timer_set(login->timer, clock_now_us());
}

bool worker_is_refused_at(const struct worker *worker, uint64_t now_us)
{
    return now_us < worker->login->refused_until_us;
}

void worker_forget_refusal(struct worker *worker)
{
    struct worker_login *login = worker->login;

    login->refused_in_a_row = 0;
    login->text[0] = '\0';
    login->refused_until_us = 0;
}

void worker_report_refusal(const struct worker *worker, Mha__DbObservation *out)
{
    const struct permit_facts seen = worker_seen(worker);
    bool kept_down = worker->starts.killed && worker->state == MHA__DB_STATE__DB_DOWN;

    out->left_alone =
        kept_down || (worker->starts.killed && worker->state == MHA__DB_STATE__DB_REFUSED) ||
        ((worker->state == MHA__DB_STATE__DB_REFUSED || worker->state == MHA__DB_STATE__DB_HUNG) &&
         permit_spares_server(&worker->permit, &seen));
    if (worker->state == MHA__DB_STATE__DB_REFUSED) {
        out->trouble_kind = worker->login->text[0] ? MHA__DB_TROUBLE__DB_TROUBLE_ACCOUNT_REFUSED
                                                   : MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        out->fenced =
            !worker->permit.fencing && permit_is_fenced(&worker->permit, worker->server.incarnation);
    } else if (kept_down) {
        out->trouble = (char *)KEPT_DOWN;
    }
}

void worker_source_changed(struct worker *worker, uint64_t epoch)
{
    if (worker->source_epoch == epoch)
        return;
    worker->source_epoch = epoch;
    worker->login->replicas_text[0] = '\0';
    worker->login->as_replica_us = 0;
}

const char *worker_refusal(const struct worker *worker)
{
    const struct worker_login *login = worker->login;

    return login->text[0] ? login->text : login->replicas_text;
}

const char *worker_replicas_refusal(const struct worker *worker)
{
    return worker->login->replicas_text;
}

bool worker_login_start(struct worker *worker)
{
    struct worker_login *login = worker->login = calloc(1, sizeof *login);

    if (!login)
        return false;
    if (start_note_open(&worker->starts, worker->settings.lock_path))
        login->starts_saved = worker->starts;
    login->timer = timer_new(worker->base, on_login_timer, worker);
    if (!login->timer || !task_start(&login->task, "dbw-login", worker->base, on_login_done, worker))
        return false;
    timer_set(login->timer, clock_now_us() + LOGIN_INTERVAL_US);
    return true;
}
