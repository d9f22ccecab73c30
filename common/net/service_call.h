/* service_call.h - an agent's or arbiter's questions to `mhactl service serve`, which systemd runs as root for each
 * connection to mha4rdb-services.socket (services.proto). A host that does not listen there has not consented.
 * Nothing here blocks. */
#ifndef MHA_NET_SERVICE_CALL_H
#define MHA_NET_SERVICE_CALL_H

#include <event2/event.h>
#include <stdbool.h>

#include "services.pb-c.h"

#define SERVICES_UNIT "mha4rdb-services.socket"
#define SERVICES_SOCKET "/run/mha4rdb-services.sock"
#define SERVICE_PACKET_BYTES_MAX (60 * 1024)
#define SERVICE_CALL_S 100 /* the unit's RuntimeMaxSec is below it */
/* ServicesReply.message, after an offer was taken */
#define SERVICE_CHANGED "switched on"
#define SERVICE_UNCHANGED "already on"
#define SERVICE_CALLS_MAX 4

/* Called exactly once, perhaps before service_call returns. Every failure is a reply with an error. */
typedef void (*service_answered)(void *context, Mha__ServicesReply *reply);

struct service_call {
    struct event *readable; /* NULL: the slot is free */
    service_answered answered;
    void *context;
};

/* Zeroed at first. */
struct service_calls {
    struct service_call list[SERVICE_CALLS_MAX];
};

void service_call(struct service_calls *calls, struct event_base *base, const Mha__ServicesRequest *request,
                  service_answered answered, void *context);
/* Answers all that still wait. */
void service_calls_stop(struct service_calls *calls);

/* For both ends. The packet is wiped afterwards. false: it is too large, or the other end has gone. */
bool service_send(int fd, const ProtobufCMessage *message);
/* Does not wait. NULL: nothing that can be read. */
void *service_receive(int fd, const ProtobufCMessageDescriptor *descriptor);

#endif
