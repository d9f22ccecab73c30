#include "vipd/hearing.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <sys/socket.h>

#include "common/base/io.h"

#define SYN 0x02
#define ACK 0x10

static int attach(int socket, struct sock_filter *program, unsigned short length)
{
    const struct sock_fprog fprog = {.len = length, .filter = program};

    return setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, &fprog, sizeof fprog) < 0 ? errno : 0;
}

/* Offsets are from the IPv4 header on. Only what was sent to this host, and no later fragment: the rest does
 * not wake anybody. */
static int filter(const struct hearing *hearing)
{
    const bool new_only = hearing->what == HEARING_NEW;
    const uint32_t flags = new_only ? SYN | ACK : 0, wanted = new_only ? SYN : 0;
    struct sock_filter program[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 16),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ntohl(hearing->address.s_addr), 0, 9),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 9),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 7),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, SKF_AD_OFF + SKF_AD_PKTTYPE),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PACKET_HOST, 0, 5),
        BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0), /* the IPv4 header's length */
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 13),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, flags),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, wanted, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, HEARING_BYTES),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };

    return attach(hearing->socket, program, sizeof program / sizeof program[0]);
}

int hearing_open(struct in_addr address, enum hearing_kind what, struct hearing *out)
{
    *out = (struct hearing){
        .socket = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0), .address = address, .what = what};
    return out->socket < 0 ? errno : filter(out);
}

void hearing_close(struct hearing *hearing)
{
    io_close(&hearing->socket);
}

void hearing_start(const struct hearing *hearing, int interface)
{
    const struct sockaddr_ll where = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_IP), .sll_ifindex = interface};

    filter(hearing);
    /* Fails where the interface is gone, and then nothing arrives there. */
    (void)!bind(hearing->socket, (const struct sockaddr *)&where, sizeof where);
}

/* It stays bound. To bind it to something else and back would wait for a grace period of the kernel's RCU
 * each time (packet_do_bind), 10 ms and more, with the removal of an address behind it. */
void hearing_stop(const struct hearing *hearing)
{
    struct sock_filter nothing = BPF_STMT(BPF_RET | BPF_K, 0);

    attach(hearing->socket, &nothing, 1);
}

bool hearing_next(const struct hearing *hearing, uint64_t *client)
{
    uint8_t packet[HEARING_BYTES];

    for (;;) {
        ssize_t size = recv(hearing->socket, packet, sizeof packet, MSG_DONTWAIT);
        size_t tcp = 4 * (size_t)(packet[0] & 15);

        if (size < 0)
            return false;
        if ((size_t)size < tcp + 4)
            continue;
        *client = 0;
        for (unsigned i = 12; i < 16; i++) /* its address */
            *client = *client << 8 | packet[i];
        for (size_t i = tcp; i < tcp + 4; i++) /* both ports */
            *client = *client << 8 | packet[i];
        return true;
    }
}
