#include "backup/postgres/names.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#define NAME_BYTES 64
#define MESSAGE_BYTES 16 /* storage/sinval.h: the cache, the database, then a hash or an OID */
#define RELATION_CACHE 0xfe
/* The cache RELNAMENSP. In each version the other number is that of a cache which rarely changes. */
#define NAME_CACHE 54
#define NAME_CACHE_18 56
/* A schema is older than its tables, unless they were moved there. */
#define NEWER_OIDS (1u << 20)

static uint32_t rotate_left(uint32_t value, unsigned bits)
{
    return value << bits | value >> (32 - bits);
}

/* Jenkins's lookup3 as the server uses it; hashname() in SQL gives the same. */
static uint32_t hash_name(const char *name)
{
    static const uint8_t mixing[] = {4, 6, 8, 16, 19, 4}, closing[] = {14, 11, 25, 16, 4, 14, 24};
    uint32_t length = (uint32_t)strlen(name), seed = 0x9e3779b9 + length + 3923095, v[] = {seed, seed, seed};

    for (uint32_t at = 0; at < length; at++) {
        unsigned place = at % 12 + (at % 12 >= 8 && at / 12 == length / 12);

        v[place / 4] += (uint32_t)(uint8_t)name[at] << place % 4 * 8;
        for (unsigned i = 0; at % 12 == 11 && i < sizeof mixing; i++) {
            v[i % 3] = (v[i % 3] - v[(i + 2) % 3]) ^ rotate_left(v[(i + 2) % 3], mixing[i]);
            v[(i + 2) % 3] += v[(i + 1) % 3];
        }
    }
    for (unsigned i = 0; i < sizeof closing; i++)
        v[(i + 2) % 3] = (v[(i + 2) % 3] ^ v[(i + 1) % 3]) - rotate_left(v[(i + 1) % 3], closing[i]);
    return v[2];
}

/* The inverse of MurmurHash3's finaliser, by which the caches hash an OID. */
static uint32_t oid_of(uint32_t hash)
{
    hash = (hash ^ hash >> 16) * 0x7ed1b41d;
    hash = (hash ^ hash >> 13 ^ hash >> 26) * 0xa5cb9243;
    return hash ^ hash >> 16;
}

static uint32_t hash_last_part(const char *table, bool fold)
{
    char name[NAME_BYTES];
    size_t length = 0;

    for (bool quoted = false; *table; table++) {
        if (*table == '"' && !(quoted && table[1] == '"')) {
            quoted = !quoted;
        } else if (*table == '.' && !quoted) {
            length = 0;
        } else {
            table += *table == '"';
            if (length < NAME_BYTES - 1)
                name[length++] = fold && !quoted ? (char)tolower((uint8_t)*table) : *table;
        }
    }
    name[length] = '\0';
    return hash_name(name);
}

static bool lists_name(struct span messages, uint32_t name_hash)
{
    uint64_t schema = UINT64_MAX, newest = 0;

    while (messages.size > 0) {
        struct span message = span_take(&messages, MESSAGE_BYTES);
        uint64_t cache = wal_number_at(message, 0, 1);
        uint32_t value = (uint32_t)wal_number_at(message, 8, 4);

        if (cache == RELATION_CACHE)
            newest = MAX(newest, value);
        else if (cache == NAME_CACHE || cache == NAME_CACHE_18)
            schema = MIN(schema, oid_of(rotate_left(value ^ name_hash, 24)));
    }
    return schema <= newest + NEWER_OIDS;
}

bool wal_entry_may_redefine(const struct wal_entry *entry, const char *table)
{
    return entry->type == WAL_UPDATE_IN_PLACE || entry->invalidations.overrun ||
           lists_name(entry->invalidations, hash_last_part(table, true)) ||
           lists_name(entry->invalidations, hash_last_part(table, false));
}

bool wal_next_redefined(struct span *invalidations, uint32_t *database, uint32_t *oid)
{
    while (invalidations->size > 0) {
        struct span message = span_take(invalidations, MESSAGE_BYTES);

        *database = (uint32_t)wal_number_at(message, 4, 4);
        *oid = (uint32_t)wal_number_at(message, 8, 4);
        if (wal_number_at(message, 0, 1) == RELATION_CACHE)
            return true;
    }
    return false;
}
