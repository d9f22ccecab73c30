/* mha4rdb-vipd - holds virtual IPs for as long as the agent's leases last, and not a moment longer.
 *
 * This is the keeper; privileges.h names the other processes. One thread, one loop around poll(2). Each round
 * looks at the clock first: whatever the agent has sent, and however long this process was stopped, a lease
 * that has run out is ended before a request is read. After the start nothing allocates. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/notify.h"
#include "vipd/address.h"
#include "vipd/connections.h"
#include "vipd/listener.h"
#include "vipd/privileges.h"
#include "vipd/unprivileged/server.h"

#define STOP_ATTEMPTS 10
#define LAST_WORD_MS 1000

static struct vipd_settings settings;
static struct netlink netlink;
static struct connections connections;
static struct hearings hearings;
static struct address addresses[VIPD_ADDRESSES_MAX];
static int timer, signals, server;
static int rescan_ms = -1; /* events were lost: look at everything again by then; -1: none were */
static struct keeper_report report;
static bool report_owed;

#define EACH_ADDRESS(at) for (struct address *at = addresses; at < addresses + settings.address_count; at++)

static void on_link(void *context, const struct netlink_link *link)
{
    (void)context;
    EACH_ADDRESS (address)
        address_set_link(address, clock_now_us(), link);
}

static void on_address(void *context, const struct netlink_ip *ip)
{
    (void)context;
    EACH_ADDRESS (address)
        address_set_present(address, clock_now_us(), ip);
}

static const struct netlink_callbacks netlink_callbacks = {on_link, on_address, NULL};

/* If the kernel does not answer, what was known stays so: nobody may be told that an address is gone. */
static bool rescan_addresses(void)
{
    struct vip_lease before[VIPD_ADDRESSES_MAX];
    int problem;

    EACH_ADDRESS (address) {
        before[address->number] = address->lease;
        address_forget(address, clock_now_us());
    }
    if ((problem = netlink_dump(&netlink, &netlink_callbacks)) == 0)
        return true;
    EACH_ADDRESS (address)
        address->lease = before[address->number];
    log_error("cannot get links and addresses from the kernel: %s", strerror(problem));
    return false;
}

/* The ends of their connections put the removals off, all together, as far as every lease leaves time. */
static void see_clients_off(vipd_set leaving)
{
    uint64_t until_us = clock_now_us() + LEASE_CONNECTIONS_US;

    EACH_ADDRESS (address) {
        if (leaving >> address->number & 1)
            hearing_refuse(&hearings, address->number, address->announce.index);
        if (address->lease.held && address->lease.remove_by_us < until_us)
            until_us = address->lease.remove_by_us;
    }
    connections_end(&connections, leaving, until_us);
}

/* What is due now; the next instant at which something is. `for_good`: else it is a restart of vipd, the
 * addresses are back in a moment, and their connections live on. */
static uint64_t run_addresses(bool for_good)
{
    uint64_t wake_us = LEASE_NEVER;
    vipd_set leaving = 0;

    EACH_ADDRESS (address)
        leaving |= (vipd_set)address_is_leaving(address) << address->number;
    if (leaving && for_good)
        see_clients_off(leaving);
    EACH_ADDRESS (address) {
        uint64_t own_us = address_run(address, !for_good || (leaving >> address->number & 1));

        address->facts.helper_lost = connections.helper < 0 || hearings.helper < 0;
        wake_us = own_us < wake_us ? own_us : wake_us;
        report_owed |= memcmp(&report.of[address->number], &address->facts, sizeof address->facts) != 0;
        memcpy(&report.of[address->number], &address->facts, sizeof address->facts);
    }
    if (leaving && for_good)
        hearing_left(&hearings, leaving);
    if (report_owed && send(server, &report, sizeof report, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
        report_owed = report.answer = false;
    return wake_us;
}

/* In an order in which no process inherits a socket that is not for it. */
static enum error_code start_helpers(struct error *err)
{
    struct server_start start = {.settings = &settings};
    int ends[2];

    TRY(privileges_check(err));
    connections_open(&connections, &settings);
    TRY(listener_open(&settings, &start.listener, err));
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return error_set(err, ERR_IO, "no socket pair: %s; check the limit of open files", strerror(errno));
    start.clients = ends[0];
    start.foreign = ends[1];
    if ((server = privileges_start(&settings, ROLE_AGENT, server_run, &start)) < 0)
        return error_set(err, ERR_IO, "the helper that serves the agent did not start; see the line above");
    close(start.listener);
    close(ends[0]);
    hearing_begin(&hearings, &settings, ends[1]);
    return ERR_OK;
}

/* Everything that needs more than CAP_NET_ADMIN, then the end of that. */
static enum error_code start_keeper(struct error *err)
{
    sigset_t set;

    /* For the helpers too: systemd may send SIGTERM to a whole unit, and they are needed to the end. */
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigprocmask(SIG_BLOCK, &set, NULL);
    TRY(start_helpers(err));
    TRY(netlink_open(&netlink, err));
    signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    /* The leases' own clock: the timer of a lease that ran out in a suspend is due on waking. */
    timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    if (signals < 0 || timer < 0)
        return error_set(err, ERR_IO, "no timer or signal descriptor: %s; check the limit of open files",
                         strerror(errno));
    for (unsigned i = 0; i < settings.address_count; i++)
        TRY(address_open(&addresses[i], i, &netlink, &hearings, err));
    return privileges_drop(&settings, ROLE_KEEPER, err);
}

/* What an earlier run left on the interfaces goes before anybody is served. */
static void remove_leftovers(void)
{
    EACH_ADDRESS (address) {
        if (address->index == 0)
            log_warning("%s: there is no interface %s yet; vipd is waiting for it", address->settings->text,
                        address->settings->interface);
        if (address->lease.held)
            address->removal_reason = "an earlier run left it behind";
        else
            address_is_gone(address);
    }
    run_addresses(false);
}

/* Setting it also takes back an expiry. */
static void arm_timer(uint64_t wake_us)
{
    struct itimerspec when = {0};

    if (wake_us != LEASE_NEVER) /* and a nanosecond, for zero would disarm it */
        when.it_value = (struct timespec){(time_t)(wake_us / 1000000), (long)(wake_us % 1000000) * 1000 + 1};
    timerfd_settime(timer, TFD_TIMER_ABSTIME, &when, NULL);
}

static void read_events(void)
{
    if (rescan_ms < 0 && !netlink_read(&netlink, &netlink_callbacks))
        rescan_ms = 0;
    if (rescan_ms >= 0 && netlink_discard(&netlink)) {
        log_warning("kernel events were lost: rereading all links and addresses");
        rescan_ms = rescan_addresses() ? -1 : 100;
    }
}

/* false: that process has ended, or says what it never would. */
static bool read_requests(void)
{
    struct keeper_requests requests;

    if (recv(server, &requests, sizeof requests, MSG_DONTWAIT | MSG_TRUNC) != sizeof requests)
        return false;
    EACH_ADDRESS (address)
        address_request(address, clock_now_us(), &requests.of[address->number]);
    report_owed = report.answer = true;
    return true;
}

/* vipd goes on without it: to end would cost an outage, for what is only a help. */
static void watch_helper(struct pollfd *watched, int *helper, const char *job)
{
    if (!watched->revents)
        return;
    log_warning("the helper that %s has exited; restart vipd", job);
    io_close(helper);
    watched->fd = -1;
}

enum { POLL_TIMER, POLL_SIGNALS, POLL_NETLINK, POLL_SERVER, POLL_RESET, POLL_CLIENTS, POLL_ANNOUNCE };

/* Until SIGTERM or SIGINT; false: until the agent cannot be heard any more. */
static bool serve_agent(void)
{
    struct pollfd polls[POLL_ANNOUNCE + VIPD_ADDRESSES_MAX] = {
        {timer, POLLIN, 0},  {signals, POLLIN, 0},       {netlink.events, POLLIN, 0},
        {server, POLLIN, 0}, {connections.helper, 0, 0}, {hearings.helper, 0, 0}};

    EACH_ADDRESS (address)
        polls[POLL_ANNOUNCE + address->number] = (struct pollfd){address->announce.fd, POLLIN, 0};
    for (;;) {
        arm_timer(run_addresses(true));
        polls[POLL_SERVER].events = report_owed ? POLLOUT : POLLIN;
        if (poll(polls, POLL_ANNOUNCE + settings.address_count, rescan_ms) < 0)
            continue; /* EINTR: after a stop, say */
        run_addresses(true);
        if (polls[POLL_SIGNALS].revents)
            return true;
        watch_helper(&polls[POLL_RESET], &connections.helper, "closes connections");
        watch_helper(&polls[POLL_CLIENTS], &hearings.helper, "notifies clients");
        read_events();
        run_addresses(true);
        if ((polls[POLL_SERVER].revents & ~POLLOUT) && !read_requests())
            return false;
    }
}

/* Removes the addresses and reports that to the agent. false: the kernel refused, and will remove them when
 * their lifetimes end. */
static bool stop_keeper(void)
{
    bool held = true;

    notify_manager("STOPPING=1");
    EACH_ADDRESS (address)
        address_stop(address);
    for (unsigned attempt = 0; held && attempt < STOP_ATTEMPTS; attempt++) {
        poll(NULL, 0, attempt ? LEASE_RETRY_REMOVE_US / 1000 : 0);
        run_addresses(false);
        held = false;
        EACH_ADDRESS (address) {
            report.of[address->number].gone = address_is_gone(address);
            held = held || !report.of[address->number].gone;
        }
    }
    report.last = true;
    if (send(server, &report, sizeof report, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
        poll(&(struct pollfd){.fd = server}, 1, LAST_WORD_MS); /* it ends once it has passed that on */
    log_notice("ends%s",
               held ? ", with an address still present: the kernel removes it when its lifetime ends" : "");
    return !held;
}

int main(int argc, char **argv)
{
    struct error err;
    bool signalled;
    int status;

    log_open("mha4rdb-vipd", LOG_LEVEL_INFO);
    signal(SIGCHLD, SIG_DFL); /* if it was ignored there would be no status to wait for */
    if (!privileges_read_settings(argc, argv, &settings, &status))
        return status;
    log_set_level(settings.log_level);
    log_never_wait();
    if (start_keeper(&err) != ERR_OK) {
        log_error("%s", err.text);
        _exit(EXIT_FAILURE);
    }
    if (!rescan_addresses())
        _exit(EXIT_FAILURE);
    remove_leftovers();
    log_notice("version " MHA_VERSION ": %u address%s, socket %s", settings.address_count,
               settings.address_count == 1 ? "" : "es", settings.socket);
    notify_manager("READY=1");
    if (!(signalled = serve_agent()))
        log_error("the helper that serves the agent has exited; vipd ends too, to be started again");
    _exit(stop_keeper() && signalled ? EXIT_SUCCESS
                                     : EXIT_FAILURE); /* exit(3) may need calls that are not allowed */
}
