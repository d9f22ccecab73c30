/* operator.h - `mha4rdb-kube operator`: watches the resources and their objects, and gives each cluster a turn
 * when something changes. No failover waits for it. */
#ifndef MHA_KUBE_OPERATOR_OPERATOR_H
#define MHA_KUBE_OPERATOR_OPERATOR_H

int operator_main(int argc, char **argv);

#endif
