/* A member's PostgreSQL server becomes standalone. Each step can be repeated. */
#include <string.h>
#include <unistd.h>

#include "client/setup/host/certificate.h"
#include "client/setup/postgres/postgresql.h"
#include "client/setup/tls/tls.h"
#include "common/base/config.h"
#include "common/base/edit.h"
#include "common/base/note.h"
#include "common/base/secret.h"
#include "db/own_address.h"

#define IN_AUTO_CONF "sourcefile LIKE '%/postgresql.auto.conf'"

/* A promotion replays all that was received. Limits with a plus sign are postgresql-before-start's. A rule
 * from before the cluster would make commits wait for a standby that is gone. */
static const char promote[] =
    "ALTER SYSTEM RESET primary_conninfo;\n"
    "ALTER SYSTEM RESET primary_slot_name;\n"
    "ALTER SYSTEM RESET synchronous_standby_names;\n"
    "SELECT 'ALTER SYSTEM SET synchronous_standby_names = ''''' FROM pg_file_settings\n"
    "    WHERE lower(name) = 'synchronous_standby_names' AND setting <> '' \\gexec\n"
    "SELECT pg_reload_conf();\n"
    "SELECT pg_promote(true, 86400) WHERE pg_is_in_recovery();\n"
    "SELECT format('ALTER SYSTEM RESET %I', name) FROM pg_file_settings\n"
    "    WHERE " IN_AUTO_CONF " AND name ~ '^max_' AND setting ~ '^[+]' \\gexec\n";

/* Before mha4rdb.conf is removed: of the libraries only the guard goes, even if others were added to that file
 * or the list is in postgresql.auto.conf. */
static const char unload[] =
    "WITH lists AS (SELECT seqno, sourcefile ~ '/mha4rdb.conf$' AS ours,\n"
    "    ARRAY(SELECT quote_literal(btrim(element, ' \"'))\n"
    "          FROM string_to_table(setting, ',') element) AS list\n"
    "    FROM pg_file_settings WHERE lower(name) = 'shared_preload_libraries')\n"
    "SELECT 'ALTER SYSTEM SET shared_preload_libraries = '\n"
    "    || coalesce(nullif(array_to_string(wanted, ', '), ''), 'DEFAULT')\n"
    "    FROM array_remove((SELECT list FROM lists ORDER BY seqno DESC LIMIT 1),\n"
    "                      quote_literal('" POSTGRESQL_GUARD "')) wanted\n"
    "    WHERE wanted IS DISTINCT FROM\n"
    "        (SELECT list FROM lists WHERE NOT ours ORDER BY seqno DESC LIMIT 1) \\gexec\n"
    "SELECT 'ALTER SYSTEM RESET ' || unnest('{ssl, ssl_cert_file, ssl_key_file}'::text[])\n"
    "    WHERE current_setting('ssl_key_file') = '" CERTIFICATE_FILE "' \\gexec\n";

/* The schema goes too: a later cluster counts its epochs from the beginning. A role that has been given
 * privileges in another database cannot be dropped from here. */
static const char clean_up[] =
    "SET synchronous_commit = local;\n"
    "DROP SCHEMA IF EXISTS mha4rdb CASCADE;\n"
    "DO $$ DECLARE name text; BEGIN\n"
    "    FOR name IN SELECT rolname FROM pg_roles WHERE rolname IN ('mha4rdb', '" POSTGRESQL_REPLICATION_USER
    "') LOOP\n"
    "        EXECUTE format('ALTER ROLE %1$I NOLOGIN; REASSIGN OWNED BY %1$I TO CURRENT_USER; DROP OWNED BY "
    "%1$I', name);\n"
    "        BEGIN EXECUTE format('DROP ROLE %I', name); EXCEPTION WHEN dependent_objects_still_exist THEN "
    "END;\n"
    "    END LOOP;\n"
    "END $$;\n"
    "SELECT pg_terminate_backend(active_pid, 10000) FROM pg_replication_slots WHERE slot_name ~ "
    "'^mha4rdb_';\n"
    "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name ~ '^mha4rdb_';\n";

/* Not if it was dropped, or a rebuild was cut off half way. */
static bool has_database(const struct setup_host *host)
{
    char path[2 * SETUP_PATH_BYTES];

    snprintf(path, sizeof path, "%s/global/pg_control", host->postgresql.data);
    return host->postgresql.data[0] && access(path, F_OK) == 0;
}

/* The restart ends any commit that still waits for a standby, which lifting the rule would acknowledge. It
 * comes while the unit still runs postgresql-before-start, without which a standby may not start. */
enum error_code postgresql_plan_close(struct setup_plan *plan, struct server_facts *facts, struct error *err)
{
    (void)facts, (void)err;
    if (!has_database(&plan->host))
        return ERR_OK;
    if (access(SETUP_IDENTITY, F_OK) != 0) {
        if (!plan->host.runs)
            plan_add_command(plan, STEP_COMMAND, "start the server", "systemctl start %s", plan->host.unit);
        return ERR_OK;
    }
    plan_add_command(plan, STEP_COMMAND, "stop the agent", "systemctl stop mha4rdb-agent.service");
    plan_add_command(plan, STEP_COMMAND, "restart the server", "systemctl restart %s", plan->host.unit);
    return ERR_OK;
}

static bool primary_answers(struct setup_plan *plan, const char *conf)
{
    struct setup_spec spec = {0};

    setup_read_nodes(conf, &spec);
    conf_get(conf, "node", spec.node, sizeof spec.node);
    if (!plan->primary.address[0])
        return server_find_primary(&plan->host, &spec, 0, &plan->primary, &(struct error){0}) == ERR_OK;
    server_name_primary(&spec, &plan->primary);
    return server_ask_primary(&plan->host, &plan->primary, "", NULL, &(struct error){0}) == ERR_OK;
}

/* Does the cluster go on without this host? Its slot there is left to the agent, because a successor of the
 * same name may be using it. */
static bool find_primary(struct setup_plan *plan, const char *conf)
{
    struct server_login *login = &plan->primary;
    char path[SETUP_PATH_BYTES];

    /* Its site's address need not be the primary's. */
    if (conf_get(conf, "site", path, sizeof path) ||
        !conf_get(conf, "vip.address", login->address, sizeof login->address))
        login->address[0] = '\0';
    if (!conf_get(conf, "database.replication_user", login->user, sizeof login->user) ||
        !conf_get(conf, "database.replication_password_file", path, sizeof path) ||
        file_read_line(path, login->password, sizeof login->password, NULL) != ERR_OK)
        return false;
    if (conf_get(conf, TLS_CA_SETTING, path, sizeof path) && path[0]) {
        note_read(path, login->ca, sizeof login->ca);
        if (!login->ca[0])
            return false;
    }
    login->port = plan->host.port;
    secret_keep(login->password);
    return (!login->address[0] || !own_address(login->address)) && primary_answers(plan, conf);
}

static void plan_standalone(struct setup_plan *plan, const char *conf)
{
    bool goes_on = find_primary(plan, conf);

    if (!has_database(&plan->host))
        return;
    /* Its next timeline has a number that the cluster will use too. */
    if (goes_on)
        plan_add_command(plan, STEP_STATEMENTS,
                         "keep this server out of the cluster's WAL archive, if there is one",
                         "SELECT unnest(ARRAY['ALTER SYSTEM SET archive_mode = off', 'ALTER SYSTEM SET "
                         "archive_library = ''''',\n"
                         "    'ALTER SYSTEM SET archive_command = ''true''']) WHERE "
                         "current_setting('archive_mode') <> 'off' \\gexec\n");
    plan_add_command(plan, STEP_STATEMENTS, "make the server standalone and writable; its data is kept", "%s",
                     promote);
}

static void plan_remove(struct setup_plan *plan, const char *why, const char *folder, int length,
                        const char *name)
{
    char path[2 * SETUP_PATH_BYTES];

    snprintf(path, sizeof path, "%.*s/%s", length, folder, name);
    if (access(path, F_OK) == 0)
        plan_add(plan, STEP_REMOVE, why, path, &(struct text){0});
}

static enum error_code plan_files(struct setup_plan *plan, struct error *err)
{
    const struct setup_postgresql *server = &plan->host.postgresql;
    const char *const marked[] = {server->config_file, server->hba_file};
    const char *ours = plan->host.options_file;
    int folder = (int)(strrchr(ours, '/') - ours);
    struct text text = {0};

    for (unsigned i = 0; i < sizeof marked / sizeof marked[0]; i++) {
        TRY(plan_read(plan, marked[i], &text, err));
        postgresql_remove_marked(&text);
        plan_write(plan, "without the lines that setup added", marked[i], &text);
    }
    plan_remove(plan, "the cluster's settings", ours, folder, "mha4rdb.conf");
    plan_remove(plan, "the cluster's settings", ours, folder, "conf.d/mha4rdb.conf");
    plan_remove(plan, "the replication password", server->data, SETUP_PATH_BYTES, "mha4rdb.pgpass");
    if (server->start_file[0]) {
        plan_read(plan, server->start_file, &text, NULL);
        postgresql_render_start("auto", &text);
        plan_write(plan, "start the server at boot", server->start_file, &text);
    } else {
        plan_add_command(plan, STEP_COMMAND, "start the server at boot", "systemctl enable %s",
                         plan->host.unit);
    }
    return ERR_OK;
}

enum error_code postgresql_plan_open(struct setup_plan *plan, const char *agent_conf, struct error *err)
{
    if (!plan->host.postgresql.data[0])
        return ERR_OK;
    /* A standby whose join never got as far as the agent stays a standby. */
    if (access(SETUP_IDENTITY, F_OK) == 0)
        plan_standalone(plan, agent_conf);
    if (has_database(&plan->host))
        plan_add_command(plan, STEP_STATEMENTS, "stop preloading the guard", "%s", unload);
    TRY(plan_files(plan, err));
    if (has_database(&plan->host))
        plan_add_command(plan, STEP_STATEMENTS, "drop the cluster's roles, schema and slots",
                         "SELECT pg_reload_conf();\n"
                         "SELECT NOT pg_is_in_recovery() AS writable \\gset\n\\if :writable\n%s\\endif\n",
                         clean_up);
    plan_add_command(plan, STEP_COMMAND, "release the server's unit",
                     "systemctl stop mha4rdb-member.service");
    plan_add_command(plan, STEP_COMMAND, "reload systemd", "systemctl daemon-reload");
    return ERR_OK;
}
