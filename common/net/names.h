/* names.h - the addresses of a name, from /etc/hosts and the servers of /etc/resolv.conf, without blocking.
 *
 * Each lookup has an evdns_base of its own, so that both files are read as they are now, and no lookup
 * suffers from another's failures. (A base that is kept cannot reread them: what libevent 2.1 offers for it,
 * evdns_base_clear_nameservers_and_suspend, frees name servers that callbacks still use.) */
#ifndef MHA_NET_NAMES_H
#define MHA_NET_NAMES_H

#include <event2/event.h>
#include <event2/util.h>

struct names_question;

/* `found` is the callee's, for evutil_freeaddrinfo; NULL: `why` not. */
typedef void (*names_answer)(void *context, struct evutil_addrinfo *found, const char *why);

/* Answers once, in two seconds at the latest. NULL: it has answered already, from inside this call. */
struct names_question *names_ask(struct event_base *base, const char *host, const char *port,
                                 names_answer answer, void *context);
/* No answer is wanted any more. */
void names_forget(struct names_question *question);

#endif
