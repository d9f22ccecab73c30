#include "backup/mysql/scratch.h"

#include <errmsg.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/base/spare_memory.h"
#include "backup/base/task.h"
#include "backup/mysql/needs.h"
#include "backup/mysql/numbers.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/private.h"
#include "common/base/program_path.h"
#include "common/base/quote.h"
#include "db/mysql/connection.h"
#include "db/space.h"

#define OPTIONS SCRATCH_FOLDER "/my.cnf"
#define SOCKET SCRATCH_FOLDER "/socket"
#define INIT SCRATCH_FOLDER "/init.sql"
#define PROBE "probe.cnf"
#define USER "mha4rdb-restore"
#define TRIAL_MAX_MB 1024
#define CONNECT_US 20000u
#define ALIVE_US 500000u

static const char safe_both[] =
    "[mysqld]\nskip_networking\nskip_log_bin\nevent_scheduler=OFF\nmax_allowed_packet=1G\n";
static const char safe_mariadb[] = "skip_slave_start\nskip_symbolic_links\n";
static const char safe_mysql[] =
    "skip_replica_start\nloose_mysqlx=OFF\ngtid_mode=ON\nenforce_gtid_consistency=ON\n"
    "persisted_globals_load=OFF\nsecure_file_priv=NULL\n";

/* A failed restore starts again, so nothing has to survive a crash. Paths are relative because a socket's must be
 * short, and tmpdir is split at colons.
 *
 * A DATA DIRECTORY in the log names the live server's files. MySQL's applier ignores it under NO_DIR_IN_CREATE, and
 * MariaDB's, which that mode would stop, under skip_symbolic_links.
 *
 * It has an account instead of skip_grant_tables, which would leave out events, loadable functions and installed
 * plugins. Of those, the ones that judge passwords lack their settings here, and the log is past their judgement.
 * A server drops expired events as it starts, before the log does: that is error 1539. */
static const char replay_both[] =
    "socket=" SOCKET "\npid_file=" SCRATCH_FOLDER "/pid\n"
    "relay_log=" SCRATCH_RELAY "\ntmpdir=./" SCRATCH_FOLDER "\n"
    "sql_mode=\nperformance_schema=OFF\nwait_timeout=31536000\nmax_heap_table_size=1024G\n"
    "innodb_flush_log_at_trx_commit=0\ninnodb_doublewrite=0\ninnodb_io_capacity=10000\ninnodb_io_capacity_"
    "max=20000\n"
    "innodb_buffer_pool_load_at_startup=OFF\ninnodb_buffer_pool_dump_at_shutdown=OFF\n";
static const char replay_mariadb[] =
    "slave_parallel_mode=optimistic\nslave_parallel_max_queued=4M\nlog_warnings=1\nslave_skip_errors=1539\n"
    "loose_simple_password_check=OFF\nloose_cracklib_password_check=OFF\nloose_password_reuse_check=OFF\n"
    "ignore_db_dirs=" SCRATCH_FOLDER "\n"
    "master_info_file=" SCRATCH_FOLDER "/master.info\nrelay_log_info_file=" SCRATCH_FOLDER "/relay.info\n";
static const char replay_mysql[] =
    "sql_mode=NO_DIR_IN_CREATE\nreplica_preserve_commit_order=OFF\nreplica_checkpoint_group=8192\n"
    "replica_skip_errors=1539\nloose_validate_password=OFF\nsecure_file_priv=" SCRATCH_FOLDER "\n"
    "replica_transaction_retries=100\ninnodb_log_writer_threads=OFF\nlog_error_verbosity=1\n"
    "auto_generate_certs=OFF\ntls_version=\nloose_sha256_password_auto_generate_rsa_keys=OFF\n"
    "caching_sha2_password_auto_generate_rsa_keys=OFF\n";

enum error_code scratch_find(const struct scratch *scratch, const char *name, char path[PATH_MAX],
                             struct error *err)
{
    const char *folder = scratch->order->settings->server_programs;

    if ((folder[0] && program_path_find(folder, name, path)) || program_path_find(NULL, name, path) ||
        program_path_find(PROGRAM_PATH_SERVICES ":/usr/libexec", name, path))
        return ERR_OK;
    return error_set(
        err, ERR_IO,
        "%s is not installed; install %s, or name its folder with server_programs in backup.conf", name,
        scratch->mariadb ? "mariadb-server and mariadb-backup" : "MySQL's server");
}

static enum error_code check_version(const struct scratch *scratch, struct error *err)
{
    const char *argv[] = {scratch->program, "--no-defaults", "--version", NULL};
    char printed[PATH_MAX + 256] = "";
    int out = io_memory_file("version", "");
    enum error_code code = tool_run(&(struct run_order){.argv = argv, .out = out}, TASK_FOR_EVER, err);

    if (code == ERR_OK && pread(out, printed, sizeof printed - 1, 0) < 0)
        code = error_set(err, ERR_IO, "cannot read the version of %s: %s", scratch->program, strerror(errno));
    io_close(&out);
    return code == ERR_OK ? needs_check_version(scratch->order->manifest->server_version, scratch->mariadb,
                                                scratch->program, printed, err)
                          : code;
}

enum error_code scratch_open(struct scratch *scratch, const struct restore_order *order, bool mariadb,
                             struct error *err)
{
    uint64_t wanted_mb = (order->manifest->streams[0].bytes + 2 * order->log_bytes) >> 20,
             spare_mb = spare_memory_mb() / 3; /* the host's own server may be running */
    char found[PATH_MAX];

    if (order->trial)
        spare_mb = MIN(spare_mb, TRIAL_MAX_MB);
    *scratch = (struct scratch){.order = order,
                                .mariadb = mariadb,
                                .memory_mb = MAX(128, MIN(wanted_mb, spare_mb)),
                                .directory = open(order->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                                .sql = {.mariadb = mariadb, .who = "the restoring server"}};
    if (scratch->directory < 0 || fchdir(scratch->directory) != 0)
        return error_set(err, ERR_IO, "%s: %s", order->directory, strerror(errno));
    if (!mariadb && basename(order->directory)[0] == '.')
        return error_set(err, ERR_REFUSED,
                         "MySQL cannot use %s, because its name begins with a dot; choose another",
                         order->directory);
    spare_memory_yield();
    text_add(&scratch->options, "%s%s", safe_both, mariadb ? safe_mariadb : safe_mysql);
    TRY(needs_write_options(order->manifest->detail, &scratch->options, err));
    if (scratch->options.failed)
        return error_set(err, ERR_NO_MEMORY, "no memory for the server's options");
    TRY(scratch_find(scratch, mariadb ? "mariadbd" : "mysqld", found, err));
    if (!realpath(found, scratch->program)) /* MySQL finds its plugins by its own path */
        return error_set(err, ERR_IO, "%s: %s", found, strerror(errno));
    return check_version(scratch, err);
}

void scratch_close(struct scratch *scratch)
{
    run_stop(&scratch->server);
    query_close(&scratch->sql);
    text_free(&scratch->options);
    io_close(&scratch->directory);
}

enum error_code scratch_write(const struct scratch *scratch, const char *name, const struct text *text,
                              struct error *err)
{
    int fd = openat(scratch->directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
    enum error_code code = fd < 0 || text->failed
                               ? error_set(err, ERR_IO, "%s", strerror(fd < 0 ? errno : ENOMEM))
                               : task_write(fd, text->data, text->size, err);

    io_close(&fd);
    return code == ERR_OK ? code : error_prefix(err, "%s/%s", scratch->order->directory, name);
}

enum error_code scratch_check_access(const struct scratch *scratch, struct error *err)
{
    const char *argv[] = {scratch->program, SPRINTF("--defaults-file=%s/" PROBE, scratch->order->directory),
                          "--version", NULL};

    TRY(scratch_write(scratch, PROBE, &(struct text){0}, err));
    if (tool_run(&(struct run_order){.argv = argv}, TASK_FOR_EVER, err) == ERR_OK)
        return ERR_OK;
    return error_prefix(err, "the server may not use %s", scratch->order->directory);
}

/* A server waits for room for ever. */
static enum error_code check_room(const struct scratch *scratch, struct error *err)
{
    if (space_in(scratch->order->directory) != SPACE_FULL)
        return ERR_OK;
    return error_set(err, ERR_IO, "no space is left in %s; make room, or restore elsewhere",
                     scratch->order->directory);
}

void scratch_find_messages(const struct run *tool, const char *mark, char *out, size_t size)
{
    char line[1024];
    ssize_t got;

    for (off_t at = 0; (got = pread(tool->kept, line, sizeof line - 1, at)) > 0;
         at += (off_t)strlen(line) + 1) {
        const char *found;

        line[got] = '\0';
        line[strcspn(line, "\n")] = '\0';
        if ((found = strstr(line, mark)))
            text_append(out, size, " %s", found);
    }
}

static enum error_code wait_for_end(const struct scratch *scratch, const struct run *tool, struct error *err)
{
    enum error_code code;

    while ((code = task_wait(tool->child.pidfd, POLLIN, clock_now_us() + ALIVE_US, err)) == ERR_TIMEOUT &&
           (code = check_room(scratch, err)) == ERR_OK)
        task_advance(0);
    return code;
}

enum error_code scratch_finish_tool(const struct scratch *scratch, struct run *tool, struct error *err)
{
    char errors[ERROR_TEXT_BYTES] = "", own[sizeof tool->name + 8];
    enum error_code code = wait_for_end(scratch, tool, err);

    if (code != ERR_OK) {
        run_stop(tool);
        return code;
    }
    snprintf(own, sizeof own, "%s: Can't", tool->name); /* before its log is set up */
    scratch_find_messages(tool, own, errors, sizeof errors);
    scratch_find_messages(tool, "[ERROR]", errors, sizeof errors);
    code = tool_finish(tool, TASK_FOR_EVER, err);
    if (code == ERR_IO && check_room(scratch, err) == ERR_OK && errors[0])
        error_set(err, code, "%s failed: %s", tool->name, PRIVATE_LOG(errors + 1));
    return code;
}

static enum error_code write_options(const struct scratch *scratch, struct error *err)
{
    long processors = sysconf(_SC_NPROCESSORS_ONLN);
    struct text text = {0};
    enum error_code code;

    text_add(&text, "%s%s%s", scratch->options.data, replay_both,
             scratch->mariadb ? replay_mariadb : replay_mysql);
    text_add(&text, "server_id=%" PRIu32 "\ninnodb_buffer_pool_size=%" PRIu64 "M\n",
             numbers_unused_server(&scratch->order->until), scratch->memory_mb);
    text_add(&text, "%s=%ld\n", scratch->mariadb ? "slave_parallel_threads" : "replica_parallel_workers",
             MAX(4, MIN(processors, 16)));
    /* At least the default, which the next server then need not change. */
    text_add(&text, "%s=%" PRIu64 "M\n",
             scratch->mariadb ? "innodb_log_file_size" : "loose_innodb_redo_log_capacity",
             MAX(scratch->mariadb ? 96u : 100u, MIN((scratch->order->log_bytes >> 20) / 4, 1024)));
    if (scratch->use != SCRATCH_REPLAYS)
        text_add(&text, "innodb_flush_log_at_trx_commit=1\ninnodb_doublewrite=1\n");
    if (scratch->use == SCRATCH_READS)
        text_add(&text, "innodb_read_only=ON\n");
    code = scratch_write(scratch, OPTIONS, &text, err);
    text_free(&text);
    return code;
}

/* The password has all that a validating component asks for. */
static enum error_code write_account(struct scratch *scratch, struct error *err)
{
    struct text text = {0};
    uint64_t random[2];
    enum error_code code;

    if (getrandom(random, sizeof random, 0) != sizeof random)
        return error_set(err, ERR_IO, "getrandom: %s", strerror(errno));
    snprintf(scratch->password, sizeof scratch->password, "Aa1-%016" PRIx64 "%016" PRIx64, random[0],
             random[1]);
    text_add(&text,
             "DROP USER IF EXISTS '" USER "'@localhost;\n"
             "CREATE USER '" USER "'@localhost IDENTIFIED BY %s;\n"
             "GRANT ALL ON *.* TO '" USER "'@localhost WITH GRANT OPTION;\n",
             QUOTED(MYSQL_STRING, scratch->password));
    code = scratch_write(scratch, INIT, &text, err);
    text_free(&text);
    return code;
}

/* `options`: at most three, then NULL. */
static enum error_code launch_server(struct scratch *scratch, const char *const *options, struct error *err)
{
    const char *argv[8] = {scratch->program,
                           SPRINTF("--defaults-file=%s/" OPTIONS, scratch->order->directory),
                           SPRINTF("--datadir=%s", scratch->order->directory)};
    unsigned count = 3;

    if (geteuid() == 0)
        argv[count++] = "--user=root";
    while (*options)
        argv[count++] = *options++;
    return tool_start(&scratch->server, &(struct run_order){.argv = argv}, err);
}

/* MariaDB's copy can hold transactions that were about to commit and are in no log yet (see mariadb-receive).
 * XA transactions stay prepared. The server that does this always exits with an error. In a crashed server's
 * own files, any such transaction may have been acknowledged. 11.8 first reads mysql.gtid_slave_pos, where it
 * waits in vain for an applier's lock. */
static enum error_code roll_back_unlogged(struct scratch *scratch, struct error *err)
{
    const char *const options[] = {scratch->use == SCRATCH_RECOVERS ? "--tc-heuristic-recover=COMMIT"
                                                                    : "--tc-heuristic-recover=ROLLBACK",
                                   "--log-bin=" SCRATCH_FOLDER "/log", "--innodb-lock-wait-timeout=1", NULL};
    enum error_code code = launch_server(scratch, options, err);

    if (code == ERR_OK)
        code = wait_for_end(scratch, &scratch->server, err);
    run_stop(&scratch->server);
    return code;
}

enum error_code scratch_start(struct scratch *scratch, struct error *err)
{
    char init[PATH_MAX + 64];
    enum error_code code;

    /* Only now, because mariadb-backup removes empty folders. */
    if (mkdirat(scratch->directory, SCRATCH_FOLDER, 0700) != 0)
        return error_set(err, ERR_IO, "%s: %s", scratch->order->directory, strerror(errno));
    if (scratch->use == SCRATCH_READS) { /* it must not store an account */
        TRY(write_options(scratch, err));
        return launch_server(scratch, (const char *[]){"--skip-grant-tables", NULL}, err);
    }
    code = write_options(scratch, err);
    if (code == ERR_OK)
        code = write_account(scratch, err);
    if (code == ERR_OK && scratch->mariadb && scratch->use != SCRATCH_REVIVES)
        code = roll_back_unlogged(scratch, err);
    snprintf(init, sizeof init, "--init-file=%s/" INIT, scratch->order->directory);
    return code == ERR_OK ? launch_server(scratch, (const char *[]){init, NULL}, err) : code;
}

enum error_code scratch_pause(struct scratch *scratch, uint64_t us, struct error *err)
{
    enum error_code code = task_wait(scratch->server.child.pidfd, POLLIN, clock_now_us() + us, err);

    task_advance(0);
    if (code != ERR_OK)
        return code == ERR_TIMEOUT ? check_room(scratch, err) : code;
    if (scratch->order->trial && scratch->sql.mysql) { /* by now its log can quote rows (stop.h) */
        run_finish(&scratch->server);
        run_stop(&scratch->server);
        TRY(check_room(scratch, err));
        return error_set(err, ERR_IO, "the restoring server %s; `mhactl restore --into` shows its last words",
                         scratch->server.result.how);
    }
    TRY(scratch_finish_tool(scratch, &scratch->server, err));
    return error_set(err, ERR_IO, "the restoring server was shut down");
}

void scratch_forget_messages(const struct scratch *scratch)
{
    if (ftruncate(scratch->server.kept, 0) == 0)
        lseek(scratch->server.kept, 0, SEEK_SET);
}

enum error_code scratch_try_to_connect(struct scratch *scratch, struct error *err)
{
    MYSQL *mysql = connection_new(5, scratch->order->settings->timeout_s);
    enum error_code code = ERR_OK;

    if (!mysql)
        return error_set(err, ERR_NO_MEMORY, "no memory for a connection");
    if (mysql_real_connect(mysql, "localhost", USER, scratch->password, NULL, 0, SOCKET, 0)) {
        scratch->sql.mysql = mysql;
        scratch_forget_messages(scratch); /* as about the donor's relay log */
        return ERR_OK;
    }
    if (mysql_errno(mysql) != CR_CONNECTION_ERROR && mysql_errno(mysql) != CR_SERVER_LOST)
        code = error_set(err, ERR_IO, "%s: %s", scratch->sql.who, CONNECTION_ERROR(mysql));
    mysql_close(mysql);
    return code;
}

enum error_code scratch_connect(struct scratch *scratch, struct error *err)
{
    while (!scratch->sql.mysql) {
        TRY(scratch_pause(scratch, CONNECT_US, err));
        TRY(scratch_try_to_connect(scratch, err));
    }
    return ERR_OK;
}

enum error_code scratch_stop(struct scratch *scratch, struct error *err)
{
    if (scratch->use != SCRATCH_READS)
        TRY(query_run(&scratch->sql, err, "DROP USER IF EXISTS '" USER "'@localhost"));
    query_close(&scratch->sql);
    child_terminate(&scratch->server.child);
    return scratch_finish_tool(scratch, &scratch->server, err);
}
