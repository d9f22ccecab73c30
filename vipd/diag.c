#include "vipd/diag.h"

#include <errno.h>
#include <string.h>

#include "common/base/io.h"

#define BUFFER_BYTES 32768 /* the kernel's largest dump packet */

/* In the kernel's byte code: if the local address is this one, jump to the end. Beyond it means not
 * listed. */
struct condition {
    struct inet_diag_bc_op source;
    uint8_t family, prefix_length; /* from here on struct inet_diag_hostcond with its address */
    int port;
    uint8_t address[16];
    struct inet_diag_bc_op jump;
};

/* Only this older form of the request, which `ss` uses too, does both families at once. */
static int request_dump(int netlink, const struct vipd_settings *settings, vipd_set addresses,
                        uint32_t states)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
        struct nlattr filter;
        struct condition conditions[VIPD_ADDRESSES_MAX];
    } request = {.header = {.nlmsg_type = TCPDIAG_GETSOCK, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 .body = {.idiag_family = AF_INET, .idiag_states = states}};
    struct condition *next = request.conditions;
    const size_t step = sizeof next->jump, size = sizeof *next;
    size_t left = (size_t)__builtin_popcount(addresses) * size;

    request.filter = (struct nlattr){.nla_type = INET_DIAG_REQ_BYTECODE, .nla_len = NLA_HDRLEN + left};
    request.header.nlmsg_len = sizeof request.header + sizeof request.body + request.filter.nla_len;
    for (unsigned i = 0; i < settings->address_count; i++) {
        const struct ip_address *address = &settings->addresses[i].address;

        if (!(addresses >> i & 1))
            continue;
        left -= size;
        *next = (struct condition){.source = {INET_DIAG_BC_S_COND, size - step, left ? size : size + step},
                                   .family = (uint8_t)address->family,
                                   .prefix_length = (uint8_t)(8 * ip_address_size(address)),
                                   .port = -1,
                                   .jump = {INET_DIAG_BC_JMP, step, left + step}};
        memcpy(next++->address, address->bytes, sizeof address->bytes);
    }
    return send(netlink, &request, request.header.nlmsg_len, 0) < 0 ? errno : 0;
}

int diag_list(const struct vipd_settings *settings, vipd_set addresses, uint32_t states,
              int (*found)(void *context, unsigned address, const struct inet_diag_msg *connection),
              void *context)
{
    static char packet[BUFFER_BYTES] __attribute__((aligned(8)));
    /* Opened for each list: what an earlier one has left unread is gone with its socket. */
    int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    int problem = netlink < 0 ? errno : request_dump(netlink, settings, addresses, states);

    while (problem == 0) {
        ssize_t left = recv(netlink, packet, sizeof packet, 0);

        problem = left < 0 ? errno : 0;
        for (struct nlmsghdr *at = (void *)packet; !problem && NLMSG_OK(at, left);
             at = NLMSG_NEXT(at, left)) {
            const struct inet_diag_msg *connection = NLMSG_DATA(at);
            const int *outcome = NLMSG_DATA(at);
            struct ip_address local;

            if (at->nlmsg_type == NLMSG_ERROR || at->nlmsg_type == NLMSG_DONE) {
                problem = *outcome ? -*outcome : ENODATA;
                break;
            }
            local = ip_address_from_bytes(connection->idiag_family, connection->id.idiag_src);
            for (unsigned i = 0; i < settings->address_count; i++)
                if (ip_address_equal(&local, &settings->addresses[i].address))
                    problem = found(context, i, connection);
        }
    }
    io_close(&netlink);
    return problem == ENODATA ? 0 : problem;
}
