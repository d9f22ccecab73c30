#include "common/group/unapplied.h"

#include "common/group/internal.h"

void group_visit_unapplied(const struct raft_group *group,
                           void (*visit)(void *context, const void *data, size_t size), void *context)
{
    const struct raft_entry *entry;

    for (uint64_t index = group->applied_index + 1;
         group->raft && (entry = raft_entry_at(group->raft, index)); index++)
        if (entry->kind == RAFT_ENTRY_COMMAND)
            visit(context, entry->data, entry->size);
}
