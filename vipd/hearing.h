/* hearing.h - packet sockets that hear the TCP segments which arrive for an address, whether it is here or
 * not.
 *
 * They are opened as root, and hear nothing until they are started. */
#ifndef MHA_VIPD_HEARING_H
#define MHA_VIPD_HEARING_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/ip_address.h"

/* IP and TCP with their options: of each packet no more is read. */
#define HEARING_BYTES 120

enum hearing_kind {
    HEARING_ALL,
    HEARING_NEW /* the first segment of each connection */
};

struct hearing {
    int socket; /* -1: none */
    struct ip_address address;
    enum hearing_kind what;
};

/* 0 or an errno. */
int hearing_open(struct ip_address address, enum hearing_kind what, struct hearing *out);
void hearing_close(struct hearing *hearing);
/* On an interface, by its number; 0: on all. */
void hearing_start(const struct hearing *hearing, int interface);
void hearing_stop(const struct hearing *hearing);
/* The next client that HEARING_NEW saw connect, as in VipClientsPart. false: there is none. */
bool hearing_next(const struct hearing *hearing, uint64_t *client);

#endif
