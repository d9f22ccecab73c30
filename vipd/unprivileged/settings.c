#include "vipd/unprivileged/settings.h"

#include <pwd.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/quote.h"
#include "common/base/setting.h"

#define DEFAULT_SOCKET "/run/mha4rdb-vipd/vipd.sock"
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
                         (unsigned)status.st_uid, PASTED(SHELL, path));
    if (status.st_mode & (S_IWGRP | S_IWOTH))
        return error_set(err, ERR_INVALID,
                         "%s: is writable by users other than its owner; run: chmod go-w %s", path,
                         PASTED(SHELL, path));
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

static void take_peer(const struct setting_reading *at)
{
    struct vipd_settings *out = at->record;
    gid_t ignored;

    if (!find_user(at->text, &out->peer_uid, &ignored))
        setting_fail(at, "there is no user \"%s\"; name the user that the agent runs as in peer_user",
                     at->text);
}

static void take_run_as(const struct setting_reading *at)
{
    struct vipd_settings *out = at->record;

    out->run_as_named = at->given && at->text[0];
    out->change_user =
        find_user(out->run_as_named ? at->text : DEFAULT_RUN_AS, &out->run_as_uid, &out->run_as_gid);
    if (out->run_as_named && !out->change_user)
        setting_fail(at, "there is no user \"%s\"; create it or name another in run_as", at->text);
}

static bool has_default_user(const void *record)
{
    (void)record;
    return getpwnam(DEFAULT_RUN_AS) != NULL;
}

static void read_without_default(const struct setting_reading *at)
{
    setting_read(at->file, at->group,
                 &(struct setting){at->row->key, SETTING_WORD, .size = USER_BYTES, .check = take_run_as},
                 at->record);
}

static bool can_be_held(const struct ip_address *address)
{
    if (address->family == AF_INET6)
        return ip_address_is_unicast(address);
    return !ip_address_is_any(address) && address->bytes[0] >> 4 != 0xe &&
           memcmp(address->bytes, "\xff\xff\xff\xff", 4) != 0;
}

static void take_address(const struct setting_reading *at)
{
    struct vipd_address_settings *out = at->record;
    char text[SETTING_WORD_BYTES], *slash = strchr(strcpy(text, at->text), '/'), *end = NULL;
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
    out->line = config_setting_source_line(at->given);
    if (strchr(text, '%') || ip_address_needs_zone(&out->address))
        setting_fail(at, "%s is link-local or has a zone; give a global or unique local address", text);
    else if (!most)
        setting_fail(at, "\"%s\" is not an IP address; write for example 192.0.2.10/32 or 2001:db8::10/128",
                     text);
    else if (!end)
        setting_fail(at, "\"%s\" has no prefix length; write for example %s/%u", text, text, most);
    else if (*end != '\0' || length < 1 || length > most)
        setting_fail(at, "\"%s\" is not a prefix length; it must be from 1 to %u", slash + 1, most);
    else if (!can_be_held(&out->address))
        setting_fail(at, "%s cannot be a host's address; give one that clients can reach", text);
    else
        ip_address_print(&out->address, out->text);
}

static void check_interface(const struct setting_reading *at)
{
    if (strpbrk(at->text, " \t\r\n/")) /* the kernel allows none of these */
        config_flag(at->file, at->given,
                    "\"%s\" cannot be an interface's name; write it as `ip link` shows it", at->text);
}

static const struct setting address_rows[] = {
    {"address", SETTING_WORD, .size = IP_ADDRESS_TEXT_BYTES + 32, .flags = SETTING_REQUIRED,
     .check = take_address},
    {"interface", SETTING_TEXT, SETTING_FIELD(struct vipd_address_settings, interface),
     .flags = SETTING_REQUIRED, .check = check_interface},
    {0},
};

static void check_address_count(const struct setting_reading *at)
{
    int count = config_setting_length(at->given);

    if (count < 1 || count > VIPD_ADDRESSES_MAX)
        setting_fail(at, "\"addresses\" has %d entries; it must have 1 to %d", count, VIPD_ADDRESSES_MAX);
}

static void read_address(const struct setting_reading *at, const config_setting_t *group)
{
    struct vipd_settings *out = at->record;
    struct vipd_address_settings *address = &out->addresses[out->address_count];

    check_address_count(at);
    if (!config_setting_is_group(group))
        config_fail(at->file, group,
                    "each entry of \"addresses\" must be a group; write { address = \"192.0.2.10/32\"; "
                    "interface = \"eth0\"; }");
    if (at->file->failed)
        return;
    settings_read(at->file, group, address_rows, address);
    for (unsigned i = 0; i < out->address_count; i++)
        if (ip_address_equal(&out->addresses[i].address, &address->address))
            config_fail(at->file, config_place(group, "address"), "%s is listed twice; remove one",
                        address->text);
    out->address_count++;
}

static void check_socket(const struct setting_reading *at)
{
    if (at->text[0] != '/')
        setting_fail(at, "\"socket\" must be an absolute path; write for example %s", DEFAULT_SOCKET);
}

static const struct setting rows[] = {
    {"socket", SETTING_TEXT, SETTING_FIELD(struct vipd_settings, socket), .text = DEFAULT_SOCKET,
     .check = check_socket},
    SETTING_LOG_LEVEL(struct vipd_settings),
    {"addresses", SETTING_LIST, .flags = SETTING_REQUIRED, .each = read_address,
     .check = check_address_count},
    {"peer_user", SETTING_WORD, .size = USER_BYTES, .text = "mha4rdb", .check = take_peer},
    {"run_as", SETTING_WORD, .size = USER_BYTES, .text = DEFAULT_RUN_AS, .check = take_run_as,
     .applies = has_default_user, .instead = read_without_default},
    {.flags = SETTING_STRAYS_FIRST},
};

enum error_code vipd_settings_read(const char *path, struct vipd_settings *out, struct error *err)
{
    memset(out, 0, sizeof *out);
    TRY(check_owner(path, err));
    return settings_read_file(path, rows, out, err);
}
