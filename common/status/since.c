#include "common/status/since.h"

#include "common/base/digest.h"
#include "common/status/status.h"

static void note_value(struct since_item *item, uint64_t what, uint64_t now_us)
{
    if (item->from_us && item->what == what)
        return;
    item->seen_before = item->from_us != 0;
    item->from_us = now_us;
    item->what = what;
}

static unsigned index_of_member(const struct since *since, uint64_t id)
{
    unsigned i = 0;

    while (i < since->count && since->ids[i] != id)
        i++;
    return i;
}

/* Those who left the cluster make room. */
static void forget_departed(struct since *since, const Mha__StatusReply *status)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < since->count; i++) {
        if (!status_find_node(status, since->ids[i]))
            continue;
        since->ids[kept] = since->ids[i];
        since->members[kept++] = since->members[i];
    }
    since->count = kept;
}

void since_note(struct since *since, const Mha__StatusReply *status, uint64_t now_us)
{
    note_value(&since->service, status_is_serving(status), now_us);
    forget_departed(since, status);
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        unsigned at = index_of_member(since, node->id);
        if (at == SINCE_MEMBERS_MAX || node->id == 0)
            continue;
        if (at == since->count) {
            since->ids[since->count++] = node->id;
            since->members[at] = (struct since_item){0};
        }
        note_value(&since->members[at], digest_text(digest_text(DIGEST_BEGIN, node->role), node->health),
                   now_us);
    }
}

const struct since_item *since_member(const struct since *since, uint64_t id)
{
    unsigned at = index_of_member(since, id);

    return at < since->count ? &since->members[at] : NULL;
}
