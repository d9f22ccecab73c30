/* worker.h - mha4rdb-dbworker: one database's observer and the enforcer of the permit to write to it.
 *
 * The main thread runs the loop and never blocks: the agent's socket, the deadlines, the pidfd of the server,
 * the `kill` command. What blocks runs in threads (task.h), one per connection of the adapter. The functions
 * here are for the main thread.
 *
 * Whether writes are allowed is decided in one place, write_permit.c, which is pure; worker_fence.c carries
 * it out.
 *
 * Each part keeps its state in a struct that the others cannot see, and calls only the parts whose sections
 * stand above its own here. Its start function allocates that struct, which lives until the process exits,
 * and returns false without memory, threads or descriptors. */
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
#include "dbworker/start_note.h"
#include "dbworker/write_permit.h"

#define WORKER_MESSAGE_BYTES 65536
/* How often a server that is down is asked whether it listens again: one connect(2), refused by the kernel.
 */
#define WORKER_DOWN_INTERVAL_US 20000

/* An order of the agent's, and the number under which it is answered. */
struct operation {
    uint64_t id; /* 0: none */
    struct db_order order;
};

/* The agent's operations (worker_request.c). Most other parts give way to them, and the fence stops them. */
struct worker_ops {
    struct operation running, pending;
    uint64_t changed_us;      /* when the last one began, or ended */
    struct adapter_call call; /* the thread's while one runs, apart from its atomic members */
    /* what they have done, which is reported as such */
    uint64_t frozen_term;
    uint64_t frozen_us; /* probes that began before this may have missed what was received last */
    char position[PROBE_POSITION_BYTES]; /* of the epoch record permit.record_epoch */
    char source[DB_TEXT_BYTES + 8];      /* of the last order to follow, as a probe words it */
    bool source_shown;                   /* a probe has shown that source since */
    uint64_t shutdown_incarnation;       /* the server that a switchover has begun to stop; 0: none */
};

/* When the next probe is due (worker_observe.c). A part that changes the server, or sees it end, moves that. */
struct probe_schedule {
    struct timer *timer;
    bool again; /* in the next turn, or as soon as no probe is under way */
    struct pace pace;
    uint64_t wrote_us; /* when the last write probe began */
    unsigned lost_in_a_row;
};

struct worker {
    /* worker.c */
    struct event_base *base;
    struct db_settings settings;
    const struct adapter_kind *kind;
    struct adapter *adapter;
    char node[DB_TEXT_BYTES]; /* this node's name, for the epoch record */
    int agent_fd;             /* -1: the agent is gone */
    struct event *agent_event, *terminate_event;
    uint64_t listened_us; /* all that the agent had sent by then is known */

    /* the server, as last observed */
    Mha__DbState state;                /* worker_set_state */
    char state_text[PROBE_TEXT_BYTES]; /* why it is not up */
    struct probe_result probed;
    bool has_probed;       /* of this incarnation */
    bool not_ready;        /* it is down though its process runs: starting or shutting down */
    bool view_is_old;      /* the last probe found it alive, but could not probe it */
    uint64_t view_us;      /* when that probe began */
    uint64_t source_epoch; /* whose primary it follows; 0: none */
    struct backlog backlog;
    struct server_process server;
    struct server_process remains; /* what is left of a server that is dead, while another cannot start */
    struct start_note starts;

    struct write_permit permit;
    struct worker_ops ops;
    struct probe_schedule schedule;

    /* private to their files */
    struct worker_kill_command *kill_command;
    struct worker_login *login;
    struct worker_disk *disk;
    struct worker_commits *commits;
    struct worker_visits *visits;
    struct worker_brake *brake;
    struct worker_trouble *trouble;
    struct worker_health *health;
    struct worker_galera *galera;
    struct worker_report *report;
    struct worker_records *records;
    struct worker_gtid_reset *gtid_reset;
    struct worker_check *check;
    struct worker_housekeeping *housekeeping;
    struct worker_upkeep *upkeep;
    struct worker_server *server_watch;
    struct worker_fence *fence;
    struct worker_requests *requests;
    struct worker_probe *probe;
};

/* ---- worker_state.c: what the parts know of each other ---- */

/* It is about the server's process, and needs no connection. */
bool worker_is_for_launcher(const struct db_order *order);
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

/* ---- worker_kill_command.c: runs database.kill ---- */

bool worker_kill_command_start(struct worker *worker);
/* Only while it does not run. A failure is logged. */
void worker_run_kill_command(struct worker *worker);
bool worker_kill_command_runs(const struct worker *worker);
/* Only while it runs: SIGKILL to its process group. */
void worker_end_kill_command(const struct worker *worker);

/* ---- worker_login.c: whether the agent could log in now; whether a server that refuses it is open ---- */

/* Reads worker->starts. */
bool worker_login_start(struct worker *worker);
/* A copy of worker->starts, which the caller is to save. */
struct start_note worker_starts_to_save(struct worker *worker);
/* In the next turn, on this part's thread. */
void worker_save_starts_soon(struct worker *worker);
void worker_save_starts_at_exit(const struct worker *worker);
/* It answers, but not to our account, for the reason `why`. */
void worker_seen_refused(struct worker *worker, const char *why);
/* That was so recently that it is not to be probed yet. */
bool worker_is_refused_at(const struct worker *worker, uint64_t now_us);
void worker_forget_refusal(struct worker *worker);
/* Its first probe has come back: how it boots is noted. */
void worker_note_boot(struct worker *worker);
/* Fills in booted_writable and booted_foreign. */
void worker_describe_boot(const struct worker *worker, struct check_request *out);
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
/* Likewise, of this node's replication accounts alone. */
const char *worker_replicas_refusal(const struct worker *worker);

/* ---- worker_disk.c: whether a closed server's disk writes ---- */

bool worker_disk_start(struct worker *worker);
void worker_report_disk(const struct worker *worker, Mha__DbObservation *out);

/* ---- worker_commits.c: whether commits complete, and how long they wait for an acknowledgement ---- */

bool worker_commits_start(struct worker *worker);
/* After every probe. */
void worker_see_commits(struct worker *worker, uint64_t probe_began_us, bool probe_wrote);
/* The server is open, and some were acknowledged a moment ago. */
bool worker_commits_move(const struct worker *worker, uint64_t now_us);
void worker_report_commits(const struct worker *worker, Mha__DbObservation *out);

/* ---- worker_brake.c: slows writers down ---- */

bool worker_brake_start(struct worker *worker);
/* The delay of commits that the agent asks for; 0: none. */
void worker_want_brake(struct worker *worker, unsigned delay_us);
/* After every turn of the loop. */
void worker_keep_brake(struct worker *worker);
/* false: it is being released first, for a second at most. */
bool worker_brake_lets_exit(struct worker *worker);
void worker_report_brake(struct worker *worker, Mha__DbObservation *out);

/* ---- worker_trouble.c: what is wrong with a server that does not hang ---- */

/* What a later probe is compared with. */
struct earlier_probe {
    bool read_only;
    unsigned acks;
    uint64_t own_writes, unacked_commits;
    uint64_t began_us; /* 0: there was none of this incarnation */
};

bool worker_trouble_start(struct worker *worker);
/* Of a server that is up. `writes_held`: what they wait for, though that is no hang yet; "": nothing. */
void worker_judge_trouble(struct worker *worker, uint64_t now_us, const char *writes_held);
/* Instead of that, if it lives and could not be probed. */
void worker_note_trouble(struct worker *worker, Mha__DbTrouble kind, const char *text);
/* After every probe. */
void worker_see_write(struct worker *worker, bool probe_wrote);
/* Why the probes' writes keep being refused. NULL: they are not, and `kind` is left alone. */
const char *worker_write_refusal(const struct worker *worker, Mha__DbTrouble *kind);
/* After a probe of a server that was closed before: was it written to anyway? true: worker_expel. */
bool worker_see_intruder(struct worker *worker, const struct earlier_probe *before);
/* Whose sessions that has killed; "": nobody's. */
void worker_note_expelled(struct worker *worker, const char *sessions);
/* After a probe of a primary whose commits wait. true: one has completed without an acknowledgement. */
bool worker_see_unacked_commits(struct worker *worker, const struct earlier_probe *before);
void worker_report_trouble(struct worker *worker, Mha__DbObservation *out);
void worker_forget_trouble(struct worker *worker);

/* ---- worker_late.c: how long to wait for a response ---- */

/* true: the wait for an answer begins with this probe; false: an earlier one is still unanswered. */
bool worker_probe_begins(struct worker *worker, uint64_t now_us, bool writes);
void worker_probe_answered(struct worker *worker);
/* No answer will come: the server has ended. */
void worker_forget_probe(struct worker *worker);
bool worker_probe_is_unanswered(const struct worker *worker);
/* DbObservation.late_ms */
uint64_t worker_late_us(const struct worker *worker);
/* Sets the time at which the next answer is late. */
void worker_expect_answer(struct worker *worker);
/* Every 10 ms while the server does not respond: is it busy or stalled? */
void worker_see_standstill(struct worker *worker);
/* That is why a probe is unanswered. */
bool worker_disk_is_stalled(const struct worker *worker);

/* ---- worker_health.c: dead, hung or full ---- */

/* `answer_is_late` is called from the loop, and calls worker_diagnose. */
bool worker_health_start(struct worker *worker, void (*answer_is_late)(void *worker));
/* Up or hung, and its trouble: after every probe that was answered, and when an answer is missing. */
void worker_judge_health(struct worker *worker);
/* What it hung in last. */
const char *worker_hang_text(const struct worker *worker);
void worker_report_hang(const struct worker *worker, Mha__DbObservation *out);
/* Be connected, so that a diagnosis does not depend on a free slot. */
void worker_prepare_diagnosis(struct worker *worker);
/* Finds out why an answer is late. false: none is. */
bool worker_diagnose(struct worker *worker);
bool worker_knows_disks(const struct worker *worker);
/* After a probe: ask the log, or let a transaction follow those that wait, where that is due. */
void worker_ask_log(struct worker *worker);
/* The receiver has restarted: worker_ask_log is to acknowledge again what the server holds. */
void worker_resend_ack(struct worker *worker);
/* By its last answer, the binary log is off although it is configured. */
bool worker_log_is_off(const struct worker *worker);
/* Since when the log has owed an answer; 0: it does not. */
uint64_t worker_log_asked_us(const struct worker *worker);
/* The last question to the log was asked after `at_us`, and is answered. */
bool worker_log_answered_after(const struct worker *worker, uint64_t at_us);
void worker_forget_health(struct worker *worker);

/* ---- worker_galera_state.c: a Galera server's phase, and its last Primary view ---- */

Mha__GaleraPhase worker_galera_phase(const struct worker *worker);
/* The launcher's server is read-only and accepts nobody yet: it counts as down, even if it listens. */
bool worker_galera_is_starting(const struct worker *worker);
/* After every probe. */
void worker_see_galera(struct worker *worker);
void worker_report_galera(struct worker *worker, Mha__DbObservation *out);

/* ---- worker_report.c: reports and answers to the agent ---- */

bool worker_report_start(struct worker *worker);
/* To the agent. false: it does not read, and there is no room: nothing was sent. */
bool worker_send(struct worker *worker, Mha__DbReply *reply);
/* With what is seen now. */
void worker_answer_error(struct worker *worker, uint64_t id, const char *text);
/* Sends an observation, inside the answer that waits for it if there is one. */
void worker_report(struct worker *worker, uint64_t observed_us);
/* The same, as old as the last: nothing new was seen, but the worker is alive. */
void worker_repeat_report(struct worker *worker);
void worker_fill_observation(struct worker *worker, uint64_t observed_us, Mha__DbObservation *out);
/* The answer goes with the first observation made from `after_us` on, or of a server that is not up. `error` is
 * copied; "": the operation succeeded. */
void worker_answer_operation(struct worker *worker, uint64_t id, uint64_t after_us, const char *error);
/* That answer has not been sent yet. */
bool worker_owes_answer(const struct worker *worker);
/* Request `id` is answered by the first report while no fence is under way. It supersedes one before it. */
void worker_answer_after_fence(struct worker *worker, uint64_t id);
/* Answers that request at once, if there is one. */
void worker_refuse_fence(struct worker *worker, const char *why);
/* The file without which a server that is down cannot start; "": none. News is logged and reported at once. */
void worker_report_lost_log(struct worker *worker, const char *lost_log);
/* A check has shown whether its configuration would keep it from starting. */
void worker_note_would_not_start(struct worker *worker, bool would_not_start);
/* Of its certificates, as in DbObservation. */
void worker_note_expiry(struct worker *worker, int64_t server_s, int64_t galera_s);

/* ---- worker_visit.c: new connections through the cluster's addresses ---- */

bool worker_visits_start(struct worker *worker);
/* Beside whatever else is under way, other visits too. */
void worker_visit(struct worker *worker, const Mha__DbVisit *asked);

/* ---- worker_records.c: epoch records that a dump has replaced ---- */

/* How the table of epochs differs from what this cluster wrote. */
struct wrong_record {
    uint64_t since_us; /* 0: it does not */
    uint64_t newest;   /* the newest record of this cluster's that was seen; 0: none */
    uint64_t found;    /* what the table has instead */
};

bool worker_records_start(struct worker *worker);
/* After every probe, before anything is judged by it: the record that counts goes into the view. `first`: of
 * this start of the server. */
void worker_see_records(struct worker *worker, bool first);
/* They are another cluster's, and the server was never this one's. */
bool worker_records_are_foreign(const struct worker *worker);
struct wrong_record worker_wrong_record(const struct worker *worker);

/* ---- worker_gtid_reset.c: GTIDs that were reset ---- */

bool worker_gtid_reset_start(struct worker *worker);
/* After every probe: were the server's GTIDs reset? That is marked in the probe result. */
void worker_see_gtid_reset(struct worker *worker);
/* Its table has notes that this server's workers did not write. */
bool worker_gtid_notes_are_overwritten(const struct worker *worker);
/* From a reset until adapter_kind.number_on has succeeded. */
bool worker_gtid_numbers_lag(const struct worker *worker);
void worker_gtid_numbers_moved(struct worker *worker);
/* The next probe is not compared with the last. */
void worker_forget_gtids(struct worker *worker);

/* ---- worker_check.c: the agent's checks ---- */

bool worker_check_start(struct worker *worker);
/* Runs beside whatever else is under way. One at a time: a newer one takes the place of one that waits. A
 * regular one gives way to any other. */
void worker_check(struct worker *worker, uint64_t id, const Mha__DbCheck *asked);

/* ---- worker_housekeeping.c: periodic upkeep ---- */

bool worker_housekeeping_start(struct worker *worker);
/* After a server's first answer: until its disks are known, a standstill of theirs cannot be seen. */
void worker_learn_disks(struct worker *worker);

/* ---- worker_upkeep.c: repairs that need no request ---- */

bool worker_upkeep_start(struct worker *worker);
void worker_take_members(struct worker *worker, const Mha__DbMembers *members);
/* After every probe: begins what is needed. What has failed goes into the view. */
void worker_keep_up(struct worker *worker);
/* Once, if the server is open: adapter_kind.resume_events, with a copy of that list. */
void worker_resume_events(struct worker *worker, const char *former_needs);
/* For an operation. false: the ops connection is not free yet, and will be soon. */
bool worker_reclaim_ops_conn(struct worker *worker);

/* ---- worker_server.c: the server's process ---- */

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
/* `fence_reason`: of the last fence, which explains the end if that fence brought it about. */
void worker_forget_server(struct worker *worker, const char *fence_reason);

/* ---- worker_fence.c: the lease's end, the fence's steps ---- */

/* Takes over the lease of a pause from an earlier worker. `lease_ends` is called from the loop, and calls
 * worker_judge once it has read what the agent has sent. */
bool worker_fence_start(struct worker *worker, void (*lease_ends)(void *worker));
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
/* After that, if it is not to be waited for. */
void worker_kill_remains(struct worker *worker, uint64_t now_us);
/* Before every probe. true: something is left of a server, so another cannot be there yet. */
bool worker_watch_remains(struct worker *worker, uint64_t now_us);
/* The lease of a pause, if one is in force, is written down for the next worker. */
void worker_keep_pause_note(struct worker *worker);
/* The fence's connection has not been tried for some seconds. */
bool worker_fence_needs_preparing(const struct worker *worker, uint64_t at_us);
void worker_prepare_fence(struct worker *worker);
/* Ends the sessions that can write to a closed server, unless a fence is under way. */
void worker_expel(struct worker *worker);

/* ---- worker_galera.c: the connection to mha4rdb-galera; worker_galera_stop.c stops its server ---- */

/* For every kind of server. It starts last, as it may report or fence at once. */
bool worker_galera_start(struct worker *worker);
/* Tells a launcher that waits for it what the last probe has shown. */
void worker_tell_galera_synced(struct worker *worker);
/* Carries out worker->ops.running. A stop is answered as soon as it has begun. */
void worker_order_galera(struct worker *worker);

/* ---- worker_request.c: the agent's operations ---- */

bool worker_request_start(struct worker *worker);
void worker_request(struct worker *worker, const Mha__DbRequest *request);
/* Begins what waits, if nothing stands in its way any more. */
void worker_next_operation(struct worker *worker);

/* ---- worker_observe.c: probes the server ---- */

bool worker_observe_start(struct worker *worker);
/* Probe now, or again as soon as the probe under way ends. */
void worker_probe(struct worker *worker);
/* Probes if schedule.again asks for it and no probe is under way; false: it has not. */
bool worker_probe_again(struct worker *worker);
void worker_watch(struct worker *worker, uint64_t interval_us, uint64_t duration_us);

/* ---- worker.c: start, the agent's socket, what follows an event, the end ---- */

/* Runs until the end; the exit status. `lock_path` (NULL: none) is held by this process. */
int worker_run(const struct adapter_kind *kind, const struct db_settings *settings, const char *node,
               int agent_fd, const char *lock_path);
/* All parts, with their threads and timers. */
bool worker_start(struct worker *worker);
/* Takes what the agent has sent, and judges by it. */
void worker_listen(struct worker *worker);
/* One turn of the loop: does what follows from the last one, and waits for events. false: the loop has none.
 */
bool worker_turn(struct worker *worker);

#endif
