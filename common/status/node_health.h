/* node_health.h - what is wrong with a member: a cause for programs, and a text for people.
 *
 * Programs decide by the cause, since the words may change. Only the texts of OK and MAINTENANCE are fixed: older
 * programs, the status page and users' scripts know them. An older agent sends the text alone, and node_health.c,
 * the only file that compares such texts, makes a cause of it.
 *
 * A row's name goes into NodeStatus, so it stays as it is. Where its text is NULL, the place that sees the cause
 * composes one. docs/troubleshooting.md explains the texts. */
#ifndef MHA_STATUS_NODE_HEALTH_H
#define MHA_STATUS_NODE_HEALTH_H

#include <stdbool.h>

#include "control.pb-c.h"

enum health_level {
    HEALTH_LEVEL_NONE,
    HEALTH_LEVEL_NOTE,    /* no takeover depends on it */
    HEALTH_LEVEL_PLANNED, /* the member cannot take over, as an operator intends */
    HEALTH_LEVEL_FAULT,
};

/* clang-format off */
#define HEALTH_CAUSES(CAUSE) \
    CAUSE(OK, "ok", NONE, "ok") \
    CAUSE(UNKNOWN, "unknown", FAULT, NULL) /* from an older or a newer agent */ \
    /* its agent */ \
    CAUSE(UNREACHABLE, "unreachable", FAULT, "unreachable") \
    CAUSE(NEVER_SEEN, "never-seen", FAULT, "never seen") \
    CAUSE(PROGRAM_OLDER, "program-older", FAULT, "its mha4rdb is older than the cluster's") \
    CAUSE(NO_REPORT, "no-report", FAULT, "no report") \
    CAUSE(DURABILITY_DIFFERS, "durability-differs", FAULT, "its durability setting differs from this node's") \
    CAUSE(FAILING, "failing", FAULT, NULL) \
    /* its server */ \
    CAUSE(MAINTENANCE, "maintenance", PLANNED, "stopped for maintenance") \
    CAUSE(SERVER_UNSEEN, "server-unseen", FAULT, "database not seen yet") \
    CAUSE(SERVER_DOWN, "server-down", FAULT, "database down") \
    CAUSE(SERVER_HANGS, "server-hangs", FAULT, "database hangs") \
    CAUSE(ACCOUNT_REFUSED, "account-refused", FAULT, "database refuses our account") \
    CAUSE(SERVER_TROUBLE, "server-trouble", FAULT, NULL) \
    CAUSE(NOT_REPLICATING, "not-replicating", FAULT, NULL) \
    CAUSE(HOUSEKEEPING, "housekeeping", NOTE, NULL) \
    CAUSE(GALERA_NOT_READY, "galera-not-ready", FAULT, NULL) \
    /* its data */ \
    CAUSE(RESTORE, "restore", FAULT, NULL) \
    CAUSE(NUMBERS_RESET, "numbers-reset", FAULT, "its GTIDs are not the primary's: reset by hand") \
    CAUSE(NUMBERS_UNTOLD, "numbers-untold", FAULT, "its mha4rdb is too old to tell whether its GTIDs are the primary's") \
    CAUSE(DATA_SUSPECT, "data-suspect", FAULT, NULL) \
    CAUSE(DATA_IN_DOUBT, "data-in-doubt", FAULT, NULL) \
    /* the regular check */ \
    CAUSE(FATAL_FINDING, "fatal-finding", FAULT, NULL) \
    CAUSE(REBUILD_TOOL, "rebuild-tool", NOTE, NULL) \
    CAUSE(PROMISE_BROKEN, "promise-broken", NOTE, NULL) /* one on which no takeover depends */ \
    CAUSE(WARNING, "warning", NOTE, NULL) /* about a certificate or a pooler */ \
    /* the virtual IP */ \
    CAUSE(VIP_TROUBLE, "vip-trouble", FAULT, NULL) \
    CAUSE(VIP_DIFFERS, "vip-differs", FAULT, NULL) \
    CAUSE(VIP_HELPER_LOST, "vip-helper-lost", NOTE, NULL)
/* clang-format on */

#define HEALTH_ID(id, name, level, text) HEALTH_##id,
enum health_cause { HEALTH_CAUSES(HEALTH_ID) };
#undef HEALTH_ID

#define HEALTH_TEXT_BYTES 1024

struct node_health {
    enum health_cause cause; /* the worst, if the text gives several */
    char text[HEALTH_TEXT_BYTES];
};

enum health_level health_level_of(enum health_cause cause);
struct node_health health_of(enum health_cause cause); /* with its row's text, which must not be NULL */
struct node_health health_with_text(enum health_cause cause, const char *text);

/* `node` then points to `text`; NULL: the row's. */
void node_set_health(Mha__NodeStatus *node, enum health_cause cause, const char *text);
enum health_cause node_health_cause(const Mha__NodeStatus *node);
/* For those who read JSON, which has the text alone: OK, MAINTENANCE or UNKNOWN. */
enum health_cause health_cause_of_text(const char *text);

/* So that a view says nothing twice. `text` comes from a status too. */
bool node_health_reads(const Mha__NodeStatus *node, const char *text);
bool node_health_mentions(const Mha__NodeStatus *node, const char *text);

#endif
