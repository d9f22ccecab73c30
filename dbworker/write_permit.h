/* write_permit.h - permission to write to a database, as a value: whether it is open and may be, when its
 * fence begins, and when SIGKILL takes over. Pure: no clock, no I/O, no threads. worker_fence.c carries it
 * out on a server, tests/sim/dbworker_fence.c on the model of one.
 *
 * A server may be writable only under an opening whose lease is valid (lease.h). Any other is fenced at once,
 * except a server that is not known to be this cluster's: one without any epoch record, or one that has not
 * let the agent in yet and was not managed by it before. We have no authority over writes to such a server,
 * so it is neither closed nor killed, whoever asks and whatever becomes of the agent. Only DB_OP_CLOSE closes
 * it: by then the agent has observed it, and decided.
 *
 * A fence is a ladder: read-only and the clients gone, or SIGKILL. The time for the gentle rung is what the
 * lease leaves without that which SIGKILL takes. */
#ifndef MHA_DBWORKER_WRITE_PERMIT_H
#define MHA_DBWORKER_WRITE_PERMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "db/order.h"
#include "dbworker.pb-c.h"
#include "dbworker/lease.h"

/* A fence without a lease's deadline (asked for, or of a server that should not be open) has this long until
 * SIGKILL; one of a server that hangs less. */
#define PERMIT_ASKED_US 250000
#define PERMIT_ASKED_COSTLY_US 2000000
#define PERMIT_HUNG_US 20000
/* A server that survives SIGKILL for this long is sent it again. */
#define PERMIT_KILL_AGAIN_US 2000000

/* Whether clients can write. */
enum writability { WRITABLE_UNKNOWN, WRITABLE_NO, WRITABLE_YES };

/* Owned by this module; others read it. All zeros: nothing is known, and no permit was given. */
struct write_permit {
    struct write_lease lease;
    enum writability writable;
    uint64_t settled_us;         /* probes that began before this say nothing about writability */
    uint64_t fenced_incarnation; /* read-only since it was confirmed there with no client left */
    uint64_t record_epoch;       /* of the newest epoch record that was written through this worker */
    uint64_t record_us;          /* when that was, until a later probe has come back; else 0 */
    uint64_t writable_until_us;  /* until then an operation under way may open it; 0: not at all */
    bool adopted_once;           /* an open database is taken over only at the worker's own first probe */
    bool ending;                 /* no agent, or asked to stop: exit once nothing needs a fence */
    bool told_to_stop;           /* no lease counts any more, unless a pause is in force */
    /* the lease of a pause, for the next worker; epoch 0: none is in force */
    uint64_t pause_epoch, pause_deadline_us;

    bool fencing, killing;
    unsigned fence_number; /* of this fence, or the last */
    uint64_t fence_began_us, kill_began_us;
};

/* What is known of the server, and of what is done to it, at the moment of a question. */
struct permit_facts {
    Mha__DbState state;
    bool attached;        /* its process is known, and has not ended */
    uint64_t incarnation; /* of its start; 0: not known */
    bool was_probed;      /* a probe of this incarnation has come back, which has shown: */
    bool foreign;         /* ... no epoch record */
    bool opened_here;     /* this start of it was opened by the cluster, by an earlier worker perhaps */
    uint64_t written_epoch;
    bool ours; /* it had one at the last probe, perhaps an earlier worker's (start_note.h) */
    /* of one that lets nobody in (start_note.h): */
    uint64_t noted_epoch; /* under which it was opened */
    bool ended_once;      /* and that it was ended for that, once */
    enum db_op running;   /* the agent's operation that is under way; DB_OP_NONE */
    uint64_t listened_us; /* all that the agent had sent by then is known */
};

enum permit_action {
    PERMIT_WAITS,          /* ask permit_next at `at_us` if nothing has happened before; 0: no need */
    PERMIT_FENCES,         /* a fence begins; its gentle rung has time until `at_us`, then permit_kill */
    PERMIT_IS_FENCING,     /* one is under way */
    PERMIT_KILLS,          /* SIGKILL, at once; then permit_kill at `at_us` */
    PERMIT_IS_FENCED,      /* the fence has ended */
    PERMIT_SPARES_CLOSED,  /* no fence: it refuses our login, and is closed */
    PERMIT_SPARES_ENDED,   /* no fence: it refuses our login, and was killed for that once */
    PERMIT_SPARES_FOREIGN, /* no fence: permit_spares_server */
};

struct permit_step {
    enum permit_action action;
    uint64_t at_us;
    uint64_t gentle_until_us; /* permit_kill: the gentle rung may try again beside it */
    const char *reason;       /* fences; static, or the caller's own */
};

/* ---- what happens to the permit ---- */

/* A lease has come. false: refused, a newer epoch was seen. permit_next follows once all that waits is read.
 */
bool permit_renew(struct write_permit *permit, uint64_t now_us, uint64_t epoch, uint64_t deadline_us,
                  bool paused);
/* The agent has ended; or it, or a signal, says stop. */
void permit_agent_gone(struct write_permit *permit);
void permit_stop(struct write_permit *permit);
/* A probe that began at `began_us` has come back, the `first` of this incarnation perhaps. true: it is
 * closed, and no probe before counts. */
bool permit_probe(struct write_permit *permit, const struct permit_facts *seen, uint64_t began_us, bool first,
                  bool read_only);
/* Our login is refused, and nothing else shows whether it is open: permit_presume. */
bool permit_is_unseen(const struct write_permit *permit, const struct permit_facts *seen);
void permit_presume(struct write_permit *permit, uint64_t incarnation, bool open);
/* Its process has ended; or another one has taken its place. */
void permit_server_gone(struct write_permit *permit);
void permit_server_replaced(struct write_permit *permit);

/* ---- operations ---- */

/* Whether its end decides about writability. */
bool permit_changes_writability(enum db_op op);

enum permit_refusal {
    PERMIT_GRANTS,
    PERMIT_SAW_NEWER, /* a newer epoch: permit->lease.epoch_seen */
    PERMIT_IS_FROZEN, /* for a newer term */
    PERMIT_NO_LEASE,  /* of that epoch is alive */
};
/* Whether an operation may begin. `epoch`: that it names; `frozen_term`: for which the receiver is stopped.
 */
enum permit_refusal permit_refuses(struct write_permit *permit, uint64_t now_us, enum db_op op,
                                   uint64_t epoch, uint64_t frozen_term);
/* permit_next follows each of the two. */
void permit_operation_begins(struct write_permit *permit, uint64_t now_us, enum db_op op, uint64_t epoch);
void permit_operation_ended(struct write_permit *permit, uint64_t incarnation, uint64_t now_us, enum db_op op,
                            uint64_t epoch, bool done);

/* ---- what follows ---- */

/* Compares what is with what may be: after every probe, lease and operation, and when it says. */
struct permit_step permit_next(struct write_permit *permit, const struct permit_facts *seen, uint64_t now_us);
/* A fence is asked for. PERMIT_FENCES, PERMIT_IS_FENCING, or why it is spared. */
struct permit_step permit_fence(struct write_permit *permit, const struct permit_facts *seen, uint64_t now_us,
                                const char *reason);
/* The gentle rung has failed, or its time is up, or the killed server is still there. PERMIT_KILLS, or
 * PERMIT_IS_FENCING if it was killed a moment ago. */
struct permit_step permit_kill(struct write_permit *permit, uint64_t now_us);
/* The gentle rung has done it: read-only is confirmed, and no client is left. The fence has ended. */
void permit_closed(struct write_permit *permit, uint64_t incarnation, uint64_t now_us);

/* It is not known to be this cluster's, so its writes are not ours to stop. */
bool permit_spares_server(const struct write_permit *permit, const struct permit_facts *seen);
/* It is closed since a fence or its own start, and no client of an earlier time is left. */
bool permit_is_fenced(const struct write_permit *permit, uint64_t incarnation);
/* Why the worker may end, as it is asked to: nothing is left to be enforced. NULL: it must go on. */
const char *permit_is_over(const struct write_permit *permit, const struct permit_facts *seen,
                           uint64_t now_us);

#endif
