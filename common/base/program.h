/* program.h - what the mains of all daemons share: the command line, and how they end.
 *
 * Each takes -c FILE, -t, -T, -V and -h, and stops in order at SIGTERM and SIGINT. */
#ifndef MHA_BASE_PROGRAM_H
#define MHA_BASE_PROGRAM_H

#include <event2/event.h>
#include <stdbool.h>
#include <stdio.h>

#define PROGRAM_EXIT_FATAL 1
#define PROGRAM_EXIT_USAGE 2 /* a command line or a configuration that cannot be used */

/* An option of one program. */
struct program_option {
    char letter;
    bool is_flag;      /* takes no value; `value` is "" if it was given */
    const char *value; /* NULL: not given */
};

struct program {
    const char *name;
    const char *usage;
    const char *config_path; /* the default, then what is to be read */
    bool check_only;         /* -t, -T */
    struct program_option *own;
    unsigned own_count;
    /* --verify-store DIR; returns the exit status. NULL: the program has no such option. */
    int (*verify_store)(const char *dir, FILE *out, FILE *errors);
};

/* false: all is done, or wrong and said so; the program ends with `exit_status`. */
bool program_read_options(struct program *program, int argc, char **argv, int *exit_status);

struct program_signals {
    struct event *events[2];
};

/* SIGTERM and SIGINT call `stop` from the loop. false: no memory. */
bool program_watch_signals(struct program_signals *signals, struct event_base *base, event_callback_fn stop,
                           void *context);
/* A `stop` whose context is the loop. */
void program_exit_loop(evutil_socket_t number, short what, void *context);
/* Before the loop is freed. One that is all zero watches nothing. */
void program_forget_signals(struct program_signals *signals);

#endif
