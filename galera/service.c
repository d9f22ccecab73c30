#include "galera/service.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/digest.h"
#include "common/base/io.h"
#include "common/base/notify.h"
#include "db/launcher_socket.h"

#define CLIENTS_MAX 16

struct client {
    int fd;
    uid_t user;
    uint64_t sent; /* the digest of its last report */
};

struct service {
    struct launcher *launcher;
    uid_t agent;
    struct sockaddr_un address;
    int listener, signals;
    struct client clients[CLIENTS_MAX];
};

static enum error_code begin_listening(struct service *service, struct error *err)
{
    const char *path = service->address.sun_path;

    io_close(&service->listener);
    unlink(path);
    service->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    /* The agent shares no group with the server: its credentials are checked instead. */
    if (service->listener >= 0 &&
        bind(service->listener, (struct sockaddr *)&service->address, sizeof service->address) == 0 &&
        chmod(path, 0666) == 0 && listen(service->listener, CLIENTS_MAX) == 0)
        return ERR_OK;
    error_set(err, ERR_IO, "cannot listen on %s: %s", path, strerror(errno));
    io_close(&service->listener);
    return ERR_IO;
}

/* A client that does not read is dropped, so that it cannot take an old report for the last. */
static void send_report(struct client *client, const Mha__LauncherReport *report)
{
    uint8_t packed[LAUNCHER_MESSAGE_BYTES];
    uint64_t digest;
    size_t size;

    assert(mha__launcher_report__get_packed_size(report) <= sizeof packed);
    size = mha__launcher_report__pack(report, packed);
    digest = digest_bytes(DIGEST_BEGIN, packed, size);
    if ((report->answers || digest != client->sent) && send(client->fd, packed, size, MSG_NOSIGNAL) < 0)
        io_close(&client->fd);
    client->sent = digest;
}

/* `refusal` is NULL unless this answers a request. */
static void report_to_client(struct service *service, struct client *client, const char *refusal)
{
    Mha__LauncherReport report = MHA__LAUNCHER_REPORT__INIT;
    Mha__GaleraState state;

    launcher_state(service->launcher, &state);
    report.state = &state;
    report.server_pid = (uint32_t)service->launcher->run.program.child.pid;
    report.datadir = service->launcher->options.datadir;
    report.awaits_close = service->launcher->shutdown_us != 0;
    report.awaits_synced = state.phase == MHA__GALERA_PHASE__GALERA_RUNNING && !service->launcher->synced;
    report.answers = refusal != NULL;
    if (refusal)
        report.refusal = (char *)refusal;
    send_report(client, &report);
}

static bool may_order(const struct service *service, uid_t user, struct error *err)
{
    if (user == 0 || user == service->agent)
        return true;
    error_set(err, ERR_REFUSED,
              "mha4rdb-galera takes no orders from user %u; name the agent's user with --agent-user",
              (unsigned)user);
    return false;
}

static void take_request(struct service *service, struct client *client)
{
    uint8_t packed[LAUNCHER_MESSAGE_BYTES];
    ssize_t got = recv(client->fd, packed, sizeof packed, MSG_TRUNC);
    struct error err = {ERR_INVALID, .text = "the order is malformed"};
    Mha__LauncherRequest *request;

    if (got <= 0) {
        if (got == 0 || errno != EAGAIN)
            io_close(&client->fd);
        return;
    }
    request = (size_t)got <= sizeof packed ? mha__launcher_request__unpack(NULL, (size_t)got, packed) : NULL;
    if (!request || !may_order(service, client->user, &err))
        report_to_client(service, client, err.text);
    else if (request->closed)
        launcher_begin_shutdown(service->launcher);
    else if (request->synced)
        launcher_see_synced(service->launcher);
    else
        report_to_client(service, client,
                         launcher_order(service->launcher, request, &err) == ERR_OK ? "" : err.text);
    mha__launcher_request__free_unpacked(request, NULL);
}

static void accept_client(struct service *service)
{
    struct client client = {.fd = accept4(service->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK)};
    struct error err = {ERR_BUSY, .text = "mha4rdb-galera has too many connections"};
    Mha__LauncherReport report = MHA__LAUNCHER_REPORT__INIT;
    struct ucred peer;
    socklen_t size = sizeof peer;

    if (client.fd < 0)
        return;
    if (getsockopt(client.fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
        (peer.uid == geteuid() || may_order(service, peer.uid, &err))) {
        client.user = peer.uid;
        for (unsigned i = 0; i < CLIENTS_MAX; i++)
            if (service->clients[i].fd < 0) {
                service->clients[i] = client;
                return;
            }
    }
    report.refusal = err.text;
    send_report(&client, &report);
    io_close(&client.fd);
}

static void take_signals(struct service *service)
{
    struct signalfd_siginfo info;

    while (read(service->signals, &info, sizeof info) == sizeof info) {
        if (info.ssi_signo != SIGHUP)
            launcher_stop(service->launcher);
        else if (service->launcher->phase == MHA__GALERA_PHASE__GALERA_RUNNING)
            kill(service->launcher->run.program.child.pid, SIGHUP);
    }
}

static void wait_for_event(const struct service *service, int timeout_ms)
{
    const struct launcher *launcher = service->launcher;
    const int own[] = {service->listener, service->signals, launcher->run.program.child.pidfd,
                       launcher->run.program.out};
    struct pollfd fds[CLIENTS_MAX + sizeof own / sizeof own[0]];

    for (size_t i = 0; i < sizeof fds / sizeof fds[0]; i++)
        fds[i] = (struct pollfd){i < CLIENTS_MAX ? service->clients[i].fd : own[i - CLIENTS_MAX], POLLIN, 0};
    poll(fds, sizeof fds / sizeof fds[0], timeout_ms);
}

static bool has_client(const struct service *service)
{
    for (unsigned i = 0; i < CLIENTS_MAX; i++)
        if (service->clients[i].fd >= 0)
            return true;
    return false;
}

static bool run_turn(struct service *service)
{
    int timeout_ms;

    take_signals(service);
    if (service->listener < 0 || access(service->address.sun_path, F_OK) != 0)
        begin_listening(service, NULL); /* an SST removes it from the datadir */
    accept_client(service);
    for (unsigned i = 0; i < CLIENTS_MAX; i++)
        if (service->clients[i].fd >= 0)
            take_request(service, &service->clients[i]);
    if (!has_client(service))
        launcher_begin_shutdown(service->launcher);
    timeout_ms = launcher_turn(service->launcher);
    if (service->launcher->phase == MHA__GALERA_PHASE__GALERA_STOPPED)
        return false;
    for (unsigned i = 0; i < CLIENTS_MAX; i++)
        if (service->clients[i].fd >= 0)
            report_to_client(service, &service->clients[i], NULL);
    wait_for_event(service, timeout_ms);
    return true;
}

static int watch_signals(void)
{
    sigset_t signals;

    signal(SIGPIPE, SIG_IGN);
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGQUIT);
    sigaddset(&signals, SIGHUP);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

enum error_code launcher_serve(struct launcher *launcher, uid_t agent, struct error *err)
{
    struct service service = {
        .launcher = launcher, .agent = agent, .address.sun_family = AF_UNIX, .listener = -1};
    char *path = service.address.sun_path;
    int other;

    for (unsigned i = 0; i < CLIENTS_MAX; i++)
        service.clients[i].fd = -1;
    if (snprintf(path, sizeof service.address.sun_path, "%s" LAUNCHER_SOCKET_SUFFIX,
                 launcher->options.socket) >= (int)sizeof service.address.sun_path)
        return error_set(err, ERR_INVALID, "the path of the server's socket is too long: %s",
                         launcher->options.socket);
    other = io_connect(path, SOCK_SEQPACKET);
    if (other >= 0) {
        close(other);
        return error_set(err, ERR_BUSY, "another mha4rdb-galera is listening on %s", path);
    }
    service.signals = watch_signals();
    if (service.signals < 0)
        return error_set(err, ERR_IO, "cannot watch signals: %s", strerror(errno));
    if (begin_listening(&service, err) != ERR_OK)
        return ERR_IO;
    /* The order may take days to come, and a boot or an upgrade must not wait for it. */
    notify_manager("READY=1");
    while (run_turn(&service))
        ;
    unlink(path);
    return ERR_OK;
}
