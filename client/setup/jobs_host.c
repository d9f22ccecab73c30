#include "client/setup/jobs_host.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/arbiter.h"
#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "common/base/data_dir.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/run.h"
#include "common/group/membership.h"
#include "common/status/jobs.h"

#define COMMAND_MS (6 * 60 * 1000) /* more than the unit may take to stop and start */
#define AS_MHA4RDB "env", "--chdir=/", "runuser", "-u", "mha4rdb", "--"

static bool path_exists(const char *path)
{
    return access(path, F_OK) == 0;
}

/* ---- which cluster ---- */

static void name_parts(struct jobs_host *host, const char *cluster, bool arbiter)
{
    *host = (struct jobs_host){
        .arbiter = arbiter, .file = FILES_CONFIGURATION "/" JOBS_FILE_NAME, .unit = "mha4rdb-jobs.service"};
    snprintf(host->cluster, sizeof host->cluster, "%s", cluster);
    if (arbiter) {
        snprintf(host->file, sizeof host->file, FILES_CONFIGURATION "/jobs-%s.conf", cluster);
        snprintf(host->unit, sizeof host->unit, "mha4rdb-jobs@%s.service", cluster);
    }
    text_append(host->aside, sizeof host->aside, "%s.off", host->file);
}

/* `settings` is agent.conf, or an entry of arbiter.conf. Returns whether it is the wanted cluster. */
static bool take_cluster(const char *settings, bool arbiter, const char *wanted, struct jobs_host *host)
{
    char cluster[SETUP_NAME_BYTES], self[SETUP_NAME_BYTES] = "", name[SETUP_NAME_BYTES];
    struct conf_element node = {0};

    if (!conf_get(settings, "cluster", cluster, sizeof cluster) || !group_name_valid(cluster) ||
        (wanted && strcmp(cluster, wanted) != 0))
        return false;
    name_parts(host, cluster, arbiter);
    host->no_database = conf_get(settings, "database.kind", name, sizeof name) && strcmp(name, "none") == 0;
    conf_get(settings, "node", self, sizeof self);
    while (conf_next_element(settings, "nodes", &node))
        if (conf_get(settings + node.begin + 1, "name", name, sizeof name) && strcmp(name, self) != 0)
            text_append(host->others, sizeof host->others, "%s%s", host->others[0] ? ", " : "", name);
    return true;
}

enum error_code jobs_host_find(const char *cluster, struct jobs_host *host, struct error *err)
{
    struct text agent = {0}, arbiter = {0};
    struct conf_element entry = {0};
    unsigned found = 0;

    if (file_read(FILES_AGENT, &agent, NULL) == ERR_OK)
        found += take_cluster(agent.data, false, cluster, host);
    if (file_read(FILES_ARBITER, &arbiter, NULL) == ERR_OK)
        while (found < (cluster ? 1 : 2) && conf_next_element(arbiter.data, "clusters", &entry))
            found += take_cluster(arbiter.data + entry.begin + 1, true, cluster, host);
    text_free(&agent);
    text_free(&arbiter);
    if (found > 1)
        return error_set(err, ERR_INVALID, "this host is in several clusters; name one with --cluster NAME");
    if (!found && cluster)
        return error_set(err, ERR_INVALID, "there is no cluster \"%s\" on this host", cluster);
    return found ? ERR_OK
                 : error_set(err, ERR_REFUSED,
                             "neither " FILES_AGENT " nor " FILES_ARBITER
                             " names a cluster; first run `mhactl setup` or `mhactl join`");
}

/* ---- settings ---- */

bool jobs_host_get(const struct jobs_host *host, const char *name, char *value, size_t size)
{
    struct text text = {0};
    bool set = file_read(path_exists(host->file) ? host->file : host->aside, &text, NULL) == ERR_OK &&
               conf_get(text.data, name, value, size);

    text_free(&text);
    return set;
}

void jobs_host_data_dir(const struct jobs_host *host, char *path, size_t size)
{
    if (!jobs_host_get(host, "data_dir", path, size))
        snprintf(path, size, "/var/lib/mha4rdb/jobs%s%s", host->arbiter ? "-" : "",
                 host->arbiter ? host->cluster : "");
}

enum error_code jobs_host_list_networks(const char *networks, bool no_database, struct text *list,
                                        struct error *err)
{
    text_clear(list);
    text_add(list, "[%s", no_database ? "\"" JOBS_HOST_LOOPBACK "\"" : "");
    for (const char *at = networks; !list->failed; at++) {
        struct ip_address address;
        unsigned prefix;
        const char *network = at + strspn(at, " ");
        int size = (int)strspn(network, "0123456789abcdefABCDEF.:/");

        at = network + size + strspn(network + size, " ");
        if (!size || (*at && *at != ',') ||
            (no_database && !ip_address_parse_prefix(SPRINTF("%.*s", size, network), &address, &prefix)))
            return error_set(err, ERR_INVALID,
                             "--allow takes networks, separated by commas: 192.0.2.0/24,198.51.100.7");
        if (!strstr(list->data, SPRINTF("\"%.*s\"", size, network)))
            text_add(list, "%s\"%.*s\"", list->size > 1 ? ", " : "", size, network);
        if (!*at)
            break;
    }
    text_add(list, "]");
    return list->failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

void jobs_host_open_port(struct text *text, const char *allow)
{
    char value[8192];

    if (!conf_get(text->data, "beanstalk", value, sizeof value))
        conf_set(text, "beanstalk", "{\n    listen = \"*:11300\";\n    ranges_cover_members = false;\n}");
    /* As an earlier version wrote it. */
    if (strchr(allow, ':') && conf_get(text->data, "beanstalk.listen", value, sizeof value) &&
        strcmp(value, "0.0.0.0:11300") == 0)
        conf_set_string(text, "beanstalk.listen", "*:11300");
    conf_set(text, "beanstalk.allow", allow);
}

static enum error_code render_file(const struct jobs_host *host, const char *allow, unsigned port,
                                   struct text *text, struct error *err)
{
    const char *source = path_exists(host->file) ? host->file : path_exists(host->aside) ? host->aside : NULL;
    char value[16];

    TRY(source ? file_read(source, text, err) : file_read_sample(JOBS_FILE_NAME, text, err));
    if (host->arbiter)
        conf_set_string(text, "cluster", host->cluster);
    snprintf(value, sizeof value, "%u", port);
    if (port)
        conf_set(text, "port", value);
    if (allow)
        jobs_host_open_port(text, allow);
    return text->failed ? error_set(err, ERR_NO_MEMORY, "out of memory for %s", host->file) : ERR_OK;
}

/* ---- on ---- */

struct daemon jobs_host_daemon(const struct jobs_host *host)
{
    return (struct daemon){
        .file = host->file, .unit = host->unit, .user = "mha4rdb", .program = "/usr/sbin/mha4rdb-jobs"};
}

/* `old` NULL: there is no file. */
static enum error_code put_into_force(const struct jobs_host *host, const char *old, const char *text,
                                      struct error *err)
{
    const struct daemon daemon = jobs_host_daemon(host);
    enum error_code code = daemon_put_into_force(&daemon, old, text, err);

    if (code != ERR_OK)
        text_append(err->text, sizeof err->text, "\n%s",
                    unit_is(host->unit, "ActiveState", "active") ? "Jobs run here as before."
                                                                 : "Jobs do not run on this host.");
    return code;
}

enum error_code jobs_host_switch_on(const struct jobs_host *host, const char *allow, unsigned port,
                                    struct error *err)
{
    int lock = file_lock(FILES_CONFIGURATION);
    struct text old = {0}, text = {0};
    enum error_code code = path_exists(host->file) ? file_read(host->file, &old, err) : ERR_OK;

    if (code == ERR_OK)
        code = render_file(host, allow, port, &text, err);
    if (code == ERR_OK)
        code = put_into_force(host, old.data, text.data, err);
    text_free(&old);
    text_free(&text);
    io_close(&lock);
    return code;
}

/* ---- off ---- */

/* A directory without a store is not ours to empty. */
static bool has_store(const char *data_dir)
{
    char lock[PATH_MAX + 8];

    snprintf(lock, sizeof lock, "%s/" LOCK_FILE, data_dir);
    return data_dir[0] == '/' && path_exists(lock);
}

/* The lock goes last: it shows that something is left. */
static enum error_code delete_store(const char *data_dir, struct error *err)
{
    if (has_store(data_dir) &&
        (run_capture(ARGV(AS_MHA4RDB, "find", "-H", data_dir, "-maxdepth", "1", "-type", "f", "!", "-name",
                          LOCK_FILE, "-delete"),
                     NULL, COMMAND_MS, NULL, err) ||
         run_capture(ARGV(AS_MHA4RDB, "find", "-H", data_dir, "-maxdepth", "1", "-type", "f", "-delete"),
                     NULL, COMMAND_MS, NULL, err)))
        return error_prefix(err, "%s cannot be emptied", data_dir);
    return ERR_OK;
}

enum error_code jobs_host_switch_off(const struct jobs_host *host, bool delete_data, struct error *err)
{
    int lock = file_lock(FILES_CONFIGURATION);
    enum error_code code = ERR_OK;
    char data_dir[PATH_MAX];

    if (path_exists(host->file) || unit_is_in_use(host->unit))
        code = run_capture(ARGV("systemctl", "disable", "--now", host->unit), NULL, COMMAND_MS, NULL, err);
    run_capture(ARGV("systemctl", "reset-failed", host->unit), NULL, COMMAND_MS, NULL, NULL);
    if (code == ERR_OK && !file_rename(host->file, host->aside) && errno != ENOENT)
        code = error_set(err, ERR_IO, "%s cannot be renamed: %s", host->file, strerror(errno));
    jobs_host_data_dir(host, data_dir, sizeof data_dir);
    if (code == ERR_OK && delete_data)
        code = delete_store(data_dir, err);
    io_close(&lock);
    return code;
}

static bool set_store_aside(const char *data_dir)
{
    struct foreign_place place;
    char aside[sizeof place.path + 8];
    bool moved;

    if (foreign_enter(data_dir, 0, false, &place, NULL) != ERR_OK)
        return false;
    snprintf(aside, sizeof aside, "%s.left", place.path);
    moved = file_rename(place.path, aside);
    foreign_leave(&place);
    return moved;
}

enum error_code jobs_host_leave(const char *cluster, bool last, bool dry_run, FILE *out, struct error *err)
{
    struct jobs_host host;
    char data_dir[PATH_MAX], aside[PATH_MAX + 8];

    if (cluster && !group_name_valid(cluster))
        return ERR_OK;
    name_parts(&host, cluster ?: "", cluster != NULL);
    jobs_host_data_dir(&host, data_dir, sizeof data_dir);
    if (!path_exists(host.file) && !path_exists(host.aside) && !has_store(data_dir))
        return ERR_OK;
    last = last && has_store(data_dir);
    snprintf(aside, sizeof aside, "%s.left", data_dir);
    if (last && path_exists(aside))
        return error_set(err, ERR_REFUSED, "%s has the jobs of an earlier cluster; remove it, and try again",
                         aside);
    fprintf(out, "%s%s: switch jobs off, and %s %s\n", dry_run ? "# " : "", host.unit,
            last ? "move their data to" : "delete their data in", last ? aside : data_dir);
    fflush(out);
    if (dry_run)
        return ERR_OK;
    TRY(jobs_host_switch_off(&host, !last, err));
    if (last && !set_store_aside(data_dir))
        return error_set(err, ERR_IO, "%s cannot be renamed: %s; save it, and run mhactl job off --delete",
                         data_dir, strerror(errno));
    if (host.arbiter) { /* it keeps nothing of a cluster that has gone */
        foreign_remove(data_dir, 0, NULL);
        unlink(host.aside);
    }
    return ERR_OK;
}
