#include "vipd/unprivileged/settings.h"

#include <pwd.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/config.h"

#define DEFAULT_SOCKET "/run/mha4rdb-vipd/vipd.sock"
#define DEFAULT_PEER "mha4rdb"
#define DEFAULT_RUN_AS "mha4rdb-vipd"
#define USER_BYTES 64

/* What is in this file, vipd does with CAP_NET_ADMIN: only root may have written it. */
static enum error_code check_owner(const char *path, struct error *err)
{
    struct stat status;

    if (stat(path, &status) < 0)
        return ERR_OK; /* reading it tells the same with its remedy */
    if (status.st_uid != 0 && status.st_uid != geteuid())
        return error_set(err, ERR_INVALID, "%s: belongs to user %u; run: chown root %s", path,
                         (unsigned)status.st_uid, path);
    if (status.st_mode & (S_IWGRP | S_IWOTH))
        return error_set(err, ERR_INVALID,
                         "%s: is writable by users other than its owner; run: chmod go-w %s", path, path);
    return ERR_OK;
}

/* A name or a number. A number needs no account; its group is then the same number. */
static bool find_user(const char *text, uid_t *uid, gid_t *gid)
{
    char *end;
    unsigned long number = strtoul(text, &end, 10);
    const struct passwd *user;

    if (text[0] >= '0' && text[0] <= '9' && *end == '\0') {
        if (number >= UINT32_MAX)
            return false;
        *uid = (uid_t)number;
        *gid = (gid_t)number;
        return true;
    }
    user = getpwnam(text);
    if (!user)
        return false;
    *uid = user->pw_uid;
    *gid = user->pw_gid;
    return true;
}

static void read_users(struct config_file *file, const config_setting_t *root, struct vipd_settings *out)
{
    char peer[USER_BYTES] = "", run_as[USER_BYTES] = "";
    gid_t ignored;

    config_get_string(file, root, "peer_user", DEFAULT_PEER, peer, sizeof peer);
    config_get_string(file, root, "run_as", "", run_as, sizeof run_as);
    if (file->failed)
        return;
    if (!find_user(peer, &out->peer_uid, &ignored))
        config_fail(file, config_place(root, "peer_user"),
                    "there is no user \"%s\"; name the user that the agent runs as in peer_user", peer);
    if (run_as[0] == '\0') {
        out->change_user = find_user(DEFAULT_RUN_AS, &out->run_as_uid, &out->run_as_gid);
        config_show_default(file, root, "run_as", out->change_user ? DEFAULT_RUN_AS : "");
        return;
    }
    out->change_user = out->run_as_named = true;
    if (!find_user(run_as, &out->run_as_uid, &out->run_as_gid))
        config_fail(file, config_place(root, "run_as"),
                    "there is no user \"%s\"; create it or name another in run_as", run_as);
}

static bool can_be_held(const struct ip_address *address)
{
    if (address->family == AF_INET6)
        return ip_address_is_unicast(address);
    return !ip_address_is_any(address) && address->bytes[0] >> 4 != 0xe &&
           memcmp(address->bytes, "\xff\xff\xff\xff", 4) != 0;
}

/* `text` loses its prefix length. */
static bool read_prefixed(struct config_file *file, const config_setting_t *at, char *text,
                          struct vipd_address_settings *out)
{
    char *slash = strchr(text, '/'), *end = NULL;
    unsigned long length = 0;
    unsigned most;

    if (slash) {
        *slash = '\0';
        if (slash[1] >= '0' && slash[1] <= '9')
            length = strtoul(slash + 1, &end, 10);
    }
    ip_address_parse(text, &out->address);
    most = 8 * ip_address_size(&out->address);
    out->prefix_length = (unsigned)length;
    if (strchr(text, '%') || ip_address_needs_zone(&out->address))
        config_fail(file, at, "%s is link-local or has a zone; give a global or unique local address", text);
    else if (!most)
        config_fail(file, at,
                    "\"%s\" is not an IP address; write for example 192.0.2.10/32 or 2001:db8::10/128", text);
    else if (!end)
        config_fail(file, at, "\"%s\" has no prefix length; write for example %s/%u", text, text, most);
    else if (*end != '\0' || length < 1 || length > most)
        config_fail(file, at, "\"%s\" is not a prefix length; it must be from 1 to %u", slash + 1, most);
    else if (!can_be_held(&out->address))
        config_fail(file, at, "%s cannot be a host's address; give one that clients can reach", text);
    return !file->failed;
}

static void read_address(struct config_file *file, const config_setting_t *group, struct vipd_settings *out)
{
    static const char *const known[] = {"address", "interface", NULL};
    struct vipd_address_settings *address = &out->addresses[out->address_count];
    char text[IP_ADDRESS_TEXT_BYTES + 32] = "";
    const config_setting_t *at;

    if (!config_setting_is_group(group)) {
        config_fail(file, group,
                    "each entry of \"addresses\" must be a group; write { address = \"192.0.2.10/32\"; "
                    "interface = \"eth0\"; }");
        return;
    }
    config_get_string(file, group, "address", NULL, text, sizeof text);
    config_get_string(file, group, "interface", NULL, address->interface, sizeof address->interface);
    config_finish_group(file, group, known);
    if (file->failed)
        return;
    if (strpbrk(address->interface, " \t\r\n/")) /* the kernel allows none of these */
        config_flag(file, config_place(group, "interface"),
                    "\"%s\" cannot be an interface's name; write it as `ip link` shows it",
                    address->interface);
    at = config_place(group, "address");
    if (!read_prefixed(file, at, text, address))
        return;
    address->line = config_setting_source_line(at);
    ip_address_print(&address->address, address->text);
    for (unsigned i = 0; i < out->address_count; i++)
        if (ip_address_equal(&out->addresses[i].address, &address->address)) {
            config_fail(file, at, "%s is listed twice; remove one", address->text);
            return;
        }
    out->address_count++;
}

static void read_all(struct config_file *file, struct vipd_settings *out)
{
    static const char *const known[] = {"socket", "peer_user", "run_as", "log_level", "addresses", NULL};
    const config_setting_t *root = config_root_setting(&file->config);
    config_setting_t *list;

    config_get_string(file, root, "socket", DEFAULT_SOCKET, out->socket, sizeof out->socket);
    config_get_log_level(file, root, &out->log_level);
    list = config_get_list(file, root, "addresses", true);
    config_finish_group(file, root, known);
    if (file->failed)
        return;
    if (out->socket[0] != '/')
        config_fail(file, config_place(root, "socket"),
                    "\"socket\" must be an absolute path; write for example %s", DEFAULT_SOCKET);
    if (config_setting_length(list) < 1 || config_setting_length(list) > VIPD_ADDRESSES_MAX) {
        config_fail(file, list, "\"addresses\" has %d entries; it must have 1 to %d",
                    config_setting_length(list), VIPD_ADDRESSES_MAX);
        return;
    }
    for (int i = 0; i < config_setting_length(list) && !file->failed; i++)
        read_address(file, config_setting_get_elem(list, (unsigned)i), out);
    if (!file->failed)
        read_users(file, root, out);
}

enum error_code vipd_settings_read(const char *path, struct vipd_settings *out, struct error *err)
{
    struct config_file file;
    enum error_code code;

    memset(out, 0, sizeof *out);
    code = check_owner(path, err);
    if (code != ERR_OK)
        return code;
    if (config_file_open(&file, path, err) == ERR_OK)
        read_all(&file, out);
    return config_file_close(&file);
}
