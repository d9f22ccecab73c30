#include "db/server_process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/digest.h"
#include "common/base/file.h"
#include "common/base/io.h"

#define CHILDREN_MAX 1000
#define GREETING_MS 20 /* the worker's main thread waits for it, and asks again */

void server_process_init(struct server_process *process)
{
    *process = (struct server_process){.pidfd = -1};
}

#define ACCEPTS 0x10000ul /* __SO_ACCEPTCON of the kernel's include/uapi/linux/net.h */

/* proc_pid_net(5): "Num RefCount Protocol Flags Type St Inode Path", numbers in hexadecimal. */
static bool line_listens(const char *line, const char *socket_path)
{
    unsigned long flags;
    int at = 0;

    return sscanf(line, "%*s %*x %*x %lx %*x %*x %*u %n", &flags, &at) == 1 && at > 0 && (flags & ACCEPTS) &&
           strcmp(line + at, socket_path) == 0;
}

static bool bound_by_a_listener(const char *socket_path)
{
    FILE *file = fopen("/proc/net/unix", "re");
    char line[256];
    bool found = false;

    while (file && !found && fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = '\0';
        found = line_listens(line, socket_path);
    }
    if (file)
        fclose(file);
    return found;
}

void server_process_explain_unreachable(const char *socket_path, char *out, size_t size)
{
    snprintf(out, size,
             "the server is running, but its socket file %.120s was removed or replaced, so nothing can "
             "connect; restart the server, and find out what removes that file",
             socket_path);
}

/* The socket was opened by init, and the server got it from there: SO_PEERCRED names who opened it. A server
 * speaks first, and the kernel adds whose process wrote that (unix(7), SO_PASSCRED). 0: not to be had. */
static pid_t find_greeter(const struct sockaddr_un *address)
{
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(struct ucred))];
    } control;
    char byte;
    struct iovec greeting = {&byte, 1};
    struct msghdr message = {
        .msg_iov = &greeting, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), on = 1;
    struct pollfd answers = {.fd = fd, .events = POLLIN};
    struct ucred writer = {0};

    if (fd < 0)
        return 0;
    if (setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &on, sizeof on) == 0 &&
        connect(fd, (const struct sockaddr *)address, sizeof *address) == 0 &&
        poll(&answers, 1, GREETING_MS) == 1 && recvmsg(fd, &message, MSG_CMSG_CLOEXEC) == 1) {
        const struct cmsghdr *header = CMSG_FIRSTHDR(&message);
        if (header && header->cmsg_level == SOL_SOCKET && header->cmsg_type == SCM_CREDENTIALS)
            memcpy(&writer, CMSG_DATA(header), sizeof writer);
    }
    close(fd);
    return writer.pid;
}

static enum server_listening try_socket(const char *socket_path, pid_t *pid)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct ucred peer;
    socklen_t size = sizeof peer;
    enum server_listening listening = SERVER_SILENT;
    int fd;

    *pid = 0;
    if (strlen(socket_path) >= sizeof address.sun_path)
        return SERVER_SILENT;
    strcpy(address.sun_path, socket_path);
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return SERVER_LISTENS; /* our trouble, not the server's */
    if (connect(fd, (struct sockaddr *)&address, sizeof address) == 0) {
        listening = SERVER_LISTENS;
        if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0)
            *pid = peer.pid == 1 ? find_greeter(&address) : peer.pid;
    } else if (errno == EAGAIN || errno == EACCES) {
        listening = SERVER_LISTENS; /* its queue is full; or it is not for us */
    } else if (bound_by_a_listener(socket_path)) {
        listening = SERVER_UNREACHABLE;
    }
    close(fd);
    return listening;
}

enum server_listening server_process_locate(const char *socket_path, pid_t *pid)
{
    enum server_listening listening = try_socket(socket_path, pid);

    /* A server that is starting may have begun to listen just after the connection was refused. */
    return listening == SERVER_UNREACHABLE ? try_socket(socket_path, pid) : listening;
}

/* proc_pid_status(5). A process gives back its memory before it closes its files, and has no VmSize then;
 * Threads comes after that. */
static bool shows_a_dead_process(const char *status)
{
    return (strstr(status, "\nThreads:") && !strstr(status, "\nVmSize:")) ||
           strstr(status, "\nCoreDumping:\t1\n");
}

/* 0: the process is gone. */
static uint64_t read_incarnation(pid_t pid)
{
    char stat[1024], boot[64], *field, identity[128];
    uint64_t value;

    if (!file_read_small(SPRINTF("/proc/%d/stat", (int)pid), stat, sizeof stat) ||
        !file_read_small("/proc/sys/kernel/random/boot_id", boot, sizeof boot))
        return 0;
    /* proc(5): the command in field 2 may hold anything; field 22 is the start time, field 3 follows the last
     * ')' */
    field = strrchr(stat, ')');
    for (int i = 2; field && i < 22; i++)
        field = strchr(field + 1, ' ');
    if (!field)
        return 0;
    snprintf(identity, sizeof identity, "%d %llu", (int)pid, strtoull(field, NULL, 10));
    value = digest_bytes(digest_bytes(DIGEST_BEGIN, boot, strlen(boot)), identity, strlen(identity));
    return value ? value : 1;
}

bool server_process_attach(struct server_process *process, pid_t pid)
{
    int pidfd;
    uint64_t incarnation;

    if (pid <= 1)
        return false;
    pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
    if (pidfd < 0)
        return false;
    fcntl(pidfd, F_SETFD, FD_CLOEXEC);
    incarnation = read_incarnation(pid);
    if (incarnation == 0) {
        close(pidfd);
        return false;
    }
    server_process_detach(process);
    *process = (struct server_process){.pid = pid, .pidfd = pidfd, .incarnation = incarnation};
    return true;
}

void server_process_detach(struct server_process *process)
{
    io_close(&process->pidfd);
    process->pid = 0;
}

void server_process_leave(struct server_process *process, struct server_process *remains)
{
    server_process_detach(remains);
    *remains = *process;
    process->pidfd = -1;
    process->pid = 0;
}

bool server_process_lives(const struct server_process *process)
{
    struct pollfd poll_fd = {.fd = process->pidfd, .events = POLLIN};

    return process->pidfd >= 0 && poll(&poll_fd, 1, 0) == 0;
}

bool server_process_is_dead(const struct server_process *process)
{
    char path[64], status[4096];

    if (!server_process_lives(process))
        return true;
    snprintf(path, sizeof path, "/proc/%d/status", (int)process->pid);
    return file_read_small(path, status, sizeof status) && shows_a_dead_process(status);
}

char server_process_state(pid_t pid, const char *thread, uint64_t *page_faults)
{
    char path[64], stat[1024], state = '\0';
    const char *end;

    snprintf(path, sizeof path, "/proc/%d%s%.16s/stat", (int)pid, thread ? "/task/" : "",
             thread ? thread : "");
    /* the command before it may hold anything */
    end = file_read_small(path, stat, sizeof stat) ? strrchr(stat, ')') : NULL;
    *page_faults = 0;
    if (end)
        sscanf(end, ") %c %*s %*s %*s %*s %*s %*s %*s %*s %" SCNu64, &state, page_faults);
    return state;
}

pid_t server_process_parent(pid_t pid)
{
    char path[64], status[4096];
    const char *line;

    snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
    line = file_read_small(path, status, sizeof status) ? strstr(status, "\nPPid:") : NULL;
    return line ? atoi(line + strlen("\nPPid:")) : 0;
}

/* They are looked for among its owner's processes, as not every kernel lists them. */
bool server_process_has_child(pid_t pid, bool (*matches)(pid_t child, const void *wanted), const void *wanted)
{
    struct stat parent, its;
    const struct dirent *entry;
    bool found = false;
    unsigned count = 0;
    DIR *all = opendir("/proc");

    if (!all)
        return false;
    if (fstatat(dirfd(all), SPRINTF("%d", (int)pid), &parent, 0) == 0)
        while (!found && count < CHILDREN_MAX && (entry = readdir(all))) {
            pid_t other = atoi(entry->d_name);
            if (other <= 0 || fstatat(dirfd(all), entry->d_name, &its, 0) != 0 || its.st_uid != parent.st_uid)
                continue;
            count++;
            found = matches(other, wanted) && server_process_parent(other) == pid;
        }
    closedir(all);
    return found;
}

pid_t server_process_signal_children(pid_t parent, int number)
{
    DIR *all = opendir("/proc");
    const struct dirent *entry;
    pid_t found = 0;

    if (!all)
        return 0;
    while ((entry = readdir(all))) {
        pid_t pid = atoi(entry->d_name);

        if (pid > 0 && server_process_parent(pid) == parent && kill(pid, number) == 0)
            found = pid;
    }
    closedir(all);
    return found;
}

static bool send_signal(const struct server_process *process, int number)
{
    return process->pidfd >= 0 && syscall(SYS_pidfd_send_signal, process->pidfd, number, NULL, 0) == 0;
}

void server_process_kill(const struct server_process *process, bool has_children)
{
    /* Stopped, it takes no new clients, and frees no pid for another process to take. */
    if (has_children && send_signal(process, SIGSTOP))
        server_process_signal_children(process->pid, SIGKILL);
    send_signal(process, SIGKILL);
}

void server_process_command(pid_t pid, char *out, size_t size)
{
    memset(out, 0, size);
    file_read_small(SPRINTF("/proc/%d/cmdline", (int)pid), out, size - 1);
}

bool server_process_is_stopped(pid_t pid)
{
    uint64_t page_faults;
    char state = server_process_state(pid, NULL, &page_faults);

    return state == 'T' || state == 't';
}

bool server_process_lost_log(const char *socket_path, char *out, size_t size)
{
    char path[256], note[256];
    const char *slash = strrchr(socket_path, '/');

    out[0] = '\0';
    if (!slash || snprintf(path, sizeof path, "%.*s/" SERVER_LOST_LOG_NOTE, (int)(slash - socket_path),
                           socket_path) >= (int)sizeof path)
        return false;
    if (!file_read_small(path, note, sizeof note))
        return false;
    note[strcspn(note, "\n")] = '\0';
    snprintf(out, size, "%s", note);
    return out[0] != '\0';
}
