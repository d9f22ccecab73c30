/* ask.h - mha4rdb-arbiter -r. The unit cannot use mhactl for this, which need not be installed. */
#ifndef MHA_ARBITER_ASK_H
#define MHA_ARBITER_ASK_H

#include <stdbool.h>

/* Has the arbiter at `control_socket` reload, waits until it is done, and logs what it reports. false: it
 * could not be asked, it refused, or one of its clusters is not running. */
bool arbiter_ask_to_reload(const char *control_socket);

#endif
