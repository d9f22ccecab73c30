/* arbiter_remedies.h - for what an arbiter finds wrong with itself. An agent takes no remedy in the arbiter's own
 * words, so both need them. `name`: its node; NULL: this one. */
#ifndef MHA_STATUS_ARBITER_REMEDIES_H
#define MHA_STATUS_ARBITER_REMEDIES_H

#include "common/base/remedy.h"

#define ARBITER_REMEDY_RELOAD(name, when) \
    REMEDY(REMEDY_RESTART_SERVICE, "systemctl reload mha4rdb-arbiter", .node = name, .condition = when)
#define ARBITER_REMEDY_CORRECT(name) ARBITER_REMEDY_RELOAD(name, "once that is corrected")
#define ARBITER_REMEDY_LIMIT(name)                                                                   \
    REMEDY(REMEDY_READ_LOG, "systemctl edit mha4rdb-arbiter   (raise LimitNOFILE, then restart it)", \
           .node = name)
#define ARBITER_REMEDY_LIST "add it to `clusters` again"

#endif
