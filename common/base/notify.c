#include "common/base/notify.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/clock.h"

#define ALIVE_US 1000000u

void notify_manager(const char *state)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *path = getenv("NOTIFY_SOCKET");
    size_t length;
    int fd;

    if (!path || (path[0] != '/' && path[0] != '@') || (length = strlen(path)) >= sizeof address.sun_path)
        return;
    memcpy(address.sun_path, path, length);
    if (path[0] == '@')
        address.sun_path[0] = '\0'; /* the abstract name space */
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    (void)sendto(fd, state, strlen(state), MSG_NOSIGNAL, (struct sockaddr *)&address,
                 (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length));
    close(fd);
}

void notify_alive(void)
{
    static uint64_t next_us;
    uint64_t now_us = clock_now_us();

    if (now_us < next_us)
        return;
    next_us = now_us + ALIVE_US;
    if (getenv("WATCHDOG_USEC"))
        notify_manager("WATCHDOG=1");
}
