/* pace.h - how fast a copy may go. The server only sends what the copy takes, so a pause rests both.
 *
 * It keeps to copy_rate_mb, takes a twentieth of the processors while others use most of them or all that it leaves,
 * and nearly stops while commits wait for this node. Each pause is short, because mariadb-backup must keep up with
 * the redo log. */
#ifndef MHA_BACKUP_ARCHIVE_PACE_H
#define MHA_BACKUP_ARCHIVE_PACE_H

#include "backup/base/command.h"

/* Sums since any moment. */
struct pace_sample {
    uint64_t now_us, bytes;
    uint64_t own_us;          /* processor time of the copy and its jobs */
    uint64_t busy_us, all_us; /* of the host's processors together */
    bool commits_wait;
};

/* Zeroed at first, but for the first two. */
struct pace {
    unsigned rate_mb; /* per second; 0: any */
    bool races_redo;  /* as in struct backup_kind */
    struct pace_sample last;
    int64_t rate_debt_us, share_debt_us; /* pauses that are owed */
    struct pace_sample window;           /* the host's load is judged since then */
    double processors;                   /* while the host is busy; otherwise 0 */
    uint64_t full_speed_us;              /* the end of the last window in which it did not give way */
    uint64_t alone_until_us;             /* it has found that it crowds nobody */
    uint64_t yielded_us;                 /* pauses for the sake of others */
};

/* Pure. How long to pause now. Call it about once for each MB. */
uint64_t pace_decide(struct pace *pace, const struct pace_sample *sample);
/* Pure. For a server that copies `total_bytes` by itself, and so cannot be paused: the MB per second that it should keep
 * to now; 0: any. Call it several times a second. */
unsigned pace_decide_rate(struct pace *pace, const struct pace_sample *sample, uint64_t total_bytes);

/* Zeroed at first, but for the first two. */
struct pacer {
    const struct command *command;
    struct pace pace;
    struct pace_sample sample;
    uint64_t asked_us;
};

/* After so many more bytes. */
enum error_code pacer_wait(struct pacer *pacer, size_t bytes, struct error *err);
/* pace_decide_rate, for this host. */
unsigned pacer_rate_mb(struct pacer *pacer, uint64_t total_bytes);

#endif
