/* question.h - the agent's question before a planned switchover, from its coming to the answer.
 *
 * The agent asks at a socket that is there only while this program runs and has a hook for it
 * (agent/api/links/switchover_hooks.h is the other side). It is answered within the time that those hooks have,
 * whatever they, or others that still run, do. Only root and the agent's own user are heard. */
#ifndef MHA_HOOKS_QUESTION_H
#define MHA_HOOKS_QUESTION_H

#include <event2/event.h>

#include "hooks/settings.h"

struct question;

/* `asked` is called when there is something to run: question_get. `settings` outlives it. Errors as
 * control_new of common/net/control.h. */
enum error_code question_open(struct event_base *base, const struct hooks_settings *settings,
                              void (*asked)(void *context), void *context, struct question **out,
                              struct error *err);
void question_close(struct question *question); /* a waiting request is refused; NULL is allowed */

struct question_facts {
    unsigned number; /* another one for each question */
    char to[EVENT_NAME_BYTES], by[EVENT_NAME_BYTES];
};
/* false: there is none, or it has been answered. */
bool question_get(const struct question *question, struct question_facts *out);
/* `refusal` "": the switchover may go on. */
void question_answer(struct question *question, const char *refusal);

#endif
