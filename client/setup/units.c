#include "client/setup/units.h"

#include <stdio.h>
#include <string.h>

#include "client/setup/run.h"

bool unit_is(const char *unit, const char *property, const char *value)
{
    char argument[64];
    struct text out = {0};
    bool same = false;

    snprintf(argument, sizeof argument, "--property=%s", property);
    if (run(RUN("systemctl", "show", argument, "--value", unit), NULL, RUN_QUERY_MS, &out, NULL) == ERR_OK)
        same = strncmp(out.data, value, strlen(value)) == 0 && strchr("\n", out.data[strlen(value)]);
    text_free(&out);
    return same;
}

bool unit_is_in_use(const char *unit)
{
    return unit_is(unit, "UnitFileState", "enabled") || unit_is(unit, "ActiveState", "active");
}
