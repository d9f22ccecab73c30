#include "common/status/jobs.h"

#include <string.h>

const struct jobs_verb_rules jobs_verbs[JOBS_VERBS] = {
    [JOBS_FOR_WORKER] = {"", "", 5, 60, .for_admin = false},
    [JOBS_SCRIPT] = {"script", "primary", 1, 3600, .for_admin = true},
    [JOBS_SWITCHOVER] = {"switchover", "any", 1, 300, .disruptive = true},
    [JOBS_RESTART] = {"restart", "each", 1, 3600, .disruptive = true, .needs_database = true},
    [JOBS_BACKUP] = {"backup", "replica", 3, 86400, .for_admin = true, .needs_database = true},
    [JOBS_VERIFY] = {"verify", "replica", 1, 86400, .for_admin = true, .needs_database = true},
    [JOBS_PRUNE] = {"prune", "primary", 3, 86400, .for_admin = true, .needs_database = true},
    [JOBS_COMPARE] = {"compare", "any", 2, 86400, .for_admin = true, .needs_database = true},
};

enum jobs_verb jobs_verb_of(const char *name)
{
    enum jobs_verb verb = 0;

    while (verb < JOBS_VERBS && strcmp(jobs_verbs[verb].name, name) != 0)
        verb++;
    return verb;
}

bool jobs_tube_is_valid(const char *name)
{
    size_t size = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-+/;.$_()");

    return size > 0 && size <= JOBS_TUBE_BYTES_MAX && name[size] == '\0' && name[0] != '-';
}
