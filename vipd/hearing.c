#include "vipd/hearing.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/io.h"

#define SYN 0x02
#define ACK 0x10

static int attach(int socket, struct sock_filter *program, unsigned short length)
{
    const struct sock_fprog fprog = {.len = length, .filter = program};

    return setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, &fprog, sizeof fprog) < 0 ? errno : 0;
}

static uint32_t word_of(const struct hearing *hearing, unsigned number)
{
    uint32_t word;

    memcpy(&word, hearing->address.bytes + 4 * number, sizeof word);
    return ntohl(word);
}

#define IS(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 1, 0), BPF_STMT(BPF_RET | BPF_K, 0)
#define LOAD(width, offset) BPF_STMT(BPF_LD | (width) | BPF_ABS, offset)

/* Offsets are from the IP header on. Only what was sent to this host: the rest does not wake anybody. */
static int filter(const struct hearing *hearing)
{
    const bool new_only = hearing->what == HEARING_NEW, v6 = hearing->address.family == AF_INET6;
    const struct sock_filter v4_header = BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
                             v6_header = BPF_STMT(BPF_LDX | BPF_IMM, 40);
    /* clang-format off */
    struct sock_filter program[] = {
        LOAD(BPF_W, v6 ? 36 : 16), IS(word_of(hearing, v6 ? 3 : 0)), /* the destination; IPv4's four times */
        LOAD(BPF_W, v6 ? 32 : 16), IS(word_of(hearing, v6 ? 2 : 0)),
        LOAD(BPF_W, v6 ? 28 : 16), IS(word_of(hearing, v6 ? 1 : 0)),
        LOAD(BPF_W, v6 ? 24 : 16), IS(word_of(hearing, 0)),
        LOAD(BPF_B, v6 ? 6 : 9), IS(IPPROTO_TCP),
        LOAD(BPF_W, SKF_AD_OFF + SKF_AD_PKTTYPE), IS(PACKET_HOST),
        v6 ? v6_header : v4_header, /* its length */
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 13),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, new_only ? SYN | ACK : 0), IS(new_only ? SYN : 0),
        BPF_STMT(BPF_RET | BPF_K, HEARING_BYTES),
    };
    /* clang-format on */

    return attach(hearing->socket, program, sizeof program / sizeof program[0]);
}

int hearing_open(struct ip_address address, enum hearing_kind what, struct hearing *out)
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
    const struct sockaddr_ll where = {.sll_family = AF_PACKET,
                                      .sll_protocol =
                                          htons(hearing->address.family == AF_INET6 ? ETH_P_IPV6 : ETH_P_IP),
                                      .sll_ifindex = interface};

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
