/* rebuild_settings.h - what the agent and mha4rdb-rebuild both read of agent.conf. */
#ifndef MHA_DB_REBUILD_SETTINGS_H
#define MHA_DB_REBUILD_SETTINGS_H

#include "common/base/data_dir.h"
#include "db/settings.h"

/* The "rebuild" group of agent.conf. */
struct rebuild_settings {
    char donate[DB_COMMAND_BYTES]; /* MariaDB: writes a backup stream to standard output; else "" */
    /* MariaDB: replaces the stopped server's files by the stream on standard input. PostgreSQL: does all that
     * needs the server's own user. */
    char receive[DB_COMMAND_BYTES];
    /* The program that reads a binary log; "": mysqlbinlog or, of MariaDB, mariadb-binlog, on the path. */
    char mysqlbinlog[DB_PATH_BYTES];
    char binlog_dir[DB_PATH_BYTES]; /* MySQL: where its log can be read without that program; or "" */
    unsigned port;                  /* the donor listens there */
    unsigned rate_mb;               /* MB a second at most; 0: no limit */
    unsigned timeout_s;             /* without any progress */
};

extern const struct setting rebuild_setting_rows[];
/* The row of the group, for a record that has a struct rebuild_settings at `where`. */
#define REBUILD_SETTINGS(where)                                                                             \
    {                                                                                                       \
        "rebuild", SETTING_GROUP, .offset = (where), .flags = SETTING_IMPLIED, .rows = rebuild_setting_rows \
    }

/* Whether MySQL's log is read from binlog_dir: that is accessible, and mysqlbinlog is not installed. */
bool rebuild_reads_log_files(const struct rebuild_settings *settings);

#endif
