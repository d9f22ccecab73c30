/* ctl.h - what the verbs of mhactl share.
 *
 * Each verb is one file, ctl_<verb>.c: it has its row (verbs.h), asks the agent at most a question or two
 * through control_client.h, and prints. What is printed is made by functions that take a message and a
 * stream, so that tests can hold the output against a text. Standard output carries the answer, standard
 * error every complaint. */
#ifndef MHA_CLIENT_CTL_CTL_H
#define MHA_CLIENT_CTL_CTL_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "common/net/control_client.h"
#include "common/net/keyring.h"
#include "common/status/json.h"
#include "common/status/status.h"

/* The exit statuses; mhactl(1) documents them. */
enum ctl_exit {
    CTL_OK = 0,
    CTL_REFUSED = 1, /* the cluster refused the command, or it cannot serve writes, or a finding is fatal */
    CTL_USAGE = 2,   /* a wrong argument, a file that cannot be written */
    CTL_UNREACHABLE = 3, /* no answer from the agent */
};

/* Beside CONTROL_SOCKET, for users who may not open it: the group mha4rdb-operator, and everybody. */
#define CTL_OPERATE_SOCKET "/run/mha4rdb-operate/operate.sock"
#define CTL_OBSERVE_FOLDER "/run/mha4rdb-observe"
#define CTL_OBSERVE_SOCKET CTL_OBSERVE_FOLDER "/observe.sock"

#define CTL_TIMEOUT_MS 5000
/* Commands that wait for the cluster to act (switchover, failover, pause) get longer, unless --timeout says
 * otherwise. */
#define CTL_COMMAND_TIMEOUT_MS 60000

struct ctl {
    const char *socket;
    const char *endpoints; /* of other machines (endpoints.h); NULL: this host is asked */
    const char *key;       /* the file of the personal key for them; NULL: none was given */
    uint32_t timeout_ms;   /* 0: the verb's own default */
    const char *reason;    /* of a command, for the journal and the history; NULL: none */
    bool json;
    json_t *outcome; /* see outcome.h; NULL: none is being made */
    FILE *in;        /* answers of the operator */
    FILE *out;
    FILE *err;
    bool colour;   /* `out` is a terminal that wants it */
    bool screen;   /* `out` is a terminal */
    bool terminal; /* somebody sits at `in` and can be asked */
};

/* Prints the complaint and returns `status`. */
enum ctl_exit ctl_fail(const struct ctl *ctl, enum ctl_exit status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* false: `text` is not a whole number from 1 to `most`. */
bool ctl_parse_number(const char *text, uint32_t most, uint32_t *out);

/* ---- asking (ctl.c) ---- */

/* One question on a connection of its own; `body` is that of a ControlRequest. CTL_OK: *reply is the
 * caller's. CTL_REFUSED: the agent's reply had an error, which was printed. Both errors' texts go to
 * ctl->err. `default_ms` serves when --timeout was not given. */
enum ctl_exit ctl_ask(struct ctl *ctl, const ProtobufCMessage *body, uint32_t default_ms,
                      Mha__ControlReply **reply);
/* As above, but a reply with an error also goes to the caller, unprinted: CTL_REFUSED. */
enum ctl_exit ctl_ask_whole(struct ctl *ctl, const ProtobufCMessage *body, uint32_t default_ms,
                            Mha__ControlReply **reply);
/* In all texts of a reply, control characters but newlines become spaces. A database's error message, say,
 * may hold what a client of it made up, and must not steer an operator's terminal. ctl_ask does so for all
 * but JSON, which has escapes of its own. */
void ctl_make_printable(ProtobufCMessage *message);
enum ctl_status_kind {
    STATUS_AS_KNOWN,
    STATUS_FRESH,     /* after the replicas have been probed again */
    STATUS_CONFIRMED, /* only what a quorum has confirmed, by the leader */
};
/* `cluster` picks one of an arbiter's clusters; "": the only or first one. */
enum ctl_exit ctl_ask_status(struct ctl *ctl, const char *cluster, enum ctl_status_kind kind,
                             Mha__ControlReply **reply);
/* As above, but silent if there is no answer: NULL, as while a program starts. */
Mha__ControlReply *ctl_try_status(const struct ctl *ctl, const char *cluster);
/* Asks, prints the reply's message ({"message": ...} as JSON), frees it. */
enum ctl_exit ctl_command(struct ctl *ctl, const ProtobufCMessage *body, uint32_t default_ms);
/* fopen, for a file that the command line names; root follows no link of another user's to its own files. */
FILE *ctl_open_input(const char *path);
/* Prints and drops `json`. CTL_REFUSED when memory or the stream failed. */
enum ctl_exit ctl_print_json(struct ctl *ctl, json_t *json);

/* ---- colours ---- */

enum ctl_colour { CTL_PLAIN, CTL_BOLD, CTL_GREEN, CTL_YELLOW, CTL_RED };
const char *ctl_colour_on(const struct ctl *ctl, enum ctl_colour colour); /* "" without colour */
const char *ctl_colour_off(const struct ctl *ctl, enum ctl_colour colour);

/* ---- status --watch (status_watch.c) ---- */

/* Whether something has changed that a person would call news: who serves, roles, health; not the figures
 * that always change. */
bool status_is_news(const Mha__StatusReply *before, const Mha__StatusReply *now);
/* One turn of --watch. `before` is NULL at first and after a silence. `said` keeps the last line's sentence:
 * NULL at first, and the caller's to free. */
void status_show_news(const struct ctl *ctl, const Mha__StatusReply *before, const Mha__StatusReply *now,
                      char **said);
/* Shows the status until it is interrupted, or nobody reads it any more. */
enum ctl_exit ctl_watch_status(struct ctl *ctl);

/* ---- printing ---- */

void status_print(const struct ctl *ctl, const Mha__StatusReply *status);  /* status_text.c */
void history_print(const struct ctl *ctl, const Mha__StatusReply *status); /* ctl_history.c */
void members_print(const struct ctl *ctl, const Mha__StatusReply *status); /* ctl_member.c */
/* What a forced failover may lose. `lacks`: what the target lacks, in the leader's words; "": not known.
 * `accepted`: the operator said so already; else how to say it. ctl_failover.c */
void failover_explain(const struct ctl *ctl, const Mha__StatusReply *status, const char *to,
                      const char *lacks, bool accepted);
/* --to, or --to-site in the form that a request has it; "": neither. CTL_USAGE: why is on ctl->err.
 * ctl_switchover.c */
#define CTL_TARGET_BYTES 256
struct command_line;
enum ctl_exit ctl_read_target(const struct ctl *ctl, const struct command_line *line,
                              char to[CTL_TARGET_BYTES]);
/* On a terminal: asks for the node's name to be typed. false: it was not, or there is nobody to ask; why is
 * on ctl->err. */
bool failover_confirm(struct ctl *ctl, const char *to);                  /* ctl_failover.c */
void check_print(const struct ctl *ctl, const Mha__ControlReply *reply); /* ctl_check.c */
/* Only the findings, by node, in the order in which the nodes first occur. */
void check_print_findings(const struct ctl *ctl, const Mha__ControlReply *reply); /* ctl_check.c */
enum rebuild_progress { REBUILD_GOES_ON, REBUILD_OVER, REBUILD_FAILED };
/* How far the rebuild of node `name` is, for --watch; ctl_rebuild.c */
enum rebuild_progress rebuild_progress(const Mha__StatusReply *status, const char *name, char *text,
                                       size_t size);
/* How far a host that joins is, by its own program's status; join_progress.c */
enum join_progress { JOIN_GOES_ON, JOIN_WANTS_COPY, JOIN_COPIES, JOIN_IS_REFUSED, JOIN_DONE };
enum join_progress join_progress(const Mha__StatusReply *status, char *text, size_t size);

/* The command for each host that a cluster of two and an arbiter lacks; nothing where it lacks none.
 * ctl_invite.c */
enum ctl_exit invitation_print_missing(struct ctl *ctl, const Mha__StatusReply *status);

/* 32 bytes of getrandom(2) as 64 hex digits and a newline. */
#define KEY_TEXT_BYTES 66
enum error_code key_generate(char text[KEY_TEXT_BYTES], struct error *err);
/* Its two halves. */
enum error_code key_random(uint8_t key[NET_KEY_BYTES], struct error *err);
void key_to_text(const uint8_t key[NET_KEY_BYTES], char text[KEY_TEXT_BYTES]);
/* A new file, synced; an existing one is refused (ERR_REFUSED). Removed again when it cannot be written. For
 * root it gets that `group`; NULL: it stays the user's. */
enum error_code key_write(const char *path, const char *text, unsigned mode, const char *group,
                          struct error *err);

#endif
