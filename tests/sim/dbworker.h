/* dbworker.h - the model of mha4rdb-dbworker, after dbworker: what it looks at and when, what it
 * remembers, one operation at a time in statements that take time and may outlive it. Who may write and when
 * the fence begins, how long an operation may take and when a server hangs decides the product's own code
 * (dbworker/write_permit.c, timeouts.c).
 *
 * All instants are of the host's clock.  */
#ifndef MHA_SIM_DBWORKER_H
#define MHA_SIM_DBWORKER_H

#include "dbworker/write_permit.h"
#include "tests/sim/database.h"

struct worker_request {
    uint64_t id; /* 0: none */
    enum db_op op;
    uint64_t epoch; /* freeze: the term */
    unsigned acks;
    unsigned source;  /* follow; set_acknowledging: whose; close: its target */
    unsigned names;   /* promote, set_commit_rule: hosts, as bits */
    bool allowed;     /* set_acknowledging */
    bool standing_by; /* follow */
    bool counted_on;  /* follow */
    bool unsynced;    /* follow */
    bool fetch_again; /* follow */
    bool may_be_torn; /* follow */
    bool has_target;  /* close */
    uint64_t timeout_us;
    struct galera_order galera;
    struct named_rule nobody, rule; /* named-wait: what its statements set, one after the other */
};

/* One probe of the server. */
struct worker_view {
    bool read_only, empty, foreign, started_to_follow;
    uint64_t written_epoch;
    uint64_t numbers_since_us;
    unsigned acks, waiting;
    unsigned answered; /* commits so far */
    bool acks_enforced;
    unsigned acknowledgers; /* hosts, as bits */
    bool has_source, receiving, receiver_stopped, applying, applier_failed, applies_late, drained,
        acknowledging, standing_by;
    uint64_t receiver_thread, applier_thread;
    unsigned acknowledging_clients;
    unsigned source;
    bool not_in_log;
    bool unsynced;
    char executed[512], received[512], own_passed[48], trouble[96];
    uint64_t received_log;
    struct {
        unsigned history, seqno, local_state;
        bool primary, ready;
        unsigned receive_queue;
        uint64_t holding_ms;
    } galera;
};

/* What it remembers of the commit rule of one start of a named-wait server. */
struct worker_rule {
    uint64_t incarnation;
    struct named_rule opening; /* as it was told last */
    bool has_opening;
    bool closed_here;         /* else the closed rule may not be in force, and it counts as open */
    struct named_rule proven; /* it was seen to come into force; acks 0: none was */
    struct named_rule before; /* the proof that is under way: it is put back at ... */
    uint64_t proof_until_us;
};

struct worker_model {
    struct write_permit permit;
    uint64_t agent_life;     /* of the agent that it belongs to */
    uint64_t waits_since_us; /* commits do, with none answered since; 0: they do not */
    uint64_t replied_us;     /* when the agent gets the last reply */
    Mha__DbState state;
    char trouble[128];

    struct worker_view view, sampled;
    bool has_view;
    uint64_t view_us;
    uint64_t shutdown_incarnation; /* the server that a switchover has begun to stop; 0: none */
    uint64_t stalled_us;           /* when a probe found its disk hanging last */
    uint64_t incarnation;          /* of the server that it watches, or did */
    bool attached;

    bool probing, probe_again, probe_write;
    uint64_t probe_began_us, unanswered_us;
    uint64_t hung_us;   /* when it was seen to hang last; 0: never */
    uint64_t silent_us; /* for how long it had then */
    bool answers_again; /* and counts as up in a moment */
    uint64_t watch_interval_us, watch_until_us;
    struct cluster_timer probe_timer, hung_timer;

    uint64_t source_epoch, frozen_term, frozen_us;
    struct worker_rule rule;
    char position[512]; /* of the epoch record permit.record_epoch */

    struct worker_request running, pending, answering;
    uint64_t answering_us;
    bool answering_failed;
    unsigned stage;
    uint64_t op_deadline_us;
    uint64_t statement; /* of the running operation, under way in the server */
    bool swept;         /* no statement of an earlier worker is left */
    char error[128];
    struct cluster_timer ops_timer;

    uint64_t fence_asked; /* 0: none */
    struct cluster_timer lease_timer, fence_timer;

    /* in the server, whichever worker began it; cleared by its death */
    uint64_t swept_below; /* statements with a lower number are killed */
    uint64_t last_statement;
    /* on its disk */
    uint64_t note_epoch, note_deadline_us; /* the lease of a pause; 0: none */
    bool ours;                             /* dbworker/start_note.h */
};

struct worker_model *worker_model_new(void);
/* A new process, child of the running agent. Waits for the lock while an earlier one lives. */
void worker_spawn(struct cluster *cluster, unsigned host);
void worker_agent_gone(struct cluster *cluster, unsigned host);   /* end of file */
void worker_killed(struct cluster *cluster, unsigned host);       /* its process is gone */
void worker_server_event(struct cluster *cluster, unsigned host); /* the server's pidfd, soon */

/* From the agent's side of the socket; each takes its time. */
void worker_send_lease(struct cluster *cluster, unsigned host, uint64_t epoch, uint64_t deadline_us,
                       bool paused);
void worker_send_fence(struct cluster *cluster, unsigned host, uint64_t id);
void worker_send_watch(struct cluster *cluster, unsigned host, uint64_t interval_us, uint64_t duration_us);
void worker_send_request(struct cluster *cluster, unsigned host, const struct worker_request *request);
void worker_send_stop(struct cluster *cluster, unsigned host);

/* ---- between dbworker.c (looks, talks, lives), dbworker_*.c ---- */
#define WORKER_POLL_US 1000u /* a statement that waits is asked again */

enum worker_outcome { OUTCOME_NEXT, OUTCOME_DONE, OUTCOME_WAIT, OUTCOME_FAIL };
/* The next statement of the running operation. */
enum worker_outcome worker_carry_out(struct cluster *cluster, unsigned host);
/* The gentle rungs of the fence, and what a planned stop of the writes does. */
enum worker_outcome worker_close_server(struct cluster *cluster, unsigned host, bool planned);
/* The session of a planned stop of the writes is gone. */
void worker_closing_ends(struct cluster *cluster, unsigned host);
enum worker_outcome worker_fail(struct worker_model *worker, const char *why);
/* Of a named-wait server: the next statement; one of that stage that lands late; what a probe shows
 * otherwise. */
enum worker_outcome worker_postgres_carry_out(struct cluster *cluster, unsigned host);
void worker_postgres_late(struct cluster *cluster, unsigned host, const struct worker_request *request,
                          unsigned stage);
void worker_postgres_sample(struct cluster *cluster, unsigned host, struct worker_view *view);
void worker_give_up(struct cluster *cluster, unsigned host, const char *why);
void worker_set_timer(struct cluster *cluster, unsigned host, struct cluster_timer *timer, uint64_t at_us,
                      cluster_call call);
/* In a timer's call: false when it was set anew meanwhile. */
bool worker_timer_is_due(struct cluster *cluster, unsigned host, struct cluster_timer *timer,
                         cluster_call call, const void *data);
/* The lease of a pause, for the next worker. */
void worker_keep_note(struct worker_model *worker);
void worker_probe(struct cluster *cluster, unsigned host);
void worker_report(struct cluster *cluster, unsigned host, uint64_t observed_us);
void worker_answer(struct cluster *cluster, unsigned host, uint64_t id, const char *error);
void worker_server_gone(struct cluster *cluster, unsigned host);
bool worker_locate(struct cluster *cluster, unsigned host);
/* It has no connection, and gets none. */
bool worker_is_shut_out(struct cluster *cluster, unsigned host);
void worker_end_if_done(struct cluster *cluster, unsigned host);
void worker_judge(struct cluster *cluster, unsigned host);
void worker_fence(struct cluster *cluster, unsigned host, const char *reason, uint64_t id);
/* What write_permit.c is asked with. */
struct permit_facts worker_seen(struct cluster *cluster, unsigned host);
void worker_take_request(struct cluster *cluster, unsigned host, const struct worker_request *request);
void worker_next_operation(struct cluster *cluster, unsigned host);
void worker_operation_lost(struct cluster *cluster, unsigned host);
void worker_server_statements_end(struct worker_model *worker); /* the server died with all its sessions */

#endif
