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
    const struct member *member;
    const struct jobs_cluster *cluster;
    struct summary_search *search;
    const char *audit_trouble; /* "": none */
    struct member_time time;
};

/* The caller's, to be freed as an unpacked message. */
Mha__JobsSummary *summary_make(const struct summary_input *input);
/* Why the queue may be no larger, for a person. */
struct summary_room {
    const char *member;
    char problem[256], remedy[256];
};
void summary_explain_room(const struct jobs_cluster *cluster, const struct budget *budget,
                          struct summary_room *out);
/* Sets `shown->trouble` from the queue's schedule of that name. */
void summary_judge_schedule(const struct queue *queue, uint64_t wall_ms, Mha__Schedule *shown);

#endif
