#include "agent/vip/settings.h"

#include <stdlib.h>
#include <string.h>

#include "agent/settings.h"

static bool has_host(const struct vip_list *list, const char *host)
{
    for (unsigned i = 0; i < list->count; i++)
        if (ip_host_equal(list->addresses[i], host))
            return true;
    return false;
}

const char *vip_settings_key_of(const struct vip_settings *settings, const char *host)
{
    return has_host(&settings->additional, host) ? "additional"
           : has_host(&settings->readers, host)  ? "readers"
                                                 : NULL;
}

/* `text` may be `out`. */
static void take_address(const struct setting_reading *at, const char *text, char out[VIP_ADDRESS_BYTES])
{
    struct ip_address address;

    if (!ip_address_parse(text, &address))
        setting_fail(at,
                     "\"%s\" is not an IP address; write it without a prefix length, as in \"192.0.2.10\" or "
                     "\"2001:db8::10\"",
                     text);
    else if (address.family == AF_INET6 && !ip_address_is_unicast(&address))
        setting_fail(at, "%s cannot be a virtual IP; choose a global or a unique local address", text);
    else
        ip_address_print(&address, out);
}

static void take_first_address(const struct setting_reading *at)
{
    take_address(at, at->text, at->field);
}

static void add_address(const struct setting_reading *at, const config_setting_t *element)
{
    const struct agent_settings *settings = at->record;
    const char *key = at->row->key, *text = config_setting_get_string(element);
    struct vip_list *list = at->field;
    int count = config_setting_length(at->given);

    if (!text || config_setting_is_group(at->given)) {
        setting_fail(at, "\"%s\" must be a list of strings; write %s = [\"...\", \"...\"];", key, key);
    } else if (count > at->row->max) {
        setting_fail(at, "\"%s\" has %d addresses; keep at most %lld", key, count, at->row->max);
    } else {
        char *address = list->addresses[list->count];

        take_address(at, text, address);
        if (strcmp(address, settings->vip_address) == 0 || vip_settings_key_of(&settings->vips, address))
            setting_fail(at, "%s is named twice in \"vip\"; remove one", address);
        list->count++;
    }
}

static bool has_readers(const void *record)
{
    return ((const struct agent_settings *)record)->vips.readers.count > 0;
}

#define AT(member) SETTING_FIELD(struct agent_settings, member)
const struct setting vip_setting_rows[] = {
    {"address", SETTING_TEXT, AT(vip_address), .flags = SETTING_REQUIRED, .check = take_first_address},
    {"additional", SETTING_STRINGS, AT(vips.additional), .max = VIP_ADDITIONAL_MAX, .each = add_address},
    {"readers", SETTING_STRINGS, AT(vips.readers), .max = VIP_READERS_MAX, .each = add_address},
    {"reader_lag_most_ms", SETTING_NUMBER, AT(vips.reader_lag_most_ms), .fallback = 5000, .min = 1000,
     .max = 3600000, .applies = has_readers, .flags = SETTING_INHERITED},
    {"readers_fall_back", SETTING_BOOL, AT(vips.readers_fall_back), .fallback = true, .applies = has_readers,
     .flags = SETTING_INHERITED},
    {"bgp", SETTING_BOOL, AT(vips.bgp), .flags = SETTING_INHERITED | SETTING_IF_CHANGED},
    {"socket", SETTING_TEXT, AT(vip_socket), .text = "/run/mha4rdb-vipd/vipd.sock"},
    {"change_socket", SETTING_TEXT, AT(vip_change_socket), .text = "/run/mha4rdb-vip.sock"},
    {0},
};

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

void vip_settings_print(const void *record, struct text *out)
{
    const struct agent_settings *settings = record;
    const struct vip_settings *vips = &settings->vips;

    if (!settings->vip_address[0]) {
        text_add(out, "none");
        return;
    }
    text_add(out, "{ address = \"%s\";", settings->vip_address);
    describe_list("additional", vips->additional, out);
    describe_list("readers", vips->readers, out);
    if (vips->readers.count)
        text_add(out, " reader_lag_most_ms = %u; readers_fall_back = %s;", vips->reader_lag_most_ms,
                 vips->readers_fall_back ? "true" : "false");
    text_add(out, " }");
}
