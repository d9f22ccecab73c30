/* port.h - the port on which applications speak beanstalkd's protocol. It admits connections, submits their
 * commands to the member, and writes the replies. */
#ifndef MHA_JOBS_BEANSTALK_PORT_H
#define MHA_JOBS_BEANSTALK_PORT_H

#include <event2/event.h>

#include "jobs/member.h"
#include "jobs/settings.h"

struct jobs_cluster;
struct port;

/* Activates `work` whenever port_step has something to do. All arguments outlive it. ERR_IO, ERR_INVALID,
 * ERR_NO_MEMORY. */
enum error_code port_open(struct event_base *base, const struct jobs_cluster *cluster, struct member *member,
                          struct event *work, struct port **out, struct error *err);
void port_close(struct port *port); /* NULL is allowed */

/* Writes replies and submits commands. Call member_step after it. */
void port_step(struct port *port);
/* The member's callbacks. */
void port_replied(struct port *port, const struct reply *reply);
void port_session_lost(struct port *port, const char *why);
/* From now on a put is answered with DRAINING. */
void port_drain(struct port *port);

/* ---- trials (queue/aside.h) ---- */

enum port_refusal {
    PORT_REFUSED_NOTHING,
    PORT_REFUSED_CONNECTION,
    PORT_REFUSED_DRAINING,
    PORT_REFUSED_ROOM,
    PORT_REFUSED_TUBE
};

struct port_trial {
    bool accepted;
    enum port_refusal refusal; /* the first */
};

/* The connection from this process's socket `fd` is a trial; -1: none is. It is treated like an application's, but
 * needs no network in `allow` and no certificate, and takes nobody's place. */
void port_expect_trial(struct port *port, int fd);
struct port_trial port_trial(const struct port *port); /* since then */
void port_run_trial(struct port *port, const Mha__JobCommand *committed);
/* Whether an application has been refused since the last call. */
bool port_take_refusals(struct port *port);

#endif
