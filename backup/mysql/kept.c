#include "backup/mysql/kept.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/mysql/copy.h"
#include "backup/mysql/scratch.h"
#include "common/base/file.h"

#define NUMBERED "*.[0-9][0-9][0-9][0-9][0-9][0-9]*"

/* Logs, what a member knows of its cluster, and the host's own files. */
static const char *const unwanted[] = {
    NUMBERED,  "*.index",      "*.info",       "*.pid",        "ibtmp*",   "*.err",  "*.log",
    "*.state", "grastate.dat", "gvwstate.dat", "galera.cache", "gcache.*", "*.sst",  "sst_*",
    "*.pem",   "*.key",        "*.crt",        "*.enc",        "*.cnf",    "*.flag", NULL};
static const char *const wanted[] = {COPY_STATE_FILE, "aria_log*", "ddl_recovery.log",
                                     "*.ibd",         "*.ibu",     NULL};
static const char *const own_folders[] = {"#*", "mysql", "performance_schema", NULL};
/* As in mariadb-receive. */
static const char *const of_databases[] = {"db.opt", "*.frm", "*.ibd", "*.isl", "*.sdi",
                                           "*.MYD",  "*.CSM", "*.ARZ", NULL};

static bool matches_pattern(const char *const *patterns, const char *name)
{
    while (*patterns && fnmatch(*patterns, name, 0) != 0)
        patterns++;
    return *patterns != NULL;
}

/* One of MySQL's without tables is an empty folder. */
static bool is_database(const char *path)
{
    DIR *folder = opendir(path);
    const struct dirent *entry;
    bool empty = true, found = false;

    if (!folder)
        return errno != EACCES; /* then it is not the server's; any other error is to be reported */
    while (!found && (entry = readdir(folder))) {
        empty = empty && entry->d_name[0] == '.';
        found = matches_pattern(of_databases, entry->d_name);
    }
    closedir(folder);
    return found || empty;
}

enum local_keep mysqld_keep(const char *datadir, const char *relative, const struct stat *facts)
{
    char path[PATH_MAX];
    struct stat target;

    if (strchr(relative, '/'))
        return fnmatch("*.isl", relative, 0) == 0 ? KEEP_POINTER : KEEP_IT;
    snprintf(path, sizeof path, "%s/%s", datadir, relative);
    if (stat(path, &target) == 0 && S_ISDIR(target.st_mode))
        return matches_pattern(own_folders, relative) || is_database(path) ? KEEP_IT : KEEP_NOT;
    if (matches_pattern(wanted, relative))
        return KEEP_IT;
    return matches_pattern(unwanted, relative) || facts->st_uid != geteuid() ? KEEP_NOT : KEEP_IT;
}

static bool is_mariadb(const struct restore_order *order)
{
    return strcmp(order->settings->database.kind->name, "mysql") != 0;
}

static enum error_code start_scratch_server(struct scratch *scratch, struct error *err)
{
    if (!file_remove_tree(SCRATCH_FOLDER))
        return error_set(err, ERR_IO, "cannot clear %s: %s", scratch->order->directory, strerror(errno));
    TRY(scratch_start(scratch, err));
    return scratch_connect(scratch, err);
}

static enum error_code check_position(struct scratch *scratch, struct error *err)
{
    static char text[QUERY_TEXT_BYTES];
    struct position found;

    TRY(query_text(&scratch->sql, text, sizeof text, err,
                   "SELECT REPLACE(@@global.gtid_executed, '\\n', '')"));
    if (position_parse(text, &found) && position_contains(&found, &scratch->order->until))
        return ERR_OK;
    return error_set(err, ERR_CORRUPT, "it lacks transactions that its server had, and ends at %.200s", text);
}

/* InnoDB starts read-only only after a clean shutdown, when its files have every commit. */
enum error_code mysqld_prove(const struct restore_order *order, struct error *err)
{
    struct scratch scratch;
    enum error_code code = scratch_open(&scratch, order, is_mariadb(order), err);

    scratch.use = SCRATCH_READS;
    if (code == ERR_OK)
        code = start_scratch_server(&scratch, err);
    /* Only Aria's files are open for writing. */
    if (code == ERR_OK)
        code = scratch.mariadb ? scratch_stop(&scratch, err) : check_position(&scratch, err);
    scratch_close(&scratch);
    return code;
}

/* The redo log names them by paths that are now the live server's. */
static enum error_code refuse_outside_tables(const char *directory, struct error *err)
{
    glob_t found = {0};
    bool any = glob("*/*.isl", 0, NULL, &found) == 0;

    globfree(&found);
    return any ? error_set(
                     err, ERR_REFUSED,
                     "its server crashed with tables outside the data directory, so it can be recovered only "
                     "on another host; copy %s there, with the files that its .isl files name",
                     directory)
               : ERR_OK;
}

enum error_code mysqld_revive(const struct restore_order *order, bool proved, struct text *advice,
                              struct error *err)
{
    struct scratch scratch;
    enum error_code code = scratch_open(&scratch, order, is_mariadb(order), err);

    scratch.use = proved ? SCRATCH_REVIVES : SCRATCH_RECOVERS;
    if (code == ERR_OK && !proved)
        code = refuse_outside_tables(order->directory, err);
    if (code == ERR_OK)
        code = start_scratch_server(&scratch, err);
    if (code == ERR_OK && !scratch.mariadb)
        code = query_run(&scratch.sql, err, "RESET REPLICA ALL");
    if (code == ERR_OK)
        code = copy_finish_restore(&scratch, advice, err);
    scratch_close(&scratch);
    return code;
}
