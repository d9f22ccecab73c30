/* start_note.h - what to assume about a server that cannot be probed, from what was seen before.
 *
 * Whether it is the cluster's own: only then may it be closed or killed (write_permit.h). It is once it has
 * let the agent in and had an epoch record, and until it is seen without one.
 *
 * Whether it is open: servers are configured to boot closed, and only the agent opens them. So a managed
 * server that was not opened since its start is closed, even if it refuses our login.
 *
 * What is needed to know that over a restart of the worker stands beside its lock file, in
 * <data_dir>/dbworker.lock.start, one line of
 *
 *   v1 OURS COMPLETE INCARNATION EPOCH BOOTS KILLED PID
 *
 * which are the fields below: numbers in decimal, INCARNATION in hexadecimal. Older workers leave PID out,
 * and ignore it. A worker ignores a line of another version.
 * Where there is none an earlier release may have served here: a server that has let its
 * agent in, as that agent's own note shows (agent/cluster/received.h), counts as ours. The note is not
 * synced: a crash of the machine ends the server, too. */
#ifndef MHA_DBWORKER_START_NOTE_H
#define MHA_DBWORKER_START_NOTE_H

#include <stdbool.h>
#include <stdint.h>

#define START_NOTE_PATH_BYTES 600

enum server_boots { BOOTS_UNKNOWN, BOOTS_CLOSED, BOOTS_OPEN };

struct start_note {
    char path[START_NOTE_PATH_BYTES]; /* "": none is kept */
    bool ours;
    /* Every opening has been noted: an earlier worker left a note, or this one has seen the server down. */
    bool complete;
    uint64_t incarnation;    /* the one that was opened last; 0: none */
    uint64_t epoch;          /* under which it is open; 0: it is closed again */
    enum server_boots boots; /* how a start was seen last */
    bool killed;             /* because it refused our login and might have been open; done only once */
    int pid;                 /* of the one that ran last, if it works in child processes; 0: not known */
    uint64_t copy;           /* its number, if start_note_copy() made it; not saved */
};

/* Reads what an earlier worker left beside `lock_path` (NULL: none is kept). false: nothing, and what is
 * known is to be saved soon. */
bool start_note_open(struct start_note *note, const char *lock_path);
/* For another thread to save. Threads may get to that in any order, so a copy never replaces a later one. */
struct start_note start_note_copy(const struct start_note *note);
/* From any thread; may wait for a disk, and `wait`s for another one that saves. false: it is not saved. Where
 * it cannot be written that is logged, and there is none. */
bool start_note_save(const struct start_note *note, bool wait);

enum start_verdict {
    START_UNKNOWN,
    START_CLOSED,     /* not opened since its start, or closed again */
    START_OPENED,     /* under note->epoch */
    START_BOOTS_OPEN, /* not opened, but open by its configuration */
};
enum start_verdict start_note_judge(const struct start_note *note, uint64_t incarnation);

#endif
