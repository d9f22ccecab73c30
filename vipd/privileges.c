#include "vipd/privileges.h"

#include <cap-ng.h>
#include <errno.h>
#include <sched.h>
#include <seccomp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/base/io.h"
#include "vipd/diag.h"
#include "vipd/unprivileged/settings.h"

#define KEEPER (1u << ROLE_KEEPER)
#define RESET (1u << ROLE_RESET)
#define AGENT (1u << ROLE_AGENT)
#define CLIENTS (1u << ROLE_CLIENTS)

static const char *const names[] = {"mha4rdb-vipd", "vipd-reset", "vipd-agent", "vipd-clients"};

#define IS(argument, value)                             \
    {                                                   \
        argument, SCMP_CMP_MASKED_EQ, UINT32_MAX, value \
    }

/* By name: what an architecture does not have is left out. */
static const struct {
    unsigned roles;
    const char *calls[16];
    unsigned condition_count;
    struct scmp_arg_cmp conditions[2];
} allowed[] = {
    {~0u, .calls = {"write", "close", "send", "sendto", "recv", "recvfrom", "poll", "ppoll", "ppoll_time64",
                    "clock_gettime", "clock_gettime64", "getpid", "restart_syscall", "exit_group"}},
    {KEEPER, .calls = {"timerfd_settime", "timerfd_settime64"}},
    {KEEPER | CLIENTS, .calls = {"bind", "setsockopt"}},
    {KEEPER, {"ioctl"}, 1, {IS(1, SIOCGIFCONF)}},
    {KEEPER, {"ioctl"}, 1, {IS(1, SIOCGIFHWADDR)}},
    {KEEPER, {"socket"}, 2, {IS(0, AF_UNIX), IS(1, SOCK_DGRAM | SOCK_CLOEXEC)}}, /* to notify systemd */
    {RESET | CLIENTS, {"socket"}, 2, {IS(0, AF_NETLINK), IS(2, NETLINK_SOCK_DIAG)}},
    {AGENT, .calls = {"accept4", "getsockopt"}},
    {CLIENTS, {"mmap"}, 1, {IS(2, PROT_READ | PROT_WRITE)}}, /* for its lists */
    {CLIENTS, {"mmap2"}, 1, {IS(2, PROT_READ | PROT_WRITE)}},
#ifdef __SANITIZE_ADDRESS__
    {~0u, .calls = {"mmap", "munmap", "madvise", "sigaltstack", "gettid"}},
#endif
};

int privileges_filter(enum role role)
{
    /* Not killed: a call that a later C library adds must not take the addresses down. */
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    int problem = filter ? 0 : ENOMEM;

    for (size_t i = 0; i < sizeof allowed / sizeof allowed[0]; i++)
        for (const char *const *name = allowed[i].calls; *name && !problem; name++) {
            int call = seccomp_syscall_resolve_name(*name);

            if (call != __NR_SCMP_ERROR && (allowed[i].roles >> role & 1))
                problem = -seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, call, allowed[i].condition_count,
                                                  allowed[i].conditions);
        }
    tzset();                                          /* else the log's first line would look for a file */
    return problem ? problem : -seccomp_load(filter); /* not released: freeing may need a call */
}

static void take_precedence(enum role role)
{
    struct sched_param wanted = {.sched_priority = role == ROLE_KEEPER ? 2 : 1};

    /* Not MCL_FUTURE: without CAP_IPC_LOCK later mappings would then fail beyond RLIMIT_MEMLOCK. */
    if (mlockall(MCL_CURRENT | MCL_ONFAULT) < 0 && role == ROLE_KEEPER)
        log_info("memory is not locked: %s; on a host that swaps, allow it with LimitMEMLOCK=infinity",
                 strerror(errno));
    /* What the unit has chosen stays. An ordinary priority, even the highest, was seen to be 10 ms late on a
     * busy machine. */
    if (sched_getscheduler(0) != SCHED_OTHER)
        return;
    while (sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &wanted) < 0 && --wanted.sched_priority > 0)
        ;
    if (wanted.sched_priority == 0 && role == ROLE_KEEPER)
        log_info("no real-time scheduling: %s; on a busy host, allow it with LimitRTPRIO=2", strerror(errno));
}

static bool has_capability(unsigned capability)
{
    return capng_get_caps_process() == 0 && capng_have_capability(CAPNG_EFFECTIVE, capability);
}

enum error_code privileges_check(struct error *err)
{
    if (has_capability(CAP_NET_ADMIN) && has_capability(CAP_NET_RAW))
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "CAP_NET_ADMIN and CAP_NET_RAW are missing; start vipd as root, or with "
                     "AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW in its unit");
}

/* Prepares a set with that one capability, or none. Returns what of it can be applied. The ambient set, which
 * libcap-ng 0.7 does not know, is emptied by the kernel with the inheritable one. */
static capng_select_t keep_only(unsigned capability, bool keep)
{
    capng_select_t what = has_capability(CAP_SETPCAP) ? CAPNG_SELECT_BOTH : CAPNG_SELECT_CAPS;

    capng_clear(CAPNG_SELECT_BOTH);
    if (keep)
        capng_update(CAPNG_ADD, CAPNG_EFFECTIVE | CAPNG_PERMITTED, capability);
    return what;
}

enum error_code privileges_drop(const struct vipd_settings *settings, enum role role, struct error *err)
{
    capng_select_t what = keep_only(CAP_NET_ADMIN, role == ROLE_KEEPER || role == ROLE_RESET);
    int problem;

    take_precedence(role);
    if (geteuid() == 0 && settings->change_user && settings->run_as_uid != 0) {
        problem = capng_change_id((int)settings->run_as_uid, (int)settings->run_as_gid,
                                  CAPNG_DROP_SUPP_GRP | CAPNG_CLEAR_BOUNDING);
        if (problem)
            return error_set(err, ERR_REFUSED,
                             "cannot become user %u (libcap-ng: %d, %s); name a user that exists here in "
                             "run_as, or run_as = \"0\"",
                             (unsigned)settings->run_as_uid, problem, strerror(errno));
    } else if (capng_apply(what) < 0) {
        return error_set(err, ERR_REFUSED,
                         "cannot drop the other capabilities: %s; check the unit's CapabilityBoundingSet",
                         strerror(errno));
    }
    if (role != ROLE_KEEPER)
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* a change of user would have cleared it */
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return error_set(err, ERR_REFUSED, "no_new_privs: %s; vipd needs Linux 3.5 or later",
                         strerror(errno));
    if ((problem = privileges_filter(role)) != 0)
        log_warning(
            "the system calls of %s are not restricted: %s; this needs a kernel with CONFIG_SECCOMP_FILTER",
            names[role], strerror(problem));
    return ERR_OK;
}

/* As fork(2), with a socket between the two in `end`. */
static pid_t fork_connected(int *end)
{
    int ends[2] = {-1, -1};
    pid_t child = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0 ? -1 : fork();

    if (child < 0)
        log_error("cannot start a process: %s; raise the limits of processes and open files",
                  strerror(errno));
    io_close(&ends[child == 0 ? 0 : 1]);
    *end = ends[child == 0 ? 1 : 0];
    return child;
}

int privileges_start(const struct vipd_settings *settings, enum role role,
                     void (*run)(int keeper, void *context), void *context)
{
    static int others[sizeof names / sizeof names[0]] = {-1, -1, -1, -1}; /* the keeper's ends */
    struct error err;
    char ready = 0;
    int end;

    if (fork_connected(&end) != 0) {
        if (recv(end, &ready, 1, 0) != 1)
            io_close(&end);
        return others[role] = end;
    }
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        io_close(&others[i]);
    prctl(PR_SET_NAME, names[role]);
    if (privileges_drop(settings, role, &err) != ERR_OK)
        log_error("%s", err.text);
    else if (send(end, &ready, 1, MSG_NOSIGNAL) == 1)
        run(end, context);
    _exit(EXIT_SUCCESS);
}

/* Whatever that process has sent, no index or text leads out of bounds. */
static bool is_sound(const struct vipd_settings *settings)
{
    bool sound =
        settings->address_count <= VIPD_ADDRESSES_MAX && memchr(settings->socket, 0, sizeof settings->socket);

    for (const struct vipd_address_settings *at = settings->addresses;
         at < settings->addresses + VIPD_ADDRESSES_MAX; at++)
        sound =
            sound && memchr(at->text, 0, sizeof at->text) && memchr(at->interface, 0, sizeof at->interface);
    return sound;
}

bool privileges_read_settings(int argc, char **argv, struct vipd_settings *out, int *exit_status)
{
    int end, status = -1;
    pid_t child = fork_connected(&end);
    bool got;

    if (child == 0) {
        if (capng_apply(keep_only(CAP_DAC_READ_SEARCH, has_capability(CAP_DAC_READ_SEARCH))) < 0 &&
            has_capability(CAP_NET_ADMIN))
            log_warning("the configuration is read with capabilities, which cannot be dropped: %s",
                        strerror(errno));
        exit(vipd_settings_deliver(argc, argv, end));
    }
    got = recv(end, out, sizeof *out, 0) == sizeof *out && is_sound(out);
    io_close(&end);
    if (child > 0 && waitpid(child, &status, 0) == child && WIFSIGNALED(status))
        log_error("the process that reads the configuration was ended by signal %d", WTERMSIG(status));
    *exit_status = WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE;
    return got && *exit_status == 0;
}
