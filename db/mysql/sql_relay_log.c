/* What a replica has received is applied though its applier was stopped, or is delayed.
 *
 * Where the source is gone it may be the only copy of what clients were told is committed. Tried on MariaDB
 * 10.11 and MySQL 9.7: with both threads stopped a change of any setting of the replication throws it away,
 * and so does MariaDB's START SLAVE. Not so if the place in the relay log is named, and replication is not by
 * GTID: then the applier goes on there. Once it follows, the replica uses GTIDs again. */
#include <stdio.h>
#include <string.h>

#include "db/mysql/sql.h"

#define EVENTS "16"

struct next_event {
    bool some;
    struct position_item gtid;
};

static void note_event(void *context, MYSQL_ROW row)
{
    struct next_event *next = context;
    const char *text = row[2] && strcmp(row[2], "Gtid") == 0 && row[5] ? strstr(row[5], "GTID ") : NULL;
    struct position one;

    if (next->some || !text)
        return;
    char gtid[64];
    snprintf(gtid, sizeof gtid, "%.*s", (int)strcspn(text + 5, " "), text + 5);
    next->some = position_parse(gtid, &one) && one.count == 1;
    if (next->some)
        next->gtid = one.items[0];
}

/* MariaDB's appliers commit the transactions of one domain in their order, but go ahead in another one, and
 * the place is that behind the last of all: behind one that is missing, perhaps. There is none if only one
 * domain is behind, and its next transaction comes next. (MySQL's passes over what it has.) */
static enum error_code place_is_sure(struct session *session, const struct replica_status *status,
                                     const struct position *executed, struct error *err)
{
    struct position received;
    const struct position_item *behind = NULL;
    struct next_event next = {.some = false};
    char place[32];
    uint64_t applied = 0;

    if (!position_parse(status->received, &received) || received.kind != POSITION_GTID_LIST ||
        received.count <= 1)
        return ERR_OK;
    for (unsigned i = 0; i < received.count; i++) {
        struct position one = {.kind = POSITION_GTID_LIST, .count = 1, .items = {received.items[i]}};
        if (position_contains(executed, &one))
            continue;
        if (behind)
            return error_set(err, ERR_REFUSED,
                             "its applier was stopped while several domains were behind (%.200s): cannot "
                             "determine where to resume in its relay log",
                             status->received);
        behind = &received.items[i];
    }
    if (!behind)
        return ERR_OK;
    for (unsigned i = 0; i < executed->count; i++)
        if (executed->items[i].domain == behind->domain && executed->items[i].sequence > applied)
            applied = executed->items[i].sequence;
    snprintf(place, sizeof place, "%llu", (unsigned long long)status->relay_log_position);
    TRY(session_ask_rows(session, STATEMENT_RELAY_LOG_EVENTS, ARGUMENTS(status->relay_log, place, EVENTS),
                         note_event, &next, err));
    if (!next.some || next.gtid.domain != behind->domain || next.gtid.sequence != applied + 1)
        return error_set(err, ERR_REFUSED,
                         "its relay log does not continue after %llu in domain %u: cannot determine where "
                         "its applier should resume",
                         (unsigned long long)applied, behind->domain);
    return ERR_OK;
}

enum error_code sql_apply_relay_log(struct adapter *adapter, struct session *session, struct error *err)
{
    struct replica_status status;
    struct position executed;
    char place[32];

    TRY(session_run(session, STATEMENT_APPLIER_STOP, NO_ARGUMENTS, err));
    TRY(sql_replica_status(session, &status, err));
    if (status.receiver_runs || status.applying || !status.relay_log[0])
        return error_set(
            err, ERR_REFUSED,
            "cannot apply its relay log: replication is still running, or there is no relay log");
    TRY(adapter->sql->executed(session, &executed, err));
    TRY(place_is_sure(session, &status, &executed, err));
    snprintf(place, sizeof place, "%llu", (unsigned long long)status.relay_log_position);
    TRY(session_run(session, STATEMENT_APPLY_RELAY_LOG, ARGUMENTS(status.relay_log, place), err));
    return session_run(session, STATEMENT_APPLIER_START, NO_ARGUMENTS, err);
}
