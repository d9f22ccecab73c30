/* How this server, its donor and the cluster relate, as far as positions do not show it. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "common/base/log.h"
#include "db/postgres/receiver.h"
#include "rebuild/postgres/rebuild.h"
#include "rebuild/server.h"

#define POLL_US 20000u
#define SAMPLE_BYTES 256

static enum error_code restart_own_server(struct rebuild_run *run, struct query *own, struct error *err)
{
    TRY(server_stop(run, own, err));
    return server_start(run, own, err);
}

/* A primary cannot be made read-only, but each start makes a standby. */
static enum error_code make_standby(struct rebuild_run *run, struct query *own, struct error *err)
{
    log_notice("the server is not a standby; restarting it as one");
    TRY(restart_own_server(run, own, err));
    if (!own->probe.standby)
        return error_set(err, ERR_REFUSED,
                         "the server does not start as a standby; database.start must run "
                         "postgresql-before-start first");
    return ERR_OK;
}

/* What keeps a standby from replaying all that it has, and is not cured by resuming; "": nothing. */
static enum error_code find_trouble(struct query *own, char *out, size_t size, struct error *err)
{
    TRY(pg_value(pg_query_session(own),
                 "SELECT format('has %s = %L (source: %s)', name, setting, source) FROM pg_settings "
                 "WHERE name ~ '^recovery_target(_lsn|_name|_time|_xid)?$' AND setting <> ''",
                 NULL, out, size, err));
    if (!out[0] && own->probe.starting)
        snprintf(out, size, "has paused before the end of its own WAL");
    return ERR_OK;
}

/* Replay that is resumed at a recovery target ends there, short of what is to be saved. A start clears the
 * target, and raises the limits that replay has paused for. */
static enum error_code clear_trouble(struct rebuild_run *run, struct query *own, struct error *err)
{
    char trouble[160];
    enum error_code code = ERR_OK;

    TRY(find_trouble(own, trouble, sizeof trouble, err));
    if (!trouble[0])
        return ERR_OK;
    log_notice("the server %s; restarting it", trouble);
    if ((code = restart_own_server(run, own, err)) == ERR_OK)
        code = find_trouble(own, trouble, sizeof trouble, err);
    if (code == ERR_OK && trouble[0])
        return error_set(err, ERR_REFUSED,
                         "the server %s, even after a restart; see its log, correct that and try again",
                         trouble);
    return code;
}

struct quieting {
    struct rebuild_run *run;
    struct query *own;
};

static enum error_code next_decide(void *context, struct pg_probe *probe, struct error *err)
{
    const struct quieting *quieting = context;
    struct query *own = quieting->own;

    TRY(rebuild_run_pause(quieting->run, POLL_US, err));
    return pg_probe(pg_query_session(own), &own->known, probe, err);
}

enum error_code pg_compare_quiet(struct rebuild_run *run, struct query *own, struct error *err)
{
    TRY(pg_run(pg_query_session(own),
               "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = session_user AND "
               "backend_type = 'client backend' AND pid <> pg_backend_pid()",
               NULL, err));
    TRY(pg_query_probe(own, err));
    if (!own->probe.standby && !own->probe.empty)
        TRY(make_standby(run, own, err));
    if (own->probe.standby)
        TRY(clear_trouble(run, own, err));
    if (own->probe.has_receiver || own->probe.conninfo[0])
        TRY(pg_end_receiver(pg_query_session(own), &own->probe, next_decide, &(struct quieting){run, own},
                            err));
    return ERR_OK;
}

static bool is_same_system(const struct receive *receive)
{
    return receive->own->known.system_identifier == receive->donor->known.system_identifier;
}

/* A donor that is a standby must have come to the cluster's timeline: before that, it does not show where
 * this server forks off. What this server has beyond `known` on that timeline is on its way there, too. */
enum error_code pg_compare_own_part(struct receive *receive, const struct position *known,
                                    struct position *out, struct error *err)
{
    bool is_ahead = known->count > 0 && is_same_system(receive) && position_contains(&receive->mine, known) &&
                    receive->own->probe.history.timeline == known->timelines[known->count - 1].timeline;

    (void)err;
    *out = is_ahead && receive->donor->probe.standby ? receive->mine : *known;
    return ERR_OK;
}

/* The last bytes before `lsn`, in hexadecimal; "": that file is gone. */
static enum error_code read_sample(struct query *query, uint64_t lsn, char out[2 * SAMPLE_BYTES + 1],
                                   struct error *err)
{
    uint64_t end = (lsn - 1) % query->known.segment_bytes + 1,
             length = end < SAMPLE_BYTES ? end : SAMPLE_BYTES;
    char name[TIMELINE_FILE_BYTES], statement[256];

    pg_query_wal_file(query, lsn - 1, name);
    snprintf(statement, sizeof statement, "SELECT encode(%s%s', %" PRIu64 ", %" PRIu64 "%s), 'hex')",
             query->own ? "mha4rdb.read_wal('" : "pg_read_binary_file('pg_wal/", name, end - length, length,
             query->own ? "" : ", true");
    return pg_value(pg_query_session(query), statement, NULL, out, 2 * SAMPLE_BYTES + 1, err);
}

/* Servers that were promoted by hand, or started on copies of the same files, write different WAL under the
 * same numbers. So the last bytes that both should have are compared, and where they differ, their timeline
 * does not count as shared. */
enum error_code pg_compare_narrow(struct receive *receive, struct position *theirs, struct error *err)
{
    const struct position *mine = &receive->mine;
    char here[2 * SAMPLE_BYTES + 1], there[sizeof here];
    struct errant errant;
    uint64_t shared;
    uint32_t timeline;

    if (!is_same_system(receive))
        theirs->count = 0;
    if (mine->count == 0 || theirs->count == 0 || !errant_find(mine, &receive->theirs, &errant))
        return ERR_OK;
    shared = errant.count ? errant.ranges[0].first : mine->timelines[mine->count - 1].lsn;
    if (shared == 0)
        return ERR_OK;
    TRY(read_sample(receive->own, shared, here, err));
    TRY(read_sample(receive->donor, shared, there, err));
    if (!here[0] || !there[0] || strcmp(here, there) == 0)
        return ERR_OK;
    timeline = timeline_at(&receive->own->probe.history, shared);
    log_warning("this server's timeline %" PRIu32 " differs from the donor's timeline of that number",
                timeline);
    while (theirs->count > 0 && theirs->timelines[theirs->count - 1].timeline >= timeline)
        theirs->count--;
    return ERR_OK;
}

enum error_code pg_compare_foreign(struct receive *receive, struct error *err)
{
    char databases[256];

    if (receive->own->probe.empty)
        return ERR_OK;
    TRY(pg_value(
        pg_query_session(receive->own),
        "SELECT left(string_agg(datname, ', ' ORDER BY datname), 150) FROM pg_database WHERE datname "
        "NOT IN ('template0', 'template1')",
        NULL, databases, sizeof databases, err));
    if (receive->run->order.discard) {
        log_notice("as the operator chose, this node's databases are discarded: %s", databases);
        return ERR_OK;
    }
    return error_set(err, ERR_REFUSED,
                     "this node %s, and has data of its own, in the databases %s; dump what you need, put an "
                     "empty, newly initialised server with the agent's account in its place, and try again",
                     is_same_system(receive) ? "has diverged from this cluster's history at an unknown point"
                                             : "was never a replica of this cluster",
                     databases);
}

enum error_code pg_compare_donor(struct receive *receive, struct error *err)
{
    static const char question[] = "SELECT extract(epoch FROM pg_postmaster_start_time())";
    char mine[64], theirs[64];

    TRY(pg_value(pg_query_session(receive->own), question, NULL, mine, sizeof mine, err));
    TRY(pg_value(pg_query_session(receive->donor), question, NULL, theirs, sizeof theirs, err));
    if (is_same_system(receive) && strcmp(mine, theirs) == 0)
        return error_set(err, ERR_REFUSED, "the donor's address, %s, is that of this node's own server",
                         IP_HOST_PORT(receive->run->order.host, receive->run->order.port));
    return ERR_OK;
}
