/* place.h - where a node's database is reached. */
#ifndef MHA_STATUS_PLACE_H
#define MHA_STATUS_PLACE_H

#include <stddef.h>

#include "control.pb-c.h"

#define PLACE_HOST_BYTES 256

/* "192.0.2.11:3306", "[2001:db8::1]:3306" -> the host without brackets. Returns the port, 0: there is none.
 */
unsigned place_split(const char *address, char *host, size_t size);
/* Returns the port, 0: it is not known yet. The host is known at any rate: its agent's, for want of a better.
 */
unsigned place_of_node(const Mha__NodeStatus *node, char *host, size_t size);

#endif
