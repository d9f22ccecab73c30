/* All that must happen in a new container before its agent or arbiter starts. */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/program.h"
#include "common/base/program_path.h"
#include "kube/pod/certificate.h"
#include "kube/pod/held.h"
#include "kube/pod/output.h"
#include "kube/pod/tls_options.h"
#include "kube/pod/volume.h"

#define GALERA_LIBRARY "libgalera_smm.so"

static bool find_any_program(const char *choices, char path[PATH_MAX])
{
    char names[64], *rest = names;

    snprintf(names, sizeof names, "%s", choices);
    for (const char *name; (name = strsep(&rest, "|"));)
        if (program_path_find(NULL, name, path))
            return true;
    return false;
}

/* Its tools have the names of GNU's, but lack options on which the scripts that guard acknowledged rows rely. They
 * are links to one program. */
static bool is_busybox(const char *path)
{
    char real[PATH_MAX], busybox[PATH_MAX];
    struct stat tool, other;

    if (realpath(path, real) && strstr(strrchr(real, '/'), "/busybox"))
        return true;
    return stat(path, &tool) == 0 && tool.st_nlink > 1 && program_path_find(NULL, "busybox", busybox) &&
           stat(busybox, &other) == 0 && tool.st_dev == other.st_dev && tool.st_ino == other.st_ino;
}

static bool find_provider(struct pod_server *server)
{
    glob_t found;

    if (glob("/usr/{,local/mysql/}lib{,64}/{galera*/,}" GALERA_LIBRARY, GLOB_BRACE, NULL, &found) != 0)
        return false;
    snprintf(server->provider, sizeof server->provider, "%s", found.gl_pathv[0]);
    globfree(&found);
    return true;
}

static enum error_code check_image(const json_t *spec, struct pod_server *server, struct error *err)
{
    char names[512], missing[512] = "", unfit[512] = "", path[PATH_MAX], *rest = names;

    if (server->engine->galera && !find_provider(server))
        strcpy(missing, "/usr/lib/galera/" GALERA_LIBRARY);
    engine_list_tools(spec, names, sizeof names);
    for (const char *name; (name = strsep(&rest, " "));)
        if (!find_any_program(name, path))
            text_append(missing, sizeof missing, "%s%s", missing[0] ? ", " : "", name);
        else if (is_busybox(path))
            text_append(unfit, sizeof unfit, "%s%s", unfit[0] ? ", " : "", name);
    if (unfit[0])
        return error_set(
            err, ERR_REFUSED,
            "the image has BusyBox in place of GNU's tools (%s), as Alpine does; set spec.image to "
            "one that is based on Debian or the like, such as %s",
            unfit, server->engine->image);
    if (missing[0])
        return error_set(err, ERR_REFUSED,
                         "the image lacks programs that engine %s needs: %s; change spec.image",
                         engine_of(spec)->name, missing);
    return ERR_OK;
}

static enum error_code find_version(struct pod_server *server, struct error *err)
{
    const struct db_profile *engine = server->engine;
    bool postgresql = engine == &db_postgresql;
    struct pod_job job = {.output.quiet = true};

    TRY(pod_job_run(&job,
                    postgresql ? ARGV(engine->server, "--version")
                               : ARGV(engine->server, "--no-defaults", "--version"),
                    err));
    TRY(engine_read_version(engine, job.output.last, &server->version, err));
    if (!postgresql)
        return ERR_OK;
    snprintf(server->guard, sizeof server->guard, KUBE_PROGRAMS "/lib/postgresql/%u/mha4rdb_guard.so",
             server->version / 10000);
    if (access(server->guard, R_OK) != 0) { /* `mhactl check` says what that means */
        log_warning("the programs' image has no mha4rdb_guard for PostgreSQL %u", server->version / 10000);
        server->guard[0] = '\0';
    }
    return ERR_OK;
}

static bool link_plugin(const char *path)
{
    char link[PATH_MAX];

    snprintf(link, sizeof link, POD_PLUGINS "%s", strrchr(path, '/'));
    unlink(link);
    return symlink(path, link) == 0;
}

/* MariaDB loads plugins from one folder, and the image's is read-only. So it gets one with links to all that
 * the image has, and to the guard. If that fails it runs without the guard, and `mhactl check` says so. */
static void gather_plugins(struct pod_server *server)
{
    static const char ask[] =
        "\"$0\" --no-defaults --verbose --help 2>/dev/null | sed -n 's/^plugin-dir  *//p'";
    struct pod_job job = {.output.quiet = true};
    char pattern[OUTPUT_CAUSE_BYTES + 2];
    struct error ignored;
    glob_t found = {0};
    bool linked;

    if (server->engine != &db_mariadb)
        return;
    if (pod_job_run(&job, ARGV("/bin/sh", "-c", ask, server->engine->server), &ignored) != ERR_OK ||
        job.output.last[0] != '/') {
        log_warning("mha4rdb_guard is left out: %s does not name its plugin folder", server->engine->server);
        return;
    }
    snprintf(pattern, sizeof pattern, "%s/*", job.output.last);
    glob(pattern, 0, NULL, &found);
    linked = mkdir(POD_PLUGINS, 0755) == 0 || errno == EEXIST;
    for (size_t i = 0; linked && i < found.gl_pathc; i++)
        linked = link_plugin(found.gl_pathv[i]);
    server->has_plugins = linked && link_plugin(KUBE_PROGRAMS "/lib/mariadb/mha4rdb_guard.so");
    if (!server->has_plugins)
        log_warning("mha4rdb_guard is left out: cannot fill " POD_PLUGINS ": %s", strerror(errno));
    globfree(&found);
}

static enum error_code write_server_files(const struct kube_pod *pod, const struct pod_server *server,
                                          struct error *err)
{
    char sample[16384];
    struct text text = {0};

    TRY(volume_read_sample(server->engine->settings_sample, sample, sizeof sample, err));
    configure_server(pod, server, sample, &text);
    if (server->engine != &db_postgresql)
        return volume_update(POD_MYSQL_OPTIONS, &text, NULL, err);
    TRY(volume_update(KUBE_ETC "/postgresql.conf", &text, NULL, err));
    TRY(volume_write(KUBE_ETC "/pg_hba.conf", SPRINTF("%s%s", tls_options_for_hba(pod->spec), configure_hba),
                     err));
    return volume_write(KUBE_ETC "/pg_ident.conf", "", err);
}

static enum error_code prepare_server(const struct kube_pod *pod, struct error *err)
{
    struct pod_server server = {.engine = engine_of(pod->spec)};
    struct pod_secret held;

    gather_plugins(&server);
    volume_configure_shell(pod);
    /* The agent's test comes before a password that it refuses gets into the accounts. */
    TRY(check_image(pod->spec, &server, err));
    TRY(find_version(&server, err));
    TRY(certificate_prepare(pod, err));
    TRY(held_read(pod, KUBE_ETC, &held, err));
    server.passwords = held.passwords;
    TRY(write_server_files(pod, &server, err));
    TRY(volume_write(KUBE_ETC "/gate.conf", configure_gate, err));
    if (access(POD_SERVER_DATA, F_OK) != 0)
        TRY(pod_job_run(&(struct pod_job){0}, ARGV("mha4rdb-agent", "-t"), err));
    return volume_prepare_database(pod, &server, err);
}

int prepare_main(int argc, char **argv)
{
    static struct kube_pod pod;
    struct error err;

    /* Typed in a running pod, it would remove the server's lock files. */
    if (argc != 2 || strcmp(argv[1], "--volume-locked") != 0) {
        log_error("only `mha4rdb-kube pod` runs this command");
        return PROGRAM_EXIT_USAGE;
    }
    if (kube_pod_read(&pod, &err) == ERR_OK && configure_check(pod.spec, &err) == ERR_OK &&
        held_prepare(&pod, &err) == ERR_OK && volume_configure_member(&pod, NULL, &err) == ERR_OK &&
        (pod.arbiter || prepare_server(&pod, &err) == ERR_OK))
        return 0;
    return err.text[0] ? volume_report_fatal(err.text) : PROGRAM_EXIT_FATAL;
}
