/* reader.h - `mha4rdb-rebuild verify`: reads the own server for `mhactl verify`, and gives out digests.
 *
 * The agent starts it. Each line of standard input is a VerifyQuestion, and is answered with a line; both are
 * tuples of one packed message. It ends at the end of its input, even in the middle of a statement.
 *
 * It only reads, by the agent's account, and locks no rows. Even so a reader keeps DDL waiting, and all writes
 * behind that: so a second session watches, and cancels a statement that is in somebody's way.
 *
 * The errors of a kind's functions become outcomes:
 *   ERR_INVALID  skipped      ERR_BUSY  busy      ERR_REFUSED  failed      ERR_CORRUPT  damaged      others  trouble */
#ifndef MHA_REBUILD_READER_H
#define MHA_REBUILD_READER_H

#include <stdatomic.h>

#include "db/settings.h"
#include "db/tuple.h"
#include "verify.pb-c.h"

#define READER_BUCKETS 1024
#define READER_CATCH_UP_S 10

struct reader {
    const struct db_settings *settings;
    const Mha__VerifyQuestion *question;
    atomic_ulong session; /* the server's number for the one that reads; the kind sets it */

    /* The answer; empty before each question. */
    uint32_t shape;
    struct text key, upto, position;
    uint64_t buckets[READER_BUCKETS], bytes;
};

/* A process has one server, so a kind keeps its two sessions to itself. */
struct reader_kind {
    const char *names[4]; /* of the kinds of servers; NULL at the end */
    /* Before each question. ERR_REFUSED: the account may not read everything; the text has the remedy. */
    enum error_code (*connect)(struct reader *reader, struct error *err);
    /* Adds a line with a tuple for each table. */
    enum error_code (*list_tables)(struct reader *reader, struct text *out, struct error *err);
    /* Sets `shape` and `key`, and `upto` if the question has a size. */
    enum error_code (*measure)(struct reader *reader, struct error *err);
    /* Until the server has applied the question's position. ERR_TIMEOUT. */
    enum error_code (*catch_up)(struct reader *reader, struct error *err);
    /* Begins a transaction with a snapshot. On the primary it sets `position`. */
    enum error_code (*begin)(struct reader *reader, struct error *err);
    /* In that: sets `shape`, and calls reader_add_row for the range. A table that is missing, cannot be
     * checked or has another key has no rows. */
    enum error_code (*read_rows)(struct reader *reader, struct error *err);
    void (*end)(void); /* of the transaction, if there is one */
    enum error_code (*check_indexes)(struct reader *reader, struct error *err);

    /* On another thread, with the other session. true: somebody may be waiting for the reader. */
    bool (*is_in_the_way)(const struct reader *reader);
    void (*cancel)(const struct reader *reader);
};

/* Both are CRC-32C: of what identifies the row, and of all its values. */
void reader_add_row(struct reader *reader, uint32_t key, uint32_t row, size_t bytes);

/* Returns the exit status. Another kind of server is handed to its own program. */
int reader_main(int argc, char **argv, const struct reader_kind *kind);

extern const struct reader_kind reader_mysql, reader_postgresql;

#endif
