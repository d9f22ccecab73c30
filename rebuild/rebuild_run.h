/* rebuild_run.h - what all steps of a rebuild share: the agent's lines, the order to cancel, the deadline.
 *
 * One thread, but for relay.c and copies that a server makes by itself. Whatever waits, waits in
 * rebuild_run_wait or rebuild_run_pause, which also watch standard input: its end is the agent's order to
 * cancel, seen at once. A run that makes no progress for rebuild.timeout_s has failed.
 *
 * The files: program.c (options), rebuild_run.c, server.c (start and stop of the own server),
 * save.c (the errant transactions, saved), receive.c (the recipient's course), stream_copy.c and donate.c (a
 * copy that comes as a stream), chunks.c (what donor and recipient say to each other then), relay.c (no
 * faster than the order says), connect.c (a command of agent.conf behind a socket of the service manager's).
 * All that is one kind of server's lies behind kind.h. */
#ifndef MHA_REBUILD_RUN_H
#define MHA_REBUILD_RUN_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/base/run.h"
#include "db/rebuild_lines.h"
#include "rebuild/settings.h"

struct rebuild_kind;

struct rebuild_run {
    const struct rebuild_run_settings *settings;
    const struct rebuild_kind *kind; /* kind.h; program.c sets it before rebuild_run_begin */
    struct rebuild_line order;       /* points into order_words */
    struct words order_words;
    struct text input; /* of the agent, not taken yet */
    bool cancelled;
    bool cleaning;        /* what must be done even so is under way: no order to cancel counts */
    uint64_t progress_us; /* the last progress */
    uint64_t told_us;     /* the last `progress` line */
    uint64_t done_bytes;
    unsigned rate_mb; /* of the order, or the configured one; 0: no limit */
};

/* Waits for the order. ERR_BUSY: there was none. */
enum error_code rebuild_run_begin(struct rebuild_run *run, const struct rebuild_run_settings *settings,
                                  struct error *err);
void rebuild_run_end(struct rebuild_run *run);

/* Waits until `fd` (-1: none) is ready for `events`. ERR_BUSY: cancelled; ERR_TIMEOUT: no progress for too
 * long. The first has its text too. */
enum error_code rebuild_run_wait(struct rebuild_run *run, int fd, short events, struct error *err);
/* Like rebuild_run_wait, until `until_us` at most; *ready says whether the descriptor is. */
enum error_code rebuild_run_wait_until(struct rebuild_run *run, int fd, short events, uint64_t until_us,
                                       bool *ready, struct error *err);
/* Like rebuild_run_wait, until the child has ended and has its result; ERR_TIMEOUT at `until_us` too. */
enum error_code rebuild_run_wait_for_child(struct rebuild_run *run, struct run *child, uint64_t until_us,
                                           struct error *err);
/* For so long, unless cancelled. */
enum error_code rebuild_run_pause(struct rebuild_run *run, uint64_t us, struct error *err);
/* ERR_BUSY if it is cancelled by now. */
enum error_code rebuild_run_check(struct rebuild_run *run, struct error *err);
/* The agent's next line, for `words` to keep. */
enum error_code rebuild_run_ask(struct rebuild_run *run, struct rebuild_line *line, struct words *words,
                                struct error *err);

/* From now on the run only cleans up: it is not cancelled again, and its timeout restarts. */
void rebuild_run_clean_up(struct rebuild_run *run);

/* Empties the file `name` in data_dir, and opens it as a child's kept_file. -1: `err` says why. */
int rebuild_run_open_log(const struct rebuild_run *run, const char *name, struct error *err);

/* Starts rebuild.receive with pipes for its input and its lines; its errors go to rebuild.log. */
enum error_code rebuild_run_start_receive(const struct rebuild_run *run, struct run *command,
                                          void (*on_line)(void *context, const char *line), void *context,
                                          struct error *err);

void rebuild_run_report(const struct rebuild_line *line);
void rebuild_run_phase(struct rebuild_run *run, const char *name);
/* Counts as progress if `done_bytes` differs from before; reported a few times a second at most. */
void rebuild_run_progress(struct rebuild_run *run, uint64_t done_bytes, uint64_t total_bytes);
/* Something else went on. */
void rebuild_run_lives(struct rebuild_run *run);

#endif
