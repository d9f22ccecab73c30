/* MySQL's copy: CLONE INSTANCE, which the server itself does. Tried on 9.7:
 *
 * It is refused under super_read_only; read_only is no obstacle. offline_mode keeps out everybody without
 * CONNECTION_ADMIN meanwhile.
 *
 * The first thing it does is to drop all that users made; gtid_executed is empty then, too. The log is reset
 * before that all the same: at no moment, in no version, shall the server say that it holds what it has lost.
 *
 * Its own limit of the rate, clone_max_data_bandwidth, does not hold: its threads look at it every 100 ms and
 * then sleep for a second at most, so a copy that is small for the link goes through unlimited (60 MB in 1.25
 * s at a limit of 1 MB a second). A limited copy comes through a relay (relay.h).
 *
 * KILL QUERY ends it in 0.3 s, in 2.5 s while it dials a donor that has gone (which it would do for five
 * minutes). The server goes on then, with the system's tables and the accounts as they were.
 *
 * Without a supervisor it ends with error 3707, the server exits with 0 some seconds later, and the next
 * start completes the copy; gtid_executed is the donor's. auto.cnf, and with it the server's identity, stays.
 *
 * A power cut meanwhile may leave files that keep every further CLONE from working: mysqld-before-start
 * removes them.
 *
 * Tables that are not InnoDB come without their rows, those of ARCHIVE broken, and nothing says so.
 */
#include <errno.h>
#include <mysqld_error.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "db/mysql/clone.h"
#include "db/peer_tls.h"
#include "rebuild/mysql/rebuild.h"
#include "rebuild/relay.h"
#include "rebuild/server.h"

#ifndef ER_RESTART_SERVER_FAILED
#define ER_RESTART_SERVER_FAILED 3707
#endif

#define POLL_US 500000u
#define PING_US 3000000u /* well below the least rebuild.timeout_s */
#define PROGRESS_READ_S 30u
#define DONOR_GONE_US 10000000u

struct clone {
    struct relay *relay; /* NULL: directly, without a limit */
    const char *host;    /* what the server dials: the donor, or the relay */
    unsigned port;
    const char *tls; /* ends the statement */
    struct query sql;
    struct query monitor; /* asks how far it is; mysql NULL: not connected */
    const char *phase;    /* last reported to the agent */
    bool blind;           /* no progress can be seen, so the donor's answers stand for it */
    bool donor_asked;     /* receive->donor owes an answer, so nothing else may be sent on it */
    uint64_t next_ping_us;
    char statement[2048];
    int ended_fd;
    enum error_code code;
    struct error err;
};

/* All that would make CLONE fail, or lose rows, is asked before anything is given up. */
static enum error_code check_clone(struct receive *receive, struct error *err)
{
    const struct db_settings *settings = &receive->run->settings->database;
    char user[DB_TEXT_BYTES];
    enum error_code code = clone_check_plugin(receive->own, err);

    query_other_user(settings, user, sizeof user);
    if (code == ERR_OK)
        code = clone_check_donor(receive->donor, user, err);
    if (code == ERR_OK)
        code = clone_check_recipient(receive->own, settings->user, err);
    if (code == ERR_OK)
        code = clone_end_local(receive->donor, err);
    return code;
}

/* To the very server that the donor's session is with. */
static enum error_code choose_way(struct receive *receive, struct clone *clone, struct error *err)
{
    const struct rebuild_run *run = receive->run;
    struct sockaddr_storage donor;
    socklen_t size = sizeof donor;

    clone->host = run->order.host;
    clone->port = run->order.port;
    if (run->rate_mb == 0 && !strchr(clone->host, ':')) /* clone_valid_donor_list takes no IPv6 address */
        return ERR_OK;
    if (getpeername(query_socket(receive->donor), (struct sockaddr *)&donor, &size) != 0)
        return error_set(err, ERR_IO, "the donor's address is not known: %s", strerror(errno));
    TRY(relay_start(&clone->relay, (struct sockaddr *)&donor, size, run->rate_mb, err));
    clone->host = "127.0.0.1";
    clone->port = relay_port(clone->relay);
    return ERR_OK;
}

/* CLONE verifies no name, which is why it can come through the relay. So a new session does: the first one may
 * be minutes old. */
static enum error_code verify_donor(struct receive *receive, struct error *err)
{
    const struct rebuild_run *run = receive->run;

    if (!peer_tls_verifies(&run->settings->database))
        return ERR_OK;
    query_close(receive->donor);
    return query_connect_other(receive->donor, &run->settings->database, run->order.host, run->order.port,
                               "the donor", err);
}

static enum error_code demand_tls(struct receive *receive, struct clone *clone, struct error *err)
{
    struct text before = {0};
    enum error_code code = ERR_OK;

    clone->tls = peer_tls_for_clone(&receive->run->settings->database, &before);
    if (before.failed)
        code = error_set(err, ERR_NO_MEMORY, "no memory");
    else if (before.data)
        code = query_run(receive->own, err, "%s", before.data);
    text_free(&before);
    return code;
}

static enum error_code prepare_clone(struct receive *receive, const struct clone *clone, struct error *err)
{
    struct query *own = receive->own;
    char donors[DB_TEXT_BYTES + 16], quoted[2 * sizeof donors + 3];
    enum error_code code = query_run(own, err, "SET GLOBAL offline_mode = 1");

    snprintf(donors, sizeof donors, "%s:%u", clone->host, clone->port);
    if (!query_quote(own, donors, quoted, sizeof quoted))
        return error_set(err, ERR_INVALID, "the donor's address is too long");
    if (code == ERR_OK)
        code = receive_recheck(receive, err);
    if (code == ERR_OK)
        code = query_run(own, err, "SET GLOBAL clone_valid_donor_list = %s", quoted);
    if (code == ERR_OK) /* no limit of the server's own besides the order's */
        code = query_run(own, err,
                         "SET GLOBAL clone_max_data_bandwidth = 0, GLOBAL clone_max_network_bandwidth = 0");
    if (code == ERR_OK)
        code = query_run(own, err, "SET GLOBAL super_read_only = 0"); /* read_only stays */
    if (code == ERR_OK) /* after this there is no way back to what it has */
        code = rebuild_run_check(receive->run, err);
    if (code == ERR_OK)
        code = receive_mark(receive, err);
    if (code == ERR_OK)
        code = query_run(own, err, "%s", replica_reset_text(own));
    return code;
}

static void *run_clone(void *context)
{
    struct clone *clone = context;
    uint64_t one = 1;

    clone->code = query_run(&clone->sql, &clone->err, "%s", clone->statement);
    if (write(clone->ended_fd, &one, sizeof one) < 0)
        log_error("eventfd: %s", strerror(errno));
    mysql_thread_end();
    return NULL;
}

/* The session of its own has a short timeout, and is opened again: a server that hangs gives no answer,
 * which is no progress, and one that hung for a while is heard again. */
static enum error_code ask_progress(struct receive *receive, struct clone *clone, MYSQL_RES **result,
                                    struct error *err)
{
    enum error_code code = ERR_OK;

    if (!clone->monitor.mysql)
        code = query_connect_own(&clone->monitor, &receive->run->settings->database, PROGRESS_READ_S, err);
    if (code == ERR_OK)
        code = query_ask(
            &clone->monitor, false, result, err,
            "SELECT COALESCE(SUM(DATA), 0), COALESCE(SUM(ESTIMATE), 0), COALESCE(MAX(IF(STATE = 'In "
            "Progress', STAGE, NULL)), '') FROM performance_schema.clone_progress WHERE STAGE IN ('DROP "
            "DATA', 'FILE COPY', 'PAGE COPY', 'REDO COPY', 'FILE SYNC') HAVING COUNT(*) > 0");
    if (code != ERR_OK)
        query_close(&clone->monitor);
    return code;
}

/* Two stages go from file to file and move no bytes: with terabytes the first takes half an hour. That the
 * server says it is at one is all that can be seen, and counts as progress. But it says DROP DATA until the
 * first file comes, so that counts only while the donor answers. */
static const char *phase_of(const char *stage)
{
    if (strcmp(stage, "DROP DATA") == 0)
        return "dropping";
    return strcmp(stage, "FILE SYNC") == 0 ? "syncing" : "copying";
}

static void report_phase(struct rebuild_run *run, struct clone *clone, const char *phase)
{
    if (strcmp(phase, clone->phase) != 0)
        rebuild_run_phase(run, phase);
    clone->phase = phase;
}

/* Bytes that have arrived and that are expected. What the server tells needs performance_schema, begins late,
 * and can stand still for twenty seconds of a slow copy that goes on (tried on 9.7); what the relay has
 * carried is better known. */
static void poll_progress(struct receive *receive, struct clone *clone)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    struct error err;
    uint64_t done, total;

    clone->blind = false;
    if (ask_progress(receive, clone, &result, &err) != ERR_OK) {
        log_debug("no response about the copy: %s", err.text);
        return;
    }
    row = mysql_fetch_row(result);
    done = row ? strtoull(row[0], NULL, 10) : 0;
    total = row ? strtoull(row[1], NULL, 10) : 0;
    report_phase(receive->run, clone, phase_of(row ? row[2] : ""));
    if (clone->relay) {
        done = relay_bytes(clone->relay);
        total = total && total < done ? done : total; /* they come with some words around them */
    }
    rebuild_run_progress(receive->run, done, total);
    clone->blind = !row || strcmp(clone->phase, "dropping") == 0;
    if (strcmp(clone->phase, "syncing") == 0)
        rebuild_run_lives(receive->run); /* nothing more is to be seen */
    mysql_free_result(result);
}

/* Takes the answer if it has come, and asks again; never waits for it. False: the session has ended. */
static bool ping_donor(struct receive *receive, struct clone *clone)
{
    static const char question[] = "DO 0";
    struct query *donor = receive->donor;
    struct pollfd fd = {.fd = query_socket(donor), .events = POLLIN};

    if (poll(&fd, 1, 0) > 0) {
        bool asked = clone->donor_asked;

        clone->donor_asked = false;
        if (!asked || (mysql_read_query_result(donor->mysql) && query_is_lost(donor)))
            return false;
        if (clone->blind)
            rebuild_run_lives(receive->run);
    }
    if (!clone->blind || clone->donor_asked || clock_now_us() < clone->next_ping_us)
        return true;
    clone->next_ping_us = clock_now_us() + PING_US;
    clone->donor_asked = mysql_send_query(donor->mysql, question, sizeof question - 1) == 0;
    return clone->donor_asked;
}

/* The session that was opened at the beginning has ended, and no other can be had for a while. */
static bool donor_is_gone(struct receive *receive, struct clone *clone, uint64_t *since_us)
{
    struct query *donor = receive->donor;
    struct error ignored;

    if (donor->mysql) {
        if (ping_donor(receive, clone))
            return false;
        query_close(donor);
        *since_us = clock_now_us();
    }
    if (query_connect_other(donor, &receive->run->settings->database, receive->run->order.host,
                            receive->run->order.port, "the donor", &ignored) == ERR_OK)
        return false;
    return clock_now_us() > *since_us + DONOR_GONE_US;
}

/* Until the statement has ended; on a reason to give up it is killed first, and that is the error. */
static enum error_code watch_clone(struct receive *receive, struct clone *clone, struct error *err)
{
    unsigned long id = mysql_thread_id(clone->sql.mysql);
    uint64_t gone_since_us = 0;
    bool ended = false;
    struct error ignored;
    enum error_code code = ERR_OK;

    while (code == ERR_OK && !ended) {
        code = rebuild_run_wait_until(receive->run, clone->ended_fd, POLLIN, clock_now_us() + POLL_US, &ended,
                                      err);
        if (code != ERR_OK || ended)
            continue;
        poll_progress(receive, clone);
        if (donor_is_gone(receive, clone, &gone_since_us))
            code = error_set(err, ERR_IO, "the donor's database is no longer reachable");
    }
    if (code == ERR_OK)
        return ERR_OK;
    rebuild_run_clean_up(receive->run);
    for (int i = 0; i < 60 && !ended; i++) {
        if (query_run(receive->own, &ignored, "KILL QUERY %lu", id) == ERR_IO)
            break;
        if (rebuild_run_wait_until(receive->run, clone->ended_fd, POLLIN, clock_now_us() + 1000000u, &ended,
                                   &ignored) != ERR_OK)
            break;
    }
    if (!ended)
        shutdown(query_socket(&clone->sql), SHUT_RDWR);
    return code;
}

static enum error_code make_statement(struct receive *receive, struct clone *clone, struct error *err)
{
    const struct db_settings *settings = &receive->run->settings->database;
    char user[DB_TEXT_BYTES], parts[3][2 * DB_TEXT_BYTES + 3];

    query_other_user(settings, user, sizeof user);
    if (!query_quote(&clone->sql, user, parts[0], sizeof parts[0]) ||
        !query_quote(&clone->sql, clone->host, parts[1], sizeof parts[1]) ||
        !query_quote(&clone->sql, settings->replication_password, parts[2], sizeof parts[2]))
        return error_set(err, ERR_INVALID, "an account's name or the donor's address is too long");
    snprintf(clone->statement, sizeof clone->statement, "CLONE INSTANCE FROM %s@%s:%u IDENTIFIED BY %s%s",
             parts[0], parts[1], clone->port, parts[2], clone->tls);
    return ERR_OK;
}

static enum error_code clone_donor(struct receive *receive, struct clone *clone, struct error *err)
{
    pthread_t thread;
    enum error_code code;

    clone->ended_fd = eventfd(0, EFD_CLOEXEC);
    code = clone->ended_fd < 0 ? error_set(err, ERR_IO, "eventfd: %s", strerror(errno))
                               : query_connect_own(&clone->sql, &receive->run->settings->database, 0, err);
    if (code == ERR_OK)
        code = make_statement(receive, clone, err);
    if (code == ERR_OK && pthread_create(&thread, NULL, run_clone, clone) != 0)
        code = error_set(err, ERR_NO_MEMORY, "no thread for CLONE");
    else if (code == ERR_OK) {
        code = watch_clone(receive, clone, err);
        pthread_join(thread, NULL);
        /* the copy is there once the server ends for it: a lost connection, or that nobody starts it again */
        if (code == ERR_OK && clone->code != ERR_OK && clone->code != ERR_IO &&
            clone->sql.last_errno != ER_RESTART_SERVER_FAILED)
            code = error_set(err, clone->code, "cloning the donor failed: %s%s", clone->err.text,
                             clone->sql.last_errno == ER_FILE_EXISTS_ERROR
                                 ? "; a power cut left that file behind: restart the server, so that "
                                   "mysqld-before-start removes it, and try again"
                                 : "");
    }
    explicit_bzero(clone->statement, sizeof clone->statement);
    query_close(receive->donor);
    query_close(&clone->monitor);
    query_close(&clone->sql);
    io_close(&clone->ended_fd);
    return code;
}

/* Nobody can use it as it is now, and it says that it holds nothing. */
static void leave_read_only(struct receive *receive)
{
    struct error ignored;

    rebuild_run_clean_up(receive->run);
    if (receive->own->mysql && query_run(receive->own, &ignored,
                                         "SET GLOBAL super_read_only = 1, GLOBAL offline_mode = 0") != ERR_OK)
        log_warning("%s", ignored.text);
}

static enum error_code finish_clone(struct receive *receive, struct error *err)
{
    struct position now;
    enum error_code code = server_start(receive->run, receive->own, err);

    if (code == ERR_REFUSED)
        return error_prefix(err, "after the copy, the donor's accounts apply here too: give the agent's "
                                 "account the same password on all nodes");
    if (code == ERR_OK)
        code = query_run(receive->own, err, "SET GLOBAL super_read_only = 1, GLOBAL offline_mode = 0");
    if (code == ERR_OK)
        code = query_position(receive->own, &now, err);
    if (code == ERR_OK && !position_contains(&now, &receive->theirs))
        code = error_set(err, ERR_IO,
                         "CLONE finished, but the server does not have the donor's data; see its log");
    if (code == ERR_OK)
        code = replica_forget_source(receive->own, err); /* the donor's own came along */
    return code;
}

enum error_code copy_mysql(struct receive *receive, struct error *err)
{
    struct server_process process;
    struct clone clone = {.phase = "copying"};
    enum error_code code;

    TRY(check_clone(receive, err));
    TRY(verify_donor(receive, err));
    TRY(demand_tls(receive, &clone, err));
    TRY(choose_way(receive, &clone, err));
    rebuild_run_phase(receive->run, clone.phase);
    code = server_watch(receive->run, &process, err);
    if (code == ERR_OK)
        code = prepare_clone(receive, &clone, err);
    if (code == ERR_OK)
        code = clone_donor(receive, &clone, err);
    relay_stop(clone.relay);
    if (code != ERR_OK) {
        leave_read_only(receive);
        server_process_detach(&process);
        return code;
    }
    rebuild_run_phase(receive->run, "starting");
    query_close(receive->own);
    TRY(server_wait_end(receive->run, &process, err));
    return finish_clone(receive, err);
}
