/* backup.h - the state of a cluster's backups, judged from what its hosts report. mhactl status and check,
 * the page and the metrics all show this one verdict, and backup_promise.h says what it costs. Pure. */
#ifndef MHA_STATUS_BACKUP_H
#define MHA_STATUS_BACKUP_H

#include "common/status/finding.h"
#include "common/status/status.h"

/* Silence and archiving errors count after this long, so that a restart or a failover raises no alarm. */
#define BACKUP_GRACE_S 15
#define BACKUP_LINE_BYTES 256
#define BACKUP_VERIFY_NOW "mhactl backup verify"

struct backup_moment {
    uint64_t at_us; /* since 1970; 0: never, or not known */
    uint64_t age_s; /* by the clock of a database host */
};

/* Points into the status. */
struct backup_summary {
    const Mha__NodeStatus *reference; /* the host whose settings count: the primary, if it has reported */
    uint32_t line;                    /* 0: not known */
    const char *position;
    struct backup_moment archived, copied, verified;
    bool restored;             /* by that verification; otherwise it only read */
    const char *why_only_read; /* "": it restored, or that is not known */
};

/* false: no host makes backups. */
bool backup_summarise(const Mha__StatusReply *status, struct backup_summary *out);
/* Adds them to `out`, also those of the second repository. A node has at most one of each name; one without a node is the cluster's. */
void backup_find_faults(const Mha__StatusReply *status, struct findings *out);

/* Exchanges the nodes' two reports, so that `backup` is about the second repository. It can be repeated. */
void backup_turn_to_second(const Mha__StatusReply *status);

#define BACKUP_NODES_MAX 32
/* The same on a shallow copy, which leaves `status` as it is. */
struct backup_second_view {
    Mha__StatusReply status;
    Mha__NodeStatus nodes[BACKUP_NODES_MAX], *pointers[BACKUP_NODES_MAX];
};
const Mha__StatusReply *backup_view_second(const Mha__StatusReply *status, struct backup_second_view *out);

/* The command that switches on a further host's backups, with the files of the host `from`. */
void backup_suggest_init(const char *repository, const char *from, bool second, char remedy[REMEDY_BYTES]);

/* "restored" or "read": how far a verification went. These names are released. */
const char *backup_outcome(bool restored);
/* "log 3 s ago, full copy 5 h ago, restored 2 days ago", or "..., only read 2 days ago" */
void backup_describe_ages(const struct backup_summary *summary, char text[BACKUP_LINE_BYTES]);
/* "copying: 1.2 GB of 3.4 GB (35 %), 4 min left". false: nothing is known to run there. */
bool backup_describe_task(const Mha__NodeStatus *node, char text[BACKUP_LINE_BYTES]);

#endif
