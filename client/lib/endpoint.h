/* endpoint.h - where a handle connects: the list of endpoints, their addresses, and the key for them.
 *
 * "unix:/run/mha4rdb-observe/observe.sock", "db1,db2:7422,[2001:db8::3]" */
#ifndef MHA_CLIENT_LIB_ENDPOINT_H
#define MHA_CLIENT_LIB_ENDPOINT_H

#include <sys/socket.h>

#include "client/lib/why.h"

#define ENDPOINTS_MAX 8
/* The limit on one name's addresses; each is an item of its own. */
#define ENDPOINT_ADDRESSES_MAX 4

struct key;

struct endpoint {
    const char *name;      /* the path of a unix socket, or a host as it was written */
    const struct key *key; /* NULL: a unix socket */
    struct sockaddr_storage address;
    socklen_t address_size; /* 0: its name was not found */
};

struct endpoints {
    struct endpoint items[ENDPOINTS_MAX * ENDPOINT_ADDRESSES_MAX];
    unsigned count;
    char *text;      /* what the items point into */
    struct key *key; /* NULL: none is needed */
};

/* Reads the key, and waits for the system's resolver: nothing else in the library does. 0, MHA4RDB_EINVAL,
 * MHA4RDB_ENOMEM, or MHA4RDB_EIO: not one name was found. The caller's until endpoints_clear, after an error,
 * too. */
int endpoints_read(const char *text, const char *key_file, struct endpoints *out, struct why *why);
void endpoints_clear(struct endpoints *endpoints);

#endif
