/* event.h - one event as a hook receives it: its facts, and the forms in which they are passed on. Pure.
 *
 * Names, arguments and variables are those that scripts for other tools read: Patroni's callbacks,
 * keepalived's notify, MHA's master_ip_failover and report_script, orchestrator's ORC_ variables. Passwords
 * are in none of them. man/mha4rdb-hooks.8 lists all. */
#ifndef MHA_HOOKS_EVENT_H
#define MHA_HOOKS_EVENT_H

#include "common/status/place.h"
#include "hooks/next.h"

enum hook_style { STYLE_PLAIN, STYLE_PATRONI, STYLE_KEEPALIVED, STYLE_MHA, STYLE_MHA_REPORT, STYLE_MHA_STOP };
#define HOOK_STYLES (STYLE_MHA_STOP + 1)
/* As in hooks.conf; "" for STYLE_PLAIN: no arguments. */
extern const char *const hook_style_names[HOOK_STYLES];

#define EVENT_NAME_BYTES 128
#define EVENT_TEXT_BYTES 512
#define EVENT_HOSTS_BYTES 2048

struct event_place {             /* a node and its database */
    char name[EVENT_NAME_BYTES]; /* "": there is none */
    char host[PLACE_HOST_BYTES];
    bool in_maintenance;
    unsigned port;                       /* 0: not known */
    char address[PLACE_HOST_BYTES + 16]; /* "192.0.2.11:3306"; "": there is none */
};

struct hook_event {
    enum hook_kind kind;
    char id[2 * EVENT_NAME_BYTES + 96];   /* the same when the event comes again */
    char recovery[EVENT_NAME_BYTES + 32]; /* the same for all events of one change */
    char cluster[EVENT_NAME_BYTES], node[EVENT_NAME_BYTES], vip[EVENT_NAME_BYTES];
    const char *role;   /* of this node now */
    const char *change; /* as `mhactl history` calls it; "" */
    uint64_t epoch;     /* struct next */
    char reason[EVENT_TEXT_BYTES], by[EVENT_NAME_BYTES], at[32];
    bool may_lose;      /* acknowledged writes */
    bool paused;        /* the cluster */
    uint64_t outage_us; /* 0: not known */
    struct event_place old, new;
    char replicas[EVENT_HOSTS_BYTES];     /* database hosts but the old primary's: "192.0.2.12:3306,..." */
    char lost[EVENT_HOSTS_BYTES];         /* those of them that are not heard */
    char new_replicas[EVENT_HOSTS_BYTES]; /* hosts that are heard, but the new primary's: "192.0.2.13,..." */
    unsigned replica_count;
    char *json; /* for standard input */
};

/* Freed with hook_event_free. false: no memory. */
bool hook_event_make(struct hook_event *event, const struct next *next, const struct hook_told *told,
                     const struct status_view *view);
/* HOOK_BEFORE_SWITCHOVER. */
bool hook_event_make_before(struct hook_event *event, const struct hook_told *told,
                            const struct status_view *view, const char *to, const char *by);
void hook_event_free(struct hook_event *event);

/* Does `style` have a word for the event? */
bool hook_event_has_words(enum hook_kind kind, enum hook_style style);
/* Has a program of that style anything to do? Nobody is stopped where there was no other primary. */
bool hook_event_concerns(const struct hook_event *event, enum hook_style style);

/* Texts with NULL at the end, as exec wants them; NULL: no memory. Freed with hook_event_free_texts. */
char **hook_event_arguments(const struct hook_event *event, enum hook_style style, const char *program);
/* `inherited` and the event's own variables. */
char **hook_event_environment(const struct hook_event *event, const char *const *inherited);
void hook_event_free_texts(char **texts);

#endif
