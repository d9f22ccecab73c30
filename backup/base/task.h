/* task.h - cancellation, waiting and progress.
 *
 * All backup code blocks, and each process does one task at a time, so this state is the process's. */
#ifndef MHA_BACKUP_BASE_TASK_H
#define MHA_BACKUP_BASE_TASK_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/error.h"

#define TASK_FOR_EVER UINT64_MAX

/* From now on SIGINT, SIGTERM and SIGHUP cancel the task, and SIGPIPE is ignored. Call it again after fork. */
void task_begin(void);
/* ERR_BUSY: cancelled. */
enum error_code task_check(struct error *err);
/* Forgets a cancellation, so that cleaning up can wait too. */
void task_clean_up(void);
/* Like poll(2). ERR_BUSY: cancelled. ERR_TIMEOUT: nothing was ready by `until_us`. */
enum error_code task_poll(struct pollfd *fds, unsigned count, uint64_t until_us, struct error *err);
enum error_code task_wait(int fd, short events, uint64_t until_us, struct error *err);
enum error_code task_pause(uint64_t us, struct error *err);
/* All of it, to a file, pipe or socket. ERR_IO with the system's reason alone, for error_prefix. */
enum error_code task_write(int fd, const void *data, size_t size, struct error *err);
/* *got is less than `size` only at the end of the input. */
enum error_code task_read(int fd, void *data, size_t size, size_t *got, struct error *err);

struct progress {
    const char *phase;                /* "unpacking the copy" */
    uint64_t done_bytes, total_bytes; /* total 0: unknown */
    uint64_t left_s;                  /* 0: unknown, as until a pace has been measured */
};

/* `show` is called at the start of each phase, then about once a second. */
void task_show_progress(void (*show)(const struct progress *progress));
/* A `show` for people, on standard error. It overwrites nothing, and repeats nothing. */
void task_print_progress(const struct progress *progress);
/* `phase` is a literal. */
void task_phase(const char *phase, uint64_t total_bytes);
/* So many more bytes of the phase are done; 0 only shows that it goes on. */
void task_advance(uint64_t bytes);

/* Hands task_advance to `divert`, for a phase that another process shows; NULL ends that. */
void task_divert_progress(void (*divert)(uint64_t bytes));

#endif
