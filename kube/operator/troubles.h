/* troubles.h - what a user did to the objects around the pods, which the pods cannot see. Pure.
 *
 * Each function appends the fact and its remedy to `text`, and returns whether it found one. */
#ifndef MHA_KUBE_OPERATOR_TROUBLES_H
#define MHA_KUBE_OPERATOR_TROUBLES_H

#include "kube/operator/cluster.h"

/* The Service for writers, or for readers, must lead to our slice and to no other. */
bool troubles_in_service(const struct cluster *cluster, bool writers, char text[SENTENCE_BYTES]);
/* The Secret NAME-app must hold, byte for byte, the credentials that the primary tests. */
bool troubles_in_credentials(const struct cluster *cluster, char text[SENTENCE_BYTES]);
/* Claims that keep their pods from being scheduled. They have no volume, so deleting them loses nothing. */
bool troubles_in_claims(const struct cluster *cluster, char text[SENTENCE_BYTES]);

#endif
