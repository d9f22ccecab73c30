/* Readings of the file, one at a time, and those who wait for them.
 *
 * A large file must not hold up the votes. So a thread reads it and frees the settings that it replaces, and
 * the loop compares and applies it in steps. */
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>

#include "arbiter/arbiter.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/loop.h"
#include "common/base/remedy.h"

#define QUESTIONS_MAX (4 * ARBITER_CLUSTERS_MAX)
#define STEP_CLUSTERS 500 /* about a millisecond */

STAILQ_HEAD(questions, arbiter_question);

struct reload {
    enum { IDLE, READING, COMPARING, FOLLOWING, FREEING } stage;
    unsigned index;                                  /* of the next cluster to compare or follow */
    struct questions next, looks, reloads, applying; /* the middle two wait for the present reading */
    unsigned count;
    struct event *hangup, *done, *step;
    int done_fd;
    pthread_t thread; /* while READING or FREEING */
    struct stat seen; /* the file before the last finished reading */

    /* The thread's, while it runs. */
    const char *path;
    struct stat found;
    struct arbiter_settings settings;
    struct error err;
};

static void *read_file(void *context)
{
    struct reload *reload = context;

    if (stat(reload->path, &reload->found) != 0)
        reload->found = (struct stat){0};
    reload->err.code = arbiter_settings_load(reload->path, &reload->settings, &reload->err);
    eventfd_write(reload->done_fd, 1);
    return NULL;
}

static void *free_settings(void *context)
{
    struct reload *reload = context;

    arbiter_settings_free(&reload->settings);
    eventfd_write(reload->done_fd, 1);
    return NULL;
}

bool reload_file_changed(const struct arbiter *arbiter)
{
    const struct stat *seen = &arbiter->reload->seen;
    struct stat now;

    return stat(arbiter->settings->path, &now) != 0 || now.st_ino != seen->st_ino ||
           now.st_size != seen->st_size || now.st_ctim.tv_sec != seen->st_ctim.tv_sec ||
           now.st_ctim.tv_nsec != seen->st_ctim.tv_nsec;
}

/* `refusal` NULL: none. */
static void answer_questions(struct arbiter *arbiter, struct questions *questions, const char *refusal)
{
    struct arbiter_question *question;

    while ((question = STAILQ_FIRST(questions))) {
        STAILQ_REMOVE_HEAD(questions, entry);
        arbiter->reload->count--;
        if (refusal)
            error_set(&question->refusal, ERR_REFUSED, "%s", refusal);
        if (refusal && question->reloads)
            log_error("not reloaded: %s", refusal);
        if (question->answer)
            question->answer(arbiter, question);
        free(question);
    }
}

static void begin_reading(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;
    struct arbiter_question *question;

    if (reload->stage != IDLE || STAILQ_EMPTY(&reload->next))
        return;
    if (pthread_create(&reload->thread, NULL, read_file, reload) != 0) {
        answer_questions(arbiter, &reload->next,
                         "the arbiter cannot start a thread to read its file; try again");
        return;
    }
    reload->stage = READING;
    while ((question = STAILQ_FIRST(&reload->next))) {
        STAILQ_REMOVE_HEAD(&reload->next, entry);
        STAILQ_INSERT_TAIL(question->reloads ? &reload->reloads : &reload->looks, question, entry);
    }
}

static enum error_code check_fixed(const struct arbiter_settings *present,
                                   const struct arbiter_settings *wanted, struct error *err)
{
    const char *key = strcmp(present->listen, wanted->listen) != 0                   ? "listen"
                      : strcmp(present->data_dir, wanted->data_dir) != 0             ? "data_dir"
                      : strcmp(present->control_socket, wanted->control_socket) != 0 ? "control_socket"
                      : strcmp(present->trace.path, wanted->trace.path) != 0         ? "trace"
                      : present->trace.bytes_max != wanted->trace.bytes_max          ? "trace_mb"
                                                                                     : NULL;

    if (!key)
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "%s: \"%s\" has changed, which needs a restart; change it back, or run: %s",
                     present->path, key, REMEDY(REMEDY_RESTART_SERVICE, "systemctl restart mha4rdb-arbiter"));
}

static void end_reading(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;

    if (reload->err.code)
        answer_questions(arbiter, &reload->reloads, reload->err.text);
    STAILQ_CONCAT(&reload->applying, &reload->reloads);
    answer_questions(arbiter, &reload->looks, NULL);
    reload->stage = FREEING;
    if (pthread_create(&reload->thread, NULL, free_settings, reload) == 0)
        return;
    arbiter_settings_free(&reload->settings);
    reload->stage = IDLE;
    begin_reading(arbiter);
}

static void take_reading(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;
    struct arbiter_settings old = *arbiter->settings;

    reload->seen = reload->found;
    arbiter->trouble = reload->err;
    if (!reload->err.code) {
        *arbiter->settings = reload->settings;
        reload->settings = old;
    }
    if (reload->err.code || STAILQ_EMPTY(&reload->reloads)) {
        end_reading(arbiter);
        return;
    }
    reload->stage = FOLLOWING;
    reload->index = 0;
}

static void compare_next_cluster(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;

    if (reload->err.code ||
        clusters_compare(arbiter, &reload->settings.clusters[reload->index], &reload->err) ||
        ++reload->index == reload->settings.cluster_count)
        take_reading(arbiter);
}

static void reload_next_cluster(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;

    if (clusters_follow(arbiter, reload->index, &reload->err) != ERR_OK) {
        end_reading(arbiter);
    } else if (++reload->index == arbiter->settings->cluster_count) {
        log_set_level(arbiter->settings->log_level);
        log_notice("reloaded %s", arbiter->settings->path);
        end_reading(arbiter);
    }
}

/* The thread has done its work. */
static void collect_thread(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;

    if (pthread_tryjoin_np(reload->thread, NULL) != 0) { /* a busy host may take long to let it exit */
        loop_add_after(reload->step, MS_TO_US(1));
    } else if (reload->stage == FREEING) {
        reload->stage = IDLE;
        begin_reading(arbiter);
    } else {
        if (!reload->err.code)
            check_fixed(arbiter->settings, &reload->settings, &reload->err);
        arbiter->outdated[0] = '\0';
        reload->stage = COMPARING;
        reload->index = 0;
    }
}

static void on_step(evutil_socket_t fd, short what, void *context)
{
    struct arbiter *arbiter = context;
    struct reload *reload = arbiter->reload;
    eventfd_t count;

    if ((what & EV_READ) && eventfd_read(fd, &count) != 0)
        return;
    if (reload->stage == READING || reload->stage == FREEING)
        collect_thread(arbiter);
    for (unsigned i = 0; reload->stage == COMPARING || reload->stage == FOLLOWING; i++) {
        if (i == STEP_CLUSTERS) {
            loop_add_after(reload->step, 0);
            return;
        }
        (reload->stage == COMPARING ? compare_next_cluster : reload_next_cluster)(arbiter);
    }
}

void reload_ask(struct arbiter *arbiter, struct arbiter_question question)
{
    struct reload *reload = arbiter->reload;
    struct arbiter_question *copy = reload->count < QUESTIONS_MAX ? malloc(sizeof *copy) : NULL;

    if (copy) {
        *copy = question;
        reload->count++;
        STAILQ_INSERT_TAIL(&reload->next, copy, entry);
        begin_reading(arbiter);
    } else if (question.answer) {
        error_set(&question.refusal, ERR_BUSY, "too many requests are waiting for %s to be read; try again",
                  reload->path);
        question.answer(arbiter, &question);
    }
}

void reload_finish(struct arbiter *arbiter)
{
    answer_questions(arbiter, &arbiter->reload->applying, NULL);
}

static void on_hangup(evutil_socket_t number, short what, void *context)
{
    (void)number;
    (void)what;
    reload_ask(context, (struct arbiter_question){.reloads = true});
}

bool reload_open(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload = calloc(1, sizeof *reload);

    if (!reload)
        return false;
    config_be_strict(); /* refusing a file costs nothing from here on */
    STAILQ_INIT(&reload->next);
    STAILQ_INIT(&reload->looks);
    STAILQ_INIT(&reload->reloads);
    STAILQ_INIT(&reload->applying);
    reload->path = arbiter->settings->path;
    reload->done_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (reload->done_fd >= 0)
        reload->done = event_new(arbiter->base, reload->done_fd, EV_READ | EV_PERSIST, on_step, arbiter);
    reload->step = evtimer_new(arbiter->base, on_step, arbiter);
    reload->hangup = evsignal_new(arbiter->base, SIGHUP, on_hangup, arbiter);
    return reload->done && reload->step && reload->hangup && event_add(reload->done, NULL) == 0 &&
           event_add(reload->hangup, NULL) == 0;
}

void reload_close(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;

    if (!reload)
        return;
    if (reload->stage == READING || reload->stage == FREEING)
        pthread_join(reload->thread, NULL);
    arbiter_settings_free(&reload->settings);
    STAILQ_CONCAT(&reload->next, &reload->looks);
    STAILQ_CONCAT(&reload->next, &reload->reloads);
    STAILQ_CONCAT(&reload->next, &reload->applying);
    answer_questions(arbiter, &reload->next, "the arbiter is being stopped");
    loop_free_event(&reload->done);
    loop_free_event(&reload->step);
    loop_free_event(&reload->hangup);
    io_close(&reload->done_fd);
    free(reload);
}
