/* passage.h - one connection to the applications' port, as a client makes it. */
#ifndef MHA_JOBS_TRY_PASSAGE_H
#define MHA_JOBS_TRY_PASSAGE_H

#include <event2/bufferevent.h>
#include <openssl/ssl.h>

#include "jobs/beanstalk/port.h"

/* Zeroed at first. Others read `over`, and then `failure` and `refusal`. */
struct passage {
    struct event *work;
    struct port *port;
    struct bufferevent *socket; /* NULL: none is under way */
    char target[GROUP_ADDRESS_BYTES];
    bool connected, sent;
    unsigned replies; /* lines that were as expected */
    bool over;
    char failure[256]; /* "": it has passed */
    enum port_refusal refusal;
};

struct passage_order {
    struct ip_address address;
    unsigned number;
    /* This process's: a job is put, reserved and deleted, as a trial (queue/aside.h). NULL: it only connects. */
    struct port *port;
    SSL_CTX *tls; /* NULL: none */
};

/* Activates `work` when it is over, which it may be at once. */
void passage_begin(struct passage *passage, struct event *work, const struct passage_order *order);
/* In each turn. */
void passage_step(struct passage *passage);
/* It is over, and has failed for lack of time. */
void passage_give_up(struct passage *passage, unsigned waited_s);
/* At any time before its port is closed. It is zeroed afterwards. */
void passage_end(struct passage *passage);

#endif
