/* rebuild_settings.h - what the agent and mha4rdb-rebuild both read of agent.conf. */
#ifndef MHA_DB_REBUILD_SETTINGS_H
#define MHA_DB_REBUILD_SETTINGS_H

#include "db/settings.h"

#define AGENT_DATA_DIR "/var/lib/mha4rdb/agent" /* the default of data_dir */

/* The "rebuild" group of agent.conf. */
struct rebuild_settings {
    char donate[DB_COMMAND_BYTES]; /* MariaDB: writes a backup stream to standard output; else "" */
    /* MariaDB: replaces the stopped server's files by the stream on standard input. PostgreSQL: does all that
     * needs the server's own user. */
    char receive[DB_COMMAND_BYTES];
    /* The program that reads a binary log; "": mysqlbinlog or, of MariaDB, mariadb-binlog, on the path. */
    char mysqlbinlog[DB_PATH_BYTES];
    char binlog_dir[DB_PATH_BYTES]; /* MySQL: where its log can be read without that program; or "" */
    unsigned port;                  /* the donor listens there, 1 .. 65535, default 7421 */
    unsigned rate_mb;               /* MB a second at most, 0 .. 100000; 0, the default: no limit */
    unsigned timeout_s;             /* without any progress; 10 .. 86400, default 300 */
};

/* Problems go into `file`. Without the group, `out` has the defaults. */
void rebuild_settings_read(struct config_file *file, const config_setting_t *root,
                           struct rebuild_settings *out);

/* Whether MySQL's log is read from binlog_dir: that is accessible, and mysqlbinlog is not installed. */
bool rebuild_reads_log_files(const struct rebuild_settings *settings);

#endif
