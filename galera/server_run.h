/* server_run.h - the server's program as a child: its options, its log, and the processes it leaves behind. */
#ifndef MHA_GALERA_SERVER_RUN_H
#define MHA_GALERA_SERVER_RUN_H

#include "common/base/run.h"
#include "galera/options.h"
#include "galera/server_log.h"

#define SERVER_RUN_EXTRA_MAX 10

struct server_run {
    struct run program; /* what comes through its pipe is passed on to our standard error */
    int log_file;       /* log_error; -1: not open */
    char log_path[OPTION_BYTES];
    struct server_log_line output_line, file_line;
    struct server_log log;
};

/* Options that are appended to the server's command, and so override all others. */
struct extra_options {
    unsigned count;
    char list[SERVER_RUN_EXTRA_MAX][OPTION_BYTES + 32];
};

void extra_options_add(struct extra_options *extra, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Asks the program for its options, without touching the data. It blocks. */
enum error_code server_run_read_options(char *const *command, struct server_options *out, struct error *err);

/* Kills what earlier runs on the locked datadir have left behind, under any launcher, and marks the runs to
 * come. false: there was something; call it again. */
bool server_run_sweep(int datadir_fd);

/* The child dies with this process. `log_path`: "" if it logs to standard error. */
enum error_code server_run_start(struct server_run *run, char *const *command,
                                 const struct extra_options *extra, const char *log_path, const char *node,
                                 struct error *err);
/* Brings run->log up to date. */
void server_run_read(struct server_run *run);
/* true: it has ended, and run->log and run->program.result are complete. */
bool server_run_reap(struct server_run *run);

#endif
