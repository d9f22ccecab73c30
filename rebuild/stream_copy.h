/* stream_copy.h - a copy that comes as a stream from the donor's mha4rdb-rebuild (donate.h) and is given to
 * the command rebuild.receive, which puts it in the place of the stopped server's files.
 *
 * What the command says on standard output, one line each:
 *   directory PATH     where it works, before it reads the stream; may be left out
 *   preparing          now and then: it works
 *   swapping           from now on the old files are not whole any more
 *   log FILE OFFSET    where the donor's binary log ended when the copy was made; may be left out
 *   position GTID...   the copy's position, the last line of a success
 *   failed WHY
 * Until it says `swapping`, what was there is untouched, and a failure starts the server on it again. But
 * what it says may be on its way, or lost with a connection: a service behind a socket (`mha4rdb-rebuild
 * connect`) goes on though that is killed. So from the end of the stream on, only a command that has ended by
 * itself is known to have left the old files alone. */
#ifndef MHA_REBUILD_STREAM_COPY_H
#define MHA_REBUILD_STREAM_COPY_H

#include "rebuild/receive.h"

/* The command that takes the stream, and what it has said. */
struct stream_taker {
    struct rebuild_run *run;
    struct run command;
    uint64_t began_us;
    bool swapping;
    bool stopped_reading;        /* a write to its standard input failed */
    bool unsettled;              /* given up after it had the whole stream: whether it swaps is not known */
    char runs_in[DB_PATH_BYTES]; /* the server's data directory before the copy; "": it was down */
    char directory[DB_PATH_BYTES];
    char log_file[256];
    unsigned long long log_offset;
    char position[1024];
    char why[256];
};

struct stream_copy_kind {
    /* Where the server's data lie. */
    enum error_code (*data_folder)(struct query *own, char *out, size_t size, struct error *err);
    /* The server runs on the copy: made a replica that starts where the copy was made. */
    enum error_code (*settle)(struct receive *receive, const struct stream_taker *taker, struct error *err);
};

/* A kind's `copy` (kind.h). */
enum error_code stream_copy(struct receive *receive, const struct stream_copy_kind *kind, struct error *err);

#endif
