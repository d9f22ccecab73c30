/* From a copy and the log to a data directory.
 *
 * The result has no binary log, so it suits a server with any log_bin. MySQL keeps its position in a table. MariaDB
 * reads its own from BINLOG.state when it finds no log. */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <fts.h>
#include <inttypes.h>
#include <mysqld_error.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "backup/base/printable.h"
#include "backup/base/task.h"
#include "backup/mysql/copy.h"
#include "backup/mysql/coverage.h"
#include "backup/mysql/numbers.h"
#include "backup/mysql/replay.h"
#include "backup/restore/unpack.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/shell.h"
#include "db/mysql/connection.h"

#define NO_HISTORY_FILE "mha4rdb.no-history" /* mha4rdb-galera(8) */
#define OPTION_FILE "restored.cnf"
#define SOCKET_FILE "restored.sock"

/* Patterns for paths in the directory. One that ends with a slash is a folder with all that is in it; the others
 * match only files, so that they cannot hit a database. */
static const char *const links[] = {"*/*.isl", NULL};
static const char *const leftovers[] = {SCRATCH_FOLDER "/", "#clone/",  "xtrabackup_*", "mariadb_backup_*",
                                        "backup-my.cnf",    "auto.cnf", "*.info",       NULL};

static bool matches_pattern(const char *const *patterns, const char *path, bool folder)
{
    for (; *patterns; patterns++) {
        size_t stem = strlen(*patterns) - 1;

        if ((*patterns)[stem] == '/' ? strcspn(path, "/") == stem && strncmp(path, *patterns, stem) == 0
                                     : !folder && fnmatch(*patterns, path, FNM_PATHNAME) == 0)
            return true;
    }
    return false;
}

static enum error_code remove_matching(const struct scratch *scratch, const char *const *patterns,
                                       unsigned *count, struct error *err)
{
    char root[PATH_MAX];
    int length = snprintf(root, sizeof root, "%s/.", scratch->order->directory);
    FTS *walk = fts_open((char *[]){root, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    FTSENT *entry;
    enum error_code code = ERR_OK;

    *count = 0;
    if (!walk)
        return error_set(err, ERR_IO, "%s: %s", root, strerror(errno));
    while (code == ERR_OK && (entry = fts_read(walk))) {
        if (entry->fts_level == 0 || entry->fts_info == FTS_DP ||
            !matches_pattern(patterns, entry->fts_path + length + 1, entry->fts_info == FTS_D))
            continue;
        fts_set(walk, entry, FTS_SKIP);
        if (!file_remove_tree(entry->fts_path))
            code = error_set(err, ERR_IO, "cannot remove %s: %s", entry->fts_path, strerror(errno));
        ++*count;
    }
    fts_close(walk);
    return code;
}

static enum error_code unpack_stream(const struct scratch *scratch, struct feed *feed, struct error *err)
{
    const char *directory = scratch->order->directory;
    char program[PATH_MAX];
    const char *mbstream[] = {program, "-x", "-C", directory, NULL};
    /* -i: it reads to the very end, so that the feed can tell whether the stream was whole. */
    const char *tar[] = {
        "tar",          "-xiBf", "-",       "-b", "256", "--no-same-owner", "--no-overwrite-dir",
        "--no-unquote", "-C",    directory, NULL};
    struct run tool = {0};
    struct error why;
    int ends[2] = {-1, -1};
    enum error_code code = scratch->mariadb ? scratch_find(scratch, "mbstream", program, err) : ERR_OK;

    task_phase("unpacking the copy", scratch->order->manifest->streams[0].bytes);
    if (code == ERR_OK)
        code = tool_pipe(ends, err);
    if (code == ERR_OK)
        code = tool_start(&tool,
                          &(struct run_order){.argv = scratch->mariadb ? mbstream : tar, .in = ends[0]}, err);
    io_close(&ends[0]);
    if (code == ERR_OK) {
        bool tool_matters;

        code = feed_stream(feed, 0, ends[1], err);
        /* A tool that has stopped reading is the cause of the feed's error. */
        tool_matters = code == ERR_OK || poll(&(struct pollfd){.fd = ends[1]}, 1, 0) > 0;
        io_close(&ends[1]);
        if (tool_matters && scratch_finish_tool(scratch, &tool, &why) != ERR_OK) {
            *err = why;
            code = why.code;
        }
    }
    io_close(&ends[1]);
    run_stop(&tool);
    return code;
}

/* NAME.isl leads to the live server's file of a table with DATA DIRECTORY. Without it, InnoDB uses the copied file
 * beside it. mariadb-backup reads only the copy's backup-my.cnf, whose paths are overridden. */
static enum error_code prepare_copy(const struct scratch *scratch, struct text *advice, struct error *err)
{
    char program[PATH_MAX], target[PATH_MAX + 16], memory[48], files[PATH_MAX];
    const char *argv[] = {program, "--prepare", target, memory, files, "--innodb-undo-directory=.", NULL};
    struct words detail = {0};
    const char *system = words_read(&detail, scratch->order->manifest->detail)
                             ? words_find(&detail, "innodb_data_file_path")
                             : NULL;
    struct run tool;
    unsigned outside;
    enum error_code code = remove_matching(scratch, links, &outside, err);

    task_phase("preparing the copy", 0);
    if (outside)
        text_add(advice, "Tables that had a DATA DIRECTORY are now inside the data directory.\n");
    snprintf(target, sizeof target, "--target-dir=%s", scratch->order->directory);
    snprintf(memory, sizeof memory, "--use-memory=%" PRIu64 "M", scratch->memory_mb);
    snprintf(files, sizeof files, "--innodb-data-file-path=%s", system ? system : "ibdata1:12M:autoextend");
    words_free(&detail);
    if (code == ERR_OK)
        code = scratch_find(scratch, "mariadb-backup", program, err);
    if (code == ERR_OK)
        code = tool_start(&tool, &(struct run_order){.argv = argv}, err);
    return code == ERR_OK ? scratch_finish_tool(scratch, &tool, err) : code;
}

static enum error_code delete_rows(struct query *sql, const char *rows, struct error *err)
{
    enum error_code code = query_run(sql, err, "DELETE FROM %s", rows);

    return sql->last_errno == ER_NO_SUCH_TABLE || sql->last_errno == ER_BAD_DB_ERROR ? ERR_OK : code;
}

/* The target may lie after somebody dropped the table. */
static enum error_code set_new_mark(struct query *sql, struct error *err)
{
    TRY(query_run(sql, err, "CREATE DATABASE IF NOT EXISTS mha4rdb"));
    TRY(query_run(sql, err, "%s", dialect_text(STATEMENT_CREATE_PROBE, connection_server(sql->mysql))));
    return query_run(sql, err, "REPLACE INTO mha4rdb.probe (id, written_us) VALUES (2, %" PRIu64 ")",
                     clock_wall_us());
}

/* Row 3 of `probe`, and `unchanged`, describe the donor's own binary log. */
static enum error_code reset_records(struct scratch *scratch, struct error *err)
{
    TRY(delete_rows(&scratch->sql, "mha4rdb.probe WHERE id = 3", err));
    TRY(delete_rows(&scratch->sql, "mha4rdb.unchanged", err));
    if (scratch->order->as_replica)
        return ERR_OK;
    TRY(delete_rows(&scratch->sql, "mha4rdb.epoch", err));
    return set_new_mark(&scratch->sql, err);
}

/* SET PASSWORD keeps the account's plugin. If that plugin or a rule against reuse refuses, the restore goes on,
 * since the password has probably not changed. */
static enum error_code set_password(struct query *sql, const char *account, const char *password,
                                    struct text *advice, struct error *err)
{
    char quoted[2 * DB_TEXT_BYTES + 3];
    enum error_code code;

    if (!password[0] || !query_quote(sql, password, quoted, sizeof quoted))
        return ERR_OK;
    code =
        query_run(sql, err, sql->mariadb ? "SET PASSWORD FOR %s = PASSWORD(%s)" : "SET PASSWORD FOR %s = %s",
                  account, quoted);
    if (code != ERR_REFUSED)
        return code;
    text_add(advice, "%s keeps the password that it had at the target (%s).\n", account, err->text);
    return ERR_OK;
}

static enum error_code set_passwords(struct scratch *scratch, struct text *advice, struct error *err)
{
    enum { USER, ACCOUNT, IS_LOCAL, REPLICATES };
    const struct db_settings *ours = &scratch->order->settings->database;
    char node[DB_NODE_BYTES];
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = query_ask(&scratch->sql, false, &result, err,
                                     "SELECT User, CONCAT(QUOTE(User), '@', QUOTE(Host)), "
                                     "'localhost' LIKE Host, Repl_slave_priv FROM mysql.user");

    while (code == ERR_OK && (row = mysql_fetch_row(result))) {
        if (strcmp(row[USER], ours->user) == 0 && row[IS_LOCAL][0] == '1')
            code = set_password(&scratch->sql, row[ACCOUNT], ours->password, advice, err);
        else if (strcmp(row[USER], ours->replication_user) == 0 ||
                 (db_replication_node(ours, row[USER], node, sizeof node) && row[REPLICATES] &&
                  row[REPLICATES][0] == 'Y'))
            code = set_password(&scratch->sql, row[ACCOUNT], ours->replication_password, advice, err);
    }
    mysql_free_result(result);
    return code;
}

static enum error_code set_numbers(struct scratch *scratch, struct error *err)
{
    const struct restore_order *order = scratch->order;
    struct position state = order->until;
    struct text text = {0};
    enum error_code code;

    if (!order->as_replica && !numbers_jump(&state, order->ends, order->end_count))
        return error_set(err, ERR_REFUSED,
                         "the GTIDs cannot be moved on: there are too many domains and servers, or the "
                         "numbers are too high");
    numbers_write_state(&state, &text);
    code = scratch_write(scratch, COPY_STATE_FILE, &text, err);
    text_free(&text);
    return code == ERR_OK ? replay_set_applied(scratch, &state, err) : code;
}

/* The agent first logs in when all of Galera's old servers have been stopped. */
static enum error_code check_agent_account(struct scratch *scratch, struct error *err)
{
    const char *user = scratch->order->settings->database.user;
    char quoted[2 * DB_TEXT_BYTES + 3] = "", found[8];

    query_quote(&scratch->sql, user, quoted, sizeof quoted);
    TRY(query_text(&scratch->sql, found, sizeof found, err,
                   "SELECT 1 FROM mysql.global_priv WHERE User = %s AND 'localhost' LIKE Host AND "
                   "NOT JSON_CONTAINS(Priv, '{\"account_locked\": true}')",
                   quoted));
    return found[0]
               ? ERR_OK
               : error_set(err, ERR_REFUSED,
                           "the agent's account %s is missing or locked at the target; choose another target",
                           user);
}

/* InnoDB keeps the copy's seqno, which the replay has made wrong, and no statement removes it. */
static enum error_code forget_galera(struct scratch *scratch, struct error *err)
{
    static const char *const tables[] = {"mysql.wsrep_cluster", "mysql.wsrep_cluster_members",
                                         "mysql.wsrep_streaming_log"};

    if (restore_sets_passwords(scratch->order))
        TRY(check_agent_account(scratch, err));
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++)
        TRY(delete_rows(&scratch->sql, tables[i], err));
    TRY(query_run(&scratch->sql, err, "SET GLOBAL gtid_slave_pos = ''"));
    return scratch_write(scratch, NO_HISTORY_FILE, &(struct text){0}, err);
}

static enum error_code advise_on_xa(struct scratch *scratch, struct text *advice, struct error *err)
{
    MYSQL_RES *result;
    enum error_code code = query_ask(&scratch->sql, false, &result, err, "XA RECOVER");

    if (code == ERR_OK && mysql_num_rows(result))
        text_add(advice,
                 "XA transactions still prepared at the target: %llu. They hold their locks until XA COMMIT "
                 "or XA ROLLBACK; XA RECOVER lists them.\n",
                 (unsigned long long)mysql_num_rows(result));
    mysql_free_result(result);
    return code;
}

#define NAMES(schema, name) \
    "SELECT GROUP_CONCAT(" schema ", '.', " name " SEPARATOR ', ') FROM information_schema."

/* What the result has otherwise than the original had it at the target. */
static enum error_code advise_on_differences(struct scratch *scratch, struct text *advice, struct error *err)
{
    static const struct {
        const char *names, *words;
    } differences[] = {
        {NAMES("TABLE_SCHEMA", "TABLE_NAME") "TABLES WHERE " COPY_OF_USERS " AND ENGINE = 'MEMORY'",
         "These MEMORY tables are empty"},
        {NAMES("EVENT_SCHEMA", "EVENT_NAME") "EVENTS WHERE STATUS LIKE '%SIDE_DISABLED'",
         "These events are disabled, as on a replica, until you run ALTER EVENT ... ENABLE"},
    };
    enum error_code code = query_run(&scratch->sql, err, "SET NAMES utf8mb4, group_concat_max_len = 8192");

    for (size_t i = 0; code == ERR_OK && i < sizeof differences / sizeof differences[0]; i++) {
        char names[4096] = "";

        code = query_text(&scratch->sql, names, sizeof names, err, "%s", differences[i].names);
        printable_make(names);
        if (names[0])
            text_add(advice, "%s: %s.\n", differences[i].words, names);
    }
    return code;
}

/* `word` is quoted for a shell. */
static void add_word(struct text *text, const char *before, const char *word, const char *after)
{
    shell_add_word(text, before, word);
    text_add(text, "%s", after);
}

static enum error_code advise_on_start(struct scratch *scratch, struct text *advice, struct error *err)
{
    const char *directory = scratch->order->directory, *client = scratch->mariadb ? "mariadb" : "mysql";
    const struct passwd *user = getpwuid(geteuid());

    text_add(&scratch->options,
             "socket=" SOCKET_FILE "\npid_file=restored.pid\nlog_error=./restored.err\ntmpdir=.\n");
    add_word(advice, "Start a server on it, without a network:\n  env -C ", directory, "");
    add_word(advice, " ", scratch->program, "");
    add_word(advice, " --defaults-file=", directory, "/" OPTION_FILE);
    add_word(advice, " --datadir=", directory, "");
    if (user)
        add_word(advice, " --user=", user->pw_name, "");
    text_add(advice, " &\nConnect with an account of the original server, and stop it with SHUTDOWN:\n  ");
    if (strlen(directory) + sizeof "/" SOCKET_FILE <= sizeof(struct sockaddr_un){0}.sun_path) {
        text_add(advice, "%s --protocol=socket", client);
        add_word(advice, " --socket=", directory, "/" SOCKET_FILE "\n");
    } else {
        add_word(advice, "cd ", directory, " && ");
        text_add(advice, "%s --protocol=socket --socket=" SOCKET_FILE "\n", client);
    }
    return scratch_write(scratch, OPTION_FILE, &scratch->options, err);
}

enum error_code copy_finish_restore(struct scratch *scratch, struct text *advice, struct error *err)
{
    unsigned removed;
    enum error_code code = reset_records(scratch, err);

    task_phase("writing the data to disk", 0);
    if (code == ERR_OK && restore_sets_passwords(scratch->order))
        code = set_passwords(scratch, advice, err);
    if (code == ERR_OK && scratch->mariadb)
        code = (scratch->order->settings->database.kind->galera ? forget_galera : set_numbers)(scratch, err);
    if (code == ERR_OK)
        code = advise_on_xa(scratch, advice, err);
    if (code == ERR_OK)
        code = advise_on_differences(scratch, advice, err);
    if (code == ERR_OK)
        code = scratch_stop(scratch, err);
    if (code == ERR_OK)
        code = remove_matching(scratch, leftovers, &removed, err);
    if (code == ERR_OK && !scratch->order->in_place)
        code = advise_on_start(scratch, advice, err);
    if (code == ERR_OK && !scratch->order->trial && syncfs(scratch->directory) != 0)
        code = error_set(err, ERR_IO, "cannot sync %s: %s", scratch->order->directory, strerror(errno));
    return code;
}

static enum error_code check_trial(const struct scratch *scratch, struct error *err)
{
    const char *engine = coverage_find_remote_engine(scratch->order->manifest);

    if (engine)
        return error_set(err, ERR_REFUSED, "a replay would write to other servers through the %s tables",
                         engine);
    return scratch_check_access(scratch, err);
}

static enum error_code build_directory(struct scratch *scratch, struct feed *feed, struct text *advice,
                                       struct error *err)
{
    TRY(scratch->order->manifest->layer_count
            ? unpack_blocks(scratch->order, &(struct unpack_places){0}, feed, err)
            : unpack_stream(scratch, feed, err));
    if (scratch->mariadb)
        TRY(prepare_copy(scratch, advice, err));
    TRY(scratch_start(scratch, err));
    TRY(replay_log(scratch, feed, err));
    return copy_finish_restore(scratch, advice, err);
}

static enum error_code restore_copy(const struct restore_order *order, bool mariadb, struct feed *feed,
                                    struct text *advice, struct error *err)
{
    struct scratch scratch;
    enum error_code code = scratch_open(&scratch, order, mariadb, err);

    if (code == ERR_OK)
        code = order->only_check ? check_trial(&scratch, err) : build_directory(&scratch, feed, advice, err);
    scratch_close(&scratch);
    return code;
}

enum error_code copy_restore_mariadb(const struct restore_order *order, struct feed *feed,
                                     struct text *advice, struct error *err)
{
    return restore_copy(order, true, feed, advice, err);
}

static enum error_code move_entries_up(const char *path, struct error *err)
{
    DIR *folder = opendir(path);
    const struct dirent *entry;
    bool moved = folder != NULL;

    while (moved && (entry = readdir(folder))) {
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            moved =
                renameat(dirfd(folder), entry->d_name, dirfd(folder), SPRINTF("../%s", entry->d_name)) == 0;
    }
    moved = moved && rmdir(path) == 0 && file_sync_folder_of(path);
    if (!moved)
        error_set(err, ERR_IO, "cannot move the files out of %s: %s", path, strerror(errno));
    if (folder)
        closedir(folder);
    return moved ? ERR_OK : ERR_IO;
}

/* InnoDB looks for no tablespaces in a directory whose name begins with a dot, as the staged one's does. */
enum error_code copy_restore_mysql(const struct restore_order *order, struct feed *feed, struct text *advice,
                                   struct error *err)
{
    struct restore_order below = *order;
    char path[PATH_MAX];

    if (!order->in_place)
        return restore_copy(order, false, feed, advice, err);
    snprintf(path, sizeof path, "%s/mha4rdb-data", order->directory);
    below.directory = path;
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return error_set(err, ERR_IO, "%s cannot be created: %s", path, strerror(errno));
    TRY(restore_copy(&below, false, feed, advice, err));
    return move_entries_up(path, err);
}
