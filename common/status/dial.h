/* dial.h - a connection to the agent's public socket. */
#ifndef MHA_STATUS_DIAL_H
#define MHA_STATUS_DIAL_H

#include <event2/bufferevent.h>

/* For frames (common/net/frames.h); its owner sets the callbacks and enables it. NULL: `why` has the reason.
 */
struct bufferevent *status_dial(struct event_base *base, const char *path, const char **why);

#endif
