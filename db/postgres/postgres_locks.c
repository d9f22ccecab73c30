/* A lock on a system catalogue: LOCK TABLE, VACUUM FULL and REINDEX take one, and every standby replays it.
 *
 * No new session can start meanwhile. One that is connected goes on for as long as its caches have what it
 * needs, so the probe alone would show nothing. A failover does not help, since the standbys have the same
 * lock: the server counts as up, and the lock is reported.
 *
 * If the primary is lost meanwhile, only a promotion, or WAL from a new primary, ends the lock. So a standby's
 * sessions keep in their caches what a failover needs. Without such a session no SQL can run at all, and
 * the agent has no right to signal the server: it shows the command. */
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/text.h"
#include "db/postgres/postgres.h"
#include "db/server_process.h"

/* pg_lock_status() stops all locking in the server for a moment. */
#define ASK_AGAIN_US 1000000

/* By functions and numbers only: a view or a relation's name would need pg_class. */
static const char holder[] =
    "SELECT concat('no new session can start, as the system catalogue with the OID ', relation, "
    "' is locked', CASE WHEN pg_is_in_recovery() THEN ' by a transaction of the primary''s' "
    "ELSE '; wait for the transaction of process ' || pid || ', or run on its host: kill ' || pid END) "
    "FROM pg_lock_status() WHERE granted AND mode = 'AccessExclusiveLock' AND locktype = 'relation' "
    "AND relation::bigint < 16384 LIMIT 1";

/* The functions, operators, types and rights that freeze, drain, promote and follow use, with the bodies of
 * our own functions. EXPLAIN runs nothing, and from 1 to 0 no timeline is skipped. */
static const char rehearsal[] =
    "EXPLAIN SELECT pg_promote(false), pg_reload_conf(), pg_wal_replay_resume(), "
    "extract(epoch FROM pg_conf_load_time()) <> '0', current_setting('fsync') = '', "
    "(extract(epoch FROM current_setting('wal_sender_timeout')::interval) * 1000)::bigint, "
    "CASE WHEN false THEN format('', (pg_stat_file(current_setting('fsync') || '' || "
    "lpad(upper(to_hex(pg_backend_pid())), 8, ''), true)).size) END WHERE pg_is_in_recovery(); "
    "SELECT mha4rdb.skip_timelines('1', '0'), encode(mha4rdb.read_wal('00000000.history', '0', 4), 'hex'), "
    "has_parameter_privilege(name, 'ALTER SYSTEM') FROM unnest('{primary_conninfo, primary_slot_name, "
    "synchronous_standby_names, recovery_min_apply_delay}'::text[]) name";

void pg_rehearse(struct pg_session *session)
{
    pg_run(session, rehearsal, NULL, &(struct error){0});
}

/* ---- without a session ---- */

static bool has_title(pid_t pid, const void *part)
{
    char title[256];

    server_process_command(pid, title, sizeof title);
    return strstr(title, part) != NULL;
}

/* pg_ctl is not to wait: the fence stops the server as soon as it is promoted, which pg_ctl takes for a
 * failure. */
static void describe_way_out(pid_t postmaster, char *out, size_t size)
{
    char command[1024];
    const char *data = "DATADIR", *slash;

    server_process_command(postmaster, command, sizeof command);
    for (const char *word = command; *word; word += strlen(word) + 1)
        if (strcmp(word, "-D") == 0)
            data = word + sizeof "-D";
    slash = strrchr(command, '/');
    snprintf(
        out, size,
        "; if its primary is lost for good, see mha4rdb-postgresql(7); only if no other takes over and no "
        "standby has more WAL, run as the server's user: %.*spg_ctl promote -W -D %.200s",
        slash ? (int)(slash + 1 - command) : 0, command, data);
}

void pg_note_login(struct adapter *adapter, bool hangs)
{
    struct pg_lock_signs signs = {0};
    pid_t pid = 0;

    if (hangs && server_process_locate(adapter->settings->socket, &pid) == SERVER_LISTENS && pid) {
        signs.logins_wait = server_process_has_child(pid, has_title, "] authentication waiting") ||
                            server_process_has_child(pid, has_title, "] startup waiting");
        /* With update_process_title = off no login is seen to wait, and no receiver to stream. */
        if (signs.logins_wait && server_process_has_child(pid, has_title, ": startup ") &&
            !server_process_has_child(pid, has_title, ": walreceiver streaming"))
            describe_way_out(pid, signs.way_out, sizeof signs.way_out);
    }
    pthread_mutex_lock(&adapter->lock);
    adapter->lock_signs = signs;
    pthread_mutex_unlock(&adapter->lock);
    atomic_store(&adapter->login_hangs, hangs);
}

void pg_mention_way_out(struct adapter *adapter, char *text, size_t size)
{
    pthread_mutex_lock(&adapter->lock);
    text_append(text, size, "%s", adapter->lock_signs.way_out);
    pthread_mutex_unlock(&adapter->lock);
}

/* ---- with one ---- */

enum error_code pg_explain_lock(const struct pg_session *session, enum error_code code, struct error *err)
{
    if (!pg_met_lock(session, code))
        return code;
    error_prefix(err, "a system catalogue is locked, as by LOCK TABLE, VACUUM FULL or REINDEX");
    return err->code = ERR_BUSY;
}

void pg_report_lock(struct adapter *adapter, struct probe_result *probed)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    char *text = adapter->lock_text;
    struct error err;

    if (!atomic_load(&adapter->login_hangs)) {
        text[0] = '\0';
    } else if (clock_now_us() >= adapter->lock_asked_us + ASK_AGAIN_US) {
        enum error_code code = pg_value(session, holder, NULL, text, PROBE_TEXT_BYTES, &err);

        adapter->lock_asked_us = clock_now_us();
        if (pg_explain_lock(session, code, &err) == ERR_BUSY)
            snprintf(text, PROBE_TEXT_BYTES, "%s", err.text);
    }
    if (text[0] &&
        (!probed->trouble_kind || probed->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING)) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD;
        memcpy(probed->trouble, text, sizeof probed->trouble);
        pg_mention_way_out(adapter, probed->trouble, sizeof probed->trouble);
    }
}
