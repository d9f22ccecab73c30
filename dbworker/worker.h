/* worker.h - mha4rdb-dbworker: one database's observer and the enforcer of the permit to write to it.
 *
 * The main thread runs the loop and never blocks: the agent's socket, the deadlines, the pidfd of the server,
 * the `kill` command. What blocks runs in threads (task.h), one per connection of the adapter.
 *
 * Whether writes are allowed is decided in one place, write_permit.c, which is pure; worker_fence.c carries
 * it out.
 *
 * The files, each of which calls only those above it:
 *   worker_state.c         what they know of each other
 *   worker_login.c         whether the agent could log in now; whether a server that refuses it is
 *                          open
 *   worker_disk.c          whether a closed server's disk writes
 *   worker_commits.c       how long writes wait for an acknowledgement
 *   worker_brake.c         slows writers down
 *   worker_galera_state.c  a Galera server's phase, and its last Primary view
 *   worker_galera_stop.c   stops a Galera server
 *   worker_report.c        reports to the agent
 *   worker_check.c         the agent's checks
 *   worker_late.c          how long to wait for a response
 *   worker_health.c        dead, hung or full
 *   worker_housekeeping.c  periodic upkeep
 *   worker_gtid_reset.c    GTIDs that were reset
 *   worker_records.c       epoch records that a dump has replaced
 *   worker_upkeep.c        repairs that need no request
 *   worker_server.c        the server's process
 *   worker_fence.c         the lease's end, the fence's steps
 *   worker_galera.c        the connection to mha4rdb-galera
 *   worker_request.c       the agent's operations
 *   worker_observe.c       probes the server
 *   worker.c               start, the agent's socket, what follows an event, the end
 */
#ifndef MHA_DBWORKER_WORKER_H
#define MHA_DBWORKER_WORKER_H

#include <event2/event.h>

#include "common/base/timer.h"
#include "db/adapter.h"
#include "db/server_process.h"
#include "db/settings.h"
#include "dbworker.pb-c.h"
#include "dbworker/backlog/backlog.h"
#include "dbworker/pace.h"
#include "dbworker/pause_note.h"
#include "dbworker/standstill.h"
#include "dbworker/start_note.h"
#include "dbworker/task.h"
#include "dbworker/trouble.h"
#include "dbworker/worker_galera.h"
#include "dbworker/write_permit.h"

#define WORKER_MESSAGE_BYTES 65536
/* How often a server that is down is asked whether it listens again: one connect(2), refused by the kernel.
 */
#define WORKER_DOWN_INTERVAL_US 20000
/* After a write to a closed server, all sessions that could write are killed for this long. */
#define INTRUDED_US 10000000

/* An order of the agent's, and the number under which it is answered. */
struct operation {
    uint64_t id; /* 0: none */
    struct db_order order;
};

/* A check request and its id. */
struct check_order {
    uint64_t id;
    bool switchover, copies, regular, configuration;
    /* The server's state when the check began: check_request. */
    uint64_t lost_record;
    pid_t server;
    bool commits_move;
    char host[DB_TEXT_BYTES]; /* "": no login there */
    unsigned port;
};

/* What a later probe is compared with. */
struct earlier_probe {
    bool read_only;
    unsigned acks;
    uint64_t own_writes, unacked_commits;
    uint64_t began_us; /* 0: there was none of this incarnation */
};

/* A login that is repeated regularly, because existing connections outlive the account's password, its
 * privileges and the account itself. */
struct fresh_login {
    struct task task;
    struct timer *timer;
    unsigned refused_in_a_row;
    char text[PROBE_TEXT_BYTES];          /* why, and the way out; "": nobody is refused */
    char replicas_text[PROBE_TEXT_BYTES]; /* likewise, for this node's replication accounts */
    uint64_t as_replica_us;               /* when those were tried last */
    /* the job's arguments and results */
    bool logs_in;             /* else it only saves the note */
    char host[DB_TEXT_BYTES]; /* where a replica logs in; "": nowhere this time */
    unsigned port;
    bool standing_by;
    uint64_t source_epoch; /* of the worker, when it began */
    struct start_note starts;
    enum error_code code, replica_code;
    struct error error, replica_error;
};

/* A closed server writes nothing by itself that would show whether its disk does: it is made to
 * (worker_disk.c). */
struct disk_probe {
    struct task task;
    struct timer *timer;
    uint64_t asked_us; /* when the write under way began, or the last one */
    uint64_t well_us;  /* it has written since then; 0: not known */
    enum error_code code;
    struct error error;
};

/* How long writes wait for an acknowledgement (worker_commits.c). */
struct commit_watch {
    struct task task;
    struct timer *timer;
    uint64_t acknowledged;   /* as the last probe has shown */
    uint64_t moved_us;       /* when that was seen to grow, or the server to be closed */
    uint64_t waits_since_us; /* commits wait, and it has not grown since; 0: they do not */
    uint64_t asked_us;       /* when the agent's own write began */
    uint64_t commit_us;      /* how long the last one took */
    enum error_code code;
    struct error error;
};

/* The delay of commits (worker_brake.c). */
struct worker_brake {
    struct task task;
    struct timer *timer;
    unsigned wanted_us;             /* by the agent */
    unsigned in_force_us;           /* as last set */
    bool released;                  /* for certain: the server has its own values */
    uint64_t again_us;              /* the same job is not repeated before */
    uint64_t exit_us;               /* the worker waits until then for the release; 0: it is not exiting */
    char trouble[PROBE_TEXT_BYTES]; /* "": none */
    unsigned job_us;                /* the job's argument and results */
    enum error_code code;
    struct error error;
};

/* What the fence's thread is busy with. */
enum fence_job { FENCE_JOB_PREPARE, FENCE_JOB_FENCE, FENCE_JOB_EXPEL };

/* The state of the server's own log at the last probe: worker_gtid_reset.c. */
struct worker_gtid_reset {
    bool seen; /* the rest is of this start of the server */
    uint64_t probed_us, logged, resets;
    char executed[PROBE_POSITION_BYTES];
    bool replicated;            /* it had a source then */
    unsigned empty_probes;      /* so many in a row, the first ones */
    uint64_t steady, steady_us; /* `logged` at that time */
    uint64_t noted;             /* some seconds before that */
    uint64_t diagnosed_us;      /* it may have been reset then; 0: no reset is known */
    uint64_t since_us;          /* the mark of a reset that its table does not have yet; 0: none */
    uint64_t mark;              /* the one that counts */
    bool overwritten;           /* its table has notes that this server's workers did not write */
    bool inherited; /* they came with another cluster's epoch records, before the server was adopted */
};

/* The state of the table of epochs since the server started: worker_records.c. */
struct worker_records {
    uint64_t newest; /* the newest record of this cluster's that was seen; 0: none */
    bool older_data;
    uint64_t logged;
    uint64_t wrong_since_us; /* the table says otherwise since then; 0: it does not */
    uint64_t found;          /* what it says then */
    bool foreign;            /* it is another cluster's, and the server was never this one's */
};

enum upkeep_job { UPKEEP_RECORD, UPKEEP_NOTES, UPKEEP_ACCOUNT, UPKEEP_DEPARTED, UPKEEP_JOBS };

struct upkeep_outcome {
    uint64_t again_us;              /* no probe from before that begins the job again */
    char failure[PROBE_TEXT_BYTES]; /* "": none */
};

/* worker_upkeep.c */
struct worker_upkeep {
    struct task task;
    unsigned member_count;
    char members[ACKNOWLEDGERS_MAX][DB_NODE_BYTES];  /* the data nodes */
    char departed[ACKNOWLEDGERS_MAX][DB_NODE_BYTES]; /* former ones, to be forgotten; "": a free slot */
    struct upkeep_outcome outcomes[UPKEEP_JOBS];
    uint64_t began_us;
    /* the job's arguments and results */
    enum upkeep_job job;
    uint64_t epoch;
    char node[DB_NODE_BYTES];
    enum error_code code;
    struct error error;
};

struct worker {
    struct event_base *base;
    struct db_settings settings;
    const struct adapter_kind *kind;
    struct adapter *adapter;
    char node[DB_TEXT_BYTES]; /* this node's name, for the epoch record */

    int agent_fd; /* -1: the agent is gone */
    struct event *agent_event;
    struct event *terminate_event;

    /* as last observed */
    Mha__DbState state;
    char state_text[PROBE_TEXT_BYTES]; /* why it is not up */
    struct probe_result probed;
    char *acknowledgers[ACKNOWLEDGERS_MAX]; /* into `probed`, for an observation */
    bool has_probed;                        /* of this incarnation */
    bool not_ready;   /* it is down though its process runs: starting or shutting down */
    bool view_is_old; /* the last probe found it alive, but could not probe it */
    uint64_t view_us; /* when that probe began */
    struct worker_gtid_reset gtid_reset;
    struct worker_records records;
    char why_closed[PROBE_TEXT_BYTES]; /* it was closed for records that may be from a dump; "": it was not */
    struct worker_upkeep upkeep;
    struct server_process server;
    struct event *server_event;
    void (*server_gone)(struct worker *worker); /* reported at once */
    struct server_process remains; /* what is left of a server that is dead, while another cannot start */
    uint64_t kill_remains_us;      /* it was stopped: when it is killed if it is still there; 0: never */
    struct timer *death_timer;
    struct start_note starts, starts_saved;
    struct start_note opening; /* for the ops thread */
    bool booted_writable;      /* how this incarnation was first seen */
    bool booted_foreign;       /* it had no epoch record then */

    /* probing */
    struct task probe_task;
    struct timer *probe_timer;
    uint64_t probe_began_us;            /* of the probe under way, or the last */
    uint64_t unanswered_us;             /* since when a query has gone unanswered; 0: none has */
    struct standstill still;            /* while it does */
    enum standstill_cause stands_still; /* why it has stalled for standstill_timeout_ms */
    uint64_t wrote_us;                  /* when the last write probe began */
    bool probe_again;                   /* in the next turn, or as soon as no probe is under way */
    uint64_t refused_until_us;          /* it refuses logins: not probed until then */
    unsigned lost_in_a_row;
    bool probe_write; /* the job's argument and results */
    enum error_code probe_code;
    struct probe_result probe_buffer;
    struct error probe_error;
    struct pace pace;
    struct backlog backlog;

    /* health */
    struct trouble trouble;
    uint64_t withdrawn_us;            /* since when probed.withdrawn; 0: it is not */
    Mha__DbTrouble hung_kind;         /* while it hangs */
    uint64_t silent_us;               /* how long it has not responded, if that is the only symptom */
    bool answers_again;               /* the same */
    char hung_text[PROBE_TEXT_BYTES]; /* what it hung in last */
    uint64_t hung_us;                 /* when it was seen to hang last; 0: never */
    Mha__DbTrouble write_kind;        /* the result of the last probe that wrote */
    char write_text[PROBE_TEXT_BYTES];
    unsigned writes_refused_in_a_row;
    struct task log_task;
    uint64_t log_began_us; /* when the log was asked last */
    uint64_t log_asked_us; /* since when the log query has gone unanswered; 0: it has not */
    bool log_resends_ack;  /* that task is not a query now: it acknowledges again to its source */
    uint64_t waited_us;    /* commits were last seen to wait for an acknowledgement; 0: never */
    bool ack_resent;       /* since the receiver began */
    uint64_t last_acknowledgements_sent; /* as the last probe has shown them */
    char last_relay_log[128];
    enum log_answer log_answer;     /* the last one */
    enum log_answer log_job_answer; /* the job's results */
    enum error_code log_code;
    struct error log_error;
    struct task diagnose_task;
    struct timer *diagnose_timer;
    uint64_t diagnosis_began_us;
    uint64_t diagnosed_us; /* when the last answer of the diagnosis connection was asked for; 0: none */
    struct diagnosis diagnosis;
    uint64_t log_grew_us;          /* when its disk last completed I/O while the log query was unanswered */
    enum error_code diagnose_code; /* the job's results */
    struct diagnosis diagnosis_found;
    uint64_t unacked_commit_us; /* when a commit completed that no replica had acknowledged; 0: never */
    uint64_t intruded_us;       /* when the closed server was written to; 0: never */
    char intruder[PROBE_TEXT_BYTES];
    char expelled[PROBE_TEXT_BYTES]; /* the job's result */

    struct fresh_login login;
    struct disk_probe disk;
    struct commit_watch commits;
    struct worker_brake brake;
    struct worker_galera galera;
    /* periodic upkeep */
    struct task housekeeping_task;
    struct timer *housekeeping_timer;
    bool housekeep_down;     /* the job's argument: the server is down */
    bool housekeeping_again; /* as soon as the running one has ended */
    struct error housekeeping_error;
    char lost_log[256];     /* the job's result: why it cannot start; "" */
    char cannot_start[320]; /* likewise, in words for an operator */

    /* remembered of commands, and reported as such */
    uint64_t source_epoch;
    uint64_t frozen_term;
    uint64_t frozen_us; /* probes that began before this may have missed what was received last */
    char position[PROBE_POSITION_BYTES]; /* of the epoch record permit.record_epoch */

    /* operations */
    struct task ops_task;
    struct timer *ops_timer;
    struct operation running;
    struct operation pending;
    uint64_t operation_us; /* when the last one began, or ended */
    struct adapter_call call;
    struct event *shutdown_event;
    uint64_t shutdown_incarnation; /* the server that a switchover has begun to stop; 0: none */
    enum error_code ops_code;
    struct error ops_error;
    struct operation answering; /* done; its answer waits for a probe that began after `answering_us` */
    uint64_t answering_us;
    bool answering_failed;

    /* checks: beside the operations, which do not wait for them */
    struct task check_task;
    struct timer *check_timer;
    struct check_order checking;
    struct check_order check_pending;
    struct adapter_call check_call;
    enum error_code check_code; /* the job's results */
    struct error check_error;
    struct db_findings findings;
    struct text check_text; /* the access rules or the configuration, until they are sent */
    bool would_not_start;   /* by the last check that was completed */

    /* the write permit and the fence */
    struct write_permit permit;
    uint64_t listened_us; /* all that the agent had sent by then is known */
    struct pause_note note;
    struct timer *lease_timer;
    struct task fence_task;
    enum fence_job fence_job;
    uint64_t prepared_us;
    unsigned fence_job_number; /* of the fence that the job under way, or the last, is for */
    char fence_reason[128];
    uint64_t fence_deadline_us; /* when SIGKILL takes over */
    struct timer *fence_timer;
    enum error_code fence_code;
    struct error fence_error;
    uint64_t fence_asked; /* the request that waits for the end of this fence; 0: none */
    pid_t kill_pid;
    int kill_pidfd;
    struct event *kill_event;
};

/* ---- worker_state.c ---- */

void worker_set_state(struct worker *worker, Mha__DbState state, const char *trouble);
/* DB_OP_NONE: no operation runs. */
enum db_op worker_running(const struct worker *worker);
/* What write_permit.c is asked with. */
struct permit_facts worker_seen(const struct worker *worker);
/* The running operation is to end the server: that it goes away is no failure. */
bool worker_stops_server(const struct worker *worker);
/* The running operation makes the next probe slow: that one is not to be the one that its answer waits
 * for. */
bool worker_probes_meanwhile(const struct worker *worker);
/* Ends the running operation early; a pending one waits. */
void worker_stop_operation(struct worker *worker, enum adapter_stop stop);

/* ---- worker_login.c ---- */

bool worker_login_start(struct worker *worker);
/* It answers, but not to our account, for the reason `why`. */
void worker_seen_refused(struct worker *worker, const char *why);
/* Its first probe has come back: how it boots is noted. */
void worker_note_boot(struct worker *worker);
/* A probe has come back: whether it is the cluster's own is noted. */
void worker_note_record(struct worker *worker);
/* It is open under `epoch`; 0: closed again. */
void worker_note_open(struct worker *worker, uint64_t epoch);
/* Reports a server that lets nobody in, or was ended for that. */
void worker_report_refusal(const struct worker *worker, Mha__DbObservation *out);
/* It follows as `epoch` wants it; 0: nobody. What another source said of the replicas' accounts is forgotten.
 */
void worker_source_changed(struct worker *worker, uint64_t epoch);
/* Why the next login would be refused, and the way out; "": it would not. */
const char *worker_refusal(const struct worker *worker);

/* ---- worker_disk.c ---- */

bool worker_disk_start(struct worker *worker);
/* disk_well_ms, silent_ms, answers_again. */
void worker_report_disk(const struct worker *worker, Mha__DbObservation *out);

/* ---- worker_commits.c ---- */

bool worker_commits_start(struct worker *worker);
/* After every probe. */
void worker_see_commits(struct worker *worker);
void worker_report_commits(const struct worker *worker, Mha__DbObservation *out);

/* ---- worker_brake.c ---- */

bool worker_brake_start(struct worker *worker);
/* After every turn of the loop. */
void worker_keep_brake(struct worker *worker);
/* false: it is being released first, for a second at most. */
bool worker_brake_lets_exit(struct worker *worker);
void worker_report_brake(struct worker *worker, Mha__DbObservation *out);

/* ---- worker_report.c ---- */

/* To the agent. false: it does not read, and there is no room: nothing was sent. */
bool worker_send(struct worker *worker, Mha__DbReply *reply);
/* With what is seen now. */
void worker_answer_error(struct worker *worker, uint64_t id, const char *text);
/* Sends an observation, inside the answer that waits for it if there is one. */
void worker_report(struct worker *worker, uint64_t observed_us);
void worker_fill_observation(struct worker *worker, uint64_t observed_us, Mha__DbObservation *out);

/* ---- worker_housekeeping.c ---- */

bool worker_housekeeping_start(struct worker *worker);
/* After a server's first answer: until its disks are known, a standstill of theirs cannot be seen. */
void worker_learn_disks(struct worker *worker);

/* ---- worker_check.c ---- */

bool worker_check_start(struct worker *worker);
/* Runs beside whatever else is under way. One at a time: a newer one takes the place of one that waits. A
 * regular one gives way to any other. */
void worker_check(struct worker *worker, uint64_t id, const Mha__DbCheck *check);

/* ---- worker_late.c ---- */

/* A probe or a question to the log has begun, or was answered: sets worker->diagnose_timer. */
void worker_expect_answer(struct worker *worker);
/* Every 10 ms while the server does not respond: is it busy or stalled? */
void worker_see_standstill(struct worker *worker);

/* ---- worker_health.c ---- */

bool worker_health_start(struct worker *worker);
/* Up or hung, and its trouble: after every probe that was answered, and when an answer is missing. */
void worker_judge_health(struct worker *worker);
/* Be connected, so that a diagnosis does not depend on a free slot. */
void worker_prepare_diagnosis(struct worker *worker);
/* That timer is due: finds out why an answer is late. false: none is. */
bool worker_diagnose(struct worker *worker);
/* After a probe: ask the log, or let a transaction follow those that wait, where that is due. */
void worker_ask_log(struct worker *worker);
/* After a probe of a server that was closed before: was it written to anyway? true: worker_expel. */
bool worker_see_intruder(struct worker *worker, const struct earlier_probe *before);
/* After a probe of a primary whose commits wait: has one completed without an acknowledgement? */
/* true: a commit has completed without an acknowledgement. */
bool worker_see_unacked_commits(struct worker *worker, const struct earlier_probe *before);
/* The server has ended. */
void worker_forget_health(struct worker *worker);

/* ---- worker_gtid_reset.c ---- */

/* After every probe: were the server's GTIDs reset? That is marked in the probe result. */
void worker_see_gtid_reset(struct worker *worker);

/* ---- worker_records.c ---- */

/* After every probe, before anything is judged by it: the record that counts goes into the view. `first`: of
 * this start of the server. */
void worker_see_records(struct worker *worker, bool first);

/* ---- worker_upkeep.c ---- */

bool worker_upkeep_start(struct worker *worker);
void worker_take_members(struct worker *worker, const Mha__DbMembers *members);
/* After every probe: begins what is needed. What has failed goes into the view. */
void worker_keep_up(struct worker *worker);
/* For an operation. false: the ops connection is not free yet, and will be soon. */
bool worker_reclaim_ops_conn(struct worker *worker);

/* ---- worker_server.c ---- */

/* `gone` is called, and calls worker_forget_server, as soon as the server's process is seen to have ended. */
bool worker_server_start(struct worker *worker, void (*gone)(struct worker *worker));
/* Finds the process that listens on the socket; false: there is none, and no server process is known. */
bool worker_locate(struct worker *worker);
/* `pid` listens there. */
void worker_attach(struct worker *worker, pid_t pid);
/* It listens, and nobody can connect. */
void worker_seen_unreachable(struct worker *worker);
/* It may die at any moment: watches for that until it does, or responds. */
void worker_expect_death(struct worker *worker);
void worker_forget_server(struct worker *worker);

/* ---- worker_fence.c ---- */

bool worker_fence_start(struct worker *worker);
/* Compare what is with what may be: arm the lease's timer, or fence at once. After every probe, lease and
 * operation. */
void worker_judge(struct worker *worker);
/* `id` of the request that is answered at the end, in place of one before it; 0: none. */
void worker_fence(struct worker *worker, const char *reason, uint64_t id);
/* A fence that begins with SIGKILL. */
void worker_kill(struct worker *worker, const char *reason);
/* Its process has ended, or nothing listens and none is known. */
void worker_server_gone(struct worker *worker);
/* It was stopped, and serves nobody any more: it counts as gone, and is killed unless it ends soon. */
void worker_server_ends(struct worker *worker);
/* While something is left of it. */
void worker_hasten_end(struct worker *worker, uint64_t now_us);
/* The lease of a pause, if one is in force, is written down for the next worker. */
void worker_keep_pause_note(struct worker *worker);
void worker_prepare_fence(struct worker *worker);
/* Ends the sessions that can write to a closed server, unless a fence is under way. */
void worker_expel(struct worker *worker);

/* ---- worker_request.c ---- */

bool worker_request_start(struct worker *worker);
void worker_request(struct worker *worker, const Mha__DbRequest *request);
/* Begins what waits, if nothing stands in its way any more. */
void worker_next_operation(struct worker *worker);

/* ---- worker_observe.c ---- */

bool worker_observe_start(struct worker *worker);
/* Probe now, or again as soon as the probe under way ends. */
void worker_probe(struct worker *worker);
void worker_watch(struct worker *worker, uint64_t interval_us, uint64_t duration_us);

/* ---- worker.c ---- */

/* Runs until the end; the exit status. `lock_path` (NULL: none) is held by this process. */
int worker_run(const struct adapter_kind *kind, const struct db_settings *settings, const char *node,
               int agent_fd, const char *lock_path);
/* All threads and timers. */
bool worker_start(struct worker *worker);
/* Takes what the agent has sent, and judges by it. */
void worker_listen(struct worker *worker);
/* One turn of the loop: does what follows from the last one, and waits for events. false: the loop has none.
 */
bool worker_turn(struct worker *worker);

#endif
