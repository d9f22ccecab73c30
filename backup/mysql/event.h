/* event.h - the events of a binary log, and the transactions that they form. Pure. */
#ifndef MHA_BACKUP_MYSQL_EVENT_H
#define MHA_BACKUP_MYSQL_EVENT_H

#include "common/base/span.h"
#include "db/position/position.h"

#define BINLOG_MAGIC "\xfe\x62\x69\x6e"
#define BINLOG_MAGIC_BYTES 4
#define EVENT_HEADER_BYTES 19
#define EVENT_CHECKSUM_BYTES 4
#define EVENT_CHECKSUM_RESIDUE 0x2144df1cu /* the CRC-32 of anything that ends with its own */
#define EVENT_FORMAT_BYTES_MAX 512
/* Enough of any event: a statement follows at most 64 KiB of its session's settings. */
#define EVENT_KNOWN_BYTES (96u << 10)

/* Offsets in the header. */
enum { EVENT_AT_TYPE = 4, EVENT_AT_SERVER = 5, EVENT_AT_SIZE = 9, EVENT_AT_END = 13, EVENT_AT_FLAGS = 17 };

enum event_type {
    EVENT_QUERY = 2,
    EVENT_STOP = 3,
    EVENT_ROTATE = 4,
    EVENT_FORMAT = 15,
    EVENT_XID = 16,
    EVENT_TABLE_MAP = 19,
    EVENT_WRITE_V1 = 23,
    EVENT_UPDATE_V1 = 24,
    EVENT_DELETE_V1 = 25,
    EVENT_INCIDENT = 26,
    EVENT_HEARTBEAT = 27,
    EVENT_ROWS_QUERY = 29,
    EVENT_WRITE = 30,
    EVENT_UPDATE = 31,
    EVENT_DELETE = 32,
    EVENT_MYSQL_GTID = 33,
    EVENT_PREVIOUS_GTIDS = 35,
    EVENT_XA_PREPARE = 38,
    EVENT_PARTIAL_UPDATE = 39,
    EVENT_PAYLOAD = 40,
    EVENT_HEARTBEAT_V2 = 41,
    EVENT_TAGGED_GTID = 42,
    EVENT_ANNOTATE_ROWS = 160,
    EVENT_CHECKPOINT = 161,
    EVENT_MARIADB_GTID = 162,
    EVENT_GTID_LIST = 163,
    EVENT_START_ENCRYPTION = 164,
    EVENT_COMPRESSED_QUERY = 165,
    EVENT_COMPRESSED_WRITE_V1 = 166,
    EVENT_COMPRESSED_UPDATE_V1 = 167,
    EVENT_COMPRESSED_DELETE_V1 = 168,
    EVENT_COMPRESSED_WRITE = 169,
    EVENT_COMPRESSED_UPDATE = 170,
    EVENT_COMPRESSED_DELETE = 171,
};

/* The protocol's length-encoded integer. */
uint64_t span_packed(struct span *span);

struct event {
    const uint8_t *bytes;
    uint32_t size;
    uint8_t type;
    struct span body; /* as far as it is known, without the checksum */
};

/* A little-endian number of 4 bytes. */
uint32_t event_get(const uint8_t *bytes);
void event_put(uint8_t *bytes, uint32_t value);
/* The event of which `known` bytes are at hand; they may go beyond its end. false: it is none. */
bool event_open(const uint8_t *bytes, size_t known, bool checksums, struct event *out);
/* Needs the whole event. */
void event_set_checksum(uint8_t *bytes);
/* Where a transaction's event ends in the server's file, if the last such event ended at `offset`. */
uint64_t event_end(const struct event *event, uint64_t offset);
/* A file's format event, as a piece begins with it. */
void event_copy_format(const struct event *event, uint8_t out[EVENT_FORMAT_BYTES_MAX]);
/* The statement of a query event, compressed or not, and its default database. */
struct span event_statement(const struct event *event, struct span *database);
/* The state in MariaDB's EVENT_GTID_LIST. */
bool event_gtid_list(const struct event *event, struct position *out);

enum event_role {
    ROLE_DAMAGED,
    ROLE_FORMAT,  /* begins a file, and abandons an open transaction */
    ROLE_BETWEEN, /* the log's own bookkeeping */
    ROLE_STRAY,   /* a change without a GTID, or a note that changes were not logged */
    ROLE_BEGINS,  /* also abandons an open transaction */
    ROLE_INSIDE,
    ROLE_ENDS,
};

/* Zeroed at first. */
struct event_parser {
    bool has_format, mariadb, checksums;
    bool open; /* within a transaction */
    /* Of that transaction, or the last one: */
    struct position gtid;
    uint64_t time_us, bytes;
    uint64_t length; /* MySQL announces it */
    bool standalone; /* MariaDB: one statement, without a COMMIT */
};

/* Takes the next event, of which all or at least EVENT_KNOWN_BYTES are known. */
enum event_role event_parse(struct event_parser *parser, const uint8_t *bytes, size_t known,
                            struct event *out);

#endif
