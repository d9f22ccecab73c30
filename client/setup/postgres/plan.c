/* What makes a running PostgreSQL server ready for its agent. It stays what it is, a primary or a standby,
 * until the agent takes it over, so an interrupted setup leaves it serving. */
#include <glob.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/carry/carry.h"
#include "client/setup/encryption.h"
#include "client/setup/find.h"
#include "client/setup/host/certificate.h"
#include "client/setup/host/units.h"
#include "client/setup/notice.h"
#include "client/setup/postgres/postgresql.h"
#include "client/setup/tls/tls.h"
#include "common/base/quote.h"
#include "db/postgres/objects.h"

#define FAILOVER_MS 30000
#define RECEIVE_DROP_IN "/etc/systemd/system/mha4rdb-postgresql-receive@.service.d/50-setup.conf"
#define TABLESPACES "SELECT path FROM pg_tablespace, pg_tablespace_location(oid) path WHERE path LIKE '/%';\n"
#define IDENTITY                                                            \
    "SELECT 'server system', system_identifier FROM pg_control_system();\n" \
    "SELECT 'server major', current_setting('server_version_num')::int / 10000;\n"

/* ---- what the server has ---- */

static const char questions[] = IDENTITY
    "SELECT 'server standby', 1 WHERE pg_is_in_recovery();\n"
    "SELECT 'server standbys', count(*) FROM pg_stat_replication;\n"
    /* Not from its receiver, which is gone for some seconds after setup has restarted the primary. */
    "SELECT 'server slot', slot FROM current_setting('primary_slot_name') AS slot"
    " WHERE pg_is_in_recovery() AND slot !~ '^(mha4rdb_|$)';\n"
    "SELECT 'server unlimited slots', 1 FROM pg_replication_slots"
    " WHERE current_setting('max_slot_wal_keep_size') = '-1';\n"
    "SELECT 'server schema', 1 FROM pg_namespace WHERE nspname = 'mha4rdb';\n"
    "SELECT 'server guard', 1 FROM pg_config WHERE name = 'PKGLIBDIR'"
    " AND (pg_stat_file(setting || '/" POSTGRESQL_GUARD ".so', true)).size > 0;\n"
    "SELECT 'server tls', 1 WHERE current_setting('ssl')::boolean;\n"
    "SELECT 'server hba error', format('line %s: %s', line_number, coalesce(error, 'invalid line'))"
    " FROM pg_hba_file_rules WHERE type IS NULL;\n"
    "SELECT 'server roles', string_agg(translate(rolname, E'\\n', '?'), ', ') FROM pg_roles"
    " WHERE oid >= 16384 AND rolname !~ '^mha4rdb' HAVING count(*) > 0;\n"
    "SELECT 'server data', string_agg(translate(datname, E'\\n', '?'), ', ') FROM pg_database"
    " WHERE datname NOT IN ('postgres', 'template0', 'template1') OR datname = 'postgres' AND"
    " " PG_HAS_OBJECTS " HAVING count(*) > 0;\n"
    /* server_variable takes the first row of a name. */
    "SELECT name, translate(value, E'\\n', ' ') FROM ("
    " SELECT name, setting, 1000000 FROM pg_settings WHERE source = 'command line'"
    " UNION ALL SELECT lower(name), setting, seqno FROM pg_file_settings"
    " UNION ALL SELECT name, CASE WHEN source = 'configuration file' OR pending_restart THEN boot_val"
    "  ELSE setting END, 0 FROM pg_settings"
    " UNION ALL SELECT 'auto ' || lower(name), setting, seqno FROM pg_file_settings"
    "  WHERE sourcefile LIKE '%/postgresql.auto.conf'"
    " UNION ALL SELECT 'fixed ' || name, setting, 0 FROM pg_settings WHERE context = 'postmaster'"
    ") settings (name, value, rank) ORDER BY rank DESC;\n";

enum error_code postgresql_probe(const struct setup_host *host, struct server_facts *facts, struct error *err)
{
    enum error_code code = server_ask(host, questions, &facts->variables, err);
    char count[16];

    server_variable(facts, "server standbys", count, sizeof count);
    facts->replicas = (unsigned)strtoul(count, NULL, 10);
    facts->replicates = server_has_value(facts, "server standby");
    facts->databases = server_has_value(facts, "server data");
    facts->asked = code == ERR_OK;
    return code;
}

/* ---- reasons to refuse ---- */

static enum error_code check_server(const struct rendering *rendering, struct error *err)
{
    const struct setup_host *host = rendering->host;
    const struct server_facts *facts = rendering->facts;
    char value[SETUP_PATH_BYTES];

    if (!server_has_value(facts, "server guard"))
        return error_set(
            err, ERR_REFUSED,
            "the guard, without which a failover can lose commits, is missing: install the package "
            "mha4rdb-postgresql-%d-guard",
            atoi(host->version));
    if (rendering->spec->role == SETUP_FIRST && facts->replicates)
        return error_set(
            err, ERR_REFUSED,
            "this server is a standby, and would become writable alongside its primary: run "
            "`mhactl setup` on the primary's host, and then `mhactl join` here. If the primary is "
            "gone for good, promote this server first: SELECT pg_promote()");
    if (strncmp(host->socket, "/tmp/", 5) == 0)
        return error_set(
            err, ERR_REFUSED,
            "the server's socket is in /tmp, which the agent cannot see: put /run/postgresql first "
            "in unix_socket_directories, and run systemctl restart %s",
            host->unit);
    if (server_variable(facts, "server hba error", value, sizeof value))
        return error_set(err, ERR_REFUSED, "the server would not start again: %s, %s",
                         host->postgresql.hba_file, value);
    server_variable(facts, "port", value, sizeof value);
    if (strtoul(value, NULL, 0) != host->port)
        return error_set(
            err, ERR_REFUSED,
            "the server runs on port %u, but its files say %s; restart it first: systemctl restart %s",
            host->port, value, host->unit);
    return ERR_OK;
}

static enum error_code refuse_data(const struct rendering *rendering, const char *what, struct error *err)
{
    const struct setup_host *host = rendering->host;
    const char *name = strchr(host->unit, '-');
    int major = atoi(host->version), length = name ? (int)(strrchr(name, '.') - name - 1) : 0;

    if (host->postgresql.start_file[0] && name)
        error_set(err, ERR_REFUSED,
                  "pg_dropcluster --stop %d %.*s && pg_createcluster --start --port %u %d %.*s", major,
                  length, name + 1, host->port, major, length, name + 1);
    else
        error_set(err, ERR_REFUSED, "stop %s, move %s away, initialise a new data directory, and start it",
                  host->unit, host->postgresql.data);
    return error_prefix(err,
                        "this server %s, and %s would overwrite it. Dump what you need, and replace it with "
                        "an empty one",
                        what, rendering->spec->role == SETUP_FIRST ? "a restore" : "joining");
}

static enum error_code check_empty(const struct rendering *rendering, struct error *err)
{
    char databases[100], what[160];
    struct text rows = {0};
    enum error_code code;

    if (server_variable(rendering->facts, "server data", databases, sizeof databases)) {
        snprintf(what, sizeof what, "has data of its own (in %s)", databases);
        return refuse_data(rendering, what, err);
    }
    code =
        server_ask(rendering->host, "\\connect template1\nSELECT 1 WHERE " PG_HAS_OBJECTS ";\n", &rows, err);
    if (code != ERR_OK)
        error_prefix(err, "cannot check that this server's template1 is empty");
    else if (rows.size)
        code = refuse_data(rendering, "has data of its own (in template1)", err);
    text_free(&rows);
    return code;
}

enum error_code postgresql_check_empty(const struct setup_spec *spec, const struct setup_host *host,
                                       struct error *err)
{
    struct server_facts facts = {0};
    enum error_code code = postgresql_probe(host, &facts, err);

    if (code == ERR_OK)
        code = check_empty(&(struct rendering){.spec = spec, .host = host, .facts = &facts}, err);
    server_facts_free(&facts);
    return code;
}

/* A copy overwrites only tablespaces of this host's own server. */
static enum error_code check_leftovers(const struct setup_host *host, const char *folder, struct error *err)
{
    char pattern[PATH_MAX + 32];
    enum error_code code = ERR_OK;
    glob_t links = {0}, found = {0};
    bool own = false;

    snprintf(pattern, sizeof pattern, "%s/pg_tblspc/*", host->postgresql.data);
    glob(pattern, 0, NULL, &links);
    for (size_t i = 0; i < links.gl_pathc; i++)
        own = own || file_is_same(links.gl_pathv[i], folder);
    snprintf(pattern, sizeof pattern, "%s/PG_%d_*", folder, atoi(host->version));
    if (!own && glob(pattern, 0, NULL, &found) == 0)
        code = error_set(err, ERR_REFUSED,
                         "%s belongs to another server, and the primary has a tablespace there: move it "
                         "away, and run this command again",
                         found.gl_pathv[0]);
    globfree(&links);
    globfree(&found);
    return code;
}

/* The copy would fail without these folders, but only after this host has become a member. */
static enum error_code check_tablespaces(const struct setup_host *host, const char *folders,
                                         struct error *err)
{
    const struct passwd *owner = getpwnam(host->postgresql.owner);
    char path[PATH_MAX];
    struct stat found;

    for (const char *line = folders; owner && line && *line; line += strspn(line, "\n")) {
        snprintf(path, sizeof path, "%.*s", (int)strcspn(line, "\n"), line);
        if (stat(path, &found) != 0 || !S_ISDIR(found.st_mode) || found.st_uid != owner->pw_uid)
            return error_set(err, ERR_REFUSED,
                             "the primary has a tablespace in %s: create that directory here, owned by %s, "
                             "and run this command again",
                             path, host->postgresql.owner);
        TRY(check_leftovers(host, path, err));
        line += strcspn(line, "\n");
    }
    return ERR_OK;
}

/* Only an empty server, or a standby of this primary, has nothing to lose. */
static enum error_code check_joiner(const struct rendering *rendering, const struct server_facts *primary,
                                    struct error *err)
{
    const struct server_facts *facts = rendering->facts;
    char own[100], theirs[100];

    server_variable(facts, "server major", own, sizeof own);
    server_variable(primary, "server major", theirs, sizeof theirs);
    if (strcmp(own, theirs) != 0)
        return error_set(
            err, ERR_REFUSED,
            "the cluster runs PostgreSQL %s, but %s is version %s: install the same major version", theirs,
            rendering->host->unit, own);
    if (!facts->replicates)
        return check_empty(rendering, err);
    server_variable(facts, "server system", own, sizeof own);
    server_variable(primary, "server system", theirs, sizeof theirs);
    if (strcmp(own, theirs) != 0)
        return refuse_data(rendering, "is a standby of another primary", err);
    if (!server_has_value(facts, "server schema"))
        return error_set(
            err, ERR_REFUSED,
            "this standby has not yet replayed the roles that `mhactl setup` created on the primary: "
            "check that it replicates, and run this command again once it has caught up");
    return ERR_OK;
}

/* Adds the primary's tablespaces to `folders`. */
static enum error_code compare_with_primary(struct setup_plan *plan, const struct rendering *rendering,
                                            struct text *folders, struct error *err)
{
    const struct setup_spec *spec = rendering->spec;
    struct server_login *login = &plan->primary;
    struct server_facts primary = {0};
    enum error_code code = ERR_OK;

    *login =
        (struct server_login){.port = carry_port(spec, &plan->host), .user = POSTGRESQL_REPLICATION_USER};
    snprintf(login->address, sizeof login->address, "%s", spec->vips[0].address);
    memcpy(login->password, spec->replication_password, sizeof login->password);
    memcpy(login->ca, spec->tls.ca, sizeof login->ca);
    if (spec->no_vip || spec->site.name[0]) /* its site's address need not be the primary's */
        code = server_find_primary(&plan->host, spec, FAILOVER_MS, login, err);
    else
        server_name_primary(spec, login);
    if (code == ERR_OK)
        code = server_ask_primary(&plan->host, login, IDENTITY, &primary.variables, err);
    if (code == ERR_OK)
        code = server_ask_primary(&plan->host, login, TABLESPACES, folders, err);
    if (code == ERR_OK)
        code = check_joiner(rendering, &primary, err);
    else
        error_prefix(err, "cannot log in to the primary on port %u, which must be the same on all hosts",
                     login->port);
    if (code == ERR_OK && !rendering->facts->replicates)
        code = check_tablespaces(&plan->host, folders->data, err);
    server_facts_free(&primary);
    return code;
}

/* ---- steps ---- */

static void add_real_path(struct text *folders, const char *folder, const char *name)
{
    char path[2 * SETUP_PATH_BYTES], real[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", folder, name);
    if (realpath(path, real) && strcmp(real, path) != 0)
        text_add(folders, "%s\n", real);
}

static enum error_code plan_receive(struct setup_plan *plan, struct text *folders, struct error *err)
{
    struct text text = {0};

    add_real_path(folders, plan->host.postgresql.data, ".");
    add_real_path(folders, plan->host.postgresql.data, "pg_wal");
    TRY(server_ask(&plan->host, TABLESPACES, folders, err));
    postgresql_render_receive(&plan->host, folders->data, &text);
    plan_write(plan, "the server that rebuilds work on", RECEIVE_DROP_IN, &text);
    return ERR_OK;
}

static enum error_code plan_accounts(struct setup_plan *plan, const struct setup_spec *spec,
                                     struct error *err)
{
    struct text text = {0};

    TRY(file_read_sample(db_postgresql.accounts_sample, &text, err));
    postgresql_render_accounts(spec, &text);
    plan_add(plan, STEP_STATEMENTS, "create the roles for the agent and for replication", "", &text);
    return ERR_OK;
}

/* *settings: what mha4rdb.conf will hold. The file of an interrupted setup stays: by now the server reports
 * our values as its own. */
static enum error_code plan_settings(struct setup_plan *plan, const struct rendering *rendering,
                                     struct text *settings, struct error *err)
{
    const struct setup_host *host = rendering->host;
    const struct setup_tls *tls = &rendering->spec->tls;
    bool self_signed = !tls->ca[0] && encryption_is_wanted(rendering->spec) &&
                       !server_has_value(rendering->facts, "server tls");
    bool certificate = self_signed || tls->server[0];
    struct text text = {0};

    if (self_signed)
        TRY(plan_certificate(plan, CERTIFICATE_FILE, host->postgresql.owner, err));
    if (plan_read(plan, host->options_file, settings, NULL) == ERR_OK) {
        if (!strstr(settings->data, POSTGRESQL_GUARD))
            return error_set(err, ERR_REFUSED,
                             "%s exists, and does not load the guard: move it away, so that setup can "
                             "write its own",
                             host->options_file);
        if (certificate)
            tls_render_options(host, TLS_CA_FILE, settings);
        text_add(&text, "%s", settings->data);
        plan_write(plan, "the server's settings", host->options_file, &text);
        return ERR_OK;
    }
    TRY(file_read_sample(db_postgresql.settings_sample, &text, err));
    postgresql_render_settings(rendering, certificate ? CERTIFICATE_FILE : NULL, &text);
    text_add_bytes(settings, text.data, text.size);
    plan_add(plan, STEP_FILE, "the server's settings", host->options_file, &text);
    return ERR_OK;
}

static enum error_code plan_configuration(struct setup_plan *plan, const struct rendering *rendering,
                                          struct text *settings, struct error *err)
{
    const struct setup_postgresql *server = &rendering->host->postgresql;
    struct text text = {0};

    TRY(plan_settings(plan, rendering, settings, err));
    TRY(plan_read(plan, server->config_file, &text, err));
    postgresql_render_include(&text);
    plan_write(plan, "a last line that includes mha4rdb.conf", server->config_file, &text);
    TRY(plan_read(plan, server->hba_file, &text, err));
    postgresql_render_hba(rendering, &text);
    plan_write(plan, "rules for the agent and the standbys", server->hba_file, &text);
    return ERR_OK;
}

static void plan_restart(struct setup_plan *plan, const struct rendering *rendering, const char *settings)
{
    struct text statements = {0}, restart = {0};
    char why[512];

    postgresql_compare(settings, rendering->facts, &statements, &restart);
    if (statements.size)
        plan_persist(plan, "change the settings that postgresql.auto.conf would override", &statements);
    snprintf(why, sizeof why, "restart the server: it has to apply %.400s",
             restart.size ? restart.data : "the cluster's settings");
    if (restart.size || rendering->spec->role == SETUP_DATABASE)
        plan_add_command(plan, STEP_RESTART, why, "systemctl restart %s", plan->host.unit);
    else
        plan_add_command(plan, STEP_STATEMENTS, "apply the settings", "SELECT pg_reload_conf();\n");
    text_free(&statements);
    text_free(&restart);
}

/* The agent gives the standby a slot of its own, and the old one would hold WAL for nobody. Slot names
 * consist of letters, digits and underscores. */
static void plan_old_slot(struct setup_plan *plan, const struct server_facts *facts)
{
    char slot[SETUP_NAME_BYTES];

    if (!server_variable(facts, "server slot", slot, sizeof slot))
        return;
    plan_add_command(plan, STEP_STATEMENTS, "stop using the standby's old slot",
                     "ALTER SYSTEM SET primary_slot_name = '';\nSELECT pg_reload_conf();\n");
    postgresql_plan_drop_slot(plan, slot);
}

void postgresql_plan_drop_slot(struct setup_plan *plan, const char *slot)
{
    plan_add_command(plan, STEP_AT_PRIMARY, "drop this server's slot on the primary",
                     "SELECT 'DROP_REPLICATION_SLOT \"' || slot_name || '\" WAIT' FROM pg_replication_slots "
                     "WHERE slot_name = %s \\gexec\n",
                     QUOTED(PG_STRING, slot));
}

static void plan_boot(struct setup_plan *plan)
{
    static const char why[] = "leave starting the server to the agent";
    const char *start_file = plan->host.postgresql.start_file;
    struct text text = {0};

    if (start_file[0]) {
        plan_read(plan, start_file, &text, NULL);
        postgresql_render_start("manual", &text);
        plan_write(plan, why, start_file, &text);
    }
    if (unit_is(plan->host.unit, "UnitFileState", "enabled"))
        plan_add_command(plan, STEP_COMMAND, why, "systemctl disable %s", plan->host.unit);
}

static void add_notices(struct setup_plan *plan, const struct rendering *rendering)
{
    const struct server_facts *facts = rendering->facts;
    char value[SETUP_PATH_BYTES];

    plan->holds_data = facts->databases > 0;
    if (server_variable(facts, "fixed listen_addresses", value, sizeof value) && strcmp(value, "*") != 0)
        plan_notice(
            plan,
            "The server will listen on all of this host's addresses. Check your firewall and pg_hba.conf.");
    if (server_has_value(facts, "restore_command"))
        plan_notice(plan, "restore_command will be empty: a standby must get its WAL only from the primary.");
    if (rendering->spec->role == SETUP_FIRST)
        plan_notice(plan, "synchronous_commit below \"on\" will count as \"on\". Unlogged tables will be "
                          "empty after each change of primary, and after any later restart.");
    else if (!facts->replicates && server_variable(facts, "server roles", value, sizeof value))
        plan_notice(plan, "This server's roles (%s) will be replaced by the primary's.", value);
    if (rendering->spec->role == SETUP_FIRST && server_has_value(facts, "synchronous_standby_names"))
        plan_notice(plan, "The agent takes over synchronous_standby_names: commits will wait for no standby "
                          "until the other two members have joined.");
    if (server_has_value(facts, "server unlimited slots"))
        plan_notice(plan,
                    "A replication slot that falls too far behind will be invalidated: see "
                    "max_slot_wal_keep_size in %s.",
                    plan->host.options_file);
}

static enum error_code plan_server(struct setup_plan *plan, const struct rendering *rendering,
                                   struct error *err)
{
    struct text folders = {0}, settings = {0};
    struct server_facts facts = {0};
    const struct rendering carried = {.spec = rendering->spec, .host = rendering->host, .facts = &facts};
    enum error_code code = check_server(rendering, err);

    if (code == ERR_OK && rendering->spec->role == SETUP_DATABASE)
        code = compare_with_primary(plan, rendering, &folders, err);
    if (code == ERR_OK)
        code = plan_receive(plan, &folders, err);
    if (code == ERR_OK && !rendering->facts->replicates)
        code = plan_accounts(plan, rendering->spec, err);
    plan_old_slot(plan, rendering->facts);
    if (code == ERR_OK)
        code = carry_plan(plan, rendering->spec, rendering->facts, &facts, err);
    if (code == ERR_OK)
        code = plan_configuration(plan, &carried, &settings, err);
    if (code == ERR_OK) {
        plan_restart(plan, rendering, settings.data);
        carry_plan_archiving(plan);
        plan_boot(plan);
        add_notices(plan, rendering);
    }
    server_facts_free(&facts);
    text_free(&folders);
    text_free(&settings);
    return code;
}

static enum error_code plan_unless_managed(struct setup_plan *plan, const struct setup_spec *spec,
                                           struct error *err)
{
    const struct setup_host *host = &plan->host;
    struct server_facts facts = {0};
    enum error_code code;

    /* The agent is enabled last. From then on the server is its business, and may be down or a standby. */
    if (host->agent_configured &&
        (access(SETUP_IDENTITY, F_OK) == 0 || unit_is_in_use("mha4rdb-agent.service")))
        return ERR_OK;
    TRY(find_check_version(host->server, host->version, err));
    if (!host->runs)
        return error_set(err, ERR_REFUSED,
                         "%s is not running, so its contents cannot be checked; start it: systemctl start %s",
                         host->unit, host->unit);
    code = postgresql_probe(host, &facts, err);
    if (code == ERR_OK)
        code = plan_server(plan, &(struct rendering){.spec = spec, .host = host, .facts = &facts}, err);
    server_facts_free(&facts);
    return code;
}

enum error_code postgresql_plan(struct setup_plan *plan, const struct rendering *rendering, struct error *err)
{
    static const char *const rebuilds[] = {POSTGRESQL_RECEIVE_SOCKET, NULL};

    TRY(plan_unless_managed(plan, rendering->spec, err));
    plan_enable(plan, rebuilds, "enable the socket that rebuilds use");
    return ERR_OK;
}
