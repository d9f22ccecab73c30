/* queue.h - a host without a database: its "server" is the job queue (kind.h). */
#ifndef MHA_CLIENT_SETUP_QUEUE_QUEUE_H
#define MHA_CLIENT_SETUP_QUEUE_QUEUE_H

#include "client/setup/kind.h"
#include "common/usage/command_line.h"

#define QUEUE_UNIT "mha4rdb-jobs.service" /* for setup_find: no server is looked for */
#define QUEUE_CLUSTER "queue"             /* unless it is named */

extern const struct setup_kind setup_queue;

/* ERR_INVALID: the line has an option about a database: one that setup and join share, or of `others` (ends with NULL). */
enum error_code queue_check_options(const struct command_line *line, const char *const *others,
                                    struct error *err);
void queue_find(struct setup_host *host);
/* Into spec->allow: this host's loopback, and these networks, separated by commas. ERR_INVALID. */
enum error_code queue_allow_networks(struct setup_spec *spec, const char *networks, struct error *err);

#endif
