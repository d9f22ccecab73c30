/* kind.h - all that the agent knows of one kind of request. Each kind is defined in this folder, together with
 * its functions, and has a row in table.h.
 *
 * A request with `answer` is served by the agent that was asked. Any other is a command, which api.c takes
 * through these steps:
 *
 *   on the agent that was asked   waits for its `level`, if that is about to come into force
 *   on the leader                 `preflight`, `accept`, the proposal, `follow_up`
 *   on the agent that was asked   waits until `outcome_seen`, which reads the replicated state: so the answer
 *                                 comes even if the leadership has moved */
#ifndef MHA_API_REQUESTS_KIND_H
#define MHA_API_REQUESTS_KIND_H

#include "agent/api/requester.h"

#define API_ANSWER_BYTES 4096
/* So many election times are added to what a command itself may take. */
#define REQUEST_SPARE_ELECTIONS 10

struct api_parts;

/* What the leader makes of a command. If both texts are empty, its outcome is waited for. */
struct proposal {
    struct cluster_command command;
    struct policy_request traced;   /* for the policy's trace; left alone if that has no such request */
    char error[API_ANSWER_BYTES];   /* what, why, remedy */
    char message[API_ANSWER_BYTES]; /* the answer, if there is nothing to wait for */
};

/* A command on the agent that was asked, until it is answered. */
struct outcome {
    const struct request_kind *kind;
    Mha__ControlRequest *asked;  /* a copy */
    struct cluster_state before; /* when it was asked for */
    /* The kind's own notes; zero at first. */
    uint64_t id, since_us;
    bool had_primary;
    /* How it has ended; the error counts if there is one. */
    char error[CLUSTER_TEXT_BYTES], message[2 * CLUSTER_TEXT_BYTES];
};

/* What does not apply is left out. A function that ends in _of takes the place of the field before it. */
struct request_kind {
    enum role role; /* the least that may ask */
    enum role (*role_of)(const Mha__ControlRequest *asked);
    /* For the audit trail, where more than an observer's role is needed: "a switchover to db2". */
    const char *words;
    void (*words_of)(const Mha__ControlRequest *asked, char *text, size_t size);
    /* Makes it a report by a program of this host, which is not audited, and is refused with this text
     * anywhere but on control_socket. */
    const char *report_refusal;
    /* Makes a cluster without a database refuse it. It follows NO_DATABASE: "so there is nothing to rebuild". */
    const char *needs_database;

    /* Both reply to the requester, now or later: a client of this agent, or another agent. `asked` is valid
     * until they return. */
    void (*answer)(struct api_parts *parts, const struct requester *requester,
                   const Mha__ControlRequest *asked);
    void (*answer_agent)(struct api_parts *parts, const struct requester *requester,
                         const Mha__ControlRequest *asked);

    unsigned level; /* agent/cluster/level.h */
    unsigned (*level_of)(const Mha__ControlRequest *asked);
    /* true: a question in the shape of a command. Nothing is proposed, and the leader's answer is all. */
    bool (*changes_nothing)(const Mha__ControlRequest *asked);
    /* true: if no leader is known, the agent that was asked takes it as if it led. */
    bool (*needs_no_leader)(const Mha__ControlRequest *asked);
    /* Asks other hosts or programs first. Now or later, it replies to the requester or calls parts->cleared. */
    void (*preflight)(struct api_parts *parts, const struct requester *requester,
                      const Mha__ControlRequest *asked);
    /* After agent_gather. true: out->command is to be proposed. false without an error: it was begun in
     * another way. */
    bool (*accept)(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out);
    /* Once it is accepted: what the leader has to remember. */
    void (*follow_up)(struct api_parts *parts, const Mha__ControlRequest *asked);

    /* Before the leader is asked: notes what `before` does not tell. */
    void (*outcome_begin)(const struct agent *agent, struct outcome *outcome);
    /* After each step, with both texts empty. true: it is over, and one of them says how. */
    bool (*outcome_seen)(const struct agent *agent, struct outcome *outcome);
    /* How long that may take; by default as long as a switchover. */
    uint64_t (*timeout_us)(const struct agent *agent, const Mha__ControlRequest *asked);
    /* It promises a primary behind the virtual IP, and fails if clients do not get there (tries/arrival.h). */
    bool promotes;
};

bool request_changes_nothing(const struct request_kind *kind, const Mha__ControlRequest *asked);
uint64_t request_timeout_us(const struct request_kind *kind, const struct agent *agent,
                            const Mha__ControlRequest *asked);
/* On the leader: judges the command, traces it and proposes it. No preflight is made. */
void request_accept(const struct request_kind *kind, struct agent *agent, const Mha__ControlRequest *asked,
                    struct proposal *out);

/* After agent_gather. NULL: no memory. */
struct outcome *outcome_new(const struct request_kind *kind, const struct agent *agent,
                            const Mha__ControlRequest *asked);
bool outcome_seen(const struct agent *agent, struct outcome *outcome);
void outcome_free(struct outcome *outcome);

/* ---- for the kinds ---- */

/* 0: no node has that name. */
uint64_t request_node_id(const struct agent *agent, const char *name);
/* Likewise, but false refuses an unknown name; "" is 0. */
bool proposal_find_node(struct proposal *out, const struct agent *agent, const char *name, uint64_t *id);
/* Sets the error, and returns false. */
bool proposal_refuse(struct proposal *out, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Sets the message, and returns true. */
bool outcome_done(struct outcome *outcome, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
