#include "kube/pod/key_step.h"

/* Whether another member is connected that has neither of these keys. */
static bool would_cut_off(const Mha__KeyState *state, uint64_t one, uint64_t other)
{
    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];
        bool shares = member->self || member->n_fingerprints == 0;

        for (size_t k = 0; k < member->n_fingerprints; k++)
            shares = shares || member->fingerprints[k] == one || member->fingerprints[k] == other;
        if (!shares)
            return true;
    }
    return false;
}

enum key_step key_step_choose(const struct keyring *held, uint64_t wanted, const Mha__KeyState *state,
                              uint64_t waited_ms)
{
    int found = keyring_find(held, wanted);

    if (held->count == 1)
        return found < 0 ? KEY_STEP_SET_NEXT : KEY_STEP_NONE;
    if (state && !state->needs_old_key[0])
        return KEY_STEP_DROP_OLD;
    if (found == 1)
        return KEY_STEP_NONE;
    /* A pod that was made between two edits has only our next key, until its kubelet brings the wanted one. */
    if (waited_ms < KEY_STEP_WAIT_MS &&
        (!state || would_cut_off(state, keyring_fingerprint(held, 0), wanted)))
        return KEY_STEP_NONE;
    return found < 0 ? KEY_STEP_SET_NEXT : KEY_STEP_DROP_NEXT;
}
