/* rebuild.h - how PostgreSQL is rebuilt: the functions of its table (rebuild/kind.h), and what
 * they share.
 *
 * query.c (sessions, positions), compare.c (this server, its donor and the cluster), save_rows.c with tail.c
 * (the errant transactions), copy.c (pg_rewind or pg_basebackup), command.c (what runs as the server's
 * user). */
#ifndef MHA_REBUILD_POSTGRES_REBUILD_H
#define MHA_REBUILD_POSTGRES_REBUILD_H

#include "db/postgres/probe.h"
#include "rebuild/postgres/tail.h"
#include "rebuild/receive.h"

struct query {
    struct pg_session session;
    bool made; /* `session` is initialised */
    bool own;
    uint64_t timeout_us, not_ready_us; /* see pg_query_connect_own; the latter: since when, 0: it is not */
    /* As of the last pg_query_position. The replication account may see less than the agent's: of another
     * server only `system_identifier`, `segment_bytes`, `standby`, `history` and `received` are known. */
    struct pg_known known;
    struct pg_probe probe;
    struct tail tail; /* the own server's, between finding and writing */
};

/* ---- query.c ---- */

struct query *pg_query_open(void);
void pg_query_free(struct query *query);
/* ERR_IO also while it has not replayed what it had at its start, unless it has paused: that is for
 * pg_compare_quiet. ERR_TIMEOUT: it has been running for `timeout_us`, if that is set, and lets nobody in.
 */
enum error_code pg_query_connect_own(struct query *own, const struct db_settings *settings, unsigned read_s,
                                     struct error *err);
enum error_code pg_query_connect_other(struct query *other, const struct db_settings *settings,
                                       const char *host, unsigned port, const char *who, struct error *err);
bool pg_query_is_connected(const struct query *query);
void pg_query_close(struct query *query);
/* Its session, with a deadline for the next statement. */
struct pg_session *pg_query_session(struct query *query);
/* A statement that may take long, within the run's limits. `result` may be NULL. */
enum error_code pg_query_with_timeout(struct rebuild_run *run, struct query *query, const char *statement,
                                      PGresult **result, struct error *err);
/* Renews `known` and `probe`. */
enum error_code pg_query_probe(struct query *query, struct error *err);
/* All that is on its disk, replayed or not. */
enum error_code pg_query_position(struct query *query, struct position *out, struct error *err);
/* The file in which it has the byte at `lsn`, as of its last probe. */
void pg_query_wal_file(const struct query *query, uint64_t lsn, char name[TIMELINE_FILE_BYTES]);

/* ---- compare.c ---- */

enum error_code pg_compare_quiet(struct rebuild_run *run, struct query *own, struct error *err);
enum error_code pg_compare_own_part(struct receive *receive, const struct position *known,
                                    struct position *out, struct error *err);
enum error_code pg_compare_narrow(struct receive *receive, struct position *theirs, struct error *err);
enum error_code pg_compare_foreign(struct receive *receive, struct error *err);
enum error_code pg_compare_donor(struct receive *receive, struct error *err);

/* ---- save_rows.c ---- */

enum error_code save_rows_find(struct rebuild_run *run, struct query *own, const struct errant *errant,
                               struct save_parts *parts, struct error *err);
enum error_code save_rows_write(struct rebuild_run *run, const struct save_parts *parts,
                                struct save_place *place, const struct errant *errant, uint64_t *written,
                                struct error *err);
void save_rows_explain(struct text *text, const struct save_parts *parts, const struct errant *errant);

/* ---- copy.c ---- */

bool pg_start_failure(struct rebuild_run *run, uint64_t started_us, struct error *cause);
enum error_code copy_postgresql(struct receive *receive, struct error *err);
enum error_code pg_check_restored(struct receive *receive, struct query *primary, const struct position *now,
                                  struct error *err);
enum error_code pg_start_copy(struct receive *receive, struct error *err);

#endif
