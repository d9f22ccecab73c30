#include "dbworker/start_note.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "common/base/note.h"
#include "db/received_note.h"

#define TEXT_BYTES 128

static pthread_mutex_t saving = PTHREAD_MUTEX_INITIALIZER;
static _Atomic uint64_t copies;
static uint64_t newest_copy; /* that was to be written; under `saving` */

/* Whether the server has let in the agent that keeps its notes beside `lock_path`. */
static bool has_let_the_agent_in(const char *lock_path)
{
    static struct received_memory memory;
    static char text[RECEIVED_TEXT_BYTES];
    const char *slash = strrchr(lock_path, '/');
    char path[PATH_MAX];

    if (snprintf(path, sizeof path, "%.*s" RECEIVED_FILE, slash ? (int)(slash - lock_path) + 1 : 0,
                 lock_path) >= (int)sizeof path)
        return false;
    note_read(path, text, sizeof text);
    received_read(text, &memory);
    return memory.note.incarnation != 0;
}

bool start_note_open(struct start_note *note, const char *lock_path)
{
    char text[TEXT_BYTES];
    uint64_t incarnation, epoch;
    unsigned ours, complete, boots, killed;

    memset(note, 0, sizeof *note);
    if (!lock_path || snprintf(note->path, sizeof note->path, "%s" WORKER_START_SUFFIX, lock_path) >=
                          (int)sizeof note->path) {
        note->path[0] = '\0';
        return true;
    }
    note_read(note->path, text, sizeof text);
    if (sscanf(text, "v1 %u %u %" SCNx64 " %" SCNu64 " %u %u %d", &ours, &complete, &incarnation, &epoch,
               &boots, &killed, &note->pid) < 6 ||
        boots > BOOTS_OPEN) {
        note->ours = has_let_the_agent_in(lock_path);
        return false;
    }
    note->ours = ours != 0;
    note->complete = complete != 0;
    note->incarnation = incarnation;
    note->epoch = epoch;
    note->boots = (enum server_boots)boots;
    note->killed = killed != 0;
    return true;
}

struct start_note start_note_copy(const struct start_note *note)
{
    struct start_note copy = *note;

    copy.copy = ++copies;
    return copy;
}

static bool write_start_note(const struct start_note *note)
{
    char text[TEXT_BYTES];
    bool saved;

    snprintf(text, sizeof text, "v1 %u %u %" PRIx64 " %" PRIu64 " %u %u %d\n", (unsigned)note->ours,
             (unsigned)note->complete, note->incarnation, note->epoch, (unsigned)note->boots,
             (unsigned)note->killed, note->pid);
    saved = note_write(note->path, text);
    if (!saved) {
        log_warning("cannot write %s: %s; if the agent restarts and cannot log in, it will not know whether "
                    "the database is writable",
                    note->path, strerror(errno));
        unlink(note->path);
    }
    return saved;
}

bool start_note_save(const struct start_note *note, bool wait)
{
    uint64_t copy = note->copy ? note->copy : ++copies;
    bool saved = true;

    if (!note->path[0])
        return false;
    if (!wait && pthread_mutex_trylock(&saving) != 0)
        return false; /* its disk hangs, say */
    if (wait)
        pthread_mutex_lock(&saving);
    if (copy > newest_copy) {
        newest_copy = copy;
        saved = write_start_note(note);
    }
    pthread_mutex_unlock(&saving);
    return saved;
}

enum start_verdict start_note_judge(const struct start_note *note, uint64_t incarnation)
{
    if (incarnation == 0)
        return START_UNKNOWN;
    if (incarnation == note->incarnation)
        return note->epoch ? START_OPENED : START_CLOSED;
    if (!note->complete)
        return START_UNKNOWN;
    return note->boots == BOOTS_OPEN ? START_BOOTS_OPEN : START_CLOSED;
}
