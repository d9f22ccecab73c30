/* Which of a host's database servers a command means. */
#include <string.h>

#include "client/setup/find.h"
#include "common/base/text.h"

static bool is_named(const char *unit, const char *name)
{
    size_t length = strlen(name);

    return strncmp(unit, name, length) == 0 && (!unit[length] || strcmp(unit + length, ".service") == 0);
}

enum error_code find_choose(const struct find_candidate *candidates, unsigned count, const char *wanted,
                            unsigned *chosen, struct error *err)
{
    char list[400] = "";
    unsigned matches = 0;

    for (unsigned i = 0; i < count; i++) {
        text_append(list, sizeof list, "%s%s", i ? ", " : "", candidates[i].unit);
        if (wanted[0] ? is_named(candidates[i].unit, wanted) : count == 1 || candidates[i].runs) {
            *chosen = i;
            matches++;
        }
    }
    if (matches == 1)
        return ERR_OK;
    if (wanted[0])
        return error_set(err, ERR_REFUSED, "--server %s: there is no such server; this host has %s", wanted,
                         list);
    return error_set(err, ERR_REFUSED,
                     "this host has several database servers (%s): choose one with --server UNIT", list);
}
