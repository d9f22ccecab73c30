/* publisher.h - from the agent to Kubernetes: the Services' slices on the primary, and every pod's report. */
#ifndef MHA_KUBE_REPORTER_PUBLISHER_H
#define MHA_KUBE_REPORTER_PUBLISHER_H

#include <jansson.h>

/* A thread's function, which never returns. It only reads the struct kube_pod. */
void *publisher_run(void *pod);
/* From another thread: the latest slice_member_addresses and slice_pair_addresses. Takes both. */
void publisher_set_addresses(json_t *members, json_t *pairs);
/* From another thread: a slice may have been made again or edited. */
void publisher_check_slices(void);

#endif
