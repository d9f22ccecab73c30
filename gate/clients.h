/* clients.h - the unauthenticated clients that come to the listeners, each from its handshake to its last
 * answer.
 *
 * Nobody is waited for: a client has CLIENTS_ASK_MS for its TLS handshake and its request together. Of more
 * than CLIENTS_MAX clients the one goes that has been silent for longest, so that however many hold
 * connections and say nothing, a new one is answered; and while half of them have never asked, it is one of
 * those, so that they displace no lasting connection. A client that hangs up is worth no line in the log.
 *
 * What they hold in memory has a budget (common/net/memory_budget.h): one for TLS, and one for plain clients,
 * which therefore never wait for a handshake to stall. */
#ifndef MHA_GATE_CLIENTS_H
#define MHA_GATE_CLIENTS_H

#include <event2/event.h>

#include "common/net/certificate.h"
#include "common/status/watch.h"
#include "gate/settings.h"

#define CLIENTS_MAX 256
#define CLIENTS_ASK_MS 2000
#define CLIENTS_IDLE_MS 60000 /* between two requests on one connection */
#define CLIENTS_SEND_MS 10000 /* for an answer or an event to be taken */

struct clients;

/* `settings` and `watch` outlive it. NULL: no memory. */
struct clients *clients_new(struct event_base *base, const struct gate_settings *settings,
                            struct status_watch *watch);
void clients_free(struct clients *clients); /* NULL is allowed */
/* Takes `fd`, which does not block. `certificate` is NULL for a plain listener; both outlive `clients`. */
void gate_clients_accept(struct clients *clients, const struct gate_listener_settings *listener,
                         const struct certificate *certificate, int fd);

#endif
