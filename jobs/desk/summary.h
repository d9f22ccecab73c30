/* summary.h - the queue's figures and faults, for the status. */
#ifndef MHA_JOBS_DESK_SUMMARY_H
#define MHA_JOBS_DESK_SUMMARY_H

#include "jobs/cluster.h"

/* A large queue is searched for its oldest ready job a part at a time. Zeroed at first. */
struct summary_search {
    uint64_t bucket;
    uint64_t so_far_ms, found_ms; /* since 1970; 0: none */
};

struct summary_input {
    const struct queue *queue;
    const struct jobs_cluster *cluster;
    struct summary_search *search;
    const char *audit_trouble; /* "": none */
    struct member_time time;
};

/* The caller's, to be freed as an unpacked message. */
Mha__JobsSummary *summary_make(const struct summary_input *input);
/* Sets `shown->trouble` from the queue's schedule of that name. */
void summary_judge_schedule(const struct queue *queue, uint64_t wall_ms, Mha__Schedule *shown);

#endif
