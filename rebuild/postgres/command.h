/* command.h - rebuild.receive, which does all that needs the privileges of the server's own user:
 * packaging/libexec/postgresql-receive.
 *
 * It is run once for each request. A request is lines of `key value` on its standard input, the last one
 * `go VERB`; the end of that input cancels it. Sets of numbers are written as PostgreSQL's multiranges.
 *
 *   go records    pg_waldump of the WAL files `file NAME`..., `from LSN`, `to LSN`, with UTC named `zone LETTERS`
 *   go names      for each `relation DATABASE TABLESPACE FILE BLOCKS` that is still there:
 *                 "DATABASE TABLESPACE FILE CLASS NAME", the class one of tail.h's
 *   go rows       as COPY statements, the rows that `xids SET` wrote to the blocks of those relations, in
 *                 each `database OID MOVED`; MOVED is 1 where rows may have moved to another file
 *   go check      whether a copy can be made: `version MAJOR` and each `space OID BYTES LOCATION` of the
 *                 donor (0 and "-": its data directory). Nothing is changed
 *   go copy       the same, and `host`, `port`, `user`, `password`, TLS (db/peer_tls.h), `rate_kb`. With `rewind LSN
 *                 FILE` pg_rewind is tried first: the donor is at LSN now, and FILE is its WAL at the
 *                 fork. `relay PORT`: pg_rewind reaches the donor there, on 127.0.0.1
 *   go failure    why a server that was started at `since SECONDS` (Unix time) has ended, in its own words;
 *                 nothing if it runs, or no cause is found
 *
 * Each may have `directory PATH`, where the server says that its data are.
 *
 * What it says on standard output, one line each:
 *   >TEXT                  a line of the answer
 *   working                a sign of life
 *   note TEXT              for the log
 *   method rewind|copy, phase NAME, progress DONE TOTAL
 *   old STATE              at the end of a copy, the old data are `untouched`, `replaced` or `spoilt`
 *   failed WHY             what follows "; it said: " in it is private (private.h) */
#ifndef MHA_REBUILD_POSTGRES_COMMAND_H
#define MHA_REBUILD_POSTGRES_COMMAND_H

#include "rebuild/rebuild_run.h"

struct command_listener {
    void *context;
    /* Each line but `note` and `failed`, without its newline. An error cancels the request. */
    enum error_code (*hear)(void *context, const char *line, struct error *err);
    void (*tick)(void *context); /* a few times a second; may be NULL */
};

/* Runs it for `request`, which gets its last line here. ERR_IO: it has failed, in its own words. A copy
 * that is cancelled is heard to its end, since it cleans up; the run is then cleaning up, too. */
enum error_code pg_command_run(struct rebuild_run *run, struct text *request, const char *verb,
                               const struct command_listener *listener, struct error *err);

#endif
