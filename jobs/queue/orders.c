/* How orders become jobs: what is refused, the defaults, keys and limits. */
#include <sys/param.h>

#include "jobs/queue/internal.h"

bool order_name_is_valid(const char *name)
{
    size_t size = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-");

    return size > 0 && size <= JOBS_NAME_BYTES_MAX && name[size] == '\0' && !strchr(".-", name[0]);
}

static bool is_host(const Mha__JobsRequest *request, const char *name)
{
    return owned_find_text(request->hosts, request->n_hosts, name) < request->n_hosts;
}

static bool check_args(const Mha__JobOrder *order, enum jobs_verb verb, const Mha__JobsRequest *request,
                       Mha__JobsReply *answer)
{
    const char *first = order->n_args ? order->args[0] : "";
    size_t bytes = 0;

    for (size_t i = 0; i < order->n_args; i++)
        bytes += strlen(order->args[i]) + 1;
    if (bytes > JOBS_ARGS_BYTES_MAX)
        return answer_refuse(answer, "a job's arguments can have %d bytes in all; pass the rest with --input",
                             JOBS_ARGS_BYTES_MAX);
    if (verb == JOBS_SCRIPT)
        return order_name_is_valid(first) ||
               answer_refuse(
                   answer,
                   "\"%.100s\" is not a script's name; put the file in /etc/mha4rdb/scripts on each "
                   "host, and give its name without the directory",
                   first);
    if (verb == JOBS_SWITCHOVER && order->n_args == 1)
        return is_host(request, first) ||
               answer_refuse(answer, "no database host is called \"%.100s\"; see mhactl member list", first);
    if (order->n_args == 0 ||
        (verb == JOBS_RESTART && order->n_args == 1 && strcmp(first, JOBS_PRIMARY_FIRST) == 0))
        return true;
    return answer_refuse(answer, "this job does not take the argument \"%.100s\"",
                         order->args[order->n_args - 1]);
}

static bool check_place(const Mha__JobOrder *order, enum jobs_verb verb, const Mha__JobsRequest *request,
                        Mha__JobsReply *answer)
{
    static char *const roles[] = {(char *)"primary", (char *)"replica", (char *)"any", (char *)"each"};
    const size_t role_count = sizeof roles / sizeof roles[0];

    if (verb != JOBS_FOR_WORKER && request->n_hosts == 0)
        return answer_refuse(answer,
                             "the cluster's hosts are not known here yet; see mhactl status, and try again");
    if (!order->on[0] || strcmp(order->on, jobs_verbs[verb].on) == 0)
        return true;
    if (verb == JOBS_FOR_WORKER || jobs_verbs[verb].disruptive)
        return answer_refuse(answer, "this job chooses its own host; omit --on");
    if (strcmp(order->on, "replica") == 0 && request->n_hosts == 1)
        return answer_refuse(answer, "this cluster has no replica; use --on primary");
    return owned_find_text(roles, role_count, order->on) < role_count || is_host(request, order->on) ||
           answer_refuse(answer,
                         "no database host is called \"%.100s\"; give primary, replica, any, each or a name "
                         "from mhactl member list",
                         order->on);
}

bool order_check(const Mha__JobOrder *order, const Mha__JobsRequest *request, Mha__JobsReply *answer)
{
    enum jobs_verb verb = jobs_verb_of(order->verb);

    if (verb == JOBS_VERBS)
        return answer_refuse(
            answer,
            "there is no job \"%.100s\"; choose script, switchover, restart, compare, backup, "
            "verify or prune",
            order->verb);
    if (order->payload.len > JOBS_PAYLOAD_BYTES_MAX)
        return answer_refuse(answer,
                             "a payload can have at most %d bytes; store it elsewhere, and pass its name",
                             JOBS_PAYLOAD_BYTES_MAX);
    if (order->payload.len && verb != JOBS_FOR_WORKER && verb != JOBS_SCRIPT)
        return answer_refuse(answer, "only a script takes input");
    if (strlen(order->key) > JOBS_KEY_BYTES_MAX)
        return answer_refuse(answer, "a key can have at most %d bytes", JOBS_KEY_BYTES_MAX);
    if (order->tries > JOBS_TRIES_MAX)
        return answer_refuse(answer, "a job can have at most %d tries", JOBS_TRIES_MAX);
    if (order->timeout_s > JOBS_TIMEOUT_S_MAX)
        return answer_refuse(answer, "a try can take at most %d days", JOBS_TIMEOUT_S_MAX / 86400);
    if (order->at_ms > TIME_MAX_MS)
        return answer_refuse(answer, "that time is too far ahead");
    if (order->tube[0] && verb != JOBS_FOR_WORKER)
        return answer_refuse(answer, "a job with a verb is in no tube");
    if (order->tube[0] && !jobs_tube_is_valid(order->tube))
        return answer_refuse(answer,
                             "\"%.100s\" is not a tube's name; use up to %d letters, digits and "
                             "-+/;.$_(), with no - at the start",
                             order->tube, JOBS_TUBE_BYTES_MAX);
    return role_may(request, order, answer) && check_place(order, verb, request, answer) &&
           check_args(order, verb, request, answer);
}

const char *order_place(const Mha__JobOrder *order, const struct origin *origin)
{
    const char *usual = jobs_verbs[jobs_verb_of(order->verb)].on;

    return order->on[0]                                               ? order->on
           : origin->host_count == 1 && strcmp(usual, "replica") == 0 ? "primary"
                                                                      : usual;
}

/* A restart is one job, which goes from host to host. */
bool order_is_for_each_host(const Mha__JobOrder *order)
{
    return strcmp(order->on, "each") == 0 && jobs_verb_of(order->verb) != JOBS_RESTART;
}

Mha__JobInfo *order_make_info(const Mha__JobOrder *order, const char *place, const struct origin *origin)
{
    enum jobs_verb verb = jobs_verb_of(order->verb);
    Mha__JobInfo *info = owned_new(&mha__job_info__descriptor);
    Mha__JobOrder bare = *order;

    bare.payload = (ProtobufCBinaryData){0};
    bare.tube = (char *)"";
    bare.on = (char *)place;
    bare.tries = order->tries ?: jobs_verbs[verb].tries;
    bare.timeout_s = order->timeout_s ?: jobs_verbs[verb].timeout_s;
    info->order = owned_copy(&bare);
    if (order->key[0] && order_is_for_each_host(order))
        owned_print(&info->order->key, "%s@%s", order->key, place);
    owned_set(&info->by, origin->by);
    owned_set(&info->schedule, origin->schedule);
    info->instant_ms = origin->instant_ms;
    info->exit_status = -1;
    for (size_t i = 0; verb == JOBS_RESTART && i < origin->host_count; i++)
        OWNED_ADD(info, hosts_left, owned_text(origin->hosts[i]));
    return info;
}

static const char *tube_name(const Mha__JobOrder *order)
{
    return order->tube[0] ? order->tube : DEFAULT_TUBE;
}

struct job *order_admit(struct queue *queue, const Mha__JobOrder *order, Mha__JobInfo *info)
{
    struct tube *tube = order->verb[0] ? queue->tasks : tube_find(queue, tube_name(order));
    struct job *job =
        job_new(queue, ++queue->last_job, tube, order->payload.data, (uint32_t)order->payload.len);

    job_set_info(queue, job, info);
    job->created_ms = queue->wall_ms;
    job->priority = order->priority;
    job->ttr_s = info->order->timeout_s;
    tube->total_jobs++;
    info->due_ms = MAX(order->at_ms, queue->wall_ms);
    if (order->at_ms > queue->wall_ms)
        job_move(queue, job, JOB_DELAYED, order->at_ms, NULL);
    else
        job_make_ready(queue, job);
    return job;
}

/* Tasks have a limit of their own, so that a full queue stops no backup. Tubes that were made in vain go again
 * when they are settled. */
static bool make_room(struct queue *queue, Mha__JobOrder **orders, size_t count, const struct origin *origin,
                      Mha__JobsReply *answer)
{
    uint64_t jobs = 0, bytes = 0, tasks = 0;

    for (size_t i = 0; i < count; i++) {
        const Mha__JobOrder *order = orders[i];

        if (job_find_key(queue, order->key))
            continue;
        if (order->verb[0]) {
            tasks += order_is_for_each_host(order) ? origin->host_count : 1;
            continue;
        }
        jobs++;
        bytes += order->payload.len + job_info_bytes(order);
        if (tube_find(queue, tube_name(order)))
            continue;
        if (queue->tube_count >= QUEUE_TUBES_MAX)
            return answer_refuse(answer, "nothing was enqueued: there can be at most %d tubes",
                                 QUEUE_TUBES_MAX);
        tube_touch(queue, tube_new(queue, order->tube, ++queue->last_number));
    }
    if (tasks && queue_count(&queue->tasks->counts) + tasks > JOBS_WITH_VERB_MAX)
        return answer_refuse(answer, "at most %d jobs with a verb can be open; see mhactl job list --tube -",
                             JOBS_WITH_VERB_MAX);
    if (jobs && (queue->job_count + jobs > queue->jobs_max || queue->body_bytes + bytes > queue->bytes_max))
        return answer_refuse(answer,
                             "nothing was enqueued: the queue would be too full; let the workers catch up, "
                             "or raise %s in jobs.conf on all members",
                             queue->job_count + jobs > queue->jobs_max ? "max_jobs" : "max_mb");
    return true;
}

static void add_order(struct queue *queue, const Mha__JobOrder *order, const char *place,
                      const struct origin *origin, Mha__JobsReply *answer)
{
    Mha__JobInfo *info = order_make_info(order, place, origin);
    const struct job *job = job_find_key(queue, info->order->key);

    if (job) {
        owned_free(info);
        answer->duplicates++;
    } else {
        job = order_admit(queue, order, info);
        answer->added++;
    }
    if (answer->n_jobs < JOBS_ECHOED_MAX)
        OWNED_ADD(answer, jobs, queue_describe(queue, job));
}

void orders_add(struct queue *queue, Mha__JobOrder **orders, size_t count, const struct origin *origin,
                Mha__JobsReply *answer)
{
    if (!make_room(queue, orders, count, origin, answer))
        return;
    for (size_t i = 0; i < count; i++) {
        if (!order_is_for_each_host(orders[i]))
            add_order(queue, orders[i], order_place(orders[i], origin), origin, answer);
        else
            for (size_t host = 0; host < origin->host_count; host++)
                add_order(queue, orders[i], origin->hosts[host], origin, answer);
    }
}
