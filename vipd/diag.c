#include "vipd/diag.h"

#include <errno.h>
#include <linux/sock_diag.h>
#include <netlink/msg.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/io.h"

/* Only this older form of the request, which `ss` uses too, does both families at once; so does its
 * condition. */
int diag_ask(int netlink, const struct ip_address *address, uint32_t states)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
        struct nlattr filter;
        struct inet_diag_bc_op source;
        struct {
            uint8_t family, prefix_length;
            int port;
            uint8_t address[16];
        } condition; /* struct inet_diag_hostcond with its address */
    } request = {
        .header = {.nlmsg_len = sizeof request,
                   .nlmsg_type = TCPDIAG_GETSOCK,
                   .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        .body = {.idiag_family = AF_INET, .idiag_states = states},
        .filter = {.nla_type = INET_DIAG_REQ_BYTECODE,
                   .nla_len = sizeof request.filter + sizeof request.source + sizeof request.condition},
        .source = {.code = INET_DIAG_BC_S_COND,
                   .yes = sizeof request.source + sizeof request.condition,     /* to the end: listed */
                   .no = sizeof request.source + sizeof request.condition + 4}, /* beyond it: not */
        .condition = {.family = (uint8_t)address->family,
                      .prefix_length = (uint8_t)(8 * ip_address_size(address)),
                      .port = -1},
    };

    memcpy(request.condition.address, address->bytes, sizeof request.condition.address);
    return send(netlink, &request, sizeof request, 0) < 0 ? errno : 0;
}

int diag_problem(const struct nlmsghdr *message)
{
    int problem;

    if (message->nlmsg_type == NLMSG_ERROR)
        problem = -((const struct nlmsgerr *)nlmsg_data(message))->error;
    else if (message->nlmsg_type == NLMSG_DONE)
        problem = -*(const int *)nlmsg_data(message);
    else
        return 0;
    return problem ? problem : ENODATA;
}

/* One packet of it. 0: there is more; ENODATA: it was the last. */
static int visit(struct nlmsghdr *header, int left,
                 void (*found)(void *context, const struct inet_diag_msg *connection), void *context)
{
    for (; nlmsg_ok(header, left); header = nlmsg_next(header, &left)) {
        int problem = diag_problem(header);

        if (problem)
            return problem;
        found(context, nlmsg_data(header));
    }
    return 0;
}

int diag_list(const struct ip_address *address, uint32_t states,
              void (*found)(void *context, const struct inet_diag_msg *connection), void *context)
{
    static char packet[DIAG_BUFFER_BYTES] __attribute__((aligned(8)));
    int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    int problem = netlink < 0 ? errno : diag_ask(netlink, address, states);

    while (problem == 0) {
        ssize_t size = recv(netlink, packet, sizeof packet, 0);
        problem = size < 0 ? errno : visit((struct nlmsghdr *)packet, (int)size, found, context);
    }
    io_close(&netlink);
    return problem == ENODATA ? 0 : problem;
}

struct segment_ends diag_ends(const struct inet_diag_msg *found)
{
    return (struct segment_ends){.from = ip_address_from_bytes(found->idiag_family, found->id.idiag_src),
                                 .to = ip_address_from_bytes(found->idiag_family, found->id.idiag_dst),
                                 .from_port = ntohs(found->id.idiag_sport),
                                 .to_port = ntohs(found->id.idiag_dport)};
}
