#include "common/status/dial.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/net/frames.h"

struct bufferevent *status_dial(struct event_base *base, const char *path, const char **why)
{
    int fd = io_connect(path, SOCK_STREAM);
    struct bufferevent *bev;

    if (fd < 0) {
        *why = strerror(errno);
        return NULL;
    }
    bev = bufferevent_socket_new(base, fd, BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
    if (!bev) {
        close(fd);
        *why = "no memory for a connection";
        return NULL;
    }
    frames_open(bev);
    return bev;
}
