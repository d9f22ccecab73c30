/* certificate_watch.h - the part of a check that concerns certificates: whether this host accepts the one that each
 * member's server presents, and when those of its own server expire.
 *
 * The logins of each check show at once that a certificate is refused; a handshake of our own (certificate.h) says
 * why, and sees the members at which nobody logs in yet. It leaves a line in MariaDB's log, so a regular check
 * repeats it only hourly while all is well. Only one thread at a time may use a watch. */
#ifndef MHA_DBWORKER_CERTIFICATE_WATCH_H
#define MHA_DBWORKER_CERTIFICATE_WATCH_H

#include "common/status/finding.h"
#include "db/adapter.h"
#include "dbworker/certificate.h"

#define WATCHED_MAX 16 /* other servers, and virtual IPs */

struct watched_server {
    char node[DB_NODE_BYTES], host[DB_TEXT_BYTES];
    unsigned port;
};

/* What DbCheck says. */
struct watch_order {
    unsigned server_count, address_count;
    struct watched_server servers[WATCHED_MAX];
    char addresses[WATCHED_MAX][64];
};

struct watched {
    struct watched_server server;
    uint64_t asked_us; /* 0: never */
    bool unanswered;   /* then: `seen` is older, or empty */
    struct certificate_seen seen;
};

/* Zeroed at first. */
struct certificate_watch {
    uint64_t world; /* a digest of what would change the results */
    struct watched own, others[WATCHED_MAX];
    struct certificate_seen galera;
};

void watch_order_take(struct watch_order *out, const Mha__DbCheck *asked);
/* After the adapter's check, whose findings are in `out`. It begins no handshake once the call is stopped, or
 * after some seconds. */
void certificate_watch_check(struct certificate_watch *watch, const struct db_settings *settings,
                             const struct watch_order *order, const struct check_request *request,
                             const struct adapter_call *call, struct findings *out);

#endif
