#include "gate/listen.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define BACKLOG 256
/* The kernel keeps twice this for a client that reads nothing, and would otherwise keep megabytes. */
#define KERNEL_BYTES 32768

static void set(int fd, int level, int option, int value)
{
    (void)setsockopt(fd, level, option, &value, sizeof value);
}

/* The number of what went wrong; 0: it listens. */
static int try_address(const struct sockaddr *address, socklen_t size, int *out)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int problem;

    if (fd < 0)
        return errno;
    set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    set(fd, SOL_SOCKET, SO_SNDBUF, KERNEL_BYTES); /* its connections inherit these two */
    set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    if (address->sa_family == AF_INET6) /* [::] serves IPv4, too, whatever this host's default is */
        set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    if (bind(fd, address, size) == 0 && listen(fd, BACKLOG) == 0) {
        *out = fd;
        return 0;
    }
    problem = errno;
    close(fd);
    return problem;
}

enum error_code gate_listen_open(const struct gate_listener_settings *settings, int *out, struct error *err)
{
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)settings->port)};
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)settings->port)};
    int problem;

    if (settings->host[0] && inet_pton(AF_INET, settings->host, &v4.sin_addr) == 1) {
        problem = try_address((const struct sockaddr *)&v4, sizeof v4, out);
    } else {
        if (settings->host[0])
            inet_pton(AF_INET6, settings->host, &v6.sin6_addr);
        problem = try_address((const struct sockaddr *)&v6, sizeof v6, out);
        if (!settings->host[0] && (problem == EAFNOSUPPORT || problem == EADDRNOTAVAIL))
            problem = try_address((const struct sockaddr *)&v4, sizeof v4, out);
    }
    if (problem == EADDRINUSE)
        return error_set(
            err, ERR_BUSY,
            "%s is in use by another program; `ss -ltnp` shows which; stop it, or use another port",
            settings->listen);
    if (problem == EADDRNOTAVAIL)
        return error_set(err, ERR_IO, "%s is not an address of this host; correct \"listen\"",
                         settings->listen);
    if (problem == EACCES)
        return error_set(err, ERR_IO, "%s: ports below 1024 need root; use a higher one", settings->listen);
    return problem ? error_set(err, ERR_IO, "cannot listen on %s: %s", settings->listen, strerror(problem))
                   : ERR_OK;
}
