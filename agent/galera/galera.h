/* galera.h - the policy for Galera (docs/design.md, section 14): pure, and reconciling by level like that of
 * agent/cluster, whose input, output and tracker it shares. Others reach it through agent/cluster/mode.h.
 *
 * Each file uses only those above it:
 *   nodes.c       what a node's report means, and who may be the writer
 *   view.c        Primary views, and recording them
 *   copy.c        whole copies: who needs one, and whose data one may replace
 *   choice.c      the bootstrap rule: who must be heard, and who is chosen
 *   bootstrap.c   the leader, when there is no Primary component
 *   take_out.c    members that hold up the others: evicting the dead, and killing one that applies nothing
 *   server.c      every node's own server: start, join, stop
 *   switchover.c  a planned change of writer
 *   writer.c      the leader, when there is a Primary component
 *   requests.c    a forced failover, and the first start by hand
 *   summary.c     sentences for the operator
 *   galera.c      the decision */
#ifndef MHA_AGENT_GALERA_H
#define MHA_AGENT_GALERA_H

#include "agent/cluster/doubt.h"
#include "agent/cluster/node_set.h"
#include "agent/cluster/policy_internal.h"
#include "agent/cluster/sites.h"
#include "common/status/galera.h"

#define GALERA_APPLIES_NOTHING "it applies nothing"

/* ---- nodes.c ---- */

/* As last reported within E; NULL: not known. `node` may be NULL, here and in the next three. */
const Mha__GaleraState *galera_state(const struct policy_input *input, const struct policy_node *node);
/* Its state, if its launcher waits, as reported in this term; else NULL. */
const Mha__GaleraState *galera_waiting(const struct policy_input *input, const struct policy_node *node);
/* NULL: none is heard, or what it has committed is not all known here. */
const struct policy_node *galera_leader(const struct policy_input *input);
bool galera_member_is(const Mha__GaleraMember *member, const struct policy_node *node);
/* `view` may be NULL. */
bool galera_view_has(const Mha__GaleraView *view, const struct policy_node *node);
/* Its server is, or was last, in a Primary component beside the cluster's. */
bool galera_has_split(const struct policy_input *input, const struct policy_node *node);
/* Of a node that has split off: there. */
bool galera_may_have_written(const Mha__GaleraState *state);
/* Its server is in the cluster's Primary component. */
bool galera_in_component(const struct policy_input *input, const struct policy_node *node);
/* ... and serves queries, if only as a donor. */
bool galera_is_synced(const struct policy_input *input, const struct policy_node *node);
bool galera_has_component(const struct policy_input *input);
/* Its flow control has stopped all writes for seconds, and it gets nowhere. */
bool galera_holds_up(const struct policy_input *input, const struct policy_node *node);
/* A process of its server is there. */
bool galera_runs(const Mha__GaleraState *state);
const struct galera_fork *galera_fork_of(const struct policy_input *input, const struct policy_node *node);
/* NULL: none is wanted. */
const struct cluster_exclusion *galera_rebuild_of(const struct policy_input *input,
                                                  const struct policy_node *node);

/* What the files of a waiting node are to the cluster. */
enum galera_data {
    GALERA_DATA_OURS, /* a beginning of its history */
    GALERA_DATA_NONE,
    GALERA_DATA_UNREADABLE,
    GALERA_DATA_FOREIGN,   /* of another history, or of none */
    GALERA_DATA_ABANDONED, /* from before a restore, or from one that was given up */
    GALERA_DATA_DIVERGED,  /* beyond its fork */
    GALERA_DATA_SPLIT,     /* see galera_has_split */
    GALERA_DATA_INCONSISTENT,
    GALERA_DATA_IN_DOUBT, /* it may have acknowledged writes that no other node has */
};
enum galera_data galera_data_of(const struct policy_input *input, const struct policy_node *node);
const char *galera_data_words(enum galera_data data);

/* A synced node has what the log and the keeper know of: its component was not bootstrapped by hand from old data. */
bool galera_is_current(const struct policy_input *input, const struct policy_node *node, char *why,
                       size_t size);
/* Whatever its server does: it could lead, and the operator has not kept it from being the writer. */
policy_promotion_rule galera_may_be_forced;
/* ... and its data is not in doubt. */
policy_promotion_rule galera_is_eligible;
policy_promotion_rule galera_promotable;
/* Larger for a better writer. Of equal priorities, that in the last writer's site is the better. */
unsigned galera_rank(const struct policy_input *input, const struct policy_node *node);
/* The other node of the highest rank that `rule` allows; NULL: none. */
const struct policy_node *galera_best_other(const struct policy_input *input, policy_promotion_rule *rule);
/* The gmcast.segment of the own server; 0: this node has no site. */
unsigned galera_segment(const struct policy_input *input);
bool galera_can_lead(const struct policy_input *input, const struct policy_node *node);
/* Passes on a leadership under which nothing was opened. */
void galera_yield(const struct policy_input *input, struct policy_output *output,
                  const struct policy_node *to);

/* ---- view.c ---- */

/* It is in the leader's view, though it does not say so itself: during an IST a server shows the old views that it
 * replays, and so is not Primary. */
bool galera_is_replaying(const struct policy_input *input, const struct policy_node *node);
/* The view that the node saw last, if that is the recorded one or a later one; else NULL. */
const Mha__GaleraView *galera_recent_view(const struct policy_input *input, const struct policy_node *node);
/* Servers without an agent in the newest view that is known. */
unsigned galera_unmanaged(const struct policy_input *input);
void galera_propose(const struct policy_input *input, struct policy_output *output,
                    const struct galera_record *record);
/* On a leader whose server is synced and current. true: the record is not up to date yet. */
bool galera_record_view(const struct policy_input *input, struct policy_output *output);
/* On any leader. A node that has split off gets a fork at 0, since only a running one can be told by its view. */
void galera_record_splits(const struct policy_input *input, struct policy_output *output);
/* On any leader, before it ends a rebuild: a fork that outlived that would cost another copy. */
void galera_end_rebuilt_forks(const struct policy_input *input, struct policy_output *output);

/* ---- copy.c: `node` and `joiner` are waiting, except in the first two ---- */

bool galera_can_donate(const struct policy_input *input, const struct policy_node *node);
/* It is in this node's site, by what both tell: a node that has just joined may have no committed site yet. */
bool galera_is_nearby(const struct policy_input *input, const struct policy_node *node);
bool galera_has_donor(const struct policy_input *input);
/* That donor can send it all that it lacks incrementally, as far as is known. */
bool galera_can_catch_up(const struct policy_input *input, const struct policy_node *joiner,
                         const struct policy_node *donor);
/* Why it cannot rejoin incrementally, though its data is the cluster's: static text. NULL: it may be able to. */
const char *galera_why_copy(const struct policy_input *input, const struct policy_node *node);
/* `rejoin` allows a whole copy, and nothing shows that it has rows which no other node has. */
bool galera_may_overwrite(const struct policy_input *input, const struct policy_node *node);
/* Its data is not the cluster's, and is to be replaced without an operator's word. */
bool galera_is_rebuilt_unasked(const struct policy_input *input, const struct policy_node *node);
/* It was to be rebuilt for being empty, and now waits with data that is not replaced unasked: its disk is back. */
bool galera_rebuild_is_outdated(const struct policy_input *input, const struct policy_node *node);
void galera_end_outdated_rebuilds(const struct policy_input *input,
                                  struct policy_output *output); /* on any leader */

enum galera_join {
    GALERA_JOIN_NONE,        /* it stays stopped until a rebuild is ordered */
    GALERA_JOIN_INCREMENTAL, /* or not at all */
    GALERA_JOIN_EITHER_WAY,  /* Galera may fall back on a whole copy */
    GALERA_JOIN_AFRESH,
};
enum galera_join galera_join_of(const struct policy_input *input, const struct policy_node *node);

/* ---- choice.c ---- */

bool galera_must_be_heard(const struct policy_input *input, const struct policy_node *node);
/* The node to bootstrap from without an operator's word; NULL: none, and `why` says what is missing. */
const struct policy_node *galera_choose(const struct policy_input *input, char *why, size_t size);

/* ---- bootstrap.c ---- */

/* This leader has committed its own bootstrap, and recorded no view since. */
bool galera_bootstraps_here(const struct policy_input *input);
void galera_bootstrap(const struct policy_input *input, struct policy_output *output);

/* ---- take_out.c ---- */

/* On every node, after all else that may need its server. */
void galera_evict_dead(struct policy_galera *since, const struct policy_input *input,
                       struct policy_output *output);
/* The own server holds up the others, which have all the data and a majority without it. */
bool galera_is_in_the_way(const struct policy_input *input);
void galera_track_shared_stall(struct policy_galera *since, const struct policy_input *input);
/* It is in the way, and that majority has not just come out of the same stall. */
bool galera_must_make_way(const struct policy_galera *since, const struct policy_input *input);
/* It is being stopped for holding them up; `reason` is static text. */
void galera_note_taken_out(struct policy_galera *since, const struct policy_input *input, const char *reason);
void galera_track_return(struct policy_galera *since, const struct policy_input *input);
/* true: it may not join yet, and `output` says so. The pause grows each time; a maintenance or a rebuild ends it. */
bool galera_stays_out(const struct policy_galera *since, const struct policy_input *input,
                      struct policy_output *output);

/* ---- server.c ---- */

void galera_track_server(struct policy_galera *since, const struct policy_input *input);
/* The own server has hung for so long that it is to be killed. */
bool galera_hang_is_due(const struct policy_galera *since, const struct policy_input *input);
/* On every node that has no lease for its server. */
void galera_keep_server(struct policy_galera *since, const struct policy_input *input,
                        struct policy_output *output);

/* ---- switchover.c ---- */

/* true: one is under way, and `output` has its next step. */
bool galera_switch_over(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output);
bool galera_request_switchover(const struct policy_input *input, uint64_t to, uint64_t timeout_us,
                               struct cluster_command *command, char *error, size_t size);

/* ---- writer.c ---- */

void galera_take_over(const struct policy_input *input, struct policy_output *output);
void galera_serve(struct policy_tracker *tracker, const struct policy_input *input,
                  struct policy_output *output);

/* ---- requests.c ---- */

/* true: a forced failover is needless or hopeless, and its end is proposed. */
bool galera_end_force(struct policy_tracker *tracker, const struct policy_input *input,
                      struct policy_output *output);
bool galera_request_failover(const struct policy_input *input, uint64_t to, bool old_primary_is_off,
                             struct cluster_command *command, char *error, size_t size);
bool galera_request_init(const struct policy_input *input, uint64_t node, bool discard_others,
                         struct cluster_command *command, char *error, size_t size);
void galera_explain_force(const struct policy_input *input, uint64_t to, char *text, size_t size);

/* ---- summary.c ---- */

void galera_summary(const struct policy_input *input, char *text, size_t size);
struct node_health galera_health(const struct policy_input *input, const struct policy_node *node);
const char *galera_stops_without(const struct policy_input *input, node_set lost);
const char *galera_stalls_without(const struct policy_input *input, node_set lost);
const char *galera_rebuild_costs(const struct policy_input *input, uint64_t node);

#endif
