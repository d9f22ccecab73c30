#include <signal.h>

#include "backup/archive/copier.h"
#include "backup/archive/service.h"
#include "backup/archive/state_dir.h"
#include "backup/archive/survey.h"
#include "common/base/clock.h"
#include "common/base/loop.h"
#include "common/base/program.h"
#include "common/net/control_client.h"
#include "common/status/watch.h"

#define SETTLE_US SECONDS(10) /* straight after `backup init` or a failover */
#define PAUSE_US 200000u

struct now {
    struct command *command;
    struct status_watch *watch;
    struct backup_worker worker;
    uint64_t epoch;
    struct error *err;
};

void service_notify(const struct backup_settings *settings)
{
    pid_t service = state_dir_holder(settings, LOCK_OF_SERVICE);

    if (service)
        kill(service, SIGHUP);
}

static enum error_code await_cluster(struct now *now, struct error *err)
{
    uint64_t until_us = clock_now_us() + SETTLE_US;
    Mha__ControlReply *reply = NULL;
    enum error_code code = ERR_OK;
    struct status_view view;
    const char *why;

    while (code == ERR_OK && (code = survey_agent(now->command, &reply, &view, err)) == ERR_OK &&
           (why = next_why_no_copy(&view)))
        code = view.now_us < until_us ? task_pause(PAUSE_US, err)
                                      : error_set(err, ERR_REFUSED, "%s; see mhactl status", why);
    if (code == ERR_OK)
        now->epoch = next_own_epoch(&view);
    control_client_reply_free(reply);
    return code;
}

static enum error_code run_copier(void *context, struct error *err)
{
    return copier_run(((struct now *)context)->command, err);
}

static void on_done(struct backup_worker *worker, const struct error *err)
{
    struct now *now = worker->context;

    *now->err = *err;
    if (err->code != ERR_OK && worker->cancelled)
        error_set(now->err, ERR_BUSY, "the copy was cancelled: %s", worker->cancelled);
    event_base_loopexit(worker->base, NULL);
}

static void on_status(void *context)
{
    struct now *now = context;
    struct status_view view;

    status_watch_view(now->watch, &view);
    copier_supervise(&now->worker, &view, now->epoch);
}

static void on_signal(evutil_socket_t number, short what, void *context)
{
    (void)number;
    (void)what;
    worker_cancel(context, "the command was interrupted");
}

enum error_code backup_now(struct command *command, struct error *err)
{
    struct now now = {.command = command, .err = err};
    struct program_signals signals = {0};
    struct event_base *base;

    TRY(command_become_service(command, err));
    TRY(await_cluster(&now, err));
    error_set(err, ERR_NO_MEMORY, "out of memory");
    if (!(base = event_base_new()))
        return err->code;
    now.worker =
        (struct backup_worker){.base = base,
                               .context = &now,
                               .work = run_copier,
                               .done = on_done,
                               .show = task_print_progress,
                               .timeout_us = COPIER_TIMEOUT_FACTOR * SECONDS(command->settings.timeout_s)};
    now.watch = status_watch_new(base, command->settings.observe_socket);
    if (now.watch && program_watch_signals(&signals, base, on_signal, &now.worker)) {
        status_watch_on_news(now.watch, on_status, &now);
        worker_launch(&now.worker);
        event_base_dispatch(base);
        worker_close(&now.worker);
        service_notify(&command->settings);
    }
    program_forget_signals(&signals);
    status_watch_free(now.watch);
    loop_free_base(base);
    return err->code;
}
