/* state.h - the replicated state of a cluster, and the commands that change it.
 *
 * Every data node applies the same committed commands in the same order and so holds the same state. Applying
 * is pure. A command names what its proposer saw (an epoch, a version, an id); if that is no longer so, the
 * command is void: it changes nothing, everywhere. The rules behind the guards are in the design, section
 * 5. */
#ifndef MHA_CLUSTER_STATE_H
#define MHA_CLUSTER_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/cluster/doubt_record.h"
#include "agent/cluster/dynamic.h"
#include "agent/cluster/galera_record.h"
#include "agent/cluster/level.h"
#include "agent/cluster/placements.h"
#include "cluster.pb-c.h"
#include "common/status/priority.h"

#define CLUSTER_SYNC_MAX 7
#define CLUSTER_HISTORY_MAX 32
#define CLUSTER_EXCLUSIONS_MAX 16
#define CLUSTER_PRIORITIES_MAX 16
#define CLUSTER_TEXT_BYTES 192    /* reasons and outcomes */
#define CLUSTER_POSITION_BYTES 64 /* one GTID */
#define CLUSTER_BY_BYTES 96       /* user@host */
#define CLUSTER_NAME_BYTES 64
#define CLUSTER_BY_ITSELF "automatic"
#define CLUSTER_FIRST_START_CHOSEN \
    "first start: an operator chose it" /* read back from the log: never reword */
#define CLUSTER_COMMAND_BYTES_MAX 4096

struct sync_member {
    uint64_t node;
    uint64_t incarnation;
};

struct sync_set {
    uint64_t version;
    unsigned acks;
    unsigned count;
    struct sync_member members[CLUSTER_SYNC_MAX];
};

struct cluster_primary {
    uint64_t node; /* 0: none yet */
    uint64_t epoch;
    bool opened;
    char epoch_position[CLUSTER_POSITION_BYTES];
    uint64_t incarnation;
    char written[CLUSTER_POSITION_BYTES]; /* its own transactions, as last reported; "": not known */
};

struct cluster_phases {
    uint64_t detected_us, elected_us, frozen_us, drained_us, promoted_us, announced_us;
};

struct cluster_change {
    uint64_t id;
    Mha__ChangeKind kind;
    uint64_t from, to;
    char from_name[CLUSTER_NAME_BYTES], to_name[CLUSTER_NAME_BYTES]; /* of former members only */
    uint64_t epoch;
    char reason[CLUSTER_TEXT_BYTES];
    struct cluster_phases phases;
    bool complete;
    char position[CLUSTER_POSITION_BYTES];  /* of the record of its epoch, once that is open */
    uint64_t at_us;                         /* since 1970, by the proposer's clock; 0: not known */
    char by[CLUSTER_BY_BYTES];              /* or CLUSTER_BY_ITSELF; "": not known */
    uint64_t outage_us;                     /* for so long nobody served; 0: not known */
    char may_have_lost[DOUBT_REASON_BYTES]; /* "": nothing is known to be lost */
};

struct cluster_switchover {
    uint64_t id; /* 0: none; it is done once `to` is open */
    uint64_t from, to;
    uint64_t epoch; /* of the primary that it moves away from; of `to` once that is promoted */
    uint64_t timeout_us;
    char by[CLUSTER_BY_BYTES];
};

struct cluster_pause {
    uint64_t id; /* 0: none */
    uint64_t holder;
    uint64_t epoch;
    uint64_t length_us;
};

struct cluster_force {
    uint64_t id; /* 0: none */
    uint64_t node;
    bool old_primary_is_off;
    char by[CLUSTER_BY_BYTES];
};

/* A data node that is kept out of the sync set. While it is listed here no command adds the node, so work on
 * its database never touches a member. */
/* The reason of a drain that lasts until an operator ends it. */
#define CLUSTER_MAINTENANCE "maintenance"

struct cluster_exclusion {
    uint64_t id;
    uint64_t node;
    Mha__AsideKind kind;
    uint64_t donor; /* 0: a replica when there is one, else the primary */
    bool by_operator;
    bool discard; /* of a rebuild: even data that it cannot save */
    bool cancelled;
    uint32_t rate_mb;                /* 0: as configured */
    char reason[CLUSTER_TEXT_BYTES]; /* "": an operator's request, or not known */
    char note[CLUSTER_TEXT_BYTES];   /* the operator's --reason; "": none */
};

#define CLUSTER_VIP_NODES_MAX 16

/* The last change of the virtual IP (vip.h). */
struct cluster_vip {
    uint64_t id; /* 0: there has been none */
    char address[48];
    unsigned count;
    uint64_t awaited[CLUSTER_VIP_NODES_MAX]; /* the nodes that have yet to make it */
};

struct cluster_init {
    uint64_t id; /* 0: none */
    uint64_t node;
    bool discard_others;
    char by[CLUSTER_BY_BYTES];
};

struct cluster_restore {
    uint64_t id; /* 0: none */
    uint64_t node;
    bool stopped;
    bool without_primary;
    char reason[CLUSTER_TEXT_BYTES];
    char by[CLUSTER_BY_BYTES];
};

struct cluster_priority {
    char name[64];
    unsigned value;
};

struct cluster_state {
    unsigned level; /* the feature level in force (level.h), from LEVEL_FIRST */
    struct sync_set sync;
    struct cluster_primary primary;
    struct cluster_switchover switchover;
    struct cluster_pause pause;
    struct cluster_force force;
    struct cluster_vip vip;
    struct cluster_init init;
    struct cluster_restore restore;
    struct galera_record galera;
    struct doubt_record doubts;
    struct placements placements;
    uint64_t restored_id, restored_epoch; /* of the last one that succeeded; 0: none */
    struct dynamic_settings settings;
    unsigned priority_count;
    struct cluster_priority priorities[CLUSTER_PRIORITIES_MAX]; /* those that are not the default */
    unsigned exclusion_count;
    struct cluster_exclusion exclusions[CLUSTER_EXCLUSIONS_MAX];
    unsigned history_count;
    struct cluster_change history[CLUSTER_HISTORY_MAX]; /* the newest last */
    uint64_t next_id;                                   /* of changes and requests, from 1 */
    uint64_t last_request_id;                           /* the newest request that ended */
    char last_request_outcome[CLUSTER_TEXT_BYTES];      /* starts with "done" or "failed" */
};

enum cluster_command_kind {
    COMMAND_PROMOTE,
    COMMAND_OPENED,
    COMMAND_SYNC,
    COMMAND_SWITCHOVER,
    COMMAND_SWITCHOVER_END,
    COMMAND_PAUSE,
    COMMAND_RESUME,
    COMMAND_FORCE,
    COMMAND_FORCE_END,
    COMMAND_PHASES,
    COMMAND_EXCLUSION,
    COMMAND_EXCLUSION_CANCEL,
    COMMAND_EXCLUSION_END,
    COMMAND_INIT,
    COMMAND_INIT_END,
    COMMAND_WRITTEN,
    COMMAND_VIP,
    COMMAND_FORMER,
    COMMAND_LEVEL,
    COMMAND_SETTINGS,
    COMMAND_RESTORE,
    COMMAND_RESTORE_STOP,
    COMMAND_RESTORE_END,
    COMMAND_PRIORITY,
    COMMAND_GALERA,
    COMMAND_DOUBT,
    COMMAND_TRUST,
    COMMAND_PLACEMENT,
};
#define CLUSTER_COMMANDS (COMMAND_PLACEMENT + 1)

/* The fields mean what the messages of cluster.proto say; each kind uses those that its message has. */
struct cluster_command {
    enum cluster_command_kind kind;
    uint64_t node;  /* promote, force, aside, init, trust; switchover: the target */
    uint64_t epoch; /* promote, opened, sync, switchover, pause, phases, written */
    uint64_t replaces_epoch;
    uint64_t incarnation;
    uint64_t id; /* ends, cancels, resume; switchover: the requester's number */
    uint64_t timeout_us;
    uint64_t length_us;
    bool old_primary_is_off;
    Mha__AsideKind aside;
    uint64_t donor;
    uint32_t rate_mb;
    bool by_operator;
    bool discard;
    bool discard_others;
    bool without_primary;
    unsigned level; /* level */
    struct dynamic_change settings;
    struct cluster_priority priority;
    struct galera_record galera;
    struct doubt doubt;
    struct placement placement;
    Mha__ChangeKind change;
    struct sync_set sync;
    struct cluster_phases phases;
    struct cluster_vip vip;
    /* From level 3 on. The policy gives an instant of its own clock, which the proposer converts to wall
     * time. */
    uint64_t at_us;
    uint64_t outage_us;        /* from level 3 on */
    char by[CLUSTER_BY_BYTES]; /* from level 3 on */
    char position[CLUSTER_POSITION_BYTES];
    char text[CLUSTER_TEXT_BYTES]; /* reason, outcome; aside: from level 2 on */
    char note[CLUSTER_TEXT_BYTES]; /* aside, from level 5 on */
};

void cluster_state_init(struct cluster_state *state);

/* NULL: applied. Otherwise void, `state` unchanged, and why (static text). */
const char *cluster_state_apply(struct cluster_state *state, const struct cluster_command *command);

bool cluster_vip_awaits(const struct cluster_vip *vip, uint64_t node);
const struct sync_member *cluster_sync_find(const struct sync_set *sync,
                                            uint64_t node); /* NULL: not a member */

unsigned cluster_priority_of(const struct cluster_state *state, const char *name);

static inline bool cluster_exclusion_maintained(const struct cluster_exclusion *exclusion)
{
    return exclusion->kind == MHA__ASIDE_KIND__ASIDE_DRAIN && exclusion->reason[0];
}
const struct cluster_exclusion *cluster_exclusion_find(const struct cluster_state *state,
                                                       uint64_t node); /* NULL: none */

/* An automatic rebuild of that node is listed, and an operator's may take its place. */
bool cluster_exclusion_yields(const struct cluster_state *state, uint64_t node);

/* For members that understand `level`: what is newer stays out. The packed size, 0 if it does not fit. */
size_t cluster_command_pack(const struct cluster_command *command, unsigned level, uint8_t *out, size_t size);
/* false: not a command that this program knows. A newer program's command must never be skipped silently: the
 * caller stops. */
bool cluster_command_unpack(const uint8_t *data, size_t size, struct cluster_command *out);

/* For status and snapshots; free with mha__cluster_state__free_unpacked(.., NULL). NULL: no memory. */
Mha__ClusterState *cluster_state_to_message(const struct cluster_state *state);
/* false: not a state that this program knows as a whole (another format, a field or value of a newer
 * program); `state` is then unchanged. The caller stops: what was agreed on is never skipped. */
bool cluster_state_from_message(const Mha__ClusterState *message, struct cluster_state *state);

#endif
