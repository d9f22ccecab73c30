/* view.h - what an agent reports, as applications see it. Pure: no I/O, no clock.
 *
 * A node's lease as the primary has a deadline, which ends it even if its agent hangs; an agent reports only
 * its own. Everything else holds for VIEW_STALE_US after it was reported, and then stays, marked as old.
 */
#ifndef MHA_CLIENT_LIB_VIEW_H
#define MHA_CLIENT_LIB_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "client/lib/mha4rdb.h"
#include "control.pb-c.h"

#define VIEW_STALE_US 5000000u

struct view {
    struct mha4rdb_view shown; /* first: applications hold a pointer to it */
    unsigned references;       /* atomic, as is `turn`: views cross threads */
    unsigned turn;             /* of mha4rdb_pick */
    uint64_t change;           /* differs between two views of a handle that differ in more than lags */
    uint64_t until_us; /* CLOCK_BOOTTIME: a view that is made then says something else; UINT64_MAX: never */
    struct mha4rdb_node nodes[];
};

/* `heard_us`: the agent said it then or later; both CLOCK_BOOTTIME. `before`: the handle's last one, NULL:
 * none. The caller has the one reference. NULL: no memory. */
struct view *view_make(const Mha__StatusReply *told, uint64_t heard_us, uint64_t now_us,
                       const struct view *before);
struct view *view_share(struct view *view); /* one reference more */

/* What becomes of an answer. */
enum view_word {
    VIEW_TAKE,
    VIEW_TAKE_AND_GO, /* it may be wrong: see what the next endpoint says */
    VIEW_PASS_OVER    /* another endpoint's report is better */
};
/* `known`: what was taken last, NULL: nothing; `fresh`: not long ago. An endpoint that is behind another one,
 * or cut off from the majority, must not undo what is known. */
enum view_word view_judge(const Mha__StatusReply *told, const Mha__StatusReply *known, bool fresh,
                          unsigned endpoints);

#endif
