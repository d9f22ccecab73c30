/* host_name.h - a name as `database.host`.
 *
 * A replica resolves its source's name each time it connects, so a failover would wait for the name server.
 * Instead the agent resolves its own name once, at its start, and tells the others the address. The result is
 * kept in the environment, where later readings of the file and the agent's children find it. */
#ifndef MHA_DB_HOST_NAME_H
#define MHA_DB_HOST_NAME_H

#include "db/settings.h"

/* Replaces a name in `host` by its address, writes an address as ip_address_print does, and leaves anything else
 * alone. For a name that is hidden behind the loopback (common/net/own_name.h), that is the host's only IPv4
 * address, or else the one from which it reaches the other nodes of `file`; failing both, the same for IPv6.
 * Problems go into `file`, for the setting `at`. */
void db_resolve_host(struct config_file *file, const config_setting_t *at, char host[DB_TEXT_BYTES]);

#endif
