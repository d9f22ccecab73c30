/* supervisor.h - a process that runs one try of a task, and sees to it that nothing of it outlives its lease.
 *
 * It is a process of its own because mha4rdb-jobs may hang on its disk, and because scripts run as another user.
 * Standard input is a stream socket: JobLaunch messages come in frames, and one JobEnding goes back once every
 * process of the try has gone, daemons too. If the socket is closed, the try is stopped. */
#ifndef MHA_JOBS_RUN_SUPERVISOR_H
#define MHA_JOBS_RUN_SUPERVISOR_H

#define SUPERVISOR_FRAME_BYTES_MAX (128 * 1024)
#define SUPERVISOR_TERM_MS 5000 /* from SIGTERM to SIGKILL, as far as the lease allows */

/* With `scripts`, the launch's first argument names a file in that directory. Otherwise it is a path. Ends
 * the process. */
void supervisor_run(const char *scripts) __attribute__((noreturn));

#endif
