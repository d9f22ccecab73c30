#include "common/net/sockets.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/text.h"

#define KEEPALIVE_IDLE_S 2
#define KEEPALIVE_INTERVAL_S 1
#define KEEPALIVE_COUNT 3

static void set_option(int fd, int level, int option, int value)
{
    (void)setsockopt(fd, level, option, &value, sizeof value);
}

void sockets_prepare(int fd, unsigned silence_ms)
{
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, (int)silence_ms);
    /* for a connection on which only the other side has something to say */
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S);
    set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S);
    set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_COUNT);
}

void sockets_wake_at(int fd, size_t bytes)
{
    set_option(fd, SOL_SOCKET, SO_RCVLOWAT, (int)bytes);
}

static unsigned port_of(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET6)
        return ntohs(((const struct sockaddr_in6 *)(const void *)address)->sin6_port);
    return ntohs(((const struct sockaddr_in *)(const void *)address)->sin_port);
}

void sockets_address_text(const struct sockaddr *address, socklen_t size, char text[SOCKETS_ADDRESS_BYTES])
{
    size_t least = address->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    struct ip_address peer = ip_address_from_socket(size >= least ? address : NULL);
    char host[IP_ADDRESS_TEXT_BYTES];

    if (peer.family)
        ip_host_print_port(ip_address_print(&peer, host), port_of(address), text, SOCKETS_ADDRESS_BYTES);
    else
        snprintf(text, SOCKETS_ADDRESS_BYTES, "an unknown address");
}

unsigned sockets_local_port(int fd)
{
    struct sockaddr_storage local;
    socklen_t size = sizeof local;

    return getsockname(fd, (struct sockaddr *)&local, &size) == 0 ? port_of((struct sockaddr *)&local) : 0;
}

static int listen_at_address(const char *host, unsigned port, int backlog, int *out)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *found;
    int problem = 0;

    if (getaddrinfo(host, SPRINTF("%u", port), &hints, &found) != 0) /* it knows zones */
        return EADDRNOTAVAIL;
    *out = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (*out >= 0) {
        set_option(*out, SOL_SOCKET, SO_REUSEADDR, 1);
        if (found->ai_family == AF_INET6)
            set_option(*out, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    }
    if (*out < 0 || bind(*out, found->ai_addr, found->ai_addrlen) != 0 || listen(*out, backlog) != 0) {
        problem = errno;
        io_close(out);
    }
    freeaddrinfo(found);
    return problem;
}

int sockets_listen(const char *host, unsigned port, int backlog, int *fd)
{
    bool all = strcmp(host, SOCKETS_ANY) == 0;
    int problem = listen_at_address(all ? "::" : host, port, backlog, fd);

    if (all && (problem == EAFNOSUPPORT || problem == EADDRNOTAVAIL))
        problem = listen_at_address("0.0.0.0", port, backlog, fd);
    return problem;
}
