/* health.h - whether this member serves, and what the others say of themselves. A member can be connected and yet
 * store nothing, and on an arbiter's host nobody can ask it. */
#ifndef MHA_JOBS_HEALTH_H
#define MHA_JOBS_HEALTH_H

#include "common/group/group.h"
#include "jobs/try/access.h"

#define HEALTH_TROUBLE_BYTES 400
#define HEALTH_ADDRESSES_MAX 32

struct health_report {
    uint64_t id, heard_us;
    bool knows_cluster, port_open;
    char trouble[HEALTH_TROUBLE_BYTES];
    struct access access;
    struct ip_address addresses[HEALTH_ADDRESSES_MAX]; /* of its host */
    unsigned address_count;
};

/* Others set `group`, `own.port_open` and `own.access`, and only read the rest. */
struct health {
    struct raft_group *group;
    uint64_t election_us;
    uint64_t started_us, served_us;
    uint64_t recovery_ms;          /* from the start until it first served; 0: it has not */
    char leader[GROUP_NAME_BYTES]; /* "": it does not serve */
    struct health_report own, others[GROUP_TOLD_MAX];
};

void health_begin(struct health *health, uint64_t election_us);
/* In each turn. */
void health_note_leader(struct health *health, const char *leader);
/* For a person. "": it serves, or may at any moment. */
const char *health_why_stopped(const struct health *health);

/* Every second. `knows_cluster`: this host's agent knows who the cluster's members are. */
void health_tell(struct health *health, bool knows_cluster);
/* What is not for member_receive. true: it is from a member that sends no gauges. */
bool health_take(struct health *health, uint64_t from, const void *data, size_t size);
/* The same from an arbiter, which is believed only about its trouble. Its address is the one that it calls from. */
void health_take_arbiters(struct health *health, uint64_t from, const void *data, size_t size);
/* Words that can follow the member's name; "": none, or it has said nothing lately. */
const char *health_trouble_of(const struct health *health, const struct group_member *member);
/* The address in host:port. false: it has a name. */
bool health_parse_endpoint(const char *endpoint, struct ip_address *out);
/* Whether that address is a member's host's, by its last report, however long ago. */
bool health_knows_address(const struct health *health, const struct ip_address *address);
/* Zeroed if it has said nothing lately. */
const struct health_report *health_report_of(const struct health *health, const struct group_member *member);
const struct health_report *health_report_named(const struct health *health, const char *name); /* likewise */

#endif
