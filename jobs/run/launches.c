#include "jobs/run/launches.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "common/base/child.h"
#include "common/base/message.h"
#include "common/base/program_path.h"
#include "common/net/frames.h"
#include "common/status/dial.h"
#include "common/status/status.h"
#include "jobs/queue/owned.h"
#include "jobs/run/supervisor.h"

/* Also after an upgrade has replaced the file. */
#define THIS_PROGRAM "/proc/self/exe"

struct launch {
    struct launches *launches;
    struct bufferevent *socket; /* NULL: free */
    struct child supervisor;    /* none for a script */
    uint64_t job;
};

struct launches {
    struct event_base *base;
    const struct jobs_settings *settings;
    struct runner *runner;
    struct event *work;
    struct launch slots[RUNNER_SLOTS];
};

/* ---- what is run ---- */

#define ADD_TEXT(launch, field, ...)                                         \
    do {                                                                     \
        OWNED_ADD(launch, field, NULL);                                      \
        owned_print(&(launch)->field[(launch)->n_##field - 1], __VA_ARGS__); \
    } while (0)

static void add_words(Mha__JobLaunch *launch, const char *const *words)
{
    for (; *words; words++)
        OWNED_ADD(launch, args, owned_text(*words));
}
#define ADD_WORDS(launch, ...) add_words(launch, (const char *const[]){__VA_ARGS__, NULL})

/* The one beside this program comes first, as in a build directory. */
static void add_program(Mha__JobLaunch *launch, const char *name)
{
    char folder[PATH_MAX] = "", path[PATH_MAX];

    if (readlink(THIS_PROGRAM, folder, sizeof folder - 1) > 0)
        *strrchr(folder, '/') = '\0';
    ADD_WORDS(launch, program_path_find(folder, name, path) ? path : name);
}

static void add_command(Mha__JobLaunch *launch, const struct jobs_settings *settings, const struct job *task)
{
    const Mha__JobInfo *info = task->info;
    const Mha__JobOrder *order = info->order;

    switch (queue_verb_of(task)) {
    case JOBS_SCRIPT:
        for (size_t i = 0; i < order->n_args; i++)
            ADD_WORDS(launch, order->args[i]);
        break;
    case JOBS_SWITCHOVER:
        add_program(launch, "mhactl");
        ADD_WORDS(launch, "-s", settings->agent_socket, "switchover");
        ADD_TEXT(launch, args, "--reason=job %" PRIu64 " of %s", task->id, info->by);
        if (order->n_args)
            ADD_TEXT(launch, args, "--to=%s", order->args[0]);
        break;
    case JOBS_COMPARE:
        add_program(launch, "mhactl");
        ADD_WORDS(launch, "-s", settings->agent_socket, "verify");
        break;
    case JOBS_RESTART:
        ADD_WORDS(launch, THIS_PROGRAM,
                  order->n_args && info->n_hosts_done == 0 ? "--restart-in-place" : "--restart-server",
                  settings->path);
        break;
    default:
        add_program(launch, "mha4rdb-backup");
        ADD_WORDS(launch, "-c", settings->backup_path,
                  queue_verb_of(task) == JOBS_BACKUP ? "now" : order->verb);
    }
}

static Mha__JobLaunch *describe_launch(const struct jobs_settings *settings, const struct job *task,
                                       uint64_t until_us)
{
    Mha__JobLaunch *launch = owned_new(&mha__job_launch__descriptor);
    char instant[STATUS_TIME_BYTES];

    add_command(launch, settings, task);
    status_wall_time(task->info->instant_ms * 1000, instant);
    ADD_TEXT(launch, env, "MHA4RDB_CLUSTER=%s", settings->cluster);
    ADD_TEXT(launch, env, "MHA4RDB_NODE=%s", settings->group.node);
    ADD_TEXT(launch, env, "MHA4RDB_JOB=%" PRIu64, task->id);
    ADD_TEXT(launch, env, "MHA4RDB_JOB_TOKEN=%" PRIu64, task->info->token);
    ADD_TEXT(launch, env, "MHA4RDB_JOB_TRY=%" PRIu32, task->reserves);
    ADD_TEXT(launch, env, "MHA4RDB_SCHEDULE=%s", task->info->schedule);
    ADD_TEXT(launch, env, "MHA4RDB_SCHEDULE_TIME=%s", instant);
    launch->input =
        (ProtobufCBinaryData){task->size, memcpy(owned_array(task->size, 1), task->body, task->size)};
    launch->timeout_s = task->info->order->timeout_s;
    launch->until_us = until_us;
    return launch;
}

/* ---- the connection ---- */

/* A supervisor that reads nothing gets no longer lease, which is safe. */
static void send_launch(const struct launch *slot, const Mha__JobLaunch *launch)
{
    size_t size;
    uint8_t *bytes = memory_or_exit(message_pack(&launch->base, &size));

    frames_send(slot->socket, bytes, size, 2 * SUPERVISOR_FRAME_BYTES_MAX);
    free(bytes);
}

static void finish_launch(struct launch *slot, const Mha__JobEnding *ending)
{
    if (!ending)
        log_warning("job %" PRIu64
                    ": its supervisor has gone without a result, so its lease is left to run out",
                    slot->job);
    else
        log_notice("job %" PRIu64 " %s: %s", slot->job, ending->done ? "has succeeded here" : "has failed",
                   ending->outcome);
    bufferevent_free(slot->socket);
    slot->socket = NULL;
    if (slot->supervisor.pid)
        child_discard(&slot->supervisor);
    runner_ended(slot->launches->runner, (unsigned)(slot - slot->launches->slots), ending);
    event_active(slot->launches->work, EV_TIMEOUT, 0);
}

static void on_readable(struct bufferevent *socket, void *context)
{
    const uint8_t *data;
    size_t size;
    enum frames_result result = frames_next(socket, SUPERVISOR_FRAME_BYTES_MAX, &data, &size);
    Mha__JobEnding *ending = result == FRAMES_ONE ? mha__job_ending__unpack(NULL, size, data) : NULL;
    Mha__JobEnding known;

    if (ending) { /* after an upgrade, a script's supervisor may be newer than the other members */
        known = *ending;
        known.base.n_unknown_fields = 0;
    }
    if (result != FRAMES_NONE)
        finish_launch(context, ending ? &known : NULL);
    owned_free(ending);
}

static void on_event(struct bufferevent *socket, short what, void *context)
{
    (void)socket;
    if (what & BEV_EVENT_READING) /* after a failed write, its answer may still be there */
        finish_launch(context, NULL);
}

static enum error_code start_supervisor(struct launch *slot, struct error *err)
{
    struct child_order order = {.argv = (const char *const[]){THIS_PROGRAM, "--run-program", NULL},
                                .out = -1,
                                .err = -1,
                                .third = -1};
    int ends[2];
    enum error_code code;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0)
        return error_set(err, ERR_IO, "it cannot be started: %s", strerror(errno));
    order.in = ends[1];
    code = child_start(&slot->supervisor, &order, err);
    close(ends[1]);
    if (code != ERR_OK) {
        close(ends[0]);
        return code;
    }
    slot->socket = memory_or_exit(bufferevent_socket_new(slot->launches->base, ends[0],
                                                         BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS));
    frames_open(slot->socket);
    return ERR_OK;
}

enum error_code launches_start(struct launches *launches, unsigned number, const struct job *task,
                               uint64_t until_us, struct error *err)
{
    const Mha__JobOrder *order = task->info->order;
    const char *path = launches->settings->script_socket, *why;
    struct launch *slot = &launches->slots[number];
    Mha__JobLaunch *launch;

    *slot = (struct launch){.launches = launches, .supervisor = CHILD_NONE, .job = task->id};
    if (queue_verb_of(task) != JOBS_SCRIPT)
        start_supervisor(slot, err);
    else if (!(slot->socket = status_dial(launches->base, path, &why)))
        error_set(err, ERR_IO,
                  "scripts cannot be started on %s: %s: %s; run there: systemctl start mha4rdb-script.socket",
                  launches->settings->group.node, path, why);
    if (!slot->socket) {
        log_warning("job %" PRIu64 " has failed: %s", task->id, err->text);
        return ERR_IO;
    }
    log_notice("job %" PRIu64 " starts: %s%s%s", task->id, order->verb, order->n_args ? " " : "",
               order->n_args ? order->args[0] : "");
    bufferevent_setcb(slot->socket, on_readable, NULL, on_event, slot);
    bufferevent_enable(slot->socket, EV_READ | EV_WRITE);
    send_launch(slot, launch = describe_launch(launches->settings, task, until_us));
    owned_free(launch);
    return ERR_OK;
}

void launches_extend(struct launches *launches, unsigned slot, uint64_t until_us)
{
    Mha__JobLaunch launch = MHA__JOB_LAUNCH__INIT;

    launch.until_us = until_us;
    send_launch(&launches->slots[slot], &launch);
}

void launches_stop(struct launches *launches, unsigned slot)
{
    Mha__JobLaunch launch = MHA__JOB_LAUNCH__INIT;

    launch.stop = true;
    send_launch(&launches->slots[slot], &launch);
}

struct launches *launches_new(struct event_base *base, const struct jobs_settings *settings,
                              struct runner *runner, struct event *work)
{
    struct launches *launches = memory_or_exit(malloc(sizeof *launches));

    *launches = (struct launches){.base = base, .settings = settings, .runner = runner, .work = work};
    return launches;
}

void launches_free(struct launches *launches)
{
    for (unsigned i = 0; launches && i < RUNNER_SLOTS; i++)
        if (launches->slots[i].socket) {
            bufferevent_free(launches->slots[i].socket);
            child_leave(&launches->slots[i].supervisor);
        }
    free(launches);
}
