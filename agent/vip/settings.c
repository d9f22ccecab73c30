#include "agent/vip/settings.h"

#include <stdlib.h>
#include <string.h>

static bool has(const struct vip_list *list, const char *host)
{
    for (unsigned i = 0; i < list->count; i++)
        if (ip_host_equal(list->addresses[i], host))
            return true;
    return false;
}

const char *vip_settings_key_of(const struct vip_settings *settings, const char *host)
{
    return has(&settings->additional, host) ? "additional" : has(&settings->readers, host) ? "readers" : NULL;
}

/* `text` may be `out`. */
static void read_address(struct config_file *file, const config_setting_t *at, const char *text,
                         char out[VIP_ADDRESS_BYTES])
{
    struct ip_address address;

    if (!ip_address_parse(text, &address))
        config_fail(file, at,
                    "\"%s\" is not an IP address; write it without a prefix length, as in \"192.0.2.10\" or "
                    "\"2001:db8::10\"",
                    text);
    else if (address.family == AF_INET6 && !ip_address_is_unicast(&address))
        config_fail(file, at, "%s cannot be a virtual IP; choose a global or a unique local address", text);
    else
        ip_address_print(&address, out);
}

static void read_list(struct config_file *file, const config_setting_t *group, const char *key, unsigned most,
                      const char *first, struct vip_settings *settings, struct vip_list *out)
{
    const config_setting_t *list = config_get_strings(file, group, key);
    unsigned count = config_strings_count(list);

    if (count > most)
        config_fail(file, list, "\"%s\" has %u addresses; keep at most %u", key, count, most);
    for (unsigned i = 0; i < count && !file->failed; i++) {
        char *address = out->addresses[i];

        read_address(file, list, config_strings_at(list, i), address);
        if (strcmp(address, first) == 0 || vip_settings_key_of(settings, address))
            config_fail(file, list, "%s is named twice in \"vip\"; remove one", address);
        out->count++;
    }
}

void vip_settings_read(struct config_file *file, const config_setting_t *group, char first[VIP_ADDRESS_BYTES],
                       struct vip_settings *out)
{
    config_get_string(file, group, "address", NULL, first, VIP_ADDRESS_BYTES);
    if (!file->failed)
        read_address(file, config_place(group, "address"), first, first);
    read_list(file, group, "additional", VIP_ADDITIONAL_MAX, first, out, &out->additional);
    read_list(file, group, "readers", VIP_READERS_MAX, first, out, &out->readers);
    out->reader_lag_most_ms = config_get_unsigned(file, group, "reader_lag_most_ms", 5000, 1000, 3600000);
    config_get_bool(file, group, "readers_fall_back", true, &out->readers_fall_back);
    config_get_bool(file, group, "bgp", false, &out->bgp);
}

static int compare_addresses(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Sorted, since the order means nothing. */
static void describe_list(const char *key, struct vip_list list, struct text *out)
{
    qsort(list.addresses, list.count, sizeof list.addresses[0], compare_addresses);
    for (unsigned i = 0; i < list.count; i++) {
        if (i == 0)
            text_add(out, " %s = [", key);
        text_add(out, "\"%s\"%s", list.addresses[i], i + 1 < list.count ? ", " : "];");
    }
}

void vip_settings_describe(const struct vip_settings *settings, struct text *out)
{
    describe_list("additional", settings->additional, out);
    describe_list("readers", settings->readers, out);
    if (settings->readers.count)
        text_add(out, " reader_lag_most_ms = %u; readers_fall_back = %s;", settings->reader_lag_most_ms,
                 settings->readers_fall_back ? "true" : "false");
}
