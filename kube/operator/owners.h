/* owners.h - whose an object is. Pure.
 *
 * The operator writes an object only if the cluster owns it, or if nobody does and it has the cluster's label. A
 * Secret without an owner needs no label, because users make one to choose a password. Any other Secret is borrowed:
 * it is used as it is, and read again every few seconds, since no watch sees it. */
#ifndef MHA_KUBE_OPERATOR_OWNERS_H
#define MHA_KUBE_OPERATOR_OWNERS_H

#include "kube/operator/cluster.h"

#define OWNERS_BORROWED "borrowed" /* a field of such a Secret among cluster->objects */

/* Whether the cluster that this object's label names has a use for it. */
bool owners_is_needed(const json_t *object);

/* Before `wanted` is written over `existing`, which may be NULL. If that is *borrowed, nothing is to be written, and
 * it is now among the cluster's objects. ERR_REFUSED: it is somebody else's, and cannot be used. */
enum error_code owners_check(const struct cluster *cluster, const json_t *wanted, const json_t *existing,
                             bool *borrowed, struct error *err);
/* Before cluster_read: adds the borrowed Secrets. One that is due to be read again looks outdated. */
void owners_add_borrowed(const struct cluster *cluster);
/* Forgets those that are due, and that no change asks for. */
void owners_forget_unwanted(const struct cluster *cluster, const json_t *changes);

#endif
