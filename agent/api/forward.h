/* forward.h - requests to other members, and their answers: ForwardedRequest and ForwardedReply of
 * agent.proto.
 *
 * Messages between members get lost like datagrams; each question has a deadline, after which it counts as
 * unanswered. An answer that comes later is dropped. */
#ifndef MHA_API_FORWARD_H
#define MHA_API_FORWARD_H

#include "agent/agent.h"

#define FORWARDS_MAX 32

/* `reply` NULL: no answer in time; else valid until this returns. Called only from forward_take,
 * forward_step and forward_give_up. */
typedef void (*forward_answered)(void *context, const Mha__ControlReply *reply);

struct forward {
    uint64_t id; /* 0: free */
    uint64_t to;
    Mha__ControlRequest__BodyCase body;
    uint64_t deadline_us;
    forward_answered answered;
    void *context;
};

/* Zeroed at first but for `agent`. */
struct forwards {
    struct agent *agent;
    uint64_t last_id;
    struct forward list[FORWARDS_MAX];
};

/* false: too many are under way, or no memory; `answered` does not come then. */
bool forward_send(struct forwards *forwards, uint64_t to, Mha__ControlRequest *asked, uint64_t timeout_us,
                  forward_answered answered, void *context);
/* What was asked, since an arbiter may answer only some questions. BODY__NOT_SET: nothing waits for `id`. */
Mha__ControlRequest__BodyCase forward_body(const struct forwards *forwards, uint64_t id);
/* Ends the waits that have this callback, as unanswered. */
void forward_give_up(struct forwards *forwards, forward_answered answered);
/* Cancels the waits that have this `context`. */
void forward_forget(struct forwards *forwards, const void *context);
void forward_take(struct forwards *forwards, uint64_t from, const Mha__ForwardedReply *reply);
/* After each step of the agent: deadlines. */
void forward_step(struct forwards *forwards);
/* Answers one that came from another member. */
void forward_reply(struct agent *agent, uint64_t to, uint64_t id, Mha__ControlReply *reply);
/* Sends a message that expects no reply. false: it is too large, or no memory. */
bool forward_message(struct agent *agent, uint64_t to, const Mha__AgentMessage *message);

#endif
