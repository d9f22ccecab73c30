#include "agent/join/admission.h"

#include <stdio.h>
#include <string.h>

#include "agent/cluster/level.h"
#include "agent/join/site.h"
#include "common/base/config.h"
#include "common/group/membership.h"
#include "common/net/invitation.h"

#define ANOTHER_CODE "create another one on %s: mhactl invite%s"

static bool is_alive(const struct group_member *member)
{
    return member->self || member->connected || member->calls;
}

static const struct group_member *find_id(const struct admission_cluster *cluster, uint64_t id)
{
    for (unsigned i = 0; i < cluster->count && id; i++)
        if (cluster->members[i].id == id)
            return &cluster->members[i];
    return NULL;
}

static const struct group_member *find_name(const struct admission_cluster *cluster, const char *name)
{
    for (unsigned i = 0; i < cluster->count; i++)
        if (strcmp(cluster->members[i].name, name) == 0)
            return &cluster->members[i];
    return NULL;
}

static bool has_older_host(const struct admission_cluster *cluster)
{
    for (unsigned i = 0; i < cluster->count; i++)
        if (!cluster->members[i].arbiter && cluster->members[i].takes_no_arbiter_key)
            return true;
    return false;
}

bool admission_gives_full_key(const struct admission *admission, const struct admission_cluster *cluster,
                              const Mha__JoinRequest *asked)
{
    return !admission->arbiter || has_older_host(cluster) ||
           (admission->full_key && !asked->knows_arbiter_key);
}

static const char *name_host(const struct admission_cluster *cluster)
{
    return cluster->queue_only ? "queue host" : "database host";
}

/* Is the code good for who comes with it? */
static bool judge_code(const struct admission *admission, const struct admission_cluster *cluster,
                       const Mha__JoinRequest *asked, const char *host, uint64_t now_us, char *error)
{
    const struct group_member *named = find_id(cluster, admission->replaces_id);
    char options[GROUP_NAME_BYTES + 32];

    snprintf(options, sizeof options, "%s%s%s", admission->arbiter ? " --arbiter" : "",
             named ? " --replace " : "", named ? named->name : "");
    error[0] = '\0';
    if (admission->host[0] && strcmp(admission->host, host) != 0)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "this code has been used by %s (%s), and each host needs one of its own; " ANOTHER_CODE,
                 admission->name, admission->host, cluster->self, options);
    else if (asked->step != MHA__JOIN_STEP__JOIN_STEP_ENTER &&
             asked->step != MHA__JOIN_STEP__JOIN_STEP_TAKE_OVER &&
             now_us >= admission->begun_us + ADMISSION_VALID_US)
        snprintf(error, ADMISSION_TEXT_BYTES, INVITATION_EXPIRED "; " ANOTHER_CODE, cluster->self, options);
    else if (admission->arbiter && !asked->arbiter)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "this code is for an arbiter: add --arbiter, or create one for a %s on %s: mhactl invite",
                 name_host(cluster), cluster->self);
    else if (!admission->arbiter && asked->arbiter)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "this code is for a %s; create one for an arbiter on %s: mhactl invite --arbiter",
                 name_host(cluster), cluster->self);
    else if (named && !asked->takes_over)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "mhactl %.20s cannot replace a member; install the version that %s runs",
                 asked->program_version, cluster->self);
    else if (!asked->knows_arbiter_key && !admission_gives_full_key(admission, cluster, asked))
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "mha4rdb %.20s is too old for an arbiter's key; install the version that %s runs. Or make "
                 "this host an admin of the cluster, with a code from: mhactl invite%s --full-key",
                 asked->program_version, cluster->self, options);
    return error[0] == '\0';
}

/* 0.2.0, the only version without takes_over, would never replicate at a newer feature level, and gives its
 * server no certificate. A lone database host reaches the newest level within seconds. */
static bool is_too_old(const struct admission_cluster *cluster, const Mha__JoinRequest *asked)
{
    unsigned data = 0;

    for (unsigned i = 0; i < cluster->count; i++)
        data += !cluster->members[i].arbiter;
    if ((cluster->galera && !asked->knows_galera) ||
        (cluster->queue_only && !asked->knows_arbiter_key) || /* both came with 0.4.0 */
        (cluster->verifies && !asked->arbiter && !asked->knows_ca) ||
        (cluster->arbiter_key && !asked->arbiter && !asked->knows_arbiter_key))
        return true;
    return !asked->arbiter && !asked->takes_over && (cluster->level > LEVEL_SETTINGS || data == 1);
}

/* Is it somebody who can be a member? */
static bool judge_host(const struct admission_cluster *cluster, const Mha__JoinRequest *asked, char *error)
{
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    if (asked->version != ADMISSION_VERSION)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "mhactl there (%.20s) uses version %u of the join protocol, and %s version %d; install the "
                 "same version on both",
                 asked->program_version, asked->version, cluster->self, ADMISSION_VERSION);
    else if (is_too_old(cluster, asked))
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "mha4rdb %.20s is too old for this cluster; install the version that %s runs",
                 asked->program_version, cluster->self);
    else if (cluster->new_vips && !asked->arbiter && !asked->knows_vips)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "mha4rdb %.20s there knows only one virtual IP, of IPv4, and this cluster has others; "
                 "install the version that %s runs",
                 asked->program_version, cluster->self);
    else if (strlen(asked->name) >= GROUP_NAME_BYTES || !group_name_valid(asked->name))
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "\"%.80s\" cannot be a node's name: use letters, digits, \"_\", \".\" and \"-\", %d at "
                 "most; give "
                 "one with --node",
                 asked->name, GROUP_NAME_BYTES - 1);
    else if (strlen(asked->address) >= GROUP_ADDRESS_BYTES ||
             !config_parse_address(asked->address, host, sizeof host, &port) || port == 0)
        snprintf(error, ADMISSION_TEXT_BYTES, "\"%.80s\" is not an address at which members can reach a host",
                 asked->address);
    else if (!asked->arbiter && cluster->queue_only != (strcmp(asked->server_kind, "none") == 0))
        snprintf(error, ADMISSION_TEXT_BYTES, "the cluster has %s --no-database",
                 cluster->queue_only ? "only the job queue; add" : "a database; leave out");
    else if (!asked->arbiter && strcmp(asked->server_kind, cluster->server_kind) != 0)
        snprintf(
            error, ADMISSION_TEXT_BYTES,
            "the cluster's servers are of kind \"%s\", and that host has %s%.20s%s; install the same server",
            cluster->server_kind, asked->server_kind[0] ? "\"" : "none", asked->server_kind,
            asked->server_kind[0] ? "\"" : "");
    return error[0] == '\0';
}

/* ---- its place ---- */

static bool goes_first(const struct group_member *predecessor, bool arbiter)
{
    return !is_alive(predecessor) || (predecessor->arbiter && arbiter);
}

struct admission_place admission_find_place(const struct admission *admission,
                                            const struct admission_cluster *cluster,
                                            const Mha__JoinRequest *asked)
{
    const struct group_member *namesake = find_name(cluster, asked->name);
    struct admission_place place = {.predecessor = find_id(cluster, admission->replaces_id)};

    if (namesake && namesake->arbiter == asked->arbiter && !namesake->self) {
        if (strcmp(namesake->address, asked->address) == 0)
            place.itself = namesake;
        /* A database host that is only cut off could acknowledge commits under its successor's name. */
        else if (!place.predecessor && !is_alive(namesake) && namesake->arbiter)
            place.predecessor = namesake;
    }
    if (place.predecessor == place.itself)
        place.predecessor = NULL;
    place.predecessor_first =
        place.predecessor && !place.itself && goes_first(place.predecessor, asked->arbiter);
    return place;
}

bool admission_may_displace(const struct admission_cluster *cluster, const struct group_member *member,
                            char error[ADMISSION_TEXT_BYTES])
{
    if (member->id != cluster->primary)
        return true;
    if (is_alive(member))
        snprintf(error, ADMISSION_TEXT_BYTES, "%s is the primary; move it first: mhactl switchover",
                 member->name);
    else
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "%s was the last primary and no node has taken over, so it may hold the only copy of "
                 "acknowledged writes; bring it back, or see mhactl status. If it has lost only its mha4rdb "
                 "data_dir: mhactl member replace %s",
                 member->name, member->name);
    return false;
}

/* Is there room for one more, once `leaving` (NULL: nobody) has gone? */
static bool judge_room(const struct admission_cluster *cluster, const struct group_member *leaving,
                       bool arbiter, char *error)
{
    const struct group_member *other_arbiter = NULL;
    unsigned data = 0;

    for (unsigned i = 0; i < cluster->count; i++) {
        const struct group_member *member = &cluster->members[i];
        if (member != leaving && member->arbiter)
            other_arbiter = member;
        data += member != leaving && !member->arbiter;
    }
    if (arbiter && other_arbiter)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "it would be one arbiter too many; to replace %s, run on %s: mhactl invite --arbiter "
                 "--replace %s",
                 other_arbiter->name, cluster->self, other_arbiter->name);
    else if (!arbiter && data >= cluster->data_max)
        snprintf(error, ADMISSION_TEXT_BYTES, "it would be one %s too many: a cluster has at most %u",
                 name_host(cluster), cluster->data_max);
    else if (!arbiter && data >= 2 && !cluster->accounts_per_node)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "with a third database host each needs a replication account of its own, but all share one; "
                 "put %%n for the node's name in replication_user on all hosts first, see mha4rdb(7)");
    return error[0] == '\0';
}

static bool judge_clash(const struct admission_cluster *cluster, const struct group_member *leaving,
                        const Mha__JoinRequest *asked, char *error)
{
    for (unsigned i = 0; i < cluster->count && !error[0]; i++) {
        const struct group_member *member = &cluster->members[i];
        if (member == leaving)
            continue;
        bool dead_namesake = strcmp(member->name, asked->name) == 0 && !is_alive(member) && !asked->arbiter;
        if (dead_namesake && !admission_may_displace(cluster, member, error))
            return false;
        if (dead_namesake)
            snprintf(error, ADMISSION_TEXT_BYTES,
                     "the cluster has a node \"%s\" already, at %s; give the new one another name with "
                     "--node. If that host is off for good, run on %s: mhactl invite --replace %s",
                     member->name, member->address, cluster->self, member->name);
        else if (strcmp(member->name, asked->name) == 0)
            snprintf(
                error, ADMISSION_TEXT_BYTES,
                "the cluster has a node \"%s\" already, %sat %s; give the new one another name with --node",
                member->name, is_alive(member) ? "running " : "", member->address);
        else if (strcmp(member->address, asked->address) == 0)
            snprintf(error, ADMISSION_TEXT_BYTES,
                     "%s is the address of node \"%s\"; if that host is gone, run on %s: mhactl invite%s "
                     "--replace %s",
                     member->address, member->name, cluster->self, asked->arbiter ? " --arbiter" : "",
                     member->name);
    }
    return error[0] == '\0';
}

static bool judge_place(const struct admission *admission, const struct admission_cluster *cluster,
                        const struct admission_place *place, const Mha__JoinRequest *asked, char *error)
{
    const struct group_member *leaving = place->predecessor_first ? place->predecessor : NULL;

    if (place->predecessor && !admission_may_displace(cluster, place->predecessor, error))
        return false;
    if (!place->itself)
        return judge_clash(cluster, leaving, asked, error) &&
               judge_room(cluster, leaving, asked->arbiter, error);
    /* An interrupted replacement leaves an even number of voters, unless neither host has a vote. Otherwise the
     * line was run on the wrong host. */
    if (place->predecessor && cluster->count <= admission->members_before &&
        join_count_near(cluster) % 2 == 1 &&
        !(join_is_far(cluster, place->predecessor) && join_is_far(cluster, place->itself)))
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "%s is a member already, so it cannot replace %s; run this on the new host", asked->name,
                 place->predecessor->name);
    return error[0] == '\0';
}

bool admission_replace(struct admission *admission, const struct admission_cluster *cluster, const char *name,
                       char error[ADMISSION_TEXT_BYTES])
{
    const struct group_member *member = find_name(cluster, name);

    error[0] = '\0';
    if (!member)
        return text_refuse(
            error, ADMISSION_TEXT_BYTES,
            "no member is called \"%.80s\"; see mhactl member list. If it has been removed, leave out "
            "--replace",
            name);
    if (!admission_may_displace(cluster, member, error))
        return false;
    if (member->self)
        return text_refuse(error, ADMISSION_TEXT_BYTES,
                           "%s cannot invite its own replacement; run this on a %s that stays", name,
                           name_host(cluster));
    /* With an even number, or in a far site, the new host may be among the members already. */
    if (join_count_near(cluster) % 2 == 1 && !join_is_far(cluster, member) &&
        !judge_room(cluster, goes_first(member, admission->arbiter) ? member : NULL, admission->arbiter,
                    error))
        return false;
    admission->replaces_id = member->id;
    admission->members_before = cluster->count;
    snprintf(admission->replaces, sizeof admission->replaces, "%s", name);
    return true;
}

bool admission_judge(struct admission *admission, const struct admission_cluster *cluster,
                     const Mha__JoinRequest *asked, const char *from, uint64_t now_us,
                     char error[ADMISSION_TEXT_BYTES])
{
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;
    const struct admission_place place = admission_find_place(admission, cluster, asked);
    struct site site = admission->site;

    if (!config_parse_address(from, host, sizeof host, &port))
        snprintf(host, sizeof host, "%s", from);
    if (!judge_code(admission, cluster, asked, host, now_us, error) || !judge_host(cluster, asked, error) ||
        !judge_place(admission, cluster, &place, asked, error))
        return false;
    /* Afterwards it is in the host's file, and the predecessor may be gone. */
    if (asked->step == MHA__JOIN_STEP__JOIN_STEP_SETTINGS &&
        !join_choose_site(cluster, &place, asked, &site, error))
        return false;
    admission->site = site;
    if (place.predecessor)
        snprintf(admission->replaces, sizeof admission->replaces, "%s", place.predecessor->name);
    admission->asked_us = now_us;
    memcpy(admission->host, host, sizeof admission->host);
    snprintf(admission->name, sizeof admission->name, "%s", asked->name);
    return true;
}

uint64_t admission_end_us(const struct admission *admission)
{
    return (admission->asked_us ? admission->asked_us : admission->begun_us) + ADMISSION_REMEMBERED_US;
}
