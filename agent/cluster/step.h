/* step.h - one turn of an agent, without its sockets and processes: what is remembered from one turn to the
 * next, and the rules about it.
 *
 *   the edge fills in struct step_facts: the facts as reported, however old
 *     -> step_gather: what of that counts: struct policy_input, and the own NodeReport
 *     -> step_decide: policy_track, policy_decide; then what is to be done, in this order: struct
 *        step_actions
 *     -> the edge does one after the other, and says of each whether it was done: step_took
 *   what comes back between turns goes to step_observed, step_answered, step_server_command_ended, ...
 *
 * Pure: no clock, no I/O. The agent (agent/gather.c, agent/carry_out.c) and the simulator
 * (tests/sim/agent_gather.c, agent_carry_out.c) are two I/O layers ("edges") around the same object code.
 *
 *   step.c        the turn, and what comes back
 *   step_input.c  what counts of the facts; the own report
 *   step_lease.c  the leases, and the pause that makes them longer */
#ifndef MHA_CLUSTER_STEP_H
#define MHA_CLUSTER_STEP_H

#include <assert.h>

#include "agent/cluster/evidence.h"
#include "agent/cluster/readers.h"
#include "agent/cluster/received.h"
#include "agent/cluster/trace.h"
#include "agent/cluster/verify.h"

struct step_member {
    struct policy_node node; /* heard_us: its last frame; the own node needs neither that nor a report */
    bool connected;
};

/* Filled in by the edge. What it points to must stay as it is until the next step_gather or step_report. */
struct step_facts {
    /* the same for the agent's life */
    struct policy_settings settings; /* of agent.conf; input.settings are those in force */
    const char *database_host;
    uint32_t database_port;
    const char *program_version;
    uint32_t feature_level; /* what this program understands */

    uint64_t now_us;
    uint64_t id; /* this node's */
    const struct raft_status *raft;
    const struct cluster_state *state;
    uint64_t applied_index;
    const char *cannot_apply; /* policy_input.cannot_apply; "": all is */

    bool has_worker;
    bool fencing;                 /* it has not answered the last fence yet */
    const Mha__DbObservation *db; /* the worker's newest, however old; NULL: it has said nothing yet */
    bool server_command;          /* a command that starts the server runs */

    const Mha__VipState *vip; /* as vipd said last; NULL: no virtual IP is configured */
    bool vip_connected;
    uint64_t vip_released_epoch; /* policy_input.vip_released_epoch, for all of the primary's addresses */
    struct reader_facts readers;

    bool rebuilding;
    bool rebuild_unfinished;
    const Mha__RebuildState *rebuild; /* what its program says: without `reason` and `done_ms_ago` */
    const char *set_aside;            /* NodeReport.set_aside */

    Mha__KeptData **kept; /* NodeReport.kept */
    size_t kept_count;
    bool restoring;                       /* db/restore_note.h: the lock is held */
    uint64_t restored;                    /* the note's id; 0: there is none */
    const char *archived, *archive_error; /* as in policy_input */

    unsigned member_count; /* for step_gather only */
    struct step_member members[POLICY_NODES_MAX];
};

enum step_act {
    STEP_KILL_WORKER,  /* it hangs; asked for until it is gone */
    STEP_LEASE,        /* to the dbworker: epoch, until_us, paused */
    STEP_VIP_LEASE,    /* to vipd, for each of the primary's addresses: epoch, until_us */
    STEP_VIP_RELEASE,  /* epoch */
    STEP_READER_LEASE, /* to vipd: reader, epoch, until_us; that is 0 for a release */
    STEP_REPORT,       /* send the own report now */
    STEP_FENCE,        /* output.order.reason; answered by until_us */
    STEP_ORDER,        /* output.order; answered by until_us */
    STEP_WATCH,        /* every interval_us, for length_us */
    STEP_START_SERVER,
    STEP_CANCEL_REBUILD,
    STEP_REBUILD,        /* from `donor`, known, discard; the rest stands in `output` */
    STEP_ADOPT_RESTORED, /* the own data is the cluster's now: remove the restore's note */
    STEP_NOTE_PROMOTION, /* step.promotion has changed: write it down */
    STEP_NOTE_EVIDENCE,  /* likewise step.evidence */
    STEP_PROPOSE,        /* command */
    STEP_END_LEASE,
    STEP_RELEASED,
    STEP_TRANSFER, /* output.transfer_to */
    STEP_RENEW_TERM,
    STEP_CAMPAIGN_DELAY, /* length_us */
};
#define STEP_ACTIONS_MAX (STEP_CAMPAIGN_DELAY + VIP_READERS_MAX)

struct step_action {
    enum step_act act;
    uint64_t epoch;
    uint64_t until_us;
    uint64_t interval_us, length_us;
    unsigned reader; /* as reader_facts.addresses */
    bool paused;     /* the lease is a pause's: at its end the database stays as it is */
    const struct cluster_command *command;
    const struct policy_node *donor;
    const Mha__NodeReport *primary; /* NULL: not known */
    const char *known;              /* how far the primary is; "" */
    bool discard;                   /* the operator does not want the node's own data */
};

struct step_actions {
    unsigned count;
    struct step_action list[STEP_ACTIONS_MAX];
};

/* Begins with step_init. Edges read it; they write only `facts`. */
struct step {
    struct step_facts facts;

    /* the policy's input, made of the facts, and the last decision */
    struct policy_input input;
    struct policy_node nodes[POLICY_NODES_MAX];
    struct policy_output output;
    struct step_actions actions;
    Mha__NodeReport report; /* the own */
    Mha__RebuildState report_rebuild;
    Mha__DbObservation no_observation;

    struct policy_tracker tracker;
    struct received_memory received;
    struct verify_note promotion;
    struct verify_skip skip;
    struct evidence evidence;
    struct readers readers;

    uint64_t proposed_index; /* 0: none open */
    uint64_t proposed_term;

    bool db_settled; /* the last operation of this worker was carried out */
    enum db_op running_op;
    enum db_op failed_op;
    uint64_t failed_term, failed_us;
    char failed_error[ERROR_TEXT_BYTES];
    uint64_t fence_again_us; /* a fence is ordered at this pace while it is wanted */
    uint64_t watched_until_us;
    uint64_t server_quiet_until_us; /* no further start before this */

    uint64_t decided_us;      /* the last turn */
    uint64_t worker_heard_us; /* the last observation */
    uint64_t worker_retry_us; /* until the next one is started */

    uint64_t leased_epoch; /* last sent to the worker; 0: nothing */
    uint64_t leased_until_us;
    uint64_t vip_until_us;      /* no lease that vipd was ever given ends later */
    uint64_t pause_proposed_us; /* when this agent proposed the pause that is in force; 0: it did not */
    bool resuming;              /* the leases are being shortened; then the resume is proposed */
    struct cluster_command resume;

    uint64_t rebuild_id; /* of the one that runs or ran last here (cluster_exclusion.id) */
    unsigned rebuild_failures;
    uint64_t rebuild_began_us, rebuild_done_us, rebuild_took_us, rebuild_failed_us;
    uint64_t rebuild_again_us; /* not before this */
    char rebuild_reason[256];

    bool stopping;
    bool hands_over; /* stopping as a leader with a successor */
    uint64_t stop_by_us;
};

void step_init(struct step *step);

/* ---- a turn ---- */

/* `input` and `report` from the facts. Also before an operator's request is checked. */
void step_gather(struct step *step);
/* Only the own report, and what the input has of it; the members stay. */
void step_report(struct step *step);
/* After step_gather: `output` and `actions`. */
void step_decide(struct step *step, struct policy_tracer *tracer);
/* Called after each action: `done` false, it could not even be begun. */
void step_took(struct step *step, const struct step_action *action, bool done);
/* When the next turn is due, whatever happens. */
uint64_t step_again_us(const struct step *step, uint64_t now_us);

/* ---- what comes back ---- */

/* Every observation, before anybody else has it (received_update); `self`: this node in the committed sync set.
 * true: the note of what was received has changed, and is to be written first. */
bool step_observed(struct step *step, uint64_t now_us, const struct sync_member *self,
                   Mha__DbObservation *observation);
/* The order that was taken last (STEP_ORDER) has ended; `error` NULL: carried out. */
void step_answered(struct step *step, uint64_t now_us, const char *error);
void step_server_command_ended(struct step *step, uint64_t now_us);
/* The index of what was accepted: of STEP_PROPOSE, or an operator's. */
void step_proposed(struct step *step, uint64_t index);
void step_rebuild_ended(struct step *step, uint64_t now_us, bool well);

/* ---- the dbworker's life ---- */

/* Its process is gone. Answers how long to wait before another is started. */
uint64_t step_worker_gone(struct step *step);
/* May one be started? Not while a rebuild has the database. */
bool step_wants_worker(const struct step *step, bool rebuild_has_database);
/* What a new worker must know before its first probe: a database that is open under our lease stays open.
 * false: nothing.
 */
bool step_adopt(const struct step *step, struct step_action *lease);

/* ---- operators ---- */

/* A pause was granted, and is proposed now: its lease counts from this moment, before the proposal. */
void step_pause(struct step *step);
/* A pause ends first at the enforcers, then in the log: a later leader then has nothing to wait for. */
void step_resume(struct step *step);
/* The agent was asked to stop: from now on it gives up what it holds and hands over. */
void step_stop(struct step *step, uint64_t now_us);
/* Has it? `sent`: all that was sent to members has left this process. */
bool step_has_stopped(struct step *step, uint64_t now_us, bool sent);

/* ---- between the files ---- */
static inline struct step_action *step_add(struct step *step, enum step_act act)
{
    struct step_action *action = &step->actions.list[step->actions.count++];

    assert(step->actions.count <= STEP_ACTIONS_MAX);
    *action = (struct step_action){.act = act};
    return action;
}
void step_give_leases(struct step *step);
void step_lease_readers(struct step *step);
void step_end_pause(struct step *step);

#endif
