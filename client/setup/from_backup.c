#include "client/setup/from_backup.h"

#include <limits.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/changes.h"
#include "client/setup/plan.h"
#include "client/setup/postgres/postgresql.h"
#include "common/base/io.h"
#include "common/base/note.h"
#include "db/restore_socket.h"

#define ATTEMPT_FILE "/var/lib/mha4rdb-restore"
#define UNIT_MS 900000
#define POLL_MS 20

/* What a later run needs to continue; kept from the server's stop until setup is complete. */
struct attempt {
    char unit[SETUP_NAME_BYTES];
    char datadir[SETUP_PATH_BYTES];
    char source[1024];
    bool restored;
};

static const struct field attempt_fields[] = {
    FIELD_OF_CHARS(struct attempt, unit), FIELD_OF_CHARS(struct attempt, datadir),
    FIELD_OF_CHARS(struct attempt, source), FIELD(struct attempt, restored, BOOL), FIELD_END};

enum error_code source_check_options(const struct backup_source *source, struct error *err)
{
    if (!source->from && (source->key || source->rclone_config || source->to || source->line))
        return error_set(err, ERR_INVALID, "name the backups to restore: --from REPOSITORY");
    if (source->from && !source->key)
        return error_set(err, ERR_INVALID,
                         "--from needs the key that `mhactl backup init` created: --key FILE");
    return ERR_OK;
}

/* ---- mha4rdb-backup ---- */

struct arguments {
    const char *words[20];
    unsigned count;
};

static void add_option(struct arguments *arguments, const char *name, const char *value)
{
    if (value) {
        arguments->words[arguments->count++] = name;
        arguments->words[arguments->count++] = value;
    }
}

/* By way of `mhactl backup`, which finds the program. */
static struct arguments make_arguments(const char *verb, const char *argument,
                                       const struct backup_source *source, const struct setup_spec *spec)
{
    struct arguments arguments = {{"/proc/self/exe", "backup", verb, argument}, 4};

    add_option(&arguments, "--cluster", spec->cluster);
    add_option(&arguments, "--from", source->from);
    add_option(&arguments, "--key", source->key);
    add_option(&arguments, "--rclone-config", source->rclone_config);
    add_option(&arguments, "--to", source->to);
    add_option(&arguments, "--line", source->line);
    return arguments;
}

static enum error_code start_restore(const struct arguments *arguments, int out, struct run *restore,
                                     struct error *err)
{
    const struct run_order order = {.argv = arguments->words,
                                    .out = out,
                                    .shares_session = true,
                                    .dies_with_parent = true,
                                    .outlives = true};

    fflush(NULL);
    return run_start(restore, &order, err);
}

enum error_code source_wait(struct run *restore, int timeout_ms, struct error *err)
{
    /* Ctrl-C reaches the child too, which needs time to clean up. */
    void (*before)(int) = signal(SIGINT, SIG_IGN);

    while (!run_poll(restore, timeout_ms) && timeout_ms < 0)
        continue;
    signal(SIGINT, before);
    if (restore->child.pid)
        return error_set(err, ERR_TIMEOUT, "the restore is still running");
    run_stop(restore);
    return restore->result.status == 0
               ? ERR_OK
               : error_set(err, ERR_REFUSED, "mha4rdb-backup %s", restore->result.how);
}

/* With another value MariaDB starts, but does not find tables. */
static enum error_code check_case(const struct setup_host *host, const char *plan, struct error *err)
{
    const char *needed = strstr(plan, "lower_case_table_names=");
    struct text own = {0};
    enum error_code code =
        server_ask(host, "SELECT CONCAT('lower_case_table_names=', @@lower_case_table_names);", &own, err);

    if (code == ERR_OK && needed && strncmp(needed, own.data, strcspn(own.data, "\n")) != 0)
        code = error_set(
            err, ERR_REFUSED,
            "the backup needs %.*s; put that into the server's options, and run: systemctl restart %s",
            (int)strcspn(needed, " \n"), needed, host->unit);
    text_free(&own);
    return code;
}

enum error_code source_check(const struct backup_source *source, const struct setup_spec *spec,
                             const struct setup_host *host, FILE *out, struct error *err)
{
    struct arguments arguments = make_arguments("for-setup", setup_profile(spec, host)->name, source, spec);
    struct text plan = {0};
    struct error said;
    const char *cause;
    enum error_code code;

    arguments.words[arguments.count] = "--check";
    code = run_capture(arguments.words, NULL, INT_MAX, &plan, &said);
    if (code == ERR_OK && host->server == &db_mariadb && host->runs && spec->role == SETUP_FIRST)
        code = check_case(host, plan.data, &said);
    if (code == ERR_OK && out)
        fprintf(out, "# replace the server's files with the backup\n%s\n", plan.data);
    text_free(&plan);
    if (code == ERR_OK)
        return ERR_OK;
    cause = strstr(said.text, "mhactl: ");
    cause = cause ? cause + strlen("mhactl: ") : said.text;
    return error_set(err, code, "%.*s", (int)strcspn(cause, "\n"), cause);
}

enum error_code source_start_seeding(const struct backup_source *source, const struct setup_spec *spec,
                                     const struct setup_host *host, struct run *restore, struct error *err)
{
    struct arguments arguments = make_arguments("for-join", spec->node, source, spec);
    int fd;

    if (host->server == &db_postgresql) /* its agent may be restarting it */
        add_option(&arguments, "--datadir", host->postgresql.data);
    changes_note("take the first copy from the backups");
    TRY(start_restore(&arguments, STDERR_FILENO, restore, err));
    while ((fd = io_connect(AGENT_DATA_DIR "/" RESTORE_SOCKET, SOCK_SEQPACKET)) < 0)
        if (source_wait(restore, POLL_MS, err) != ERR_TIMEOUT)
            return error_set(err, ERR_REFUSED, "the restore did not begin");
    close(fd);
    return ERR_OK;
}

/* ---- the first host ---- */

static void read_attempt(const struct setup_host *host, struct attempt *attempt)
{
    char text[4 * sizeof *attempt];
    struct words words;

    *attempt = (struct attempt){0};
    note_read(ATTEMPT_FILE, text, sizeof text);
    if (words_read(&words, text))
        fields_read(&words, "", attempt_fields, attempt);
    words_free(&words);
    if (strcmp(attempt->unit, host->unit) != 0)
        *attempt = (struct attempt){0};
}

static enum error_code write_attempt(const struct attempt *attempt, struct error *err)
{
    struct text text = {0};
    enum error_code code;

    fields_write(&text, "", attempt_fields, attempt);
    code = text.failed ? error_set(err, ERR_NO_MEMORY, "no memory")
                       : file_write(ATTEMPT_FILE, text.data, FILE_SECRET, err);
    text_free(&text);
    return code;
}

void source_forget(void)
{
    unlink(ATTEMPT_FILE);
}

/* By the traces that the receive scripts leave. */
static bool is_half_replaced(const struct attempt *attempt)
{
    static const char *const traces[] = {".mha4rdb-old", ".mha4rdb-gone", ".mha4rdb-places"};
    char path[2 * SETUP_PATH_BYTES];

    for (unsigned i = 0; attempt->unit[0] && i < sizeof traces / sizeof traces[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", attempt->datadir, traces[i]);
        if (access(path, F_OK) == 0)
            return true;
    }
    return false;
}

static enum error_code start_server(struct setup_host *host, struct error *err)
{
    run_capture(ARGV("systemctl", "reset-failed", host->unit), NULL, RUN_QUERY_MS, NULL, NULL);
    host->runs = run_capture(ARGV("systemctl", "start", host->unit), NULL, UNIT_MS, NULL, err) == ERR_OK;
    if (host->runs)
        return ERR_OK;
    setup_name_reason(host->unit, err);
    return error_prefix(err, "the server does not start");
}

static enum error_code check_mysql_empty(const struct setup_host *host, char datadir[SETUP_PATH_BYTES],
                                         struct error *err)
{
    static const char questions[] =
        "SELECT @@global.datadir;\n"
        "SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN ('mysql', 'sys', "
        "'test', "
        "'mha4rdb', 'information_schema', 'performance_schema', '#mysql50#lost+found') AND SCHEMA_NAME NOT "
        "LIKE '#mysql50#.%';\n"
        "SELECT 'test' FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'test' LIMIT 1;\n";
    struct text rows = {0};
    enum error_code code = server_ask(host, questions, &rows, err);
    char *rest = rows.data;

    if (code == ERR_OK)
        snprintf(datadir, SETUP_PATH_BYTES, "%s", strsep(&rest, "\n"));
    if (code == ERR_OK && rest && rest[0])
        code = error_set(err, ERR_REFUSED,
                         "this server has data of its own (in %s), and a restore would overwrite it. Dump "
                         "what you need, and drop its databases",
                         strsep(&rest, "\n"));
    text_free(&rows);
    return code;
}

/* Also finds what setup would otherwise refuse only after hours of restoring. */
static enum error_code check_server(const struct setup_spec *spec, const struct setup_host *host,
                                    char datadir[SETUP_PATH_BYTES], struct error *err)
{
    struct setup_plan *plan;

    if (!host->runs)
        return error_set(err, ERR_REFUSED,
                         "%s is not running, so its contents cannot be checked; start it: systemctl start %s",
                         host->unit, host->unit);
    if (host->galera.runs)
        return error_set(err, ERR_REFUSED,
                         "this server is a node of a running Galera cluster, and --from begins a new one: "
                         "remove wsrep_on from its options, and restart it");
    TRY(setup_plan(spec, host, &plan, err));
    setup_plan_free(plan);
    if (host->server != &db_postgresql)
        return check_mysql_empty(host, datadir, err);
    memcpy(datadir, host->postgresql.data, SETUP_PATH_BYTES);
    return postgresql_check_empty(spec, host, err);
}

/* Debian's my.cnf may point at MariaDB's files, with which MySQL would not start again. The plan corrects that too late for us. */
static enum error_code select_option_files(struct setup_host *host, struct error *err)
{
    if (host->server != &db_mysql || strcmp(host->options_includer, "/etc/mysql/my.cnf") != 0)
        return ERR_OK;
    host->options_includer[0] = '\0';
    return run_capture(ARGV("update-alternatives", "--set", "my.cnf", "/etc/mysql/mysql.cnf"), NULL,
                       RUN_QUERY_MS, NULL, err);
}

static enum error_code replace_files(const struct backup_source *source, const struct setup_spec *spec,
                                     struct setup_host *host, struct attempt *attempt, FILE *out,
                                     struct error *err)
{
    struct arguments arguments = make_arguments("for-setup", setup_profile(spec, host)->name, source, spec);
    struct run restoring;
    struct error ignored;

    memcpy(attempt->unit, host->unit, sizeof attempt->unit);
    add_option(&arguments, "--datadir", attempt->datadir);
    attempt->restored =
        select_option_files(host, err) == ERR_OK && write_attempt(attempt, err) == ERR_OK &&
        run_capture(ARGV("systemctl", "stop", host->unit), NULL, UNIT_MS, NULL, err) == ERR_OK &&
        start_restore(&arguments, out == stdout ? -1 : STDERR_FILENO, &restoring, err) == ERR_OK &&
        source_wait(&restoring, -1, err) == ERR_OK;
    if (attempt->restored)
        return write_attempt(attempt, err);
    if (!is_half_replaced(attempt) && start_server(host, &ignored) == ERR_OK)
        source_forget();
    return error_prefix(err, "the restore did not finish; correct the cause, and run the same command again");
}

/* They belong to other nodes and subnets, and their passwords are on hosts that are lost. */
static enum error_code drop_accounts(const struct setup_host *host, struct error *err)
{
    static const char mysql[] = "SET SESSION sql_log_bin = 0, group_concat_max_len = 1000000;\n"
                                "SELECT COALESCE(CONCAT('DROP USER ', GROUP_CONCAT(QUOTE(User), '@', "
                                "QUOTE(Host))), 'DO 0') INTO @statement "
                                "FROM " SERVER_OUR_ACCOUNTS ";\n"
                                "PREPARE dropping FROM @statement;\nEXECUTE dropping;\n";
    /* A role with privileges cannot be dropped. Setup gives those that it needs a new password. */
    static const char postgresql[] =
        "SET synchronous_commit = local;\n"
        "SELECT format('ALTER ROLE %I NOLOGIN PASSWORD NULL', rolname) FROM pg_roles "
        "WHERE rolname ~ '^mha4rdb(_|$)' AND rolreplication \\gexec\n";

    return server_ask(host, host->server == &db_postgresql ? postgresql : mysql, NULL, err);
}

static enum error_code refuse_unfinished(const struct attempt *attempt, struct error *err)
{
    return error_set(
        err, ERR_REFUSED,
        "a setup with %s did not finish; run that command again, or give it up: rm " ATTEMPT_FILE,
        attempt->source);
}

enum error_code source_check_none_begun(const struct setup_host *host, struct error *err)
{
    struct attempt attempt;

    read_attempt(host, &attempt);
    return attempt.source[0] ? refuse_unfinished(&attempt, err) : ERR_OK;
}

static enum error_code check_attempt(const struct backup_source *source, const struct setup_spec *spec,
                                     const struct setup_host *host, struct attempt *attempt,
                                     struct error *err)
{
    char wanted[sizeof attempt->source];

    snprintf(wanted, sizeof wanted, "--cluster %s --from %s --to '%s'%s%s", spec->cluster, source->from,
             source->to ? source->to : "latest", source->line ? " --line " : "",
             source->line ? source->line : "");
    if (attempt->restored && strcmp(attempt->source, wanted) != 0)
        return refuse_unfinished(attempt, err);
    if (host->agent_configured && !attempt->restored)
        return error_set(err, ERR_REFUSED,
                         "this host is already set up; to replace its cluster's data, run: mhactl restore "
                         "--to TARGET --over");
    memcpy(attempt->source, wanted, sizeof wanted);
    return ERR_OK;
}

enum error_code source_restore(const struct backup_source *source, const struct setup_spec *spec,
                               struct setup_host *host, bool dry_run, FILE *out, struct error *err)
{
    struct attempt attempt;

    read_attempt(host, &attempt);
    TRY(check_attempt(source, spec, host, &attempt, err));
    if (host->agent_configured)
        return ERR_OK;
    if (!attempt.restored && !is_half_replaced(&attempt)) {
        if (attempt.unit[0] && !host->runs)
            changes_note("start the server");
        if (attempt.unit[0] && !dry_run)
            TRY(start_server(host, err));
        TRY(check_server(spec, host, attempt.datadir, err));
    }
    if (attempt.restored)
        fprintf(out, "The backup has been restored already.\n");
    else
        TRY(source_check(source, spec, host, dry_run ? out : NULL, err));
    changes_note("restore the backup");
    if (dry_run)
        return ERR_OK;
    if (!attempt.restored)
        TRY(replace_files(source, spec, host, &attempt, out, err));
    if (start_server(host, err) == ERR_OK && drop_accounts(host, err) == ERR_OK)
        return ERR_OK;
    return error_prefix(err, "the server now has the backup's data and accounts. Correct the following, and "
                             "run the same command to continue");
}
