#include "agent/api/reach.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/loop.h"

struct reach {
    int fd;
    struct event *event; /* writable: connected or failed; or the timeout */
    int failed;          /* errno of a connect that failed at once; it is told from the loop all the same */
    reach_done done;
    void *context;
};

static void on_event(evutil_socket_t fd, short what, void *context)
{
    struct reach *reach = context;
    int error = reach->failed;
    socklen_t size = sizeof error;

    if (!error && (what & EV_WRITE) && getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
        error = errno;
    if (!error && !(what & EV_WRITE))
        error = ETIMEDOUT;
    io_close(&reach->fd);
    reach->done(reach->context, error ? strerror(error) : NULL);
}

struct reach *reach_start(struct event_base *base, const char *address, unsigned port, uint64_t timeout_us,
                          reach_done done, void *context)
{
    struct sockaddr_storage to;
    struct reach *reach;
    struct ip_address binary;
    socklen_t size;

    if (!ip_address_parse(address, &binary))
        return NULL;
    size = ip_address_to_socket(&binary, port, &to);
    reach = calloc(1, sizeof *reach);
    if (!reach)
        return NULL;
    reach->done = done;
    reach->context = context;
    reach->fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (reach->fd < 0)
        goto failed;
    reach->event = event_new(base, reach->fd, EV_WRITE, on_event, reach);
    if (!reach->event)
        goto failed;
    if (connect(reach->fd, (struct sockaddr *)&to, size) != 0 && errno != EINPROGRESS)
        reach->failed = errno;
    if (loop_add_after(reach->event, timeout_us) != 0)
        goto failed;
    if (reach->failed)
        event_active(reach->event, EV_TIMEOUT, 0);
    return reach;

failed:
    reach_free(reach);
    return NULL;
}

void reach_free(struct reach *reach)
{
    if (!reach)
        return;
    loop_free_event(&reach->event);
    io_close(&reach->fd);
    free(reach);
}
