/* publisher.h - from the agent to Kubernetes: the Services' slices on the primary, and every pod's report. */
#ifndef MHA_KUBE_REPORTER_PUBLISHER_H
#define MHA_KUBE_REPORTER_PUBLISHER_H

/* A thread's function, which never returns. It only reads the struct kube_pod. */
void *publisher_run(void *pod);

#endif
