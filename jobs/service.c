#include "jobs/service.h"

#include <inttypes.h>
#include <signal.h>

#include "common/base/clock.h"
#include "common/base/loop.h"
#include "common/base/notify.h"
#include "common/base/program.h"
#include "common/base/repeat.h"
#include "common/base/timer.h"
#include "jobs/beanstalk/port.h"
#include "jobs/queue/memory.h"

struct service {
    const struct jobs_settings *settings;
    struct event_base *base;
    struct net *net;
    struct raft_group *group;
    struct member *member;
    struct port *port; /* NULL: closed */
    struct event *work, *drain;
    struct timer *timer;
    struct program_signals signals;
    uint64_t stop_by_us; /* 0: it is not stopping */
    uint64_t logged_leader;
    struct repeat trouble;
    int exit_status;
};

static struct member_time now(void)
{
    return (struct member_time){clock_now_us(), clock_wall_us()};
}

static void wake(void *context)
{
    event_active(((struct service *)context)->work, EV_TIMEOUT, 0);
}

/* ---- the member's callbacks ---- */

static uint64_t propose(void *context, const void *data, size_t size)
{
    uint64_t index;

    return group_propose(((struct service *)context)->group, data, size, &index, NULL) == ERR_OK ? index : 0;
}

static void send_to(void *context, uint64_t to, const void *data, size_t size)
{
    group_send(((struct service *)context)->group, to, data, size);
}

static void replied(void *context, const struct reply *reply)
{
    struct service *service = context;

    if (service->port)
        port_replied(service->port, reply);
}

static void session_lost(void *context, const char *why)
{
    struct service *service = context;

    if (service->port)
        port_session_lost(service->port, why);
}

/* ---- the group's callbacks ---- */

static enum error_code apply(void *context, uint64_t index, uint64_t term, const void *data, size_t size,
                             struct error *err)
{
    (void)term;
    wake(context);
    return member_apply(((struct service *)context)->member, index, data, size, err);
}

static bool pack_state(void *context, uint8_t **state, size_t *size)
{
    return queue_pack(member_queue(((struct service *)context)->member), state, size);
}

static enum error_code restore_state(void *context, uint64_t index, const void *state, size_t size,
                                     struct error *err)
{
    return member_restore(((struct service *)context)->member, index, state, size, err);
}

static void on_message(void *context, uint64_t from, const void *data, size_t size)
{
    struct service *service = context;
    struct raft_status raft;

    (void)from;
    group_status(service->group, &raft);
    member_receive(service->member, &raft, now(), data, size);
}

static void on_fatal(void *context, const char *why)
{
    struct service *service = context;

    log_error("%s", why);
    service->exit_status = PROGRAM_EXIT_FATAL;
    event_base_loopbreak(service->base);
}

/* ---- a turn ---- */

static void log_state(struct service *service, const struct raft_status *raft)
{
    uint64_t leader = member_is_serving(service->member) && raft->current ? raft->leader : 0;
    struct group_member member;
    char trouble[ERROR_TEXT_BYTES] = "";

    for (unsigned i = 0; i < group_member_count(service->group); i++) {
        group_member_at(service->group, i, &member);
        if (leader && leader != service->logged_leader && member.id == leader)
            log_notice("serving; %s leads in term %" PRIu64 "; open jobs: %" PRIu64, member.name, raft->term,
                       member_queue(service->member)->job_count);
        if (!member.connected)
            text_append(trouble, sizeof trouble, "%s%s: %s", trouble[0] ? "; " : "", member.name,
                        member.trouble);
    }
    service->logged_leader = leader;
    if (!trouble[0])
        repeat_forget(&service->trouble);
    else if (repeat_is_due(&service->trouble, clock_now_us(), trouble) && service->trouble.count > 1)
        log_warning("not connected to %s", trouble);
}

/* So that the others' clients need not wait for an election. false: there is nobody to take over. */
static bool hand_over(struct service *service, const struct raft_status *raft)
{
    const struct raft_peer_status *best = NULL;

    for (const struct raft_peer_status *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++)
        if (peer->id != group_id(service->group) &&
            peer->heard_us + service->settings->group.election_us > clock_now_us() &&
            (!best || peer->match_index > best->match_index))
            best = peer;
    if (best)
        group_transfer(service->group, best->id, NULL);
    return best != NULL;
}

static void on_work(evutil_socket_t fd, short what, void *context)
{
    struct service *service = context;
    struct raft_status raft;

    (void)fd;
    (void)what;
    group_status(service->group, &raft);
    if (raft.role == RAFT_LEADER && !raft.lease_ended) { /* nothing here rests on Raft's lease */
        group_end_lease(service->group);
        group_released(service->group);
    }
    if (service->port)
        port_step(service->port);
    timer_set(service->timer, member_step(service->member, &raft, now()));
    if (!service->stop_by_us)
        log_state(service, &raft);
    else if (clock_now_us() >= service->stop_by_us ||
             !(raft.role == RAFT_LEADER ? hand_over(service, &raft) : !group_sent(service->group)))
        event_base_loopbreak(service->base);
}

static void on_stop(evutil_socket_t number, short what, void *context)
{
    struct service *service = context;

    (void)number;
    (void)what;
    notify_manager("STOPPING=1");
    port_close(service->port);
    service->port = NULL;
    if (!service->stop_by_us)
        service->stop_by_us = clock_now_us() + service->settings->group.election_us;
    wake(service);
}

static void on_drain(evutil_socket_t number, short what, void *context)
{
    struct service *service = context;

    (void)number;
    (void)what;
    log_notice("draining: this host refuses new jobs until it is restarted");
    if (service->port)
        port_drain(service->port);
}

/* ---- start and end ---- */

static enum error_code open_group(struct service *service, struct error *err)
{
    static const struct group_callbacks callbacks = {.apply = apply,
                                                     .changed = wake,
                                                     .message = on_message,
                                                     .fatal = on_fatal,
                                                     .pack_state = pack_state,
                                                     .restore_state = restore_state};
    const struct group_settings *group = &service->settings->group;
    struct group_config config = {.cluster = group->cluster,
                                  .name = group->node,
                                  .key = group->keyring.keys[0],
                                  .next_key = keyring_next(&group->keyring),
                                  .data_dir = service->settings->data_dir,
                                  .heartbeat_us = group->heartbeat_us,
                                  .election_us = group->election_us,
                                  .node_count = group->node_count,
                                  .nodes = group->nodes,
                                  .large = true};

    return net_new(service->base, &service->net, err)
               ?: net_listen(service->net, service->settings->listen, err)
               ?: group_open(service->base, service->net, &config, &callbacks, service, &service->group, err);
}

static enum error_code start(struct service *service, struct error *err)
{
    static const struct member_callbacks callbacks = {propose, send_to, replied, session_lost};
    const struct jobs_settings *settings = service->settings;
    struct member_config config = {.election_us = settings->group.election_us,
                                   .jobs_max = settings->jobs_max,
                                   .bytes_max = settings->bytes_max};

    service->base = memory_or_exit(event_base_new());
    service->work = memory_or_exit(event_new(service->base, -1, 0, on_work, service));
    service->timer = memory_or_exit(timer_new_light(service->base, wake, service));
    service->drain = memory_or_exit(evsignal_new(service->base, SIGUSR1, on_drain, service));
    if (evsignal_add(service->drain, NULL) != 0 ||
        !program_watch_signals(&service->signals, service->base, on_stop, service))
        return error_set(err, ERR_NO_MEMORY, "no memory for the event loop");
    if (open_group(service, err) != ERR_OK)
        return err->code;
    config.id = group_id(service->group);
    evutil_secure_rng_get_bytes(&config.seed, sizeof config.seed);
    service->member = member_new(&config, &callbacks, service);
    if (!settings->beanstalk.listen[0])
        return ERR_OK;
    return port_open(service->base, &settings->beanstalk, service->member, service->work, &service->port,
                     err);
}

int jobs_service_run(const struct jobs_settings *settings)
{
    struct service service = {.settings = settings};
    struct error err;

    if (start(&service, &err) == ERR_OK) {
        log_notice("version %s, node %s", MHA_VERSION, settings->group.node);
        notify_manager("READY=1");
        event_base_dispatch(service.base);
    } else {
        log_error("%s", err.text);
        service.exit_status = err.code == ERR_INVALID ? PROGRAM_EXIT_USAGE : PROGRAM_EXIT_FATAL;
    }
    port_close(service.port);
    group_close(service.group);
    member_free(service.member);
    if (service.net)
        net_free(service.net);
    program_forget_signals(&service.signals);
    loop_free_event(&service.drain);
    loop_free_event(&service.work);
    timer_free(service.timer);
    event_base_free(service.base);
    return service.exit_status;
}
