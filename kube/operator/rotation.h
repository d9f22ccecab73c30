/* rotation.h - how far an edit of the Secret NAME-mha4rdb has come. Pure.
 *
 * The pods do the work (kube/pod/follow_secret.c). The operator only tells the primary when all of them have the new
 * passwords, and the others when the primary has set them. Pods with the programs of 0.3.0 take no part. */
#ifndef MHA_KUBE_OPERATOR_ROTATION_H
#define MHA_KUBE_OPERATOR_ROTATION_H

#include "kube/operator/cluster.h"

enum rotation {
    ROTATION_DONE,
    ROTATION_ENDING, /* the primary has the passwords */
    ROTATION_BEGUN,  /* a new pod would have what the others do not accept yet, so none is restarted */
};

/* Says in `text` what is awaited. `refused`: that is a pod's note, and will not pass by itself. */
enum rotation rotation_judge(const struct cluster *cluster, char text[SENTENCE_BYTES], bool *refused);
/* New: the plan's `passwords` (contract.h). NULL: there is nothing to say. */
json_t *rotation_plan(const struct cluster *cluster);

#endif
