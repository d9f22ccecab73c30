/* MariaDB's and MySQL's part in a rebuild from a backup (rebuild/restored.h). */
#include "rebuild/mysql/rebuild.h"
#include "rebuild/server.h"

/* Without a name BINLOG_GTID_POS reads the oldest file, and it needs no privilege. */
static enum error_code read_purged(struct query *primary, struct position *out, struct error *err)
{
    char text[QUERY_TEXT_BYTES];

    TRY(query_text(primary, text, sizeof text, err, "SELECT %s",
                   primary->mariadb ? "COALESCE(BINLOG_GTID_POS('', 4), 'unknown')"
                                    : "@@global.gtid_purged"));
    if (!position_parse(text, out))
        return error_set(err, ERR_IO, "cannot tell where the primary's binary log begins: %.200s", text);
    return ERR_OK;
}

/* The operator has named the directory if the server was down. */
static enum error_code check_directory(struct receive *receive, struct error *err)
{
    char runs_in[DB_PATH_BYTES];
    struct error why;

    TRY(query_text(receive->own, runs_in, sizeof runs_in, err, "SELECT @@global.datadir"));
    if (server_check_directory(runs_in, receive->restored.directory, &why) == ERR_OK)
        return ERR_OK;
    return error_set(err, why.code, "%s; run the command again without --datadir", why.text);
}

enum error_code from_backup_check(struct receive *receive, struct query *primary, const struct position *now,
                                  struct error *err)
{
    struct position needed;

    TRY(read_purged(primary, &needed, err));
    if (!position_contains(&receive->restored.position, &needed))
        return error_set(err, ERR_REFUSED,
                         "the primary's binary log no longer reaches back to the end of the backup; see "
                         "mhactl status, or rebuild from a donor");
    if (!query_is_connected(receive->own))
        return ERR_OK;
    TRY(check_directory(receive, err));
    TRY(compare_own_part(receive, now, &needed, err));
    if (!position_contains(&receive->restored.position, &needed))
        return error_set(err, ERR_REFUSED,
                         "the backup lacks some of what this server wrote as the primary, which replication "
                         "would skip; try again when the archive has caught up");
    return ERR_OK;
}

/* If the place of its logs was not known, the server has not found the restored state, and may have found old logs.
 * query_position would not show those that end too early, and replicas would skip the hole. gtid_slave_pos is
 * in a table, so it gives old data away where the agent may not look at the directories. */
static enum error_code set_state(struct query *own, const struct position *position, struct error *err)
{
    char text[QUERY_TEXT_BYTES];
    struct position applied;

    TRY(query_text(own, text, sizeof text, err, "SELECT @@global.gtid_slave_pos"));
    if (!position_parse(text, &applied) || !position_is_level(&applied, position))
        return error_set(
            err, ERR_IO,
            "the server did not start on the restored data, as happens if --datadir names another "
            "directory, so it will be rebuilt from a donor; see mhactl status");
    return query_settle_binlog(own, position, err);
}

enum error_code from_backup_start(struct receive *receive, struct error *err)
{
    struct query *own = receive->own;
    struct position now;
    enum error_code code;

    rebuild_run_phase(receive->run, "starting");
    code = server_start(receive->run, own, err);
    if (code == ERR_REFUSED)
        return error_prefix(err,
                            "the server has the accounts and passwords of the backup, and refuses the agent");
    if (code == ERR_OK)
        code = query_run(own, err, "SET GLOBAL %s = 1", own->mariadb ? "read_only" : "super_read_only");
    if (code == ERR_OK)
        code = check_directory(receive, err);
    if (code == ERR_OK)
        code = replica_forget_source(own, err);
    if (code == ERR_OK)
        code = query_position(own, &now, err);
    if (code != ERR_OK)
        return code;
    if (own->mariadb && now.count > 0)
        return set_state(own, &receive->restored.position, err);
    if (!position_contains(&now, &receive->restored.position))
        return error_set(err, ERR_IO, "the server is not at the backup's position; see its log");
    if (!position_contains(&receive->restored.position, &now))
        return error_set(
            err, ERR_IO,
            "the server claims transactions that the backup lacks, as it does if it finds its old "
            "binary logs, so it will be rebuilt from a donor; see mhactl status");
    return ERR_OK;
}
