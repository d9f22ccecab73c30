/* endpoints.h - ask a cluster from another machine: its database hosts in turn, with a personal key.
 *
 * A host that is not there, or whose agent is not heard, costs a moment; the next one is asked then. One that
 * is cut off from the majority is asked only if none does better. A command that has left is never sent
 * twice. */
#ifndef MHA_CLIENT_CTL_ENDPOINTS_H
#define MHA_CLIENT_CTL_ENDPOINTS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "control.pb-c.h"

/* While there is another one to ask, one that says nothing is given up after this. */
#define ENDPOINT_TIMEOUT_MS 2000
#define ENDPOINT_BYTES 280

/* The first of "db1:7422,db2,[2001:db8::1]:7422", with a port, and *list moved behind it. false: the list is
 * at its end. Pure. */
bool endpoints_next(const char **list, char endpoint[ENDPOINT_BYTES]);

struct endpoint_timeout {
    const char *address; /* host:port */
    const char *hint;    /* for the error, before the question about a firewall */
    uint64_t deadline_us;
};
/* net_stream_waiter.wait, with a struct endpoint_timeout as its context. */
enum error_code endpoint_wait(void *context, int fd, short events, struct error *err);

/* ERR_OK: *reply is the caller's, from malloc, and may hold an error. ERR_INVALID: the list or the key.
 * ERR_REFUSED, ERR_IO, ERR_TIMEOUT: nobody answers, and `err` says of each one why. */
enum error_code endpoints_ask(const char *list, const char *key_path, const Mha__ControlRequest *request,
                              uint32_t timeout_ms, Mha__ControlReply **reply, struct error *err);

#endif
