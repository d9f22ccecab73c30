/* gather.h - makes a piece from the events that a server sends. Pure, but for the stream that it writes.
 *
 * A piece is the magic number, and then a format event and whole transactions, if it has any. They come from
 * one file, because checksums and MySQL's logical clock can change from one to the next. */
#ifndef MHA_BACKUP_MYSQL_GATHER_H
#define MHA_BACKUP_MYSQL_GATHER_H

#include <stdio.h>

#include "backup/mysql/event.h"
#include "backup/repository/records.h"

#define LOG_NAME_BYTES 512

/* Between two transactions in one server's log. */
struct log_place {
    char file[LOG_NAME_BYTES]; /* "": unknown */
    uint64_t offset;
    uint32_t created;       /* the file's time, for RESET MASTER reuses names; 0: unknown */
    struct position logged; /* MariaDB: the log's state there */
};

struct gather {
    bool done;              /* it takes no more events */
    struct log_place place; /* the next piece can be read from here */

    const struct position *settled;
    struct piece_head *head;
    FILE *out;
    struct event_parser parser;
    uint8_t format[EVENT_FORMAT_BYTES_MAX];
    uint64_t offset;  /* in the server's file, after the last event */
    uint64_t written; /* to `out` */
    bool taking;      /* the open transaction */
    bool stray;       /* ROLE_STRAY since the last transaction */

    /* Of the current event: */
    enum event_role role;
    uint32_t left, checksum;
};

/* Starts the piece that follows head->from, at the beginning of `out`. From now on the head always describes
 * the first head->bytes of `out`, even after an error; the caller flushes it and cuts off the rest. */
void gather_begin(struct gather *gather, const struct log_place *place, const struct position *settled,
                  struct piece_head *head, FILE *out);
/* An event, or at least its first EVENT_KNOWN_BYTES. ERR_CORRUPT: the log has a gap. ERR_REFUSED: it is
 * damaged, or the place is wrong. ERR_IO. */
enum error_code gather_event(struct gather *gather, const uint8_t *bytes, size_t size, struct error *err);
/* The rest of that event, in parts that are not empty. The same errors. */
enum error_code gather_more(struct gather *gather, const uint8_t *bytes, size_t size, struct error *err);

#endif
