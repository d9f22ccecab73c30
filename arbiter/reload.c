/* Readings of the file, one at a time, and those who wait for them. */
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>

#include "arbiter/arbiter.h"
#include "common/base/io.h"
#include "common/base/loop.h"

#define QUESTIONS_MAX (4 * ARBITER_CLUSTERS_MAX)

STAILQ_HEAD(questions, arbiter_question);

struct reload {
    struct questions next, reading, applying; /* the thread runs while `reading` has any */
    unsigned count;
    struct event *hangup, *done;
    int done_fd;
    pthread_t thread;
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

bool reload_file_changed(const struct arbiter *arbiter)
{
    const struct stat *seen = &arbiter->reload->seen;
    struct stat now;

    return stat(arbiter->settings->path, &now) != 0 || now.st_ino != seen->st_ino ||
           now.st_size != seen->st_size || now.st_ctim.tv_sec != seen->st_ctim.tv_sec ||
           now.st_ctim.tv_nsec != seen->st_ctim.tv_nsec;
}

/* `refusal` NULL: none. */
static void answer_all(struct arbiter *arbiter, struct questions *questions, const char *refusal)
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

    if (!STAILQ_EMPTY(&reload->reading) || STAILQ_EMPTY(&reload->next))
        return;
    STAILQ_CONCAT(&reload->reading, &reload->next);
    if (pthread_create(&reload->thread, NULL, read_file, reload) != 0)
        answer_all(arbiter, &reload->reading,
                   "the arbiter cannot start a thread to read its file; try again");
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
                     "%s: \"%s\" has changed, which needs a restart; change it back, or run: systemctl "
                     "restart mha4rdb-arbiter",
                     present->path, key);
}

static void take_reading(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;

    reload->seen = reload->found;
    arbiter->mistake = reload->err;
    if (arbiter->mistake.code || check_fixed(arbiter->settings, &reload->settings, &arbiter->mistake) ||
        clusters_check_keys(arbiter, &reload->settings, &arbiter->mistake)) {
        arbiter_settings_free(&reload->settings);
        return;
    }
    arbiter_settings_free(arbiter->settings);
    *arbiter->settings = reload->settings;
}

static void apply(struct arbiter *arbiter, struct questions *questions)
{
    struct error err = arbiter->mistake;

    if (err.code || clusters_follow(arbiter, &err) != ERR_OK) {
        answer_all(arbiter, questions, err.text);
        return;
    }
    log_set_level(arbiter->settings->log_level);
    log_notice("reloaded %s", arbiter->settings->path);
    STAILQ_CONCAT(&arbiter->reload->applying, questions);
}

static void on_done(evutil_socket_t fd, short what, void *context)
{
    struct questions looks = STAILQ_HEAD_INITIALIZER(looks), reloads = STAILQ_HEAD_INITIALIZER(reloads);
    struct arbiter *arbiter = context;
    struct reload *reload = arbiter->reload;
    struct arbiter_question *question;
    eventfd_t count;

    (void)what;
    if (eventfd_read(fd, &count) != 0)
        return;
    pthread_join(reload->thread, NULL);
    take_reading(arbiter);
    while ((question = STAILQ_FIRST(&reload->reading))) {
        STAILQ_REMOVE_HEAD(&reload->reading, entry);
        STAILQ_INSERT_TAIL(question->reloads ? &reloads : &looks, question, entry);
    }
    if (!STAILQ_EMPTY(&reloads))
        apply(arbiter, &reloads);
    answer_all(arbiter, &looks, NULL);
    begin_reading(arbiter);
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
    answer_all(arbiter, &arbiter->reload->applying, NULL);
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
    STAILQ_INIT(&reload->reading);
    STAILQ_INIT(&reload->applying);
    reload->path = arbiter->settings->path;
    reload->done_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (reload->done_fd >= 0)
        reload->done = event_new(arbiter->base, reload->done_fd, EV_READ | EV_PERSIST, on_done, arbiter);
    reload->hangup = evsignal_new(arbiter->base, SIGHUP, on_hangup, arbiter);
    return reload->done && reload->hangup && event_add(reload->done, NULL) == 0 &&
           event_add(reload->hangup, NULL) == 0;
}

void reload_close(struct arbiter *arbiter)
{
    struct reload *reload = arbiter->reload;

    if (!reload)
        return;
    if (!STAILQ_EMPTY(&reload->reading)) {
        pthread_join(reload->thread, NULL);
        arbiter_settings_free(&reload->settings);
    }
    STAILQ_CONCAT(&reload->next, &reload->reading);
    STAILQ_CONCAT(&reload->next, &reload->applying);
    answer_all(arbiter, &reload->next, "the arbiter is being stopped");
    loop_free_event(&reload->done);
    loop_free_event(&reload->hangup);
    io_close(&reload->done_fd);
    free(reload);
}
