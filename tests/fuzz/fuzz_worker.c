/* What the agent sends to its dbworker (dbworker). fuzz: runs=2500 max_len=4096
 *
 * Steps are DbRequests over a real socket into the worker's own reader; the control byte ends the operation
 * under way. The database behind it is a stub that notes what is asked. Nothing is begun that the rules
 * forbid: an opening without a live lease of its epoch (I6), anything of an older epoch than was seen (I5),
 * two operations at once. */
#include <sanitizer/lsan_interface.h>
#include <setjmp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dbworker/worker.h"
#include "tests/fuzz/fuzz.h"

static jmp_buf ended;
#define _exit(status) longjmp(ended, 1 + (status))
#include "dbworker/worker.c"
#include "dbworker/worker_check.c"
#include "dbworker/worker_request.c"
#undef _exit

static const char *const words[] = {"192.0.2.1", "alpha", "its lease was ended", NULL};
static struct worker worker;
static uint64_t epoch_seen;
static unsigned jobs, checks;
static bool listening;

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    return fuzz_mutate_steps(&mha__db_request__descriptor, words, data, size, max_size, seed);
}

/* ---- the worker's other parts ---- */

void worker_judge(struct worker *of)
{
    FUZZ_CHECK(of->permit.lease.epoch_seen >= epoch_seen, "the highest epoch seen never goes back (I5)");
    epoch_seen = of->permit.lease.epoch_seen;
}

void worker_fence(struct worker *of, const char *reason, uint64_t id)
{
    (void)id;
    FUZZ_CHECK(strlen(reason) <= DBWORKER_REQUEST_BYTES_MAX, "a reason is bounded by its packet");
    permit_server_gone(&of->permit);
}

void worker_keep_pause_note(struct worker *of)
{
    (void)of;
}

void worker_server_ends(struct worker *of)
{
    (void)of;
}

void worker_kill_remains(struct worker *of, uint64_t now_us)
{
    (void)of;
    (void)now_us;
}

void worker_watch(struct worker *of, uint64_t interval_us, uint64_t duration_us)
{
    (void)of;
    (void)interval_us;
    (void)duration_us;
}

void worker_probe(struct worker *of)
{
    worker_answer_operation(of, 0, 0, "");
    of->schedule.again = false;
}

bool worker_probe_again(struct worker *of)
{
    if (!of->schedule.again)
        return false;
    worker_probe(of);
    return true;
}

bool worker_observe_start(struct worker *of)
{
    return worker_health_start(of, NULL);
}

bool worker_fence_start(struct worker *of, void (*lease_ends)(void *))
{
    (void)of;
    (void)lease_ends;
    return true;
}

/* ---- timers and threads: the loop never runs ---- */

struct timer *timer_new(struct event_base *base, void (*due)(void *), void *context)
{
    (void)base;
    (void)due;
    return context;
}

void timer_set(struct timer *timer, uint64_t at_us)
{
    (void)timer;
    (void)at_us;
}

uint64_t timer_late_us(const struct timer *timer, uint64_t now_us)
{
    (void)timer;
    (void)now_us;
    return 0;
}

bool task_start(struct task *task, const char *name, struct event_base *base, task_job done, void *context)
{
    (void)name;
    (void)base;
    (void)context;
    (void)done;
    task->busy = false;
    return true;
}

void task_run(struct task *task, task_job job, void *context)
{
    FUZZ_CHECK(!task->busy, "one operation at a time");
    if (task == &worker.check->task) {
        FUZZ_CHECK(worker.check->running.id != 0 &&
                       memchr(worker.check->running.host, 0, sizeof worker.check->running.host),
                   "a check has a number, and its text ends");
        task->busy = true;
        checks++;
        job(context);
        return;
    }
    if (task != &worker.requests->task)
        return; /* a visit, which would connect to whatever the input names */
    FUZZ_CHECK(worker.ops.running.id != 0, "an operation has a number");
    FUZZ_CHECK(memchr(worker.ops.running.order.host, 0, sizeof worker.ops.running.order.host) &&
                   memchr(worker.ops.running.order.node, 0, sizeof worker.ops.running.order.node),
               "its texts end");
    if (worker.ops.running.order.op == DB_OP_OPEN)
        FUZZ_CHECK(lease_lives(&worker.permit.lease, clock_now_us(), worker.ops.running.order.epoch),
                   "nothing is opened without a live lease of its epoch (I6)");
    if (worker.ops.running.order.op >= DB_OP_FOLLOW)
        FUZZ_CHECK(worker.ops.running.order.epoch >= epoch_seen, "nothing is done for an older epoch (I5)");
    if (worker.ops.running.order.op == DB_OP_FOLLOW)
        FUZZ_CHECK(worker.ops.running.order.host[0] && worker.ops.running.order.port &&
                       worker.ops.running.order.port < 65536,
                   "whom to follow is named");
    task->busy = true;
    jobs++;
    job(context);
}

/* ---- the database ---- */

static enum error_code do_simple(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    (void)adapter;
    (void)call;
    return jobs % 5 ? ERR_OK : error_set(err, ERR_REFUSED, "no");
}

static enum error_code do_follow(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    FUZZ_CHECK(call->order->host[0] && call->order->port, "whom to follow is named");
    return do_simple(adapter, call, err);
}

static enum error_code do_promote(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    FUZZ_CHECK(call->order->epoch && call->order->node[0], "a promotion names its epoch and node");
    snprintf(call->position, sizeof call->position, "0-1-1");
    return do_simple(adapter, call, err);
}

static enum error_code do_acknowledging(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    FUZZ_CHECK(call->order->node[0], "whose acknowledgements is told");
    return do_simple(adapter, call, err);
}

static enum error_code do_check(struct adapter *adapter, struct adapter_call *call,
                                const struct check_request *request, struct findings *findings,
                                struct error *err)
{
    FUZZ_CHECK(request && request->source_host, "what to look at is told");
    (void)findings;
    return do_simple(adapter, call, err);
}

static void do_interrupt(struct adapter *adapter, enum adapter_connection conn)
{
    (void)adapter;
    (void)conn;
}

static const struct adapter_kind kind = {.operations = {[DB_OP_CLOSE] = do_simple,
                                                        [DB_OP_FREEZE] = do_simple,
                                                        [DB_OP_DRAIN] = do_simple,
                                                        [DB_OP_FOLLOW] = do_follow,
                                                        [DB_OP_PROMOTE] = do_promote,
                                                        [DB_OP_OPEN] = do_simple,
                                                        [DB_OP_SET_COMMIT_RULE] = do_simple,
                                                        [DB_OP_SET_ACKNOWLEDGING] = do_acknowledging},
                                         .check = do_check,
                                         .interrupt = do_interrupt};

/* ---- the test ---- */

/* Answers come for requests with a number only, and are replies. */
static void read_answers(int fd)
{
    uint8_t packet[WORKER_MESSAGE_BYTES];
    ssize_t size;

    while ((size = recv(fd, packet, sizeof packet, MSG_DONTWAIT)) > 0) {
        Mha__DbReply *reply = mha__db_reply__unpack(NULL, (size_t)size, packet);
        FUZZ_CHECK(reply && reply->id != 0 && (reply->error[0] || checks) && reply->observation,
                   "a refusal, or what a check has found, is a whole reply");
        mha__db_reply__free_unpacked(reply, NULL);
    }
}

/* Deadlines in a packet are from now, unless they are far: the input knows no clock. */
static size_t with_deadline(const struct fuzz_step *step, uint8_t *out, size_t room)
{
    Mha__DbRequest *request = mha__db_request__unpack(NULL, step->size, step->data);
    size_t size = step->size < room ? step->size : room;

    memcpy(out, step->data, size);
    if (request && request->body_case == MHA__DB_REQUEST__BODY_LEASE && (step->control & 64)) {
        request->lease->deadline_us = clock_now_us() + 3600000000u;
        if (mha__db_request__get_packed_size(request) <= room)
            size = mha__db_request__pack(request, out);
    }
    if (request)
        mha__db_request__free_unpacked(request, NULL);
    return size;
}

static void play(struct fuzz_input *input, int fd)
{
    struct fuzz_step step;
    uint8_t packet[DBWORKER_REQUEST_BYTES_MAX + 64];

    while (fuzz_next_step(input, &step)) {
        size_t size = with_deadline(&step, packet, sizeof packet);
        if (size > 0)
            FUZZ_CHECK(send(fd, packet, size, MSG_DONTWAIT) == (ssize_t)size, "the socket takes it");
        __lsan_disable(); /* an end leaves behind the request that brought it */
        listening = true;
        worker_listen(&worker);
        follow_up_events(&worker);
        listening = false;
        __lsan_enable();
        read_answers(fd);
        if (worker.requests->task.busy && !(step.control & 1)) {
            worker.requests->task.busy = false;
            on_ops_done(&worker);
            follow_up_events(&worker);
            read_answers(fd);
        }
        if (worker.check->task.busy && (step.control & 4)) {
            worker.check->task.busy = false;
            on_check_done(&worker);
            follow_up_events(&worker);
            read_answers(fd);
        }
        if (step.control & 2)
            worker.permit.fencing = !worker.permit.fencing;
    }
}

/* The program itself leaves that to its exit. */
static void free_worker_parts(void)
{
    void *parts[] = {worker.kill_command, worker.login,   worker.disk,       worker.commits,
                     worker.brake,        worker.trouble, worker.health,     worker.galera,
                     worker.report,       worker.records, worker.gtid_reset, worker.check,
                     worker.housekeeping, worker.upkeep,  worker.requests,   worker.visits};

    event_free(worker.requests->shutdown_event);
    close(worker.ops.call.shutdown_fd);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        free(parts[i]);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc;
    (void)argv;
    log_set_level((enum log_level) - 1);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct event_base *base;
    struct fuzz_input input = {data, size};
    int ends[2];

    if (!base)
        base = event_base_new();
    FUZZ_CHECK(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) == 0, "there are sockets");
    memset(&worker, 0, sizeof worker);
    epoch_seen = 0;
    jobs = checks = 0;
    worker.base = base;
    worker.kind = &kind;
    worker.settings.kind = db_kind_find("mariadb");
    worker.agent_fd = ends[0];
    worker.state = MHA__DB_STATE__DB_UP;
    worker.server.incarnation = 1;
    snprintf(worker.node, sizeof worker.node, "alpha");
    FUZZ_CHECK(worker_start(&worker), "it starts");
    if (setjmp(ended) == 0)
        play(&input, ends[1]);
    else if (listening)
        __lsan_enable();
    listening = false;
    FUZZ_CHECK(!worker.permit.ending || worker.permit.told_to_stop,
               "it ends when it is told to, and for nothing else");
    free_worker_parts();
    close(ends[0]);
    close(ends[1]);
    return 0;
}
