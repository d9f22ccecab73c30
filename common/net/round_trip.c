/* round_trip.c - apart from link.c, since only the kernel's own header has tcpi_min_rtt, and it clashes with libc's. */
#include <linux/tcp.h>
#include <netinet/in.h>

#include "common/net/internal.h"

/* The smoothed figure would include a peer's delayed acknowledgements, and its stalls. */
uint32_t net_link_round_trip_us(const struct net_link *link)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;

    if (link->state != LINK_UP ||
        getsockopt(bufferevent_getfd(link->bev), IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
        return 0;
    return info.tcpi_min_rtt == UINT32_MAX ? 0 : info.tcpi_min_rtt;
}
