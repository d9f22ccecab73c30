/* launches.h - the runner's tasks as processes: what each verb runs, and the connection to its supervisor.
 *
 * A script's supervisor is started by systemd for each connection to script_socket, as the hooks' user. The
 * other verbs run our own programs, under a supervisor that is a child of this process. */
#ifndef MHA_JOBS_RUN_LAUNCHES_H
#define MHA_JOBS_RUN_LAUNCHES_H

#include <event2/event.h>

#include "jobs/run/runner.h"
#include "jobs/settings.h"

struct launches;

/* Calls runner_ended, and then activates `work`. All arguments outlive it. */
struct launches *launches_new(struct event_base *base, const struct jobs_settings *settings,
                              struct runner *runner, struct event *work);
void launches_free(struct launches *launches); /* the supervisors then stop their tasks; NULL is allowed */

/* The runner's callbacks. ERR_IO. */
enum error_code launches_start(struct launches *launches, unsigned slot, const struct job *task,
                               uint64_t until_us, struct error *err);
void launches_extend(struct launches *launches, unsigned slot, uint64_t until_us);
void launches_stop(struct launches *launches, unsigned slot);

#endif
