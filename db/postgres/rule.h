/* rule.h - the commit rule as PostgreSQL has it, synchronous_standby_names. Pure.
 *
 * A primary cannot be made read-only. It is closed by a rule that waits for a standby which does not exist.
 */
#ifndef MHA_DB_POSTGRES_RULE_H
#define MHA_DB_POSTGRES_RULE_H

#include <stdbool.h>
#include <stddef.h>

#include "db/order.h"

#define RULE_NAMES_MAX 16
#define RULE_CLOSED "ANY 1 (mha4rdb_closed)" /* postgresql-before-start writes it, too */
#define RULE_NOBODY "mha4rdb_changing"       /* stands for the names while a stronger rule comes into force */

struct pg_rule {
    unsigned acks; /* 0: commits wait for nobody */
    unsigned count;
    char names[RULE_NAMES_MAX][DB_NODE_BYTES];
};

/* Any form that the server takes; of FIRST k only the number and the names are kept. */
void pg_rule_parse(const char *text, struct pg_rule *out);
void pg_rule_format(const struct pg_rule *rule, char *text, size_t size);
void pg_rule_of_order(const struct db_order *order, struct pg_rule *out);
bool pg_rule_is_closed(const char *text);

/* Whether the way from the rule in force to `wanted` must lead through one that nobody can answer. Nothing
 * shows that a walsender has read a larger k, or that backends have begun to wait at all; that a walsender
 * counts for nothing does show, and so does a commit that waits. `proven`: `present` is known to be in force.
 */
bool pg_rule_needs_proof(const struct pg_rule *present, bool proven, const struct pg_rule *wanted);

/* The physical slot of `node`, which lets its standby be connected, and counted, only once. */
void pg_slot_name(const char *node, char name[DB_NODE_BYTES]);

/* The backup's application_name and slot. No node can have either, even one called "archive": its name has no
 * space, and its slot's name is shorter or ends in a hash. */
#define PG_BACKUP_NAME "mha4rdb backup"
#define PG_BACKUP_SLOT "mha4rdb_archive_keeps_the_wal_that_is_not_backed_up_yet"
#define PG_SECOND_BACKUP_SLOT PG_BACKUP_SLOT "_2"

#endif
