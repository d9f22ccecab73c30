/* The preflight: the server's settings, as they are in force. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/quote.h"
#include "common/base/text.h"
#include "db/postgres/check_leftovers.h"
#include "db/postgres/check_parts.h"

#define RELOAD " SELECT pg_reload_conf();"
#define RESTART "   (and a restart of the server: standbys first, the primary after mhactl switchover)"

enum weight {
    WARNS,
    FATAL,
    BARS_TARGET,      /* fatal, and no switchover leads to such a server */
    UNTIL_NEXT_START, /* fatal on a standby; a primary's next start overrides what a file says */
};

/* A setting that a version lacks is not looked at. tests/db/test_check_postgresql.py has a case for each row.
 */
static const struct wanted {
    const char *name;
    const char *value; /* what the remedy sets */
    enum weight weight;
    const char *problem;
    long least, most; /* in the setting's own unit; both 0: it is to be `value` */
} wanted[] = {
    {"fsync", "on", BARS_TARGET, "what it acknowledges is not on its disk", 0, 0},
    {"full_page_writes", "on", FATAL, "a power cut can leave pages torn, and pg_rewind refuses to run", 0, 0},
    {"restart_after_crash", "off", BARS_TARGET,
     "after a backend crash it accepts writes again by itself, even if another node is the primary by then",
     0, 0},
    {"hot_standby", "on", FATAL, "as a standby it would refuse the agent's connections", 0, 0},
    {"restore_command", "", BARS_TARGET,
     "a standby that should stop receiving would keep fetching WAL from the archive, and might follow "
     "another timeline from there",
     0, 0},
    {"recovery_target_timeline", "latest", UNTIL_NEXT_START, "as a standby it would not follow a new primary",
     0, 0},
    {"promote_trigger_file", "", FATAL,
     "creating that file promotes the server without the agent's knowledge", 0, 0},
    {"allow_alter_system", "on", BARS_TARGET, "the agent can neither make it writable nor make it follow", 0,
     0},
    {"wal_receiver_status_interval", "1s", FATAL, "as a standby it would not acknowledge commits", 1,
     LONG_MAX},
    {"wal_log_hints", "on", WARNS,
     "without it or data checksums pg_rewind cannot run, and an old primary needs a full copy", 0, 0},
    {"max_wal_senders", "10", WARNS, "each standby takes one, and a copy takes two more", 8, LONG_MAX},
    {"max_replication_slots", "10", WARNS, "each standby takes one, and a copy takes another", 8, LONG_MAX},
    {"wal_keep_size", "1GB", WARNS,
     "a standby that was away during a failover, and an old primary, may need a full copy", 1, LONG_MAX},
    {"max_slot_wal_keep_size", "4GB", WARNS, "the slot of a standby that stays away fills the primary's disk",
     0, LONG_MAX},
    {"wal_retrieve_retry_interval", "100ms", WARNS,
     "a standby may wait that long before it connects to a new primary, and commits wait with it", 1, 1000},
    {"idle_replication_slot_timeout", "0", WARNS,
     "a standby that was away for that long loses its slot, and may then need a full copy", 0, 0},
    {"reserved_connections", "10", WARNS,
     "while clients hold all connections, the agent cannot open one, for instance to run this check", 1,
     LONG_MAX},
    {"recovery_end_command", "", WARNS,
     "every promotion waits for that command, and crashes if the command is not found", 0, 0},
    {"data_sync_retry", "off", FATAL,
     "after a failed fsync it carries on, although the kernel may have dropped the data", 0, 0},
    {"ignore_invalid_pages", "off", WARNS,
     "as a standby it would skip WAL that it cannot apply, and lack those rows", 0, 0},
    {"ignore_checksum_failure", "off", WARNS,
     "damaged pages are used, and reach the standbys through the WAL", 0, 0},
    {"zero_damaged_pages", "off", WARNS, "the rows of a damaged page are dropped with no more than a warning",
     0, 0},
    {"pre_auth_delay", "0", WARNS, "every login waits that long, those of a failover too", 0, 0},
    {"post_auth_delay", "0", WARNS, "every login waits that long, those of a failover too", 0, 0},
};

/* The agent sets these by ALTER SYSTEM, over which the command line prevails. */
static const char *const agents_own[] = {"synchronous_standby_names", "primary_conninfo",
                                         "primary_slot_name"};

#define ASK_SETTINGS "SELECT name, setting, current_setting(name), context, source FROM pg_settings"
enum column { NAME, VALUE, SHOWN, CONTEXT, SOURCE };

static int row_of(const PGresult *rows, const char *name)
{
    for (int i = 0; i < PQntuples(rows); i++)
        if (strcmp(PQgetvalue(rows, i, NAME), name) == 0)
            return i;
    return -1;
}

static bool column_is(const PGresult *rows, int row, enum column column, const char *text)
{
    return row >= 0 && strcmp(PQgetvalue(rows, row, (int)column), text) == 0;
}

static void word_remedy(const PGresult *rows, int row, const char *value, char remedy[REMEDY_BYTES])
{
    const char *name = PQgetvalue(rows, row, NAME);

    if (column_is(rows, row, SOURCE, "command line"))
        snprintf(remedy, REMEDY_BYTES, "take %s out of the server's command line" RESTART, name);
    else if (column_is(rows, row_of(rows, "allow_alter_system"), VALUE, "off"))
        snprintf(remedy, REMEDY_BYTES, "in postgresql.conf: %s = %s%s", name, PASTED(PG_SETTING, value),
                 column_is(rows, row, CONTEXT, "postmaster") ? RESTART : "   (and a reload)");
    else
        snprintf(remedy, REMEDY_BYTES, "ALTER SYSTEM SET %s = %s;%s", name, PASTED(PG_STRING, value),
                 column_is(rows, row, CONTEXT, "postmaster") ? RESTART : RELOAD);
}

static bool is_as_wanted(const PGresult *rows, int row, const struct wanted *want)
{
    long number = strtol(PQgetvalue(rows, row, VALUE), NULL, 10);

    if (strcmp(want->name, "wal_log_hints") == 0 &&
        column_is(rows, row_of(rows, "data_checksums"), VALUE, "on"))
        return true;
    return want->most ? number >= want->least && number <= want->most
                      : column_is(rows, row, VALUE, want->value);
}

static void check_wanted(struct pg_check *check, const PGresult *rows, const struct wanted *want)
{
    int row = row_of(rows, want->name);
    char remedy[REMEDY_BYTES];
    bool fatal;

    if (row < 0 || is_as_wanted(rows, row, want))
        return;
    word_remedy(rows, row, want->value, remedy);
    fatal = want->weight == UNTIL_NEXT_START ? check->standby || column_is(rows, row, SOURCE, "command line")
                                             : want->weight != WARNS;
    /* A command may hold a password. */
    finding_add(check->out, FOUND(FINDING_SETTING, .subject = want->name, .fatal = fatal), remedy,
                "it is %.60s: %s", want->value[0] ? PQgetvalue(rows, row, SHOWN) : "set", want->problem);
}

static void check_agents_own(struct pg_check *check, const PGresult *rows, const char *name)
{
    int row = row_of(rows, name);
    char remedy[REMEDY_BYTES];

    if (!column_is(rows, row, SOURCE, "command line"))
        return;
    word_remedy(rows, row, "", remedy);
    finding_add(check->out, FOUND(FINDING_SETTING, .subject = name, .fatal = true), remedy,
                "it is given on the server's command line, where the agent cannot change it");
}

/* On a standby this is fatal, and has a finding of its own. */
static void check_dormant_delay(struct pg_check *check, const PGresult *rows)
{
    static const struct wanted delay = {
        .name = "recovery_min_apply_delay",
        .value = "0",
        .weight = WARNS,
        .problem =
            "once this node is a standby its replay stays that far behind, which holds up a failover to it"};

    if (!check->standby)
        check_wanted(check, rows, &delay);
}

/* A standby takes all that it receives for archived. The agent cannot tell which segments the archive has,
 * and the usual archive_command fails for good on one that it has: so it must not hand them in on its own. */
static void check_archive_mode(struct pg_check *check, const PGresult *rows)
{
    int row = row_of(rows, "archive_mode");
    char remedy[REMEDY_BYTES];

    if (!column_is(rows, row, VALUE, "on"))
        return;
    word_remedy(rows, row, "always", remedy);
    text_append(
        remedy, sizeof remedy,
        " (on all members; first make sure that archive_command succeeds when the archive already has "
        "the same file, and can run on several hosts at once)");
    finding_add(check->out, FOUND(FINDING_SETTING, .subject = "archive_mode"), remedy,
                "it is on, so only the primary archives: if that is lost or rebuilt while segments wait for "
                "archive_command, the WAL archive keeps a gap that no restore gets past");
}

/* ---- what the members compare ---- */

static void report_limits(const PGresult *rows, struct check_facts *out)
{
    char names[CATALOGUE_NAMES_BYTES], *rest;

    catalogue_names(CATALOGUE_POSTGRESQL, CATALOGUE_LIMIT, names);
    for (char *name = strtok_r(names, ",", &rest); name; name = strtok_r(NULL, ",", &rest)) {
        int row = row_of(rows, name);
        if (row >= 0)
            text_append(out->limits, sizeof out->limits, "%s=%s\n", name, PQgetvalue(rows, row, VALUE));
    }
}

/* ---- the extension ---- */

static void check_guard_role(struct pg_check *check, const PGresult *rows)
{
    const char *user = check->session->settings->user;
    int row = row_of(rows, "mha4rdb_guard.exempt_role");
    char remedy[REMEDY_BYTES];

    if (row < 0 || column_is(rows, row, VALUE, user))
        return;
    word_remedy(rows, row, user, remedy);
    finding_add(
        check->out, FOUND(FINDING_SETTING, .subject = PQgetvalue(rows, row, NAME), .fatal = true), remedy,
        "it is '%.63s', and the agent's role is %.63s: the agent's own commits would wait on a fenced "
        "server, which could never be made writable",
        PQgetvalue(rows, row, VALUE), user);
}

#define LOADED PG_LIBRARY_LITERALS("current_setting('shared_preload_libraries')")

static const char guard_missing[] =
    "SELECT 'mha4rdb_guard is not loaded: a client that cancels a commit while it waits for a standby, or "
    "lowers synchronous_commit, sees commits succeed that a failover can lose',"
    " format('ALTER SYSTEM SET shared_preload_libraries = %s''mha4rdb_guard'';   (only once the package "
    "mha4rdb-postgresql-%s-guard is installed; then a restart of the server: standbys first, the primary "
    "after mhactl switchover)'," LOADED ","
    "  current_setting('server_version_num')::int / 10000)";

enum error_code pg_check_settings(struct pg_check *check, bool all)
{
    PGresult *rows;

    TRY(pg_query(check->session, ASK_SETTINGS, NULL, &rows, check->err));
    for (size_t i = 0; i < sizeof wanted / sizeof wanted[0]; i++)
        if (all || wanted[i].weight == BARS_TARGET)
            check_wanted(check, rows, &wanted[i]);
    for (size_t i = 0; i < sizeof agents_own / sizeof agents_own[0]; i++)
        check_agents_own(check, rows, agents_own[i]);
    check_guard_role(check, rows);
    report_limits(rows, check->request->facts);
    if (all) {
        check_dormant_delay(check, rows);
        check_archive_mode(check, rows);
    }
    PQclear(rows);
    TRY(pg_check_leftovers(check, all));
    return all && !check->guarded ? pg_find(check, FOUND(FINDING_GUARD_MISSING), guard_missing, NULL)
                                  : ERR_OK;
}

enum error_code pg_check_commit_setting(struct pg_check *check)
{
    static const struct wanted commit = {"synchronous_commit",
                                         "on",
                                         FATAL,
                                         "commits are acknowledged before a standby has them on its disk",
                                         0,
                                         0};
    PGresult *rows;
    int row;

    TRY(pg_query(check->session, ASK_SETTINGS, NULL, &rows, check->err));
    /* What a role or a database sets has a finding of its own. */
    row = row_of(rows, commit.name);
    if (!column_is(rows, row, VALUE, "remote_apply") &&
        (column_is(rows, row, SOURCE, "configuration file") || column_is(rows, row, SOURCE, "command line")))
        check_wanted(check, rows, &commit);
    PQclear(rows);
    return ERR_OK;
}
