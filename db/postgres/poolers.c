#include "db/postgres/poolers.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "common/base/log.h"
#include "common/base/repeat.h"
#include "common/base/text.h"
#include "db/postgres/pgbouncer.h"

#define TRY_US 1000000u
#define RESUME_US 3000000u
#define RESUME_AGAIN_US 1000000u
/* Whoever has paused resumes after this, even if no other server has opened. */
#define PAUSED_US_MAX 10000000u
#define POLL_US 1000u

enum job { JOB_TRY, JOB_PAUSE, JOBS };

struct pooler {
    struct poolers *all;
    const struct pooler_address *address;
    struct pg_session session; /* its thread's, like the next */
    struct repeat complaint;
    /* Under the lock: */
    uint64_t until_us[JOBS]; /* the limit of a job that is wanted or under way; 0: none is */
    struct error trouble;    /* of the last try */
    uint64_t tried_us;       /* when that ended */
    uint64_t resume_us;      /* when RESUME is due; 0: none is owed */
    struct error unresumed;  /* of the last RESUME */
};

struct poolers {
    const struct db_settings *settings;
    struct pooler_list list;
    pthread_mutex_t lock;
    pthread_cond_t news;
    enum poolers_server server;
    struct pooler each[POOLERS_MAX];
};

#define EACH_POOLER(pooler, poolers) \
    for (struct pooler *pooler = (poolers)->each; pooler < (poolers)->each + (poolers)->list.count; pooler++)
#define NAME_OF(pooler) IP_HOST_PORT((pooler)->address->host, (pooler)->address->port)

/* ---- a pooler's thread; it holds the lock unless it waits ---- */

static enum error_code visit_pooler(struct pooler *pooler, pgbouncer_command *command, uint64_t until_us,
                                    struct error *err)
{
    enum error_code code;

    pg_session_resume(&pooler->session);
    pooler->session.deadline_us = until_us;
    pthread_mutex_unlock(&pooler->all->lock);
    code = pgbouncer_run(&pooler->session, pooler->address, command, err);
    pthread_mutex_lock(&pooler->all->lock);
    return code;
}

static void try_pooler(struct pooler *pooler)
{
    struct error err = {0};

    if (visit_pooler(pooler, pgbouncer_try, pooler->until_us[JOB_TRY], &err) == ERR_OK)
        err = (struct error){0};
    pooler->trouble = err;
    pooler->tried_us = clock_now_us();
    pooler->until_us[JOB_TRY] = 0;
}

static void pause_pooler(struct pooler *pooler)
{
    struct error err;

    if (visit_pooler(pooler, pgbouncer_pause, pooler->until_us[JOB_PAUSE], &err) == ERR_OK)
        log_info("the pooler %s is paused", NAME_OF(pooler));
    else
        log_warning("the pooler %s has not finished pausing, so some of its clients may get an error: %s",
                    NAME_OF(pooler), err.text);
    pooler->until_us[JOB_PAUSE] = 0;
}

static void resume_pooler(struct pooler *pooler)
{
    struct error err;

    pooler->resume_us = 0;
    if (visit_pooler(pooler, pgbouncer_resume, clock_now_us() + RESUME_US, &err) == ERR_OK) {
        log_info("the pooler %s is not paused", NAME_OF(pooler));
        repeat_forget(&pooler->complaint);
        pooler->unresumed = (struct error){0};
        return;
    }
    pooler->unresumed = err;
    if (repeat_is_due(&pooler->complaint, clock_now_us(), err.text))
        log_warning("the pooler %s cannot be resumed, in case it is paused; will retry: %s", NAME_OF(pooler),
                    err.text);
    if (!pooler->resume_us)
        pooler->resume_us = clock_now_us() + RESUME_AGAIN_US;
}

static void wait_for_news(struct poolers *poolers, uint64_t us)
{
    struct timespec until;

    clock_gettime(CLOCK_MONOTONIC, &until);
    us += (uint64_t)until.tv_nsec / 1000;
    until.tv_sec += (time_t)(us / 1000000);
    until.tv_nsec = (long)(us % 1000000 * 1000);
    pthread_cond_clockwait(&poolers->news, &poolers->lock, CLOCK_MONOTONIC, &until);
}

static void *serve_pooler(void *context)
{
    struct pooler *pooler = context;

    pthread_mutex_lock(&pooler->all->lock);
    for (;;) {
        uint64_t now_us = clock_now_us();

        if (pooler->until_us[JOB_PAUSE])
            pause_pooler(pooler);
        else if (pooler->resume_us && pooler->resume_us <= now_us)
            resume_pooler(pooler);
        else if (pooler->until_us[JOB_TRY])
            try_pooler(pooler);
        else if (pooler->resume_us)
            wait_for_news(pooler->all, pooler->resume_us - now_us);
        else
            pthread_cond_wait(&pooler->all->news, &pooler->all->lock);
    }
    return NULL;
}

struct poolers *poolers_start(const struct db_settings *settings)
{
    struct poolers *poolers = calloc(1, sizeof *poolers);
    sigset_t all, before;
    bool started = true;

    if (!poolers)
        return NULL;
    poolers->settings = settings;
    pooler_list_parse(settings->poolers, &poolers->list, NULL); /* it was checked with the file */
    pthread_mutex_init(&poolers->lock, NULL);
    pthread_cond_init(&poolers->news, NULL);
    sigfillset(&all); /* signals are the main thread's */
    sigdelset(&all, SIGSEGV);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    EACH_POOLER (pooler, poolers) {
        pthread_t thread;

        pooler->all = poolers;
        pooler->address = &poolers->list.addresses[pooler - poolers->each];
        started = started && pg_session_init(&pooler->session, settings, "mha4rdb") &&
                  pthread_create(&thread, NULL, serve_pooler, pooler) == 0 && pthread_detach(thread) == 0;
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return started ? poolers : NULL; /* not freed: the threads that have started use it */
}

/* ---- the other threads; the static functions need the lock ---- */

/* Brings forward what is owed. With `all`, it is owed to each from now on. */
static void resume_after(struct poolers *poolers, uint64_t us, bool all)
{
    uint64_t due_us = clock_now_us() + us;

    EACH_POOLER (pooler, poolers)
        if (pooler->resume_us ? due_us < pooler->resume_us : all)
            pooler->resume_us = due_us;
    pthread_cond_broadcast(&poolers->news);
}

static bool job_is_done(struct poolers *poolers, enum job job)
{
    EACH_POOLER (pooler, poolers)
        if (pooler->until_us[job])
            return false;
    return true;
}

/* false: `waiter` was interrupted. */
static bool wait_for_job(struct poolers *poolers, enum job job, uint64_t until_us, struct pg_session *waiter)
{
    bool goes_on = true;

    pthread_cond_broadcast(&poolers->news);
    while (goes_on && !job_is_done(poolers, job) && clock_now_us() < until_us) {
        pthread_mutex_unlock(&poolers->lock);
        goes_on = pg_pause(waiter, POLL_US, &(struct error){0}) == ERR_OK;
        pthread_mutex_lock(&poolers->lock);
    }
    return goes_on;
}

/* After `us`, or sooner: a quarter of what the waiter has left. */
static uint64_t limit_for(const struct pg_session *waiter, uint64_t us)
{
    uint64_t now_us = clock_now_us();
    uint64_t share_us = waiter->deadline_us > now_us ? (waiter->deadline_us - now_us) / 4 : 0;

    return now_us + (waiter->deadline_us && share_us < us ? share_us : us);
}

static bool try_all(struct poolers *poolers, struct pg_session *waiter)
{
    uint64_t until_us = limit_for(waiter, TRY_US);

    EACH_POOLER (pooler, poolers)
        pooler->until_us[JOB_TRY] = until_us;
    return wait_for_job(poolers, JOB_TRY, until_us, waiter);
}

/* By a try that has ended since then, whoever asked for it: a check can run beside a switchover. NULL: none. */
static const char *trouble_since(const struct pooler *pooler, uint64_t since_us)
{
    if (pooler->tried_us < since_us)
        return "it does not respond";
    return pooler->trouble.code == ERR_OK ? NULL : pooler->trouble.text;
}

static void pause_all(struct poolers *poolers, uint64_t asked_us, struct pg_session *waiter)
{
    uint64_t until_us = limit_for(waiter, MS_TO_US(poolers->settings->pooler_pause_ms));

    EACH_POOLER (pooler, poolers) {
        if (trouble_since(pooler, asked_us)) {
            log_warning("the pooler %s cannot be paused, so its clients may get an error: %s",
                        NAME_OF(pooler), trouble_since(pooler, asked_us));
            continue;
        }
        pooler->until_us[JOB_PAUSE] = until_us;
        pooler->resume_us = until_us + MS_TO_US(poolers->settings->pooler_resume_ms) + PAUSED_US_MAX;
    }
    if (wait_for_job(poolers, JOB_PAUSE, until_us, waiter))
        return;
    EACH_POOLER (pooler, poolers)
        if (pooler->until_us[JOB_PAUSE]) {
            pooler->until_us[JOB_PAUSE] = clock_now_us(); /* in case it has not begun */
            pg_session_interrupt(&pooler->session);
        }
}

void poolers_pause(struct poolers *poolers, struct pg_session *waiter)
{
    uint64_t asked_us = clock_now_us();

    pthread_mutex_lock(&poolers->lock);
    if (try_all(poolers, waiter)) /* first, so that nobody's clients wait for a pooler that is down */
        pause_all(poolers, asked_us, waiter);
    pthread_mutex_unlock(&poolers->lock);
}

void poolers_give_up(struct poolers *poolers)
{
    pthread_mutex_lock(&poolers->lock);
    resume_after(poolers, 0, false);
    pthread_mutex_unlock(&poolers->lock);
}

void poolers_observe(struct poolers *poolers, enum poolers_server server)
{
    pthread_mutex_lock(&poolers->lock);
    if (server != poolers->server && server != POOLERS_SERVER_CLOSED)
        resume_after(poolers, MS_TO_US(poolers->settings->pooler_resume_ms), server == POOLERS_SERVER_OPEN);
    poolers->server = server;
    pthread_mutex_unlock(&poolers->lock);
}

static void report_pooler(const struct pooler *pooler, uint64_t asked_us, struct findings *out)
{
    static const char remedy[] = "start it, with " POOLER_USER " among its admin_users and the password of "
                                 "pooler_password_file; or remove it from poolers in agent.conf";

    if (pooler->unresumed.code != ERR_OK)
        finding_add(out, FOUND(FINDING_POOLER), remedy,
                    "%s cannot be resumed from here, so its clients wait if it is paused: %s",
                    NAME_OF(pooler), trouble_since(pooler, asked_us) ?: pooler->unresumed.text);
    else if (trouble_since(pooler, asked_us))
        finding_add(
            out, FOUND(FINDING_POOLER), remedy,
            "%s cannot be paused or resumed from here, so its clients may get errors in a switchover: %s",
            NAME_OF(pooler), trouble_since(pooler, asked_us));
}

void poolers_check(struct poolers *poolers, const struct check_request *request, struct pg_session *waiter,
                   struct findings *out)
{
    uint64_t asked_us = clock_now_us();

    pthread_mutex_lock(&poolers->lock);
    /* What is left of the last switchover must not end the pause of the next. */
    if (request->switchover && poolers->server == POOLERS_SERVER_FOLLOWS)
        resume_after(poolers, 0, false);
    /* What failed may have been put right since, so the retry comes now. A pause makes it due much later. */
    EACH_POOLER (pooler, poolers)
        if (pooler->unresumed.code != ERR_OK && pooler->resume_us &&
            pooler->resume_us <= asked_us + RESUME_AGAIN_US)
            pooler->resume_us = asked_us;
    if (try_all(poolers, waiter))
        EACH_POOLER (pooler, poolers)
            report_pooler(pooler, asked_us, out);
    pthread_mutex_unlock(&poolers->lock);
}
