#include "client/setup/vip/edit.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/host/files.h"
#include "client/setup/host/taken.h"
#include "client/setup/vip/vips.h"
#include "common/base/config.h"
#include "common/base/edit.h"
#include "common/base/io.h"
#include "common/base/run.h"

#define VALUE_BYTES 300

struct file {
    char path[PATH_MAX];
    struct text text;
    bool changed;
};

/* Both files as they are to be, and the entry as it was. */
struct draft {
    struct file agent, vipd;
    struct vip_entry entry;
    struct ip_address wanted;
};

/* The one that agent.conf names. After an interrupted save it has the wanted address already. */
static enum error_code find_entry(struct draft *draft, unsigned *index, struct error *err)
{
    char value[VALUE_BYTES];
    struct vip_entry entry;
    unsigned count, matches = 0;
    struct ip_address old;
    const char *list = vips_list_of(draft->agent.text.data, &draft->wanted);

    if (!conf_get(draft->agent.text.data, "vip.address", value, sizeof value) ||
        !ip_address_parse(value, &old))
        return error_set(err, ERR_INVALID, "%s names no virtual IP (included files are not edited)",
                         draft->agent.path);
    if (list)
        return error_set(err, ERR_REFUSED,
                         "%s is already in vip.%s, and only vip.address can be set; to free it, see "
                         "\"Removing an address\" in operations.md",
                         ip_address_print(&draft->wanted, value), list);
    for (count = 0; vips_read_entry(draft->vipd.text.data, count, &entry); count++) {
        bool match =
            ip_address_equal(&entry.address, &old) || ip_address_equal(&entry.address, &draft->wanted);

        matches += match;
        if (match || count == 0) {
            *index = count;
            draft->entry = entry;
        }
    }
    if (matches > 1)
        return error_set(err, ERR_REFUSED, "%s already has another entry for that address", draft->vipd.path);
    if (matches == 0 && count != 1)
        return error_set(err, ERR_INVALID, "%s has no entry for %s (included files are not edited)",
                         draft->vipd.path, value);
    return ERR_OK;
}

static enum error_code load_file(struct file *file, const char *folder, const char *name, struct error *err)
{
    snprintf(file->path, sizeof file->path, "%s/%s", folder, name);
    return file_read(file->path, &file->text, err);
}

static bool has_value(const struct file *file, const char *key, const char *value)
{
    char now[VALUE_BYTES];

    return !file->text.failed && conf_get(file->text.data, key, now, sizeof now) && strcmp(now, value) == 0;
}

static enum error_code set_key(struct file *file, const char *key, const char *value, struct error *err)
{
    file->changed = !has_value(file, key, value);
    conf_set_string(&file->text, key, value);
    return has_value(file, key, value)
               ? ERR_OK
               : error_set(err, ERR_INVALID, "%s: %s cannot be edited", file->path, key);
}

static enum error_code make_draft(struct draft *draft, const char *folder, const char *asked,
                                  struct error *err)
{
    char key[64], value[VALUE_BYTES], address[IP_ADDRESS_TEXT_BYTES];
    unsigned index = 0;

    if (!ip_address_parse(asked, &draft->wanted))
        return error_set(err, ERR_REFUSED, "that is not an IP address");
    ip_address_print(&draft->wanted, address);
    TRY(load_file(&draft->agent, folder, "agent.conf", err));
    TRY(load_file(&draft->vipd, folder, "vipd.conf", err));
    TRY(find_entry(draft, &index, err));
    TRY(set_key(&draft->agent, "vip.address", address, err));
    snprintf(key, sizeof key, "addresses.%u.address", index);
    snprintf(value, sizeof value, "%s/%u", address, draft->entry.prefix_length);
    return set_key(&draft->vipd, key, value, err);
}

static void free_draft(struct draft *draft)
{
    text_free(&draft->agent.text);
    text_free(&draft->vipd.text);
}

/* false: the list has ended. *out is no address for a member whose name is not known. One of `family` comes
 * first. */
static bool read_member(const struct file *agent, unsigned i, int family, struct ip_address *out)
{
    char key[64], value[VALUE_BYTES], host[VALUE_BYTES];
    struct addrinfo *found;
    unsigned port;

    *out = (struct ip_address){0};
    snprintf(key, sizeof key, "nodes.%u.address", i);
    if (!conf_get(agent->text.data, key, value, sizeof value))
        return false;
    if (config_parse_address(value, host, sizeof host, &port) && getaddrinfo(host, NULL, NULL, &found) == 0) {
        for (const struct addrinfo *at = found; at && out->family != family; at = at->ai_next)
            *out = ip_address_from_socket(at->ai_addr);
        freeaddrinfo(found);
    }
    return true;
}

static bool is_answered(const struct draft *draft, const struct ip_address *address, uint8_t mac[MAC_BYTES])
{
    return address->family && taken_by(draft->entry.interface, address, mac);
}

/* A host that was away finds the address in use already, by the primary. */
static enum error_code check_unused(const struct draft *draft, const Mha__VipEdit *edit, struct error *err)
{
    uint8_t mac[MAC_BYTES], its_mac[MAC_BYTES];
    bool foreign = is_answered(draft, &draft->wanted, mac);
    struct ip_address member;

    for (unsigned i = 0; read_member(&draft->agent, i, draft->wanted.family, &member); i++) {
        if (ip_address_equal(&member, &draft->wanted))
            return error_set(err, ERR_REFUSED, "%s is the address of a member", edit->address);
        if (foreign && edit->in_service && is_answered(draft, &member, its_mac))
            foreign = memcmp(mac, its_mac, MAC_BYTES) != 0;
    }
    if (!foreign)
        return ERR_OK;
    return error_set(err, ERR_REFUSED, "%s is in use: %02x:%02x:%02x:%02x:%02x:%02x answers for it on %s",
                     edit->address, mac[0], mac[1], mac[2], mac[3], mac[4], mac[5], draft->entry.interface);
}

/* A read-only or full disk is to show before the old address is given up. */
static enum error_code try_writing(const struct file *file, struct error *err)
{
    char real[PATH_MAX], trial[PATH_MAX + 8];
    enum error_code code;

    if (!file->changed)
        return ERR_OK;
    if (access(file->path, W_OK) != 0 || !realpath(file->path, real))
        return error_set(err, ERR_IO, "%s cannot be written: %s", file->path, strerror(errno));
    snprintf(trial, sizeof trial, "%s.trial", real);
    code = file_write(trial, "\n", FILE_PUBLIC, err);
    unlink(trial);
    return code;
}

static enum error_code write_both_files(const struct draft *draft,
                                        enum error_code (*writer)(const struct file *, struct error *),
                                        struct error *err)
{
    TRY(writer(&draft->vipd, err));
    return writer(&draft->agent, err);
}

/* Otherwise a second agent on this host would change the address of the first one's cluster. */
static enum error_code check_agent(const char *folder, const char *config, struct error *err)
{
    char path[PATH_MAX], real[PATH_MAX];

    snprintf(path, sizeof path, "%s/agent.conf", folder);
    if (realpath(path, real) && strcmp(real, config) == 0)
        return ERR_OK;
    return error_set(err, ERR_INVALID,
                     "the agent uses %s, but only %s can be edited; see change_socket in mha4rdb.conf(5)",
                     config, path);
}

enum error_code vip_edit_check(const char *folder, const Mha__VipEdit *edit, struct error *err)
{
    struct draft draft = {0};
    struct vip_host host;
    int lock = file_lock(folder);
    enum error_code code = check_agent(folder, edit->config, err);

    if (code == ERR_OK)
        code = make_draft(&draft, folder, edit->address, err);
    if (code == ERR_OK)
        code = write_both_files(&draft, try_writing, err);
    io_close(&lock);
    /* vipd must come back from its restart. */
    if (code == ERR_OK)
        code = run_capture(ARGV("mha4rdb-vipd", "-t", "-c", draft.vipd.path), NULL, RUN_QUERY_MS, NULL, err);
    if (code == ERR_OK)
        code = vip_host_read(draft.entry.interface, &draft.wanted, edit->port, &host, err);
    if (code == ERR_OK)
        code = vip_rule_judge(&draft.entry, &draft.wanted, &host, err);
    if (code == ERR_OK && draft.vipd.changed)
        code = check_unused(&draft, edit, err);
    free_draft(&draft);
    return code;
}

static enum error_code store_file(const struct file *file, struct error *err)
{
    return file->changed ? file_write(file->path, file->text.data, FILE_PUBLIC, err) : ERR_OK;
}

enum error_code vip_edit_save(const char *folder, const char *address, struct error *err)
{
    struct draft draft = {0};
    int lock = file_lock(folder);
    enum error_code code = make_draft(&draft, folder, address, err);

    if (code == ERR_OK)
        code = write_both_files(&draft, store_file, err);
    io_close(&lock);
    free_draft(&draft);
    return code;
}
