#include "kube/pod/engine.h"

#include <glob.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/program_path.h"
#include "common/base/text.h"
#include "kube/api/object.h"

#define OWN_PATH KUBE_PROGRAMS "/bin:" KUBE_PROGRAMS "/libexec:"
#define SCRIPT_TOOLS "/bin/sh awk find grep sed sync "
#define MARIADB_TOOLS \
    SCRIPT_TOOLS "tac flock mountpoint mariadb-install-db mariadb-backup mbstream mariadb-binlog"

const struct engine engines[] = {
    {.name = "mariadb",
     .id = CATALOGUE_MARIADB,
     .server = "mariadbd",
     .client = "mariadb",
     .tools = MARIADB_TOOLS,
     .backup_tools = "setsid",
     .socket = POD_MYSQL_SOCKET,
     .telltale = "aria_log_control",
     .settings_sample = "mariadb.cnf",
     .accounts_sample = "accounts.sql",
     .rebuild = "donate = \"env MYSQL_HOME=" KUBE_ETC " mariadb-donate --user=" POD_COPY_USER "\"; "
                "receive = \"mariadb-receive --datadir=" POD_SERVER_DATA "\";",
     .oldest = 100600,
     .stop_signal = SIGTERM},
    {.name = "galera",
     .id = CATALOGUE_MARIADB,
     .galera = true,
     .server = "mariadbd",
     .client = "mariadb",
     .tools = MARIADB_TOOLS " wsrep_sst_mariabackup /bin/bash my_print_defaults ps socat ss|lsof",
     .backup_tools = "setsid",
     .socket = POD_MYSQL_SOCKET,
     .telltale = "aria_log_control",
     .settings_sample = "galera.cnf",
     .accounts_sample = "accounts-galera.sql",
     .oldest = 100600,
     .stop_signal = SIGTERM},
    {.name = "mysql",
     .id = CATALOGUE_MYSQL,
     .server = "mysqld",
     .client = "mysql",
     .tools = SCRIPT_TOOLS "tac timeout", /* the official image may lack util-linux and diffutils */
     .backup_tools = "tar",
     .socket = POD_MYSQL_SOCKET,
     .telltale = "mysql.ibd",
     .settings_sample = "mysql.cnf",
     .accounts_sample = "accounts-mysql.sql",
     .rebuild = "binlog_dir = \"" POD_SERVER_DATA "\";",
     .oldest = 80027,
     .stop_signal = SIGTERM},
    {.name = "postgresql",
     .id = CATALOGUE_POSTGRESQL,
     .server = "postgres",
     .client = "psql",
     .tools =
         SCRIPT_TOOLS "/bin/bash cmp flock mountpoint xargs initdb pg_basebackup pg_controldata pg_rewind "
                      "pg_waldump",
     .backup_tools = "tar",
     .socket = KUBE_RUN "/.s.PGSQL.5432",
     .telltale = "PG_VERSION",
     .settings_sample = "postgresql.conf",
     .accounts_sample = "accounts-postgresql.sql",
     .rebuild = "receive = \"postgresql-receive --datadir=" POD_SERVER_DATA "\";",
     .oldest = 150000,
     .stop_signal = SIGINT},
    {0},
};

const struct engine *engine_of(const json_t *spec)
{
    for (const struct engine *engine = engines; engine->name; engine++)
        if (object_is(spec, "engine", engine->name))
            return engine;
    return NULL;
}

void engine_list_tools(const json_t *spec, char *names, size_t size)
{
    const struct engine *engine = engine_of(spec);

    snprintf(names, size, "%s %s %s", engine->server, engine->client, engine->tools);
    if (object_at(spec, "backup") || object_at(spec, "restore"))
        text_append(names, size, " %s", engine->backup_tools);
}

enum error_code engine_read_version(const struct engine *engine, const char *printed, unsigned *version,
                                    struct error *err)
{
    const char *mark = engine->id == CATALOGUE_POSTGRESQL ? "(PostgreSQL) " : " Ver ";
    const char *found = strstr(printed, mark);
    unsigned major = 0, minor = 0, patch = 0;

    if (!found || sscanf(found + strlen(mark), "%u.%u.%u", &major, &minor, &patch) < 1 ||
        (engine->id == CATALOGUE_MARIADB) != (strstr(found, "MariaDB") != NULL))
        return error_set(err, ERR_REFUSED, "spec.engine is %s, but the image has \"%s\"; change spec.image",
                         engine->name, printed);
    *version = major * 10000 + minor * 100 + patch;
    if (*version < engine->oldest)
        return error_set(err, ERR_REFUSED, "the image has %s %u.%u.%u; set spec.image to %u.%u.%u or later",
                         engine->galera ? "mariadb" : engine->name, major, minor, patch,
                         engine->oldest / 10000, engine->oldest / 100 % 100, engine->oldest % 100);
    return ERR_OK;
}

/* Distributions keep PostgreSQL's programs off the PATH, or behind slow wrappers. */
static void add_postgresql_folder(struct text *path)
{
    char program[PATH_MAX] = "";
    glob_t found;

    if (!program_path_find(NULL, "postgres", program)) {
        if (glob("/usr/{lib/postgresql/,pgsql-}*/bin/postgres", GLOB_BRACE, NULL, &found) != 0)
            return;
        snprintf(program, sizeof program, "%s", found.gl_pathv[found.gl_pathc - 1]);
        globfree(&found);
    }
    text_add(path, "%.*s:", (int)(strrchr(program, '/') - program), program);
}

void engine_set_environment(const struct engine *engine)
{
    const char *before = getenv("PATH") ?: "/bin";
    struct text path = {0};

    text_add(&path, OWN_PATH);
    if (engine && engine->id == CATALOGUE_POSTGRESQL) {
        add_postgresql_folder(&path);
        setenv("PGDATA", POD_SERVER_DATA, 1);
        setenv("PGHOST", KUBE_RUN, 1);
        setenv("PGUSER", "postgres", 1);
    } else if (engine) {
        setenv("MYSQL_HOME", KUBE_ETC, 1);
        if (engine->id == CATALOGUE_MYSQL) /* our client library needs caching_sha2_password.so */
            setenv("MARIADB_PLUGIN_DIR", KUBE_PROGRAMS "/lib/plugin", 1);
    }
    text_add(&path, "%s:" PROGRAM_PATH_SERVICES ":/usr/libexec", before);
    if (!path.failed && strncmp(before, OWN_PATH, strlen(OWN_PATH)) != 0)
        setenv("PATH", path.data, 1);
    text_free(&path);
}

const struct engine *engine_enter(struct kube_pod *pod)
{
    struct error err = {.text = "this pod has no database"};
    const struct engine *engine = kube_pod_read(pod, &err) == ERR_OK ? engine_of(pod->spec) : NULL;

    if (engine)
        engine_set_environment(engine);
    else
        log_error("%s", err.text);
    return engine;
}
