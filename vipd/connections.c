#include "vipd/connections.h"

#include <errno.h>
#include <linux/sock_diag.h>
#include <poll.h>
#include <string.h>

#include "common/base/clock.h"
#include "vipd/diag.h"
#include "vipd/privileges.h"

#define DESTROYED_AT_ONCE 32 /* the clock is looked at in between */
/* The helper is done a little before the keeper goes on. */
#define HELPER_AHEAD_US 1000

/* The answer is a byte. */
struct question {
    uint64_t until_us;
    uint64_t addresses;
};

struct destroy_request {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
};

struct ending {
    uint64_t until_us;
    int netlink; /* its own: the list is still being read */
    struct destroy_request requests[DESTROYED_AT_ONCE];
    unsigned count, ended[VIPD_ADDRESSES_MAX];
};

static struct destroy_request destroy_request_for(const struct inet_diag_msg *found, uint16_t flags)
{
    return (struct destroy_request){
        .header = {.nlmsg_len = sizeof(struct destroy_request),
                   .nlmsg_type = SOCK_DESTROY,
                   .nlmsg_flags = NLM_F_REQUEST | flags},
        .body = {.sdiag_family = found->idiag_family, .sdiag_protocol = IPPROTO_TCP, .id = found->id},
    };
}

/* The requests go many at a time, a third of the cost, and unacknowledged: what fails has ended by itself. */
static int flush_requests(struct ending *ending)
{
    size_t size = ending->count * sizeof ending->requests[0];

    ending->count = 0;
    /* Once the address has gone nobody would be told; and it may come back, to connections that live. */
    if (size && clock_now_us() >= ending->until_us)
        return ETIME;
    return size && send(ending->netlink, ending->requests, size, 0) < 0 ? errno : 0;
}

/* One without an inode is no process's: the server has not accepted it yet, and to end it while the listener
 * is closed is a use after free in many kernels of 2025 and 2026 ("tcp: avoid double destroy in tcp_abort()
 * of an unaccepted child"). */
static int end_connection(void *context, unsigned address, const struct inet_diag_msg *found)
{
    struct ending *ending = context;

    if (found->idiag_inode == 0)
        return 0;
    ending->requests[ending->count++] = destroy_request_for(found, 0);
    ending->ended[address]++;
    return ending->count == DESTROYED_AT_ONCE ? flush_requests(ending) : 0;
}

/* Tries both requests, with no state and for a connection that nobody has. That also loads the kernel's
 * module and touches the memory, before it matters. 0 or an errno. */
static int try_requests(const struct vipd_settings *settings, int netlink)
{
    const struct inet_diag_msg nobody = {.idiag_family = AF_INET, .id.idiag_src = {INADDR_BROADCAST}};
    const struct destroy_request request = destroy_request_for(&nobody, NLM_F_ACK);
    int problem = diag_list(settings, 1, 0, end_connection, NULL);
    struct {
        struct nlmsghdr header;
        struct nlmsgerr outcome;
    } reply;

    if (problem || send(netlink, &request, sizeof request, 0) < 0 ||
        recv(netlink, &reply, sizeof reply, 0) < 0)
        return problem ? problem : errno;
    return reply.outcome.error == -ENOENT ? 0 : -reply.outcome.error;
}

static void log_outcome(const char *address, unsigned ended, int problem)
{
    if (problem)
        log_warning("removing %s: not all connections to it could be closed: %s; their clients may wait for "
                    "their own timeouts",
                    address, problem == ETIME ? "there was no time left" : strerror(problem));
    else if (ended)
        log_notice("removing %s: %u connection%s to it %s closed", address, ended, ended == 1 ? "" : "s",
                   ended == 1 ? "was" : "were");
}

/* The helper, until the keeper has closed its end. */
static void answer_questions(int keeper, void *context)
{
    const struct vipd_settings *settings = context;
    const int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    const int unable = netlink < 0 ? errno : try_requests(settings, netlink);
    struct question question;

    if (unable)
        log_warning("cannot close connections to a VIP that is being removed: %s; clients of a hung server "
                    "will wait for their own timeouts; this needs a kernel with CONFIG_INET_DIAG_DESTROY and "
                    "the tcp_diag module",
                    strerror(unable));
    while (recv(keeper, &question, sizeof question, 0) == sizeof question) {
        struct ending ending = {.until_us = question.until_us, .netlink = netlink};
        int problem = unable ? 0
                             : diag_list(settings, (vipd_set)question.addresses, DIAG_STATES_OPEN,
                                         end_connection, &ending);

        problem = problem ? problem : flush_requests(&ending);
        send(keeper, "", 1, MSG_NOSIGNAL);
        for (unsigned i = 0; i < settings->address_count; i++)
            if (question.addresses >> i & 1)
                log_outcome(settings->addresses[i].text, ending.ended[i], problem);
    }
}

void connections_open(struct connections *connections, struct vipd_settings *settings)
{
    *connections =
        (struct connections){.helper = privileges_start(settings, ROLE_RESET, answer_questions, settings)};
}

/* Until it has answered, but no longer than until `until_us`. */
static void wait_for_answer(struct connections *connections, uint64_t until_us)
{
    struct pollfd answer = {.fd = connections->helper, .events = POLLIN};
    uint64_t now_us = clock_now_us(), left_us = until_us > now_us ? until_us - now_us : 0;
    char byte;

    if (ppoll(&answer, 1, &(struct timespec){(time_t)(left_us / 1000000), (long)(left_us % 1000000) * 1000},
              NULL) <= 0)
        return;
    connections->busy = false;
    recv(connections->helper, &byte, 1, MSG_DONTWAIT); /* or its end, which the keeper's loop sees too */
}

void connections_end(struct connections *connections, vipd_set addresses, uint64_t until_us)
{
    const struct question question = {.until_us = until_us - HELPER_AHEAD_US, .addresses = addresses};

    if (connections->helper < 0 || clock_now_us() + HELPER_AHEAD_US >= until_us)
        return;
    wait_for_answer(connections, 0);
    if (connections->busy)
        log_warning("the helper that closes connections is still blocked on one whose server is hung: "
                    "clients may wait for their own timeouts");
    if (connections->busy ||
        send(connections->helper, &question, sizeof question, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        return;
    connections->busy = true;
    wait_for_answer(connections, until_us);
    if (connections->busy)
        log_warning("connections are still being closed as their VIP is removed: some clients may wait for "
                    "their own timeouts");
}
