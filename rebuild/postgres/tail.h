/* tail.h - what one server's errant WAL has changed, read from the lines of pg_waldump (15 to 18).
 * Pure.
 *
 * What counts is the transactions that end in the tail. They may have begun before it: the cluster then has
 * their first records, and takes them for aborted. So the lines are read twice: those of the tail for the
 * transactions, and then from far enough back for what these have changed.
 *
 * pg_waldump prints users' texts as they are, line feeds included, and a user can foresee LSNs. So a line counts as a
 * record only once the text before it has come to an end that its author cannot write. */
#ifndef MHA_REBUILD_POSTGRES_TAIL_H
#define MHA_REBUILD_POSTGRES_TAIL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/text.h"

#define TAIL_NAME_BYTES 400
#define TAIL_ZONE_BYTES 25

/* A set of numbers. */
struct tail_set {
    struct tail_run {
        uint32_t first, last;
    } * runs;
    size_t count, room;
};

enum tail_class {
    TAIL_GONE, /* dropped, truncated or rewritten since, or in a database that takes no connections */
    TAIL_TABLE,
    TAIL_LOCKED, /* a table, but a transaction that was cut off holds it */
    TAIL_CATALOGUE,
    TAIL_OTHER,   /* a sequence, a materialised view */
    TAIL_IGNORED, /* no user's: statistics, epoch records; or TOAST, which comes with its rows */
};

struct tail_relation {
    uint32_t database, tablespace, file;
    uint64_t inserted, updated, deleted;
    struct tail_set blocks;       /* that got rows */
    struct tail_set transactions; /* top-level ones */
    enum tail_class class;
    char name[TAIL_NAME_BYTES]; /* "": gone */
};

/* Zeroed at first, but for `zone`. */
struct tail {
    char zone[TAIL_ZONE_BYTES]; /* the name of pg_waldump's time zone: letters that no user can guess */
    bool failed;                /* no memory */
    uint64_t message_left;      /* at most so many bytes of a logical message are still to come */
    bool in_name;       /* of a prepared transaction. After the last line: pg_waldump had another zone */
    uint32_t named_xid; /* its record's */
    uint64_t named_lsn;

    /* by the first reading */
    struct tail_xid {
        uint32_t xid, top;
    } * xids; /* committed or prepared, subtransactions included */
    size_t xid_count, xid_room;
    struct tail_set probes;   /* the agent's */
    struct tail_set prepared; /* prepared, or rolled back after that: no query shows their rows */
    uint64_t loose_messages;  /* users' logical messages outside transactions */
    bool has_oldest;
    uint32_t oldest; /* of those that may be users' */

    /* by the second */
    bool far_enough;    /* a record was seen before which `oldest` had not begun */
    uint64_t first_lsn; /* of their changes; 0: none */
    struct tail_relation *relations;
    size_t relation_count, relation_room, latest;
    struct tail_set messengers; /* transactions with users' logical messages */
};

void tail_free(struct tail *tail);

/* The first reading, and its end. */
void tail_see_end(struct tail *tail, const char *line);
void tail_ends_seen(struct tail *tail);
/* The second, which may be begun again from further back. */
void tail_forget_changes(struct tail *tail);
void tail_see_change(struct tail *tail, const char *line);
/* "DATABASE TABLESPACE FILE CLASS NAME" */
void tail_see_name(struct tail *tail, const char *line);

/* Transactions that have changed something of a user's, once the names are known. */
uint64_t tail_count(struct tail *tail);
/* As multiranges. */
void tail_write_xids(struct tail *tail, struct text *out);
void tail_write_set(struct tail_set *set, struct text *out);
/* One line for each thing that was changed, after `indent`. */
void tail_describe(struct tail *tail, const char *indent, struct text *out);

#endif
