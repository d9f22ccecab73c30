#include "client/setup/host/units.h"

#include <stdio.h>
#include <string.h>

#include "common/base/run.h"

void unit_property(const char *unit, const char *property, char *value, size_t size)
{
    char argument[64];
    struct text out = {0};

    value[0] = '\0';
    snprintf(argument, sizeof argument, "--property=%s", property);
    if (run_capture(ARGV("systemctl", "show", argument, "--value", unit), NULL, RUN_QUERY_MS, &out, NULL) ==
        ERR_OK)
        snprintf(value, size, "%.*s", (int)strcspn(out.data, "\n"), out.data);
    text_free(&out);
}

bool unit_is(const char *unit, const char *property, const char *value)
{
    char actual[64];

    unit_property(unit, property, actual, sizeof actual);
    return strcmp(actual, value) == 0;
}

bool unit_is_in_use(const char *unit)
{
    return unit_is(unit, "UnitFileState", "enabled") || unit_is(unit, "ActiveState", "active");
}
