/* cluster.h - what the queue takes from the database cluster: its members, its key, and who is the primary. */
#ifndef MHA_JOBS_CLUSTER_H
#define MHA_JOBS_CLUSTER_H

#include "common/base/repeat.h"
#include "common/status/tries.h"
#include "common/status/watch.h"
#include "jobs/beanstalk/port.h"
#include "jobs/health.h"
#include "jobs/run/runner.h"
#include "jobs/settings.h"

/* try/trials.h keeps it. */
struct jobs_tried {
    struct try_record own, primarys; /* this host's port, and the primary's */
    enum port_refusal refusal;       /* of the last try of its own */
    char primary[GROUP_NAME_BYTES];
};

struct jobs_cluster {
    const struct jobs_settings *settings;
    struct raft_group *group;
    struct status_watch *watch; /* of this host's agent; NULL on an arbiter's host */
    char *hosts[GROUP_NODES_MAX];
    struct health health;
    struct jobs_tried tried;
    bool stopping;
    bool served; /* the database, by the last status */
    uint64_t next_us;
    struct repeat trouble;
};

/* Valid until the loop goes on. Until the agent has answered, the hosts are those of its configuration. */
void jobs_cluster_facts(struct jobs_cluster *cluster, struct runner_facts *out);
/* NULL: the agent does not know now who the members are. */
const Mha__StatusReply *jobs_cluster_status(const struct jobs_cluster *cluster);
/* By the agent's last word, or else by the configuration. */
bool jobs_cluster_is_arbiter(const struct jobs_cluster *cluster, const char *name);
/* Whether that is an address of a member's host, as far as the files and the members' own reports tell. */
bool jobs_cluster_has_address(const struct jobs_cluster *cluster, const struct ip_address *address);
/* The nodes to open the group with: who founds it, if it is new. Returns how many there are. */
unsigned jobs_cluster_founders(const struct jobs_cluster *cluster, const struct group_settings *settings,
                               struct group_node nodes[GROUP_NODES_MAX]);
/* Once a second, it reads the key files and tells the other members how this one is. On the leader it also makes the next change that brings the queue's
 * members into line with the cluster's, or hands the leadership to a host that can. */
void jobs_cluster_follow(struct jobs_cluster *cluster, const struct raft_status *raft);
/* After each status. While the primary changes, the queue leaves the disk and the processors to the database, for
 * a quarter of an election timeout at most. */
void jobs_cluster_give_way(struct jobs_cluster *cluster);
/* To the voter with the longest log. false: none is within reach. */
bool jobs_cluster_hand_over(const struct jobs_cluster *cluster, const struct raft_status *raft);

#endif
