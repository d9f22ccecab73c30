/* rival.h - tells this cluster from its clones, which have the same identity and key. Pure.
 *
 * What a clone cannot share is a promotion that came after it was made. So each primary leaves a claim that names its
 * promotion before it archives, and reads all claims before each piece. A claim that is not in the cluster's history
 * is a rival's, and whoever was there first goes on. A refusal holds for all later epochs, until a take-over. */
#ifndef MHA_BACKUP_ARCHIVE_RIVAL_H
#define MHA_BACKUP_ARCHIVE_RIVAL_H

#include "backup/repository/repository.h"
#include "common/status/view.h"

/* For the status of both sides, while rival_is_alive. */
extern const char rival_warning[];

struct standing {
    struct claim own;    /* of the present epoch; its time is 0 if the repository does not have it */
    struct claim rival;  /* one that is not refused; epoch 0: there is none */
    bool refused;        /* in this epoch or an earlier one */
    uint64_t refused_us; /* when this epoch's refusal was renewed; 0: there is none yet */
};

/* `status` is the primary's. A rival may be its successor, unless the status was confirmed after `claims` were read. */
struct standing rival_judge(const struct claims *claims, const Mha__StatusReply *status);
/* Whether the archive, which ends at `end` in an earlier `epoch`, has transactions of that epoch that this cluster
 * never had: the epoch went on elsewhere. Only for a line that may go on, and has the server's mark. */
bool rival_has_forked(const Mha__StatusReply *status, const char *executed, uint64_t epoch,
                      const struct position *end);
/* Whether a refused writer is still trying. It renews its refusal once in each survey period. */
bool rival_is_alive(const struct backup_settings *settings, const struct claims *claims, uint64_t wall_us);

#endif
