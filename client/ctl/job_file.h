/* job_file.h - the file of `mhactl job enqueue`, as mhactl(1) describes it. Pure, but for the time zone.
 *
 * It has a scanner of its own, because jansson rounds numbers, forgets lines and refuses trailing commas. */
#ifndef MHA_CLIENT_CTL_JOB_FILE_H
#define MHA_CLIENT_CTL_JOB_FILE_H

#include "common/base/error.h"
#include "common/status/jobs.h"

/* Room for the largest upload with indentation, or in UTF-16. */
#define JOB_FILE_BYTES_MAX (4 * JOBS_UPLOAD_BYTES_MAX)
/* What the orders of one request may take, each with its tag and length. */
#define JOB_PART_BYTES_MAX (JOBS_REQUEST_BYTES_MAX - 64)

struct job_file {
    Mha__JobOrder **orders;
    unsigned *lines; /* where each begins */
    size_t count;
};

/* `tube` is for jobs that name none. ERR_INVALID: `err` begins with "line N: " unless it is about the whole
 * file. *file is freed with job_file_free in every case. */
enum error_code job_file_parse(const char *bytes, size_t size, const char *tube, uint64_t now_us,
                               struct job_file *file, struct error *err);
/* How many orders from `first` on fit into one request; at least one. */
size_t job_file_count_part(const struct job_file *file, size_t first);
void job_file_free(struct job_file *file);

#endif
