/* server_process.h - the server's process: which one listens on its socket, whether it is alive, and which
 * start it is. */
#ifndef MHA_DB_SERVER_PROCESS_H
#define MHA_DB_SERVER_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct server_process {
    pid_t pid; /* 0: not known */
    int pidfd; /* readable once it is gone, at once and for certain; -1: none */
    /* boot id, pid and start time, hashed: differs after every start; kept after its end; 0: not known */
    uint64_t incarnation;
};

enum server_listening {
    SERVER_SILENT,
    SERVER_LISTENS,
    SERVER_UNREACHABLE, /* it listens, but the socket's file was removed or replaced: nobody can connect */
};

/* Beside the server's socket: why it cannot start, written by mysqld-before-start, and removed at its next
 * try.
 */
#define SERVER_LOST_LOG_NOTE "mha4rdb.lost-log"

/* The last file of its binary log was removed from the disk, and no server starts so. `out`: which one, in a
 * few words. false: nothing of that is known. Reads a file. */
bool server_process_lost_log(const char *socket_path, char *out, size_t size);

void server_process_init(struct server_process *process);
/* Connects to the unix socket and hangs up: SERVER_SILENT if nothing listens. `pid` is the listener's
 * (SO_PEERCRED), or, where systemd has opened the socket, that of the accepting process, for which this waits
 * some milliseconds; 0 if unknown. A listener whose file is gone is found in /proc/net/unix under the path
 * that it has bound, which must be spelt the same. */
enum server_listening server_process_locate(const char *socket_path, pid_t *pid);
/* Explains an unreachable server to the operator. */
void server_process_explain_unreachable(const char *socket_path, char *out, size_t size);
/* Watches `pid`; false: it is gone already, or is not known. */
bool server_process_attach(struct server_process *process, pid_t pid);
void server_process_detach(struct server_process *process);
/* `process` is over, its incarnation kept; what is left of it is watched as `remains`. */
void server_process_leave(struct server_process *process, struct server_process *remains);
/* It is there, if only in part: see below. */
bool server_process_lives(const struct server_process *process);
/* proc_pid_stat(5): R, S, D, T, ...; 0: not to be had. `thread`: a name in /proc/PID/task, or NULL for the
 * process. `page_faults`: pages that had to be read from a disk or a swap device. */
char server_process_state(pid_t pid, const char *thread, uint64_t *page_faults);
/* 0: the process is gone. */
pid_t server_process_parent(pid_t pid);
/* Among the first thousand processes of its owner. PostgreSQL works in its first process's children. */
bool server_process_has_child(pid_t pid, bool (*matches)(pid_t child, const void *wanted),
                              const void *wanted);
/* Returns one of those that were signalled; 0: none. */
pid_t server_process_signal_children(pid_t parent, int number);
/* SIGKILL, where we may send it; otherwise nothing happens. `has_children`: they get it first, so its end
 * means theirs. */
void server_process_kill(const struct server_process *process, bool has_children);
/* Its arguments, or the title that ps shows: strings one behind the other, then an empty one. Cut to fit. */
void server_process_command(pid_t pid, char *out, size_t size);
/* By a signal or a debugger. false with pid 0. */
bool server_process_is_stopped(pid_t pid);
/* It runs no code any more: all its threads have been killed. It may still be there, and its sockets open,
 * for the time that the kernel takes to free its memory (seconds for a large one), to write a core file, or
 * to end what a thread waits for on a disk that hangs. */
bool server_process_is_dead(const struct server_process *process);

#endif
