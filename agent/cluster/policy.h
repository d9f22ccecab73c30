/* policy.h - the failover policy: what is, compared with what should be, answered with the next step.
 *
 * policy_decide is a pure function of its input. It reconciles by level: it remembers no half-done procedure,
 * so that an agent killed between any two steps carries on after its restart. What needs "since when" (a
 * replica silent for longer than E, a phase's duration) is kept in a struct policy_tracker, which
 * policy_track derives from the same inputs; a lost tracker costs time, never safety.
 *
 * The rules are those of docs/design.md: section 4 (leases), 5 (commit rule, promotion rule), 6 (what happens
 * when). Where each lives:
 *
 *   policy.c         the decision: leader or not; when to campaign
 *   output.c         how its parts say what is to be done
 *   predicates.c     queries on the input that all parts share
 *   track.c          since when: what is remembered of earlier inputs
 *   service.c        since when nobody serves
 *   promotion.c      which node may be promoted: the promotion rule, on every node alike
 *   priority.c       which of those the operator prefers
 *   sites.c          where the members stand
 *   first_start.c    the leader of a cluster that has had no primary yet
 *   lead.c           the leader: whom to promote, take over
 *   demote.c         the leader: how it is demoted, and who takes over
 *   serve.c          the leader whose database is the primary: open, serve
 *   sync_set.c       the leader: members of the sync set and k, one step at a time
 *   sync_change.c    what such a step proposes
 *   available.c      durability = "available": how far a replica lags
 *   commit_rule.c    the leader: the rule in the server, and the end of the log under it
 *   breach.c         the leader: the server was seen under a weaker rule
 *   stuck_commits.c  the leader: commits wait, and no remedy has helped
 *   verify.c         servers that lack what a promotion counted on, or have left the cluster's history
 *   doubt.c          nodes whose data may differ from what was acknowledged
 *   switchover.c     the primary hands over to another node
 *   requests.c       the leader: which of an operator's requests it accepts
 *   rebuild_need.c   which nodes need a rebuild, and why
 *   rebuild.c        rebuilding databases and draining nodes
 *   restore.c        a backup takes the place of the cluster's data
 *   maintenance.c    nodes that are kept out during work on their hosts
 *   follow.c         all other nodes: close, freeze, follow, start the server
 *   explain.c        what a forced failover would lose
 *   level.c          the feature level: raised once all programs understand it
 *   summary.c        sentences for the operator; verdict.h has those on health and on the next failure */
#ifndef MHA_CLUSTER_POLICY_H
#define MHA_CLUSTER_POLICY_H

#include "agent.pb-c.h"
#include "agent/cluster/backoff.h"
#include "agent/cluster/state.h"
#include "common/raft/raft.h"
#include "common/status/node_health.h"
#include "db/kind.h"
#include "db/order.h"
#include "db/position/position.h"

#define POLICY_NODES_MAX RAFT_MEMBERS_MAX
#define POLICY_WHY_BYTES 512 /* a reason and its remedy, with two positions and two of the longest names */

/* What is known of one member, this node included. */
struct policy_node {
    uint64_t id; /* 0: not known yet */
    const char *name;
    bool arbiter;
    bool learner; /* a data node without a vote: it follows, and is in no sync set */
    bool self;
    bool outside;    /* self only: the group has not let it in, or has removed it */
    bool tells_site; /* its file says the following; what counts is policy_site() */
    bool distant;
    const char *site;              /* "": none */
    uint64_t heard_us;             /* the last frame from it; 0: never. Self: now */
    const Mha__NodeReport *report; /* its newest; NULL: none. Self: made from own observations */
    uint64_t reported_us;          /* when that came */
};

/* A command for the own database server's process. */
enum policy_server_op { SERVER_OP_NONE, SERVER_OP_START_IN_PLACE, SERVER_OP_START_TO_FOLLOW };

struct policy_settings {
    uint64_t heartbeat_us;
    uint64_t election_us;
    uint64_t probe_timeout_us;
    uint64_t standstill_timeout_us; /* a hang is detected after that; 0: as probe_timeout_us */
    bool has_vip;
    const struct db_kind *kind; /* of server, of all databases in the cluster */
    /* An operator's choice: commits wait for nobody, and a failover takes the best that is there, if it lags
     * by no more than lag_most_us: acknowledged writes may be lost. */
    bool durability_available;
    uint64_t lag_most_us;
    bool rejoin_auto; /* a node with errant transactions is rebuilt automatically; they are saved first */
    uint64_t switchover_timeout_us, pause_length_us; /* of requests that name none */
};

/* Where the primary's log ended, and when, as this node heard it (available.c). Kept over terms. */
#define POLICY_MARKS 8
struct policy_marks {
    uint64_t epoch; /* of the primary */
    unsigned count;
    struct {
        uint64_t at_us;
        struct position end;
    } list[POLICY_MARKS]; /* the newest last */
    uint64_t last_us;
    struct position last; /* the very newest */
};

struct policy_input {
    uint64_t now_us;
    struct policy_settings settings; /* in force: the file's, and over them the replicated ones */
    const struct raft_status *raft;
    const struct cluster_state *state; /* all that is committed is applied to it */
    unsigned node_count;
    const struct policy_node *nodes;
    const struct policy_node *self;
    const struct policy_marks *marks; /* of this node's tracker; NULL: none */
    const Mha__DbObservation *db;     /* own; NULL: the worker has not said anything yet */
    const Mha__VipState *vip;         /* own; NULL: vipd is not connected */
    uint64_t vip_released_epoch; /* vipd has confirmed: neither address nor lease of this epoch or lower */
    uint64_t vip_until_us;       /* no lease that was ever given to vipd ends later */
    bool db_busy;                /* an operation on the database is under way */
    /* The current worker completed its last operation, so its server runs no statement of an earlier or
     * abandoned one: what is observed there stays until the agent changes it.
     */
    bool db_settled;
    enum db_op failed_op; /* the last operation of this term failed, with nothing done since */
    uint64_t failed_us;
    const char *failed_error;
    bool rebuilding; /* a rebuild of the own database runs: nothing else is done to it, and no worker sees it
                      */
    bool rebuild_unfinished; /* a rebuild did not finish: the database is neither probed nor started */
    uint64_t rebuild_id; /* of the one that runs or ran last in this agent (cluster_exclusion.id); 0: none */
    uint64_t rebuild_failed_us; /* when the last one ended without success; 0: it did not */
    unsigned rebuild_failures;  /* so many in a row */
    uint64_t rebuild_done_us;   /* when the last one that ended well did so; 0: none has in this agent */
    uint64_t rebuild_took_us;   /* from its beginning */
    bool server_busy;           /* a start command runs, or ran less than a second ago */
    bool proposal_pending;      /* a proposal of this term is neither applied nor lost */
    const char *cannot_apply;   /* why nothing that is committed is applied here any more; NULL: all is */
    bool stopping;              /* the agent is stopping: give up what it holds, hand over, start nothing */
    const char *archived, *archive_error; /* BackupState's position and error on this host; NULL: none */
    const Mha__JobsSummary *jobs;         /* of this host's queue; only for the status, otherwise NULL */
    const struct far_lag *far_lag;        /* likewise */
};

/* What the leader changes about the commit rule with the database's help. */
enum rule_change {
    RULE_CHANGE_NONE,
    RULE_CHANGE_FIRST, /* the first other member, and k from 0 to 1 */
    RULE_CHANGE_RAISE, /* k by one */
    RULE_CHANGE_DROP,  /* one member */
};

struct policy_near {
    uint64_t id;
    uint64_t near_us; /* the last time that it held what was the end of the log a moment before; 0: never */
    uint64_t applied_us; /* the last time that it had applied it */
    uint64_t since_us;   /* it receives, without a break */
};

/* Why a database must be rebuilt. */
enum policy_need {
    NEED_NONE,
    NEED_DIVERGED,   /* it holds transactions that the primary lacks, or databases that are not wanted */
    NEED_PURGED,     /* it cannot receive any more: its source has not got any more what it lacks, say */
    NEED_UNFINISHED, /* its last rebuild did not finish */
    NEED_OTHER_GTID_RESET, /* its GTIDs, or the primary's, were reset by hand */
    NEED_LOST_LOG,         /* its server cannot start without the binary log that it lost */
    NEED_ABANDONED,        /* its data is from before a restore, or from one that was given up */
};

struct policy_ailing {
    uint64_t id;
    enum policy_need need;
    uint64_t since_us;
};

struct policy_member {
    uint64_t id;
    uint64_t joined_us;        /* it came in under this leader: it may have to change over yet; 0: no */
    uint64_t free_us;          /* then, or once it had applied the backlog that kept it from changing over */
    uint64_t behind_since_us;  /* this leader has not yet seen it near as a member; 0: it has */
    uint64_t trouble_since_us; /* 0: none */
    uint64_t due_us;           /* in trouble until then, it is to be dropped */
    const char *trouble;       /* static text */
    uint64_t lacks_since_us; /* it lacks what was the end of the log, and receives nothing; 0: it does not */
    uint64_t received_log;   /* as it said then */
    bool stalled;            /* for too long: until it holds that */
};

/* When a primary served last (service.c), by this host's clock; 0: not known. */
struct policy_service {
    uint64_t until_us;
    uint64_t epoch;       /* of the last own service */
    uint64_t before_us;   /* until_us as it was when that began */
    bool elsewhere;       /* another node serves, and says so itself */
    bool here;            /* the own server served at the last turn */
    uint64_t answered_us; /* ... as this observation of it showed */
    uint64_t quorum_us;   /* as a leader: when the newest round was sent that a quorum answered */
};

/* The leader's memory of the restore under way (restore.c); 0: not yet. */
struct policy_restore {
    uint64_t id;
    bool stopped;
    uint64_t since_us;   /* it has got no further */
    uint64_t closing_us; /* the order to stop writes */
    uint64_t closed_us;  /* its end */
    uint64_t probed_us;  /* the first observation after that */
    uint64_t mark_us;
    struct position mark; /* the end of the log then, which the archive must reach */
};

/* Since when the own Galera server has been in each state (agent/galera/server.c); 0: it is not. */
struct policy_galera {
    uint64_t waiting_us; /* for an order to start */
    uint64_t hung_us;
    uint64_t outside_us;               /* of a Primary component that it could be expected to rejoin */
    uint64_t stranded_us;              /* outside, with none left to join */
    uint64_t bootstrap_us;             /* chosen for one */
    uint64_t gathered_us;              /* outside, together with all other servers of the last view */
    uint64_t launched_us;              /* its launcher was started, and has not been seen yet */
    uint64_t stuck_us, stuck_seqno;    /* it has joined, and applies nothing */
    uint64_t queued_us, queued_behind; /* so many others are to join first */
    uint64_t alone_us, alone_seqno;    /* it waits for garbd; the seqno of the leader's view, plus 1 */
    uint64_t rebuild_id;               /* the exclusion for which it was last started without its position */
    uint64_t evicted_seqno;            /* the view that `evicted` refers to */
    unsigned evicted;                  /* bit mask of the members that it was told to evict */
    uint64_t shared_stall_us;          /* the last time that it was spared since another one stalled too */
    uint64_t taken_out_us;             /* the last time that it was stopped for holding up the others */
    uint64_t back_us;                  /* in the component again since then */
    unsigned taken_out;                /* so many times, with no long calm in between */
    const char *taken_out_for;         /* static text */
};

/* Since when. Derived by policy_track; may be zeroed at any time. */
struct policy_tracker {
    /* The own database was open: the observation that first showed it closed after that. UINT64_MAX: it is
     * open still. 0: it was not, or has died since. Over terms. */
    uint64_t fenced_us;
    struct policy_marks marks;
    struct policy_service service; /* over terms */
    struct policy_galera galera;   /* over terms */
    uint64_t started_us; /* the own server was being started then, and has not answered since; 0: it has. Over
                            terms */
    /* Consecutive starts of the own server with no answer from it. Kept across terms. */
    unsigned starts_to_follow;
    /* The own server is down, and the leader cannot be promoted: it starts in place then; 0: not so. */
    uint64_t needed_from_us;
    /* This node's receiver has given up, and is restarted at this time; 0: it has not. Kept across terms. */
    uint64_t follow_again_us;
    uint64_t follow_pause_us; /* before the next time */
    uint64_t other_since_us;  /* the own server seems to have another history; 0: it does not. Over terms */
    struct position own_mark; /* what a replica held when its restarted agent first saw it */
    uint64_t own_mark_us;     /* when; 0: there is none */
    uint64_t ahead_since_us;  /* it is ahead of the primary's report, in this term; 0: it is not */
    /* Own rebuilds that ended well, with no use of them seen since: neither was this node in the sync set,
     * nor did it replicate for a while. Over terms */
    unsigned rebuilds_in_vain;
    uint64_t rebuild_seen_us;                     /* the end of the last one that is counted */
    uint64_t restored_id;                         /* the last restore that is counted */
    uint64_t follows_since_us;                    /* it replicates well, without a break */
    uint64_t term;                                /* all below is of this term */
    struct policy_member nodes[POLICY_NODES_MAX]; /* members of the sync set, without this one */
    unsigned node_count;
    bool members_known; /* the above was filled before, in this term */

    /* A node that was dropped from the sync set for trouble rejoins after a growing trouble-free period. */
    struct policy_calm {
        uint64_t id;
        unsigned drops;
        uint64_t dropped_us;
    } calm[POLICY_NODES_MAX];

    uint64_t near_mark_us; /* 0: none */
    struct position near_mark;
    struct policy_near near[POLICY_NODES_MAX]; /* replicas that may join, or be counted on for a larger k */
    unsigned near_count;

    /* the change of the rule that is under way */
    enum rule_change change;
    uint64_t change_node;     /* the node that joins or leaves; 0 for raising k */
    uint64_t change_version;  /* of the sync set that it is made of */
    uint64_t change_since_us; /* when it began */
    uint64_t change_start;    /* of the joining node: the database start that the end of the log refers to */
    uint64_t strained_us;     /* since when commits wait for more than is committed; 0: they do not */
    uint64_t in_force_us;     /* the observation that first showed the rule as the change needs it; 0: none */
    uint64_t end_us;          /* 0: none */
    struct position end;      /* the end of the log at end_us, later than in_force_us */
    uint64_t raise_again_us;  /* after a failed try: not before this */
    uint64_t failed_node;     /* the node that failed to join: others go first */
    uint64_t locked_out_us;   /* when the server let no replica connect, last; 0: never */
    struct backoff raising;   /* with a stronger rule that is not confirmed in time */
    uint64_t foreign_acks_since_us; /* more replicas acknowledge to it than may; 0: they do not */

    bool breached;              /* the open server was seen under a weaker rule, and k is not 0 yet */
    uint64_t unacknowledged_us; /* DbObservation's, as far as it has been dealt with */
    bool commits_stuck;         /* for so long that the server is given up */
    uint64_t progress;          /* how far the members have received, as one number ... */
    uint64_t progress_us;       /* ... and when that last changed */

    struct policy_ailing ailing[POLICY_NODES_MAX]; /* as the nodes of the input */
    uint64_t drained_since_us;                     /* a node is drained */

    uint64_t switchover_since_us;   /* a switchover is under way */
    uint64_t applied_mark_us;       /* the end of the log at this time ... */
    struct position applied_mark;   /* ... which the target must have applied a moment later */
    bool target_is_near;            /* it had: writes may be stopped */
    uint64_t disk_trouble_since_us; /* the own disk is full, or takes no writes */
    uint64_t closed_since_us;       /* a switchover stopped the writes */
    uint64_t closed_us;             /* the observation that first showed the own database closed; 0: open */
    /* The own database was open in this term: the observation that first showed it closed after that,
     * UINT64_MAX: it is open still. 0: it never was. */
    uint64_t shut_us;
    uint64_t vip_trouble_since_us;   /* the address should be here and is not */
    uint64_t lease_ended_since_us;   /* raft's lease of this term was ended */
    uint64_t hand_over_since_us;     /* the own database is lost, and another node may be promoted */
    uint64_t down_since_us;          /* the own database is down */
    uint64_t force_useless_since_us; /* the target of a forced failover is not usable */
    uint64_t unseen_since_us;        /* the own database cannot be observed */
    uint64_t opening_fails_since_us; /* operations that lead to the opening fail; until it is open */
    uint64_t opening_failed_us;      /* the last of them */
    bool opens;                      /* the operation under way is the opening */
    uint64_t written_told_us;        /* how far the primary has written */
    uint64_t level_since_us;         /* every data member understands a newer level */

    struct policy_restore restore;

    /* phases of the present promotion */
    uint64_t frozen_us, drained_us, open_us, announced_us; /* when first seen; 0: not yet */
};

struct policy_output {
    struct db_order order; /* for the own database; DB_OP_NONE: nothing */
    bool db_watch;         /* probe at a fast pace: a step waits for it */

    uint64_t lease_epoch; /* not 0: give raft's lease of this epoch to the database; 0: it has none */
    bool vip_hold;        /* and to vipd; false: release */
    bool vip_leave;       /* neither: it keeps the lease that it has, to that one's own end */

    enum policy_server_op server_op;
    uint64_t rebuild_from;    /* rebuild this node's database from that node; 0: no */
    uint64_t rebuild_id;      /* for which cluster_exclusion */
    uint32_t rebuild_rate_mb; /* MB a second at most; 0: as configured */
    bool rebuild_unsaved;     /* if its errant transactions cannot be determined, none are needed */
    bool rebuild_abandoned;   /* NEED_ABANDONED: nothing is saved */
    bool rebuild_cancel;      /* the one that runs */
    bool rebuilt;             /* the server has fetched a copy by itself, in place of what a restore left */
    uint64_t aside_over; /* for the report: of this cluster_exclusion nothing is under way here; 0: none */

    bool propose;
    struct cluster_command command;

    bool end_lease;
    bool released;
    bool renew_term;
    uint64_t transfer_to;

    uint64_t campaign_delay_us;
    bool promotable;
    bool stays_out;                     /* see NodeReport */
    char waiting_for[POLICY_WHY_BYTES]; /* why this node does not do more; "" */
    uint64_t again_us;                  /* decide again at this time at the latest */
};

void policy_track(struct policy_tracker *tracker, const struct policy_input *input);
/* For NodeReport.unserved_us; `db` is the own observation, or NULL. */
uint64_t policy_unserved_us(const struct policy_tracker *tracker, const Mha__DbObservation *db,
                            uint64_t now_us);
/* `tracker` is updated too where a decision itself starts a period (raising). */
void policy_decide(struct policy_tracker *tracker, const struct policy_input *input,
                   struct policy_output *output);

/* ---- operators' requests, checked on the leader ---- */

/* Fills `command` or `error` (what, why, remedy). `to` 0: the best candidate. */
bool policy_request_switchover(const struct policy_input *input, uint64_t to, uint64_t timeout_us,
                               struct cluster_command *command, char *error, size_t error_size);
bool policy_request_failover(const struct policy_input *input, uint64_t to, bool old_primary_is_off,
                             struct cluster_command *command, char *error, size_t error_size);
bool policy_request_pause(const struct policy_input *input, uint64_t length_us,
                          struct cluster_command *command, char *error, size_t error_size);
bool policy_request_resume(const struct policy_input *input, struct cluster_command *command, char *error,
                           size_t error_size);

/* The first start where it does not happen by itself. The outcome comes with the promotion, with
 * `discard_others` once all others follow. */
bool policy_request_init(const struct policy_input *input, uint64_t node, bool discard_others,
                         struct cluster_command *command, char *error, size_t error_size);
/* What a failover to `to` would lose, in lines for a person, from the last reports of the old primary and of
 * the sync set's members. Any node may be asked; the leader has heard most. */
void policy_explain_force(const struct policy_input *input, uint64_t to, char *text, size_t size);

/* `donor` 0: a replica when there is one, else the primary. A member of the sync set is dropped from it
 * first. Committed is not done: the outcome is that of any request (cluster_state.last_request_id), and until
 * then the node stands in cluster_state.exclusions. */
bool policy_request_rebuild(const struct policy_input *input, uint64_t node, uint64_t donor, uint32_t rate_mb,
                            struct cluster_command *command, char *error, size_t error_size);
/* Lets that command also replace data that the rebuild cannot save. */
bool policy_allow_discarding(const struct policy_input *input, struct cluster_command *rebuild, char *error,
                             size_t error_size);
/* Cancels a rebuild or a drain. */
bool policy_request_cancel(const struct policy_input *input, uint64_t node, struct cluster_command *command,
                           char *error, size_t error_size);
/* Takes a node out of the sync set and ends its acknowledgements, so that it may leave the group; its server
 * goes on. For a node that policy_may_leave refuses now; once that agrees, the change of membership follows,
 * and the drain ends with it (or automatically some minutes later). */
bool policy_request_drain(const struct policy_input *input, uint64_t node, struct cluster_command *command,
                          char *error, size_t error_size);

/* A drain without a time limit, for work on that host: it lasts until `over`. */
bool policy_request_maintenance(const struct policy_input *input, uint64_t node, bool over,
                                struct cluster_command *command, char *error, size_t error_size);

/* The id of the maintenance during which that node's server is neither started nor killed for hanging; 0:
 * none. It applies once the node has left the sync set: until then a failover may need its server. */
uint64_t policy_maintenance(const struct cluster_state *state, uint64_t node);
/* Whether the maintenance of `node` has begun, as far as its agent can confirm that. If so, `text` tells the
 * operator what to expect. Any node may be asked. */
bool policy_maintenance_has_begun(const struct policy_input *input, uint64_t node, char *text, size_t size);
/* This feature level is not in force yet, but should be within LEVEL_CALM_US. Any node may be asked. */
bool policy_level_is_due(const struct policy_input *input, unsigned level);

/* A change of the replicated settings; `file` are this node's own, which count where one is unset. One that
 * gives up the promise of durability = "quorum", here or by another node's file, needs `accept_data_loss`. */
bool policy_request_settings(const struct policy_input *input, const struct policy_settings *file,
                             const struct dynamic_change *change, bool accept_data_loss,
                             struct cluster_command *command, char *error, size_t error_size);

/* May this node leave the group now? Asked of the leader, before the change of membership is proposed. A node
 * leaves the sync set before it leaves the group: one that is in it, or is the primary, is refused with what
 * to do first (policy_request_drain). true for one that the group does not know: there is nothing to keep. */
bool policy_may_leave(const struct policy_input *input, uint64_t node, char *error, size_t error_size);
/* Like policy_may_leave, where a new identity takes its place. The last primary may be replaced once it is
 * gone: its agent's memory is lost, but its server may be the only one that has everything, and be opened by
 * a forced failover. */
bool policy_may_be_replaced(const struct policy_input *input, uint64_t node, char *error, size_t error_size);

/* Why the own database is to be rebuilt, in a few words. */
void policy_rebuild_reason(const struct policy_input *input, char *text, size_t size);

/* Another node could take over at once. */
bool policy_has_successor(const struct policy_input *input);

/* ---- for status ---- */

/* While an upgrade is not complete: which members keep the feature level down; else "". */
void policy_explain_level(const struct policy_input *input, char *text, size_t size);

const struct policy_node *policy_find_node(const struct policy_input *input, uint64_t id);       /* or NULL */
const struct policy_node *policy_find_named(const struct policy_input *input, const char *name); /* or NULL */
const char *policy_node_role(const struct policy_input *input, const struct policy_node *node);
/* As far as its agent and its server tell; verdict.h adds the other causes. */
struct node_health policy_node_health(const struct policy_input *input, const struct policy_node *node);
bool policy_node_reachable(const struct policy_input *input, const struct policy_node *node);
/* The GTIDs of its server, or of the primary's, were reset by hand, and it has not been copied since: the
 * same GTIDs name different transactions on the two. The primary's last report counts, however old. Also
 * false where either is not known. */
bool policy_gtid_resets_differ(const struct policy_input *input, const Mha__DbObservation *db);
/* The same, unless that server is empty, and only waits for its first copy. */
bool policy_cannot_follow_numbers(const struct policy_input *input, const Mha__DbObservation *db);
/* What is, in a sentence. What would be after one more failure: verdict.h. */
void policy_summary(const struct policy_input *input, char *text, size_t size);

#endif
