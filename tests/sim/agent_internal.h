/* What the files of the agent's model share: agent.c (its life, its steps, its worker, operators' requests),
 * agent_gather.c (the step's facts, from the models, as agent/gather.c has them from the real ones),
 * agent_carry_out.c (the step's actions, as agent/carry_out.c). No rule is here: agent/cluster/step.h. */
#ifndef MHA_SIM_AGENT_INTERNAL_H
#define MHA_SIM_AGENT_INTERNAL_H

#include "agent/cluster/step.h"
#include "tests/sim/agent.h"
#include "tests/sim/vip.h"

struct heard {
    uint64_t id;
    Mha__AgentMessage *message;
    struct arena *arena;
    uint64_t reported_us;
};

struct agent_model {
    struct cluster_state state;
    struct cluster_state *restored; /* from the snapshot on its disk, before it starts; NULL: none */
    uint64_t restored_index;
    uint64_t applied_index;
    struct step step;
    struct policy_tracer tracer;
    struct raft_status raft;
    struct heard heard[WORLD_NODES_MAX];
    Mha__DbReply *newest; /* of this worker */
    struct arena *newest_arena;
    bool worker; /* there is one */
    uint64_t worker_life;
    uint64_t next_id, order_id,
        fence_id; /* of requests to it, and of those that wait for an answer; 0: none */

    Mha__VipState vip_states[VIP_MODELS], *additional;
    bool server_command;
    Mha__RebuildState rebuild_state;
    char rebuild_error[64];

    bool step_due;
    struct cluster_timer timer;
    uint64_t report_term;
    bool too_old;   /* for what is committed: it applies nothing any more */
    bool own_input; /* to raft, under way */
    char last_waiting_for[POLICY_WHY_BYTES];
};

static inline struct agent_model *agent_of(const struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].agent;
}

static inline bool agent_is_up(const struct cluster *cluster, unsigned host)
{
    return cluster->world->nodes[host].up;
}

/* ---- agent_gather.c ---- */
void agent_read_raft(struct cluster *cluster, unsigned host);
void agent_tell_settings(struct cluster *cluster, unsigned host); /* a new step, which knows them */
void agent_gather(struct cluster *cluster, unsigned host);
void agent_send_report(struct cluster *cluster, unsigned host);
void agent_start_reporting(struct cluster *cluster, unsigned host);           /* once a heartbeat */
void agent_forget_worker(struct cluster *cluster, struct agent_model *agent); /* what it said */
/* ---- agent_carry_out.c ---- */
void agent_carry_out(struct cluster *cluster, unsigned host);
enum raft_code agent_propose(struct cluster *cluster, unsigned host, const struct cluster_command *command);
/* The worker has answered; "": done. */
void agent_answered(struct cluster *cluster, unsigned host, uint64_t id, const char *error);

#endif
