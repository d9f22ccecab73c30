/* key_step.h - how a pod's keys (common/net/keyring.h) get to the Secret's, one step at a time. Pure. */
#ifndef MHA_KUBE_POD_KEY_STEP_H
#define MHA_KUBE_POD_KEY_STEP_H

#include "common/net/control_client.h"
#include "common/net/keyring.h"

/* By then every kubelet has delivered an edit. Members that still wait are waiting for each other. */
#define KEY_STEP_WAIT_MS 180000u

enum key_step {
    KEY_STEP_NONE,
    KEY_STEP_SET_NEXT,  /* the wanted key becomes the next one */
    KEY_STEP_DROP_NEXT, /* the edit was taken back */
    KEY_STEP_DROP_OLD,
};

/* Each leaves a key in common with `held`. `wanted` is a fingerprint, which the Secret has had for `waited_ms`.
 * `state` is this pod's member's, and counts only with two keys; NULL: it did not answer. */
enum key_step key_step_choose(const struct keyring *held, uint64_t wanted, const Mha__KeyState *state,
                              uint64_t waited_ms);

#endif
