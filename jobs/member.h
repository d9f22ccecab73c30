/* member.h - one host's part in the queue, between its clients and Raft. Pure.
 *
 * As a host, it gathers its clients' commands into the entries of its session and sends them to the leader,
 * again and again until it has applied them (queue/queue.h). As the leader, it stamps all entries with the time,
 * adds one when a timer is due, and ends the sessions of hosts that have fallen silent. All members exchange
 * gauges (gauges.h), from which each works out the time and the budget.
 *
 * A session that gets nowhere for MEMBER_PATIENCE is given up. Its clients are then disconnected, so that they
 * try another host instead of hanging. Whether their last commands took effect is unknown. */
#ifndef MHA_JOBS_MEMBER_H
#define MHA_JOBS_MEMBER_H

#include "jobs/agreement.h"
#include "jobs/budget.h"
#include "jobs/queue/queue.h"

#define MEMBER_PATIENCE 5 /* election timeouts */

/* None of them may call this header, except member_queue. */
struct member_callbacks {
    /* To this member's Raft. Returns the entry's index; 0: refused. */
    uint64_t (*propose)(void *context, const void *data, size_t size);
    /* For member_receive on that member. May be lost, repeated or reordered. */
    void (*send)(void *context, uint64_t to, const void *data, size_t size);
    /* For a client or a request of this host, and every REPLY_RESULT. */
    queue_replied replied;
    /* No client that has submitted a command gets any more replies, and their numbers are free. */
    void (*session_lost)(void *context, const char *why);
};

struct member_config {
    uint64_t id;   /* in the group */
    uint64_t seed; /* random: no two starts may have the same */
    uint64_t election_us;
    uint64_t jobs_max, bytes_max; /* the leader's count */
};

struct member;

struct member *member_new(const struct member_config *config, const struct member_callbacks *callbacks,
                          void *context);
void member_free(struct member *member); /* NULL is allowed */

/* A client's command, which is copied. It leaves with the next member_step. */
void member_submit(struct member *member, const Mha__JobCommand *command);
/* What another member sent. `raft` is as for member_step. false: it is not for this header. */
bool member_receive(struct member *member, const struct raft_status *raft, struct member_time time,
                    const void *data, size_t size);
/* What the arbiter `from` sent: only its gauge is taken. */
bool member_receive_arbiters(struct member *member, const struct raft_status *raft, uint64_t now_us,
                             uint64_t from, const void *data, size_t size);
/* To be called after any other input or a change of `raft`, whose `ready` must mean that all entries of earlier
 * terms are applied. Returns when to call it again at the latest. */
uint64_t member_step(struct member *member, const struct raft_status *raft, struct member_time hosts_time);

/* This host's, before each member_step. Until the first call it has no limit. */
void member_set_room(struct member *member, struct gauge_room room);
/* The highest that another member reports. */
uint64_t member_wanted_index(const struct member *member);
/* As an arbiter it opens no session, and sends the leader nothing. */
void member_set_only_votes(struct member *member, bool only_votes);
/* Another member has said that it sends no gauges. */
void member_note_older(struct member *member, uint64_t now_us);
bool member_hears_older(const struct member *member, uint64_t now_us);
/* Valid until the next input. */
struct budget member_budget(const struct member *member, uint64_t now_us);
/* `time`, with the queue's wall clock in place of the host's. That is 0 while it is not known, or uncertain;
 * member_step must follow then. */
struct member_time member_read_clock(struct member *member, struct member_time time);
const struct agreement *member_agreement(const struct member *member);
/* As agreement_error_us. */
int64_t member_clock_error_us(const struct member *member, uint64_t id);

/* A committed entry, or a snapshot. The errors are those of queue_apply and queue_unpack, after which
 * the queue is empty. */
enum error_code member_apply(struct member *member, uint64_t index, const void *data, size_t size,
                             struct error *err);
enum error_code member_restore(struct member *member, uint64_t index, const void *state, size_t size,
                               struct error *err);

/* Valid until member_restore. */
const struct queue *member_queue(const struct member *member);
/* Its session is open, or it needs none. */
bool member_is_serving(const struct member *member);

#endif
