#include "db/configuration.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "common/base/file.h"

void configuration_add(struct text *configuration, const char *key, const char *value)
{
    text_add(configuration, " %s=", key);
    text_add_value(configuration, value);
}

void configuration_add_setting(struct text *configuration, enum catalogue_server server, const char *name,
                               const char *value, bool chosen)
{
    bool compared = catalogue_classes(server, name) & (CATALOGUE_EQUAL | CATALOGUE_LIMIT);

    if (catalogue_carry(server, name, value) == CARRY_NEVER || (!chosen && !compared))
        return;
    /* PostgreSQL would take TimeZone and timezone for two settings, and apply both at each reload. */
    text_add(configuration, " %s", chosen ? "" : CONFIGURATION_DEFAULT);
    for (; *name; name++)
        text_add(configuration, "%c", tolower((unsigned char)*name));
    text_add(configuration, "=");
    text_add_value(configuration, value);
}

uint64_t configuration_memory_mb(void)
{
    char text[64];
    uint64_t kb;

    file_read_small("/proc/meminfo", text, sizeof text);
    return sscanf(text, "MemTotal: %" SCNu64, &kb) == 1 ? kb / 1024 : 0;
}
