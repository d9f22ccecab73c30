/* dialect_rows.h - the tables behind dialect.h, and the pieces of SQL that both servers' statements share. */
#ifndef MHA_DB_MYSQL_DIALECT_ROWS_H
#define MHA_DB_MYSQL_DIALECT_ROWS_H

#include "db/mysql/dialect.h"

struct dialect_row {
    enum statement statement;
    unsigned long since; /* the first version that understands it */
    const char *text;
};
#define ANY 0 /* version */

/* Each ends with text NULL. */
extern const struct dialect_row mariadb_statements[], mysqld_statements[];

#define OPEN_ROWS                                                                                       \
    "SELECT COALESCE(MAX(trx_rows_modified), 0) FROM information_schema.INNODB_TRX WHERE trx_state <> " \
    "'ROLLING BACK'"

#define LOADED_PLUGINS \
    "SELECT PLUGIN_NAME, PLUGIN_LIBRARY FROM information_schema.PLUGINS WHERE PLUGIN_LIBRARY IS NOT NULL"

#define PLUGIN_OPTIONS                                                                                  \
    "SELECT 'plugin_load_add', COALESCE(GROUP_CONCAT(DISTINCT PLUGIN_LIBRARY ORDER BY PLUGIN_LIBRARY "  \
    "SEPARATOR ';'), ''), COUNT(*) > 0 FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE' " \
    "AND PLUGIN_LIBRARY NOT LIKE 'semisync%' AND PLUGIN_NAME NOT IN ('clone', 'rpl_semi_sync_guard')"

#define OTHER_TABLES \
    "TABLE_SCHEMA, TABLE_NAME, ENGINE FROM " DIALECT_TABLES_AT_RISK " ORDER BY ENGINE <> 'MEMORY', 1, 2"

/* By InnoDB's own books, which hold one row for each index: those of the servers would read a file of each
 * table. */
#define KEYLESS_TABLES(books)                                                                               \
    "COUNT(*), MIN(name), SUBSTRING_INDEX(GROUP_CONCAT(REPLACE(name, '/', '.') ORDER BY name SEPARATOR ', " \
    "'), ', "                                                                                               \
    "', 3) FROM (SELECT DISTINCT SUBSTRING_INDEX(SUBSTRING_INDEX(NAME, '#p#', 1), '#P#', 1) AS name FROM "  \
    "information_schema." books "TABLES WHERE TABLE_ID IN (SELECT TABLE_ID FROM information_schema." books  \
    "INDEXES WHERE NAME = 'GEN_CLUST_INDEX') AND NAME NOT LIKE 'mysql/%' AND NAME NOT LIKE 'sys/%' AND "    \
    "NAME LIKE "                                                                                            \
    "'%/%' AND NAME NOT LIKE '%/#%') t HAVING COUNT(*) > 0"

/* An account's rank: 2: it can let others write on a closed server, and logs in at the server's own
 * host; 1: from elsewhere; 0: it cannot. */
#define ADMINISTRATOR                                                                                    \
    "MAX(IF(IS_GRANTABLE = 'YES' AND PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY ADMIN', " \
    "'CONNECTION_ADMIN'), IF(SUBSTRING_INDEX(GRANTEE, '@', -1) IN ('''localhost''', '''127.0.0.1''', "   \
    "'''::1'''), 2, 1), 0))"

/* What it may pass on, in information_schema.USER_PRIVILEGES. */
#define OF_OUR_ACCOUNT \
    "GRANTEE = CONCAT('\\'', REPLACE(CURRENT_USER(), '@', '\\'@\\''), '\\'') AND IS_GRANTABLE = 'YES' AND "

/* Rows 2 and 3 of the probe's table; see worker_gtid_reset.c. */
#define PROBE_GTID_RESET_COLUMNS                                                                 \
    "COALESCE(MAX(IF(id = 2, written_us, 0)), 0), COALESCE(MAX(IF(id = 3, written_us, 0)), 0), " \
    "COUNT(*) FROM mha4rdb.probe WHERE id IN (1, 2, 3)"

#define RECORDS                                              \
    "COALESCE(MAX(epoch), 0), COALESCE(MIN(epoch) = 0, 0), " \
    "(SELECT node FROM mha4rdb.epoch ORDER BY epoch DESC LIMIT 1) FROM mha4rdb.epoch"

/* Messages in English, for some are searched for words; and no password of ours in the slow query log. */
#define SESSION_LOGGING "lc_messages = 'en_US', long_query_time = 31536000, "

#endif
