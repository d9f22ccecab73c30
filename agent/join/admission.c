#include "agent/join/admission.h"

#include <stdio.h>
#include <string.h>

#include "common/base/config.h"
#include "common/group/membership.h"

#define ANOTHER_CODE "create another one on %s: mhactl invite%s"

static const char *option(const struct admission *admission)
{
    return admission->arbiter ? " --arbiter" : "";
}

/* Is the code good for who comes with it? */
static bool judge_code(const struct admission *admission, const struct admission_cluster *cluster,
                       const Mha__JoinRequest *asked, const char *host, uint64_t now_us, char *error)
{
    error[0] = '\0';
    if (admission->host[0] && strcmp(admission->host, host) != 0)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "this code has been used by %s (%s), and each host needs one of its own; " ANOTHER_CODE,
                 admission->name, admission->host, cluster->self, option(admission));
    else if (asked->step != MHA__JOIN_STEP__JOIN_STEP_ENTER &&
             now_us >= admission->begun_us + ADMISSION_VALID_US)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "this code was valid for 15 minutes and has expired; " ANOTHER_CODE, cluster->self,
                 option(admission));
    else if (admission->arbiter && !asked->arbiter)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "this code is for an arbiter: add --arbiter, or create one for a database host on %s: "
                 "mhactl invite",
                 cluster->self);
    else if (!admission->arbiter && asked->arbiter)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "this code is for a database host; create one for an arbiter on %s: mhactl invite --arbiter",
                 cluster->self);
    return error[0] == '\0';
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
    else if (!asked->arbiter && strcmp(asked->server_kind, cluster->server_kind) != 0)
        snprintf(
            error, ADMISSION_TEXT_BYTES,
            "the cluster's servers are of kind \"%s\", and that host has %s%.20s%s; install the same server",
            cluster->server_kind, asked->server_kind[0] ? "\"" : "none", asked->server_kind,
            asked->server_kind[0] ? "\"" : "");
    return error[0] == '\0';
}

/* Is there a place for it? One of its name and address is there again, maybe without its disk. */
static bool judge_place(const struct admission_cluster *cluster, const Mha__JoinRequest *asked, char *error)
{
    unsigned data = 0, arbiters = 0;

    for (unsigned i = 0; i < cluster->count; i++) {
        const struct group_member *member = &cluster->members[i];
        bool same_name = strcmp(member->name, asked->name) == 0;
        bool same_address = strcmp(member->address, asked->address) == 0;
        if (same_name && same_address && member->arbiter == asked->arbiter && !member->self)
            return true;
        if (same_name)
            snprintf(
                error, ADMISSION_TEXT_BYTES,
                "the cluster has a node \"%s\" already, at %s; give the new one another name with --node",
                member->name, member->address);
        else if (same_address)
            snprintf(error, ADMISSION_TEXT_BYTES,
                     "%s is the address of node \"%s\"; add --node %s if this is that node", member->address,
                     member->name, member->name);
        if (error[0])
            return false;
        data += !member->arbiter;
        arbiters += member->arbiter;
    }
    if (asked->arbiter ? arbiters >= 1 : data >= cluster->data_max)
        snprintf(error, ADMISSION_TEXT_BYTES, "it would be one %s too many: a cluster has at most %u",
                 asked->arbiter ? "arbiter" : "database host", asked->arbiter ? 1 : cluster->data_max);
    else if (!asked->arbiter && data >= 2 && !cluster->accounts_per_node)
        snprintf(error, ADMISSION_TEXT_BYTES,
                 "with a third database host each needs a replication account of its own, but all share one; "
                 "put %%n for the node's name in replication_user on all hosts first, see mha4rdb(7)");
    return error[0] == '\0';
}

bool admission_judge(struct admission *admission, const struct admission_cluster *cluster,
                     const Mha__JoinRequest *asked, const char *from, uint64_t now_us,
                     char error[ADMISSION_TEXT_BYTES])
{
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    if (!config_parse_address(from, host, sizeof host, &port))
        snprintf(host, sizeof host, "%s", from);
    if (!judge_code(admission, cluster, asked, host, now_us, error) || !judge_host(cluster, asked, error) ||
        !judge_place(cluster, asked, error))
        return false;
    memcpy(admission->host, host, sizeof admission->host);
    snprintf(admission->name, sizeof admission->name, "%s", asked->name);
    return true;
}

uint64_t admission_end_us(const struct admission *admission)
{
    return admission->begun_us + ADMISSION_REMEMBERED_US;
}
