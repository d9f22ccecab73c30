/* What a closed server writes to its own log, and changes no data by.
 *
 * read_only lets a client analyse, optimise and repair its temporary tables, and whoever has RELOAD flush,
 * and MariaDB logs that under the next number of the domain (tried on 10.11). The next transaction of the
 * primary has the same number: under gtid_strict_mode the applier stops at it (1950), and the node has
 * something alone. Such a transaction is read in the log in the moment in which it shows. If it changes no
 * data, it is noted in a table of this server's that no log sees, and is part of no position that is told;
 * and once, without gtid_strict_mode, the applier goes on behind it. All else that is written here counts as
 * ever.
 *
 * With parallel appliers, whatever is written here can take the number of a transaction that they are
 * applying. That one fails, but the next of its commit group does not (tried on 10.11), and the position has
 * passed a row that is not there. The log then looks as if the own transaction had come by replication. Only
 * the primary's position tells the two apart, so it is reported, and the agent compares (verify.h).
 *
 * The table also keeps a GTID that only gtid_slave_pos has, as after a promotion by hand without log_slave_updates:
 * the next replication overwrites it there, and the position would go back.
 *
 * A dump of all databases replaces that table. So it is read once, and what is in memory counts from then on.
 */
#include <mysqld_error.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/mysql/mariadb.h"
#include "db/position/errant.h"

/* MariaDB's numbers, which MySQL's headers lack. */
#ifndef ER_GTID_STRICT_OUT_OF_ORDER
#define ER_GTID_STRICT_OUT_OF_ORDER 1950
#define ER_PRIOR_COMMIT_FAILED 1964
#endif

#define PASS_US 2000000
#define COMPARE_US 1000000
/* A dump that is being loaded is through with the table by then; its CREATE TABLE would fail over ours. */
#define SETTLE_US 3000000

/* ---- the table ---- */

static void note_row(void *context, MYSQL_ROW row)
{
    struct mariadb_unchanged *list = context;
    struct mariadb_unchanged_row *item = &list->rows[list->count];

    if (list->count == MARIADB_UNCHANGED_MAX || !row[0] || !row[1] || !row[2] || !row[3])
        return;
    item->domain = (uint32_t)strtoul(row[0], NULL, 10);
    item->server = (uint32_t)strtoul(row[1], NULL, 10);
    item->last = strtoull(row[2], NULL, 10);
    item->kept = strtoull(row[3], NULL, 10);
    list->count++;
}

static enum error_code read_table(struct session *session, bool known, struct mariadb_unchanged *out,
                                  struct error *err)
{
    enum error_code code;

    out->count = 0;
    code = sql_ask_table(session, STATEMENT_UNCHANGED_ASK, known, note_row, out, err);
    return code == ERR_REFUSED && sql_table_missing(session) ? ERR_OK : code;
}

static struct mariadb_own *own_state_of(const struct session *session)
{
    return &((struct adapter *)(void *)((char *)session->list - offsetof(struct adapter, list)))->own;
}

enum error_code mariadb_ask_unchanged(struct session *session, struct mariadb_unchanged *out,
                                      struct error *err)
{
    const struct mariadb_own *own = own_state_of(session);
    bool asked;

    pthread_mutex_lock(&session->list->lock);
    asked = own->asked;
    *out = own->unchanged;
    pthread_mutex_unlock(&session->list->lock);
    return asked ? ERR_OK : read_table(session, false, out, err);
}

void mariadb_forget_unchanged(struct adapter *adapter)
{
    pthread_mutex_lock(&adapter->list.lock);
    adapter->own.asked = false;
    pthread_mutex_unlock(&adapter->list.lock);
}

static struct mariadb_unchanged_row *find_unchanged_row(struct mariadb_unchanged *list,
                                                        const struct position_item *item)
{
    for (unsigned i = 0; i < list->count; i++)
        if (list->rows[i].domain == item->domain && list->rows[i].server == item->server)
            return &list->rows[i];
    return NULL;
}

void mariadb_leave_out(const struct mariadb_unchanged *list, struct position *position)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < position->count; i++) {
        struct position_item item = position->items[i];
        const struct mariadb_unchanged_row *row = find_unchanged_row((struct mariadb_unchanged *)list, &item);
        if (row && row->last == item.sequence)
            item.sequence = row->kept;
        if (item.sequence)
            position->items[kept++] = item;
    }
    position->count = kept;
}

void mariadb_add_unlogged(const struct mariadb_unchanged *list, struct position *state)
{
    for (const struct mariadb_unchanged_row *row = list->rows; row < list->rows + list->count; row++)
        if (!row->last)
            errant_add_earlier(state, (struct position_item){row->domain, row->server, row->kept});
}

/* `statement` notes the row, or deletes it. */
static enum error_code write_row(struct session *session, enum statement statement,
                                 const struct mariadb_unchanged_row *row, struct error *err)
{
    char domain[16], server[16], last[32], kept[32];
    enum error_code code = session_run(session, STATEMENT_UNCHANGED_CREATE, NO_ARGUMENTS, err);

    snprintf(domain, sizeof domain, "%u", row->domain);
    snprintf(server, sizeof server, "%u", row->server);
    snprintf(last, sizeof last, "%llu", (unsigned long long)row->last);
    snprintf(kept, sizeof kept, "%llu", (unsigned long long)row->kept);
    return code == ERR_OK ? session_run(session, statement, ARGUMENTS(domain, server, last, kept), err)
                          : code;
}

static enum error_code note_unchanged(struct session *session, struct mariadb_unchanged *list,
                                      const struct position_item *item, uint64_t before, struct error *err)
{
    struct mariadb_unchanged_row *row = find_unchanged_row(list, item);
    const struct mariadb_unchanged_row noted = {item->domain, item->server, item->sequence,
                                                row && row->last == before ? row->kept : before};

    if (!row && list->count == MARIADB_UNCHANGED_MAX)
        return error_set(err, ERR_REFUSED, "too many domains and servers");
    TRY(write_row(session, STATEMENT_UNCHANGED_NOTE, &noted, err));
    pthread_mutex_lock(&session->list->lock);
    *(row ? row : &list->rows[list->count++]) = noted;
    pthread_mutex_unlock(&session->list->lock);
    return ERR_OK;
}

enum error_code mariadb_note_unlogged(struct session *session, struct mariadb_own *own,
                                      const struct position *unlogged, const struct position *executed,
                                      struct error *err)
{
    for (unsigned i = 0; i < unlogged->count; i++) {
        struct position_item next = unlogged->items[i], none = {next.domain, next.server, 0};
        uint64_t held = next.sequence++;

        /* A replica's newest may just not show in its log yet. */
        if (mariadb_has_number(executed, &next) && !find_unchanged_row(&own->unchanged, &none) &&
            note_unchanged(session, &own->unchanged, &none, held, err) == ERR_IO)
            return ERR_IO;
    }
    return ERR_OK;
}

static bool has_row(const struct mariadb_unchanged *list, const struct mariadb_unchanged_row *row)
{
    for (unsigned i = 0; i < list->count; i++)
        if (memcmp(&list->rows[i], row, sizeof *row) == 0)
            return true;
    return false;
}

enum error_code mariadb_restore_unchanged(struct session *session, struct mariadb_own *own, struct error *err)
{
    const struct mariadb_unchanged *known = &own->unchanged;
    struct mariadb_unchanged table = {.count = 0};
    uint64_t now_us = clock_now_us(), exists = 0;
    enum error_code code;
    bool same;

    if (now_us < own->compared_us + COMPARE_US)
        return ERR_OK;
    own->compared_us = now_us;
    /* Most servers have no such table, and each failed SELECT would be a line in an audit log. */
    code = session_ask_number(session, STATEMENT_UNCHANGED_EXISTS, NO_ARGUMENTS, &exists, err);
    if (code == ERR_OK && exists)
        code = read_table(session, true, &table, err);
    same = table.count == known->count;
    for (unsigned i = 0; same && i < table.count; i++)
        same = has_row(known, &table.rows[i]);
    if (code != ERR_OK || same)
        own->differs_since_us = 0;
    else if (!own->differs_since_us)
        own->differs_since_us = now_us;
    if (!own->differs_since_us || now_us < own->differs_since_us + SETTLE_US)
        return code == ERR_IO ? code : ERR_OK;
    for (unsigned i = 0; code == ERR_OK && i < known->count; i++)
        code = write_row(session, STATEMENT_UNCHANGED_NOTE, &known->rows[i], err);
    for (unsigned i = 0; code == ERR_OK && i < table.count; i++)
        if (!has_row(known, &table.rows[i]))
            code = write_row(session, STATEMENT_UNCHANGED_DELETE, &table.rows[i], err);
    return code == ERR_IO ? code : ERR_OK;
}

/* ---- what is new ---- */

static uint64_t sequence_of(const struct position *position, const struct position_item *item)
{
    for (unsigned i = 0; i < position->count; i++)
        if (position->items[i].domain == item->domain && position->items[i].server == item->server)
            return position->items[i].sequence;
    return 0;
}

/* A row about a transaction that the server does not have is a dump's, and would hide a real one later. */
static enum error_code load_table(struct session *session, struct mariadb_own *own,
                                  const struct position *executed, struct error *err)
{
    struct mariadb_unchanged table;

    TRY(read_table(session, false, &table, err));
    pthread_mutex_lock(&session->list->lock);
    own->unchanged.count = 0;
    for (unsigned i = 0; i < table.count; i++) {
        const struct mariadb_unchanged_row *row = &table.rows[i];
        const struct position_item item = {row->domain, row->server, row->last ? row->last : row->kept};

        if (row->last ? row->last <= sequence_of(executed, &item) : mariadb_has_number(executed, &item))
            own->unchanged.rows[own->unchanged.count++] = *row;
    }
    own->asked = true;
    pthread_mutex_unlock(&session->list->lock);
    return ERR_OK;
}

/* The highest number in the item's domain; with `foreign`, only of other servers than the item's. */
static uint64_t highest_sequence(const struct position *position, const struct position_item *item,
                                 bool foreign)
{
    uint64_t found = 0;

    for (const struct position_item *each = position->items; each < position->items + position->count; each++)
        if (each->domain == item->domain && each->sequence > found &&
            !(foreign && mariadb_own_number(each->server) == mariadb_own_number(item->server)))
            found = each->sequence;
    return found;
}

bool mariadb_has_number(const struct position *position, const struct position_item *item)
{
    return highest_sequence(position, item, false) >= item->sequence;
}

/* Keeps the newest of each domain. A number beyond the item's is the next probe's to find. */
static void note_suspect(struct mariadb_own *own, const struct position_item *item, uint64_t sequence)
{
    struct position one = {.count = 1, .items = {*item}};

    if (sequence < item->sequence)
        one.items[0].sequence = sequence;
    errant_take_newer(&own->passed, &one);
}

/* `passed`: the applier has gone beyond its number. What cannot be read counts as data for good, and so does
 * what was once suspected: a note would erase the suspicion. */
static enum error_code classify_own_gtid(struct session *session, struct mariadb_own *own,
                                         const struct position *executed, const struct position_item *item,
                                         const struct mariadb_log_place *now, bool passed, struct error *err)
{
    struct mariadb_scan scan = {.last = *item, .before = sequence_of(&own->seen, item)};
    enum error_code code = mariadb_scan_log(session, &own->place, now, &scan, err);
    uint64_t first = scan.taken ? scan.taken : highest_sequence(&own->seen, item, false) + 1;

    if (code == ERR_IO)
        return code;
    if (code != ERR_OK && !passed)
        log_warning(
            "%u-%u-%llu was written on this server, and counts as errant: cannot read it in the binary "
            "log: %s",
            item->domain, item->server, (unsigned long long)item->sequence, err->text);
    if (passed && (code != ERR_OK || scan.gap || scan.changes || scan.taken))
        note_suspect(own, item, item->sequence);
    else if (scan.gap || (code != ERR_OK && highest_sequence(executed, item, true) > first))
        note_suspect(own, item, scan.gap ? scan.gap : first);
    if (code != ERR_OK || scan.changes || sequence_of(&own->passed, item) > scan.before)
        return ERR_OK;
    TRY(note_unchanged(session, &own->unchanged, item, scan.before, err));
    log_notice("FLUSH or ANALYZE was run without LOCAL: %u-%u-%llu is only in this server's binary log, "
               "and is ignored",
               item->domain, item->server, (unsigned long long)item->sequence);
    return ERR_OK;
}

/* ---- the applier ---- */

/* An applier of several threads may say 1964, as one of them met the other error. */
static bool stopped_at_a_number(const struct replica_status *status)
{
    return !status->applying && (status->applier_errno == ER_GTID_STRICT_OUT_OF_ORDER ||
                                 status->applier_errno == ER_PRIOR_COMMIT_FAILED);
}

bool mariadb_may_pass(const struct replica_status *status, const struct mariadb_unchanged *unchanged,
                      const struct position *executed, const struct position *applied)
{
    if (!stopped_at_a_number(status))
        return false;
    for (unsigned i = 0; i < executed->count; i++)
        if (!mariadb_has_number(applied, &executed->items[i]))
            return false; /* data that was written here */
    for (unsigned i = 0; i < unchanged->count; i++) {
        const struct mariadb_unchanged_row *row = &unchanged->rows[i];
        struct position_item item = {row->domain, row->server, row->last};
        if (!mariadb_has_number(applied, &item))
            return true;
    }
    return false;
}

/* ---- probing ---- */

enum origin { WRITTEN_HERE, PASSED, NOT_KNOWN_YET };

static bool is_own_gtid(const struct mariadb_own_probe *probe, const struct position_item *item)
{
    return mariadb_own_number(item->server) == mariadb_own_number(probe->server_id);
}

/* After a crash that had cut them off, a server's own come back by replication. One that is written while the
 * applier lags has a number that was received, too: the applier stops at it. */
static enum origin origin_of(const struct mariadb_own_probe *probe, const struct position *executed,
                             const struct position_item *item)
{
    struct position received;

    /* A transaction is in the log, and counts as held, a moment before gtid_slave_pos names it. */
    if (mariadb_has_number(probe->applied, item) || highest_sequence(executed, item, true) > item->sequence)
        return PASSED;
    if (!position_parse(probe->replica->received, &received) || !mariadb_has_number(&received, item))
        return WRITTEN_HERE;
    return stopped_at_a_number(probe->replica) ? WRITTEN_HERE : NOT_KNOWN_YET;
}

/* Without what has been noted since, or is not in these data. */
static void keep_suspects(struct position *passed, const struct position *executed)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < passed->count; i++)
        if (passed->items[i].sequence <= sequence_of(executed, &passed->items[i]))
            passed->items[kept++] = passed->items[i];
    passed->count = kept;
}

enum error_code mariadb_sort_own(struct session *session, struct mariadb_own *own,
                                 const struct mariadb_own_probe *probe, struct position *executed,
                                 struct error *err)
{
    enum error_code code = own->asked ? ERR_OK : load_table(session, own, executed, err);
    bool all = true, watched = own->place.file[0];

    for (unsigned i = 0; i < executed->count && code == ERR_OK && probe->closed && watched; i++) {
        const struct position_item *item = &executed->items[i];
        enum origin origin;
        if (!is_own_gtid(probe, item) || item->sequence <= sequence_of(&own->seen, item))
            continue;
        origin = origin_of(probe, executed, item);
        all = all && origin != NOT_KNOWN_YET;
        /* what cannot be noted now counts as data until the next probe */
        if (origin != NOT_KNOWN_YET &&
            classify_own_gtid(session, own, executed, item, &probe->place, origin == PASSED, err) != ERR_OK) {
            code = err->code == ERR_IO ? ERR_IO : ERR_OK;
            all = false;
        }
    }
    if (code != ERR_OK)
        return code;
    if (all) {
        own->seen = *executed;
        own->place = probe->closed ? probe->place : (struct mariadb_log_place){.position = 0};
    }
    mariadb_leave_out(&own->unchanged, executed);
    mariadb_add_unlogged(&own->unchanged, executed);
    /* Nobody has watched this replica's log until now: any transaction of its own may have taken a number. */
    for (unsigned i = 0; i < executed->count && !watched && probe->closed && probe->replica->configured; i++)
        if (is_own_gtid(probe, &executed->items[i]))
            note_suspect(own, &executed->items[i], executed->items[i].sequence);
    keep_suspects(&own->passed, executed);
    return ERR_OK;
}

/* Only the first transaction behind it is out of order. */
enum error_code mariadb_pass(struct adapter *adapter, struct session *session, bool receiver_runs,
                             struct error *err)
{
    uint64_t until_us = clock_now_us() + PASS_US, pause_us = 500;
    struct replica_status status;
    struct error ignored;
    char before[PROBE_POSITION_BYTES], now[PROBE_POSITION_BYTES];
    enum error_code code =
        session_ask_text(session, STATEMENT_APPLIED, NO_ARGUMENTS, before, sizeof before, err);

    if (code == ERR_OK)
        code = session_run(session, STATEMENT_STRICT_OFF, NO_ARGUMENTS, err);
    if (code == ERR_OK)
        code = receiver_runs ? session_run(session, STATEMENT_APPLIER_START, NO_ARGUMENTS, err)
                             : sql_apply_relay_log(adapter, session, err);
    while (code == ERR_OK && clock_now_us() < until_us) {
        code = session_ask_text(session, STATEMENT_APPLIED, NO_ARGUMENTS, now, sizeof now, err);
        if (code == ERR_OK)
            code = sql_replica_status(session, &status, err);
        if (code != ERR_OK || strcmp(now, before) != 0 || !status.applying)
            break;
        sql_pause_longer(&pause_us);
    }
    if (session_run(session, STATEMENT_STRICT_ON, NO_ARGUMENTS, &ignored) != ERR_OK && code == ERR_OK) {
        *err = ignored;
        return ignored.code;
    }
    return code;
}
