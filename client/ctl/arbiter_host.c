#include "client/ctl/arbiter_host.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "client/setup/arbiter.h"
#include "client/setup/changes.h"
#include "client/setup/galera/garbd.h"
#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "client/setup/render.h"
#include "common/base/config.h"
#include "common/base/data_dir.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/message.h"
#include "common/base/run.h"
#include "common/group/membership.h"
#include "common/net/service_call.h"

#define UNIT "mha4rdb-arbiter.service"
#define NODES_UNIT "mha4rdb-nodes.path"
#define START_MS (30 * 60 * 1000) /* the unit's TimeoutStartSec */
#define AS_MHA4RDB "runuser", "-u", "mha4rdb", "--"

struct change {
    const char *cluster;
    bool dry_run;
    FILE *out;
    int lock;
    struct text old, text; /* of arbiter.conf; old.data NULL: there was none */
    bool listed;
    struct arbiter_entry entry;      /* in `old`, if it is listed */
    char key_file[SETUP_PATH_BYTES]; /* where a join puts it */
    char store[PATH_MAX];
};

static bool path_exists(const char *path)
{
    return access(path, F_OK) == 0;
}

/* `value` stays as it is if the file does not set it. */
static void read_setting(const char *path, const char *name, char *value, size_t size)
{
    struct text text = {0};

    if (file_read(path, &text, NULL) == ERR_OK)
        conf_get(text.data, name, value, size);
    text_free(&text);
}

const char *arbiter_host_socket(void)
{
    static char path[SETUP_PATH_BYTES];

    strcpy(path, CONTROL_ARBITER_SOCKET);
    read_setting(FILES_ARBITER, "control_socket", path, sizeof path);
    return path;
}

bool arbiter_host_lists(const char *cluster)
{
    struct arbiter_entry entry;
    struct text text = {0};
    bool listed =
        file_read(FILES_ARBITER, &text, NULL) == ERR_OK && arbiter_conf_find(text.data, cluster, &entry);

    text_free(&text);
    return listed;
}

static bool agent_has(const char *name, const char *value)
{
    char its[SETUP_PATH_BYTES] = "";

    read_setting(FILES_AGENT, name, its, sizeof its);
    return strcmp(its, value) == 0;
}

static enum error_code begin_change(struct change *change, struct error *err)
{
    char data_dir[2 * SETUP_PATH_BYTES] = "/var/lib/mha4rdb/arbiter";
    const char *cluster = change->cluster;

    change->lock = change->dry_run ? -1 : file_lock(FILES_CONFIGURATION);
    if (geteuid() != 0)
        return error_set(err, ERR_REFUSED, "this changes the host's files and services: run this as root");
    if (!group_name_valid(cluster) || strlen(cluster) >= SETUP_NAME_BYTES || strcmp(cluster, ".") == 0 ||
        strcmp(cluster, "..") == 0)
        return error_set(err, ERR_INVALID, "\"%s\" cannot be the name of an arbiter's cluster", cluster);
    if (path_exists(FILES_ARBITER)) {
        TRY(file_read(FILES_ARBITER, &change->old, err));
        text_add_bytes(&change->text, change->old.data, change->old.size);
        change->listed = arbiter_conf_find(change->old.data, cluster, &change->entry);
        conf_get(change->old.data, "data_dir", data_dir, sizeof data_dir);
    }
    snprintf(change->key_file, sizeof change->key_file, FILES_CONFIGURATION "/%s.key", cluster);
    snprintf(change->store, sizeof change->store, "%s/%s", data_dir, cluster);
    return change->text.failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}

static void end_change(struct change *change)
{
    text_free(&change->old);
    text_free(&change->text);
    io_close(&change->lock);
}

/* Whatever else lies in data_dir is not ours to delete. */
static bool has_store(const struct change *change)
{
    char lock[sizeof change->store + 16];

    snprintf(lock, sizeof lock, "%s/" LOCK_FILE, change->store);
    return path_exists(lock);
}

/* ---- steps ---- */

/* Returns whether to carry it out. */
static bool announce_step(const struct change *change, const char *subject, const char *what)
{
    changes_note("%s: %s", subject, what);
    fprintf(change->out, "%s%s: %s\n", change->dry_run ? "# " : "", subject, what);
    fflush(change->out);
    return !change->dry_run;
}

static enum error_code run_command(const struct change *change, const char *subject, const char *what,
                                   const char *const *argv, struct error *err)
{
    if (announce_step(change, subject, what))
        return run_capture(argv, NULL, START_MS, NULL, err);
    for (; *argv; argv++)
        fprintf(change->out, "%s%c", *argv, argv[1] ? ' ' : '\n');
    return ERR_OK;
}

static enum error_code delete_file(const struct change *change, const char *path, struct error *err)
{
    if (path_exists(path) && announce_step(change, path, "delete") && unlink(path) != 0)
        return error_set(err, ERR_IO, "%s cannot be removed: %s", path, strerror(errno));
    return ERR_OK;
}

static enum error_code check_file(struct error *err)
{
    const char *said;
    struct error whole;

    if (run_capture(ARGV(AS_MHA4RDB, "mha4rdb-arbiter", "-t"), NULL, START_MS, NULL, &whole) == ERR_OK)
        return ERR_OK;
    said = strstr(whole.text, FILES_ARBITER); /* without the beginning of its log line */
    return error_set(err, ERR_REFUSED, "%s", said ? said : whole.text);
}

/* ERR_REFUSED: the reply's error. *too_old: it came without a version, or refused in another one: this one's
 * program has accepted the file, and an older one cannot read an arbiter's key. */
static enum error_code ask_arbiter(const ProtobufCMessage *body, bool *too_old, struct error *err)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    struct control_client *connection = NULL;
    Mha__ControlReply *reply = NULL;
    enum error_code code = control_client_connect(arbiter_host_socket(), CTL_TIMEOUT_MS, &connection, err);

    message_set_body(&request.base, body);
    if (code == ERR_OK)
        code = control_client_ask(connection, &request, START_MS, &reply, err);
    if (code == ERR_OK && reply->error[0])
        code = error_set(err, ERR_REFUSED, "%s", reply->error);
    if (too_old)
        *too_old =
            reply && (!reply->version[0] || (code != ERR_OK && strcmp(reply->version, MHA_VERSION) != 0));
    control_client_reply_free(reply);
    control_client_close(connection);
    return code;
}

static bool is_running(void)
{
    int fd = io_connect(arbiter_host_socket(), SOCK_STREAM);
    bool listens = fd >= 0;

    io_close(&fd);
    return listens || unit_is(UNIT, "ActiveState", "active");
}

static enum error_code reload_arbiter(const struct change *change, bool may_restart, struct error *err)
{
    Mha__ReloadRequest request = MHA__RELOAD_REQUEST__INIT;
    enum error_code code;
    bool too_old;

    if (!is_running() || !announce_step(change, UNIT, "reload"))
        return ERR_OK;
    code = ask_arbiter(&request.base, &too_old, err);
    if (!too_old)
        return code;
    if (!may_restart)
        return ERR_OK;
    TRY(check_file(err));
    return run_command(change, UNIT, "too old to reload, so restart it; its other clusters reconnect",
                       ARGV("systemctl", "restart", UNIT), err);
}

static bool file_differs(const struct change *change)
{
    return !change->old.data || strcmp(change->old.data, change->text.data) != 0;
}

static enum error_code write_file(const struct change *change, const char *what, struct error *err)
{
    if (change->text.failed)
        return error_set(err, ERR_NO_MEMORY, "out of memory for " FILES_ARBITER);
    if (!file_differs(change) || !announce_step(change, FILES_ARBITER, what))
        return ERR_OK;
    return file_write(FILES_ARBITER, change->text.data, FILE_PUBLIC, err);
}

static bool put_back_file(const struct change *change)
{
    if (!announce_step(change, FILES_ARBITER, "undo the change"))
        return false;
    return change->old.data ? file_write(FILES_ARBITER, change->old.data, FILE_PUBLIC, NULL) == ERR_OK
                            : unlink(FILES_ARBITER) == 0;
}

/* ---- one more ---- */

static enum error_code compare_key(const char *path, const struct setup_spec *spec, bool *same,
                                   struct error *err)
{
    struct key_line line;
    struct keyring keyring;

    keyring_read(path, spec->cluster, &keyring, err);
    *same = key_line_parse(spec->key, strlen(spec->key), &line) &&
            keyring_find(&keyring, key_line_fingerprint(&line)) >= 0;
    explicit_bzero(&line, sizeof line);
    explicit_bzero(keyring.keys, sizeof keyring.keys);
    return keyring.count ? ERR_OK : error_prefix(err, "this host has a cluster of that name already");
}

/* Members name their cluster in the handshake, so an arbiter has one of each name. The key says which. */
static enum error_code check_name(const struct change *change, const struct setup_spec *spec,
                                  struct error *err)
{
    const char *key_file = change->listed ? change->entry.key_file : change->key_file;
    bool known = change->listed || has_store(change), same = !known;

    if (!change->listed && agent_has("cluster", spec->cluster))
        return error_set(err, ERR_REFUSED,
                         "this is a database host of a cluster named \"%s\"; its arbiter needs another host",
                         spec->cluster);
    if ((change->listed || path_exists(key_file)) && compare_key(key_file, spec, &same, err) != ERR_OK)
        return err->code = ERR_REFUSED;
    if (!same && !known)
        return error_set(err, ERR_REFUSED,
                         "%s exists but belongs to another cluster; remove it if that cluster is gone",
                         key_file);
    if (!same)
        return error_set(err, ERR_REFUSED,
                         "this arbiter already has another cluster named \"%s\". Use another arbiter; or, if "
                         "that cluster is gone, run: mhactl leave --cluster %s --removed",
                         spec->cluster, spec->cluster);
    if (change->listed && strcmp(change->entry.node, spec->node) != 0)
        return error_set(
            err, ERR_REFUSED,
            "this arbiter is \"%s\" in \"%s\"; add --node %s, or first run: mhactl leave --cluster %s",
            change->entry.node, spec->cluster, change->entry.node, spec->cluster);
    return ERR_OK;
}

static bool needs_ipv6(const struct setup_spec *spec)
{
    for (unsigned i = 0; i < spec->node_count; i++)
        if (strcmp(spec->nodes[i].name, spec->node) == 0 && spec->nodes[i].address[0] == '[')
            return true;
    return spec->ipv6;
}

static enum error_code render_file(struct change *change, const struct setup_spec *spec, struct error *err)
{
    char listen[SETUP_ADDRESS_BYTES];

    if (change->old.data && !change->listed && needs_ipv6(spec) &&
        conf_get(change->old.data, "listen", listen, sizeof listen) && isdigit((unsigned char)listen[0]))
        return error_set(
            err, ERR_REFUSED,
            "this arbiter listens on %s, but \"%s\" uses IPv6: set listen = \"*:%u\" in " FILES_ARBITER
            ", which serves both families, and run: systemctl restart " UNIT,
            listen, spec->cluster, setup_arbiter_port());
    if (change->old.data) {
        if (arbiter_conf_set(&change->text, spec))
            return ERR_OK;
        TRY(check_file(err));
        return error_set(err, ERR_REFUSED,
                         "the clusters in " FILES_ARBITER " cannot be made out; add this one by hand");
    }
    TRY(file_read_sample("arbiter.conf", &change->text, err));
    ip_host_print_port(needs_ipv6(spec) ? "*" : "0.0.0.0", setup_own_port(spec), listen, sizeof listen);
    conf_set_string(&change->text, "listen", listen);
    render_arbiter(&(struct rendering){.spec = spec}, true, &change->text);
    return ERR_OK;
}

static enum error_code write_key(const struct change *change, const char *key, struct error *err)
{
    char line[KEY_LINE_BYTES + 1];
    enum error_code code = ERR_OK;

    snprintf(line, sizeof line, "%s\n", key);
    if (announce_step(change, change->key_file, "write the key"))
        code = file_write(change->key_file, line, FILE_SECRET, err);
    explicit_bzero(line, sizeof line);
    return code;
}

static void show_entry(const struct change *change)
{
    struct arbiter_entry entry;

    if (arbiter_conf_find(change->text.data, change->cluster, &entry))
        fprintf(change->out, "    %.*s\n", (int)(entry.element.end - entry.element.begin),
                change->text.data + entry.element.begin);
}

static enum error_code enable_unit(const struct change *change, const char *unit, struct error *err)
{
    if (unit_is(unit, "UnitFileState", "enabled") && unit_is(unit, "ActiveState", "active"))
        return ERR_OK;
    return run_command(change, unit, "start, now and at each boot",
                       ARGV("systemctl", "enable", "--now", unit), err);
}

static enum error_code runs_cluster(const struct change *change, struct error *err)
{
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;

    status.cluster = (char *)change->cluster;
    return ask_arbiter(&status.base, NULL, err);
}

static enum error_code add_cluster(struct change *change, const struct setup_spec *spec, struct error *err)
{
    bool new_key = !change->listed && !path_exists(change->key_file);

    TRY(check_name(change, spec, err));
    TRY(render_file(change, spec, err));
    if (new_key)
        TRY(write_key(change, spec->key, err));
    TRY(write_file(change, change->listed ? "update the cluster" : "add the cluster", err));
    if (change->dry_run)
        show_entry(change);
    bool is_new = runs_cluster(change, err) != ERR_OK;
    if ((is_new || file_differs(change)) &&
        ((!change->dry_run && check_file(err)) || reload_arbiter(change, is_new, err))) {
        if (put_back_file(change) && new_key && !has_store(change))
            unlink(change->key_file);
        return err->code;
    }
    TRY(enable_unit(change, UNIT, err));
    TRY(enable_unit(change, NODES_UNIT, err));
    /* With the host's first cluster: after that, one that is off was switched off. */
    if (!change->old.data && !path_exists(FILES_AGENT) && !unit_is(SERVICES_UNIT, "UnitFileState", "masked"))
        TRY(enable_unit(change, SERVICES_UNIT, err));
    return change->dry_run ? ERR_OK : runs_cluster(change, err);
}

enum error_code arbiter_host_add(const struct setup_spec *spec, bool dry_run, FILE *out, struct error *err)
{
    struct change change = {.cluster = spec->cluster, .dry_run = dry_run, .out = out};
    enum error_code code = begin_change(&change, err);

    if (code == ERR_OK)
        code = add_cluster(&change, spec, err);
    end_change(&change);
    return code;
}

/* ---- one less ---- */

static enum error_code disable_unit(const struct change *change, const char *unit, struct error *err)
{
    return unit_is_in_use(unit) ? run_command(change, unit, "stop and disable",
                                              ARGV("systemctl", "disable", "--now", unit), err)
                                : ERR_OK;
}

/* A key that an operator keeps elsewhere stays. The store goes last: it shows that something is left. */
static enum error_code delete_remains(const struct change *change, struct error *err)
{
    char next_key[sizeof change->key_file + sizeof KEYRING_NEXT_SUFFIX];
    bool own = !change->listed || strcmp(change->entry.key_file, change->key_file) == 0;

    snprintf(next_key, sizeof next_key, "%s" KEYRING_NEXT_SUFFIX, change->key_file);
    if (own && !setup_arbiter_uses(change->key_file, change->cluster) &&
        !agent_has("key_file", change->key_file)) {
        TRY(delete_file(change, next_key, err));
        TRY(delete_file(change, change->key_file, err));
    }
    return has_store(change) ? run_command(change, change->store, "delete",
                                           ARGV(AS_MHA4RDB, "rm", "-rf", "--", change->store), err)
                             : ERR_OK;
}

/* A mistake in the list may hide further clusters, so the parser must agree. */
static bool is_last(const struct change *change)
{
    const config_setting_t *list = NULL;
    struct config_file file;
    bool last;

    if (config_file_open(&file, FILES_ARBITER, NULL) == ERR_OK)
        list = config_lookup(&file.config, "clusters");
    last = change->listed && list && config_setting_length(list) == 1;
    config_file_close(&file);
    return last;
}

static enum error_code remove_cluster(struct change *change, struct error *err)
{
    if (!change->listed && !has_store(change))
        return error_set(err, ERR_REFUSED, "there is no cluster \"%s\" on this host", change->cluster);
    TRY(garbd_remove(change->cluster, change->dry_run, change->out, err));
    if (is_last(change)) {
        TRY(disable_unit(change, UNIT, err));
        if (!path_exists(FILES_AGENT)) {
            TRY(disable_unit(change, NODES_UNIT, err));
            TRY(disable_unit(change, SERVICES_UNIT, err));
        }
        TRY(delete_remains(change, err));
        return delete_file(change, FILES_ARBITER, err);
    }
    if (change->listed)
        conf_set_element(&change->text, &change->entry.element, NULL);
    if (change->listed)
        TRY(write_file(change, "remove the cluster", err));
    if (reload_arbiter(change, true, err) == ERR_OK)
        return delete_remains(change, err);
    if (change->listed)
        put_back_file(change);
    return err->code;
}

enum error_code arbiter_host_remove(const char *cluster, bool dry_run, FILE *out, struct error *err)
{
    struct change change = {.cluster = cluster, .dry_run = dry_run, .out = out};
    enum error_code code = begin_change(&change, err);

    if (code == ERR_OK)
        code = remove_cluster(&change, err);
    end_change(&change);
    return code;
}
