/* job.h - a function that runs in a child process.
 *
 * Only jobs touch the storage: a system call on a hung share cannot be interrupted, but its process can be left
 * behind. A job may block as it likes, and reports progress so that its parent can tell slow from hung. */
#ifndef MHA_BACKUP_REPOSITORY_JOB_H
#define MHA_BACKUP_REPOSITORY_JOB_H

#include <stdint.h>

#include "common/base/child.h"

#define JOB_ALL UINT64_MAX
/* A job's opening is the first so many bytes that it copies. No age file is shorter, and they hold its header. */
#define JOB_OPENING_BYTES 200
#define JOB_WIND_UP_MS 2000

/* Sees a copy of its parent's memory, and no descriptor but `file`. */
typedef enum error_code job_work(const void *context, int file, struct error *err);

struct storage_job_order {
    job_work *work;
    const void *context;
    int file; /* or a pipe; stays the caller's; 0: none */
    unsigned timeout_s;
    const char *subject; /* the file that its errors begin with */
};

/* Zeroed: none. */
struct storage_job {
    struct child child;
    struct job_shared *shared;
    unsigned timeout_s;
};

enum error_code job_start(struct storage_job *job, const struct storage_job_order *order, struct error *err);
/* Waits for a descriptor that depends on the job. ERR_TIMEOUT: it made no progress meanwhile. */
enum error_code job_wait(struct storage_job *job, int fd, short events, struct error *err);
/* Returns its result; it is gone afterwards in every case. `bytes` (may be NULL) is the sum of its progress. */
enum error_code job_finish(struct storage_job *job, uint64_t *bytes, struct error *err);
/* Complete by the time that its last byte is passed on. `job` NULL: from inside. */
const uint8_t *job_opening(const struct storage_job *job);
/* Allowed for one that is gone. */
void job_stop(struct storage_job *job);

/* ---- inside a job ---- */

void job_advance(uint64_t bytes);
/* The sum so far. */
uint64_t job_bytes(void);
void job_set_subject(const char *subject);
/* From now on job_stop cancels it (task.h), and kills it only after JOB_WIND_UP_MS. */
void job_ask_to_wind_up(void);
/* Copies up to `limit` bytes, as progress. After ERR_IO, errno says why. */
enum error_code job_copy(int in, int out, uint64_t limit, struct error *err);

#endif
