#include "client/ctl/job_crew.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <inttypes.h>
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
#include "common/base/timer.h"
#include "common/net/names.h"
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
    bool has_asked;             /* for that place's addresses, and waits for them */
    uint64_t dialled_us;        /* 0: it is through, or not dialling */
    uint64_t dial_us, pause_us; /* when to dial next */
    struct job_warden warden;
    struct event *ended; /* NULL: no command runs */
    bool terminated;
    uint64_t start_us; /* the job's command could not be started, and is tried again then; 0: no */
};

/* Of a client_place. */
struct addresses {
    struct crew *crew;
    bool numeric;
    struct evutil_addrinfo *found;   /* last; NULL: never, and `why_not` says why */
    struct names_question *question; /* NULL: none is open */
    char why_not[128];
};

struct crew {
    const struct ctl *ctl;
    const struct crew_order *order;
    struct event_base *base;
    struct program_signals signals;
    struct timer *start_timeout;
    struct hand *hands;
    struct addresses addresses[CREW_PLACES_MAX];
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
        job_worker_stop(&crew->hands[i].worker, clock_now_us());
    step_all(crew);
}

/* ---- the connection ---- */

static unsigned place_of(const struct hand *hand)
{
    return hand->dials % hand->crew->order->place_count;
}

static const char *name_place(const struct hand *hand, char text[300])
{
    const struct client_place *place = &hand->crew->order->places[place_of(hand)];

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

static bool has_other_address(const struct crew *crew)
{
    return crew->order->place_count > 1 || crew->addresses[0].found->ai_next;
}

/* The kernel connects to a queue that hangs, too. So it has little time for its first answer, if another may do. */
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
    if (!(what & BEV_EVENT_CONNECTED))
        job_worker_lose(&hand->worker, why ? why : cause ? strerror(cause) : "the connection was closed");
    else if (!has_other_address(hand->crew))
        hand->dialled_us = 0;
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

static void on_addresses(void *context, struct evutil_addrinfo *found, const char *why)
{
    struct addresses *addresses = context;

    addresses->question = NULL;
    if (found && addresses->found)
        evutil_freeaddrinfo(addresses->found);
    if (found)
        addresses->found = found;
    else
        snprintf(addresses->why_not, sizeof addresses->why_not, "%s", why);
    step_all(addresses->crew);
}

/* A name may follow the primary, so each dial resolves it again, but uses the previous answer.
 * true: there is no answer yet. */
static bool awaits_addresses(struct hand *hand)
{
    const struct client_place *place = &hand->crew->order->places[place_of(hand)];
    struct addresses *addresses = &hand->crew->addresses[place_of(hand)];

    if (!hand->has_asked && !addresses->numeric && !addresses->question)
        addresses->question =
            names_ask(hand->crew->base, place->host, SPRINTF("%u", place->port), on_addresses, addresses);
    hand->has_asked = addresses->question && !addresses->found;
    return hand->has_asked;
}

static const struct evutil_addrinfo *choose_address(const struct hand *hand,
                                                    const struct evutil_addrinfo *found)
{
    unsigned count = 0;

    for (const struct evutil_addrinfo *one = found; one; one = one->ai_next)
        count++;
    for (count = hand->dials / hand->crew->order->place_count % MAX(count, 1); count > 0; count--)
        found = found->ai_next;
    return found;
}

static void dial_queue(struct hand *hand)
{
    const struct addresses *addresses = &hand->crew->addresses[place_of(hand)];
    const struct evutil_addrinfo *to;
    int fd;

    if (awaits_addresses(hand))
        return;
    job_worker_begin(&hand->worker, clock_now_us());
    if (!(to = choose_address(hand, addresses->found))) {
        job_worker_lose(&hand->worker, addresses->why_not);
        return;
    }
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

/* To give the job back would use up one of its own tries, and then the next job's. */
static void postpone_command(struct hand *hand, const char *why)
{
    if (hand->worker.phase != WORKER_RUNNING)
        return;
    if (!hand->start_us)
        fprintf(hand->crew->ctl->err, "job %" PRIu64 ": its command cannot be started: %s; trying again\n",
                hand->worker.job, why);
    hand->start_us = clock_now_us() + AGAIN_MAX_US;
    if (hand->crew->stopping)
        job_worker_lose(&hand->worker, "mhactl is being stopped");
}

static void on_command_end(evutil_socket_t fd, short what, void *context)
{
    struct hand *hand = context;
    enum warden_outcome outcome;
    char how[256];

    (void)fd, (void)what;
    loop_free_event(&hand->ended);
    outcome = job_warden_end(&hand->warden, how, sizeof how);
    hand->terminated = false;
    if (outcome != WARDEN_SUCCEEDED) /* the warden's doing is no failure of the job */
        job_worker_step(&hand->worker, clock_now_us());
    if (outcome == WARDEN_NOT_STARTED)
        postpone_command(hand, how);
    else
        job_worker_finish(&hand->worker, clock_now_us(), outcome == WARDEN_FAILED ? how : NULL);
    step_hand(hand);
}

/* The payload is a file, so the command may read it at any pace, or not at all. */
static enum error_code start_command(struct hand *hand, struct error *err)
{
    const struct job_worker *worker = &hand->worker;
    int in = memfd_create("payload", MFD_CLOEXEC);
    enum error_code code;
    char how[64];

    if (in < 0 ||
        pwrite(in, worker->payload.data, worker->payload.size, 0) != (ssize_t)worker->payload.size ||
        setenv("MHA4RDB_JOB", SPRINTF("%" PRIu64, worker->job), 1) != 0 ||
        setenv("MHA4RDB_JOB_TRY", SPRINTF("%" PRIu32, worker->attempt), 1) != 0 ||
        setenv("MHA4RDB_TUBE", worker->rules->tube, 1) != 0)
        code = error_set(err, ERR_IO, "cannot pass the job on: %s", strerror(errno));
    else
        code = job_warden_start(&hand->warden, hand->crew->order->argv, in, worker->due_us + GRACE_US, err);
    io_close(&in);
    if (code != ERR_OK)
        return code;
    hand->ended = event_new(hand->crew->base, hand->warden.child.pidfd, EV_READ, on_command_end, hand);
    if (hand->ended && event_add(hand->ended, NULL) == 0)
        return ERR_OK;
    loop_free_event(&hand->ended);
    job_warden_end(&hand->warden, how, sizeof how);
    return error_set(err, ERR_NO_MEMORY, "out of memory");
}

static void keep_command(struct hand *hand, uint64_t now_us)
{
    struct error err;

    if (hand->worker.phase != WORKER_RUNNING) {
        if (hand->ended && !hand->terminated)
            job_warden_terminate(&hand->warden, now_us + GRACE_US);
        hand->terminated = hand->ended;
        hand->start_us = 0;
    } else if (hand->ended) {
        job_warden_extend(&hand->warden, hand->worker.due_us + GRACE_US);
    } else if (now_us >= hand->start_us && start_command(hand, &err) != ERR_OK) {
        postpone_command(hand, err.text);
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
    if (worker->admitted)
        hand->dialled_us = 0;
    if (hand->dialled_us && now_us >= hand->dialled_us + dial_us)
        job_worker_lose(worker, "it does not answer");
    next_us = job_worker_step(worker, now_us);
    keep_command(hand, now_us);
    if (hand->start_us && !hand->ended)
        next_us = MIN(next_us, hand->start_us);
    if (worker->note[0])
        fprintf(hand->crew->ctl->err, "%s\n", worker->note);
    worker->note[0] = '\0';
    if (worker->phase == WORKER_OFFLINE || worker->phase == WORKER_DONE) {
        hang_up(hand);
        if (worker->phase == WORKER_OFFLINE && worker->trouble[0])
            note_trouble(hand, now_us);
        next_us = hand->ended || hand->has_asked || worker->phase == WORKER_DONE ? 0 : MAX(hand->dial_us, 1);
    } else if (bufferevent_write(hand->socket, worker->output.data ?: "", worker->output.size) == 0) {
        text_clear(&worker->output);
        if (worker->admitted)
            note_admitted(hand);
    }
    timer_set(hand->timer, hand->dialled_us ? hand->dialled_us + dial_us : next_us);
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

static void on_start_timeout(void *context)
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
    const struct evutil_addrinfo numeric = {.ai_socktype = SOCK_STREAM,
                                            .ai_flags = EVUTIL_AI_NUMERICHOST | EVUTIL_AI_NUMERICSERV};
    bool ready;

    for (unsigned i = 0; i < crew->order->place_count; i++) {
        const struct client_place *place = &crew->order->places[i];

        crew->addresses[i].crew = crew;
        crew->addresses[i].numeric = evutil_getaddrinfo(place->host, SPRINTF("%u", place->port), &numeric,
                                                        &crew->addresses[i].found) == 0;
    }
    signal(SIGPIPE, SIG_IGN);
    crew->base = event_base_new();
    crew->hands = calloc(crew->order->workers, sizeof *crew->hands);
    ready = crew->base && crew->hands && program_watch_signals(&crew->signals, crew->base, on_signal, crew) &&
            (crew->start_timeout = timer_new_light(crew->base, on_start_timeout, crew));
    for (unsigned i = 0; ready && i < crew->order->workers; i++) {
        crew->hands[i] = (struct hand){.crew = crew, .worker.rules = &crew->order->rules};
        ready = (crew->hands[i].timer = timer_new_light(crew->base, step_hand, &crew->hands[i]));
    }
    if (!ready)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    timer_set(crew->start_timeout, clock_now_us() + MS_TO_US(crew->ctl->timeout_ms ?: CTL_TIMEOUT_MS));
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
    for (unsigned i = 0; crew.hands && i < order->workers; i++) {
        hang_up(&crew.hands[i]);
        timer_free(crew.hands[i].timer);
        job_worker_free(&crew.hands[i].worker);
    }
    for (unsigned i = 0; i < order->place_count; i++) {
        names_forget(crew.addresses[i].question);
        if (crew.addresses[i].found)
            evutil_freeaddrinfo(crew.addresses[i].found);
    }
    free(crew.hands);
    timer_free(crew.start_timeout);
    program_forget_signals(&crew.signals);
    if (crew.base)
        event_base_dispatch(crew.base); /* until the forgotten questions have ended */
    loop_free_base(crew.base);
    return crew.result;
}
