#include "agent/cluster/failures.h"

#include <stdio.h>

void failures_note(struct failures *failures, uint64_t now_us, const char *what, const char *error)
{
    if (!error) {
        *failures = (struct failures){0};
        return;
    }
    if (!failures->first_us)
        failures->first_us = now_us;
    failures->last_us = failures->tried_us = now_us;
    snprintf(failures->text, sizeof failures->text, "%s keeps failing: %s", what, error);
}

const char *failures_text(struct failures *failures, uint64_t now_us, bool running)
{
    if (running)
        failures->tried_us = now_us;
    if (failures->first_us && now_us > failures->tried_us + FAILURES_FORGOTTEN_US)
        *failures = (struct failures){0};
    return failures->last_us - failures->first_us >= FAILURES_LASTING_US ? failures->text : NULL;
}
