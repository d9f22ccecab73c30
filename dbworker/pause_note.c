#include "dbworker/pause_note.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/data_dir.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/note.h"

#define BOOT_ID_BYTES 40
#define TEXT_BYTES 128

/* "": not to be had; then nothing is kept. */
static void read_boot_id(char out[BOOT_ID_BYTES])
{
    file_read_small("/proc/sys/kernel/random/boot_id", out, BOOT_ID_BYTES);
    out[strcspn(out, "\n")] = '\0';
}

void pause_note_open(struct pause_note *note, const char *lock_path)
{
    char boot_id[BOOT_ID_BYTES], written[BOOT_ID_BYTES];
    char text[TEXT_BYTES];
    uint64_t epoch, deadline_us;

    memset(note, 0, sizeof *note);
    if (!lock_path || snprintf(note->path, sizeof note->path, "%s" WORKER_PAUSE_SUFFIX, lock_path) >=
                          (int)sizeof note->path) {
        note->path[0] = '\0';
        return;
    }
    read_boot_id(boot_id);
    note_read(note->path, text, sizeof text);
    if (sscanf(text, "%39s %" SCNu64 " %" SCNu64, written, &epoch, &deadline_us) == 3 && boot_id[0] &&
        strcmp(written, boot_id) == 0) {
        note->epoch = epoch;
        note->deadline_us = deadline_us;
    }
}

void pause_note_set(struct pause_note *note, uint64_t epoch, uint64_t deadline_us)
{
    char boot_id[BOOT_ID_BYTES], text[TEXT_BYTES];

    if (!note->path[0] || (epoch == note->epoch && (epoch == 0 || deadline_us == note->deadline_us)))
        return;
    note->epoch = epoch;
    note->deadline_us = deadline_us;
    if (epoch == 0) {
        unlink(note->path);
        return;
    }
    read_boot_id(boot_id); /* a crash of the machine voids it: another boot */
    snprintf(text, sizeof text, "%s %" PRIu64 " %" PRIu64 "\n", boot_id, epoch, deadline_us);
    if (!note_write(note->path, text))
        log_warning("cannot write %s: %s; restarting the agent during this pause will fence the database",
                    note->path, strerror(errno));
}
