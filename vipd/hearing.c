#include "vipd/hearing.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <string.h>
#include <sys/mman.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "vipd/privileges.h"
#include "vipd/unprivileged/clients.h"

#define SYN 0x02
#define ACK 0x10

static int attach_program(int socket, struct sock_filter *program, unsigned short length)
{
    const struct sock_fprog fprog = {.len = length, .filter = program};

    return setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, &fprog, sizeof fprog) < 0 ? errno : 0;
}

#define IS(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 1, 0), BPF_STMT(BPF_RET | BPF_K, 0)
#define LOAD(width, offset) BPF_STMT(BPF_LD | (width) | BPF_ABS, offset)

/* Offsets are from the IP header on. Only what was sent to this host: the rest does not wake anybody. */
static int set_filter(const struct hearing *hearing)
{
    const bool new_only = hearing->new_only, v6 = hearing->address.family == AF_INET6;
    const struct sock_filter v4_header = BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
                             v6_header = BPF_STMT(BPF_LDX | BPF_IMM, 40);
    /* clang-format off */
    struct sock_filter program[] = {
        LOAD(BPF_W, v6 ? 36 : 16), IS(ip_address_word(&hearing->address, v6 ? 3 : 0)), /* the destination; IPv4's four times */
        LOAD(BPF_W, v6 ? 32 : 16), IS(ip_address_word(&hearing->address, v6 ? 2 : 0)),
        LOAD(BPF_W, v6 ? 28 : 16), IS(ip_address_word(&hearing->address, v6 ? 1 : 0)),
        LOAD(BPF_W, v6 ? 24 : 16), IS(ip_address_word(&hearing->address, 0)),
        LOAD(BPF_B, v6 ? 6 : 9), IS(IPPROTO_TCP),
        LOAD(BPF_W, SKF_AD_OFF + SKF_AD_PKTTYPE), IS(PACKET_HOST),
        v6 ? v6_header : v4_header, /* its length */
        BPF_STMT(BPF_LD | BPF_B | BPF_IND, 13),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, new_only ? SYN | ACK : 0), IS(new_only ? SYN : 0),
        BPF_STMT(BPF_RET | BPF_K, HEARING_BYTES),
    };
    /* clang-format on */

    return attach_program(hearing->socket, program, sizeof program / sizeof program[0]);
}

void hearing_start(const struct hearing *hearing, int interface)
{
    const struct sockaddr_ll where = {.sll_family = AF_PACKET,
                                      .sll_protocol =
                                          htons(hearing->address.family == AF_INET6 ? ETH_P_IPV6 : ETH_P_IP),
                                      .sll_ifindex = interface};

    set_filter(hearing);
    /* Fails where the interface is gone, and then nothing arrives there. */
    (void)!bind(hearing->socket, (const struct sockaddr *)&where, sizeof where);
}

/* It stays bound. To bind it to something else and back would wait for a grace period of the kernel's RCU
 * each time (packet_do_bind), 10 ms and more, with the removal of an address behind it. */
void hearing_stop(const struct hearing *hearing)
{
    struct sock_filter nothing = BPF_STMT(BPF_RET | BPF_K, 0);

    attach_program(hearing->socket, &nothing, 1);
}

static bool open_hearing(struct ip_address address, bool new_only, struct hearing *out)
{
    *out = (struct hearing){socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0), address, new_only};
    return out->socket >= 0 && set_filter(out) == 0;
}

void hearing_begin(struct hearings *hearings, const struct vipd_settings *settings, int server)
{
    bool fine;

    *hearings = (struct hearings){.settings = settings, .helper = -1, .server = server, .raw = {-1, -1}};
    hearings->refusals = mmap(NULL, VIPD_ADDRESSES_MAX * sizeof hearings->refusals[0], PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    fine = hearings->refusals != MAP_FAILED;
    for (unsigned i = 0; i < settings->address_count && fine; i++) {
        const struct ip_address address = settings->addresses[i].address;
        int *raw = &hearings->raw[address.family == AF_INET6];

        if (*raw < 0 && (*raw = socket(address.family, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW)) < 0)
            log_warning(
                "%s: cannot notify the clients of a lost host: no raw socket: %s; the unit must allow "
                "AF_INET and AF_INET6",
                settings->addresses[i].text, strerror(errno));
        fine = open_hearing(address, false, &hearings->listeners[i]) &&
               open_hearing(address, true, &hearings->arrivals[i]);
    }
    if (fine)
        hearings->helper = privileges_start(settings, ROLE_CLIENTS, clients_run, hearings);
    else
        log_warning(
            "cannot refuse clients that connect while a VIP is moving: %s; they will wait for a second",
            strerror(errno));
    io_close(&hearings->server);
    io_close(&hearings->raw[0]);
    io_close(&hearings->raw[1]);
    for (unsigned i = 0; i < settings->address_count && fine; i++)
        io_close(&hearings->arrivals[i].socket);
}

void hearing_refuse(struct hearings *hearings, unsigned address, int interface)
{
    if (hearings->helper < 0)
        return;
    atomic_store(&hearings->refusals[address].interface, interface);
    atomic_store(&hearings->refusals[address].until_us,
                 clock_now_us() + (interface ? HEARING_REFUSE_US : HEARING_REFUSE_ROUTED_US));
    hearing_start(&hearings->listeners[address], interface);
}

void hearing_accept(struct hearings *hearings, unsigned address)
{
    if (hearings->helper >= 0)
        atomic_store(&hearings->refusals[address].until_us, 0);
}

void hearing_left(const struct hearings *hearings, vipd_set addresses)
{
    send(hearings->helper, &addresses, sizeof addresses, MSG_DONTWAIT | MSG_NOSIGNAL);
}
