#include "db/pooler_list.h"

#include <stdio.h>
#include <string.h>

#include "common/base/config.h"
#include "common/base/ip_address.h"

#define SEPARATORS ", \t"

static enum error_code add_pooler(struct pooler_list *list, const char *entry, struct error *err)
{
    struct pooler_address address = {0};

    if (!config_parse_address(entry, address.host, sizeof address.host, &address.port) || !address.port ||
        !ip_host_is_plain(address.host))
        return error_set(
            err, ERR_INVALID,
            "\"%s\" is not a host with a port; write \"192.0.2.50:6432\" or \"[2001:db8::50]:6432\"", entry);
    for (unsigned i = 0; i < list->count; i++)
        if (list->addresses[i].port == address.port && ip_host_equal(list->addresses[i].host, address.host))
            return error_set(err, ERR_INVALID, "\"%s\" is listed twice; remove one", entry);
    if (list->count == POOLERS_MAX)
        return error_set(err, ERR_INVALID, "there are more than %d; remove some", POOLERS_MAX);
    list->addresses[list->count++] = address;
    return ERR_OK;
}

enum error_code pooler_list_parse(const char *text, struct pooler_list *out, struct error *err)
{
    out->count = 0;
    while (*(text += strspn(text, SEPARATORS))) {
        size_t length = strcspn(text, SEPARATORS);
        char entry[2 * POOLER_HOST_BYTES];

        snprintf(entry, sizeof entry, "%.*s", (int)length, text);
        TRY(add_pooler(out, entry, err));
        text += length;
    }
    return ERR_OK;
}
