/* admission.h - which host may join with a code, and as what. Pure: the caller brings the time and the
 * members.
 *
 * A code is for one host, the first that proves to know it, and for ADMISSION_VALID_US. Within that time this
 * host may ask for the settings again and again, since what follows on it may fail at first. It may ask for
 * admission, which reveals nothing, for as long as the code is remembered; for that long any other host that
 * presents it learns what became of it. */
#ifndef MHA_JOIN_ADMISSION_H
#define MHA_JOIN_ADMISSION_H

#include <stdbool.h>
#include <stdint.h>

#include "common/group/group.h"
#include "common/net/net.h"
#include "join.pb-c.h"

#define ADMISSION_VALID_US (15 * 60 * 1000000ull)
#define ADMISSION_REMEMBERED_US (60 * 60 * 1000000ull)
#define ADMISSION_VERSION 1
#define ADMISSION_TEXT_BYTES 512

struct admission {
    bool arbiter; /* else a database host */
    uint64_t begun_us;
    char host[GROUP_ADDRESS_BYTES]; /* its address, without the port; "": nobody has come yet */
    char name[GROUP_NAME_BYTES];    /* as it calls itself */
};

/* What there is already. */
struct admission_cluster {
    const char *self;        /* the node that invites */
    const char *server_kind; /* mariadb, mysql */
    bool accounts_per_node;
    unsigned data_max;
    unsigned count;
    const struct group_member *members;
};

/* false: `error` says why not, and what to do. true: the code is that host's from now on. `from` is its
 * address as the connection has it, host:port. */
bool admission_judge(struct admission *admission, const struct admission_cluster *cluster,
                     const Mha__JoinRequest *asked, const char *from, uint64_t now_us,
                     char error[ADMISSION_TEXT_BYTES]);
/* The code is forgotten then. */
uint64_t admission_end_us(const struct admission *admission);

#endif
