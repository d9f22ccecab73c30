/* own_address.h - whether a server's address leads back to this host. */
#ifndef MHA_DB_OWN_ADDRESS_H
#define MHA_DB_OWN_ADDRESS_H

#include <stdbool.h>

/* `host` is a number, and one of this host's interfaces has it now. Asks the kernel, and waits for nothing.
 */
bool own_address(const char *host);

#endif
