#include "client/ctl/job_crew.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <inttypes.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "client/ctl/job_warden.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/loop.h"
#include "common/base/program.h"
#include "common/base/run.h"
#include "common/base/timer.h"
#include "common/net/sockets.h"

#define GRACE_US 2000000u /* between SIGTERM and SIGKILL */
#define DIAL_US 1000000u  /* TCP would wait as long before it tried again, and then longer */
#define AGAIN_MIN_US 50000u
#define AGAIN_MAX_US 1000000u

struct hand {
    struct crew *crew;
    struct job_worker worker;
    struct timer *timer;
    struct bufferevent *socket; /* NULL: none */
    unsigned dials;             /* that have failed; it chooses the place */
    uint64_t dialled_us;        /* 0: it is connected, or not dialling */
    uint64_t dial_us, pause_us; /* when to dial next */
    struct run run;
    struct event *ended; /* NULL: no command runs */
    uint64_t kill_us;    /* it has had SIGTERM; 0: no */
};

struct crew {
    const struct ctl *ctl;
    const struct crew_order *order;
    struct event_base *base;
    struct job_warden warden;
    struct program_signals signals;
    struct timer *patience;
    struct hand *hands;
    struct addrinfo *found[CREW_PLACES_MAX];
    bool has_worked, stopping, said_lost;
    char trouble[512]; /* the last one */
    enum ctl_exit result;
};

static void step_hand(void *context);

static void step_all(struct crew *crew)
{
    for (unsigned i = 0; i < crew->order->workers; i++)
        timer_set(crew->hands[i].timer, 1);
}

static void stop_crew(struct crew *crew)
{
    crew->stopping = true;
    for (unsigned i = 0; i < crew->order->workers; i++)
        job_worker_stop(&crew->hands[i].worker);
    step_all(crew);
}

/* ---- the connection ---- */

static unsigned place_of(const struct hand *hand)
{
    return hand->dials % hand->crew->order->place_count;
}

static const char *name_place(const struct hand *hand, char text[300])
{
    const struct crew_place *place = &hand->crew->order->places[place_of(hand)];

    ip_host_print_port(place->host, place->port, text, 300);
    return text;
}

static void on_readable(struct bufferevent *socket, void *context)
{
    struct hand *hand = context;
    struct evbuffer *input = bufferevent_get_input(socket);
    size_t size = evbuffer_get_length(input);

    job_worker_receive(&hand->worker, clock_now_us(), (const char *)evbuffer_pullup(input, -1), size);
    evbuffer_drain(input, size);
    step_hand(hand);
}

static void on_socket_event(struct bufferevent *socket, short what, void *context)
{
    struct hand *hand = context;
    int cause = what & BEV_EVENT_ERROR ? errno : 0;
    SSL *tls = hand->crew->order->tls ? bufferevent_openssl_get_ssl(socket) : NULL;
    const char *why = tls ? ERR_reason_error_string(bufferevent_get_openssl_error(socket)) : NULL;

    if (tls && SSL_get_verify_result(tls) != X509_V_OK)
        why = X509_verify_cert_error_string(SSL_get_verify_result(tls));
    if (!why && !hand->worker.admitted && (!cause || cause == ECONNRESET || cause == EPIPE))
        why = tls ? "it closed the connection at once; its --allow must name this host, and its client_ca "
                    "accept --tls-cert"
                  : "it closed the connection at once; its --allow must name this host, and a port with TLS "
                    "needs --tls-ca";
    if (what & BEV_EVENT_CONNECTED)
        hand->dialled_us = 0;
    else
        job_worker_lose(&hand->worker, why ? why : cause ? strerror(cause) : "the connection was closed");
    step_hand(hand);
}

static struct bufferevent *new_socket(struct crew *crew, int fd, const char *host)
{
    SSL *tls = crew->order->tls ? SSL_new(crew->order->tls) : NULL;

    if (!crew->order->tls)
        return bufferevent_socket_new(crew->base, fd, BEV_OPT_CLOSE_ON_FREE);
    if (tls && (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), host) || SSL_set1_host(tls, host)))
        return bufferevent_openssl_socket_new(crew->base, fd, tls, BUFFEREVENT_SSL_CONNECTING,
                                              BEV_OPT_CLOSE_ON_FREE);
    SSL_free(tls);
    return NULL;
}

static bool runs_commands(const struct crew *crew)
{
    for (unsigned i = 0; i < crew->order->workers; i++)
        if (crew->hands[i].worker.job)
            return true;
    return false;
}

/* A name may follow the primary. But a look-up blocks, so it is not repeated while a job has to be touched.
 * NULL: the worker has been told why. */
static const struct addrinfo *find_place(struct hand *hand)
{
    struct crew *crew = hand->crew;
    const struct crew_place *place = &crew->order->places[place_of(hand)];
    struct addrinfo **known = &crew->found[place_of(hand)], *found;
    unsigned count = 0;
    int problem = 0;

    if (!*known || !runs_commands(crew)) {
        problem =
            getaddrinfo(place->host, SPRINTF("%u", place->port),
                        &(struct addrinfo){.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, &found);
        if (!problem && *known)
            freeaddrinfo(*known);
        if (!problem)
            *known = found;
    }
    if (!*known) {
        job_worker_lose(&hand->worker, gai_strerror(problem));
        return NULL;
    }
    for (found = *known; found; found = found->ai_next)
        count++;
    found = *known;
    for (count = hand->dials / crew->order->place_count % count; count > 0; count--)
        found = found->ai_next;
    return found;
}

static void dial_queue(struct hand *hand)
{
    const struct addrinfo *to;
    int fd;

    job_worker_begin(&hand->worker, clock_now_us());
    if (!(to = find_place(hand)))
        return;
    fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || (connect(fd, to->ai_addr, to->ai_addrlen) != 0 && errno != EINPROGRESS) ||
        !(hand->socket = new_socket(hand->crew, fd, hand->crew->order->places[place_of(hand)].host))) {
        job_worker_lose(&hand->worker, strerror(errno));
        io_close(&fd);
        return;
    }
    sockets_prepare(fd, WORKER_SILENCE_S * 1000);
    hand->dialled_us = clock_now_us();
    bufferevent_setcb(hand->socket, on_readable, NULL, on_socket_event, hand);
    if (!hand->crew->order->tls)
        bufferevent_socket_connect(hand->socket, NULL, 0); /* only waits for it */
    bufferevent_enable(hand->socket, EV_READ | EV_WRITE);
}

static void hang_up(struct hand *hand)
{
    if (hand->socket)
        bufferevent_free(hand->socket);
    hand->socket = NULL;
    hand->dialled_us = 0;
}

/* An outage is said once, however many workers and tries it takes. */
static void note_trouble(struct hand *hand, uint64_t now_us)
{
    struct crew *crew = hand->crew;
    char place[300];

    snprintf(crew->trouble, sizeof crew->trouble, "%s: %s", name_place(hand, place), hand->worker.trouble);
    hand->worker.trouble[0] = '\0';
    hand->dial_us = now_us + hand->pause_us;
    hand->pause_us = MIN(MAX(2 * hand->pause_us, AGAIN_MIN_US), AGAIN_MAX_US);
    if (hand->worker.admitted)
        return;
    hand->dials++;
    if (crew->has_worked && !crew->said_lost)
        fprintf(crew->ctl->err, "no connection to %s; trying again\n", crew->trouble);
    crew->said_lost = crew->has_worked;
}

static void note_admitted(struct hand *hand)
{
    struct crew *crew = hand->crew;
    char place[300];

    hand->pause_us = AGAIN_MIN_US;
    for (unsigned i = 0; i < crew->order->workers && crew->has_worked; i++)
        if (!crew->hands[i].worker.admitted && crew->hands[i].worker.phase != WORKER_DONE)
            return;
    if (!crew->has_worked || crew->said_lost)
        fprintf(crew->ctl->err, "working on the tube %s at %s\n", crew->order->rules.tube,
                name_place(hand, place));
    crew->has_worked = true;
    crew->said_lost = false;
}

/* ---- the command ---- */

static void watch_command(struct hand *hand, pid_t group, uint64_t until_us)
{
    job_warden_watch(&hand->crew->warden, (unsigned)(hand - hand->crew->hands), group, until_us);
}

/* What it has left running goes with it, while its id cannot be another's yet. */
static void on_command_end(evutil_socket_t fd, short what, void *context)
{
    struct hand *hand = context;

    (void)fd, (void)what;
    child_kill(&hand->run.child);
    watch_command(hand, 0, 0);
    loop_free_event(&hand->ended);
    run_finish(&hand->run);
    run_stop(&hand->run);
    hand->kill_us = 0;
    if (hand->run.result.status != 0) /* the warden's doing is no failure of the job */
        job_worker_step(&hand->worker, clock_now_us());
    job_worker_finish(&hand->worker, clock_now_us(),
                      hand->run.result.status == 0 ? NULL : hand->run.result.how);
    step_hand(hand);
}

/* The payload is a file, so the command may read it at any pace, or not at all. */
static enum error_code start_command(struct hand *hand, struct error *err)
{
    const struct job_worker *worker = &hand->worker;
    int in = memfd_create("payload", MFD_CLOEXEC);
    const struct run_order order = {.argv = hand->crew->order->argv, .in = in, .dies_with_parent = true};
    enum error_code code;

    if (in < 0 ||
        pwrite(in, worker->payload.data, worker->payload.size, 0) != (ssize_t)worker->payload.size ||
        setenv("MHA4RDB_JOB", SPRINTF("%" PRIu64, worker->job), 1) != 0 ||
        setenv("MHA4RDB_JOB_TRY", SPRINTF("%" PRIu32, worker->attempt), 1) != 0 ||
        setenv("MHA4RDB_TUBE", worker->rules->tube, 1) != 0)
        code = error_set(err, ERR_IO, "cannot pass the job on: %s", strerror(errno));
    else
        code = run_start(&hand->run, &order, err);
    io_close(&in);
    if (code != ERR_OK)
        return code;
    watch_command(hand, hand->run.child.pid, worker->due_us + GRACE_US);
    hand->ended = event_new(hand->crew->base, hand->run.child.pidfd, EV_READ, on_command_end, hand);
    if (hand->ended && event_add(hand->ended, NULL) == 0)
        return ERR_OK;
    watch_command(hand, 0, 0);
    loop_free_event(&hand->ended);
    run_stop(&hand->run);
    return error_set(err, ERR_NO_MEMORY, "out of memory");
}

static void keep_command(struct hand *hand, uint64_t now_us)
{
    struct error err;

    if (hand->worker.phase == WORKER_RUNNING && hand->ended) {
        watch_command(hand, hand->run.child.pid, hand->worker.due_us + GRACE_US);
    } else if (hand->worker.phase == WORKER_RUNNING) {
        if (start_command(hand, &err) == ERR_OK)
            return;
        job_worker_lose(&hand->worker, err.text);
        hand->pause_us = AGAIN_MAX_US;
    } else if (hand->ended && !hand->kill_us) {
        hand->kill_us = now_us + GRACE_US;
        watch_command(hand, hand->run.child.pid, hand->kill_us);
        child_terminate(&hand->run.child);
    } else if (hand->ended && now_us >= hand->kill_us) {
        hand->kill_us = UINT64_MAX;
        child_kill(&hand->run.child);
    }
}

/* ---- a turn ---- */

static bool all_are_done(const struct crew *crew)
{
    for (unsigned i = 0; i < crew->order->workers; i++)
        if (crew->hands[i].worker.phase != WORKER_DONE || crew->hands[i].ended)
            return false;
    return true;
}

static void step_hand(void *context)
{
    struct hand *hand = context;
    struct job_worker *worker = &hand->worker;
    uint64_t now_us = clock_now_us(), dial_us = DIAL_US + 2 * hand->pause_us, next_us;

    if (worker->phase == WORKER_OFFLINE && !worker->trouble[0] && !hand->ended && now_us >= hand->dial_us)
        dial_queue(hand);
    if (hand->dialled_us && now_us >= hand->dialled_us + dial_us)
        job_worker_lose(worker, "it does not answer");
    next_us = job_worker_step(worker, now_us);
    keep_command(hand, now_us);
    if (worker->note[0])
        fprintf(hand->crew->ctl->err, "%s\n", worker->note);
    worker->note[0] = '\0';
    if (worker->phase == WORKER_OFFLINE || worker->phase == WORKER_DONE) {
        hang_up(hand);
        if (worker->phase == WORKER_OFFLINE && worker->trouble[0])
            note_trouble(hand, now_us);
        next_us = hand->ended ? hand->kill_us : worker->phase == WORKER_OFFLINE ? MAX(hand->dial_us, 1) : 0;
    } else if (bufferevent_write(hand->socket, worker->output.data ?: "", worker->output.size) == 0) {
        text_clear(&worker->output);
        if (worker->admitted)
            note_admitted(hand);
    }
    timer_set(hand->timer, next_us == UINT64_MAX ? 0
                           : hand->dialled_us    ? hand->dialled_us + dial_us
                                                 : next_us);
    if (all_are_done(hand->crew))
        event_base_loopbreak(hand->crew->base);
}

static void on_signal(evutil_socket_t number, short what, void *context)
{
    struct crew *crew = context;

    (void)number, (void)what;
    if (!crew->stopping && runs_commands(crew))
        fprintf(crew->ctl->err, "stopping once the running jobs have finished; a second signal ends them\n");
    for (unsigned i = 0; i < crew->order->workers && crew->stopping; i++) {
        if (crew->hands[i].ended)
            crew->result = CTL_REFUSED;
        job_worker_lose(&crew->hands[i].worker, "mhactl is being stopped");
    }
    stop_crew(crew);
}

static void on_patience_end(void *context)
{
    struct crew *crew = context;

    if (crew->has_worked)
        return;
    crew->result = ctl_fail(crew->ctl, CTL_UNREACHABLE, "mhactl job work: no connection to %s\n",
                            crew->trouble[0] ? crew->trouble : "the queue: it does not answer");
    stop_crew(crew);
}

static enum error_code start_crew(struct crew *crew, struct error *err)
{
    bool ready;

    TRY(job_warden_start(&crew->warden, crew->order->workers, err));
    signal(SIGPIPE, SIG_IGN);
    crew->base = event_base_new();
    crew->hands = calloc(crew->order->workers, sizeof *crew->hands);
    ready = crew->base && crew->hands && program_watch_signals(&crew->signals, crew->base, on_signal, crew) &&
            (crew->patience = timer_new_light(crew->base, on_patience_end, crew));
    for (unsigned i = 0; ready && i < crew->order->workers; i++) {
        crew->hands[i] = (struct hand){.crew = crew, .worker.rules = &crew->order->rules};
        ready = (crew->hands[i].timer = timer_new_light(crew->base, step_hand, &crew->hands[i]));
    }
    if (!ready)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    timer_set(crew->patience, clock_now_us() + MS_TO_US(crew->ctl->timeout_ms ?: CTL_TIMEOUT_MS));
    step_all(crew);
    return ERR_OK;
}

enum ctl_exit job_crew_run(const struct ctl *ctl, const struct crew_order *order)
{
    struct crew crew = {.ctl = ctl, .order = order};
    struct error err;

    if (start_crew(&crew, &err) == ERR_OK)
        event_base_dispatch(crew.base);
    else
        crew.result = ctl_fail(ctl, CTL_REFUSED, "mhactl job work: %s\n", err.text);
    job_warden_end(&crew.warden);
    for (unsigned i = 0; crew.hands && i < order->workers; i++) {
        hang_up(&crew.hands[i]);
        timer_free(crew.hands[i].timer);
        job_worker_free(&crew.hands[i].worker);
    }
    for (unsigned i = 0; i < order->place_count; i++)
        if (crew.found[i])
            freeaddrinfo(crew.found[i]);
    free(crew.hands);
    timer_free(crew.patience);
    program_forget_signals(&crew.signals);
    loop_free_base(crew.base);
    return crew.result;
}
