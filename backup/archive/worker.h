/* worker.h - runs blocking work in a forked process, so that hung storage cannot hang the event loop. */
#ifndef MHA_BACKUP_ARCHIVE_WORKER_H
#define MHA_BACKUP_ARCHIVE_WORKER_H

#include <event2/event.h>

#include "backup/base/task.h"
#include "common/base/child.h"

struct backup_worker {
    /* Set by the owner; the rest is zeroed at first. */
    struct event_base *base;
    void *context;
    enum error_code (*work)(void *context, struct error *err); /* in the process */
    /* Once for each worker_launch, from the loop or from that call. err->text is "" after success. */
    void (*done)(struct backup_worker *worker, const struct error *err);
    void (*show)(const struct progress *progress); /* may be NULL */
    void *result; /* copied back from the process when `work` returns; may be NULL */
    size_t result_size;
    bool stays;          /* the process, with its memory, is kept for the next run */
    uint64_t timeout_us; /* without any progress (task.h); then the run fails with ERR_TIMEOUT */

    /* For the owner to read. */
    struct child child;
    bool running;
    const char *cancelled;    /* why; NULL: it was not */
    struct progress progress; /* phase NULL: none yet */

    int socket;
    bool leaving;
    struct event *news, *end, *deadline;
};

/* false while it runs, and until a process that should end has gone: the kernel may hold it for ever. */
bool worker_is_ready(const struct backup_worker *worker);
void worker_launch(struct backup_worker *worker);
/* Asks the process, if any, to end, and kills it if it does not. `why` is a literal. */
void worker_cancel(struct backup_worker *worker, const char *why);
/* Kills the process, if any, without calling `done`. */
void worker_close(struct backup_worker *worker);

#endif
