/* The job queue on simulated groups of 1, 3 and 5, under crashes, cuts, pauses, lost messages and wall clocks that
 * are set: one at a time, which must run nothing early, or in every third run any number. Each host runs the product's member (jobs/member.h), with clients that send random commands, and its
 * runner (jobs_tasks.h).
 *
 *   SEEDS=5000 FIRST=1000 test_jobs_random   more seeds, from that one on; TRACE=1 shows the faults */
#include <CUnit/Basic.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/digest.h"
#include "jobs/member.h"
#include "tests/sim/chaos.h"
#include "tests/sim/jobs_tasks.h"
#include "tests/unit/queue_pack.h"

#define CLIENTS 3
#define TUBES 2
#define JOBS_MAX 40
#define PUTS_MAX 8192
#define INDEXES_MAX 65536
#define LETTERS_MAX 256
#define STRIKES 30
#define HOUR_US 3600000000
#define LONG_DELAY_S 600 /* longer than the faults last */
#define VERB(name) MHA__JOB_VERB__JOB_##name

struct letter {
    uint64_t at_us;
    void *data;
    size_t size;
};

struct user {
    bool busy, closing;
    Mha__JobVerb verb;
    uint32_t put;  /* the one that it has sent; its number is the job's body */
    uint64_t held; /* the last job that it reserved */
    uint32_t held_put;
};

struct host {
    unsigned node;
    struct member *member; /* NULL: down */
    bool dirty;
    uint64_t next_us, applied_term;
    int64_t wall_offset_us;
    struct user users[CLIENTS];
    struct letter inbox[LETTERS_MAX], proposals[LETTERS_MAX];
    unsigned inbox_count, proposal_count;
    struct {
        uint64_t term, at_us;
    } proposed[INDEXES_MAX];
};

static struct {
    struct world *world;
    struct host hosts[WORLD_NODES_MAX];
    bool closing_time;
    bool one_wrong_clock; /* at most */
    struct {
        bool acknowledged, may_be_deleted, deleted, long_delay;
        uint64_t id;
    } puts[PUTS_MAX];
    uint32_t put_count;
    uint64_t digests[INDEXES_MAX];
    uint64_t stamped_us, stamped_ms; /* the last entry's true time, and its steady one */
} run;

static struct {
    uint64_t acknowledged, deleted, timeouts, sessions_lost, snapshots, stamped_by_wrong;
} totals;

/* ---- checkers ---- */

static bool clocks_are_checked(void)
{
    return run.one_wrong_clock && !run.closing_time;
}

static uint32_t put_of(const struct job *job)
{
    uint32_t put;

    memcpy(&put, job->body, sizeof put);
    return put;
}

#define DIGEST(...) digest_bytes(DIGEST_BEGIN, (uint64_t[]){__VA_ARGS__}, sizeof((uint64_t[]){__VA_ARGS__}))

static uint64_t digest_job(const struct job *job)
{
    if (run.puts[put_of(job)].id && run.puts[put_of(job)].id != job->id)
        world_violate(run.world, "I14: one put has made the jobs %" PRIu64 " and %" PRIu64,
                      run.puts[put_of(job)].id, job->id);
    run.puts[put_of(job)].id = job->id;
    if (clocks_are_checked() && run.puts[put_of(job)].long_delay && job->state != JOB_DELAYED && !job->kicks)
        world_violate(run.world, "I21: the delay of job %" PRIu64 " has ended early", job->id);
    return DIGEST(job->id, job->state, job->key, job->created_ms, job->tube->number, job->priority,
                  job->delay_s, job->ttr_s, job->reserves, job->timeouts, job->releases, job->buries,
                  job->kicks, put_of(job),
                  job->holder ? job->holder->session->number * CLIENTS + job->holder->number : 0);
}

static uint64_t digest_queue(const struct queue *queue)
{
    uint64_t sum = DIGEST(queue->steady_ms, queue->wall_ms, queue->last_job, queue->last_number,
                          queue->timeouts, queue->counts.urgent, queue_due_in_ms(queue, 0, UINT64_MAX / 2),
                          queue_due_in_ms(queue, UINT64_MAX / 2, 0), heap_first_key(&queue->tube_timers),
                          heap_first_key(&queue->client_timers));

    for (const struct tube *tube = TAILQ_FIRST(&queue->tubes); tube; tube = TAILQ_NEXT(tube, entry)) {
        sum += DIGEST(tube->number, tube->users, tube->watchers, tube->waiting.count, tube->paused_until_ms,
                      tube->total_jobs);
        for (enum job_state state = 0; state < JOB_RESERVED; state++)
            for (uint32_t i = 0; i < tube->jobs[state].count; i++)
                sum += digest_job((struct job *)tube->jobs[state].items[i].node);
    }
    for (const struct session *session = TAILQ_FIRST(&queue->sessions); session;
         session = TAILQ_NEXT(session, entry)) {
        sum += DIGEST(session->host, session->nonce, session->number, session->sequence);
        for (uint32_t number = 0; number < session->client_room; number++) {
            const struct client *client = session->clients[number];

            sum += client ? DIGEST(session->number, number, client->used->number, client->wait_order,
                                   client->wait_until_ms)
                          : 0;
            for (uint32_t i = 0; client && i < client->reserved.count; i++)
                sum += digest_job((struct job *)client->reserved.items[i].node);
        }
    }
    return (sum + tasks_digest(queue)) | 1;
}

static void check_clock(const struct queue *queue, const struct raft_entry *entry)
{
    for (const struct host *host = run.hosts; host < run.hosts + run.world->node_count; host++) {
        uint64_t at_us = host->proposed[entry->index].at_us;

        if (host->proposed[entry->index].term != entry->term)
            continue;
        /* A host's own clock may be 5 % fast. */
        if (queue->steady_ms < run.stamped_ms ||
            queue->steady_ms - run.stamped_ms > (at_us - run.stamped_us) * 106 / 100000 + 1)
            world_violate(run.world,
                          "I15: the queue's clock has gone from %" PRIu64 " to %" PRIu64 " ms in %" PRIu64
                          " us",
                          run.stamped_ms, queue->steady_ms, at_us - run.stamped_us);
        if (clocks_are_checked() &&
            llabs((int64_t)(queue->wall_ms - tasks_true_ms(at_us))) > (int64_t)tasks_leeway_ms())
            world_violate(run.world, "I21: the queue's wall clock is wrong by %" PRId64 " ms",
                          (int64_t)(queue->wall_ms - tasks_true_ms(at_us)));
        totals.stamped_by_wrong += clocks_are_checked() && host->wall_offset_us;
        run.stamped_us = at_us;
        run.stamped_ms = queue->steady_ms;
    }
}

static void check_entry(const struct host *host, const struct raft_entry *entry)
{
    uint64_t digest = digest_queue(member_queue(host->member));

    if (!run.digests[entry->index]) {
        check_clock(member_queue(host->member), entry);
        tasks_check_entry(member_queue(host->member), clocks_are_checked());
    } else if (run.digests[entry->index] != digest)
        world_violate(run.world, "I1: %s has another queue after entry %" PRIu64,
                      run.world->nodes[host->node].name, entry->index);
    run.digests[entry->index] = digest;
}

/* Every client has gone, and every delay has passed. */
static void check_end(const struct host *host)
{
    const struct queue *queue = member_queue(host->member);
    const char *name = run.world->nodes[host->node].name;

    for (uint32_t put = 0; put < run.put_count; put++) {
        const struct job *job = queue->buckets[run.puts[put].id % queue->bucket_count];

        while (job && job->id != run.puts[put].id)
            job = job->next;
        if (!job && run.puts[put].acknowledged && !run.puts[put].may_be_deleted)
            world_violate(run.world, "I13: the acknowledged job %" PRIu64 " is lost", run.puts[put].id);
        if (job && run.puts[put].deleted)
            world_violate(run.world, "I13: the deleted job %" PRIu64 " is back", job->id);
    }
    if (!member_is_serving(host->member))
        world_violate(run.world, "I8: %s has no session after the faults", name);
    for (unsigned i = 0; i < CLIENTS; i++)
        if (host->users[i].busy)
            world_violate(run.world, "I8: a client of %s still waits for a reply", name);
    if (queue->counts.by_state[JOB_RESERVED] || queue->counts.by_state[JOB_DELAYED])
        world_violate(run.world, "I8: jobs are still %s",
                      queue->counts.by_state[JOB_RESERVED] ? "reserved" : "delayed");
    tasks_check_end(queue);
}

/* ---- clients ---- */

static void on_reply(void *context, const struct reply *reply)
{
    struct host *host = context;
    struct user *user = reply->client ? &host->users[reply->client->number] : NULL;

    if (!user) {
        tasks_replied(host->node, reply);
        return;
    }
    if (reply->kind == REPLY_CLOSED && user->closing) {
        *user = (struct user){0};
        return;
    }
    if (!user->busy || reply->kind == REPLY_CLOSED ||
        (reply->kind == REPLY_INSERTED && (user->verb != VERB(PUT) || put_of(reply->job) != user->put))) {
        world_violate(run.world, "I14: a client gets a reply to a command that it is not waiting for");
        return;
    }
    user->busy = user->closing;
    if (reply->kind == REPLY_INSERTED) {
        run.puts[user->put].acknowledged = true;
        run.puts[user->put].id = reply->job->id;
        totals.acknowledged++;
    } else if (reply->kind == REPLY_RESERVED) {
        user->held = reply->job->id;
        user->held_put = put_of(reply->job);
    } else if (reply->kind == REPLY_DELETED) {
        run.puts[user->held_put].deleted = true;
        totals.deleted++;
    }
}

static void on_session_lost(void *context, const char *why)
{
    struct host *host = context;

    world_trace(run.world, host->node, "loses its session: %s", why);
    memset(host->users, 0, sizeof host->users);
    tasks_session_lost(host->node);
    totals.sessions_lost++;
}

static uint32_t one_of(uint32_t count)
{
    return (uint32_t)world_between(run.world, 0, count - 1);
}

static void act(struct host *host, struct user *user)
{
    static const Mha__JobVerb verbs[] = {VERB(PUT),
                                         VERB(PUT),
                                         VERB(PUT),
                                         VERB(RESERVE),
                                         VERB(RESERVE_WITH_TIMEOUT),
                                         VERB(RESERVE_WITH_TIMEOUT),
                                         VERB(DELETE),
                                         VERB(DELETE),
                                         VERB(DELETE),
                                         VERB(RELEASE),
                                         VERB(BURY),
                                         VERB(TOUCH),
                                         VERB(KICK),
                                         VERB(USE),
                                         VERB(WATCH),
                                         VERB(IGNORE),
                                         VERB(PAUSE_TUBE)};
    static const char *const tubes[TUBES] = {"default", "other"};
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;

    command.client = (uint32_t)(user - host->users);
    if (user->closing || (run.closing_time && !user->verb))
        return;
    if (run.closing_time || run.put_count == PUTS_MAX || world_chance(run.world, 10)) {
        user->busy = user->closing = true;
        member_submit(host->member, &command);
    } else if (!user->busy) {
        user->busy = true;
        command.verb = user->verb = verbs[one_of(sizeof verbs / sizeof verbs[0])];
        command.job = user->held;
        command.priority = one_of(3) * 1000;
        command.seconds = one_of(2) * one_of(3);
        command.ttr_s = world_chance(run.world, 200) ? 100000 : one_of(3);
        command.count = one_of(3);
        command.tube = (char *)tubes[one_of(TUBES)];
        if (command.verb == VERB(PUT)) {
            user->put = run.put_count++;
            if ((run.puts[user->put].long_delay = world_chance(run.world, 100)))
                command.seconds = LONG_DELAY_S;
            command.body = (ProtobufCBinaryData){sizeof user->put, (uint8_t *)&user->put};
        }
        if (command.verb == VERB(DELETE) && user->held)
            run.puts[user->held_put].may_be_deleted = true;
        member_submit(host->member, &command);
    }
    host->dirty = true;
}

/* ---- hosts ---- */

static struct letter copy(const void *data, size_t size, uint64_t at_us)
{
    return (struct letter){at_us, memcpy(malloc(size), data, size), size};
}

/* Raft gets it after the member's call, since the node may crash in any step of Raft. */
static uint64_t on_propose(void *context, const void *data, size_t size)
{
    struct host *host = context;

    if (host->proposal_count == LETTERS_MAX)
        return 0;
    host->proposals[host->proposal_count++] = copy(data, size, 0);
    return run.world->nodes[host->node].status.last_index + host->proposal_count;
}

static void on_send(void *context, uint64_t to, const void *data, size_t size)
{
    struct world *world = run.world;
    const struct world_config *config = &world->config;
    struct host *receiver = &run.hosts[world_node_of(world, to)];
    bool lost = world->cut[((struct host *)context)->node][receiver->node] ||
                world_chance(world, config->loss_permille);

    for (unsigned copies = lost ? 0 : 1 + world_chance(world, config->duplicate_permille); copies > 0;
         copies--) {
        uint64_t max_us =
            !run.closing_time && world_chance(world, 20) ? 8 * config->election_us : config->net_max_us;

        if (receiver->member && receiver->inbox_count < LETTERS_MAX)
            receiver->inbox[receiver->inbox_count++] =
                copy(data, size, world->now_us + world_between(world, 0, max_us));
    }
}

static void propose_all(struct host *host)
{
    for (unsigned i = 0; i < host->proposal_count; i++) {
        uint64_t term = run.world->nodes[host->node].status.term, index;

        if (host->member && world_propose(run.world, host->node, host->proposals[i].data,
                                          host->proposals[i].size, &index) == RAFT_OK) {
            CU_ASSERT_FATAL(index < INDEXES_MAX - 1000);
            host->proposed[index].term = term;
            host->proposed[index].at_us = run.world->now_us;
        }
        free(host->proposals[i].data);
    }
    host->proposal_count = 0;
}

static void turn(struct world *world, void *context)
{
    struct host *host = context;
    struct raft_status raft = world->nodes[host->node].status;
    struct member_time time = {world_clock_us(world, host->node),
                               (uint64_t)((int64_t)(world->now_us + TASKS_EPOCH_US) + host->wall_offset_us)};
    struct member_time agreed;

    world_at(world, world->now_us + world_between(world, 1, world->config.heartbeat_us / 2), turn, host);
    if (!host->member || !world_is_running(world, host->node))
        return;
    if (host->applied_term != raft.term || world->nodes[host->node].applied_index < raft.current_index)
        raft.ready = raft.current = false; /* as group_status does */
    for (unsigned i = host->inbox_count; i-- > 0;)
        if (host->inbox[i].at_us <= world->now_us) {
            member_receive(host->member, &raft, time, host->inbox[i].data, host->inbox[i].size);
            host->dirty = true;
            free(host->inbox[i].data);
            host->inbox[i] = host->inbox[--host->inbox_count];
        }
    if (world_chance(world, 500))
        act(host, &host->users[one_of(CLIENTS)]);
    agreed = member_read_clock(host->member, time);
    host->dirty |=
        tasks_turn(host->node, raft.ready && agreed.wall_us, agreed, run.closing_time) || !agreed.wall_us;
    if (host->dirty || time.now_us >= host->next_us)
        host->next_us = member_step(host->member, &raft, time);
    host->dirty = false;
    propose_all(host);
}

static void on_started(struct world *world, unsigned node, void *context)
{
    static const struct member_callbacks callbacks = {on_propose, on_send, on_reply, on_session_lost};
    struct member_config config = {world->nodes[node].id, world_random(world), world->config.election_us,
                                   JOBS_MAX, 1 << 20};
    struct host *host = context;

    if (!host->member) /* its snapshot comes first */
        tasks_host_started(node, host->member = member_new(&config, &callbacks, host));
}

static void on_stopped(struct world *world, unsigned node, void *context)
{
    struct host *host = context;

    (void)world;
    tasks_host_stopped(node);
    member_free(host->member);
    host->member = NULL;
    host->applied_term = 0;
    memset(host->users, 0, sizeof host->users);
    while (host->inbox_count)
        free(host->inbox[--host->inbox_count].data);
}

static void on_applied(struct world *world, unsigned node, const struct raft_entry *entry, void *context)
{
    struct host *host = context;
    struct error err;

    host->applied_term = entry->term;
    host->dirty = true;
    if (entry->kind != RAFT_ENTRY_COMMAND)
        return;
    if (member_apply(host->member, entry->index, entry->data, entry->size, &err) != ERR_OK)
        world_violate(world, "I10: %s: %s", world->nodes[node].name, err.text);
    check_entry(host, entry);
}

static void *on_save(struct world *world, unsigned node, size_t *size, void *context)
{
    uint8_t *state;

    (void)world;
    (void)node;
    CU_ASSERT_FATAL(queue_pack(member_queue(((struct host *)context)->member), &state, size));
    CU_ASSERT(*size <= queue_bytes(member_queue(((struct host *)context)->member)));
    return state;
}

static void on_restored(struct world *world, unsigned node, uint64_t index, const void *state, size_t size,
                        void *context)
{
    struct host *host = context;
    struct error err;

    on_started(world, node, host);
    host->applied_term = world->nodes[node].machine.term;
    totals.snapshots++;
    if (index && member_restore(host->member, index, state, size, &err) != ERR_OK)
        world_violate(world, "I10: %s: %s", world->nodes[node].name, err.text);
}

/* ---- a run ---- */

/* Not before the first entry, without which no clock can be told from a right one. */
static void set_clock(struct world *world, unsigned node)
{
    static const int hours[] = {-15, -1, 0, 1, 15};

    if (run.one_wrong_clock && !run.stamped_us)
        return;
    for (unsigned i = 0; run.one_wrong_clock && i < world->node_count; i++)
        run.hosts[i].wall_offset_us = 0;
    run.hosts[node].wall_offset_us = (run.one_wrong_clock ? hours[one_of(5)] : (int)one_of(3) - 1) * HOUR_US;
    world_trace(world, node, "sets its clock to %+" PRId64 " h", run.hosts[node].wall_offset_us / HOUR_US);
}

static void strike(struct world *world)
{
    uint64_t election_us = world->config.election_us;
    unsigned node = world_leader(world) < world->node_count && world_chance(world, 500)
                        ? world_leader(world)
                        : one_of(world->node_count);

    switch (one_of(10)) {
    case 0:
        world_crash(world, node, one_of(1001));
        break;
    case 1:
        if (world->nodes[node].up)
            world_crash_after(world, node, 1 + one_of(20), one_of(1001));
        break;
    case 2:
        for (unsigned other = 0; other < world->node_count; other++) {
            world_cut(world, node, other, other != node);
            world_cut(world, other, node, other != node && world_chance(world, 800));
        }
        break;
    case 3:
        if (world->nodes[node].up)
            world_pause(world, node, world_between(world, 1, 8 * election_us));
        break;
    case 4:
    case 5:
        set_clock(world, node);
        break;
    default:
        world_heal(world);
        for (unsigned i = 0; i < world->node_count; i++)
            world_start(world, i);
    }
}

/* In half of the groups that can spare one, a host stays down with whatever its clients had reserved. */
static void settle(struct world *world)
{
    unsigned dead =
        world->node_count > 1 && world_chance(world, 500) ? one_of(world->node_count) : world->node_count;

    chaos_end(world);
    world->config.loss_permille = 0;
    world_run(world, world->now_us + 10 * world->config.election_us);
    if (dead < world->node_count)
        world_crash(world, dead, 0);
    run.closing_time = true;
    /* Each later wall clock ends the delays that began on the one before. */
    for (int step = 0; step < 2 || (step < 20 && !tasks_are_idle(member_queue(run.hosts[dead == 0].member)));
         step++) {
        for (unsigned i = 0; i < world->node_count; i++)
            run.hosts[i].wall_offset_us = (2 + step) * HOUR_US;
        world_run(world, world->now_us + 25 * world->config.election_us);
    }
    for (unsigned i = 0; i < world->node_count; i++)
        if (i != dead)
            check_end(&run.hosts[i]);
    totals.timeouts += member_queue(run.hosts[dead == 0].member)->timeouts;
}

static bool run_seed(uint64_t seed)
{
    struct world_config config = chaos_config(seed);
    struct world *world;
    bool good;

    config.data_nodes = 1 + 2 * (unsigned)(seed % 5 ? 1 + (seed % 5 == 1) : 0);
    config.arbiters = config.spares = 0;
    config.chunk_bytes *= 20;
    config.compact_every *= 4;
    memset(&run, 0, sizeof run);
    run.one_wrong_clock = config.data_nodes > 1 && seed % 3;
    world = run.world = world_new(&config);
    tasks_begin(world);
    world->trace = getenv("TRACE") != NULL;
    for (unsigned i = 0; i < world->node_count; i++) {
        run.hosts[i].node = i;
        world->nodes[i].hooks = (struct world_hooks){&run.hosts[i], on_started,  on_stopped, on_applied,
                                                     on_save,       on_restored, NULL};
        world_start(world, i);
        world_at(world, world->now_us + 1, turn, &run.hosts[i]);
    }
    for (unsigned i = 0;
         i < STRIKES && world_run(world, world->now_us + world_between(world, 0, 4 * config.election_us));
         i++)
        strike(world);
    if (!world->violation[0])
        settle(world);
    good = !world->violation[0];
    if (!good)
        printf("\n  seed %" PRIu64 " (%u): %s\n", seed, config.data_nodes, world->violation);
    fflush(stdout);
    for (unsigned i = 0; i < world->node_count; i++)
        on_stopped(world, i, &run.hosts[i]);
    world_free(world);
    return good;
}

static void test_seeds(void)
{
    uint64_t first = strtoull(getenv("FIRST") ?: "1", NULL, 10),
             seeds = strtoull(getenv("SEEDS") ?: "20", NULL, 10);

    for (uint64_t seed = first; seed < first + seeds; seed++)
        CU_ASSERT_FATAL(run_seed(seed));
    printf("\n  %" PRIu64 " seeds: %" PRIu64 " jobs acknowledged, %" PRIu64 " deleted, %" PRIu64
           " reservations timed out, %" PRIu64 " sessions lost, %" PRIu64 " snapshots loaded\n",
           seeds, totals.acknowledged, totals.deleted, totals.timeouts, totals.sessions_lost,
           totals.snapshots);
    printf("  %" PRIu64 " processes launched, %" PRIu64 " tasks done, %" PRIu64 " unclear, %" PRIu64
           " instants fired\n",
           tasks_totals.launched, tasks_totals.done, tasks_totals.unclear, tasks_totals.fired);
    printf("  %" PRIu64 " entries stamped by a leader whose own clock was the wrong one\n",
           totals.stamped_by_wrong);
    CU_ASSERT(seeds < 20 || totals.stamped_by_wrong);
    CU_ASSERT(seeds < 20 || (tasks_totals.done && tasks_totals.unclear && tasks_totals.fired));
    CU_ASSERT(seeds < 20 || (totals.acknowledged && totals.deleted && totals.timeouts &&
                             totals.sessions_lost && totals.snapshots));
}

int main(void)
{
    unsigned failures;

    CU_initialize_registry();
    CU_add_test(CU_add_suite("the job queue under random faults", NULL, NULL), "seeds", test_seeds);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
