/* cluster.h - a whole cluster in virtual time: the real policy on models of what stands around it.
 *
 * On each data node of a world (world.h, the real consensus code) stand the agent's real step and policy
 * (agent/cluster), which agent*.c give their facts and whose actions they carry out, on models of
 *
 *   database.c          one server of three kinds: log, read_only, clients' commits, start and death
 *   postgres.c          what the third kind has beyond that: walsenders, checkpointer, timelines
 *   galera*.c           Galera and its launcher, in place of replication.c
 *   rebuild.c           mha4rdb-rebuild
 *   restore.c           mhactl restore --over
 *   replication.c       receiver, relay log, applier, acknowledgements between servers
 *   dbworker*.c         mha4rdb-dbworker: looks, operations and fence; who may write, and when
 *                       the fence begins, is the real dbworker/write_permit.c
 *   vip.c               mha4rdb-vipd and the kernel's address; vipd/lease.c is the real one
 *   cluster.c           hosts, processes, the network between agents, faults; cluster_events.c their events
 *   clients.c           who writes and reads
 *   operator.c          what operators do: maintenance, upgrades, forced failovers, rebuilding, replacing
 *   cluster_check.c     the invariants I2 to I6 and I8 of the design; check_leases.c, check_calm.c,
 *                       check_addresses.c, check_sites.c
 *   cluster_chaos.c     a seed's decisions; cluster_config.c its cluster; cluster_strikes.c what can happen
 *   site_faults.c       what can happen to whole sites, and the trials that end a run with sites
 *   fleet.c             many of these with one arbiter
 *
 * Every process can be killed, stopped (SIGSTOP) for a while and started again by itself; a host loses power
 * as a whole. Everything follows from the world's seed. Times are microseconds: world time unless a name or
 * comment says "clock", which is the host's own (world_clock_us). */
#ifndef MHA_SIM_CLUSTER_H
#define MHA_SIM_CLUSTER_H

#include <stdio.h>

#include "agent/cluster/evidence.h"
#include "agent/cluster/policy.h"
#include "agent/cluster/received.h"
#include "agent/cluster/verify.h"
#include "tests/sim/arena.h"
#include "tests/sim/counts.h"
#include "tests/sim/rebuild_model.h"
#include "tests/sim/restore_model.h"
#include "tests/sim/world.h"

enum process { PROCESS_KERNEL, PROCESS_AGENT, PROCESS_WORKER, PROCESS_VIPD, PROCESS_SERVER, PROCESS_COUNT };

struct process_state {
    bool up;
    uint64_t life;             /* counts starts and ends: what was due in an earlier life is void */
    uint64_t begun_us;         /* this life */
    uint64_t stopped_until_us; /* SIGSTOP until then */
};

/* How a server waits for its replicas; database.h tells what follows from it. */
enum server_kind {
    SERVER_ONE_WAIT,   /* MariaDB: for one acknowledgement, whoever's */
    SERVER_K_WAIT,     /* MySQL: for k distinct ones */
    SERVER_NAMED_WAIT, /* PostgreSQL: for k of those that it names */
    SERVER_KINDS
};

struct server;
struct worker_model;
struct vip_model;
struct agent_model;
struct cluster_check;

struct host {
    bool powered;
    bool restart_due;                        /* of the agent, by its service manager */
    unsigned installed_level, program_level; /* agent/cluster/level.h: of the programs on its disk, and of the
                                                agent that runs */
    uint64_t frozen_until_us;                /* its machine is paused, by a hypervisor */
    struct process_state processes[PROCESS_COUNT]; /* the agent's `up` is that of the world's node */
    struct server *server;                         /* as are these, NULL on an arbiter */
    struct worker_model *worker;
    struct vip_model *vip;
    struct agent_model *agent;
    struct rebuild_model rebuild;
    struct restore_model restore;
    char received[RECEIVED_TEXT_BYTES]; /* the agent's, on its disk */
    char promotion[VERIFY_TEXT_BYTES];  /* the same */
    char evidence[EVIDENCE_TEXT_BYTES]; /* synced */
    bool unsynced, unsynced_noted;      /* sync_received = false in agent.conf; the agent's note of it */
    unsigned site_in_file, told_site;   /* of agent.conf, and as the agent that runs has read it */
};

struct cluster;
typedef void (*cluster_call)(struct cluster *cluster, unsigned host, const void *data);

struct cluster_faults {
    /* An operation of the worker's, by enum db_op, fails at once with this chance. */
    unsigned op_fails_permille[WORLD_NODES_MAX][DB_OPS];
    bool record_refused[WORLD_NODES_MAX];         /* by a named-wait server, once it is promoted */
    unsigned promotion_loses[WORLD_NODES_MAX];    /* its next promotion drops so many transactions */
    bool rule_removed;                            /* by hand: commits go unchecked until k = 0 is committed */
    uint64_t statement_hangs_us[WORLD_NODES_MAX]; /* each takes so much longer */
    uint64_t replication_delay_us[WORLD_NODES_MAX]; /* on the way to this replica, on top of the network's */
    bool turns_readers_away[WORLD_NODES_MAX];       /* new connections through its reader addresses fail */
    bool vip_refused[WORLD_NODES_MAX];              /* the kernel refuses the address */
    bool archive_fails[WORLD_NODES_MAX];
    bool start_fails[WORLD_NODES_MAX]; /* the start command fails */
    /* The agent's account is refused: whoever is connected stays so until the server or the worker ends. */
    bool account_refused[WORLD_NODES_MAX];
    bool agent_stays_down[WORLD_NODES_MAX]; /* nobody starts it again */
    /* Named-wait: they read no new settings until then. A walsender goes by its standby. */
    uint64_t checkpointer_busy_until_us[WORLD_NODES_MAX], sender_busy_until_us[WORLD_NODES_MAX];
    cluster_call
        after_promotion; /* ... and this befalls the next one that begins a timeline; NULL: nothing */
    unsigned rebuild_fails_permille; /* before it has destroyed anything */
};

struct cluster_config {
    struct world_config world;
    enum server_kind kind;
    bool galera, several_writers; /* galera.h: it replicates for one-wait servers */
    bool volatile_commits; /* servers that the preflight objects to: they do not sync what they commit or
                              receive */
    bool unsynced;         /* k-wait: hosts begin with sync_received = false */
    unsigned switches_sync_permille; /* ... and an agent's start finds that setting reversed */
    unsigned tables_every;           /* each so many'th transaction changes tables; 0: none */
    bool shared_account; /* replicas connect by one account: who acknowledges cannot be told apart */
    bool available;      /* durability: a failover may lose what is younger than ... */
    uint64_t lag_most_us;
    bool rejoin_auto;   /* a node with errant transactions is rebuilt automatically */
    bool tells_backlog; /* dbworkers predict for how long an applier is held */
    bool has_vip;
    bool has_additional, readers_fall_back;
    unsigned reader_count; /* of addresses */
    uint64_t reader_lag_most_us;
    uint64_t connections_us; /* at most, for ending the clients' connections before the address goes */
    uint64_t probe_interval_us, probe_timeout_us;
    uint64_t standstill_timeout_us;      /* every hang here is a standstill */
    uint64_t op_min_us, op_max_us;       /* one statement of the worker's */
    uint64_t apply_min_us, apply_max_us; /* one transaction by the applier */
    uint64_t start_min_us, start_max_us; /* the start command of a server */
    uint64_t copy_min_us, copy_max_us;   /* all of a donor's data */
    uint64_t reload_max_us;              /* named-wait: now and then, until a process has read new settings */
    uint64_t restart_us;                 /* until the service manager starts a dead program again */
    uint64_t write_every_us;             /* the client of the address; 0: none */
    uint64_t hostile_every_us;           /* the client that writes to every server; 0: none */
    unsigned program_level;              /* what the programs understand that are installed at first */
};

struct cluster_event;

struct cluster {
    struct world *world;
    struct cluster_config config;
    struct cluster_faults faults;
    struct host hosts[WORLD_NODES_MAX];
    unsigned data_count;
    struct cluster_event *events; /* all that wait, to be freed */
    struct cluster_check *check;
    struct galera *galera; /* NULL without config.galera */
    uint64_t next_incarnation;
    uint64_t next_uid;
    uint64_t agent_runs;
    FILE *trace;             /* decisions and events; NULL: no */
    bool quiet;              /* no client writes or reads */
    bool calm;               /* the faults are over: operators begin nothing any more */
    uint64_t hangs_until_us; /* the last statement that was made to hang */
    struct client *clients;
    bool replacing; /* a host that was wiped is to be let in again */
    bool wiped;     /* there was one, once is enough for a run */
    bool upgrading;
    bool archiving;      /* since the first restore */
    unsigned to_upgrade; /* hosts, as bits */
    struct kept *kept;
    struct arenas arenas;
};

/* All hosts are powered off. */
struct cluster *cluster_new(const struct cluster_config *config);
void cluster_free(struct cluster *cluster);
struct cluster_config cluster_default_config(unsigned data_nodes, unsigned arbiters);

/* ---- faults; `host` is the world's node ---- */
void cluster_power_on(struct cluster *cluster, unsigned host); /* agent and vipd; the agent starts the rest */
void cluster_power_off(struct cluster *cluster, unsigned host);
/* Its disks are lost, with all that was on them: it comes back as a new member, once it is let in. */
void cluster_wipe(struct cluster *cluster, unsigned host);
void cluster_kill(struct cluster *cluster, unsigned host, enum process process);
void cluster_stop(struct cluster *cluster, unsigned host, enum process process, uint64_t for_us);
void cluster_stop_host(struct cluster *cluster, unsigned host, uint64_t for_us);
/* The whole machine, whose clock and timers do not count it. Not while its agent is down or stopped. */
void cluster_pause_machine(struct cluster *cluster, unsigned host, uint64_t for_us);
void cluster_restart_server(struct cluster *cluster, unsigned host); /* by hand, in place */
void cluster_agent_stop(struct cluster *cluster, unsigned host);     /* told to stop, as by its unit */

void cluster_restart_agent_later(struct cluster *cluster, unsigned host); /* if it is down */

/* Zeroed; freed with the cluster. */
void *cluster_keep(struct cluster *cluster, size_t size);

/* ---- events ---- */
/* Calls after `delay_us`, unless the process has ended or another life of it began; later if it is stopped
 * then. `data` is copied. */
void cluster_after(struct cluster *cluster, unsigned host, enum process process, uint64_t delay_us,
                   cluster_call call, const void *data, size_t size);
/* The same at an instant of the host's clock. */
void cluster_at_clock(struct cluster *cluster, unsigned host, enum process process, uint64_t clock_us,
                      cluster_call call, const void *data, size_t size);

void cluster_free_events(struct cluster *cluster); /* all that wait */

/* At most one event of it waits: what is set later than that one is looked at again when it comes. Zeroed
 * with its process. */
struct cluster_timer {
    uint64_t at_us; /* of the host's clock; 0: off */
    uint64_t pending_us, generation;
};

void cluster_set_timer(struct cluster *cluster, unsigned host, enum process process,
                       struct cluster_timer *timer, uint64_t at_us, cluster_call call);
/* In its call: false when it is off, or set to later. */
bool cluster_timer_is_due(struct cluster *cluster, unsigned host, enum process process,
                          struct cluster_timer *timer, cluster_call call, const void *data);

bool cluster_is_frozen(const struct cluster *cluster, unsigned host);
void cluster_process_begins(struct cluster *cluster, unsigned host, enum process process);
bool cluster_up(const struct cluster *cluster, unsigned host, enum process process);
bool cluster_stopped(const struct cluster *cluster, unsigned host, enum process process);
bool cluster_runs(const struct cluster *cluster, unsigned host, enum process process); /* up, not stopped */
/* Without a pause; 0: it does not run. */
uint64_t cluster_runs_since_us(const struct cluster *cluster, unsigned host, enum process process);
unsigned cluster_site_of(const struct cluster *cluster, unsigned host); /* where it really stands; 0: none */
bool cluster_has_sites(const struct cluster *cluster);
uint64_t cluster_clock_us(const struct cluster *cluster, unsigned host);
/* What `from` sends now arrives at `to` after some delay, or not at all. */
bool cluster_linked(const struct cluster *cluster, unsigned from, unsigned to);
uint64_t cluster_net_delay_us(struct cluster *cluster, unsigned from, unsigned to);
uint64_t cluster_op_delay_us(struct cluster *cluster);
const char *cluster_host_name(const struct cluster *cluster, unsigned host);
void cluster_trace(const struct cluster *cluster, unsigned host, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

void cluster_trace_all(const struct cluster *cluster, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The host of a member: one that was wiped has another id than before. */
static inline unsigned cluster_host_of(uint64_t id)
{
    return (unsigned)((id - 1) % WORLD_IDS_STEP);
}

/* ---- the server's process, from the agent's commands and the worker's fence ---- */
void cluster_start_server(struct cluster *cluster, unsigned host, bool to_follow);

#endif
