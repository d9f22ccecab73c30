/* run.h - a program from its start to its result: its streams, its deadline, and what it said.
 *
 * It starts as child.h describes. There are three ways to await it: run_finish blocks; run_watch.h does it on
 * an event loop; and a caller that can be cancelled waits for `child.pidfd` in its own way, then calls
 * run_poll. What the program leaves running is never waited for, even if that holds its output open. */
#ifndef MHA_BASE_RUN_H
#define MHA_BASE_RUN_H

#include <stdint.h>

#include "common/base/child.h"
#include "common/base/text.h"

#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})
#define ARGV_SHELL(line) ARGV("/bin/sh", "-c", line)
#define RUN_QUERY_MS 10000 /* a timeout for programs that only look something up */
#define RUN_CAUSE_BYTES 1024

/* A stream is one of these, or a descriptor, which stays the caller's. With 0 or -1 it is this program's own. */
enum run_stream {
    RUN_NULL = -2,
    RUN_PIPE = -3, /* run.in or run.out; output and error share one */
    /* Files in memory: nobody has to read while it writes, and what outlives us gets no SIGPIPE. */
    RUN_KEPT = -4,   /* run.kept, which is searched for the cause */
    RUN_ANSWER = -5, /* run.answer */
};

/* Only `context` has to outlive run_start. */
struct run_order {
    const char *const *argv;
    const char *const *env; /* NULL: this program's own */
    const char *input;      /* its standard input, instead of `in` */
    int in, out, err;
    int third;     /* becomes its descriptor 3; 0 or -1: none */
    int kept_file; /* a readable file to use for RUN_KEPT; 0 or -1: one in memory */

    bool shares_session, without_terminal, dies_with_parent; /* as in child.h */
    bool outlives;                                           /* run_stop does not kill it */
    unsigned timeout_ms; /* then it is killed with all that it has started; 0: never */
    unsigned grace_ms;   /* unless 0, it gets SIGTERM at that time, and this much longer */

    /* Gets each whole line from the pipe, without its end. NULL: the caller reads run.out. */
    void (*on_line)(void *context, const char *line);
    void *context;
    size_t line_bytes_max; /* a longer line comes in pieces; 0: no limit */
    /* For people: lines have no control characters, none is empty, the last needs no end and is the cause. */
    bool for_log;
};

struct run_result {
    int status; /* its exit status; -1: a signal or the deadline ended it, or it has not ended */
    bool timed_out;
    char how[64];                /* "ended with exit status 2"; only for people */
    char cause[RUN_CAUSE_BYTES]; /* child_last_words of what is kept; "": none */
};

/* Zeroed: none. */
struct run {
    struct child child; /* pid 0: it does not run any more */
    char name[32];      /* of its file */
    int in, out;        /* our ends of the pipes, non-blocking; the caller may io_close them */
    int kept, answer;
    bool out_ended;           /* on_line will get no more */
    struct text line;         /* the unfinished one; `failed` ends the output early */
    struct run_result result; /* stays after run_stop */

    bool started;
    struct run_order order;
    uint64_t deadline_us; /* 0: none */
};

/* ERR_IO: nothing runs. A program that cannot be executed ends with status 127. After ERR_OK, run_stop is due. */
enum error_code run_start(struct run *run, const struct run_order *order, struct error *err);
/* Passes lines on and enforces the deadline. true: it has ended, or there is none. Waits for at most
 * `timeout_ms` (-1: no limit), but returns early after output or a signal. */
bool run_poll(struct run *run, int timeout_ms);
/* Blocks until it has ended. */
void run_finish(struct run *run);
/* Passes on lines from the pipe, without waiting. false: there was nothing to read. */
bool run_read(struct run *run);
/* Kills it with all that it has started if it still runs, and closes everything. Allowed at any time. */
void run_stop(struct run *run);

/* Adds run.kept or run.answer to `text`, which is a string afterwards. false: no memory, or it has reached
 * `bytes_max`. */
bool run_add_file(int fd, size_t bytes_max, struct text *text);

/* All of it in one call, for a command that a person waits for: it shares our session, and so a Ctrl-C, but not
 * our terminal: it may run as a user who must not type into root's.
 * `input` and `out`, to which its standard output is added, may be NULL. ERR_REFUSED: it failed, and the text
 * has its standard error. ERR_TIMEOUT, ERR_IO, ERR_NO_MEMORY. */
enum error_code run_capture(const char *const *argv, const char *input, unsigned timeout_ms, struct text *out,
                            struct error *err);

#endif
