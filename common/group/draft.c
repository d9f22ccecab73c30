/* A large group's snapshots, of which no copy is ever in memory. Writing one's own can take longer than an
 * election, so a forked child does it; the leader's is written as its chunks come. The loop only gives the file its
 * name, and reads it from a mapping. */
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/group/rights.h"
#include "common/store/codec.h"

#define WRITER "the process that writes it"
#define PART_BYTES (256 * 1024)
#define CHUNK_PAUSE_US MS_TO_US(10000) /* then the leader is taken to have given up */

/* ---- in the child ---- */

struct writer {
    ProtobufCBuffer buffer;
    const struct store *store;
    struct store_filling filling;
    EVP_MD_CTX *digest;
    enum error_code code;
    struct error err;
    size_t used;
    uint8_t part[PART_BYTES];
};

static void count_bytes(ProtobufCBuffer *buffer, size_t size, const uint8_t *data)
{
    (void)data;
    ((struct writer *)buffer)->filling.size += size;
}

static void hash_bytes(ProtobufCBuffer *buffer, size_t size, const uint8_t *data)
{
    struct writer *writer = (struct writer *)buffer;

    if (!writer->code && EVP_DigestUpdate(writer->digest, data, size) != 1)
        writer->code = error_set(&writer->err, ERR_INTERNAL, "the snapshot cannot be sealed");
}

static void append_bytes(ProtobufCBuffer *buffer, size_t size, const uint8_t *data)
{
    struct writer *writer = (struct writer *)buffer;

    while (size > 0 && !writer->code) {
        size_t taken = MIN(size, PART_BYTES - writer->used);

        memcpy(writer->part + writer->used, data, taken);
        writer->used += taken;
        data += taken;
        size -= taken;
        if (writer->used < PART_BYTES && writer->filling.done + writer->used < writer->filling.size)
            continue;
        writer->code =
            store_draft_write(writer->store, &writer->filling, writer->part, writer->used, &writer->err);
        writer->used = 0;
    }
}

/* All that follows the seal, to writer->buffer. */
static void pass_snapshot(struct raft_group *group, struct writer *writer, const struct wire_bytes *head,
                          size_t state_size)
{
    uint8_t prefix[CODEC_STATE_PREFIX_BYTES];

    writer->buffer.append(&writer->buffer, head->size, head->data);
    writer->buffer.append(&writer->buffer, codec_snapshot_state_prefix(state_size, prefix), prefix);
    group->callbacks.write_state(group->context, &writer->buffer);
}

static void write_sealed(struct raft_group *group, struct writer *writer, const struct wire_bytes *head)
{
    uint8_t prefix[CODEC_STATE_PREFIX_BYTES], digest[SHA256_DIGEST_LENGTH] = {0}, seal[GROUP_SEAL_BYTES];
    size_t state_size = writer->filling.size;

    writer->digest = EVP_MD_CTX_new();
    if (!writer->digest || EVP_DigestInit_ex(writer->digest, EVP_sha256(), NULL) != 1)
        writer->code = error_set(&writer->err, ERR_NO_MEMORY, "no memory to seal the snapshot");
    writer->buffer.append = hash_bytes;
    pass_snapshot(group, writer, head, state_size);
    if (!writer->code)
        EVP_DigestFinal_ex(writer->digest, digest, NULL);
    EVP_MD_CTX_free(writer->digest);
    seal_snapshot(rights_sealer(group), group->draft.index, group->draft.term, digest, seal);
    writer->filling.size += sizeof seal + head->size + codec_snapshot_state_prefix(state_size, prefix);
    writer->buffer.append = append_bytes;
    append_bytes(&writer->buffer, sizeof seal, seal);
    pass_snapshot(group, writer, head, state_size);
}

static bool write_in_child(void *context)
{
    static struct writer writer;
    struct raft_group *group = context;
    struct wire_snapshot head = {.last_index = group->draft.index,
                                 .last_term = group->draft.term,
                                 .membership = group->draft.membership};
    struct wire_bytes bytes;

    writer.store = group->store;
    writer.filling.room_bytes = group->callbacks.state_bytes(group->context) + STORE_SLACK_BYTES;
    writer.buffer.append = count_bytes;
    group->callbacks.write_state(group->context, &writer.buffer);
    writer.code = wire_pack_snapshot(&head, &bytes, &writer.err);
    if (!writer.code) {
        write_sealed(group, &writer, &bytes);
        free(bytes.data);
    }
    if (writer.code)
        log_warning("cluster \"%s\": %s", group->cluster, writer.err.text);
    return !writer.code && writer.filling.done == writer.filling.size;
}

/* ---- one's own ---- */

/* Raft has no output left, so its log and the store's end alike. */
static enum error_code commit_draft(struct raft_group *group, struct error *err)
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

static enum error_code finish_draft(struct raft_group *group, struct error *err)
{
    struct raft_snapshot snapshot = {.index = group->draft.index, .term = group->draft.term};
    enum error_code code;

    TRY(store_map_snapshot(group->store, true, &snapshot, err));
    code = commit_draft(group, err);
    if (code == ERR_OK)
        code = snapshots_adopt(group, &snapshot, &group->draft.membership, err);
    if (code != ERR_OK)
        snapshot.release(snapshot.data, snapshot.size);
    else
        room_give_back(group);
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
    engine_take_output(group);
    if (!child_reap(&group->draft.child, how, sizeof how, &well))
        return;
    loop_free_event(&group->draft.ended);
    child_leave(&group->draft.child);
    if (group->failed)
        return;
    code = well ? finish_draft(group, &err) : error_set(&err, ERR_BUSY, WRITER " %s", how);
    store_draft_discard(group->store);
    if (code == ERR_BUSY || code == ERR_NO_MEMORY)
        snapshots_postpone(group, err.text);
    else if (code != ERR_OK)
        engine_fail(group, err.text);
}

static enum error_code start_draft(struct raft_group *group, struct error *err)
{
    struct draft *draft = &group->draft;

    TRY(store_draft_begin(group->store, group->callbacks.state_bytes(group->context), &draft->handle, err));
    TRY(child_fork(&draft->child, WRITER, draft->handle, write_in_child, group, err));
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

    draft_discard(group);
    group->draft = (struct draft){.begun_us = clock_now_us(),
                                  .log_bytes = store_log_bytes(group->store),
                                  .index = group->applied_index,
                                  .term = group->applied_term,
                                  .membership = group->applied_membership};
    if (start_draft(group, &err) == ERR_OK)
        return;
    store_draft_discard(group->store);
    snapshots_postpone(group, err.text);
}

void draft_discard(struct raft_group *group)
{
    if (group->draft.ended) {
        loop_free_event(&group->draft.ended);
        child_discard(&group->draft.child);
    } else if (!group->draft.chunk_us) {
        return;
    }
    group->draft.chunk_us = 0;
    store_draft_discard(group->store);
}

bool draft_is_busy(const struct raft_group *group, uint64_t now_us)
{
    return group->draft.ended || (group->draft.chunk_us && now_us < group->draft.chunk_us + CHUNK_PAUSE_US);
}

/* ---- the leader's ---- */

bool draft_spool(void *context, const struct raft_message *chunk, struct raft_snapshot *whole)
{
    struct raft_group *group = context;
    struct draft *draft = &group->draft;
    enum error_code code = ERR_OK;
    struct error err;

    if (chunk->offset == 0) {
        draft_discard(group);
        draft->filling = (struct store_filling){.size = chunk->total_bytes};
        code = store_draft_begin(group->store, chunk->total_bytes, &draft->handle, &err);
    } else if (!draft->chunk_us) {
        return false;
    }
    draft->chunk_us = clock_now_us();
    if (code == ERR_OK)
        code = store_draft_write(group->store, &draft->filling, chunk->data, chunk->size, &err);
    if (code == ERR_OK && draft->filling.done == draft->filling.size)
        code = store_map_snapshot(group->store, true, whole, &err);
    if (code != ERR_OK)
        draft_discard(group);
    return engine_note_room(group, code ? ERR_BUSY : ERR_OK, &err) == ERR_OK;
}
