#include "tests/sim/jobs_tasks.h"

#include <inttypes.h>

#include "common/base/digest.h"
#include "common/base/message.h"
#include "jobs/queue/owned.h"
#include "jobs/run/runner.h"

#define LEASE_ELECTIONS 8
#define PERIOD_ELECTIONS 4
#define PROCESSES_MAX 4096
#define IDS_MAX 65536
#define FIRINGS_MAX 4096
#define ACTION(name) MHA__JOBS_ACTION__JOBS_##name

/* It knows nothing of its runner's crashes and pauses, and dies as late as a supervisor may let it. Times are
 * the world's. */
struct process {
    uint64_t job, group; /* no two of a group may run at once; 0: none */
    uint64_t ends_us, killed_us;
};

struct host {
    struct member *member;
    struct runner *runner; /* NULL: down */
    struct process *slots[RUNNER_SLOTS];
    uint64_t now_us; /* by its own clock */
};

static struct {
    struct world *world;
    struct host hosts[WORLD_NODES_MAX];
    char *names[WORLD_NODES_MAX];
    bool closing, submitted;
    struct process processes[PROCESSES_MAX];
    unsigned process_count;
    struct {
        bool acknowledged, has_result, seen;
    } jobs[IDS_MAX];
    uint64_t firings[FIRINGS_MAX], last_result, fired_ms[2];
    unsigned firing_count;
} run;

struct tasks_totals tasks_totals;

static const char *const schedule_names[] = {"a", "b"};

static uint64_t one_of(uint64_t count)
{
    return world_between(run.world, 0, count - 1);
}

static uint64_t elections_us(uint64_t count)
{
    return count * run.world->config.election_us;
}

/* ---- the runner's callbacks ---- */

static void on_submit(void *context, const Mha__JobStep *step)
{
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;

    command.step = (Mha__JobStep *)step;
    run.submitted = true;
    member_submit(((struct host *)context)->member, &command);
}

static bool lives(const struct process *process)
{
    return run.world->now_us < process->ends_us && run.world->now_us < process->killed_us;
}

/* Its host's clock may be 5 % slow, and the last kill comes a second late. */
static void on_extend(void *context, unsigned slot, uint64_t until_us)
{
    struct host *host = context;
    uint64_t left_us = until_us > host->now_us ? until_us - host->now_us : 0;

    if (lives(host->slots[slot]))
        host->slots[slot]->killed_us = run.world->now_us + left_us * 106 / 100 + 1000000;
}

static enum error_code on_launch(void *context, unsigned slot, const struct job *task, uint64_t until_us,
                                 struct error *err)
{
    struct process *process = &run.processes[run.process_count];
    const Mha__JobInfo *info = task->info;
    uint64_t length_us =
        world_between(run.world, 1, elections_us(run.closing || one_of(3) ? 1 : 4 * LEASE_ELECTIONS));

    if (run.process_count == PROCESSES_MAX || world_chance(run.world, 30))
        return error_set(err, ERR_IO, "no process");
    *process = (struct process){task->id, 0, run.world->now_us + length_us, UINT64_MAX};
    if (jobs_verbs[queue_verb_of(task)].disruptive)
        process->group = 1;
    else if (info->schedule[0])
        process->group = digest_text(digest_text(DIGEST_BEGIN, info->schedule), info->order->on);
    for (const struct process *other = run.processes; other < process; other++)
        if (lives(other) && other->job == task->id)
            world_violate(run.world, "I16: job %" PRIu64 " runs twice at once", task->id);
        else if (lives(other) && other->group && other->group == process->group)
            world_violate(run.world, "I16: job %" PRIu64 " overlaps with job %" PRIu64, task->id, other->job);
    ((struct host *)context)->slots[slot] = process;
    on_extend(context, slot, until_us);
    run.process_count++;
    tasks_totals.launched++;
    return ERR_OK;
}

static void on_stop(void *context, unsigned slot)
{
    struct process *process = ((struct host *)context)->slots[slot];
    uint64_t at_us = run.world->now_us + world_between(run.world, 0, elections_us(2));

    process->ends_us = process->ends_us < at_us ? process->ends_us : at_us;
}

static uint64_t next_instant(void *context, const Mha__Schedule *schedule, uint64_t after_ms)
{
    uint64_t period_ms = run.closing ? 1000 * 3600000ull : elections_us(PERIOD_ELECTIONS) / 1000;

    (void)context;
    (void)schedule;
    return (after_ms / period_ms + 1) * period_ms;
}

/* ---- hosts ---- */

void tasks_begin(struct world *world)
{
    memset(&run, 0, sizeof run);
    run.world = world;
    for (unsigned i = 0; i < world->node_count; i++)
        run.names[i] = world->nodes[i].name;
}

void tasks_host_started(unsigned node, struct member *member)
{
    static const struct runner_callbacks callbacks = {on_submit, on_launch, on_extend, on_stop, next_instant};
    struct host *host = &run.hosts[node];

    *host = (struct host){.member = member};
    host->runner = runner_new(world_random(run.world), (uint32_t)(elections_us(LEASE_ELECTIONS) / 1000),
                              &callbacks, host);
}

void tasks_host_stopped(unsigned node)
{
    runner_free(run.hosts[node].runner);
    run.hosts[node].runner = NULL;
}

static void ask(const struct host *host, uint64_t wall_ms)
{
    static const Mha__JobsAction actions[] = {ACTION(ADD),   ACTION(ADD),    ACTION(ADD),   ACTION(CANCEL),
                                              ACTION(RETRY), ACTION(RETRY),  ACTION(SET),   ACTION(SET),
                                              ACTION(PAUSE), ACTION(RESUME), ACTION(RESUME)};
    static const char *const verbs[] = {"script", "script", "script", "switchover", "restart"};
    const struct job *task = queue_task_at(member_queue(host->member), (enum job_state)one_of(JOB_STATES), 0);
    Mha__JobCommand command = MHA__JOB_COMMAND__INIT;
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    Mha__Schedule schedule = MHA__SCHEDULE__INIT;
    Mha__JobOrder order = MHA__JOB_ORDER__INIT, *orders = &order;

    request.action = actions[one_of(sizeof actions / sizeof actions[0])];
    order.verb = (char *)verbs[one_of(sizeof verbs / sizeof verbs[0])];
    order.tries = (uint32_t)one_of(4);
    if (jobs_verb_of(order.verb) == JOBS_SCRIPT) {
        order.on = (char *)(one_of(4) ? "any" : "each");
        order.args = &order.verb;
        order.n_args = 1;
    }
    if (request.action == ACTION(ADD))
        order.key = (char *)(one_of(2) ? "key" : "");
    if (request.action == ACTION(ADD) && !one_of(4))
        order.at_ms = tasks_true_ms(run.world->now_us) + 600000;
    request.name = schedule.name = (char *)schedule_names[one_of(2)];
    schedule.order = &order;
    schedule.cron = (char *)(one_of(2) ? "one" : "another");
    schedule.overlap = (char *)(one_of(2) ? "skip" : "queue");
    request.schedule = &schedule;
    request.orders = &orders;
    request.n_orders = 1;
    request.id = task ? task->id : 0;
    request.role = (char *)"admin";
    request.hosts = run.names;
    request.n_hosts = run.world->node_count;
    request.next_ms = next_instant(
        NULL, NULL, wall_ms - one_of(2) * elections_us(PERIOD_ELECTIONS) / 1000); /* a clock that is behind */
    command.request = &request;
    command.job = 1;
    run.submitted = true;
    member_submit(host->member, &command);
}

bool tasks_turn(unsigned node, bool leads, struct member_time time, bool closing)
{
    struct runner_facts facts = {run.names[node], run.names, run.world->node_count, run.names[0], node != 0};
    struct host *host = &run.hosts[node];

    run.closing = closing;
    run.submitted = false;
    host->now_us = time.now_us;
    for (unsigned slot = 0; slot < RUNNER_SLOTS; slot++) {
        Mha__JobEnding ending = MHA__JOB_ENDING__INIT;

        if (!host->slots[slot] || lives(host->slots[slot]))
            continue;
        ending.lost = host->slots[slot]->killed_us < host->slots[slot]->ends_us;
        ending.done = !ending.lost && one_of(4);
        host->slots[slot] = NULL;
        runner_ended(host->runner, slot, world_chance(run.world, 30) ? NULL : &ending);
    }
    if (!closing && time.wall_us && world_chance(run.world, 8))
        ask(host, time.wall_us / 1000);
    runner_step(host->runner, member_queue(host->member), &facts, leads, time);
    return run.submitted;
}

void tasks_session_lost(unsigned node)
{
    runner_session_lost(run.hosts[node].runner);
}

/* ---- checkers ---- */

static void note_firing(const Mha__JobInfo *info)
{
    uint64_t firing = digest_number(digest_text(digest_text(DIGEST_BEGIN, info->schedule), info->order->on),
                                    info->instant_ms);

    if (!info->schedule[0] || run.firing_count == FIRINGS_MAX)
        return;
    for (unsigned i = 0; i < run.firing_count; i++)
        if (run.firings[i] == firing)
            world_violate(run.world, "I17: schedule %s has fired twice for one instant", info->schedule);
    run.firings[run.firing_count++] = firing;
    run.fired_ms[info->schedule[0] - 'a'] = info->instant_ms;
    tasks_totals.fired++;
}

static void note_job(const Mha__JobInfo *info)
{
    if (!info->id || !run.jobs[info->id % IDS_MAX].seen)
        note_firing(info);
    run.jobs[info->id % IDS_MAX].seen = true;
}

void tasks_replied(unsigned node, const struct reply *reply)
{
    if (reply->kind == REPLY_ANSWER && reply->ticket == 0)
        runner_answered(run.hosts[node].runner);
    for (size_t i = 0; reply->kind == REPLY_ANSWER && i < reply->answer->n_jobs; i++)
        run.jobs[reply->answer->jobs[i]->id % IDS_MAX].acknowledged = true;
    if (reply->kind != REPLY_RESULT || reply->result->number <= run.last_result)
        return;
    run.last_result = reply->result->number;
    note_job(reply->result);
    run.jobs[reply->result->id % IDS_MAX].has_result |= strcmp(reply->result->state, "waiting") != 0;
    tasks_totals.done += strcmp(reply->result->state, "done") == 0;
    tasks_totals.unclear += strcmp(reply->result->state, "unclear") == 0;
}

static uint64_t digest_message(const ProtobufCMessage *message)
{
    size_t size;
    uint8_t *bytes = memory_or_exit(message_pack(message, &size));
    uint64_t digest = digest_bytes(DIGEST_BEGIN, bytes, size);

    free(bytes);
    return digest;
}

uint64_t tasks_digest(const struct queue *queue)
{
    uint64_t sum = digest_number(digest_message(&queue->board->counters->base), queue->board->last_result);
    const struct job *task;

    for (size_t i = 0; i < queue->board->n_schedules; i++)
        sum += digest_number(digest_number(DIGEST_BEGIN, queue->board->schedules[i]->next_ms),
                             queue->board->schedules[i]->fired_ms);
    for (enum job_state state = 0; state < JOB_STATES; state++)
        for (uint32_t i = 0; (task = queue_task_at(queue, state, i)); i++)
            sum += digest_number(digest_message(&task->info->base), task->key * JOB_STATES + state);
    return sum;
}

/* A reading may take a second. And a member that hears no right clock has only its own steady one, which may be 5 %
 * off. */
uint64_t tasks_leeway_ms(void)
{
    return 2000 + run.world->now_us / 1000 * 6 / 100;
}

/* `due_ms` is that of its order, or of its next try. */
static void check_time(const struct job *task)
{
    uint64_t latest_ms = tasks_true_ms(run.world->now_us) + tasks_leeway_ms();

    if (task->info->instant_ms > latest_ms)
        world_violate(run.world, "I21: schedule %s has fired early", task->info->schedule);
    if (task->state != JOB_DELAYED && task->info->due_ms > latest_ms)
        world_violate(run.world, "I21: job %" PRIu64 " is ready before its time", task->id);
}

void tasks_check_entry(const struct queue *queue, bool timely)
{
    const struct job *task;
    unsigned with_key = 0;

    for (enum job_state state = 0; state < JOB_STATES; state++)
        for (uint32_t i = 0; (task = queue_task_at(queue, state, i)); i++) {
            note_job(task->info);
            if (timely)
                check_time(task);
            with_key += strcmp(task->info->order->key, "key") == 0;
        }
    if (with_key > 1)
        world_violate(run.world, "I14: two open jobs have the same key");
}

bool tasks_are_idle(const struct queue *queue)
{
    return !queue_task_at(queue, JOB_RESERVED, 0) && !queue_task_at(queue, JOB_DELAYED, 0);
}

void tasks_check_end(const struct queue *queue)
{
    const struct job *task;

    for (uint64_t id = 1; id <= queue->last_job && id < IDS_MAX; id++)
        if (run.jobs[id].acknowledged && !run.jobs[id].has_result && !queue_job(queue, id))
            world_violate(run.world, "I13: the acknowledged job %" PRIu64 " has gone without a result", id);
    for (size_t i = 0; i < queue->board->n_schedules; i++) {
        const Mha__Schedule *schedule = queue->board->schedules[i];

        if (schedule->fired_ms != run.fired_ms[schedule->name[0] - 'a'])
            world_violate(run.world, "I17: an instant of schedule %s has left no job and no result",
                          schedule->name);
        if (!schedule->paused && schedule->next_ms < queue->wall_ms)
            world_violate(run.world, "I8: schedule %s is overdue", schedule->name);
    }
    if ((task = queue_task_at(queue, JOB_RESERVED, 0)))
        world_violate(run.world, "I8: job %" PRIu64 " is still running", task->id);
    for (uint32_t i = 0; (task = queue_task_at(queue, JOB_READY, i)); i++)
        if (strcmp(task->info->order->on, "any") == 0)
            world_violate(run.world, "I8: no host takes job %" PRIu64, task->id);
}
