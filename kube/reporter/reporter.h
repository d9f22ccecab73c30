/* reporter.h - `mha4rdb-kube reporter`: the only process of a pod that talks to the API server, so that
 * nothing else ever waits for it. It keeps /etc/hosts current and carries out the operator's orders, while
 * a thread runs publisher.h. */
#ifndef MHA_KUBE_REPORTER_REPORTER_H
#define MHA_KUBE_REPORTER_REPORTER_H

int reporter_main(void);

#endif
