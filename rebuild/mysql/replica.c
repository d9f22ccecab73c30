/* The own server made quiet, and what its replication has left. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "rebuild/mysql/rebuild.h"

#define POLL_US 50000u
#define ENDING_US 15000000u
#define DRAIN_S 10u

static enum error_code kill_sessions_of(struct query *own, const char *user, unsigned *left,
                                        struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    unsigned long self = mysql_thread_id(own->mysql), ids[64];
    enum error_code code = query_ask(own, false, &result, err, "SHOW PROCESSLIST");

    *left = 0;
    if (code != ERR_OK)
        return code;
    while ((row = mysql_fetch_row(result)) && *left < sizeof ids / sizeof ids[0])
        if (row[0] && row[1] && strcmp(row[1], user) == 0 && strtoul(row[0], NULL, 10) != self &&
            !(row[4] && strcmp(row[4], "Daemon") == 0))
            ids[(*left)++] = strtoul(row[0], NULL, 10);
    mysql_free_result(result);
    for (unsigned i = 0; i < *left; i++)
        if (query_run(own, err, "KILL %lu", ids[i]) == ERR_IO) /* gone already is as good */
            return ERR_IO;
    return ERR_OK;
}

/* They are seen gone. */
static enum error_code end_sessions_of(struct rebuild_run *run, struct query *own, const char *user,
                                       struct error *err)
{
    uint64_t until_us = clock_now_us() + ENDING_US;
    unsigned left;

    for (;;) {
        TRY(kill_sessions_of(own, user, &left, err));
        if (left == 0)
            return ERR_OK;
        if (clock_now_us() >= until_us)
            return error_set(err, ERR_TIMEOUT, "%u sessions of %s have not ended", left, user);
        TRY(rebuild_run_pause(run, POLL_US, err));
    }
}

const char *replica_reset_text(const struct query *sql)
{
    return sql->mariadb || sql->version < 80200 ? "RESET MASTER" : "RESET BINARY LOGS AND GTIDS";
}

static const char *by_dialect(const struct query *sql, const char *mariadb, const char *mysql)
{
    return sql->mariadb ? mariadb : mysql;
}

/* The column of the replica's status, "" without replication. */
static enum error_code replica_column(struct query *own, const char *name, char *out, size_t size,
                                      struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = query_ask(own, false, &result, err, "%s",
                                     by_dialect(own, "SHOW SLAVE STATUS", "SHOW REPLICA STATUS"));

    out[0] = '\0';
    if (code != ERR_OK || !result)
        return code;
    row = mysql_fetch_row(result);
    for (unsigned i = 0; row && i < mysql_num_fields(result); i++)
        if (strcmp(mysql_fetch_field_direct(result, i)->name, name) == 0 && row[i])
            snprintf(out, size, "%s", row[i]);
    mysql_free_result(result);
    return ERR_OK;
}

enum error_code replica_received(struct query *own, struct position *out, struct error *err)
{
    char text[QUERY_TEXT_BYTES / 4];

    TRY(replica_column(own, by_dialect(own, "Gtid_IO_Pos", "Retrieved_Gtid_Set"), text, sizeof text, err));
    if (!position_parse(text, out))
        return error_set(err, ERR_INVALID, "this server: what it has received cannot be read: %.200s", text);
    return ERR_OK;
}

/* Tried on 10.11, with gtid_strict_mode: "The binlog on the master is missing the GTID 0-1-40 requested by
 * the slave (even though both a prior and a subsequent sequence number does exist)". The other words are of a
 * source whose log has nothing before it (read, not tried). */
enum error_code replica_branched(struct query *own, struct position *out, struct error *err)
{
    char told[1024];
    const char *at;
    struct position_item item;

    *out = (struct position){.kind = POSITION_GTID_LIST};
    if (!own->mariadb)
        return ERR_OK;
    TRY(replica_column(own, "Last_IO_Error", told, sizeof told, err));
    at = strstr(told, "is missing the GTID ");
    if (!at && strstr(told, "contains GTIDs with higher sequence numbers"))
        at = strstr(told, "to start from GTID ");
    if (at && sscanf(strstr(at, "GTID "), "GTID %" SCNu32 "-%" SCNu32 "-%" SCNu64, &item.domain, &item.server,
                     &item.sequence) == 3)
        out->items[out->count++] = item;
    return ERR_OK;
}

/* What was received and not applied lies in no binary log, from which alone it could be saved. */
static enum error_code drain_relay_log(struct query *own, struct error *err)
{
    char received[QUERY_TEXT_BYTES / 4], quoted[QUERY_TEXT_BYTES / 2], receiver[32] = "";
    struct error ignored;

    TRY(replica_column(own, by_dialect(own, "Gtid_IO_Pos", "Retrieved_Gtid_Set"), received, sizeof received,
                       err));
    if (!received[0] || !query_quote(own, received, quoted, sizeof quoted))
        return ERR_OK;
    /* MariaDB: the receiver's events stay only while one of the two runs. With both stopped a START throws
     * away what is not applied: then it stays as it is, and is seen not to be applied. */
    if (own->mariadb)
        TRY(replica_column(own, "Slave_IO_Running", receiver, sizeof receiver, err));
    if (strcmp(receiver, "No") != 0)
        query_run(own, &ignored, "%s", by_dialect(own, "START SLAVE SQL_THREAD", "START REPLICA SQL_THREAD"));
    query_run(own, &ignored, "%s", by_dialect(own, "STOP SLAVE IO_THREAD", "STOP REPLICA IO_THREAD"));
    replica_column(own, by_dialect(own, "Gtid_IO_Pos", "Retrieved_Gtid_Set"), received, sizeof received,
                   &ignored);
    if (query_quote(own, received, quoted, sizeof quoted))
        query_run(own, &ignored,
                  own->mariadb ? "SELECT MASTER_GTID_WAIT(%s, %u)"
                               : "SELECT WAIT_FOR_EXECUTED_GTID_SET(%s, %u)",
                  quoted, DRAIN_S);
    return ERR_OK;
}

enum error_code replica_quiet(struct rebuild_run *run, struct query *own, struct error *err)
{
    /* The CLONE of a rebuild that was killed goes on, and no other one begins beside it (tried on 9.7: 3634). */
    enum error_code code = end_sessions_of(run, own, run->settings->database.user, err);

    if (code == ERR_OK)
        code = query_run(own, err, "%s",
                         by_dialect(own, "SET STATEMENT max_statement_time = 10 FOR SET GLOBAL read_only = 1",
                                    "SET GLOBAL super_read_only = 1"));
    if (code != ERR_OK)
        return error_prefix(err, "this server cannot be made read-only");
    TRY(drain_relay_log(own, err));
    /* STOP REPLICA would wait a minute for the rest of a transaction (db/mysql/mysqld_replica.c). It still waits
     * for a thread that takes long to roll back. */
    if (!own->mariadb && end_sessions_of(run, own, "system user", err) == ERR_BUSY)
        return ERR_BUSY;
    return query_run(own, err, "%s", by_dialect(own, "STOP SLAVE", "STOP REPLICA"));
}

enum error_code replica_forget_source(struct query *own, struct error *err)
{
    TRY(query_run(own, err, "%s", by_dialect(own, "STOP SLAVE", "STOP REPLICA")));
    return query_run(own, err, "%s", by_dialect(own, "RESET SLAVE ALL", "RESET REPLICA ALL"));
}
