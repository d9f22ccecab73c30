/* The donor's data in the place of this server's: by pg_rewind where that can do it, else by pg_basebackup.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/private.h"
#include "db/peer_tls.h"
#include "rebuild/postgres/command.h"
#include "rebuild/postgres/rebuild.h"
#include "rebuild/relay.h"
#include "rebuild/server.h"

#define POLL_US 50000u
#define TIMEOUT_US 3000000u
#define RATE_KB_MAX 1048576u /* pg_basebackup takes no more */

enum old_data { OLD_SPOILT, OLD_UNTOUCHED, OLD_REPLACED };

struct copy {
    struct receive *receive;
    struct text request;
    bool may_rewind;
    struct relay *relay; /* pg_rewind has no limit of its own */
    uint64_t relayed_bytes;
    enum old_data old; /* spoilt, unless the command says otherwise */
};

/* ---- the donor ---- */

static enum error_code has_checkpoint(struct query *donor, bool *has, struct error *err)
{
    int64_t timeline = 0;
    enum error_code code = pg_number(pg_query_session(donor),
                                     "SELECT timeline_id FROM pg_control_checkpoint()", NULL, &timeline, err);

    *has = timeline >= timeline_at(&donor->probe.history, donor->probe.received);
    return code;
}

/* A standby's checkpoint is one of the primary's that it has replayed. */
static enum error_code checkpoint_primary(struct receive *receive, struct error *err)
{
    struct rebuild_run *run = receive->run;
    struct query *primary;
    enum error_code code;

    if (!run->order.primary_host[0])
        return ERR_OK; /* it makes one by itself after its promotion, only slowly */
    primary = pg_query_open();
    if (!primary)
        return error_set(err, ERR_NO_MEMORY, "no memory");
    code = pg_query_connect_other(primary, &run->settings->database, run->order.primary_host,
                                  run->order.primary_port, "the primary", err);
    if (code == ERR_OK)
        code = pg_query_with_timeout(run, primary, "CHECKPOINT", NULL, err);
    pg_query_free(primary);
    return code;
}

/* pg_rewind 15 takes the donor's timeline from its last checkpoint, and so does a server that starts on a
 * base backup: it would not find a later one beyond numbers that were skipped. */
static enum error_code checkpoint_donor(struct receive *receive, struct error *err)
{
    struct query *donor = receive->donor;
    bool has = false;
    enum error_code code = pg_query_probe(donor, err);

    if (code == ERR_OK)
        code = has_checkpoint(donor, &has, err);
    if (code == ERR_OK && !has && donor->probe.standby)
        code = checkpoint_primary(receive, err);
    for (unsigned tries = 0; code == ERR_OK && !has; tries++) {
        uint64_t progress_us = receive->run->progress_us;

        code = pg_query_with_timeout(receive->run, donor, "CHECKPOINT", NULL, err);
        if (tries > 0) /* asking again is no progress */
            receive->run->progress_us = progress_us;
        if (code == ERR_OK)
            code = has_checkpoint(donor, &has, err);
        if (code == ERR_OK && !has)
            code = rebuild_run_pause(receive->run, POLL_US, err);
    }
    return code == ERR_OK || code == ERR_BUSY ? code : error_prefix(err, "a checkpoint at the donor");
}

/* By the files, which needs no right to connect to each database. */
static enum error_code describe_donor(struct copy *copy, struct error *err)
{
    static const char question[] =
        "WITH spaces AS (SELECT 0::oid AS oid, '-' AS location, 'base' AS path UNION ALL "
        "SELECT oid, pg_tablespace_location(oid), format('pg_tblspc/%s/PG_%s_%s', oid, "
        "current_setting('server_version_num')::int / 10000, catalog_version_no) "
        "FROM pg_tablespace, pg_control_system() WHERE pg_tablespace_location(oid) LIKE '/%') "
        "SELECT oid, (SELECT coalesce(sum((pg_stat_file(concat_ws('/', path, d, f), true)).size), 0) "
        "FROM pg_ls_dir(path, true, false) d, "
        "pg_ls_dir(CASE WHEN d ~ '^[0-9]+$' THEN path || '/' || d END, true, false) f), location FROM spaces";
    struct query *donor = copy->receive->donor;
    PGresult *result;
    enum error_code code = pg_query_with_timeout(copy->receive->run, donor, question, &result, err);

    if (code != ERR_OK)
        return code == ERR_BUSY ? code : error_prefix(err, "the size of the donor's data");
    text_add(&copy->request, "version %d\n", PQserverVersion(donor->session.connection) / 10000);
    for (int i = 0; i < PQntuples(result); i++) {
        if (strchr(PQgetvalue(result, i, 2), '\n'))
            code = error_set(err, ERR_REFUSED, "the location of a tablespace has a line break in it");
        text_add(&copy->request, "space %s %s %s\n", PQgetvalue(result, i, 0), PQgetvalue(result, i, 1),
                 PQgetvalue(result, i, 2));
    }
    PQclear(result);
    return code;
}

/* The WAL file that has the byte at `lsn`; *size is 0 if `server` has removed it. */
static enum error_code find_wal(struct query *server, uint64_t lsn, char file[TIMELINE_FILE_BYTES],
                                int64_t *size, struct error *err)
{
    pg_query_wal_file(server, lsn, file);
    return pg_number(pg_query_session(server),
                     "SELECT coalesce((pg_stat_file('pg_wal/' || $1, true)).size, 0)", PG_PARAMETERS(file),
                     size, err);
}

enum error_code pg_check_restored(struct receive *receive, struct query *primary, const struct position *now,
                                  struct error *err)
{
    const struct position *at = &receive->restored.position;
    char file[TIMELINE_FILE_BYTES];
    int64_t size;

    if (receive->restored.mark != primary->known.system_identifier)
        return error_set(
            err, ERR_REFUSED,
            "the backup has another system identifier than the primary; rebuild from a donor instead");
    if (position_contains(at, now)) /* the next file need not exist yet */
        return ERR_OK;
    TRY(find_wal(primary, at->timelines[at->count - 1].lsn, file, &size, err));
    if (size == 0)
        return error_set(err, ERR_REFUSED,
                         "the primary's WAL no longer reaches back to the end of the backup (%s); see mhactl "
                         "status, or rebuild from a donor",
                         file);
    return ERR_OK;
}

/* A rewind only undoes a fork. A server that is behind, damaged or half-made gets a whole copy, and so does
 * one that would have to replay WAL which the donor has removed. */
static enum error_code consider_rewind(struct copy *copy, struct error *err)
{
    struct receive *receive = copy->receive;
    struct query *donor = receive->donor;
    char file[TIMELINE_FILE_BYTES], lsn[20];
    struct errant errant;
    int64_t size;

    if (receive->unfinished || receive->run->order.whole ||
        receive->own->known.system_identifier != donor->known.system_identifier ||
        !errant_find(&receive->mine, &receive->theirs, &errant) || errant.count == 0 ||
        errant_is_all(&errant, &receive->mine))
        return ERR_OK;
    if (errant.ranges[0].first <=
        MAX(donor->probe.history.misstated, receive->own->probe.history.misstated)) {
        log_notice("a history file names a timeline that its server never reached, so a full copy is made");
        return ERR_OK;
    }
    TRY(find_wal(donor, errant.ranges[0].first, file, &size, err));
    if (size == 0) {
        log_notice("the donor no longer has its WAL from the fork on (%s), so a full copy is made", file);
        return ERR_OK;
    }
    lsn_format(donor->probe.received, lsn, sizeof lsn);
    text_add(&copy->request, "rewind %s %s\n", lsn, file);
    copy->may_rewind = true;
    return ERR_OK;
}

static enum error_code limit_rate(struct copy *copy, struct error *err)
{
    unsigned rate_mb = copy->receive->run->rate_mb;
    uint64_t rate_kb = (uint64_t)rate_mb * 1000000u / 1024;
    struct sockaddr_storage donor;
    socklen_t size = sizeof donor;

    text_add(&copy->request, "rate_kb %" PRIu64 "\n", rate_kb < RATE_KB_MAX ? rate_kb : RATE_KB_MAX);
    if (rate_mb == 0 || !copy->may_rewind)
        return ERR_OK;
    if (getpeername(PQsocket(copy->receive->donor->session.connection), (struct sockaddr *)&donor, &size) !=
        0)
        return error_set(err, ERR_IO, "the donor's address is not known: %s", strerror(errno));
    TRY(relay_start(&copy->relay, (struct sockaddr *)&donor, size, rate_mb, err));
    text_add(&copy->request, "relay %u\n", relay_port(copy->relay));
    return ERR_OK;
}

/* ---- the command ---- */

static enum error_code hear_line(void *context, const char *line, struct error *err)
{
    struct copy *copy = context;
    struct rebuild_run *run = copy->receive->run;
    uint64_t done, total;

    (void)err;
    if (sscanf(line, "progress %" SCNu64 " %" SCNu64, &done, &total) == 2)
        rebuild_run_progress(run, done, total);
    else if (strcmp(line, "method rewind") == 0)
        rebuild_run_phase(run, "rewinding");
    else if (strcmp(line, "method copy") == 0)
        rebuild_run_phase(run, "copying");
    else if (strncmp(line, "phase ", 6) == 0)
        rebuild_run_phase(run, line + 6);
    else if (strcmp(line, "old untouched") == 0)
        copy->old = OLD_UNTOUCHED;
    else if (strcmp(line, "old replaced") == 0)
        copy->old = OLD_REPLACED;
    return ERR_OK;
}

static void watch_relay(void *context)
{
    struct copy *copy = context;

    if (copy->relay && relay_bytes(copy->relay) != copy->relayed_bytes) {
        copy->relayed_bytes = relay_bytes(copy->relay);
        rebuild_run_lives(copy->receive->run);
    }
}

static enum error_code check_copy(const struct copy *copy, struct error *err)
{
    struct text request = {0};
    enum error_code code;

    if (copy->request.failed)
        return error_set(err, ERR_NO_MEMORY, "no memory");
    text_add(&request, "%s", copy->request.data);
    code = pg_command_run(copy->receive->run, &request, "check", NULL, err);
    text_free(&request);
    return code;
}

static void name_donor(const struct rebuild_run *run, struct text *request)
{
    const struct db_settings *settings = &run->settings->database;
    const struct peer_tls_libpq tls =
        peer_tls_for_libpq(settings->replication_tls, settings->replication_ca_file);
    char user[DB_TEXT_BYTES + DB_NODE_BYTES];

    db_replication_user(settings, settings->node, user, sizeof user);
    text_add(request, "host %s\nport %u\nuser %s\npassword %s\n", run->order.host, run->order.port, user,
             settings->replication_password);
    for (int i = 0; tls.keys[i]; i++)
        text_add(request, "%s %s\n", tls.keys[i], tls.values[i]);
}

static enum error_code replace_data(struct copy *copy, struct error *err)
{
    struct rebuild_run *run = copy->receive->run;
    const struct command_listener listener = {.context = copy, .hear = hear_line, .tick = watch_relay};
    enum error_code code;

    name_donor(run, &copy->request);
    copy->old = OLD_SPOILT;
    code = pg_command_run(run, &copy->request, "copy", &listener, err);
    if (code == ERR_OK && copy->old != OLD_REPLACED)
        code = error_set(err, ERR_IO, "rebuild.receive exited without a copy; is it postgresql-receive?");
    return code == ERR_IO ? error_prefix(err, "the copy cannot be put in place") : code;
}

static enum error_code hear_cause(void *context, const char *line, struct error *err)
{
    (void)err;
    if (line[0] == '>')
        error_set(context, ERR_IO, "%s", PRIVATE_LOG(line + 1));
    return ERR_OK;
}

bool pg_start_failure(struct rebuild_run *run, uint64_t started_us, struct error *cause)
{
    const struct command_listener listener = {.context = cause, .hear = hear_cause};
    struct text request = {0};
    struct error ignored;

    cause->code = ERR_OK;
    text_add(&request, "since %" PRIu64 "\n",
             (uint64_t)time(NULL) - (clock_now_us() - started_us) / 1000000 - 1);
    pg_command_run(run, &request, "failure", &listener, &ignored);
    text_free(&request);
    return cause->code != ERR_OK;
}

/* ---- the course ---- */

/* A standby lets nobody in until it knows which transactions are running. While one with more than 64
 * savepoints is open the WAL does not show that, and the WAL that came with the copy may not be enough. */
static enum error_code stream_until_ready(struct receive *receive, struct error *err)
{
    struct rebuild_run *run = receive->run;
    struct text request = {0};
    enum error_code code;

    log_notice(
        "the server does not accept connections yet; until it does, it receives more WAL from the donor");
    name_donor(run, &request);
    code = pg_command_run(run, &request, "stream", NULL, err);
    text_free(&request);
    while (code == ERR_OK && (code = server_probe(run, receive->own, err)) == ERR_IO &&
           (receive->own->session.not_ready || pg_query_is_connected(receive->own)))
        code = rebuild_run_pause(run, POLL_US, err);
    if (code == ERR_TIMEOUT)
        return error_prefix(err, "the server does not accept connections: it has a lot of WAL to replay, or "
                                 "is waiting for a transaction with many savepoints to end on the primary");
    return code == ERR_OK ? pg_compare_quiet(run, receive->own, err) : code;
}

enum error_code pg_start_copy(struct receive *receive, struct error *err)
{
    enum error_code code;

    rebuild_run_phase(receive->run, "starting");
    receive->own->not_ready_us = 0;
    receive->own->timeout_us = TIMEOUT_US;
    code = server_start(receive->run, receive->own, err);
    receive->own->timeout_us = 0;
    if (code == ERR_TIMEOUT && receive->own->not_ready_us)
        code = stream_until_ready(receive, err);
    else if (code == ERR_OK && receive->own->probe.starting)
        return pg_compare_quiet(receive->run, receive->own, err);
    if (code == ERR_REFUSED)
        return error_prefix(err, "after the copy, the donor's accounts apply here too: give the agent's "
                                 "account the same password on all nodes");
    return code;
}

/* What was there is there again, unless the command has got too far. What an earlier rebuild has left is no
 * database yet. */
static void restore_old_server(const struct copy *copy)
{
    struct receive *receive = copy->receive;
    struct error err;

    rebuild_run_clean_up(receive->run);
    if (copy->old != OLD_UNTOUCHED || receive->unfinished)
        log_error("this node has no database until it is rebuilt");
    else if (receive_unmark(receive, &err) != ERR_OK ||
             server_start(receive->run, receive->own, &err) != ERR_OK)
        log_error("%s", err.text);
}

static enum error_code prepare_copy(struct copy *copy, struct error *err)
{
    struct receive *receive = copy->receive;
    enum error_code code = checkpoint_donor(receive, err);

    if (pg_query_is_connected(receive->own))
        text_add(&copy->request, "directory %s\n", receive->own->known.data_directory);
    if (code == ERR_OK)
        code = describe_donor(copy, err);
    if (code == ERR_OK)
        code = consider_rewind(copy, err);
    if (code == ERR_OK)
        code = check_copy(copy, err);
    if (code == ERR_OK)
        code = limit_rate(copy, err);
    return code == ERR_OK && !receive->unfinished ? receive_recheck(receive, err) : code;
}

enum error_code copy_postgresql(struct receive *receive, struct error *err)
{
    struct copy copy = {.receive = receive, .old = OLD_UNTOUCHED};
    enum error_code code = prepare_copy(&copy, err);

    if (code == ERR_OK) {
        code = server_stop(receive->run, receive->own, err);
        if (code == ERR_OK)
            code = receive_mark(receive, err);
        if (code == ERR_OK)
            code = replace_data(&copy, err);
        if (code == ERR_OK)
            code = pg_start_copy(receive, err);
        else
            restore_old_server(&copy);
    }
    relay_stop(copy.relay);
    text_free(&copy.request);
    return code;
}
