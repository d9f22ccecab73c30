#include "common/base/child.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/io.h"

#define THIRD_FD 3

static void write_stderr(const char *text)
{
    if (text && write(STDERR_FILENO, text, strlen(text)) < 0)
        return; /* nobody is there to be told */
}

/* Duplicates of all first: one may stand where another is to go, or there already, where exec closes
 * it. */
static bool place_descriptors(const struct child_order *order)
{
    const int given[] = {order->in, order->out, order->err, order->third};
    int moved[] = {-1, -1, -1, -1};

    for (int i = 0; i <= THIRD_FD; i++)
        if (given[i] >= 0 && (moved[i] = fcntl(given[i], F_DUPFD_CLOEXEC, THIRD_FD + 1)) < 0)
            return false;
    for (int i = 0; i <= THIRD_FD; i++)
        if (moved[i] >= 0 && dup2(moved[i], i) < 0)
            return false;
    close_range(order->third >= 0 ? THIRD_FD + 1 : THIRD_FD, ~0u, 0); /* before Linux 5.9: by exec */
    return true;
}

static bool tie_to_parent(pid_t parent)
{
    return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent;
}

static void leave_terminal(void)
{
    int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (terminal >= 0 && ioctl(terminal, TIOCNOTTY) != 0)
        setsid();
    io_close(&terminal);
}

/* Between fork and exec: async-signal-safe calls only (glibc's execvpe, too, allocates nothing). */
static void exec_program(const struct child_order *order, pid_t parent)
{
    struct sigaction action = {.sa_handler = SIG_DFL};
    sigset_t none;

    if (order->dies_with_parent && !tie_to_parent(parent))
        _exit(127);
    if (!order->shares_session)
        setsid();
    else if (order->without_terminal)
        leave_terminal();
    sigemptyset(&none);
    for (int signo = 1; signo < NSIG; signo++)
        sigaction(signo, &action, NULL);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (place_descriptors(order))
        execvpe(order->argv[0], (char *const *)order->argv, order->env ? (char *const *)order->env : environ);
    write_stderr(order->argv[0]);
    write_stderr(" cannot be executed: ");
    write_stderr(strerrordesc_np(errno));
    write_stderr("\n");
    _exit(127);
}

/* After fork, in the parent. */
static enum error_code watch_child(struct child *child, const char *name, struct error *err)
{
    if (child->pid < 0) {
        *child = CHILD_NONE;
        return error_set(err, ERR_IO, "no process for %s: %s", name, strerror(errno));
    }
    child->pidfd = (int)syscall(SYS_pidfd_open, child->pid, 0); /* closed by exec */
    if (child->pidfd >= 0)
        return ERR_OK;
    error_set(err, ERR_IO, "%s cannot be watched: pidfd_open(2): %s", name, strerror(errno));
    child_discard(child);
    return ERR_IO;
}

enum error_code child_start(struct child *child, const struct child_order *order, struct error *err)
{
    pid_t parent = getpid();

    *child = CHILD_NONE;
    child->pid = fork();
    if (child->pid == 0)
        exec_program(order, parent);
    return watch_child(child, order->argv[0], err);
}

enum error_code child_fork(struct child *child, const char *name, int fd, bool (*work)(void *context),
                           void *context, struct error *err)
{
    pid_t parent = getpid();

    *child = CHILD_NONE;
    child->pid = fork();
    if (child->pid != 0)
        return watch_child(child, name, err);
    if (!tie_to_parent(parent))
        _exit(127);
    for (int other = STDERR_FILENO + 1; other < fd; other++)
        close(other);
    if (fd >= 0)
        closefrom(MAX(fd, STDERR_FILENO) + 1);
    _exit(!work(context));
}

int child_exit_status(const struct child *child)
{
    siginfo_t info = {0};

    waitid(P_PIDFD, (id_t)child->pidfd, &info, WEXITED | WNOHANG | WNOWAIT);
    return info.si_pid && info.si_code == CLD_EXITED ? info.si_status : -1;
}

bool child_reap(const struct child *child, char *how, size_t size, bool *well)
{
    siginfo_t info = {0};

    if (waitid(P_PIDFD, (id_t)child->pidfd, &info, WEXITED | WNOHANG) != 0)
        snprintf(how, size, "ended, and was reaped elsewhere");
    else if (info.si_pid == 0)
        return false;
    else if (info.si_code == CLD_EXITED)
        snprintf(how, size, "ended with exit status %d", info.si_status);
    else
        snprintf(how, size, "was ended by signal %d", info.si_status);
    if (well)
        *well = info.si_code == CLD_EXITED && info.si_status == 0;
    return true;
}

static void send_signal(const struct child *child, int signo)
{
    if (child->pid <= 0)
        return;
    /* only the child: it has no session of its own yet */
    if (kill(-child->pid, signo) != 0)
        kill(child->pid, signo);
}

void child_terminate(const struct child *child)
{
    send_signal(child, SIGTERM);
}

void child_kill(const struct child *child)
{
    send_signal(child, SIGKILL);
}

void child_discard(struct child *child)
{
    child_kill(child);
    waitpid(child->pid, NULL, 0);
    child_leave(child);
}

void child_leave(struct child *child)
{
    io_close(&child->pidfd);
    *child = CHILD_NONE;
}

/* How much a line says about a failure. mariadb-binlog ends with a warning that follows from its error (tried
 * on 10.11), other programs with how they clean up, and age with where to report errors. */
static int line_weight(const char *line)
{
    if (line[strspn(line, " \t\r")] == '\0')
        return 0;
    if (strcasestr(line, "warning") || strcasestr(line, "[note]") || strstr(line, "report unexpected"))
        return 1;
    return strcasestr(line, "error") || strcasestr(line, "fatal") ? 3 : 2;
}

void child_last_words(int fd, char *text, size_t size)
{
    char bytes[4096], *rest = bytes, *line;
    int best = 0;
    off_t end = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
    ssize_t got = 0;

    text[0] = '\0';
    if (end > 0)
        got = pread(fd, bytes, sizeof bytes - 1,
                    end > (off_t)sizeof bytes - 1 ? end - (off_t)sizeof bytes + 1 : 0);
    bytes[got > 0 ? got : 0] = '\0';
    while ((line = strsep(&rest, "\n"))) {
        int says = line_weight(line);
        if (says == 0 || says < best)
            continue;
        best = says;
        snprintf(text, size, "%s", line);
    }
    while (text[0] && strchr(" \r", text[strlen(text) - 1]))
        text[strlen(text) - 1] = '\0';
}
