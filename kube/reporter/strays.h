/* strays.h - writers that the Service led to this pod after it had stopped being the primary.
 *
 * A fence ends all sessions, and a pool reconnects at once, before the Service has moved. It would keep those
 * connections and get "read-only" for as long as they live. So they are ended again once the slice has left this
 * pod. Nothing says when each node's proxy has followed, so that is done several times. */
#ifndef MHA_KUBE_REPORTER_STRAYS_H
#define MHA_KUBE_REPORTER_STRAYS_H

#include <stdbool.h>
#include <stdint.h>

/* Readers look the same, so they stay away this long after the slice has left, with a margin for a busy pod. */
#define STRAYS_GONE_MS 6000

/* Zeroed at first, except that `targeted` carries over from an earlier reporter. */
struct strays {
    bool targeted;
    unsigned sweeps_left;
    uint64_t left_us;
};

/* Pure. `targeted`: the writers' slice has this pod's address. */
void strays_see_slice(struct strays *strays, bool targeted, uint64_t now_us);
/* Pure. True once for each time that the clients are to be disconnected. */
bool strays_take_sweep(struct strays *strays, uint64_t now_us);

#endif
