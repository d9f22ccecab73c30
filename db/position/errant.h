/* errant.h - errant transactions: those that one server has and another lacks, one by one. Pure.
 *
 * Positions as db/position/position.h reads them. MariaDB's name the last transaction of each (domain,
 * server), so that a difference says "of this server in this domain, all after this number": some numbers in
 * between belong to other servers. MySQL's name each transaction. PostgreSQL's differ by the WAL from a fork
 * on. */
#ifndef MHA_DB_POSITION_ERRANT_H
#define MHA_DB_POSITION_ERRANT_H

#include "db/position/position.h"

#define ERRANT_RANGES_MAX (2 * POSITION_ITEMS_MAX)
#define ERRANT_TEXT_BYTES 8192

struct errant_range {
    uint8_t uuid[POSITION_UUID_BYTES]; /* MySQL */
    char tag[POSITION_TAG_BYTES];
    uint32_t domain, server; /* MariaDB */
    uint32_t timeline;       /* PostgreSQL */
    /* Both belong to it; MariaDB: `first` at least, `last` for certain. PostgreSQL: bytes of the WAL; where
     * nothing is shared, the first range begins at 0. */
    uint64_t first, last;
};

struct errant {
    enum position_kind kind;
    unsigned count; /* 0: nothing */
    struct errant_range ranges[ERRANT_RANGES_MAX];
};

/* What `mine` has and `theirs` lacks. false: positions of different kinds. An empty position is of any kind.
 */
bool errant_find(const struct position *mine, const struct position *theirs, struct errant *out);
/* `mine` has nothing that the other one has, too. */
bool errant_is_all(const struct errant *errant, const struct position *mine);
/* For a person and, of MySQL's, for GTID_SUBSET() and mysqlbinlog --include-gtids: "uuid:5-7:9,...". Of
 * MariaDB's: "0-1-11..12"; of PostgreSQL's: "2@0/3000148..0/3000A00", from and to. false: it does not fit. */
bool errant_format(const struct errant *errant, char *text, size_t size);
/* Whether MariaDB's transaction belongs to it. */
bool errant_has_item(const struct errant *errant, uint32_t domain, uint32_t server, uint64_t sequence);

/* MariaDB: `at` and `other` have one item for each domain; of each the higher number counts, in `at`. false:
 * too many domains. */
bool errant_take_newer(struct position *at, const struct position *other);
/* MariaDB: adds an earlier writer's last transaction, if `state` has come as far in that domain and has room. */
void errant_add_earlier(struct position *state, struct position_item item);
/* MariaDB: `at` has another writer's GTID beyond `logged`, the log's end, which is left from before a RESET MASTER.
 * What was written since under lower numbers would count as part of it. */
bool errant_is_left_from_reset(const struct position *at, const struct position *logged);

/* MariaDB: the state (the newest number of each domain and server) at `at`, a position with one item for each
 * domain: of what `before` and `after`, states read before and after that moment, say. What is known for
 * certain is exact; where one server wrote before and after it, the result does not overstate. */
bool errant_state_at(const struct position *before, const struct position *after, const struct position *at,
                     struct position *out);

#endif
