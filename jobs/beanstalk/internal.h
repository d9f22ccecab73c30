/* internal.h - what port.c, which admits connections, shares with connection.c, which serves one. */
#ifndef MHA_JOBS_BEANSTALK_INTERNAL_H
#define MHA_JOBS_BEANSTALK_INTERNAL_H

#include <event2/bufferevent.h>

#include "common/base/repeat.h"
#include "jobs/beanstalk/parse.h"
#include "jobs/beanstalk/port.h"

#define PORT_HOST_STATS_BYTES 768

/* It keeps its number, and stays after its socket is closed, until the queue has forgotten that client. */
struct connection {
    struct port *port;
    uint32_t number;
    struct bufferevent *socket; /* NULL: closed */
    struct queue *trial;        /* NULL: it is an application's */
    struct beanstalk_parser parser;
    struct text replies; /* for the next step to write */
    unsigned open;       /* commands without a reply yet */
    size_t open_bytes;   /* of bodies, since there was last none */
    bool barred;         /* nothing may follow the last of them before its reply */
    bool may_wait;       /* that one is a reserve that may wait for a job */
    bool known;          /* to the queue: it has submitted a command */
    bool input_ended, failed;
    bool due;  /* in port->due */
    bool held; /* in port->held */
    TAILQ_ENTRY(connection) entry, held_entry;
};

TAILQ_HEAD(connection_list, connection);

struct port {
    const struct port_settings *settings;
    const struct jobs_cluster *cluster;
    struct member *member;
    struct event *work, *refresh;
    struct event *overheard; /* the last connection from a member's host that only a range has; NULL: none */
    struct evconnlistener *listener;
    struct certificate *certificate; /* NULL: no TLS */
    struct connection **connections; /* by number */
    uint32_t *free_numbers, free_count;
    struct connection_list due;
    struct connection_list held; /* their next command is a put, which the budget holds back */
    bool draining, has_refused;
    int trial_fd;
    struct port_trial trial;
    struct connection *on_trial; /* NULL: none */
    uint16_t trial_count;        /* so that a late command is not taken for the next trial's */
    uint64_t opened_us, id;
    struct repeat turned_away, from_member, full, limit, handshake; /* as last logged */
};

/* Not if they are to be refused anyway. */
static inline bool port_holds_puts(struct budget budget)
{
    return budget.waits && budget.bytes < budget.bytes_max;
}

/* ---- port.c ---- */
void port_describe_host(const struct port *port, char text[PORT_HOST_STATS_BYTES]);
void port_note_refusal(struct port *port, bool of_trial, enum port_refusal refusal);

/* ---- connection.c ---- */
/* Takes `socket`. A number must be free. */
void connection_open(struct port *port, struct bufferevent *socket, bool is_trial);
/* Without telling the queue. */
void connection_free(struct connection *connection);
void connection_replied(struct connection *connection, const struct reply *reply);
void connection_release(struct connection *connection); /* from port->held */
/* Takes it out of port->due. May free it. */
void connection_step(struct connection *connection);

#endif
