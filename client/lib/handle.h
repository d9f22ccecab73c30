/* handle.h - a handle of libmha4rdb: the endpoint in use, its last reply, when to ask again. */
#ifndef MHA_CLIENT_LIB_HANDLE_H
#define MHA_CLIENT_LIB_HANDLE_H

#include <stdbool.h>

#include "client/lib/link.h"
#include "client/lib/mha4rdb.h"
#include "client/lib/view.h"

/* An agent that is well answers within a second, though there is no news. */
#define SILENT_US 2500000u

struct mha4rdb {
    int refused; /* MHA4RDB_E...: of mha4rdb_open; 0: none, and all below is in use */
    struct why why;
    int loop, timer; /* epoll(7), with the link's socket and a timerfd in it */
    struct endpoints endpoints;
    unsigned at;     /* the endpoint that is asked, or will be */
    unsigned failed; /* so many have failed in a row */
    unsigned denied; /* ... the last of them for the key */
    struct link link;
    uint64_t again_us;       /* not connected: when to try */
    uint64_t compare_us;     /* connected to another machine: when the clocks are to be compared again */
    uint64_t quiet_us;       /* connected: nothing had come by then */
    bool answered;           /* connected: an earlier one was answered */
    uint32_t events;         /* that epoll waits for */
    Mha__ControlReply *told; /* the newest answer that was taken; NULL: none */
    uint64_t heard_us;       /* it is at least as new as that */
    bool news;               /* `view` is of an older one */
    struct view *view;       /* made of it; NULL: none */
    struct view *reported;   /* the callback's last one; NULL: none */
    mha4rdb_change_fn *change;
    void *arg;
    bool inside; /* its callback runs */
    bool closed; /* by that */
};

/* Talks to the endpoints, as far as that needs no waiting; then handle_refresh_view, and the timer for what comes
 * next. */
void handle_step(struct mha4rdb *h, uint64_t now_us);
/* Rebuilds the view where the time, or an answer, has made it another one. */
void handle_refresh_view(struct mha4rdb *h, uint64_t now_us);
/* `reply`, which has a status and is the handle's from now on, is the newest, and at least as new as
 * `heard_us`. */
void handle_know(struct mha4rdb *h, Mha__ControlReply *reply, uint64_t heard_us);
/* The view is current, as far as that can be known; `since_us`: when the caller asked. */
bool handle_is_current(const struct mha4rdb *h, uint64_t since_us, uint64_t now_us);
/* Ends the connection; the next step makes another one. */
void handle_hang_up(struct mha4rdb *h);

#endif
