#include <event2/bufferevent_ssl.h>
#include <event2/listener.h>
#include <inttypes.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/loop.h"
#include "common/net/sockets.h"
#include "jobs/beanstalk/internal.h"
#include "jobs/cluster.h"
#include "jobs/queue/aside.h"
#include "jobs/queue/memory.h"

#define OTHER_DESCRIPTORS 256 /* for members, their handshakes, and files */
#define SILENCE_MS 30000      /* then a client's host counts as dead, and its jobs are released */
#define REFRESH_US 5000000
#define OVERHEAR_US 1000000

/* ---- clients on the members' hosts ---- */

static void stop_overhearing(struct port *port)
{
    if (!port->overheard)
        return;
    close(event_get_fd(port->overheard));
    event_free(port->overheard);
    port->overheard = NULL;
}

/* A replica's try connects and says nothing, and is not worth a warning. */
static void on_overheard(evutil_socket_t fd, short what, void *context)
{
    struct port *port = context;
    struct sockaddr_storage peer = {0};
    char byte, text[IP_ADDRESS_TEXT_BYTES];

    (void)what;
    if (getpeername(fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0 &&
        recv(fd, &byte, 1, MSG_DONTWAIT) == 1 &&
        repeat_is_due(&port->from_member, clock_now_us(), "member")) {
        struct ip_address client = ip_address_from_socket((struct sockaddr *)&peer);

        log_warning(
            "a client at %s was refused: that is a member's host, which no range in \"allow\" covers; "
            "add the address by itself, if all users of that host may read and delete jobs",
            ip_address_print(&client, text));
    }
    stop_overhearing(port);
}

static void refuse_member(struct port *port, int fd)
{
    stop_overhearing(port);
    port->overheard =
        memory_or_exit(event_new(evconnlistener_get_base(port->listener), fd, EV_READ, on_overheard, port));
    loop_add_after(port->overheard, OVERHEAR_US);
}

/* A connection within this host comes from the address that it goes to, even one that has only just arrived. */
static bool is_from_member(const struct port *port, int fd, const struct ip_address *client)
{
    struct sockaddr_storage socket = {0};
    struct ip_address own;

    getsockname(fd, (struct sockaddr *)&socket, &(socklen_t){sizeof socket});
    own = ip_address_from_socket((struct sockaddr *)&socket);
    return ip_address_equal(&own, client) || jobs_cluster_has_address(port->cluster, client);
}

/* ---- accepting ---- */

/* Whether `near` has that address which `far` is connected to. */
static bool is_end_of(int near, int far)
{
    struct sockaddr_storage own, peer;
    socklen_t own_size = sizeof own, peer_size = sizeof peer;
    char own_text[SOCKETS_ADDRESS_BYTES], peer_text[SOCKETS_ADDRESS_BYTES];

    if (getsockname(near, (struct sockaddr *)&own, &own_size) != 0 ||
        getpeername(far, (struct sockaddr *)&peer, &peer_size) != 0)
        return false;
    sockets_address_text((struct sockaddr *)&own, own_size, own_text);
    sockets_address_text((struct sockaddr *)&peer, peer_size, peer_text);
    return strcmp(own_text, peer_text) == 0;
}

static struct bufferevent *new_socket(const struct port *port, int fd, bool is_trial)
{
    struct event_base *base = evconnlistener_get_base(port->listener);
    SSL *tls;

    sockets_prepare(fd, SILENCE_MS);
    if (!port->certificate)
        return bufferevent_socket_new(base, fd, BEV_OPT_CLOSE_ON_FREE);
    tls = memory_or_exit(certificate_new_connection(port->certificate));
    if (is_trial)
        SSL_set_verify(tls, SSL_VERIFY_NONE, NULL);
    return bufferevent_openssl_socket_new(base, fd, tls, BUFFEREVENT_SSL_ACCEPTING, BEV_OPT_CLOSE_ON_FREE);
}

static void on_accept(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *address, int size,
                      void *context)
{
    static const char full[] = "OUT_OF_MEMORY\r\n"; /* the protocol's word for "try again later" */
    struct port *port = context;
    /* By both of its ends, which no other connection has: an application's jobs would be lost in a trial. */
    bool is_trial = port->trial_fd >= 0 && is_end_of(port->trial_fd, fd) && is_end_of(fd, port->trial_fd);
    struct ip_address client = ip_address_from_socket(address);
    char from[SOCKETS_ADDRESS_BYTES];

    (void)listener;
    if (!is_trial && !access_admits(port->settings, &client, false)) {
        sockets_address_text(address, (socklen_t)size, from);
        if (repeat_is_due(&port->turned_away, clock_now_us(), "network"))
            log_warning("a client at %s was refused: its network is not in \"allow\"", from);
    } else if (!is_trial && !port->settings->ranges_cover_members &&
               !access_admits(port->settings, &client, is_from_member(port, fd, &client))) {
        refuse_member(port, fd);
        return;
    } else if (port->free_count == 0) {
        port_note_refusal(port, is_trial, PORT_REFUSED_CONNECTION);
        if (!is_trial && repeat_is_due(&port->full, clock_now_us(), "full"))
            log_warning("a client was refused: %u are connected already; raise max_connections",
                        port->settings->connections_max);
        if (!port->certificate)
            send(fd, full, sizeof full - 1, MSG_NOSIGNAL);
    } else {
        connection_open(port, memory_or_exit(new_socket(port, fd, is_trial)), is_trial);
        return;
    }
    close(fd);
}

static void on_refresh(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    certificate_refresh(context);
}

/* Otherwise clients could use up the descriptors that the log needs. */
static enum error_code make_room_for_descriptors(unsigned connections, struct error *err)
{
    struct rlimit limit = {0};

    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = limit.rlim_max;
    if (limit.rlim_max < connections + OTHER_DESCRIPTORS || setrlimit(RLIMIT_NOFILE, &limit) != 0)
        return error_set(
            err, ERR_INVALID,
            "max_connections = %u needs %u open files, and the limit is %llu; lower it, or raise the limit",
            connections, connections + OTHER_DESCRIPTORS, (unsigned long long)limit.rlim_max);
    return ERR_OK;
}

static enum error_code start_listening(struct port *port, struct event_base *base, struct error *err)
{
    const struct port_settings *settings = port->settings;
    int fd, problem;

    TRY(make_room_for_descriptors(settings->connections_max, err));
    if (settings->tls.certificate[0]) {
        TRY(certificate_open(&settings->tls, JOBS_USER, &port->certificate, err));
        port->refresh = memory_or_exit(event_new(base, -1, EV_PERSIST, on_refresh, port->certificate));
        loop_add_after(port->refresh, REFRESH_US);
    }
    if ((problem = sockets_listen(settings->host, settings->port, SOMAXCONN, &fd)))
        return error_set(err, ERR_IO, "cannot listen for clients on %s: %s", settings->listen,
                         strerror(problem));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int)); /* its connections inherit it */
    port->listener = memory_or_exit(
        evconnlistener_new(base, on_accept, port, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_CLOSE_ON_EXEC, 0, fd));
    return ERR_OK;
}

enum error_code port_open(struct event_base *base, const struct jobs_cluster *cluster, struct member *member,
                          struct event *work, struct port **out, struct error *err)
{
    const struct port_settings *settings = &cluster->settings->beanstalk;
    struct port *port = memory_or_exit(malloc(sizeof *port));
    enum error_code code;

    *port = (struct port){.settings = settings, .member = member, .work = work, .opened_us = clock_now_us()};
    port->cluster = cluster;
    port->trial_fd = -1;
    TAILQ_INIT(&port->due);
    TAILQ_INIT(&port->held);
    evutil_secure_rng_get_bytes(&port->id, sizeof port->id);
    port->connections = memory_or_exit(calloc(settings->connections_max, sizeof *port->connections));
    port->free_numbers = memory_or_exit(calloc(settings->connections_max, sizeof *port->free_numbers));
    for (uint32_t number = settings->connections_max; number-- > 0;) /* the lowest is used first */
        port->free_numbers[port->free_count++] = number;
    code = start_listening(port, base, err);
    if (code != ERR_OK) {
        port_close(port);
        return code;
    }
    *out = port;
    return ERR_OK;
}

void port_close(struct port *port)
{
    if (!port)
        return;
    for (uint32_t number = 0; number < port->settings->connections_max; number++)
        if (port->connections[number])
            connection_free(port->connections[number]);
    port_expect_trial(port, -1);
    stop_overhearing(port);
    if (port->listener)
        evconnlistener_free(port->listener);
    loop_free_event(&port->refresh);
    certificate_free(port->certificate);
    free(port->connections);
    free(port->free_numbers);
    free(port);
}

void port_step(struct port *port)
{
    for (;;) {
        while (!TAILQ_EMPTY(&port->due))
            connection_step(TAILQ_FIRST(&port->due));
        if (TAILQ_EMPTY(&port->held) || port_holds_puts(member_budget(port->member, clock_now_us())))
            return;
        connection_release(TAILQ_FIRST(&port->held));
    }
}

void port_replied(struct port *port, const struct reply *reply)
{
    connection_replied(port->connections[reply->client->number], reply);
}

void port_session_lost(struct port *port, const char *why)
{
    unsigned count = 0;

    for (uint32_t number = 0; number < port->settings->connections_max; number++)
        if (port->connections[number] && port->connections[number]->known) {
            count += port->connections[number]->socket != NULL;
            connection_free(port->connections[number]);
        }
    if (port->on_trial)
        connection_free(port->on_trial);
    if (count)
        log_warning("%s, so its clients were disconnected (%u)", why, count);
}

void port_drain(struct port *port)
{
    port->draining = port->has_refused = true;
}

void port_note_refusal(struct port *port, bool of_trial, enum port_refusal refusal)
{
    if (!of_trial)
        port->has_refused = true;
    else if (port->trial.refusal == PORT_REFUSED_NOTHING)
        port->trial.refusal = refusal;
}

bool port_take_refusals(struct port *port)
{
    bool has_refused = port->has_refused;

    port->has_refused = false;
    return has_refused;
}

void port_expect_trial(struct port *port, int fd)
{
    if (port->on_trial)
        connection_free(port->on_trial);
    port->trial_fd = fd;
    port->trial = (struct port_trial){0};
}

struct port_trial port_trial(const struct port *port)
{
    return port->trial;
}

void port_run_trial(struct port *port, const Mha__JobCommand *committed)
{
    if (port->on_trial && port->on_trial->number == committed->client)
        queue_run_trial(port->on_trial->trial, member_queue(port->member), committed);
}

void port_describe_host(const struct port *port, char text[PORT_HOST_STATS_BYTES])
{
    struct rusage usage = {0};
    struct utsname system = {0};

    getrusage(RUSAGE_SELF, &usage);
    uname(&system);
    snprintf(text, PORT_HOST_STATS_BYTES,
             "pid: %d\nversion: \"mha4rdb " MHA_VERSION
             "\"\nrusage-utime: %ld.%06ld\nrusage-stime: %ld.%06ld\nuptime: %" PRIu64
             "\ndraining: %s\nid: \"%016" PRIx64 "\"\nhostname: \"%s\"\nos: \"%s\"\nplatform: \"%s\"\n",
             (int)getpid(), (long)usage.ru_utime.tv_sec, (long)usage.ru_utime.tv_usec,
             (long)usage.ru_stime.tv_sec, (long)usage.ru_stime.tv_usec,
             (clock_now_us() - port->opened_us) / 1000000, port->draining ? "true" : "false", port->id,
             system.nodename, system.version, system.machine);
}
