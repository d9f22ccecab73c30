/* The dialects of MariaDB and MySQL. No account gets a global privilege, so read_only holds for all of them. */
#include "common/base/run.h"
#include "kube/declared/dialect.h"
#include "kube/pod/server.h"

#define LEDGER "mha4rdb.declared"
#define ACCOUNT "?{account}@'%'"
#define SAME(one, other) "CAST(" one " AS BINARY) = CAST(" other " AS BINARY)"
#define STORED "IF(@@lower_case_table_names, LOWER(d.db), d.db)"
/* GRANT takes a database as a pattern, unless MySQL has partial_revokes. */
#define PATTERN(name) "IF(@literal, " name ", REPLACE(REPLACE(" name ", '_', '\\\\_'), '%', '\\\\%'))"

/* They change with an account's password or lock, and are the same on the replicas. */
#define MARIADB_SEAL                                                                     \
    "SHA2(CONCAT_WS(',', JSON_VALUE(Priv, '$.authentication_string'), JSON_VALUE(Priv, " \
    "'$.account_locked')), "                                                             \
    "256)"
#define MYSQL_SEAL "SHA2(CONCAT(HEX(authentication_string), account_locked), 256)"

// clang-format off
#define SURVEY(seal, accounts) \
    "SELECT JSON_OBJECT('kind', kind, 'account', account, 'database', db, 'access', access, 'found', CASE kind\n" \
    "  WHEN 'account' THEN (SELECT IF(" SAME(seal, "d.seal") ", d.mark, '') FROM " accounts "\n" \
    "    WHERE " SAME("User", "d.account") " AND Host = '%')\n" \
    "  WHEN 'database' THEN (SELECT '' FROM information_schema.SCHEMATA WHERE " SAME("SCHEMA_NAME", STORED) ")\n" \
    "  ELSE (SELECT CONVERT(GROUP_CONCAT(PRIVILEGE_TYPE) USING utf8mb4) COLLATE utf8mb4_bin FROM information_schema.SCHEMA_PRIVILEGES\n" \
    "    WHERE " SAME("GRANTEE", "CONCAT('''', d.account, '''@''%''')") " AND " SAME("TABLE_SCHEMA", PATTERN(STORED)) ")\n" \
    "  END) FROM " LEDGER " d"

#define HELD \
    "SELECT JSON_OBJECT('kind', 'held', 'account', MIN(SUBSTRING(GRANTEE, 2, CHAR_LENGTH(GRANTEE) - 6)), 'database', MIN(TABLE_SCHEMA),\n" \
    "  'found', GROUP_CONCAT(PRIVILEGE_TYPE)) FROM information_schema.SCHEMA_PRIVILEGES\n" \
    "  WHERE NOT @literal AND RIGHT(GRANTEE, 4) = '@''%''' AND PRIVILEGE_TYPE <> 'USAGE' GROUP BY HEX(GRANTEE), HEX(TABLE_SCHEMA);\n"

/* Whoever calls a procedure of root's could write on a closed server, and so could root's events. A dump names root
 * itself, so it would not help to run the scripts as another account. Triggers and views need no change, because read_only
 * is tested for the statement that uses them. MySQL's super_read_only binds root too. */
#define DISOWN(table) \
    "UPDATE " table " SET definer = CONCAT(?{account}, '@%') WHERE definer LIKE 'root@%' AND db NOT IN ('mysql', 'sys');\n"

#define SET_PASSWORD(password, seal, accounts) \
    "SET PASSWORD FOR " ACCOUNT " = " password ";\n" \
    "ALTER USER " ACCOUNT " ACCOUNT UNLOCK;\n" \
    "SET @seal = (SELECT " seal " FROM " accounts " WHERE User = ?{account} AND Host = '%');\n" \
    "UPDATE " LEDGER " SET mark = ?{proof}, seal = @seal WHERE kind = 'account' AND account = ?{account};\n"

#define CHANGE(verb, preposition) \
    "SET @change = CONCAT('" verb " ', ?{privileges}, ' ON `', REPLACE(" PATTERN("?{database}") ", '`', '``'),\n" \
    "  '`.* " preposition " ', QUOTE(?{account}), '@''%''');\n" \
    "PREPARE changing FROM @change;\nEXECUTE changing;\n"

#define SESSION "SET SESSION group_concat_max_len = 4096, sql_select_limit = 18446744073709551615;\n"
#define READ "SELECT,SHOW VIEW"
#define WRITE READ ",INSERT,UPDATE,DELETE,EXECUTE,LOCK TABLES,CREATE TEMPORARY TABLES"
#define ALL WRITE ",CREATE,DROP,ALTER,INDEX,REFERENCES,CREATE VIEW,CREATE ROUTINE,ALTER ROUTINE,EVENT,TRIGGER"

#define BOTH \
    .client = ARGV("--binary-mode", "--batch", "--raw", "--skip-column-names"), \
    .script_client = ARGV("--batch"), \
    .if_ledger = \
        "SET @survey = IF(EXISTS (SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mha4rdb' AND TABLE_NAME = 'declared'),\n" \
        "  ?{survey}, 'DO 0');\n" \
        "PREPARE survey FROM @survey;\nEXECUTE survey;\n" HELD, \
    .create_ledger = \
        "CREATE DATABASE IF NOT EXISTS mha4rdb;\n" \
        "CREATE TABLE IF NOT EXISTS " LEDGER " (kind VARCHAR(16), account VARCHAR(64), db VARCHAR(64), access VARCHAR(16),\n" \
        "  mark VARCHAR(64) NOT NULL DEFAULT '', seal VARCHAR(64) NOT NULL DEFAULT '', PRIMARY KEY (kind, account, db, access))\n" \
        "  ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;\n", \
    .add_row = "INSERT IGNORE INTO " LEDGER " (kind, account, db, access) VALUES (?{kind}, ?{account}, ?{database}, ?{access});\n", \
    .remove_row = "DELETE FROM " LEDGER " WHERE kind = ?{kind} AND account = ?{account} AND db = ?{database} AND access = ?{access};\n", \
    /* Not with its real password, which MariaDB would write to the binary log; nor without one, which plugins refuse. */ \
    .create_account = "CREATE USER IF NOT EXISTS " ACCOUNT " IDENTIFIED BY ?{unknown} ACCOUNT LOCK;\n", \
    .lock_account = "ALTER USER " ACCOUNT " ACCOUNT LOCK;\n", \
    .create_database = "CREATE DATABASE IF NOT EXISTS ^{database};\n", \
    /* GRANT alone would accept a misspelt database. */ \
    .grant = "USE ^{database};\n" CHANGE("GRANT", "TO"), \
    .revoke = CHANGE("REVOKE", "FROM"), \
    .read = READ, \
    .write = WRITE, \
    .before_scripts = ""
// clang-format on

const struct dialect dialect_mariadb = {
    BOTH,
    .private_server =
        ARGV("mariadbd", SERVER_OPTIONS, BUILDING, PRIVATE_SERVER, NO_GALERA, "--autocommit=ON"),
    .session = SESSION "SET SESSION sql_mode = 'NO_AUTO_CREATE_USER', @literal = 0;\n",
    .survey = SURVEY(MARIADB_SEAL, "mysql.global_priv"),
    .set_password = SET_PASSWORD("PASSWORD(?{password})", MARIADB_SEAL, "mysql.global_priv"),
    .all = ALL ",DELETE HISTORY",
    .after_scripts = DISOWN("mysql.proc") DISOWN("mysql.event"),
    .uncounted = "test",
};

const struct dialect dialect_mysql = {
    BOTH,
    .private_server =
        ARGV("mysqld", SERVER_OPTIONS, BUILDING, PRIVATE_SERVER, "--super-read-only=OFF", "--autocommit=ON"),
    .session = SESSION "SET @literal = @@partial_revokes;\n",
    .survey = SURVEY(MYSQL_SEAL, "mysql.user"),
    .set_password = SET_PASSWORD("?{password}", MYSQL_SEAL, "mysql.user"),
    .all = ALL,
    .after_scripts = "",
};
