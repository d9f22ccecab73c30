/* parts.h - what requests are served with: the parts that keep something between two steps of the agent. */
#ifndef MHA_API_PARTS_H
#define MHA_API_PARTS_H

#include "agent/api/check/check.h"
#include "agent/api/links/donor.h"
#include "agent/api/links/reader.h"
#include "agent/api/links/switchover_hooks.h"
#include "agent/api/requests/vip.h"
#include "agent/api/status/fresh_status.h"
#include "agent/api/status/watch.h"
#include "agent/join/join.h"
#include "common/net/service_call.h"

#define CONFIRMATIONS_MAX 16

struct api_parts {
    struct agent *agent;
    /* Ends a command's preflight, and sees to the answer. `refusal` "": the command goes on. */
    void (*cleared)(void *context, const struct requester *requester, const Mha__ControlRequest *asked,
                    const char *refusal);
    void *context;

    struct forwards forwards;
    struct checks *checks;
    struct switchover_hooks *switchover_hooks;
    struct donor *donor;
    struct reader_link *reader;
    struct join *join;
    struct watch *watch;
    struct fresh_status *fresh;
    struct vip_set vip_set;
    struct service_calls service_calls;
    /* A node that this leader drains, so that it may leave the group. */
    struct leaving {
        char name[GROUP_NAME_BYTES]; /* "": none */
        enum group_change change;
        uint64_t until_us;
    } leaving;
    /* Requests for the status that wait for a quorum. */
    struct confirmation {
        struct control_request *request; /* NULL: the slot is free */
        uint64_t read; /* of group_read; 0: an observer's, which begins with the next step */
        uint64_t deadline_us;
        bool observer;
    } confirmations[CONFIRMATIONS_MAX];
};

/* `parts` is zeroed but for the first three, and stays where it is. Also makes agent->backups and agent->jobs.
 * false: no memory; it has to be stopped all the same. */
bool api_parts_start(struct api_parts *parts);
void api_parts_step(struct api_parts *parts); /* after each step of the agent */
void api_parts_stop(struct api_parts *parts); /* answers all that still waits */

/* ---- requests/member.c ---- */
/* Begins the change once the node may leave. */
void leaving_step(struct leaving *leaving, struct agent *agent);

/* ---- requests/primary.c ---- */
/* A check_switchover_done; `context` is the parts. */
void switchover_checked(void *context, const struct requester *requester, const Mha__ControlRequest *asked,
                        const char *error, const struct findings *findings);

/* ---- requests/services.c ---- */
void services_stop(struct api_parts *parts); /* answers all that still waits */

/* ---- requests/status.c ---- */
void status_is_fresh(void *agent, struct control_request *request,
                     uint64_t asked_us); /* a fresh_status_ready */
void confirmations_step(struct api_parts *parts);
void confirmations_take_read(struct api_parts *parts, uint64_t read, bool done);
void confirmations_stop(struct api_parts *parts);

#endif
