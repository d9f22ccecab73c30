/* agent.h - the agent's thin edge around struct step (agent/cluster/step.h): it talks to raft, the dbworker,
 * vipd and the other agents, and decides nothing.
 *
 *   events (raft, worker, vipd, reports, timers, requests)
 *     -> agent_wake: one step per turn of the loop
 *     -> gather.c: struct step_facts, from the latest reports
 *     -> step_gather, step_decide (agent/cluster, pure): what of that counts, the policy, and a list of
 *        actions
 *     -> carry_out.c: one action after the other; what comes back goes to the step
 *
 * worker.c keeps a dbworker alive, apply.c proposes commands and applies them. Everything belongs to the one
 * thread of the loop. */
#ifndef MHA_AGENT_AGENT_H
#define MHA_AGENT_AGENT_H

#include <event2/event.h>

#include "agent/cluster/brake.h"
#include "agent/cluster/failures.h"
#include "agent/cluster/former.h"
#include "agent/cluster/settled.h"
#include "agent/cluster/step.h"
#include "agent/cluster/verdict.h"
#include "agent/dbworker.h"
#include "agent/rebuild/child.h"
#include "agent/rebuild/restore_files.h"
#include "agent/settings.h"
#include "agent/vip/change.h"
#include "agent/vip/clients.h"
#include "agent/vip/editor.h"
#include "agent/vip/vip.h"
#include "common/base/repeat.h"
#include "common/base/run_watch.h"
#include "common/base/timer.h"
#include "common/group/group.h"
#include "common/status/tries.h"

struct agent_node {
    uint64_t id;
    Mha__AgentMessage *message; /* its newest report, unpacked; NULL: none */
    uint64_t reported_us;
};

struct agent_address {
    struct agent *agent;
    const char *text;
    struct vip *vip;
    Mha__VipState state; /* as of the last gathering */
    /* Of a reader address; api/tries/addresses.h sets them. */
    bool turns_away;   /* for reader_fact */
    char refusal[256]; /* why it was given up here, for as long as that keeps it away; "" */
};

struct agent {
    struct event_base *base;
    const struct agent_settings *settings;
    const char *config_path;
    const char *dbworker_program;
    char dbworker_lock[GROUP_PATH_BYTES + 32];
    char received_path[GROUP_PATH_BYTES + 32];
    char unsynced_path[GROUP_PATH_BYTES + 32];
    char promotion_path[GROUP_PATH_BYTES + 32];
    char evidence_path[GROUP_PATH_BYTES + 32];
    bool evidence_unwritable; /* that was logged */

    struct net *net;
    struct raft_group *group;
    struct dbworker *worker; /* NULL between two */
    unsigned address_count;  /* the first, the additional ones, the readers' */
    struct agent_address addresses[VIP_ADDRESSES_MAX];
    struct vip *vip; /* that of the first; NULL: no virtual IP configured */
    struct vip_clients *vip_clients;
    char *vip_address; /* that of `settings`: the one setting that follows its file without a restart */
    struct vip_change vip_change;
    struct vip_editor vip_editor;
    struct event *turn;  /* the next turn's step, coalesced */
    struct timer *timer; /* the policy's deadline */
    struct event *report_timer;
    struct event *worker_timer;                     /* spawn the next worker */
    bool worker_killed;                             /* for it hangs */
    unsigned worker_probe_ms, worker_standstill_ms; /* the timeouts that it goes by; 0: its file's */
    struct brake brake;
    struct stalls *stalls; /* cluster/stalls.h */
    struct far_lag far_lag;

    struct rebuild_child *rebuild;
    char set_aside[GROUP_PATH_BYTES + 128]; /* where its errant transactions were last saved; "" */
    struct restore_kept kept;

    struct step step;
    struct cluster_state state;
    uint64_t applied_index;
    uint64_t disk_probed_us, disk_free_mb; /* at data_dir, for the status */
    bool disk_known;
    uint64_t known_index; /* the log's end when this agent started: what stands there is no news. 0: past */
    struct raft_status raft;
    bool received_unwritten; /* the note of what was received could not be written, and is tried again */
    struct trace *trace;     /* every input and output of raft and the policy; NULL: none */
    struct policy_tracer tracer;
    struct agent_node nodes[POLICY_NODES_MAX];
    unsigned node_count;
    Mha__VipState *vip_pointers[VIP_ADDRESSES_MAX]; /* for step.facts */

    uint64_t report_term; /* of the last report sent */
    bool report_due;      /* after the next step */
    struct run_watch server_command;
    struct repeat start_said, start_failed; /* of a database that does not come up */
    unsigned starts;                        /* since it was last up */
    char last_waiting_for[POLICY_WHY_BYTES];
    const char *why_no_reader; /* as last logged */

    /* only for the status */
    struct former_names former;
    struct failures op_failures[DB_OPS], start_failures;
    struct failures server_failures;  /* of starts, in the server's own words */
    uint64_t checks_made;             /* of the own server (api/check/server_check.h) */
    struct verdict_findings findings; /* of all members (api/check/regular.h) */
    struct tries tries;               /* likewise, as they were at tries_us */
    uint64_t tries_us;
    struct takeover_try *takeover; /* api/tries/takeover.h; the api owns it */
    struct settled settled;
    struct backups *backups;             /* api/links/backups.h; the api owns it */
    struct jobs_link *jobs;              /* api/links/jobs.h; likewise */
    struct verify_record *verify_record; /* api/tries/verify_record.h; likewise */
    const char *rebuild_program;
    struct address_tries *address_tries; /* api/tries/addresses.h; likewise */
    bool makes_backups;
    const char *archived,
        *archive_error; /* this host's BackupState.position and its error; NULL: no backups */

    /* called after each step: requests of operators wait for what it changed */
    void (*stepped)(void *context);
    void *stepped_context;
    void (*read_done)(void *context, uint64_t read, bool done); /* of group_read */
    /* an AgentMessage that is no report */
    void (*request)(void *context, uint64_t from, const Mha__AgentMessage *message);
    /* A rebuild waits for its donor: the answer to DonateRequest goes to rebuild_child_offer. */
    void (*arbiter_reply)(void *context, uint64_t from, const Mha__ForwardedReply *reply);
    void (*ask_donor)(void *context, const char *donor, unsigned rate_mb);
    int exit_status;
};

enum error_code agent_start(struct agent *agent, struct event_base *base, struct agent_settings *settings,
                            const char *config_path, const char *dbworker_program,
                            const char *rebuild_program, struct error *err);
/* Gives up what it holds, hands over, and ends the loop; bounded in time. */
void agent_stop(struct agent *agent);
void agent_free(struct agent *agent);

/* A step in this turn of the loop. */
static inline void agent_wake(struct agent *agent)
{
    event_active(agent->turn, EV_TIMEOUT, 0);
}

/* ---- gather.c ---- */
/* step.input, as of now. It points to the newest reports and observation, and callbacks read it between two
 * steps: so whoever frees one of them calls this. */
void agent_gather(struct agent *agent);
void agent_take_report(struct agent *agent, uint64_t from,
                       Mha__AgentMessage *message); /* takes the message */
void agent_send_report(struct agent *agent);
/* A packed AgentMessage, which it may change; `to` as for group_send. */
void agent_send(struct agent *agent, uint64_t to, uint8_t *bytes, size_t size);
/* The member of that name; false: there is none. */
bool agent_member_named(const struct agent *agent, const char *name, struct group_member *out);
/* As of the last step. */
const char *agent_node_name(const struct agent *agent, uint64_t id);

/* ---- carry_out.c ---- */
enum error_code agent_open_rebuild(struct agent *agent, const char *program, struct error *err);
void agent_carry_out(struct agent *agent);

/* ---- addresses.c ---- */
enum error_code agent_open_addresses(struct agent *agent, struct error *err);
void agent_close_addresses(struct agent *agent);
void agent_gather_addresses(struct agent *agent);
void agent_lease_primary(struct agent *agent,
                         const struct step_action *action); /* STEP_VIP_LEASE, _RELEASE */
void agent_lease_reader(struct agent *agent, const struct step_action *action);
void agent_log_readers(struct agent *agent); /* after a step: whether this node is fit, if that is news */

/* ---- follow_vip.c ---- */
/* After agent_gather, where there is a virtual IP. */
void agent_follow_vip(struct agent *agent);
/* vip_editor_check for this host; the answer wakes the agent. */
void agent_check_vip(struct agent *agent, struct vip_editor *editor, const char *address, bool in_service);

/* ---- worker.c ---- */
/* Before the first dbworker: reads the note of sync_received = false, or writes it. ERR_IO: it cannot. */
enum error_code agent_note_unsynced(struct agent *agent, struct error *err);
/* Unless one is there, or a rebuild has the database. */
void agent_spawn_worker(struct agent *agent);
/* After agent_gather: the worker gets the timeouts in force, if they are not those that it has. */
void agent_pass_timeouts(struct agent *agent);
/* Directly after a step: the worker gets the data nodes' names, if they have changed. */
void agent_pass_members(struct agent *agent);
/* The worker probes its server now, outside its pace; a report follows. */
void agent_probe_now(struct agent *agent);
/* After agent_gather: the worker gets the delay that takeover_most_ms calls for. */
void agent_pass_brake(struct agent *agent);
/* Likewise: a replica's worker gets the size of the large transaction that it is about to receive. */
void agent_pass_source_rows(struct agent *agent);

/* ---- apply.c ---- */
/* ERR_NOT_LEADER, ERR_BUSY. */
enum error_code agent_propose(struct agent *agent, const struct cluster_command *command, struct error *err);
/* group_callbacks.apply, pack_state and restore_state. */
enum error_code agent_apply(void *context, uint64_t index, uint64_t term, const void *data, size_t size,
                            struct error *err);
bool agent_pack_state(void *context, uint8_t **out, size_t *size);
enum error_code agent_restore_state(void *context, uint64_t index, const void *data, size_t size,
                                    struct error *err);

#endif
