/* node.h - what backups ask of the local Galera server. */
#ifndef MHA_BACKUP_GALERA_NODE_H
#define MHA_BACKUP_GALERA_NODE_H

#include "backup/galera/sieve.h"
#include "db/mysql/query.h"

struct backup_node {
    const struct db_settings *database;
    struct query sql;
    struct sieve_server server;
    uint64_t mark;  /* from Galera's UUID */
    uint64_t seqno; /* when it was opened */
};

/* ERR_REFUSED, with the lines to add: its settings do not allow backups. Close `sql` in every case. */
enum error_code backup_node_open(struct backup_node *node, const struct db_settings *database,
                                 struct error *err);
/* Commits an anchor: a row through Galera, so that every node's log has a transaction with a seqno. */
enum error_code backup_node_anchor(struct backup_node *node, struct error *err);
/* ERR_REFUSED: `number`, which was read after an anchor, is not based on Galera's seqno. */
enum error_code backup_node_check_number(struct backup_node *node, uint64_t number, struct error *err);
/* The end of its binary log. */
enum error_code backup_node_log_end(struct backup_node *node, struct log_place *out, struct error *err);

/* The beginning of a file. */
struct sieve_cursor backup_node_cursor(const char *file);
/* Feeds the sieve from its cursor. Errors as dump_read. */
enum error_code backup_node_read(const struct backup_node *node, struct sieve *sieve, struct error *err);
/* Moves `cursor` on to the last transaction before `stop`. */
enum error_code backup_node_search(const struct backup_node *node, const struct log_place *stop,
                                   struct sieve_cursor *cursor, struct error *err);

#endif
