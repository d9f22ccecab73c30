/* A large group's own snapshots. Packing and syncing one can take longer than an election, so a forked child
 * does both. The loop only gives the file its name, and raft sends it to other members from a mapping. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/group/internal.h"

#define WRITER "the process that writes it"

static bool write_in_child(void *context)
{
    struct raft_group *group = context;
    struct store_snapshot stored = {.last_index = group->applied_index, .last_term = group->applied_term};
    struct wire_bytes bytes;
    struct error err;

    if (snapshots_pack(group, &bytes, &err) == ERR_OK) {
        stored.data = bytes.data;
        stored.size = bytes.size;
        if (store_draft_write(group->store, &stored, &err) == ERR_OK)
            return true;
    }
    log_warning("cluster \"%s\": %s", group->cluster, err.text);
    return false;
}

static void unmap(const void *data, size_t size)
{
    munmap((char *)data - STORE_DRAFT_OFFSET, STORE_DRAFT_OFFSET + size);
}

static bool map(const struct draft *draft, struct raft_snapshot *out)
{
    struct stat facts;
    const char *file;

    if (fstat(draft->handle, &facts) != 0 ||
        (file = mmap(NULL, (size_t)facts.st_size, PROT_READ, MAP_SHARED, draft->handle, 0)) == MAP_FAILED)
        return false;
    *out = (struct raft_snapshot){.index = draft->index,
                                  .term = draft->term,
                                  .data = file + STORE_DRAFT_OFFSET,
                                  .size = (size_t)facts.st_size - STORE_DRAFT_OFFSET,
                                  .release = unmap};
    return true;
}

/* Raft has no output left, so its log and the store's end alike. */
static enum error_code commit(struct raft_group *group, struct error *err)
{
    const struct draft *draft = &group->draft;
    struct raft_entry *entries;
    unsigned count = 0;
    enum error_code code;

    while (raft_entry_at(group->raft, draft->index + 1 + count))
        count++;
    entries = calloc(count + 1, sizeof *entries);
    if (!entries)
        return error_set(err, ERR_NO_MEMORY, "no memory for a list of %u entries", count);
    for (unsigned i = 0; i < count; i++)
        entries[i] = *raft_entry_at(group->raft, draft->index + 1 + i);
    code = store_draft_commit(group->store, draft->index, draft->term, entries, count, err);
    free(entries);
    return code;
}

static enum error_code finish(struct raft_group *group, struct error *err)
{
    struct raft_snapshot snapshot;
    enum error_code code;

    if (!store_has_draft(group->store))
        return error_set(err, ERR_BUSY, "the log has restarted meanwhile");
    if (!map(&group->draft, &snapshot))
        return error_set(err, ERR_NO_MEMORY, "it cannot be mapped: %s", strerror(errno));
    code = commit(group, err) ?: snapshots_adopt(group, &snapshot, &group->draft.membership, err);
    if (code)
        unmap(snapshot.data, snapshot.size);
    return code;
}

static void on_ended(evutil_socket_t fd, short what, void *context)
{
    struct raft_group *group = context;
    struct error err;
    char how[64];
    bool well;
    enum error_code code;

    (void)fd;
    (void)what;
    engine_take_output(group); /* a snapshot from the leader in it discards the draft */
    if (!group->draft.ended || !child_reap(&group->draft.child, how, sizeof how, &well))
        return;
    loop_free_event(&group->draft.ended);
    child_leave(&group->draft.child);
    if (group->failed)
        return;
    code = well ? finish(group, &err) : error_set(&err, ERR_BUSY, WRITER " %s", how);
    store_draft_discard(group->store);
    if (code == ERR_BUSY || code == ERR_NO_MEMORY)
        snapshots_postpone(group, err.text);
    else if (code)
        engine_fail(group, err.text);
}

static enum error_code start(struct raft_group *group, struct error *err)
{
    struct draft *draft = &group->draft;
    enum error_code code =
        store_draft_begin(group->store, &draft->handle, err)
            ?: child_fork(&draft->child, WRITER, draft->handle, write_in_child, group, err);

    if (code)
        return code;
    draft->ended = event_new(group->base, draft->child.pidfd, EV_READ | EV_PERSIST, on_ended, group);
    if (draft->ended && event_add(draft->ended, NULL) == 0)
        return ERR_OK;
    loop_free_event(&draft->ended);
    child_discard(&draft->child);
    return error_set(err, ERR_NO_MEMORY, "no memory to watch " WRITER);
}

void draft_begin(struct raft_group *group)
{
    struct error err;

    group->draft = (struct draft){
        .index = group->applied_index, .term = group->applied_term, .membership = group->applied_membership};
    if (start(group, &err) == ERR_OK)
        return;
    store_draft_discard(group->store);
    snapshots_postpone(group, err.text);
}

void draft_discard(struct raft_group *group)
{
    if (!group->draft.ended)
        return;
    loop_free_event(&group->draft.ended);
    child_discard(&group->draft.child);
    store_draft_discard(group->store);
}
