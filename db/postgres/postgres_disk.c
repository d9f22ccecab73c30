/* The server's disks: which they are, and whether one is full. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/text.h"
#include "db/postgres/postgres.h"
#include "db/space.h"

#define DISKS_INTERVAL_US 60000000 /* a tablespace may be made at any time */
#define DISKS_ANSWER_US 5000000    /* one of them may hang */

bool pg_mention_full_disk(const struct pg_known *known, char *text, size_t size)
{
    if (space_in(known->data_directory) != SPACE_FULL)
        return false;
    text_append(text, size, "%sthe disk of %.400s is full", text[0] ? "; " : "", known->data_directory);
    return true;
}

/* Without an answer they stay as they were. None are known of a server with more than can be watched. */
void pg_learn_disks(struct adapter *adapter)
{
    uint64_t now_us = clock_now_us(), started_us = adapter->known[CONN_HOUSEKEEPING].started_us;
    struct pg_session *session = &adapter->conns[CONN_HOUSEKEEPING];
    enum error_code code;
    struct error ignored;
    PGresult *result;
    int count;

    if (started_us == adapter->disks_started_us && now_us < adapter->disks_asked_us + DISKS_INTERVAL_US)
        return;
    adapter->disks_started_us = started_us;
    adapter->disks_asked_us = now_us;
    session->deadline_us = now_us + DISKS_ANSWER_US;
    code = pg_query(session, "SELECT mha4rdb.disks()", NULL, &result, &ignored);
    session->deadline_us = 0;
    if (code != ERR_OK)
        return;
    count = PQntuples(result) <= DB_DISKS_MAX ? PQntuples(result) : 0;
    pthread_mutex_lock(&adapter->lock);
    for (int i = 0; i < DB_DISKS_MAX; i++)
        adapter->disks[i] = i < count ? (dev_t)strtoull(PQgetvalue(result, i, 0), NULL, 10) : 0;
    pthread_mutex_unlock(&adapter->lock);
    PQclear(result);
}

enum error_code pg_diagnose(struct adapter *adapter, struct diagnosis *out, struct error *err)
{
    (void)err;
    pthread_mutex_lock(&adapter->lock);
    memcpy(out->disks, adapter->disks, sizeof out->disks);
    if (adapter->lock_signs.logins_wait)
        snprintf(out->text, sizeof out->text, "logins wait for a lock on a system catalogue%.400s",
                 adapter->lock_signs.way_out);
    pthread_mutex_unlock(&adapter->lock);
    return ERR_OK;
}
