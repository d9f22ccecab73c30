/* memory.h - a member that skipped a committed command for lack of memory would differ from the others. So
 * the queue's allocations do not fail: they end the process. */
#ifndef MHA_JOBS_MEMORY_H
#define MHA_JOBS_MEMORY_H

#include <stdlib.h>

#include "common/base/log.h"

/* Returns what malloc, calloc or realloc returned. */
static inline void *memory_or_exit(void *allocated)
{
    if (allocated)
        return allocated;
    log_error("no memory for the queue; add some, or lower max_jobs and max_mb");
    _Exit(EXIT_FAILURE);
}

#endif
