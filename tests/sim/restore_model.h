/* restore_model.h - what a host keeps of restore.h's model. */
#ifndef MHA_SIM_RESTORE_MODEL_H
#define MHA_SIM_RESTORE_MODEL_H

#include "agent/cluster/settled.h"

struct restore_model {
    bool locked;   /* the command runs */
    uint64_t life; /* counts starts and ends: what was due in an earlier one is void */
    uint64_t id;   /* its restore; until that is committed, the last id before it */
    uint64_t until_us;
    uint64_t note; /* on its disk */

    /* the archiver */
    struct settled settled;
    char uploading[2048], archived[2048];
};

#endif
