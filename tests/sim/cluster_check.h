/* cluster_check.h - what must hold in every simulated cluster, at every step (docs/design.md, 11).
 *
 *   I2  one address: two kernels have it only if the vipd of the one that lost the lease is dead or stopped,
 *       and then no longer than the kernel's own lifetime
 *   I3  one acknowledger: no two servers can answer a commit at once, and what is answered is answered under
 *       the newest epoch that ever answered
 *   I4  a row that was acknowledged, and a row that a client could read on an open server, is in the log of
 *       every later opened one, and of every one that acknowledges
 *   I5  epochs of openings grow; no server acts for an older one; no two promotions begin the same timeline
 *   I6  without a live lease no address and no writable server, as far as the enforcer lives
 *   I8  after the faults a primary serves in time, or the rules forbid it: derived here from the committed
 *       state and the servers alone
 *   I12 a row that an agent called settled is in the log of every later opened server
 *   I22 a row that is acknowledged while the primary and a host in another site are healthy is in two sites
 *   and of section 5, told as I4: the rule in a server is never weaker than the committed one; nothing is cut
 *   on a member of the sync set; a member of the sync set can be counted on */
#ifndef MHA_SIM_CLUSTER_CHECK_H
#define MHA_SIM_CLUSTER_CHECK_H

#include "tests/sim/database.h"

struct cluster_check *cluster_check_new(struct cluster *cluster);
void cluster_check_free(struct cluster_check *check);

/* After anything happened. */
void cluster_check_step(struct cluster *cluster);
/* A committed command, as some node applied it. */
void cluster_check_applied(struct cluster *cluster, uint64_t index, const struct cluster_command *command);
/* The agent is about to tell raft that its enforcers have let go. */
void cluster_check_released(struct cluster *cluster, unsigned host);
void cluster_check_acknowledged(struct cluster *cluster, unsigned host, const struct txn *txn);
void cluster_check_opening(struct cluster *cluster, unsigned host); /* read_only goes off */
void cluster_check_cut(struct cluster *cluster, unsigned host);     /* its log is about to be cut */
void cluster_check_epoch(struct cluster *cluster, unsigned host, uint64_t epoch); /* is about to be written */
/* It has begun its timeline; left to itself it would have taken `own_choice`. */
void cluster_check_timeline(struct cluster *cluster, unsigned host, uint32_t own_choice);

/* The repository has the first `count` transactions of this log. */
void cluster_check_archived(struct cluster *cluster, const struct log *log, unsigned count);

/* The committed primary, with the record of its epoch as the newest. */
bool cluster_check_is_primary(const struct cluster *cluster, unsigned host);
/* A client was told this row, or could read it; and an operator has accepted its loss. */
bool cluster_check_row_counts(const struct cluster *cluster, uint64_t uid);
bool cluster_check_is_given_up(const struct cluster *cluster, uint64_t uid);

/* The committed state, as the node that applied most has it. */
const struct cluster_state *cluster_check_state(const struct cluster *cluster);

/* The faults are over: from now on a primary must come to serve. */
void cluster_check_calm(struct cluster *cluster);
/* false: world_violate says why. `serves` tells which it is. */
bool cluster_check_settled(struct cluster *cluster, bool *serves);
/* Whoever is there replicates from the primary, or waits for an operator and says so; and commits wait for a
 * replica. false: `missing` tells who or what is not there yet. */
bool cluster_check_redundancy(struct cluster *cluster, char *missing, size_t missing_bytes);

/* For stories: from here on. */
void cluster_check_mark(struct cluster *cluster);
uint64_t cluster_check_gap_us(const struct cluster *cluster); /* the longest without an answer */
uint64_t cluster_check_answers(const struct cluster *cluster, unsigned host); /* commits that it answered */
unsigned cluster_check_changes(const struct cluster *cluster);                /* promotions */

struct cluster_totals {
    uint64_t acknowledged, openings, commands;
};
struct cluster_totals cluster_check_totals(const struct cluster *cluster);
/* The host that serves: open, its address here, and a commit would be answered; node_count: none. */
unsigned cluster_serving(const struct cluster *cluster);

/* After each decision. An agent that has confirmed a maintenance binds its successors, too. */
struct step;
void cluster_check_hands_off(struct cluster *cluster, unsigned host, const struct step *step);
/* Before each decision: notes how far a backup could read there. */
void cluster_check_archivable(struct cluster *cluster, unsigned host, const struct step *step);

/* ---- check_sites.c ---- */
/* For so long nothing must have been wrong with a host, before it is healthy. */
uint64_t cluster_check_healing_us(const struct cluster *cluster);
/* As the primary, or as a replica of that. */
bool cluster_check_is_healthy(const struct cluster *cluster, unsigned host, unsigned primary);
/* A fault that leaves no mark on the host. */
void cluster_check_disturbed(struct cluster *cluster, unsigned host);
/* From now on every commit is owed to two sites, whoever is healthy. */
void cluster_check_demand_two_sites(struct cluster *cluster, bool demanded);

/* ---- check_addresses.c ---- */
/* The first host whose kernel has it; data_count: none. */
unsigned cluster_reader_holder(const struct cluster *cluster, unsigned reader);
void cluster_check_readers_left(struct cluster *cluster, unsigned host, const struct step *step);
/* Once the faults are over, if a primary serves: lets time pass until all addresses are in place, and stay. */
void cluster_check_addresses_settle(struct cluster *cluster);

#endif
