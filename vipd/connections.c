#include "vipd/connections.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/sock_diag.h>
#include <netlink/msg.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "vipd/diag.h"
#include "vipd/privileges.h"

#define DESTROYED_AT_ONCE 32 /* the clock is looked at in between */

/* The helper is done a little before vipd goes on: with one processor it would be in the way. */
#define HELPER_AHEAD_US 1000

/* The answer is its number. */
struct question {
    uint64_t number;
    uint64_t until_us;
    struct ip_address address;
};

/* ---- the helper ---- */

/* Netlink sockets: the list is still being read while its sockets are ended. */
struct channels {
    int list, destroy;
};

static char packet[DIAG_BUFFER_BYTES] __attribute__((aligned(8)));

struct destroy_request {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
};

static struct destroy_request to_destroy(const struct inet_diag_msg *found, uint16_t flags)
{
    return (struct destroy_request){
        .header = {.nlmsg_len = sizeof(struct destroy_request),
                   .nlmsg_type = SOCK_DESTROY,
                   .nlmsg_flags = NLM_F_REQUEST | flags},
        .body = {.sdiag_family = found->idiag_family, .sdiag_protocol = IPPROTO_TCP, .id = found->id},
    };
}

/* One packet of the list. 0: there is more; ENODATA: it was the last; ETIME: there was no time for all. The
 * requests go many at a time, a third of the cost, and unacknowledged: what fails has ended by itself. One
 * without an inode is no process's: the server has not accepted it yet, and to end it while the listener is
 * closed is a use after free in many kernels of 2025 and 2026 ("tcp: avoid double destroy in tcp_abort() of
 * an unaccepted child"). */
static int end_listed(const struct channels *channels, int left, uint64_t until_us, unsigned *ended)
{
    struct nlmsghdr *header = (struct nlmsghdr *)packet;

    while (nlmsg_ok(header, left)) {
        struct destroy_request requests[DESTROYED_AT_ONCE];
        unsigned count = 0;
        int problem = diag_problem(header);

        if (problem)
            return problem;
        /* Once the address has gone nobody would be told; and it may come back, to connections that live. */
        if (clock_now_us() >= until_us)
            return ETIME;
        for (; count < DESTROYED_AT_ONCE && nlmsg_ok(header, left) && header->nlmsg_type != NLMSG_DONE;
             header = nlmsg_next(header, &left)) {
            const struct inet_diag_msg *found = nlmsg_data(header);
            if (found->idiag_inode != 0)
                requests[count++] = to_destroy(found, 0);
        }
        if (count > 0 && send(channels->destroy, requests, count * sizeof requests[0], 0) < 0)
            return errno;
        *ended += count;
    }
    return 0;
}

static int end_all(const struct channels *channels, const struct question *question, unsigned *ended)
{
    int problem = diag_ask(channels->list, &question->address, DIAG_STATES_OPEN);

    while (problem == 0) {
        ssize_t size = recv(channels->list, packet, sizeof packet, 0);

        problem = size < 0 ? errno : end_listed(channels, (int)size, question->until_us, ended);
    }
    return problem == ENODATA ? 0 : problem;
}

/* Opened for each question: what an earlier one has left unread is gone with its channels. */
static int open_channels(struct channels *channels)
{
    channels->list = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    channels->destroy = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    return channels->list < 0 || channels->destroy < 0 ? errno : 0;
}

static void close_channels(struct channels *channels)
{
    io_close(&channels->list);
    io_close(&channels->destroy);
}

/* 0 or the kernel's errno, for a connection that nobody has. */
static int try_to_destroy(int fd)
{
    const struct inet_diag_msg nobody = {.idiag_family = AF_INET, .id.idiag_src = {INADDR_BROADCAST}};
    const struct destroy_request request = to_destroy(&nobody, NLM_F_ACK);
    struct {
        struct nlmsghdr header;
        struct nlmsgerr outcome;
    } reply;

    if (send(fd, &request, sizeof request, 0) < 0 || recv(fd, &reply, sizeof reply, 0) < 0)
        return errno;
    return reply.outcome.error == -ENOENT ? 0 : -reply.outcome.error;
}

/* Tries both requests. That also loads the kernel's module and touches the memory, before it matters. */
static bool is_able(void)
{
    const struct question question = {.until_us = UINT64_MAX, .address = {{255, 255, 255, 255}, AF_INET}};
    struct channels channels;
    unsigned ended = 0;
    int problem = open_channels(&channels);

    if (problem == 0)
        problem = end_all(&channels, &question, &ended);
    if (problem == 0)
        problem = try_to_destroy(channels.destroy);
    close_channels(&channels);
    if (problem)
        log_warning("cannot close connections to a VIP that is being removed: %s; clients of a hung server "
                    "will wait for their own timeouts; this needs a kernel with CONFIG_INET_DIAG_DESTROY and "
                    "the tcp_diag module",
                    strerror(problem));
    return problem == 0;
}

static void log_outcome(const struct ip_address *address, unsigned ended, int problem)
{
    char text[IP_ADDRESS_TEXT_BYTES];

    ip_address_print(address, text);
    if (ended)
        log_notice("removing %s: %u connection%s to it %s closed", text, ended, ended == 1 ? "" : "s",
                   ended == 1 ? "was" : "were");
    if (problem)
        log_warning("removing %s: not all connections to it could be closed: %s; their clients may wait for "
                    "their own timeouts",
                    text, problem == ETIME ? "there was no time left" : strerror(problem));
}

/* Until vipd has closed its end. */
static void answer_questions(int vipd)
{
    bool able = is_able();
    struct question question;

    while (recv(vipd, &question, sizeof question, 0) == sizeof question) {
        struct channels channels;
        unsigned ended = 0;
        int problem = 0;

        if (able) {
            problem = open_channels(&channels);
            if (problem == 0)
                problem = end_all(&channels, &question, &ended);
            close_channels(&channels);
        }
        send(vipd, &question.number, sizeof question.number, MSG_NOSIGNAL);
        log_outcome(&question.address, ended, problem);
    }
}

static void run_helper(int vipd, const struct vipd_settings *settings)
{
    struct error err;
    sigset_t all;

    /* systemd sends SIGTERM to a whole unit; vipd needs the helper until it has ended itself. */
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    prctl(PR_SET_NAME, "vipd-reset");
    privileges_take_precedence();
    if (privileges_drop(settings, &err) == ERR_OK)
        answer_questions(vipd);
    _exit(EXIT_SUCCESS);
}

/* ---- vipd's side ---- */

void connections_open(struct connections *connections, const struct vipd_settings *settings)
{
    int ends[2];
    pid_t child;

    *connections = (struct connections){.helper = -1};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0) {
        log_warning("no socket for the helper that closes connections: %s", strerror(errno));
        return;
    }
    connections->helper = ends[0];
    child = fork();
    if (child == 0) {
        close(ends[0]);
        run_helper(ends[1], settings);
    }
    if (child < 0)
        log_warning("cannot start the helper that closes connections: %s; raise the process limit",
                    strerror(errno));
    close(ends[1]);
}

void connections_close(struct connections *connections)
{
    io_close(&connections->helper);
}

static void read_answers(struct connections *connections)
{
    ssize_t size;

    do {
        size = recv(connections->helper, &connections->answered, sizeof connections->answered, MSG_DONTWAIT);
    } while (size > 0);
    if (size == 0) {
        log_warning("the helper that closes connections has exited; restart vipd");
        connections_close(connections);
    }
}

static bool is_busy(const struct connections *connections)
{
    return connections->helper >= 0 && connections->answered != connections->asked;
}

void connections_end(struct connections *connections, const struct ip_address *address, uint64_t until_us)
{
    struct question question = {
        .number = connections->asked + 1, .until_us = until_us - HELPER_AHEAD_US, .address = *address};
    uint64_t now_us = clock_now_us();

    if (connections->helper < 0 || now_us + HELPER_AHEAD_US >= until_us)
        return;
    read_answers(connections);
    if (is_busy(connections))
        log_warning("the helper that closes connections is still blocked on one whose server is hung: "
                    "clients may wait for their own timeouts");
    if (connections->helper < 0 || is_busy(connections) ||
        send(connections->helper, &question, sizeof question, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        return;
    connections->asked = question.number;
    for (; is_busy(connections) && now_us < until_us; now_us = clock_now_us()) {
        struct pollfd answer = {.fd = connections->helper, .events = POLLIN};
        struct timespec left = {.tv_sec = (time_t)((until_us - now_us) / 1000000),
                                .tv_nsec = (long)((until_us - now_us) % 1000000) * 1000};

        if (ppoll(&answer, 1, &left, NULL) > 0)
            read_answers(connections);
    }
    if (is_busy(connections))
        log_warning("connections are still being closed as their VIP is removed: some clients may wait for "
                    "their own timeouts");
}
