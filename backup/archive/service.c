#include "backup/archive/service.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "backup/archive/archiver.h"
#include "backup/archive/copier.h"
#include "backup/archive/report.h"
#include "backup/archive/rival.h"
#include "backup/archive/second.h"
#include "backup/archive/state_dir.h"
#include "backup/archive/survey.h"
#include "backup/kind.h"
#include "backup/prune.h"
#include "backup/restore/table.h"
#include "backup/restore/trial.h"
#include "backup/verify.h"
#include "common/base/clock.h"
#include "common/base/loop.h"
#include "common/base/memory.h"
#include "common/base/notify.h"
#include "common/base/program.h"
#include "common/status/backup.h"
#include "common/status/watch.h"
#include "db/password.h"

#define TICK_US 200000u
#define MARGIN_US SECONDS(5) /* a worker's own timeout names the cause better than ours */

struct service {
    struct command *command;
    struct event_base *base;
    struct event *tick;
    struct status_watch *watch;
    struct report report;
    struct next next;
    struct second_service second;
    struct backup_worker workers[DUTY_COUNT];
    struct repeat complaints[DUTY_COUNT];
    unsigned timeouts[DUTY_COUNT];
    uint64_t epochs[DUTY_COUNT]; /* next.epoch when each began */
    struct archived archived;
    struct survey surveyed;
    struct sightings *sightings; /* shared with the archiver */
    uint64_t sighted_epoch;
    unsigned gaps; /* archived.gaps, when a survey was last prompted */
    uint64_t looked_us;
    unsigned broken_line;
    bool recount;    /* in the next survey */
    bool owes_round; /* this node was the primary when the stop signal arrived */
    bool leaving;    /* the wait for the last round is over */
};

/* ---- in the workers ---- */

/* As in the dbworker, a changed password needs no restart. If a file cannot be read, the old one stays. */
static struct command *with_current_passwords(const struct service *service)
{
    struct db_settings *database = &service->command->settings.database;
    char password[DB_TEXT_BYTES] = "";
    struct error ignored;

    if (password_read(database->password_file, password, sizeof password, &ignored) == ERR_OK)
        password_renew(database, password, NULL);
    if (password_read(database->replication_password_file, password, sizeof password, &ignored) == ERR_OK)
        password_renew(database, NULL, password);
    return service->command;
}

static enum error_code run_archive_job(void *context, struct error *err)
{
    struct service *service = context;

    return archiver_round(with_current_passwords(service), service->next.epoch, service->broken_line,
                          service->sightings, &service->archived, err);
}

static enum error_code run_survey_job(void *context, struct error *err)
{
    struct service *service = context;

    if (service->command->settings.verify_in[0])
        trial_tidy(service->command, service->command->settings.verify_in);
    restore_table_tidy(service->command);
    return survey_repository(&service->command->settings, &service->surveyed, err);
}

static enum error_code run_copy_job(void *context, struct error *err)
{
    log_info("making a copy");
    return copier_run(with_current_passwords(context), err);
}

static enum error_code run_verify_job(void *context, struct error *err)
{
    task_phase("verifying", 0);
    return backup_verify(((struct service *)context)->command, err);
}

static enum error_code run_prune_job(void *context, struct error *err)
{
    task_phase("pruning", 0);
    return backup_prune(((struct service *)context)->command, err);
}

static const struct {
    const char *name;
    enum error_code (*work)(void *context, struct error *err);
    unsigned timeout_factor; /* times timeout_s */
} duties[DUTY_COUNT] = {
    [DUTY_ARCHIVE] = {"archiving", run_archive_job, 1},
    [DUTY_SURVEY] = {"checking the repository", run_survey_job, 1},
    [DUTY_COPY] = {"copying", run_copy_job, COPIER_TIMEOUT_FACTOR},
    [DUTY_VERIFY] = {"verifying", run_verify_job, COPIER_TIMEOUT_FACTOR},
    [DUTY_PRUNE] = {"pruning", run_prune_job, COPIER_TIMEOUT_FACTOR},
};

/* ---- the loop ---- */

static void wake_service(void *context)
{
    event_active(((struct service *)context)->tick, EV_TIMEOUT, 0);
}

static void on_done(struct backup_worker *worker, const struct error *err)
{
    struct service *service = worker->context;
    enum duty duty = (enum duty)(worker - service->workers);
    struct next *next = &service->next;
    uint64_t now_us = clock_now_us();

    if (worker->cancelled) {
        if (err->code != ERR_OK)
            log_info("stopped %s: %s", duties[duty].name, worker->cancelled);
    } else if (err->code != ERR_OK) {
        service->timeouts[duty] += err->code == ERR_TIMEOUT;
        if (repeat_is_due(&service->complaints[duty], now_us, err->text))
            log_warning("%s failed: %s", duties[duty].name, err->text);
    } else {
        if (next->duties[duty].failures)
            log_notice("%s works again", duties[duty].name);
        repeat_forget(&service->complaints[duty]);
        service->timeouts[duty] = 0;
        if (duty == DUTY_SURVEY)
            next_surveyed(next, &service->surveyed);
        if (duty == DUTY_ARCHIVE) {
            next->duties[DUTY_ARCHIVE].prompted |= service->archived.behind;
            next->duties[DUTY_SURVEY].prompted |=
                service->archived.line != next->survey.line || service->archived.gaps != service->gaps;
            service->gaps = service->archived.gaps;
        }
    }
    next_ended(next, duty, worker->cancelled ? NULL : err->text, now_us);
    wake_service(service);
}

static void start_job(struct service *service, enum duty duty, uint64_t now_us)
{
    struct backup_worker *worker = &service->workers[duty];

    if (duty == DUTY_ARCHIVE && service->epochs[duty] != service->next.epoch) {
        log_notice("archiving as the primary of epoch %llu", (unsigned long long)service->next.epoch);
        service->archived = (struct archived){0};
        service->gaps = 0;
    }
    if (duty == DUTY_SURVEY && service->recount) {
        service->surveyed.counted_us = 0;
        service->recount = false;
    }
    service->epochs[duty] = service->next.epoch;
    /* Work that is slow, and not hung, gets through in the end. */
    worker->timeout_us =
        MARGIN_US + (SECONDS(service->command->settings.timeout_s) * duties[duty].timeout_factor
                     << MIN(service->timeouts[duty], 3));
    next_began(&service->next, duty, now_us);
    worker_launch(worker);
}

static void describe_progress(const struct service *service, Mha__BackupState *state)
{
    if (service->next.copying_by_hand)
        state->phase =
            (char *)(state_dir_holder(&service->command->settings, LOCK_OF_WAIT) ? next_awaiting_log
                                                                                 : duties[DUTY_COPY].name);
    for (enum duty duty = DUTY_COPY; duty <= DUTY_VERIFY; duty++) {
        const struct progress *progress = &service->workers[duty].progress;

        if (!service->workers[duty].running)
            continue;
        state->phase = (char *)(progress->phase ? progress->phase : duties[duty].name);
        state->done_bytes = progress->done_bytes;
        state->total_bytes = progress->total_bytes;
        state->left_s = progress->left_s;
    }
}

static void tell_agent(struct service *service, uint64_t now_us)
{
    struct backup_settings *settings = &service->command->settings;
    Mha__BackupState state = MHA__BACKUP_STATE__INIT;
    struct next *next = &service->next;

    state.second = settings->second;
    state.repository = settings->repository;
    state.identity = settings->identity;
    state.interval_s = settings->interval_s;
    state.verify_days = settings->verify_days;
    state.keep_days = settings->keep_days;
    state.keep_monthly = settings->keep_monthly;
    state.archiving = next->epoch != 0;
    state.line = next->survey.line;
    if (next->epoch && next->epoch == service->epochs[DUTY_ARCHIVE] && service->archived.line &&
        next->duties[DUTY_SURVEY].ended_us) {
        state.line = service->archived.line;
        state.archived_us = service->archived.archived_us;
        state.position = service->archived.position;
    }
    if (state.line == next->survey.line) {
        state.copied_us = next->survey.copied_us;
        state.copy_every_s = next_scheduled_gap_s(&settings->copy_at, state.copied_us);
        state.verified_us = next->survey.verified_us;
        state.restored = next->survey.outcome.restored;
        state.why_only_read = next->survey.outcome.why_only_read;
        state.gap = next->survey.newest.gap;
        state.uncovered = next->survey.newest.uncovered;
        state.incomplete = next->survey.newest.incomplete;
        state.copy_unsigned = next->survey.newest.is_unsigned;
    }
    state.signed_only = next->survey.signed_only;
    state.archive_error = (char *)next_archive_error(next);
    state.copy_error = next->duties[DUTY_COPY].error;
    state.verify_error = next->duties[DUTY_VERIFY].error;
    state.prune_error =
        next->epoch && next->survey.contested ? (char *)rival_warning : next->duties[DUTY_PRUNE].error;
    if (!state.verify_error[0])
        state.verify_error = next->survey.failure;
    describe_progress(service, &state);
    report_offer(&service->report, &state, now_us);
}

static void look_at_host(struct service *service, const struct status_view *view)
{
    const struct backup_settings *settings = &service->command->settings;
    pid_t holder = state_dir_holder(settings, LOCK_OF_COPY);

    service->looked_us = view->now_us;
    service->next.copying_by_hand = holder && holder != service->workers[DUTY_COPY].child.pid;
    service->next.copy_at_us = next_last_scheduled_us(&settings->copy_at, view->wall_us);
    service->next.overdue_us =
        next_last_scheduled_us(&settings->copy_at, MAX(service->next.copy_at_us, 1) - 1);
}

static void note_settled(struct service *service, const struct status_view *view)
{
    const struct log_kind *log = service->command->kind->log;
    const Mha__DbObservation *database = service->next.epoch ? status_view_self(view)->database : NULL;
    struct position settled;

    if (!log->rank || !database)
        return;
    if (service->sighted_epoch != service->next.epoch)
        service->sightings->count = 0;
    service->sighted_epoch = service->next.epoch;
    if (database->galera)
        sightings_add(service->sightings, (struct sighting){view->wall_us, database->galera->seqno});
    else if (view->status->settled[0] && position_parse(view->status->settled, &settled))
        sightings_add(service->sightings, (struct sighting){view->wall_us, log->rank(&settled)});
}

static void wind_up_service(struct service *service, const struct status_view *view)
{
    const struct next *next = &service->next;
    uint64_t archived_us = service->archived.archived_us;
    bool running = false;

    if (!service->leaving && !next_delays_stop(next, view, archived_us)) {
        service->leaving = true;
        if (service->owes_round && !next_covers_stop(next, view, archived_us))
            log_warning("stopping, although the last writes may not be archived");
    }
    for (enum duty duty = 0; duty < DUTY_COUNT; duty++) {
        if (duty != DUTY_ARCHIVE || service->leaving)
            worker_cancel(&service->workers[duty], "the service is stopping");
        running |= service->workers[duty].running;
    }
    if (service->leaving && !running)
        event_base_loopbreak(service->base);
}

static void on_tick(evutil_socket_t fd, short what, void *context)
{
    struct service *service = context;
    struct status_view view;

    (void)fd;
    (void)what;
    loop_add_after(service->tick, TICK_US);
    status_watch_view(service->watch, &view);
    if (service->command->settings.second)
        backup_turn_to_second(view.status);
    if (!service->next.stop_us)
        second_supervise(&service->second, &service->command->settings, view.now_us);
    if (view.now_us >= service->looked_us + TICK_US)
        look_at_host(service, &view);
    next_observe(&service->next, &view);
    note_settled(service, &view);
    if (service->next.stop_us)
        wind_up_service(service, &view);
    if (service->leaving)
        return;
    if (service->broken_line != next_broken_line(&service->next, &view)) {
        service->broken_line = next_broken_line(&service->next, &view);
        worker_cancel(&service->workers[DUTY_ARCHIVE], "the line is changing");
    }
    copier_supervise(&service->workers[DUTY_COPY], &view, service->epochs[DUTY_COPY]);
    copier_supervise(&service->workers[DUTY_VERIFY], &view, service->epochs[DUTY_VERIFY]);
    if (!service->next.duties[DUTY_VERIFY].wanted_us) /* it would hold up a new copy, as after a gap */
        worker_cancel(&service->workers[DUTY_VERIFY], "it is no longer due");
    for (enum duty duty = 0; duty < DUTY_COUNT; duty++) {
        if ((duty == DUTY_ARCHIVE || duty == DUTY_PRUNE) && service->epochs[duty] != service->next.epoch)
            worker_cancel(&service->workers[duty], "this node is no longer the primary");
        if (worker_is_ready(&service->workers[duty]) && next_is_due(&service->next, &view, duty))
            start_job(service, duty, view.now_us);
    }
    tell_agent(service, view.now_us);
}

static void on_signal(evutil_socket_t number, short what, void *context)
{
    struct service *service = context;

    (void)what;
    if (number == SIGHUP) {
        service->next.duties[DUTY_SURVEY].prompted = service->recount = true;
    } else if (!service->next.stop_us) {
        notify_manager("STOPPING=1");
        second_ask_to_stop(&service->second);
        service->next.stop_us = clock_now_us();
        service->owes_round = service->next.epoch != 0;
    }
    wake_service(service);
}

static void run_service(struct service *service)
{
    const struct backup_settings *settings = &service->command->settings;
    struct backup_worker *workers = service->workers;

    for (enum duty duty = 0; duty < DUTY_COUNT; duty++)
        workers[duty] = (struct backup_worker){
            .base = service->base, .context = service, .work = duties[duty].work, .done = on_done};
    workers[DUTY_ARCHIVE].stays = true;
    workers[DUTY_ARCHIVE].result = &service->archived;
    workers[DUTY_ARCHIVE].result_size = sizeof service->archived;
    workers[DUTY_SURVEY].result = &service->surveyed;
    workers[DUTY_SURVEY].result_size = sizeof service->surveyed;
    service->report = (struct report){.base = service->base, .socket_path = settings->control_socket};
    status_watch_on_news(service->watch, wake_service, service);
    log_notice("version %s, repository %s", MHA_VERSION, settings->repository);
    notify_manager("READY=1");
    memory_release_startup();
    wake_service(service);
    event_base_dispatch(service->base);
    for (enum duty duty = 0; duty < DUTY_COUNT; duty++)
        worker_close(&workers[duty]);
    report_close(&service->report);
    second_stop(&service->second);
}

enum error_code backup_serve(struct command *command, struct error *err)
{
    struct service service = {.command = command, .next.settings = &command->settings};
    struct program_signals signals = {0};
    struct event *hangup = NULL;
    enum error_code code;

    TRY(command_become_service(command, err));
    if (command->settings.second) /* systemd listens to the first */
        unsetenv("NOTIFY_SOCKET");
    log_never_wait();
    if (!(service.base = event_base_new()))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    service.sightings =
        mmap(NULL, sizeof *service.sightings, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (service.sightings == MAP_FAILED || !(service.tick = evtimer_new(service.base, on_tick, &service)) ||
        !(service.watch = status_watch_new(service.base, command->settings.observe_socket)) ||
        !(hangup = evsignal_new(service.base, SIGHUP, on_signal, &service)) || event_add(hangup, NULL) != 0 ||
        !program_watch_signals(&signals, service.base, on_signal, &service))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    else
        code = state_dir_lock(&command->settings, LOCK_OF_SERVICE, err);
    if (code == ERR_OK)
        run_service(&service);
    program_forget_signals(&signals);
    loop_free_event(&hangup);
    loop_free_event(&service.tick);
    status_watch_free(service.watch);
    loop_free_base(service.base);
    if (service.sightings != MAP_FAILED)
        munmap(service.sightings, sizeof *service.sightings);
    return code;
}
