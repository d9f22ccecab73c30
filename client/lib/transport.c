#include "client/lib/transport.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- the socket of an agent on this host ---- */

static ssize_t check_io_result(ssize_t result, struct why *why)
{
    if (result > 0)
        return result;
    if (result < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    why_set(why, MHA4RDB_EIO,
            "the agent closed the connection%s%s: it is being restarted, or has too many clients; see "
            "`journalctl -u mha4rdb-agent`",
            result < 0 ? ": " : "", result < 0 ? strerror(errno) : "");
    return -1;
}

static ssize_t local_receive(struct transport *transport, void *data, size_t size, struct why *why)
{
    return check_io_result(recv(transport->fd, data, size, MSG_DONTWAIT), why);
}

static ssize_t local_send(struct transport *transport, const void *data, size_t size, struct why *why)
{
    ssize_t sent = check_io_result(send(transport->fd, data, size, MSG_DONTWAIT | MSG_NOSIGNAL), why);

    transport->events = EPOLLIN | (sent == 0 ? EPOLLOUT : 0);
    return sent;
}

static void local_close(struct transport *transport)
{
    close(transport->fd);
    free(transport);
}

static const struct transport_kind local = {local_receive, local_send, local_close};

static int not_connected(const char *path, int number, struct why *why)
{
    switch (number) {
    case ENOENT:
    case ECONNREFUSED:
        return why_set(why, MHA4RDB_EIO,
                       "%s: no agent is listening there: see `systemctl status mha4rdb-agent` on this host",
                       path);
    case EACCES:
        return why_set(why, MHA4RDB_EIO, "%s: permission denied; use observe.sock, which every user may open",
                       path);
    case EAGAIN:
        return why_set(why, MHA4RDB_EIO, "%s: the agent accepts no connections: it is hung or overloaded",
                       path);
    default:
        return why_set(why, MHA4RDB_EIO, "%s: %s", path, strerror(number));
    }
}

static struct transport *dial_local(const struct endpoint *endpoint, struct why *why)
{
    struct transport *transport = malloc(sizeof *transport);
    int fd = transport ? socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;

    if (fd < 0) {
        why_set(why, MHA4RDB_EIO, "cannot create a socket: %s", strerror(errno));
        free(transport);
        return NULL;
    }
    if (connect(fd, (const struct sockaddr *)&endpoint->address, endpoint->address_size) != 0) {
        not_connected(endpoint->name, errno, why);
        close(fd);
        free(transport);
        return NULL;
    }
    *transport = (struct transport){.kind = &local, .fd = fd, .events = EPOLLIN};
    return transport;
}

struct transport *transport_dial(const struct endpoint *endpoint, struct why *why)
{
    return endpoint->key ? transport_dial_remote(endpoint, why) : dial_local(endpoint, why);
}
