/* restore.h - what mha4rdb-backup and mha4rdb-rebuild have found out about their copies. */
#ifndef MHA_API_TRIES_RESTORE_H
#define MHA_API_TRIES_RESTORE_H

#include "agent/agent.h"
#include "common/status/tries.h"

/* The try `restore`, if this is the primary. */
void tries_report_restore(struct agent *agent, struct tries *out);
/* A failed try `verify`, if the donor of this node's last rebuild could not check that the copy was complete. */
void tries_report_unchecked_copy(const struct agent *agent, struct tries *out);

#endif
