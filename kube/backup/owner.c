#include "kube/backup/owner.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "common/base/digest.h"
#include "common/status/backup.h"

#define NAMESPACE_DIGITS 8
#define HOME_DIGITS 16

static struct identity identity_of(const struct owner_facts *facts, uint64_t member)
{
    struct identity out;

    snprintf(out.text, sizeof out.text, "%08" PRIx32 "%08" PRIx32 "%016" PRIx64,
             (uint32_t)digest_text(DIGEST_BEGIN, facts->namespace),
             (uint32_t)digest_text(DIGEST_BEGIN, facts->authority), member);
    return out;
}

/* Volumes that were cloned into another namespace have our members' ids too. A renewed CA changes nothing. */
static bool record_is_current(const struct owner_facts *facts)
{
    return facts->record.member == status_view_self(&facts->view)->id &&
           strncmp(facts->record.identity.text, identity_of(facts, 0).text, NAMESPACE_DIGITS) == 0;
}

struct identity owner_identity(const struct owner_facts *facts)
{
    uint64_t lowest = UINT64_MAX; /* so that two primaries in quick succession make the same claim */

    for (size_t i = 0; i < facts->view.status->n_nodes; i++)
        lowest = MIN(lowest, facts->view.status->nodes[i]->id);
    return record_is_current(facts) ? facts->record.identity : identity_of(facts, lowest);
}

static bool is_ours(const struct owner_facts *facts)
{
    for (size_t i = 0; i < facts->view.status->n_nodes; i++) {
        const Mha__NodeStatus *node = facts->view.status->nodes[i];

        if (strcmp(facts->owner.text, identity_of(facts, node->id).text) == 0 ||
            (node->backup && strcmp(facts->owner.text, node->backup->identity) == 0))
            return true;
    }
    return record_is_current(facts) && strcmp(facts->owner.text, facts->record.identity.text) == 0;
}

/* Our data comes from it, and it is gone: a namespace has only one cluster of each name. */
static bool is_predecessor(const struct owner_facts *facts)
{
    return strcmp(facts->owner.text, facts->record.identity.text) == 0 &&
           strncmp(facts->owner.text, identity_of(facts, 0).text, HOME_DIGITS) == 0;
}

static bool works_elsewhere(const struct owner_facts *facts)
{
    for (size_t i = 0; i < facts->view.status->n_nodes; i++) {
        const Mha__NodeStatus *node = facts->view.status->nodes[i];

        if (!node->self && node->reachable && node->backup && node->backup->silent_s < BACKUP_GRACE_S &&
            !node->backup->archive_error[0] && strcmp(node->backup->repository, facts->repository) == 0)
            return true;
    }
    return false;
}

enum owner_step owner_decide(const struct owner_facts *facts)
{
    bool owned = facts->owner.text[0];

    if (owned && is_ours(facts))
        return OWNER_USE;
    if (works_elsewhere(facts))
        return OWNER_UNSHARED;
    if (status_view_not_primary(&facts->view))
        return OWNER_WAIT;
    return !owned || is_predecessor(facts) ? OWNER_CLAIM : OWNER_FOREIGN;
}
