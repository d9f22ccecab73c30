/* policy_internal.h - what the files of the policy share. */
#ifndef MHA_CLUSTER_POLICY_INTERNAL_H
#define MHA_CLUSTER_POLICY_INTERNAL_H

#include "agent/cluster/policy.h"
#include "agent/cluster/priority.h"
#include "agent/cluster/sites.h"

/* A replica that had, a moment ago, what was then the end of the log may be counted on; and so long it may.
 */
#define POLICY_NEAR_US 1000000u
/* A node that has just joined stands by until the primary's server lets it acknowledge, then reconnects with
 * its own account. */
#define POLICY_CHANGE_OVER_US 2000000u
/* MariaDB applies its backlog before that, unless it fetches it again (follow.c). It has so long, while no
 * commit waits for it. */
#define POLICY_BACKLOG_US 60000000u

/* How often a primary that waits for no replica reports how far it has written. */
#define POLICY_WRITTEN_US 10000000u

/* A primary whose commits have waited for so long, with none acknowledged, is given up. */
#define POLICY_COMMITS_STUCK_US 20000000u

/* A failed operation on the database is tried again after this. */
#define POLICY_RETRY_US 200000u

/* ---- output.c: what is to be done, and why it is not ---- */

void policy_set_reason(struct policy_output *output, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void policy_wake_at(struct policy_output *output, uint64_t at_us);
/* Emits an operation on the database unless one runs, or the same one failed a moment ago. */
void policy_db_op(const struct policy_input *input, struct policy_output *output, enum db_op op);
/* Stop receiving what earlier terms' primaries send; true: done in this term. */
bool policy_freeze(const struct policy_input *input, struct policy_output *output);
/* false, and why: `missing` is what this node may lack and the primary has. The command to accept the loss is
 * shown only while the primary does not serve. */
bool policy_refuse_to_lose(const struct policy_input *input, const struct policy_node *node, char *why,
                           size_t why_size, const char *missing);

/* ---- track.c: since when ---- */

/* Dropped for its trouble more than once: it is not taken in before this; 0: at any time. */
uint64_t policy_calm_until_us(const struct policy_tracker *tracker, uint64_t id);

/* ---- predicates.c: what is ---- */

const char *policy_node_name(const struct policy_input *input, uint64_t id);
unsigned policy_data_nodes(const struct policy_input *input); /* that vote */
unsigned policy_databases(const struct policy_input *input);  /* without a vote, too: they follow like any */
/* What kind of server it is, as far as the policy must know: nobody else asks settings.kind for more than
 * words. */
bool policy_rule_names(const struct policy_input *input);         /* the commit rule lists replicas by name */
bool policy_one_replica_counts(const struct policy_input *input); /* no commit waits for more than one */
/* The database is down because a switchover has stopped the writes here: this server closes by its end. */
bool policy_stopped_to_close(const struct policy_tracker *tracker, const struct policy_input *input);
/* The most acknowledgements that this cluster's commits should wait for. */
unsigned policy_max_acks(const struct policy_input *input);
/* Its agent is being stopped, or has ended in order a moment ago: it takes nothing over until it is back. */
bool policy_is_leaving(const struct policy_node *node);
/* It cannot apply what is committed: it takes nothing over either, and follows nobody. */
bool policy_is_too_old(const struct policy_node *node);
/* The database of a node as last reported within E, or NULL. */
const Mha__DbObservation *policy_fresh_db(const struct policy_input *input, const struct policy_node *node);
/* Its fresh observation, if it is up and its receiver was seen stopped in this term. `node` may be NULL. */
const Mha__DbObservation *policy_frozen_db(const struct policy_input *input, const struct policy_node *node);
/* Its fresh observation, if it is a replica that follows this epoch's primary, and acknowledges or stands by:
 * a standby changes over by itself once the primary lets it. */
const Mha__DbObservation *policy_eligible_replica(const struct policy_input *input,
                                                  const struct policy_node *node);
/* It does so already. */
bool policy_acknowledges(const struct policy_input *input, const struct policy_node *node);
/* The server reports whose acknowledgements count there, and each node has its own account for them. */
bool policy_distinguishes_nodes(const struct policy_input *input, const Mha__DbObservation *db);
bool policy_counts_there(const Mha__DbObservation *db, const char *name); /* its acknowledgements */
/* So many replicas of the cluster may be acknowledging to the own server; more: one is none of the cluster's.
 */
unsigned policy_acknowledgers_max(const struct policy_input *input);
/* After its next start the own server still has all that it acknowledged, as the primary or as a replica. */
bool policy_start_loses_nothing(const struct policy_input *input);
/* It hangs, but was started a while ago and has not responded yet: recovery may be slow, and a kill would
 * only restart it. */
bool policy_is_starting(const struct policy_tracker *tracker, const struct policy_input *input);
/* What it reports as received survives a power cut. Where k acknowledgements are counted, a standby syncs
 * lazily and a power cut may lose that, yet after the restart its server still reports it as durable. (Where
 * one replica counts, a restarted one never counts by what it received.) */
bool policy_holds_durably(const struct policy_input *input, const Mha__DbObservation *db);
/* It holds all that this node holds, and more. */
bool policy_is_ahead(const struct policy_input *input, const struct policy_node *node);
/* Its GTIDs are those of other transactions: it holds the place of an epoch's record, and has not got that
 * record. A rebuilt or restored server reuses its old GTIDs, so a node that has the old transactions
 * would seem to have the new ones. NULL: it does not. */
const struct cluster_change *policy_other_history(const struct policy_input *input,
                                                  const Mha__DbObservation *db);
/* NULL: nothing was heard of it yet. */
const Mha__DbObservation *policy_last_of_primary(const struct policy_input *input);
/* As policy_gtid_resets_differ, of any two. */
bool policy_is_other_history(const Mha__DbObservation *one, const Mha__DbObservation *other);
/* `db` has all that `of` has logged or received. */
bool policy_has_all_of(const Mha__DbObservation *db, const Mha__DbObservation *of, const char *position);
/* MariaDB: of one of `gtids`, `position` has reached the number but lacks the transaction. */
bool policy_has_other_of_number(const char *position, const char *gtids);
/* The primary has given a number of db->own_passed to another transaction. `db` may be NULL. */
bool policy_has_skipped(const struct policy_input *input, const Mha__DbObservation *db);
/* Two positions in text; an unreadable one is contained by nothing and contains nothing. */
bool policy_holds(const char *position, const char *part);
/* This node is the committed primary of this very term. */
bool policy_serving_here(const struct policy_input *input);
/* It is frozen, and expects to apply for longer than a server takes to restart. */
bool policy_has_long_backlog(const struct policy_input *input, const struct policy_node *node);
/* What it has received waits until its applier is repaired. NULL: not known, so no. */
bool policy_cannot_apply(const Mha__DbObservation *db);
/* It is frozen, and its applier has ended before the end of what was received. */
bool policy_stopped_short(const struct policy_input *input, const Mha__DbObservation *db);
/* Its source's log does not continue from its position. A restarted receiver appears to receive for a moment,
 * until the source refuses it; this stays true meanwhile. */
bool policy_cannot_go_on(const Mha__DbObservation *db);
bool policy_dead(const Mha__DbObservation *db); /* its process is known to be gone */
/* Its files are sound, and it waits for the order to start. */
bool policy_awaits_start(const Mha__DbObservation *db);
/* The own server, which is dead, can be started now. */
bool policy_can_start(const struct policy_input *input);
/* A pause is in force, and this node holds it. */
bool policy_paused_here(const struct policy_input *input);
/* In a pause the database stayed open while its agent was away: it is taken over as it is. */
bool policy_adopts_open_database(const struct policy_input *input);
/* It lets our account in no more, and nothing shows that it is closed. */
bool policy_may_be_open_unseen(const Mha__DbObservation *db);
bool policy_closed(const Mha__DbObservation *db); /* dead, or read-only without clients' sessions */

/* Having restarted a moment ago it neither votes nor campaigns before this; 0: it may. */
uint64_t policy_held_until_us(const struct policy_input *input, const struct policy_node *node);
bool policy_majority_votes(const struct policy_input *input);
/* The database responds, or is blocked only by something that will pass: a backup's lock, too many
 * connections. */
bool policy_is_held_up(const Mha__DbObservation *db);
/* Any trouble but housekeeping, which is shown and bars a server from nothing. */
bool policy_has_trouble(const Mha__DbObservation *db);
/* Its disk is full, or takes no writes: static text; NULL: neither. */
const char *policy_disk_trouble(const Mha__DbObservation *db);

/* Its server runs on the files of the restore under way, and could take over. `node` may be NULL. */
bool policy_restore_is_ready(const struct policy_input *input, const struct policy_node *node);
/* Its files are being replaced by a restore, are about to be, or have been and await their promotion. */
bool policy_is_being_restored(const struct policy_input *input, const struct policy_node *node);
/* The number of the kept data that its server has from an undo that did not finish; 0: none. No other node has that
 * data, so this one is not rebuilt. */
uint64_t policy_kept_in_place(const struct policy_node *node);
/* Why a restore, past or present, keeps it from following and from being counted: static text; NULL: none does.
 */
const char *policy_restore_trouble(const struct policy_input *input, const struct policy_node *node);

/* ---- promotion.c ---- */

/* `node` has left the sync set for maintenance, a drain or a rebuild; if so, `why` gets a sentence. */
bool policy_kept_out(const struct policy_input *input, const struct policy_node *node, char *why,
                     size_t why_size);
/* May `node` be promoted, judging by its own report? `why` gets a sentence when not. */
bool policy_promotable(const struct policy_input *input, const struct policy_node *node, char *why,
                       size_t why_size);
/* The best other node to hand the leadership to; NULL: none. */
const struct policy_node *policy_best_other(const struct policy_input *input);
/* policy_best_other, if its disk has written without a stall for a while, or that is unknown. */
const struct policy_node *policy_best_writer(const struct policy_input *input);
/* This node's server hangs, and is to be killed. If all that is known is that it does not respond, its disk
 * may be stalling briefly: then only if a node with a healthy disk could take over, or after a much longer
 * time. */
bool policy_ends_hung(const struct policy_input *input);
/* This leader may promote itself now: frozen positions of enough members, none ahead. `why` when not, and in
 * `better` a member that is to lead instead, or NULL. */
bool policy_positions_heard(const struct policy_input *input, const struct policy_node **better, char *why,
                            size_t why_size);
/* A reachable node that is up and has not yet reported that it is frozen in this term, or that it is
 * promotable though ahead and outside the sync set: worth a short wait. NULL: none. */
const struct policy_node *policy_awaited(const struct policy_input *input);
/* The old primary, whose position is known, would be promoted if it led: what it lacks is others' own doing.
 */
bool policy_old_primary_suffices(const struct policy_input *input, const struct policy_node *old);
/* A replica outside the sync set that may be promoted and is ahead of this node; NULL: none. */
const struct policy_node *policy_ahead_outside(const struct policy_input *input);
/* The sync set with which this node is to be promoted. */
void policy_sync_after_promotion(const struct policy_input *input, struct sync_set *out);

/* ---- verify.c ---- */

/* The position that its promotion counted on, if its server has not applied all of that; NULL: no such thing.
 */
const char *policy_shortfall(const struct policy_node *node);
/* Its server has a shortfall, may have skipped a transaction, has a policy_restore_trouble, or is on a
 * timeline that no agent began: it may lack acknowledged writes, and its position stands for nobody. If so,
 * `why` gets what was seen. */
bool policy_is_suspect(const struct policy_input *input, const struct policy_node *node, char *why,
                       size_t why_size);

/* ---- breach.c, stuck_commits.c: on the node that serves ---- */

void policy_track_breach(struct policy_tracker *tracker, const struct policy_input *input);
/* After all else was decided: a breach goes before any other proposal, and before a handover. */
void policy_end_standing(const struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output);
bool policy_commits_are_stuck(struct policy_tracker *tracker, const struct policy_input *input);

/* ---- failback.c ---- */

/* `node` served last, cannot follow the primary, whose epoch was never opened, and holds all that may have
 * been acknowledged of what `primary`, that one's observation or NULL, shows. A promotion may rest only on an
 * observation that is frozen in this term. */
bool policy_may_fail_back(const struct policy_input *input, const struct policy_node *node,
                          const Mha__DbObservation *primary);

/* ---- commit_rule.c ---- */

/* Names of nodes; they point into the input. */
struct acknowledgers {
    unsigned count;
    const char *names[CLUSTER_SYNC_MAX];
};

/* The nodes that may acknowledge under the committed rule: the sync set's members, except those in trouble
 * while there are enough others. */
void policy_acknowledgers(const struct policy_tracker *tracker, const struct policy_input *input,
                          struct acknowledgers *out);
/* `op` is DB_OP_SET_COMMIT_RULE or DB_OP_PROMOTE. */
void policy_set_rule(const struct policy_input *input, struct policy_output *output, enum db_op op,
                     unsigned acks, const struct acknowledgers *who);
/* true: exactly the nodes in `who` may acknowledge in the server. Otherwise emits the next operation towards
 * that.
 */
bool policy_acknowledgers_are(const struct policy_input *input, struct policy_output *output,
                              const struct acknowledgers *who);
/* A session that changes accounts (CREATE USER, GRANT) waits for an acknowledgement while it locks them:
 * until that ends no other replica can be allowed to give one. The same holds if a change has just failed, as
 * under a dump's lock. */
bool policy_accounts_are_locked(const struct policy_input *input);
/* More replicas acknowledge to the server than are allowed to: one is not a cluster member, and could release
 * a waiting commit. */
bool policy_foreign_replicas_acknowledge(const struct policy_input *input, struct policy_output *output,
                                         const struct acknowledgers *who);
/* true: the server waits for `acks` acknowledgements, and with acks > 0 exactly `who` may acknowledge there.
 * Otherwise emits the next operation towards that. */
bool policy_rule_is(const struct policy_input *input, struct policy_output *output, unsigned acks,
                    const struct acknowledgers *who);
/* Begins a change, or goes on with it if it is the same. */
void policy_begin_change(struct policy_tracker *tracker, const struct policy_input *input,
                         enum rule_change change, uint64_t node);
void policy_end_change(struct policy_tracker *tracker);
/* With the rule in force as above: the end of the log of a later moment stands in tracker->end. */
bool policy_end_of_log(struct policy_tracker *tracker, const struct policy_input *input,
                       struct policy_output *output, unsigned acks, const struct acknowledgers *who);
/* Members other than this node and `without` (0: nobody) that hold it. */
unsigned policy_holders(const struct policy_tracker *tracker, const struct policy_input *input,
                        uint64_t without);
/* What another member has received in this epoch, if a promotion can count on that; else NULL. */
const char *policy_member_holds(const struct policy_input *input, const struct sync_member *member);

/* ---- sync_change.c ---- */

/* The sync set with one member more; with k = 0 that is 1 then. */
void policy_propose_join(const struct policy_input *input, struct policy_output *output,
                         const struct policy_node *node, const char *why);
/* With one member less, at the same k. */
void policy_propose_leave(const struct policy_input *input, struct policy_output *output, uint64_t node,
                          const char *why);
/* With k + 1. */
void policy_propose_raise(const struct policy_input *input, struct policy_output *output);
/* With k - 1; where that is 0 only the primary stays in the sync set. The text says why. */
void policy_propose_lower(const struct policy_input *input, struct policy_output *output, const char *format,
                          ...) __attribute__((format(printf, 3, 4)));

/* ---- demote.c ---- */

/* Has the server closed that is open here and should not be: by the whole fence, or, if it was never this
 * cluster's, only as far as it lets itself be closed. */
void policy_shut(const struct policy_input *input, struct policy_output *output, const char *reason);
/* Demotes this node, giving up the leases of this term; true once the address is gone and the database closed
 * or dead, or the leases have run out by themselves. */
bool policy_demote(const struct policy_tracker *tracker, const struct policy_input *input,
                   struct policy_output *output, const char *reason);
/* Hands the leadership over; call only once policy_demote has answered true. */
void policy_hand_over(const struct policy_input *input, struct policy_output *output, uint64_t to);
/* The database that was opened under this term is lost: another node takes over, or it starts again under a
 * new epoch. */
void policy_lose_primary(struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output, const char *reason);
/* The own server, which is dead. */
void policy_start_in_place(const struct policy_tracker *tracker, const struct policy_input *input,
                           struct policy_output *output);

/* ---- service.c ---- */

void policy_track_service(struct policy_tracker *tracker, const struct policy_input *input);
/* The phases of this term's promotion, which is announced, and for how long nobody served. */
void policy_measure_change(const struct policy_tracker *tracker, const struct policy_input *input,
                           struct cluster_command *command);
/* The requester of a change of this kind. */
const char *policy_asked_by(const struct cluster_state *state, Mha__ChangeKind kind);

/* ---- lead.c, serve.c, sync_set.c, switchover.c, requests.c, follow.c ---- */

void policy_lead(struct policy_tracker *tracker, const struct policy_input *input,
                 struct policy_output *output);
void policy_serve(struct policy_tracker *tracker, const struct policy_input *input,
                  struct policy_output *output);
void policy_keep_sync_set(struct policy_tracker *tracker, const struct policy_input *input,
                          struct policy_output *output);
/* It may join the sync set at the same k. */
bool policy_is_near(const struct policy_tracker *tracker, const struct policy_input *input,
                    const struct policy_node *node);
/* For a primary that cannot be opened: takes a replica that has all of it into the sync set, so that it can
 * be promoted instead. true: proposed. */
bool policy_join_closed(const struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output);
/* true: a switchover has taken the next step, or waits for something. */
bool policy_switchover_step(struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output);
/* A replica outside the sync set that could join it at the same k. A far one may be the first: none of its site is
 * a member otherwise. */
bool policy_may_join(const struct policy_input *input, const struct policy_node *node);
/* ---- of those, what every mode uses (mode.h) ---- */

typedef bool policy_promotion_rule(const struct policy_input *input, const struct policy_node *node,
                                   char *why, size_t why_size);
/* true: another node holds a pause. It gets the leadership if it is `promotable`. */
bool policy_pause_forbids(const struct policy_input *input, struct policy_output *output,
                          policy_promotion_rule *promotable);
/* The kind, reason and requester of this node's promotion. */
void policy_promotion_reason(const struct policy_input *input, struct cluster_command *command);
void policy_report_phases(const struct policy_tracker *tracker, const struct policy_input *input,
                          struct policy_output *output);
bool policy_opening_fails(const struct policy_tracker *tracker, const struct policy_input *input);
bool policy_unseen_too_long(struct policy_tracker *tracker, const struct policy_input *input);
/* Static text; NULL: none. */
const char *policy_address_trouble(struct policy_tracker *tracker, const struct policy_input *input);
/* `other` may be NULL. */
bool policy_could_hold_address(const struct policy_input *input, const struct policy_node *other);
/* Whatever the target. */
bool policy_may_switch_over(const struct policy_input *input, char *error, size_t error_size);
/* true: only the handover is left, or it has failed; `output` has the next step. false: its target is reachable. */
bool policy_switchover_is_settled(const struct policy_tracker *tracker, const struct policy_input *input,
                                  struct policy_output *output);
bool policy_waits_for_votes(const struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output, const struct policy_node *target);
/* As failed. `detail` may be "". */
void policy_end_switchover(const struct policy_input *input, struct policy_output *output,
                           const char *outcome, const char *detail);
void policy_end_init(const struct policy_input *input, struct policy_output *output);
/* true: there is none, and `text` says who is missing. */
bool policy_describe_no_quorum(const struct policy_input *input, char *text, size_t size);

/* ---- available.c ---- */

void policy_track_marks(struct policy_marks *marks, const struct policy_input *input);
/* false: not known, or further than the marks reach. */
bool policy_lag_us(const struct policy_input *input, const Mha__DbObservation *db, uint64_t *lag_us);
/* An operator chose that a failover may lose acknowledged writes, and that is the rule in force. */
bool policy_may_lose(const struct policy_input *input);
/* The errant transactions of `node` were acknowledged to no client: another node was promoted in its place,
 * by a rule that loses nothing. */
bool policy_others_have_all(const struct policy_input *input, uint64_t node);
/* Its report is fresh. */
bool policy_lags_little(const struct policy_input *input, const struct policy_node *node, char *why,
                        size_t size);

/* ---- level.c ---- */

/* For a request that needs this feature level. false: `error` says what holds it back. */
bool policy_has_level(const struct policy_input *input, unsigned level, char *error, size_t size);
/* On the leader, after all else: proposes the level that every data member understands, once that has been so
 * for a while. */
void policy_raise_level(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output);
/* For a node that cannot apply what is committed: its view of the cluster is stale, so it gives up its
 * leases, starts and follows nothing, and lets others lead. */
void policy_stand_back(const struct policy_tracker *tracker, const struct policy_input *input,
                       struct policy_output *output);

/* ---- first_start.c ---- */

void policy_first_start(const struct policy_input *input, struct policy_output *output);
/* The first primary was writable before the cluster adopted it, and stays so. */
bool policy_adopts_foreign(const struct policy_input *input);

/* ---- rebuild_need.c ---- */

/* The open primary's observation; NULL: none that is heard. */
const Mha__DbObservation *policy_open_primary(const struct policy_input *input);
/* It is empty, and the primary's log may not have all of its data. */
bool policy_needs_copy(const Mha__DbObservation *db, const Mha__DbObservation *primary);
/* It is new to the cluster, and stands at a GTID that the primary has applied and not logged. MariaDB would serve it
 * from the next number on, and so leave out what the primary wrote after a RESET MASTER. No mark tells of one that
 * came before the first start. */
bool policy_stands_before_log(const Mha__DbObservation *db, const Mha__DbObservation *primary);
/* It has this epoch's record, and has passed a GTID of the primary's that it does not have, as a MariaDB that was loaded
 * from a dump. Nothing shows whether it has that transaction, so it would never be in sync. */
bool policy_lacks_earlier_gtid(const Mha__DbObservation *db, const Mha__DbObservation *primary);
/* It has databases, and no GTID says whose they are: its binary log was off, or its GTIDs were reset. Without
 * a version nothing of it was seen yet. */
bool policy_is_foreign(const Mha__DbObservation *db);
/* Both are readable, and `position` is not contained in the primary's. */
bool policy_diverged(const char *position, const char *primary);
/* A replica was written to directly, under a sequence number that the primary also used: its applier has
 * stopped there. (In GTID sets each server has its own numbers.) */
bool policy_has_errant_write(const Mha__DbObservation *db, const Mha__DbObservation *primary);
enum policy_need policy_needs_rebuild(const struct policy_input *input, const struct policy_node *node);
/* Static text; `db` may be NULL. */
const char *policy_need_words(enum policy_need need, const Mha__DbObservation *db);

/* ---- rebuild.c ---- */

/* On every node that does not lead. true: nothing else is to be done with its database. */
bool policy_rebuild_self(const struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output);
/* Whether the own rebuilds helped. */
void policy_track_rebuilds(struct policy_tracker *tracker, const struct policy_input *input);
/* On a leader, with a primary or without: ends what is cancelled or over. */
void policy_end_exclusions(struct policy_tracker *tracker, const struct policy_input *input,
                           struct policy_output *output);
void policy_keep_exclusions(struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output);

/* Frozen, with an applier that has stopped before the end: it is started again, at growing intervals. */
void policy_apply_again(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output);
void policy_follow(struct policy_tracker *tracker, const struct policy_input *input,
                   struct policy_output *output);

#endif
