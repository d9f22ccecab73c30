#include "agent/cluster/failing.h"

#include <stdio.h>

void failing_note(struct failing *failing, uint64_t now_us, const char *what, const char *error)
{
    if (!error) {
        *failing = (struct failing){0};
        return;
    }
    if (!failing->first_us)
        failing->first_us = now_us;
    failing->last_us = failing->tried_us = now_us;
    snprintf(failing->text, sizeof failing->text, "%s keeps failing: %s", what, error);
}

const char *failing_text(struct failing *failing, uint64_t now_us, bool running)
{
    if (running)
        failing->tried_us = now_us;
    if (failing->first_us && now_us > failing->tried_us + FAILING_FORGOTTEN_US)
        *failing = (struct failing){0};
    return failing->last_us - failing->first_us >= FAILING_US ? failing->text : NULL;
}
