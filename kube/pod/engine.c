#include "kube/pod/engine.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/program_path.h"
#include "common/base/text.h"
#include "kube/api/object.h"

#define OWN_PATH KUBE_PROGRAMS "/bin:" KUBE_PROGRAMS "/libexec:"

const struct db_profile *engine_of(const json_t *spec)
{
    return db_profile_find(object_text(spec, "engine"));
}

const char *engine_socket(const struct db_profile *engine)
{
    return engine == &db_postgresql ? KUBE_RUN "/.s.PGSQL.5432" : POD_MYSQL_SOCKET;
}

void engine_list_tools(const json_t *spec, char *names, size_t size)
{
    const struct db_profile *engine = engine_of(spec);

    snprintf(names, size, "%s %s %s", engine->server, engine->client, engine->tools);
    if (object_at(spec, "backup") || object_at(spec, "restore"))
        text_append(names, size, " %s", engine->backup_tools);
}

enum error_code engine_read_version(const struct db_profile *engine, const char *printed, unsigned *version,
                                    struct error *err)
{
    char text[PROFILE_VERSION_BYTES];
    const struct db_profile *found = db_profile_identify(printed, text);
    const char *needed;

    if (!found || found->catalogue != engine->catalogue)
        return error_set(err, ERR_REFUSED, "spec.engine is %s, but the image has \"%s\"; change spec.image",
                         engine->name, printed);
    *version = db_profile_number(text);
    needed = db_profile_upgrade(engine, *version);
    if (needed)
        return error_set(err, ERR_REFUSED, "the image has %s %s; set spec.image to %s or later", found->name,
                         text, needed);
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

void engine_set_environment(const struct db_profile *engine)
{
    const char *before = getenv("PATH") ?: "/bin";
    struct text path = {0};

    text_add(&path, OWN_PATH);
    if (engine == &db_postgresql) {
        add_postgresql_folder(&path);
        setenv("PGDATA", POD_SERVER_DATA, 1);
        setenv("PGHOST", KUBE_RUN, 1);
        setenv("PGUSER", "postgres", 1);
    } else if (engine) {
        setenv("MYSQL_HOME", KUBE_ETC, 1);
        if (engine == &db_mysql) /* our client library needs caching_sha2_password.so */
            setenv("MARIADB_PLUGIN_DIR", KUBE_PROGRAMS "/lib/plugin", 1);
    }
    text_add(&path, "%s:" PROGRAM_PATH_SERVICES ":/usr/libexec", before);
    if (!path.failed && strncmp(before, OWN_PATH, strlen(OWN_PATH)) != 0)
        setenv("PATH", path.data, 1);
    text_free(&path);
}

const struct db_profile *engine_enter(struct kube_pod *pod)
{
    struct error err = {.text = "this pod has no database"};
    const struct db_profile *engine = kube_pod_read(pod, &err) == ERR_OK ? engine_of(pod->spec) : NULL;

    if (engine)
        engine_set_environment(engine);
    else
        log_error("%s", err.text);
    return engine;
}
