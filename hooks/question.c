#include "hooks/question.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "common/base/clock.h"
#include "common/base/loop.h"
#include "common/net/control.h"
#include "hooks.pb-c.h"

struct question {
    const struct hooks_settings *settings;
    struct control *control;
    struct event *deadline;
    struct control_request *request; /* NULL: nobody waits */
    struct question_facts facts;
    void (*asked)(void *context);
    void *context;
};

static void send_reply(struct control_request *request, unsigned timeout_ms, const char *refusal)
{
    Mha__BeforeSwitchoverReply message = MHA__BEFORE_SWITCHOVER_REPLY__INIT;

    message.timeout_ms = timeout_ms;
    message.refusal = (char *)refusal;
    control_reply_message(request, &message.base);
}

void question_answer(struct question *question, const char *refusal)
{
    struct control_request *request = question->request;

    question->request = NULL;
    event_del(question->deadline);
    if (request)
        send_reply(request, hooks_settings_time(question->settings, HOOK_BEFORE_SWITCHOVER), refusal);
}

bool question_get(const struct question *question, struct question_facts *out)
{
    if (!question || !question->request)
        return false;
    *out = question->facts;
    return true;
}

static void on_deadline(evutil_socket_t fd, short what, void *context)
{
    struct question *question = context;
    char text[160];

    (void)fd;
    (void)what;
    snprintf(text, sizeof text, "the hooks timed out after %u ms; see journalctl -u mha4rdb-hooks",
             hooks_settings_time(question->settings, HOOK_BEFORE_SWITCHOVER));
    question_answer(question, text);
}

/* The agent's user owns the socket at which it is asked. */
static bool may_ask(const struct question *question, uid_t uid)
{
    struct stat facts;

    return uid == 0 || (stat(question->settings->observe_socket, &facts) == 0 && facts.st_uid == uid);
}

static void begin_question(struct question *question, struct control_request *request,
                           const Mha__BeforeSwitchoverRequest *asked)
{
    unsigned ms = hooks_settings_time(question->settings, HOOK_BEFORE_SWITCHOVER);

    question->request = request;
    question->facts.number++;
    snprintf(question->facts.to, sizeof question->facts.to, "%s", asked->to);
    snprintf(question->facts.by, sizeof question->facts.by, "%s", asked->by);
    loop_add_after(question->deadline, MS_TO_US(ms));
    question->asked(question->context);
}

static void on_request(void *context, struct control_request *request, const uint8_t *data, size_t size)
{
    struct question *question = context;
    Mha__BeforeSwitchoverRequest *asked = mha__before_switchover_request__unpack(NULL, size, data);

    if (!may_ask(question, control_request_uid(request)))
        send_reply(request, 0, "only the agent may use this socket");
    else if (!asked)
        send_reply(request, 0, "the request cannot be read; is mha4rdb-hooks the same version as the agent?");
    else if (!asked->run)
        send_reply(request, hooks_settings_time(question->settings, HOOK_BEFORE_SWITCHOVER), "");
    else if (question->request)
        send_reply(request, 0, "the hooks for another switchover are still running");
    else
        begin_question(question, request, asked);
    mha__before_switchover_request__free_unpacked(asked, NULL);
}

enum error_code question_open(struct event_base *base, const struct hooks_settings *settings,
                              void (*asked)(void *context), void *context, struct question **out,
                              struct error *err)
{
    struct question *question = calloc(1, sizeof *question);
    enum error_code code;

    if (!question)
        return error_set(err, ERR_NO_MEMORY, "no memory for a socket");
    question->settings = settings;
    question->asked = asked;
    question->context = context;
    question->deadline = evtimer_new(base, on_deadline, question);
    code = question->deadline ? control_new_public(base, settings->hooks_socket, on_request, question,
                                                   &question->control, err)
                              : error_set(err, ERR_NO_MEMORY, "no memory for a socket");
    if (code != ERR_OK)
        question_close(question);
    else
        *out = question;
    return code;
}

void question_close(struct question *question)
{
    if (!question)
        return;
    if (question->request)
        question_answer(question, "mha4rdb-hooks is being stopped; try again");
    control_free(question->control);
    loop_free_event(&question->deadline);
    free(question);
}
