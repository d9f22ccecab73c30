/* runner.h - mha4rdb-backup, configured for the repository of spec.backup or spec.restore. */
#ifndef MHA_KUBE_BACKUP_RUNNER_H
#define MHA_KUBE_BACKUP_RUNNER_H

#include "common/base/text.h"
#include "kube/backup/credentials.h"
#include "kube/backup/owner.h"
#include "kube/contract.h"

#define RUNNER_STATE KUBE_DATA "/backup"

struct runner {
    const json_t *section;
    const char *folder;      /* for its configuration */
    const char *input, *key; /* the bucket's Secret, and backup.key */
    struct credentials credentials;
    char repository[512];
    char said[ERROR_TEXT_BYTES]; /* the last line of the last run */
};

enum runner_output { RUNNER_QUIET, RUNNER_START_NOTE, RUNNER_LOG };

/* From now on SIGTERM and SIGINT end a run or a pause. */
void runner_begin(void);
/* false: one of them has come. */
bool runner_pause(unsigned ms);

/* Writes the configuration. `more` has further lines of backup.conf. */
enum error_code runner_configure(struct runner *runner, const char *more, struct error *err);
/* Waits for the program, and meanwhile follows changes to the bucket's credentials. The error is its last line. */
enum error_code runner_run(struct runner *runner, const char *const *arguments, enum runner_output output,
                           struct error *err);

struct owner_record runner_read_record(void);
enum error_code runner_write_record(const struct owner_record *record, struct error *err);

#endif
