#include "agent/vip/bgp.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "common/base/io.h"

/* The kernel matches the ports, so a busy server's connections are not copied out. Only this older form of the
 * request does both families at once. */
static int find_connection(struct inet_diag_sockid ports)
{
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = TCPDIAG_GETSOCK,
                  .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 {.idiag_family = AF_INET, .id = ports, .idiag_states = 1u << TCP_ESTABLISHED}};
    struct {
        struct nlmsghdr header;
        int outcome; /* of NLMSG_DONE and NLMSG_ERROR */
    } first = {0};
    int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG), problem = 0;

    if (netlink < 0 || send(netlink, &request, sizeof request, 0) < 0 ||
        recv(netlink, &first, sizeof first, MSG_DONTWAIT) < 0)
        problem = errno;
    else if (first.header.nlmsg_type != TCPDIAG_GETSOCK) /* the kernel's ENOENT: it has no module for TCP */
        problem = !first.outcome ? ENOENT : first.outcome == -ENOENT ? EOPNOTSUPP : -first.outcome;
    io_close(&netlink);
    return problem;
}

int bgp_find_session(void)
{
    int problem = find_connection((struct inet_diag_sockid){.idiag_dport = htons(BGP_PORT)});

    return problem == ENOENT ? find_connection((struct inet_diag_sockid){.idiag_sport = htons(BGP_PORT)})
                             : problem;
}
