/* status_notes.h - the notes of `mhactl status`: what does not fit into a node's row. */
#ifndef MHA_CLIENT_CTL_STATUS_NOTES_H
#define MHA_CLIENT_CTL_STATUS_NOTES_H

#include "client/ctl/ctl.h"

#define HEALTH_WIDTH 80

/* For the column HEALTH; a long trouble of its server is left to the notes. It points into `node`, or is static. */
const char *status_short_health(const Mha__NodeStatus *node);
/* Nothing, not even the heading, if there are none. */
void status_print_notes(const struct ctl *ctl, const Mha__StatusReply *status);

#endif
