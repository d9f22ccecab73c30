/* storage.h - files in a directory or behind rclone. Paths are relative to the cluster's folder. */
#ifndef MHA_BACKUP_REPOSITORY_STORAGE_H
#define MHA_BACKUP_REPOSITORY_STORAGE_H

#include "backup/base/settings.h"
#include "backup/repository/job.h"
#include "backup/repository/names.h"
#include "common/base/text.h"

struct storage;

/* These run inside a job, and their errors do not name the file. `names` is a file with one path on each line. */
struct storage_kind {
    /* Optional. Makes sure that this user can write in the cluster's folder. */
    enum error_code (*prepare)(const struct storage *storage, bool create, struct error *err);
    /* Writes "SIZE;PATH\n" for each entry. A missing folder is empty. */
    enum error_code (*list)(const struct storage *storage, const char *folder, unsigned depth, int out,
                            struct error *err);
    /* Stores the next `limit` bytes of a pipe, or JOB_ALL of a file. */
    enum error_code (*put)(const struct storage *storage, const char *path, int in, uint64_t limit,
                           struct error *err);
    /* A file that is missing, or is not a regular one, is empty. */
    enum error_code (*get)(const struct storage *storage, const char *path, int out, struct error *err);
    /* Writes the opening (job.h) of each. The order is that of the names, as a rule, if those are sorted. */
    enum error_code (*get_openings)(const struct storage *storage, const char *folder, int names, int out,
                                    struct error *err);
    /* Copies them to the same paths under the local `directory`. One that is missing is left out, or empty. */
    enum error_code (*get_many)(const struct storage *storage, int names, const char *directory,
                                struct error *err);
    /* Also removes the folders that become empty. */
    enum error_code (*remove)(const struct storage *storage, const char *folder, int names,
                              struct error *err);
};

extern const struct storage_kind storage_directory, storage_rclone;

#define STORAGE_RCLONE "rclone:"

struct storage {
    const struct storage_kind *kind;
    const struct backup_settings *settings;
    struct path root;    /* as people name it */
    size_t named_length; /* of the part of it that the operator has chosen; no link is followed below that */
};

/* Lets the jobs share what they learn about a remote. Without it each asks again. */
void storage_rclone_begin(void);

/* With an empty `cluster` its root is the folder of all clusters. */
struct storage storage_of(const struct backup_settings *settings, const char *cluster);
/* Starts a job whose subject is `path`. */
enum error_code storage_start(const struct storage *storage, const char *path, struct storage_job_order order,
                              struct storage_job *job, struct error *err);
enum error_code storage_run(const struct storage *storage, const char *path, struct storage_job_order order,
                            struct error *err);
enum error_code storage_prepare(const struct storage *storage, bool create, struct error *err);

/* The name in one row of a kind's list, which is changed. NULL: it has none. Pure. */
const char *storage_read_row(char *row, uint64_t *bytes);
/* `name` is relative to the listed folder; that of a folder ends with a slash. */
typedef void storage_visit(void *context, const char *name, uint64_t bytes);
/* In any order. A `depth` of 1 leaves out what is in its folders. */
enum error_code storage_list(const struct storage *storage, const char *folder, unsigned depth,
                             storage_visit *visit, void *context, struct error *err);
enum error_code storage_put_file(const struct storage *storage, const char *path, int file,
                                 struct error *err);
enum error_code storage_put_text(const struct storage *storage, const char *path, const char *text,
                                 struct error *err);
/* The caller frees *text. ERR_CORRUPT: it is missing, far too large, or not text. */
enum error_code storage_get_text(const struct storage *storage, const char *path, char **text,
                                 struct error *err);
/* Into a local file without a name. Close *file in every case. ERR_CORRUPT: it is missing. */
enum error_code storage_fetch(const struct storage *storage, const char *path, int *file, struct error *err);
/* Opens a file in a directory on this host's own disk, and removes its name. *file is -1 if it is missing. */
enum error_code storage_take_local(const struct storage *storage, const char *path, int *file,
                                   struct error *err);
/* Inside a job. ERR_CORRUPT: it is missing. */
enum error_code storage_get(const struct storage *storage, const char *path, int out, struct error *err);
/* As a kind's get_openings, into the file `out`. `names` has one on each line. */
enum error_code storage_get_openings(const struct storage *storage, const char *folder, const char *names,
                                     int out, struct error *err);

/* Removes the files under `folder` for which `picks` is true; NULL picks all. With add_only it does nothing. */
typedef bool storage_pick(void *context, const char *name, uint64_t bytes);
enum error_code storage_remove(const struct storage *storage, const char *folder, storage_pick *picks,
                               void *context, struct error *err);

#endif
