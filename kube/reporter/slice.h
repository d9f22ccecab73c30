/* slice.h - the EndpointSlices that the primary writes, and the members' that every pod reads. Pure.
 *
 * A slice only directs clients. If it is late or wrong they reach a closed server, never a second writer. */
#ifndef MHA_KUBE_REPORTER_SLICE_H
#define MHA_KUBE_REPORTER_SLICE_H

#include "common/base/text.h"
#include "control.pb-c.h"
#include "kube/contract.h"

/* kube-proxy applies changes once a second at most, so one for readers must not come just before one for
 * writers. */
#define SLICE_QUIET_MS 1200

/* New arrays of endpoints. Without a replica, readers go to the primary. `members` is as below, for servers that
 * go by a name. */
json_t *slice_writers(const struct kube_pod *pod);
json_t *slice_readers(const struct kube_pod *pod, const Mha__StatusReply *status, const json_t *members);

/* A new {address: the same pod's address in the other family}, from the members' slices, {NAME: slice}. */
json_t *slice_pair_addresses(const struct kube_pod *pod, json_t *slices);
/* A new array: `endpoints` in the second family, without those that `pairs` lacks. If none is left, the primary. */
json_t *slice_in_second_family(const struct kube_pod *pod, const json_t *endpoints, const json_t *pairs);

bool slice_has_address(const json_t *endpoints, const char *address);
/* Somebody else has made one with the name of ours. */
bool slice_is_foreign(const json_t *slice);

/* A new merge patch, which succeeds only on this version of `slice`. NULL: it has these endpoints already, or
 * a later primary wrote it. */
json_t *slice_patch(const json_t *slice, json_t *endpoints, long long formation, long long epoch);

/* A new {pod: address} of the other members, in the family in which they listen, from their slices, {NAME: slice}. */
json_t *slice_member_addresses(const struct kube_pod *pod, json_t *slices);
/* This pod's zone as a site's name, or "". Kubernetes copies it from the node's label into the members' slices, so
 * nobody needs the right to read nodes. false: they do not have this pod yet. */
bool slice_own_zone(const struct kube_pod *pod, json_t *slices, char site[SITE_NAME_BYTES]);
/* /etc/hosts from those addresses. DNS would keep old addresses for 30 seconds. */
void slice_hosts(const struct kube_pod *pod, json_t *members, struct text *out);

#endif
