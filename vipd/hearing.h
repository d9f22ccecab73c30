/* hearing.h - the sockets of the process that helps clients (unprivileged/clients.h), and the keeper's part
 * in that help.
 *
 * Packet sockets hear the TCP segments which arrive for an address, whether it is here or not. They hear
 * nothing until they are started. The keeper itself starts the one for refusals, so that no segment is lost
 * between the removal and the helper's turn; it reads none, and never waits for the helper. */
#ifndef MHA_VIPD_HEARING_H
#define MHA_VIPD_HEARING_H

#include <stdatomic.h>

#include "vipd/settings.h"

/* IP and TCP with their options: of each packet no more is read. */
#define HEARING_BYTES 120
/* By then every client has heard the next holder, or there is none. */
#define HEARING_REFUSE_US (10u * 1000000u)
/* A routed address's clients come by any interface, and so do those of this host's containers on their way to
 * the next holder: no longer than a segment that is dropped would cost. */
#define HEARING_REFUSE_ROUTED_US 1000000u

struct hearing {
    int socket; /* -1: none */
    struct ip_address address;
    bool new_only; /* the first segment of each connection */
};

struct hearings {
    const struct vipd_settings *settings;
    int helper; /* the keeper's socket to it, which takes a set of addresses that have left; -1: none */
    int server; /* the helper's socket to the process that serves the agent */
    int raw[2]; /* for segments that the kernel routes: IPv4, IPv6; -1: none */
    struct hearing listeners[VIPD_ADDRESSES_MAX]; /* for what arrives once the address is gone */
    struct hearing arrivals[VIPD_ADDRESSES_MAX];  /* and for new clients while it is here */
    struct hearing_refusal {
        atomic_uint_fast64_t until_us; /* 0: the address is here, and the kernel answers */
        atomic_int interface;          /* its number */
    } * refusals;                      /* shared, one for each address; the keeper only writes them */
};

/* Opens the sockets and starts the helper, which takes `server`. Best effort: a failure is logged. */
void hearing_begin(struct hearings *hearings, const struct vipd_settings *settings, int server);
/* Address number `address` is about to leave interface number `interface`: refuses from now on. 0: its
 * interface has no neighbours, so it is routed. */
void hearing_refuse(struct hearings *hearings, unsigned address, int interface);
/* It is about to be here: the kernel answers. */
void hearing_accept(struct hearings *hearings, unsigned address);
/* These have left: clients that wait there for an answer are notified. */
void hearing_left(const struct hearings *hearings, vipd_set addresses);

/* On an interface, by its number; 0: on all. */
void hearing_start(const struct hearing *hearing, int interface);
void hearing_stop(const struct hearing *hearing);

#endif
