#include "agent/api/links/reader.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "db/tuple.h"

#define WAIT_US 500000u
#define RELAY_US 3000000u
#define IDLE_US 10000000u
#define END_US 2000000u
/* A replica shows a commit that waits for its acknowledgement before the primary does. */
#define COMMIT_WAIT_MAX_MS 1000
#define RELAYS_MAX 4
#define LINE_BYTES_MAX (256 * 1024)

struct relay {
    struct agent *agent; /* NULL: free */
    struct requester requester;
};

struct reader_link {
    struct agent *agent;
    struct forwards *forwards;
    struct relay relays[RELAYS_MAX];

    struct run_watch child;
    enum { CHILD_ABSENT, CHILD_IDLE, CHILD_WORKS, CHILD_ENDS } state;
    uint64_t run, epoch, asked_us, ending_us;
    uint64_t step; /* that it works on, or has answered; 0: none */
    struct text answer;
    struct requester waiter;
    uint64_t waiter_until_us; /* 0: nobody waits */
};

/* NULL: it may be read. */
static const char *why_not_read(const struct agent *agent, uint64_t epoch)
{
    const struct cluster_state *state = &agent->state;
    const struct policy_input *input = &agent->step.input;
    const Mha__DbObservation *db = input->db;

    if (state->primary.epoch != epoch || state->switchover.id || state->restore.id || !agent->raft.leader)
        return "the primary is changing";
    if (!input->self || !db || db->state != MHA__DB_STATE__DB_UP || input->rebuilding)
        return "its server is not up";
    if (input->self->id != state->primary.node)
        return db->receiving && db->applying ? NULL : "it does not replicate";
    return !db->open                                          ? "it does not accept writes"
           : db->acknowledgement_wait_ms > COMMIT_WAIT_MAX_MS ? "its commits are waiting"
                                                              : NULL;
}

/* ---- the child ---- */

static void answer_waiter(struct reader_link *link, const char *error)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    Mha__VerifyReply verify = MHA__VERIFY_REPLY__INIT;

    if (!link->waiter_until_us)
        return;
    link->waiter_until_us = 0;
    verify.working = link->state != CHILD_IDLE;
    if (!verify.working)
        verify.answer = (ProtobufCBinaryData){link->answer.size, (uint8_t *)link->answer.data};
    reply.verify = &verify;
    reply.error = (char *)error;
    requester_reply(link->agent, &link->waiter, &reply);
}

static void on_line(void *context, const char *line)
{
    struct reader_link *link = context;

    if (link->state != CHILD_WORKS || !tuple_take(&line, &link->answer))
        return;
    link->state = CHILD_IDLE;
    answer_waiter(link, "");
}

static void on_ended(void *context)
{
    struct reader_link *link = context;

    if (link->state != CHILD_ENDS)
        answer_waiter(link, SPRINTF("mha4rdb-rebuild %s; see the agent's log", link->child.run.result.how));
    run_watch_stop(&link->child);
    link->state = CHILD_ABSENT;
    link->step = 0;
}

/* It cancels its statement first, which a kill would leave running. */
static void end_child(struct reader_link *link)
{
    io_close(&link->child.run.in);
    link->state = CHILD_ENDS;
    link->ending_us = clock_now_us();
}

static enum error_code pass_question(struct reader_link *link, const Mha__VerifyRequest *asked,
                                     struct error *err)
{
    const struct agent *agent = link->agent;
    const struct run_order order = {.argv = ARGV(agent->rebuild_program, "verify", "-c", agent->config_path),
                                    .in = RUN_PIPE,
                                    .out = RUN_PIPE,
                                    .outlives = true,
                                    .on_line = on_line,
                                    .context = link,
                                    .line_bytes_max = LINE_BYTES_MAX};
    struct text line = {0};
    bool written;

    if (link->state == CHILD_ABSENT)
        TRY(run_watch_start(&link->child, agent->base, &order, on_ended, err));
    link->state = CHILD_WORKS;
    link->step = asked->step;
    tuple_add(&line, asked->question.data, asked->question.len);
    text_add(&line, "\n");
    written = !line.failed && write(link->child.run.in, line.data, line.size) == (ssize_t)line.size;
    text_free(&line);
    if (written)
        return ERR_OK;
    end_child(link);
    return error_set(err, ERR_IO, "mha4rdb-rebuild does not take the question");
}

static void serve_step(struct reader_link *link, const struct requester *requester,
                       const Mha__VerifyRequest *asked)
{
    struct error err = {0};

    answer_waiter(link, "it was asked again");
    link->run = asked->run;
    link->epoch = asked->epoch;
    link->asked_us = clock_now_us();
    if (link->step != asked->step && link->state == CHILD_WORKS)
        end_child(link);
    else if (link->step != asked->step && link->state != CHILD_ENDS)
        pass_question(link, asked, &err);
    link->waiter = *requester;
    link->waiter_until_us = link->asked_us + WAIT_US;
    if (err.text[0] || !asked->wait || link->state == CHILD_IDLE)
        answer_waiter(link, err.text);
}

void reader_link_step(struct reader_link *link)
{
    uint64_t now_us = clock_now_us();

    if (link->state == CHILD_ENDS && now_us > link->ending_us + END_US)
        child_kill(&link->child.run.child);
    else if ((link->state == CHILD_IDLE || link->state == CHILD_WORKS) &&
             (now_us > link->asked_us + IDLE_US || why_not_read(link->agent, link->epoch)))
        end_child(link);
    if (now_us > link->waiter_until_us || link->state == CHILD_ABSENT)
        answer_waiter(link, "");
}

/* ---- requests ---- */

static void on_relayed(void *context, const Mha__ControlReply *reply)
{
    struct relay *relay = context;

    if (reply)
        requester_reply(relay->agent, &relay->requester, (Mha__ControlReply *)reply);
    else
        requester_reply_text(relay->agent, &relay->requester, "its agent did not respond", "");
    relay->agent = NULL;
}

static void relay_request(struct reader_link *link, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    struct relay *relay = link->relays;
    struct group_member member;

    while (relay < link->relays + RELAYS_MAX && relay->agent)
        relay++;
    if (!requester->request || !agent_member_named(link->agent, asked->verify->node, &member) ||
        !member.connected)
        requester_reply_text(link->agent, requester, "its agent is not connected", "");
    else if (relay == link->relays + RELAYS_MAX ||
             !forward_send(link->forwards, member.id, (Mha__ControlRequest *)asked, RELAY_US, on_relayed,
                           relay))
        requester_reply_text(link->agent, requester, "too many requests are under way", "");
    else
        *relay = (struct relay){link->agent, *requester};
}

void reader_link_ask(struct reader_link *link, const struct requester *requester,
                     const Mha__ControlRequest *asked)
{
    const Mha__VerifyRequest *verify = asked->verify;
    struct agent *agent = link->agent;
    const char *why_not;

    if (strcmp(verify->node, agent->settings->group.node) != 0) {
        relay_request(link, requester, asked);
        return;
    }
    agent_gather(agent);
    why_not = link->state != CHILD_ABSENT && link->run != verify->run
                  ? "another mhactl verify is reading it, or has just ended"
                  : why_not_read(agent, verify->epoch);
    if (why_not) {
        requester_reply_text(agent, requester, why_not, "");
    } else if (verify->doubt[0]) {
        log_warning("the data here is in doubt: %s", verify->doubt);
        evidence_take_difference(&agent->step.evidence, &agent->step.input, verify->doubt);
        agent_wake(agent);
        requester_reply_text(agent, requester, "", "noted");
    } else {
        serve_step(link, requester, verify);
    }
}

struct reader_link *reader_link_new(struct agent *agent, struct forwards *forwards)
{
    struct reader_link *link = calloc(1, sizeof *link);

    if (link)
        *link = (struct reader_link){.agent = agent, .forwards = forwards};
    return link;
}

void reader_link_free(struct reader_link *link)
{
    if (!link)
        return;
    for (struct relay *relay = link->relays; relay < link->relays + RELAYS_MAX; relay++) {
        forward_forget(link->forwards, relay);
        if (relay->agent)
            on_relayed(relay, NULL);
    }
    answer_waiter(link, "its agent is being stopped");
    run_watch_stop(&link->child);
    text_free(&link->answer);
    free(link);
}
