/* archiver.h - extends the chain with the primary's settled log, one piece a round. Runs in a worker, which serves
 * one epoch. */
#ifndef MHA_BACKUP_ARCHIVE_ARCHIVER_H
#define MHA_BACKUP_ARCHIVE_ARCHIVER_H

#include "backup/base/command.h"
#include "backup/base/sightings.h"
#include "db/adapter.h"

/* As in BackupState. */
struct archived {
    unsigned line;
    uint64_t archived_us;
    char position[PROBE_POSITION_BYTES];
    unsigned gaps; /* that this worker has recorded */
    bool behind;   /* the next round should follow at once */
};

/* Fills `out` with what it knows even after an error. What it keeps between rounds lasts as long as the process,
 * and includes `epoch` and `broken_line` (next_broken_line). `sightings` is shared with the service. */
enum error_code archiver_round(const struct command *command, uint64_t epoch, unsigned broken_line,
                               const struct sightings *sightings, struct archived *out, struct error *err);

#endif
