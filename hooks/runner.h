/* runner.h - runs the hooks, one at a time: takes the next event from next.h, and records that it was
 * delivered.
 */
#ifndef MHA_HOOKS_RUNNER_H
#define MHA_HOOKS_RUNNER_H

#include <event2/event.h>

#include "hooks/settings.h"

struct runner;

/* `base` and `settings` outlive it. Errors as question_open. */
enum error_code runner_open(struct event_base *base, const struct hooks_settings *settings,
                            struct runner **out, struct error *err);
/* A program that runs is killed; its event is reported again at the next start. NULL is allowed. */
void runner_close(struct runner *runner);

#endif
