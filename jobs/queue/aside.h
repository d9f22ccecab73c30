/* aside.h - small queues beside the replicated one, which only one host keeps. Free them with queue_free. Pure.
 *
 * A TRIAL shows that the queue would take a job, and leaves no trace in it. Its commands go through the log like
 * a client's, but under a number from QUEUE_CLIENTS_MAX on, for which no member does anything. Once they are
 * committed, their host runs them on an empty queue that has only as much room as the real one has left.
 *
 * A PREVIEW has the schedules as they would be if entries that are not known to be committed were applied. */
#ifndef MHA_JOBS_QUEUE_ASIDE_H
#define MHA_JOBS_QUEUE_ASIDE_H

#include "jobs/queue/queue.h"

/* `trial` is from queue_new, and has one client. Any job counts as the largest that there can be. */
void queue_run_trial(struct queue *trial, const struct queue *real, const Mha__JobCommand *command);

struct queue *queue_new_preview(const struct queue *real);
/* The entries after the last that `real` has applied, in order. Only their changes to schedules take effect. */
void queue_preview(struct queue *preview, const void *entry, size_t size);

#endif
