/* galera.h - the model of Galera, for a cluster (cluster.h) with config.galera.
 *
 * A bootstrap begins a group: one total order, in which transactions and Primary views take a seqno each. A group has
 * at most one Primary component, which orders nothing while a member is silent, and no transaction while one is
 * too far behind (flow control). A server's log (database.h) is what
 * it has applied, so its length is the seqno. What it has only received is lost with its process. Entries have
 * identities, so two logs can differ under the same history and seqno, which Galera does not notice.
 *
 *   galera_group.c     views, quorum, commits and garbd
 *   galera_launcher.c  the launcher's phases, joining and state transfers
 *   galera_worker.c    what the dbworker reports and does
 *   galera_check.c     I4, I18 and I19, and copies that were not needed
 *   galera_strikes.c   the faults that only Galera has
 *   galera_operator.c  an operator who does what the status says, and I8
 *   galera_trials.c    the rules that have a time limit, one fault at a time */
#ifndef MHA_SIM_GALERA_H
#define MHA_SIM_GALERA_H

#include "tests/sim/dbworker.h"

#define SECOND_US UINT64_C(1000000)
#define NO_HOST WORLD_NODES_MAX

struct primary_view {
    unsigned history; /* stands for the UUID; 0: none */
    unsigned seqno, conf_id;
    unsigned starts[WORLD_NODES_MAX]; /* of its members, by host; 0: no member */
};

struct galera_group {
    struct log order;
    struct primary_view view; /* the last */
    bool primary;
    bool given_up;     /* by an operator, with whatever it still acknowledges */
    bool split;        /* made beside the cluster's, by a server that was cut off; nobody joins it */
    uint64_t evict_us; /* of the silent members; 0: there are none */
    struct galera_group *next;
};

enum transfer { TRANSFER_NONE, TRANSFER_WANTED, TRANSFER_IST, TRANSFER_SST };

/* One start of a server, or of garbd. */
struct galera_run {
    unsigned start;             /* 0: none runs */
    struct galera_group *group; /* NULL: it has not connected yet */
    struct primary_view view;   /* the last that it was in */
    uint64_t primary_until_us;  /* an evicted member does not notice at once */
    unsigned received;
    enum transfer transfer;
    unsigned donor, donor_start;
    bool full_transfer;
    bool stalled;      /* its appliers wait, and do nothing */
    uint64_t still_us; /* since then, while it asks for a pause; 0: not so */
    bool writable;     /* several_writers */
    bool unordered;    /* a client's commit waits for the group */
    unsigned commit;   /* the seqno of the one that waits for the applier; 0: none */
    uint64_t opening;  /* server.opening at its beginning */
};

struct galera_node {
    /* on its disk */
    unsigned history;
    bool clean;
    bool unsafe, inconsistent; /* as in GaleraState */
    bool own_rows;             /* in a table that Galera does not replicate */
    unsigned cached_from;
    struct primary_view kept; /* by the dbworker */
    bool by_hand;             /* likewise */
    bool wrote_split;         /* it has rows from a group of its own */

    Mha__GaleraPhase phase;
    uint64_t due_us; /* the end of the phase or the transfer */
    unsigned failed_starts;
    bool copy_refused;
    struct galera_order order;
    struct galera_run run;

    bool stalls_always; /* each start does, once it is synced */
    unsigned side;      /* Galera's traffic passes only between hosts on the same */

    /* for the checkers */
    bool missed_bootstrap; /* its server has run through one, so it may have joined unchecked */
    bool overtaken;        /* since its last order, by a forced bootstrap or a restore */
    bool outlived_a_disk;  /* since then */
    bool asked_to_discard; /* by an operator, when the last start was ordered */
    bool may_discard;      /* the same, or by a restore or the first start */
};

enum galera_moment { MOMENT_VIEW, MOMENT_ORDER, MOMENT_BOOTSTRAP, MOMENT_SST, MOMENT_RECORD, MOMENTS };

struct galera_row {
    uint64_t uid;
    unsigned seqno, host;
    bool unfenced; /* acknowledged by a former writer that nobody was there to close */
    enum { ROW_PROMISED, ROW_LOSS_ACCEPTED, ROW_FORGOTTEN } fate;
};

struct galera {
    struct galera_node nodes[WORLD_NODES_MAX]; /* an arbiter's is garbd */
    struct galera_group *groups;
    unsigned starts, histories;

    unsigned transfer_fails_permille;
    unsigned cache_misses_permille; /* that no report has foretold */
    cluster_call ambush[MOMENTS];   /* befalls the host soon after the next such moment */

    struct galera_row *rows; /* all that were acknowledged */
    unsigned row_count;
    const struct galera_group *acknowledging;
    bool forced;   /* ever */
    bool at_stake; /* a node has ever had data of its own */
};

static inline struct galera_node *galera_node_of(const struct cluster *cluster, unsigned host)
{
    return &cluster->galera->nodes[host];
}

static inline struct log *galera_log_of(const struct cluster *cluster, unsigned host)
{
    return &cluster->hosts[host].server->log;
}

/* ---- galera_group.c ---- */
void galera_model_start(struct cluster *cluster);
void galera_model_free(struct galera *galera);
/* It is in its group's Primary component. */
bool galera_is_member(const struct cluster *cluster, unsigned host);
/* ... and no member of that is silent. */
bool galera_can_commit(const struct cluster *cluster, unsigned host);
unsigned galera_component_size(const struct cluster *cluster, unsigned host);
/* Flow control. */
bool galera_asks_for_pause(const struct cluster *cluster, unsigned host);
bool galera_is_paused(const struct cluster *cluster, unsigned host);
/* Its server, which the others have dropped, becomes Primary by itself. false: it cannot now. */
bool galera_split_off(struct cluster *cluster, unsigned host, bool by_hand);
void galera_evict(struct cluster *cluster, unsigned host, const struct galera_order *order);
void galera_found_group(struct cluster *cluster, unsigned host);
/* The group that it can join now through one of `peers` ("": any host); NULL: none. */
struct galera_group *galera_find_group(const struct cluster *cluster, unsigned host, const char *peers);
void galera_enter(struct cluster *cluster, unsigned host, struct galera_group *group);
void galera_leave(struct cluster *cluster, unsigned host);
/* `epoch`: not 0 for an epoch record. */
void galera_replicate(struct cluster *cluster, struct galera_group *group, uint64_t epoch);
void galera_apply(struct cluster *cluster, unsigned host);

/* ---- galera_launcher.c ---- */
void galera_launch(struct cluster *cluster, unsigned host);
void galera_launcher_gone(struct cluster *cluster, unsigned host);
void galera_launcher_tick(struct cluster *cluster, unsigned host);
void galera_shut_down(struct cluster *cluster, unsigned host);
/* "": taken; else why not. */
const char *galera_take_order(struct cluster *cluster, unsigned host, const struct galera_order *order);
void galera_lose_data(struct cluster *cluster, unsigned host);

/* ---- galera_worker.c ---- */
#define GALERA_ID_BYTES 12

/* What an observation points to. */
struct galera_room {
    Mha__GaleraState state;
    Mha__GaleraView view;
    Mha__GaleraMember members[WORLD_NODES_MAX], *pointers[WORLD_NODES_MAX];
    char uuid[GALERA_ID_BYTES], view_uuid[GALERA_ID_BYTES], id[GALERA_ID_BYTES],
        ids[WORLD_NODES_MAX][GALERA_ID_BYTES];
};

void worker_galera_sample(struct cluster *cluster, unsigned host, struct worker_view *view);
void worker_galera_report(struct cluster *cluster, unsigned host, struct galera_room *room,
                          Mha__DbObservation *out);
enum worker_outcome worker_galera_promote(struct cluster *cluster, unsigned host);

/* ---- galera_check.c ---- */
void galera_check_acknowledged(struct cluster *cluster, unsigned host, unsigned seqno);
void galera_check_opening(struct cluster *cluster, unsigned host);
void galera_check_applied(struct cluster *cluster, const struct cluster_command *command);
void galera_check_order(struct cluster *cluster, unsigned host);
/* Each just before it happens. */
void galera_check_bootstrap(struct cluster *cluster, unsigned host);
void galera_check_joining(struct cluster *cluster, unsigned host, const struct galera_group *group);
void galera_check_discarding(struct cluster *cluster, unsigned host);
void galera_check_taking_out(struct cluster *cluster, unsigned host);
void galera_check_evicting(struct cluster *cluster, unsigned host, unsigned start);
void galera_check_disk_lost(struct cluster *cluster, unsigned host);
/* Its log is a beginning of the group's. */
bool galera_agrees(const struct cluster *cluster, unsigned host, const struct galera_group *group);

/* ---- galera_strikes.c ---- */
const struct cluster_strike *galera_strike_choose(struct dice *dice);
void galera_moment(struct cluster *cluster, unsigned host, enum galera_moment moment);
void galera_repair(struct cluster *cluster);

/* ---- galera_operator.c ---- */
/* Reads the status on every host from now on. While faults last, acts on it with that chance each time. */
void galera_operator_start(struct cluster *cluster, unsigned permille);
/* After the faults: runs until all is well, or I8 is violated. */
void galera_settle(struct cluster *cluster);

/* ---- galera_trials.c ---- */
/* On a cluster that has settled, which has to settle again. false: a host is missing, and nothing was done. */
bool galera_try_a_rule(struct cluster *cluster);

#endif
