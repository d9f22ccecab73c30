#include "gate/listen.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include "common/net/sockets.h"

#define BACKLOG 256
/* The kernel keeps twice this for a client that reads nothing, and would otherwise keep megabytes. */
#define KERNEL_BYTES 32768

static void set_option(int fd, int level, int option, int value)
{
    (void)setsockopt(fd, level, option, &value, sizeof value);
}

enum error_code gate_listen_open(const struct gate_listener_settings *settings, int *out, struct error *err)
{
    int problem =
        sockets_listen(settings->host[0] ? settings->host : SOCKETS_ANY, settings->port, BACKLOG, out);

    if (!problem) {
        set_option(*out, SOL_SOCKET, SO_SNDBUF, KERNEL_BYTES); /* its connections inherit these two */
        set_option(*out, IPPROTO_TCP, TCP_NODELAY, 1);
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
