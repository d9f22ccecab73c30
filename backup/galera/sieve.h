/* sieve.h - picks Galera's transactions from a node's binary log, and numbers them alike on every node. Pure, but
 * for the stream that it writes.
 *
 * GTIDs cannot serve for that. Even with wsrep_gtid_mode each node counts for itself, and the counts part for good
 * at a bootstrap after a failed DDL statement, or on a node with another server_id. But Galera's seqno is in
 * every Xid event. Such a transaction gets the number seqno * SIEVE_STEP; any other, such as DDL, the number
 * after its predecessor's. In a piece its GTID is replaced by 0-HISTORY-NUMBER, so all that reads MariaDB's
 * pieces (gather.h) reads these too.
 *
 * Views and failed transactions use up seqnos, so the numbers cannot show a gap. A piece therefore begins only
 * after the archive's last transaction has been seen in this very log, and ends before any sign of a break. */
#ifndef MHA_BACKUP_GALERA_SIEVE_H
#define MHA_BACKUP_GALERA_SIEVE_H

#include "backup/mysql/gather.h"

#define SIEVE_STEP 1000u
#define SIEVE_GTID_BYTES_MAX 512

struct sieve_server {
    uint32_t history;                    /* from Galera's UUID */
    uint32_t local_domain, local_server; /* in the GTIDs of what Galera did not replicate */
    bool lazy;                           /* after a crash its log and its data may differ */
};

/* After one of Galera's transactions, or at the beginning of a file. */
struct sieve_cursor {
    struct log_place place;
    uint64_t number;           /* 0: no Xid has been seen */
    uint32_t stamp;            /* of its last statement, which unlike the commit's is the same on all nodes */
    struct position_item gtid; /* the server's own */
};

/* Zeroed, but for the first two members. */
struct sieve {
    const struct sieve_server *server;
    struct sieve_cursor cursor;

    bool done;         /* it takes no more events */
    bool joined;       /* the log has the transaction that the piece follows */
    bool began_before; /* it has an earlier one, so no earlier file would help */
    uint64_t left_out; /* local transactions within the piece */

    const struct log_place *stop;
    uint64_t from, until;
    uint32_t from_stamp;
    struct piece_head *head;
    FILE *out;
    uint64_t written;
    struct event_parser parser;
    struct log_place at; /* after the last event */
    uint8_t format[EVENT_FORMAT_BYTES_MAX];
    bool closed;        /* the current file has ended in order */
    bool restarted;     /* since the cursor */
    const char *breach; /* likewise; NULL: none */

    /* Of the open transaction: */
    uint8_t gtid[SIEVE_GTID_BYTES_MAX];
    uint64_t gtid_at, seqno;
    uint32_t stamp;
    bool local, taking;

    /* Of the current event: */
    enum event_role role;
    uint32_t left, checksum;
};

struct position sieve_position(const struct sieve_server *server, uint64_t number);

/* It is only to move the cursor, to the last transaction before `stop`. */
void sieve_begin_search(struct sieve *sieve, const struct log_place *stop);
/* As gather_begin, up to the number `until`. `from_stamp` is that of head->from; 0: not known. */
void sieve_begin_piece(struct sieve *sieve, struct piece_head *head, uint32_t from_stamp, uint64_t until,
                       FILE *out);
/* As gather_event and gather_more. A search never gives ERR_CORRUPT. */
enum error_code sieve_event(struct sieve *sieve, const uint8_t *bytes, size_t size, struct error *err);
enum error_code sieve_more(struct sieve *sieve, const uint8_t *bytes, size_t size, struct error *err);

#endif
