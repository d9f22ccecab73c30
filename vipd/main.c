/* mha4rdb-vipd - holds virtual IPs for as long as the agent's leases last, and not a moment longer.
 *
 * One thread, one loop around poll(2), and a helper for what the kernel may hold up (connections.h). Each
 * round looks at the clock first: whatever the agent has sent, and however long this process was stopped, a
 * lease that has run out is ended before a request is read. After the start nothing allocates. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/notify.h"
#include "common/base/program.h"
#include "vipd/address.h"
#include "vipd/clients.h"
#include "vipd/connections.h"
#include "vipd/netlink.h"
#include "vipd/own.h"
#include "vipd/privileges.h"
#include "vipd/server.h"
#include "vipd/settings.h"

#define DEFAULT_CONFIG "/etc/mha4rdb/vipd.conf"
#define STOP_ATTEMPTS 10

struct vipd {
    struct vipd_settings settings;
    struct netlink netlink;
    struct connections connections;
    struct clients clients;
    struct address addresses[VIPD_ADDRESSES_MAX];
    struct server server;
    int timer;
    int signals;
    int rescan_ms; /* events were lost: look at everything again by then; -1: none were */
};

static struct vipd vipd = {.rescan_ms = -1};

static const char usage[] =
    "Usage: mha4rdb-vipd [-c FILE] [-t | -T] [-V] [-h]\n"
    "Holds the virtual IPs named in its configuration while the agent's leases last.\n\n"
    "  -c FILE  read FILE instead of " DEFAULT_CONFIG "\n"
    "  -t       check the configuration and exit: 0 if it is valid, 2 if not\n"
    "  -T       the same, and print the settings in force, defaults included\n"
    "  -V       print the version and exit\n"
    "  -h       print this and exit\n\n"
    "SIGTERM removes the addresses and exits. See mha4rdb-vipd(8).\n";

static void on_link(void *context, const struct netlink_link *link)
{
    (void)context;
    for (unsigned i = 0; i < vipd.settings.address_count; i++)
        address_set_link(&vipd.addresses[i], clock_now_us(), link);
}

static void on_address(void *context, const struct netlink_ip *ip)
{
    (void)context;
    for (unsigned i = 0; i < vipd.settings.address_count; i++)
        address_set_present(&vipd.addresses[i], clock_now_us(), ip);
}

static const struct netlink_callbacks netlink_callbacks = {on_link, on_address, NULL};

/* If the kernel does not answer, what was known stays so: nobody may be told that an address is gone. */
static int rescan_addresses(void)
{
    struct vip_lease before[VIPD_ADDRESSES_MAX];
    int problem;

    for (unsigned i = 0; i < vipd.settings.address_count; i++) {
        before[i] = vipd.addresses[i].lease;
        address_forget(&vipd.addresses[i], clock_now_us());
    }
    problem = netlink_dump(&vipd.netlink, &netlink_callbacks);
    for (unsigned i = 0; problem && i < vipd.settings.address_count; i++)
        vipd.addresses[i].lease = before[i];
    return problem;
}

static enum error_code open_signals(struct error *err)
{
    sigset_t set;

    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigprocmask(SIG_BLOCK, &set, NULL);
    vipd.signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    /* CLOCK_BOOTTIME is the leases' own clock: the timer of a lease that ran out in a suspend is due on
     * waking. */
    vipd.timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    if (vipd.signals < 0 || vipd.timer < 0)
        return error_set(err, ERR_IO, "no timer or signal descriptor: %s; check the limit of open files",
                         strerror(errno));
    return ERR_OK;
}

/* Everything that needs root, then its end. */
static enum error_code start(struct error *err)
{
    enum error_code code;

    connections_open(&vipd.connections, &vipd.settings);
    clients_open(&vipd.clients, &vipd.settings);
    code = open_signals(err);
    if (code == ERR_OK)
        code = netlink_open(&vipd.netlink, err);
    for (unsigned i = 0; code == ERR_OK && i < vipd.settings.address_count; i++)
        code = address_open(&vipd.addresses[i], &vipd.settings, i, &vipd.netlink, &vipd.connections,
                            &vipd.clients, err);
    if (code == ERR_OK)
        code = server_open(&vipd.server, &vipd.settings, vipd.addresses, err);
    if (code != ERR_OK)
        return code;
    privileges_take_precedence();
    return privileges_drop(&vipd.settings, err);
}

/* What an earlier run left on the interfaces goes before anybody is served. */
static enum error_code clean_up(struct error *err)
{
    int problem = rescan_addresses();

    if (problem)
        return error_set(err, ERR_IO, "cannot get links and addresses from the kernel: %s",
                         strerror(problem));
    for (unsigned i = 0; i < vipd.settings.address_count; i++) {
        struct address *address = &vipd.addresses[i];
        const char *interface = address->settings->interface;

        if (address->index == 0)
            log_warning("%s: there is no interface %s yet; vipd is waiting for it", address->settings->text,
                        interface);
        address_clean_up(address);
    }
    return ERR_OK;
}

static void arm_timer(uint64_t wake_us)
{
    struct itimerspec when = {0};

    if (wake_us != LEASE_NEVER) {
        when.it_value.tv_sec = (time_t)(wake_us / 1000000);
        when.it_value.tv_nsec = (long)(wake_us % 1000000) * 1000;
        if (wake_us == 0)
            when.it_value.tv_nsec = 1; /* zero would disarm it */
    }
    timerfd_settime(vipd.timer, TFD_TIMER_ABSTIME, &when, NULL);
}

/* What is due now, for all addresses, and the news about it; the next instant at which something is. */
static uint64_t run_addresses(void)
{
    uint64_t wake_us = LEASE_NEVER;

    for (unsigned i = 0; i < vipd.settings.address_count; i++) {
        uint64_t remove_by_us = address_first_removal_us(vipd.addresses, vipd.settings.address_count);
        uint64_t own_us = address_run(&vipd.addresses[i], remove_by_us);

        if (own_us < wake_us)
            wake_us = own_us;
    }
    for (unsigned i = 0; i < vipd.settings.address_count; i++)
        if (address_changed(&vipd.addresses[i]))
            server_send_state(&vipd.server, i);
    server_list_clients(&vipd.server);
    return wake_us;
}

static void pass_clients(void)
{
    uint8_t list[CLIENTS_LIST_BYTES];
    unsigned address;
    size_t size = clients_read(&vipd.clients, &address, list);

    if (size)
        server_pass_clients(&vipd.server, address, list, size);
}

enum { POLL_TIMER, POLL_SIGNALS, POLL_NETLINK, POLL_CLIENTS, POLL_ARP };

static void read_events(const struct pollfd *polls)
{
    uint64_t expirations;

    if ((polls[POLL_TIMER].revents & POLLIN) && read(vipd.timer, &expirations, sizeof expirations) < 0)
        log_debug("the timer was re-armed in the meantime");
    if (polls[POLL_NETLINK].revents && vipd.rescan_ms < 0 && !netlink_read(&vipd.netlink, &netlink_callbacks))
        vipd.rescan_ms = 0;
    if (vipd.rescan_ms >= 0 && netlink_discard(&vipd.netlink)) {
        int problem;

        log_warning("kernel events were lost: rereading all links and addresses");
        problem = rescan_addresses();
        if (problem)
            log_error("cannot get links and addresses from the kernel: %s; retrying", strerror(problem));
        vipd.rescan_ms = problem ? 100 : -1;
    }
}

/* Until SIGTERM or SIGINT. */
static void serve(void)
{
    for (;;) {
        struct pollfd polls[POLL_ARP + VIPD_ADDRESSES_MAX + SERVER_POLL_MAX] = {
            [POLL_TIMER] = {.fd = vipd.timer, .events = POLLIN},
            [POLL_SIGNALS] = {.fd = vipd.signals, .events = POLLIN},
            [POLL_NETLINK] = {.fd = vipd.netlink.events, .events = POLLIN},
            [POLL_CLIENTS] = {.fd = vipd.clients.helper, .events = POLLIN},
        };
        unsigned count = POLL_ARP, server_first, server_count;

        arm_timer(run_addresses());
        for (unsigned i = 0; i < vipd.settings.address_count; i++)
            polls[count++] = (struct pollfd){.fd = vipd.addresses[i].announce.fd, .events = POLLIN};
        server_first = count;
        server_count = server_prepare(&vipd.server, polls + server_first);
        if (poll(polls, server_first + server_count, vipd.rescan_ms) < 0)
            continue; /* EINTR: after a stop, say */
        run_addresses();
        if (polls[POLL_SIGNALS].revents)
            return;
        read_events(polls);
        run_addresses();
        server_serve(&vipd.server, polls + server_first, server_count);
        if (polls[POLL_CLIENTS].revents)
            pass_clients();
    }
}

/* SIGTERM: the addresses go, and the agent is told so. 0, or 1 if the kernel refuses: then its own lifetime
 * removes them. */
static int stop(void)
{
    bool gone[VIPD_ADDRESSES_MAX] = {false}, held = true;

    notify_manager("STOPPING=1");
    connections_close(&vipd.connections); /* they outlive a restart: the address is back in a moment */
    clients_close(&vipd.clients);
    for (unsigned i = 0; i < vipd.settings.address_count; i++)
        address_stop(&vipd.addresses[i]);
    for (unsigned attempt = 0; held && attempt < STOP_ATTEMPTS; attempt++) {
        if (attempt)
            poll(NULL, 0, LEASE_RETRY_REMOVE_US / 1000);
        run_addresses();
        held = false;
        for (unsigned i = 0; i < vipd.settings.address_count; i++) {
            gone[i] = address_is_gone(&vipd.addresses[i]);
            held = held || !gone[i];
        }
    }
    server_end(&vipd.server, gone);
    for (unsigned i = 0; i < vipd.settings.address_count; i++)
        address_close(&vipd.addresses[i]);
    netlink_close(&vipd.netlink);
    log_notice("ends%s",
               held ? ", with an address still present: the kernel removes it when its lifetime ends" : "");
    return held ? EXIT_FAILURE : EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    struct program program = {.name = "mha4rdb-vipd", .usage = usage, .config_path = DEFAULT_CONFIG};
    struct error err;
    int status;

    if (!program_read_options(&program, argc, argv, &status))
        return status;
    log_open("mha4rdb-vipd", LOG_LEVEL_INFO);
    if (vipd_settings_read(program.config_path, &vipd.settings, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (own_check(&vipd.settings, program.config_path, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (program.check_only)
        return EXIT_SUCCESS;
    log_set_level(vipd.settings.log_level);
    log_never_wait();
    if (start(&err) != ERR_OK || clean_up(&err) != ERR_OK) {
        log_error("%s", err.text);
        return EXIT_FAILURE;
    }
    log_notice("version " MHA_VERSION ": %u address%s, socket %s", vipd.settings.address_count,
               vipd.settings.address_count == 1 ? "" : "es", vipd.settings.socket);
    notify_manager("READY=1");
    serve();
    return stop();
}
