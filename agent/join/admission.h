/* admission.h - which host may join with a code, and as what. Pure: the caller brings the time and the
 * members.
 *
 * A code is for one host, the first that proves to know it, and for ADMISSION_VALID_US. Within that time this
 * host may ask for the settings again and again, since what follows on it may fail at first. It may ask for
 * admission, which reveals nothing, for as long as the code is remembered; for that long any other host that
 * presents it learns what became of it.
 *
 * The host may have a predecessor, whose place it takes: the member that the code names, or else a dead
 * arbiter of its own name. A dead predecessor is removed first, because a fourth voter beside a dead one would
 * make the majority depend on the new host. A live one is removed last, once the host is ready, unless both are
 * arbiters. Each step follows from the members as they are, so a join can be repeated at any point. */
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
    bool arbiter;  /* else a database host */
    bool full_key; /* an arbiter that is too old for the arbiter's key may have the cluster's */
    uint64_t begun_us;
    char host[GROUP_ADDRESS_BYTES];  /* its address, without the port; "": nobody has come yet */
    char name[GROUP_NAME_BYTES];     /* as it calls itself */
    uint64_t asked_us;               /* its last question */
    uint64_t replaces_id;            /* the member that the code names; 0: none */
    char replaces[GROUP_NAME_BYTES]; /* the predecessor; "": none */
    unsigned members_before;         /* when the code was made */
    struct site site;                /* the host's, once it has asked for the settings */
};

/* What there is already. */
struct admission_cluster {
    const char *self;        /* the node that invites */
    const char *server_kind; /* mariadb, mysql */
    bool galera, queue_only;
    bool new_vips; /* several virtual IPs, or one of IPv6 */
    bool verifies; /* it has replication_ca_file */
    bool accounts_per_node;
    bool arbiter_key; /* an arbiter connects with no more than its own */
    unsigned data_max;
    unsigned level;   /* the feature level in force */
    uint64_t primary; /* the present one, or the last; 0: none yet */
    unsigned count;
    const struct group_member *members; /* each with its last known site */
};

/* Makes the code one that replaces the member `name`. false: `error` says why it cannot be. */
bool admission_replace(struct admission *admission, const struct admission_cluster *cluster, const char *name,
                       char error[ADMISSION_TEXT_BYTES]);

/* A host's place among the members. The pointers are into the cluster's; NULL: none. */
struct admission_place {
    const struct group_member *itself;      /* it is a member already, unless it has lost its data_dir */
    const struct group_member *predecessor; /* still a member */
    bool predecessor_first;                 /* which is removed before the host is added */
};
struct admission_place admission_find_place(const struct admission *admission,
                                            const struct admission_cluster *cluster,
                                            const Mha__JoinRequest *asked);
/* false: it is the primary, or was the last one; `error` says what to do. */
bool admission_may_displace(const struct admission_cluster *cluster, const struct group_member *member,
                            char error[ADMISSION_TEXT_BYTES]);

/* false: `error` says why not, and what to do. true: the code is that host's from now on. `from` is its
 * address as the connection has it, host:port. */
bool admission_judge(struct admission *admission, const struct admission_cluster *cluster,
                     const Mha__JoinRequest *asked, const char *from, uint64_t now_us,
                     char error[ADMISSION_TEXT_BYTES]);
/* For a host that admission_judge has accepted. An arbiter gets the cluster's key only where an older program
 * needs that, and never on its own word alone. */
bool admission_gives_full_key(const struct admission *admission, const struct admission_cluster *cluster,
                              const Mha__JoinRequest *asked);
/* The code is forgotten then, unless its host asks again: a copy of the data may take hours. */
uint64_t admission_end_us(const struct admission *admission);

#endif
