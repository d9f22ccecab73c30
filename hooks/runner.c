#include "hooks/runner.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/loop.h"
#include "common/base/repeat.h"
#include "common/base/run_watch.h"
#include "common/base/trust.h"
#include "common/status/view.h"
#include "common/status/watch.h"
#include "hooks/question.h"

#define GRACE_MS 2000 /* from SIGTERM to SIGKILL */

struct runner {
    struct event_base *base;
    const struct hooks_settings *settings;
    struct status_watch *watch;
    struct question *asked; /* NULL: no hook for it */
    struct event *check_timer;
    struct hook_state state;
    struct next_wait wait;
    struct next next;        /* what is being announced */
    struct hook_event event; /* kind HOOK_NONE: nothing */
    unsigned position;       /* in the settings' list */
    unsigned question;       /* with HOOK_BEFORE_SWITCHOVER: which one it is about */
    struct run_watch program;
    struct repeat complaint;
};

static void save_state(struct runner *runner)
{
    const char *path = runner->settings->hooks_state;

    if (hook_state_write(path, &runner->state))
        repeat_forget(&runner->complaint);
    else if (repeat_is_due(&runner->complaint, clock_now_us(), strerror(errno)))
        log_error("%s cannot be written: %s; the next start may report an event twice, or miss one", path,
                  strerror(errno));
}

static void check_soon(struct runner *runner)
{
    event_active(runner->check_timer, EV_TIMEOUT, 0);
}

/* ---- one event ---- */

static void end_event(struct runner *runner)
{
    if (runner->event.kind != HOOK_BEFORE_SWITCHOVER)
        next_done(&runner->state.told, &runner->next);
    else
        runner->state.told.count++;
    hook_event_free(&runner->event);
    save_state(runner);
    check_soon(runner);
}

static void schedule_check(struct runner *runner, uint64_t again_us, uint64_t now_us)
{
    if (again_us)
        loop_add_after(runner->check_timer, again_us > now_us ? again_us - now_us : 0);
}

enum standing {
    HOLDS,
    UNDECIDED, /* the node is not serving, and the outcome is not known yet: the next status decides */
    OVER       /* the role has changed again: programs that have not run yet get the new event instead */
};

static enum standing standing_of_event(struct runner *runner)
{
    enum hook_kind kind = runner->event.kind;
    struct status_view view;
    struct next now;

    if (kind != HOOK_PROMOTED && kind != HOOK_DEMOTED && kind != HOOK_FENCED)
        return HOLDS;
    status_watch_view(runner->watch, &view);
    now = next_decide(&runner->state.told, &runner->wait, &view);
    if (now.kind == kind && now.epoch == runner->next.epoch)
        return HOLDS;
    if (kind != HOOK_PROMOTED)
        return now.kind == HOOK_PROMOTED || now.kind == HOOK_DEMOTED ? OVER : HOLDS;
    if (now.kind || !status_view_self(&view) || status_view_self(&view)->id != runner->state.told.member)
        return OVER;
    schedule_check(runner, now.again_us, view.now_us);
    return UNDECIDED;
}

/* The agent still waits for what these hooks say. Else it has been refused: by one of them, or for the time
 * that they took; and another question may have come. */
static bool is_asked(const struct runner *runner)
{
    struct question_facts facts;

    return runner->event.kind == HOOK_BEFORE_SWITCHOVER && question_get(runner->asked, &facts) &&
           facts.number == runner->question;
}

static void run_next_hook(struct runner *runner);

static void note_hook_ended(struct runner *runner, const struct hook_settings *hook, bool well,
                            const char *why)
{
    char refusal[RUN_CAUSE_BYTES + 512];

    runner->state.counts.runs[hook->on]++;
    if (!well) {
        runner->state.counts.failures[hook->on]++;
        log_error("%s: %s failed: %s", hook_names[hook->on], hook->run, why);
    } else {
        log_info("%s: %s is done", hook_names[hook->on], hook->run);
    }
    save_state(runner);
    if (!well && is_asked(runner)) {
        snprintf(refusal, sizeof refusal, "%s refuses it: %s", hook->run, why);
        question_answer(runner->asked, refusal);
    }
    run_next_hook(runner);
}

static void log_program_line(void *context, const char *line)
{
    const struct runner *runner = context;
    const struct hook_settings *hook = &runner->settings->list[runner->position - 1];

    log_notice("%s: %s: %s", hook_names[hook->on], hook->run, line);
}

static void on_program_ended(void *context)
{
    struct runner *runner = context;
    const struct run_result *result = &runner->program.run.result;
    char why[RUN_CAUSE_BYTES + 128];

    run_watch_stop(&runner->program);
    if (result->cause[0])
        snprintf(why, sizeof why, "%s (%s)", result->cause, result->how);
    else
        snprintf(why, sizeof why, "%s", result->how);
    note_hook_ended(runner, &runner->settings->list[runner->position - 1], result->status == 0, why);
}

static enum error_code start_hook(struct runner *runner, const struct hook_settings *hook, struct error *err)
{
    bool for_all;
    char **arguments, **environment;
    struct run_order order = {.input = runner->event.json,
                              .out = RUN_PIPE,
                              .err = RUN_PIPE,
                              .timeout_ms = hook->timeout_ms,
                              .grace_ms = GRACE_MS,
                              .on_line = log_program_line,
                              .context = runner,
                              .line_bytes_max = RUN_CAUSE_BYTES - 1,
                              .for_log = true};
    enum error_code code;

    TRY(trust_program(hook->run, &for_all, err));
    arguments = hook_event_arguments(&runner->event, hook->style, hook->run);
    environment = hook_event_environment(&runner->event, (const char *const *)environ);
    order.argv = (const char *const *)arguments;
    order.env = (const char *const *)environment;
    if (arguments && environment)
        code = run_watch_start(&runner->program, runner->base, &order, on_program_ended, err);
    else
        code = error_set(err, ERR_NO_MEMORY, "no memory for its arguments");
    hook_event_free_texts(arguments);
    hook_event_free_texts(environment);
    return code;
}

static void run_next_hook(struct runner *runner)
{
    const struct hooks_settings *settings = runner->settings;
    struct error err;

    while (runner->position < settings->count) {
        const struct hook_settings *hook = &settings->list[runner->position++];
        enum standing standing;

        if (hook->on != runner->event.kind || !hook_event_concerns(&runner->event, hook->style))
            continue;
        if (hook->on == HOOK_BEFORE_SWITCHOVER && !is_asked(runner))
            break;
        standing = standing_of_event(runner);
        if (standing == UNDECIDED) {
            runner->position--;
            return;
        }
        if (standing == OVER) {
            log_notice("%s: ended before %s was run", hook_names[hook->on], hook->run);
            break;
        }
        if (start_hook(runner, hook, &err) != ERR_OK)
            note_hook_ended(runner, hook, false, err.text);
        return;
    }
    if (is_asked(runner))
        question_answer(runner->asked, "");
    end_event(runner);
}

/* ---- what is to be told ---- */

static void begin_event(struct runner *runner, bool made)
{
    if (!made) {
        log_error("no memory for an event; will retry");
        hook_event_free(&runner->event);
        return;
    }
    if (runner->event.kind != HOOK_BEFORE_SWITCHOVER && next_begun(&runner->state.told, &runner->next))
        save_state(runner);
    runner->position = 0;
    run_next_hook(runner);
}

static void check_timer(struct runner *runner)
{
    struct question_facts question;
    struct status_view view;

    if (runner->event.kind) {
        if (!runner->program.run.child.pid) /* it was undecided */
            run_next_hook(runner);
        return;
    }
    status_watch_view(runner->watch, &view);
    if (!view.status)
        return;
    if (next_begin(&runner->state.told, &view))
        save_state(runner);
    if (question_get(runner->asked, &question)) {
        runner->question = question.number;
        begin_event(runner, hook_event_make_before(&runner->event, &runner->state.told, &view, question.to,
                                                   question.by));
        return;
    }
    runner->next = next_decide(&runner->state.told, &runner->wait, &view);
    if (runner->next.kind)
        begin_event(runner, hook_event_make(&runner->event, &runner->next, &runner->state.told, &view));
    else
        schedule_check(runner, runner->next.again_us, view.now_us);
}

static void on_check(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    check_timer(context);
}

static void on_news(void *context)
{
    check_timer(context);
}

enum error_code runner_open(struct event_base *base, const struct hooks_settings *settings,
                            struct runner **out, struct error *err)
{
    struct runner *runner = calloc(1, sizeof *runner);
    enum error_code code = ERR_OK;

    if (!runner)
        return error_set(err, ERR_NO_MEMORY, "no memory to run hooks");
    runner->base = base;
    runner->settings = settings;
    hook_state_read(settings->hooks_state, &runner->state);
    runner->check_timer = evtimer_new(base, on_check, runner);
    runner->watch = status_watch_new(base, settings->observe_socket);
    if (!runner->check_timer || !runner->watch)
        code = error_set(err, ERR_NO_MEMORY, "no memory to run hooks");
    else if (hooks_settings_time(settings, HOOK_BEFORE_SWITCHOVER))
        code = question_open(base, settings, on_news, runner, &runner->asked, err);
    if (code != ERR_OK) {
        runner_close(runner);
        return code;
    }
    status_watch_on_news(runner->watch, on_news, runner);
    *out = runner;
    return ERR_OK;
}

void runner_close(struct runner *runner)
{
    if (!runner)
        return;
    question_close(runner->asked);
    run_watch_stop(&runner->program);
    hook_event_free(&runner->event);
    status_watch_free(runner->watch);
    loop_free_event(&runner->check_timer);
    free(runner);
}
