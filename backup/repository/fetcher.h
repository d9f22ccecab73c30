/* fetcher.h - brings many files from the storage, in order and ahead of their use.
 *
 * A job, let alone rclone, takes far longer to start than a small file takes to fetch. So they come in batches into a
 * local folder, each batch while the one before is being used. */
#ifndef MHA_BACKUP_REPOSITORY_FETCHER_H
#define MHA_BACKUP_REPOSITORY_FETCHER_H

#include "backup/repository/storage.h"

/* The path of the file with that index, and about how large it is. */
typedef struct path fetcher_name(const void *context, size_t index, uint64_t *bytes);

/* Zeroed at first, but for the first five. */
struct fetcher {
    const struct storage *storage;
    struct path folder; /* for errors */
    fetcher_name *name;
    const void *context;
    size_t count;

    size_t next, fetched, requested; /* ascending indices */
    struct storage cache;            /* without a kind: there is none */
    int cache_lock;
    struct storage_job batch;
};

/* While next < count. *file has no name, and is for the caller to close; it is -1 or empty if the storage lacks it. */
enum error_code fetcher_next(struct fetcher *fetcher, int *file, struct error *err);
void fetcher_stop(struct fetcher *fetcher);

#endif
