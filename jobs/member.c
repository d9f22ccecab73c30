#include "jobs/member.h"

#include <string.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "jobs/outbox.h"
#include "jobs/queue/memory.h"

#define STEPS_PER_ELECTION 4 /* how often what may have been lost is sent again */
/* The steady clock stands still from a leader's last entry until its successor's first. While something counts
 * on that clock, no entry is older than this, so a failover prolongs a reservation by little. */
#define STEADY_ENTRY_MS 1000
#define IDLE_ENTRY_MS \
    60000 /* nor any other time: the log then shows which clock cannot be right (agreement.h) */
#define CLOCKS_AGREE_US 1000000u /* or an election timeout, if that is longer */
#define GAUGE_VALID_US 3000000u  /* at least */
#define STAMP_BYTES 56           /* five numbers and their tags */

struct member {
    struct member_config config;
    struct member_callbacks callbacks;
    void *context;
    struct queue *queue;
    uint64_t applied_index;

    struct gauges gauges;
    struct gauge own;
    struct agreement agreement;
    uint64_t gauge_us, gauge_leader; /* when the next gauges are due; the leader when the last ones left */
    uint64_t asked_jump_us;          /* the jump for which new readings were asked */
    uint64_t older_us;               /* when a member last said that it sends no gauges */
    bool knows_members, leads_alone;

    /* As a host. */
    bool only_votes;
    uint64_t nonce;
    uint64_t session; /* its number; 0: not open */
    bool nonce_sent;
    struct outbox outbox;
    uint64_t sent_term;   /* whose leader got what was sent */
    bool advanced;        /* since the last step */
    uint64_t advanced_us; /* when it last advanced, or had a leader and nothing to wait for */
    uint64_t resend_us;

    /* As the leader. */
    uint64_t clock_term;
    uint64_t clock_began_us, clock_began_ms; /* this host's clock and the steady one, at the same moment */
    uint64_t own_index;                      /* of its last entry that came from no host */

    uint8_t entry[RAFT_ENTRY_BYTES_MAX];
};

static uint64_t patience_us(const struct member *member)
{
    return MEMBER_PATIENCE * member->config.election_us;
}

/* ---- gauges ---- */

static void follow_members(struct member *member, const struct raft_status *raft, uint64_t now_us)
{
    uint64_t heard_us = raft->leader_since_us;

    gauges_follow(&member->gauges, raft);
    for (unsigned i = 0; i < raft->peer_count; i++)
        heard_us = MAX(heard_us, raft->peers[i].heard_us);
    member->leads_alone = raft->ready && now_us > heard_us + 2 * member->config.election_us;
    member->knows_members = raft->peer_count > 0 || raft->voter;
}

struct member_time member_read_clock(struct member *member, struct member_time time)
{
    struct agreement_input input = {
        .time = time,
        .logged_us = MS_TO_US(MIN(member->queue->wall_ms, UINT64_MAX / 1000)),
        .wait_us = member->config.election_us / 2,
        .alone = member->leads_alone || gauges_are_valid(&member->gauges, member->older_us, time.now_us)};

    if (member->knows_members)
        agreement_follow(&member->agreement, &member->gauges, input);
    return (struct member_time){time.now_us, member->agreement.jumped_us ? 0 : member->agreement.at.wall_us};
}

static void send_gauges(struct member *member, const struct raft_status *raft, struct member_time time)
{
    const struct agreement *agreement = &member->agreement;
    bool urgent = agreement->jumped_us && agreement->jumped_us != member->asked_jump_us;
    bool to_all = urgent || time.now_us >= member->gauge_us || raft->leader != member->gauge_leader;
    uint8_t bytes[GAUGE_BYTES_MAX];

    member->own.wall_us = time.wall_us;
    member->own.agreed_us = agreement->anchored ? agreement->at.wall_us : 0;
    for (struct gauge *to = member->gauges.others; to < member->gauges.others + member->gauges.count; to++) {
        if (to_all || to->wants_one)
            member->callbacks.send(
                member->context, to->id, bytes,
                gauges_pack(&member->gauges, to, &member->own, urgent, time.now_us, bytes));
        to->wants_one = false;
    }
    if (!to_all)
        return;
    member->asked_jump_us = agreement->jumped_us;
    member->gauge_leader = raft->leader;
    member->gauge_us = time.now_us + member->config.election_us / STEPS_PER_ELECTION;
}

void member_set_room(struct member *member, struct gauge_room room)
{
    const struct gauge_room *old = &member->own.room;

    if (room.crowded != old->crowded || room.stuck != old->stuck || !room.bytes_max != !old->bytes_max ||
        room.wanted_index != old->wanted_index)
        member->gauge_us = 0;
    member->own.room = room;
}

uint64_t member_wanted_index(const struct member *member)
{
    uint64_t index = 0;

    for (unsigned i = 0; i < member->gauges.count; i++)
        index = MAX(index, member->gauges.others[i].room.wanted_index);
    return index;
}

bool member_hears_older(const struct member *member, uint64_t now_us)
{
    return gauges_are_valid(&member->gauges, member->older_us, now_us);
}

void member_note_older(struct member *member, uint64_t now_us)
{
    member->older_us = now_us;
}

struct budget member_budget(const struct member *member, uint64_t now_us)
{
    return budget_make(&member->gauges, &member->own, queue_bytes(member->queue), member->outbox.bytes,
                       2 * member->config.election_us, now_us);
}

const struct agreement *member_agreement(const struct member *member)
{
    return &member->agreement;
}

int64_t member_clock_error_us(const struct member *member, uint64_t id)
{
    return agreement_error_us(&member->agreement, &member->gauges, id);
}

/* ---- as the leader ---- */

/* A new leader continues from the last entry. That was stamped no later than now, so the clock cannot gain. */
static bool is_ready_leader(struct member *member, const struct raft_status *raft, uint64_t now_us)
{
    if (raft->ready && member->clock_term != raft->term) {
        member->clock_term = raft->term;
        member->clock_began_us = now_us;
        member->clock_began_ms = member->queue->steady_ms;
        member->own_index = 0;
    }
    return raft->ready;
}

static uint64_t steady_ms(const struct member *member, uint64_t now_us)
{
    return member->clock_began_ms + (now_us - member->clock_began_us) / 1000;
}

/* The first `size` bytes of member->entry are a host's part of it. `time` is the queue's. Returns its index; 0: refused. */
static uint64_t stamp_and_propose(struct member *member, size_t size, struct member_time time,
                                  uint64_t ended_session)
{
    Mha__JobEntry stamp = MHA__JOB_ENTRY__INIT;

    if (!time.wall_us)
        return 0;
    stamp.steady_ms = steady_ms(member, time.now_us);
    stamp.wall_ms = time.wall_us / 1000;
    stamp.jobs_max = member->config.jobs_max;
    stamp.bytes_max = member->config.bytes_max;
    stamp.ended_session = ended_session;
    size += mha__job_entry__pack(&stamp, member->entry + size);
    return member->callbacks.propose(member->context, member->entry, size);
}

bool member_receive(struct member *member, const struct raft_status *raft, struct member_time time,
                    const void *data, size_t size)
{
    follow_members(member, raft, time.now_us);
    if (gauges_take(&member->gauges, 0, data, size, time.now_us))
        return true;
    if (size == 0 || *(const uint8_t *)data == 0)
        return false;
    if (size <= sizeof member->entry - STAMP_BYTES && is_ready_leader(member, raft, time.now_us)) {
        memcpy(member->entry, data, size);
        stamp_and_propose(member, size, member_read_clock(member, time), 0);
    }
    return true;
}

bool member_receive_arbiters(struct member *member, const struct raft_status *raft, uint64_t now_us,
                             uint64_t from, const void *data, size_t size)
{
    follow_members(member, raft, now_us);
    return gauges_take(&member->gauges, from, data, size, now_us);
}

static bool is_silent(const struct member *member, const struct raft_status *raft, uint64_t host,
                      uint64_t now_us)
{
    uint64_t heard_us = raft->leader_since_us;

    for (unsigned i = 0; i < raft->peer_count; i++)
        if (raft->peers[i].id == host)
            heard_us = MAX(heard_us, raft->peers[i].heard_us);
    return host != member->config.id && now_us >= heard_us + patience_us(member);
}

/* Returns in how many milliseconds it has something to do. */
static uint64_t act_as_leader(struct member *member, const struct raft_status *raft, struct member_time time)
{
    const struct queue *queue = member->queue;
    const struct session *silent = TAILQ_FIRST(&queue->sessions);
    uint64_t now_ms = steady_ms(member, time.now_us);
    uint64_t due_in_ms = queue_due_in_ms(queue, now_ms, time.wall_us / 1000);

    while (silent && !is_silent(member, raft, silent->host, time.now_us))
        silent = TAILQ_NEXT(silent, entry);
    if (now_ms >= queue->steady_ms + (queue->client_timers.count ? STEADY_ENTRY_MS : IDLE_ENTRY_MS))
        due_in_ms = 0;
    if (!silent && due_in_ms > 0)
        return due_in_ms;
    if (member->own_index <= member->applied_index) /* one at a time */
        member->own_index = stamp_and_propose(member, 0, time, silent ? silent->number : 0);
    return QUEUE_NEVER;
}

/* ---- as a host ---- */

static void begin_session(struct member *member)
{
    member->nonce = member->nonce + 1 ?: 1;
    member->session = 0;
    member->nonce_sent = false;
    member->advanced = true;
    outbox_clear(&member->outbox);
}

static void lose_session(struct member *member, const char *why)
{
    begin_session(member);
    member->callbacks.session_lost(member->context, why);
}

static void follow_session(struct member *member)
{
    const struct session *session = queue_session_of(member->queue, member->config.id);

    if (member->session && (!session || session->number != member->session)) {
        lose_session(member, "the other members have ended this host's session");
    } else if (!member->session && session && session->nonce == member->nonce) {
        member->session = session->number;
        member->advanced = true;
    } else if (member->session) {
        member->advanced |= outbox_applied(&member->outbox, session->sequence);
    }
}

static void on_reply(void *context, const struct reply *reply)
{
    struct member *member = context;

    if (!reply->session || reply->session->number == member->session)
        member->callbacks.replied(member->context, reply);
}

/* `batch` NULL: asks for the session. */
static void send_to_leader(struct member *member, const struct raft_status *raft, struct member_time time,
                           const struct batch *batch)
{
    Mha__JobEntry head = MHA__JOB_ENTRY__INIT;
    size_t size;

    head.host = member->config.id;
    head.nonce = batch ? 0 : member->nonce;
    head.session = member->session;
    head.sequence = batch ? batch->sequence : 0;
    size = mha__job_entry__pack(&head, member->entry);
    if (batch) {
        memcpy(member->entry + size, batch->bytes, batch->size);
        size += batch->size;
    }
    if (raft->leader == member->config.id)
        stamp_and_propose(member, size, time, 0);
    else
        member->callbacks.send(member->context, raft->leader, member->entry, size);
}

static void act_as_host(struct member *member, const struct raft_status *raft, struct member_time time,
                        bool has_leader)
{
    uint64_t resend_after_us = member->config.election_us / STEPS_PER_ELECTION;
    const struct batch *batch;

    if (member->only_votes)
        return;
    if (member->advanced || (has_leader && member->session && outbox_is_empty(&member->outbox))) {
        member->advanced = false;
        member->advanced_us = time.now_us;
        member->resend_us = time.now_us + resend_after_us;
    }
    if (time.now_us >= member->advanced_us + patience_us(member))
        lose_session(member,
                     has_leader ? "the leader commits nothing from this host" : "the queue has no leader");
    if (!has_leader || (raft->leader == member->config.id && !time.wall_us))
        return;
    if (member->sent_term != raft->term || time.now_us >= member->resend_us) {
        member->sent_term = raft->term;
        member->resend_us = time.now_us + resend_after_us;
        member->nonce_sent = false;
        outbox_rewind(&member->outbox);
    }
    if (!member->session && !member->nonce_sent)
        send_to_leader(member, raft, time, NULL);
    member->nonce_sent = true;
    while (member->session && (batch = outbox_take(&member->outbox)))
        send_to_leader(member, raft, time, batch);
}

/* ---- inputs ---- */

uint64_t member_step(struct member *member, const struct raft_status *raft, struct member_time hosts_time)
{
    struct member_time time = hosts_time;
    uint64_t next_us = member->config.election_us / STEPS_PER_ELECTION;
    bool is_leader = is_ready_leader(member, raft, time.now_us);

    follow_members(member, raft, time.now_us);
    time = member_read_clock(member, hosts_time);
    send_gauges(member, raft, hosts_time);
    /* A follower is `current` once its leader is ready; before that, the leader would drop what it is sent. */
    act_as_host(member, raft, time,
                is_leader || (raft->current && raft->leader && raft->leader != member->config.id));
    if (is_leader && time.wall_us) {
        uint64_t due_in_ms = act_as_leader(member, raft, time);

        if (due_in_ms < next_us / 1000)
            next_us = MS_TO_US(due_in_ms);
    }
    return MIN(time.now_us + next_us, member->gauge_us);
}

void member_set_only_votes(struct member *member, bool only_votes)
{
    member->advanced |= member->only_votes;
    member->only_votes = only_votes;
}

void member_submit(struct member *member, const Mha__JobCommand *command)
{
    outbox_add(&member->outbox, command);
}

enum error_code member_apply(struct member *member, uint64_t index, const void *data, size_t size,
                             struct error *err)
{
    TRY(queue_apply(member->queue, data, size, err));
    member->applied_index = index;
    follow_session(member);
    return ERR_OK;
}

enum error_code member_restore(struct member *member, uint64_t index, const void *state, size_t size,
                               struct error *err)
{
    enum error_code code;

    queue_free(member->queue); /* first, or there would be two in memory */
    code = queue_unpack(state, size, on_reply, member, &member->queue, err);
    if (code != ERR_OK) {
        member->queue = queue_new(on_reply, member);
        return code;
    }
    member->applied_index = index;
    if (member->session) /* its clients' replies were in the entries that the snapshot replaces */
        lose_session(member, "this host has fallen too far behind the leader");
    else
        follow_session(member);
    return ERR_OK;
}

struct member *member_new(const struct member_config *config, const struct member_callbacks *callbacks,
                          void *context)
{
    struct member *member = memory_or_exit(calloc(1, sizeof *member));

    member->config = *config;
    member->callbacks = *callbacks;
    member->context = context;
    member->queue = queue_new(on_reply, member);
    member->nonce = config->seed;
    member->gauges.id = member->own.id = config->id;
    member->gauges.valid_us = MAX(patience_us(member), GAUGE_VALID_US);
    member->gauges.prompt_us = MAX(config->election_us, CLOCKS_AGREE_US);
    member->own.room.bytes_max = UINT64_MAX;
    outbox_init(&member->outbox);
    begin_session(member);
    return member;
}

void member_free(struct member *member)
{
    if (!member)
        return;
    outbox_clear(&member->outbox);
    queue_free(member->queue);
    free(member);
}

const struct queue *member_queue(const struct member *member)
{
    return member->queue;
}

bool member_is_serving(const struct member *member)
{
    return member->session != 0 || member->only_votes;
}
