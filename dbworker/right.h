/* right.h - who may write to a database, as a value: whether it is open and may be, when its fence begins,
 * and when SIGKILL takes over. Pure: no clock, no I/O, no threads. worker_fence.c carries it out on a server,
 * tests/sim/dbworker_fence.c on the model of one.
 *
 * A server that is, or may be, writable has the right to be so only under an opening whose lease lives
 * (lease.h). Everything else is fenced at once, but for a server that is not known to be this cluster's: one
 * without any epoch record, or one that has not let the agent in yet and was not ours before. Nobody's right
 * to write to that is ours to end, and it is neither closed nor killed, whoever asks for it and whatever
 * becomes of the agent. Only DB_OP_CLOSE closes it: the agent has looked at it then, and decides.
 *
 * A fence is a ladder: read-only and the clients gone, or SIGKILL. The time for the gentle rung is what the
 * lease leaves without that which SIGKILL takes. */
#ifndef MHA_DBWORKER_RIGHT_H
#define MHA_DBWORKER_RIGHT_H

#include <stdbool.h>
#include <stdint.h>

#include "db/order.h"
#include "dbworker.pb-c.h"
#include "dbworker/lease.h"

/* A fence without a lease's deadline (asked for, or of a server that should not be open) has this long until
 * SIGKILL; one of a server that hangs less. */
#define RIGHT_ASKED_US 250000
#define RIGHT_HUNG_US 20000
/* A server that lives so long after SIGKILL gets it again. */
#define RIGHT_KILL_AGAIN_US 2000000

/* Whether clients can write. */
enum writability { WRITABLE_UNKNOWN, WRITABLE_NO, WRITABLE_YES };

/* Owned by this module; others read it. All zeros: nothing is known, and no right was given. */
struct right {
    struct lease lease;
    enum writability writable;
    uint64_t settled_us;         /* looks that began before this say nothing about writability */
    uint64_t fenced_incarnation; /* read-only since it was confirmed there with no client left */
    uint64_t record_epoch;       /* of the newest epoch record that was written through this worker */
    uint64_t writable_until_us;  /* until then an operation under way may open it; 0: not at all */
    bool adopted_once;           /* an open database is taken over only at the worker's own first look */
    bool ending;                 /* no agent, or told to stop: over once nothing needs a fence */
    bool told_to_stop;           /* no lease counts any more, unless a pause is in force */
    /* the lease of a pause, for the next worker; epoch 0: none is in force */
    uint64_t pause_epoch, pause_deadline_us;

    bool fencing, killing;
    unsigned fence_number; /* of this fence, or the last */
    uint64_t fence_began_us, kill_began_us;
};

/* What is known of the server, and of what is done to it, at the moment of a question. */
struct right_seen {
    Mha__DbState state;
    bool attached;        /* its process is known, and has not ended */
    uint64_t incarnation; /* of its start; 0: not known */
    bool looked;          /* a look at this incarnation has come back, which has shown: */
    bool foreign;         /* ... no epoch record */
    bool opened_here;     /* this start of it was opened by the cluster, by an earlier worker perhaps */
    uint64_t written_epoch;
    bool ours; /* it had one when it was looked at last, by an earlier worker perhaps (start_note.h) */
    /* of one that lets nobody in (start_note.h): */
    uint64_t noted_epoch; /* under which it was opened */
    bool ended_once;      /* and that it was ended for that, once */
    enum db_op running;   /* the agent's operation that is under way; DB_OP_NONE */
    uint64_t listened_us; /* all that the agent had sent by then is known */
};

enum right_action {
    RIGHT_WAITS,          /* ask right_next at `at_us` if nothing has happened before; 0: no need */
    RIGHT_FENCES,         /* a fence begins; its gentle rung has time until `at_us`, then right_kill */
    RIGHT_IS_FENCING,     /* one is under way */
    RIGHT_KILLS,          /* SIGKILL, at once; then right_kill at `at_us` */
    RIGHT_IS_FENCED,      /* the fence has ended */
    RIGHT_SPARES_CLOSED,  /* no fence: it lets nobody of ours in, and is closed */
    RIGHT_SPARES_ENDED,   /* no fence: it lets nobody of ours in, and was ended for that once */
    RIGHT_SPARES_FOREIGN, /* no fence: right_leaves_alone */
};

struct right_step {
    enum right_action action;
    uint64_t at_us;
    uint64_t gentle_until_us; /* right_kill: the gentle rung may try again beside it */
    const char *reason;       /* fences; static, or the caller's own */
};

/* ---- what happens to the right ---- */

/* A lease has come. false: refused, a newer epoch was seen. right_next follows once all that waits is read.
 */
bool right_renew(struct right *right, uint64_t now_us, uint64_t epoch, uint64_t deadline_us, bool paused);
/* The agent has ended; or it, or a signal, says stop. */
void right_agent_gone(struct right *right);
void right_stop(struct right *right);
/* A look that began at `began_us` has come back, the `first` of this incarnation perhaps. true: it is closed,
 * and no look before counts. */
bool right_look(struct right *right, const struct right_seen *seen, uint64_t began_us, bool first,
                bool read_only);
/* Nobody of ours is let in, and nothing else tells whether it is open: right_presume. */
bool right_is_unseen(const struct right *right, const struct right_seen *seen);
void right_presume(struct right *right, uint64_t incarnation, bool open);
/* Its process has ended; or another one has taken its place. */
void right_server_gone(struct right *right);
void right_server_replaced(struct right *right);

/* ---- operations ---- */

/* Whether its end decides about writability. */
bool right_changes_writability(enum db_op op);

enum right_refusal {
    RIGHT_GRANTS,
    RIGHT_SAW_NEWER, /* a newer epoch: right->lease.epoch_seen */
    RIGHT_IS_FROZEN, /* for a newer term */
    RIGHT_NO_LEASE,  /* of that epoch is alive */
};
/* Whether an operation may begin. `epoch`: that it names; `frozen_term`: for which the receiver is stopped.
 */
enum right_refusal right_refuses(struct right *right, uint64_t now_us, enum db_op op, uint64_t epoch,
                                 uint64_t frozen_term);
/* right_next follows each of the two. */
void right_operation_begins(struct right *right, uint64_t now_us, enum db_op op, uint64_t epoch);
void right_operation_ended(struct right *right, uint64_t incarnation, uint64_t now_us, enum db_op op,
                           uint64_t epoch, bool done);

/* ---- what follows ---- */

/* Compares what is with what may be: after every look, lease and operation, and when it says. */
struct right_step right_next(struct right *right, const struct right_seen *seen, uint64_t now_us);
/* A fence is asked for. RIGHT_FENCES, RIGHT_IS_FENCING, or why it is spared. */
struct right_step right_fence(struct right *right, const struct right_seen *seen, uint64_t now_us,
                              const char *reason);
/* The gentle rung has failed, or its time is up, or the killed server is still there. RIGHT_KILLS, or
 * RIGHT_IS_FENCING if it was killed a moment ago. */
struct right_step right_kill(struct right *right, uint64_t now_us);
/* The gentle rung has done it: read-only is confirmed, and no client is left. The fence has ended. */
void right_closed(struct right *right, uint64_t incarnation, uint64_t now_us);

/* It is not known to be this cluster's: nobody's right to write to it is ours to enforce. */
bool right_leaves_alone(const struct right *right, const struct right_seen *seen);
/* It is closed since a fence or its own start, and no client of an earlier time is left. */
bool right_is_fenced(const struct right *right, uint64_t incarnation);
/* Why the worker may end, as it is asked to: nothing is left to be enforced. NULL: it must go on. */
const char *right_is_over(const struct right *right, const struct right_seen *seen, uint64_t now_us);

#endif
