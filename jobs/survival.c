#include "jobs/survival.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/note.h"
#include "common/base/text.h"
#include "common/group/generation.h"
#include "common/group/unapplied.h"
#include "common/status/status.h"

#define OUTLIVED_FILE "outlived"
#define LEADERLESS_ELECTIONS 3 /* after a restart, too, a queue with a majority has elected by then */

struct packed_queue {
    ProtobufCBuffer buffer;
    struct text bytes;
};

struct whole_log {
    struct queue *queue;
    enum error_code code;
    struct error *err;
};

static void append_bytes(ProtobufCBuffer *buffer, size_t size, const uint8_t *data)
{
    text_add_bytes(&((struct packed_queue *)buffer)->bytes, (const char *)data, size);
}

static enum error_code pack_queue(const struct queue *queue, struct packed_queue *out, struct error *err)
{
    text_clear(&out->bytes);
    queue_write(queue, &out->buffer);
    return out->bytes.failed ? error_set(err, ERR_NO_MEMORY, "no memory for a copy of the queue") : ERR_OK;
}

static void ignore_reply(void *context, const struct reply *reply)
{
    (void)context;
    (void)reply;
}

static void apply_to_copy(void *context, const void *data, size_t size)
{
    struct whole_log *log = context;

    if (log->code == ERR_OK)
        log->code = queue_apply(log->queue, data, size, log->err);
}

/* On a copy, as no client may hear of these entries before they are committed. */
static enum error_code pack_whole_log(const struct raft_group *group, const struct queue *queue,
                                      struct packed_queue *out, struct error *err)
{
    struct whole_log log = {.err = err};

    TRY(pack_queue(queue, out, err));
    TRY(queue_unpack(out->bytes.data, out->bytes.size, ignore_reply, NULL, &log.queue, err));
    group_visit_unapplied(group, apply_to_copy, &log);
    if (log.code == ERR_OK)
        log.code = pack_queue(log.queue, out, err);
    queue_free(log.queue);
    return log.code;
}

static void found_generation(struct raft_group *group, const struct queue *queue,
                             const Mha__StatusReply *status)
{
    struct packed_queue packed = {.buffer.append = append_bytes};
    struct group_founding founding = {.at_s =
                                          status->generation_s}; /* so the same side wins in both groups */
    struct group_member member;
    struct error err;
    enum error_code code = pack_whole_log(group, queue, &packed, &err);

    for (unsigned i = 0; i < group_member_count(group) && founding.voter_count < RAFT_MEMBERS_MAX; i++) {
        const Mha__NodeStatus *node;

        group_member_at(group, i, &member);
        node = status_find_name(status, member.name);
        if (node && node->voter && member.connected)
            founding.voters[founding.voter_count++] = node->name;
    }
    founding.state = packed.bytes.data;
    founding.state_size = packed.bytes.size;
    if (code == ERR_OK)
        code = group_found_generation(group, &founding, &err);
    if (code != ERR_OK)
        log_error("the queue cannot follow the site's takeover: %s", err.text);
    text_free(&packed.bytes);
}

void survival_step(struct survival *survival, const struct jobs_cluster *cluster, const struct queue *queue,
                   const struct raft_status *raft)
{
    const Mha__StatusReply *status = jobs_cluster_status(cluster);
    const Mha__NodeStatus *primary = status ? status_primary(status) : NULL;
    char path[GROUP_PATH_BYTES + sizeof "/" OUTLIVED_FILE], text[16];
    uint64_t now_us = clock_now_us(), since_us = survival->leaderless_us;

    survival->leaderless_us = 0;
    if (!status || status->generation_s <= survival->outlived || !group_formed(cluster->group))
        return;
    snprintf(path, sizeof path, "%s/" OUTLIVED_FILE, cluster->settings->data_dir);
    note_read(path, text, sizeof text);
    survival->outlived = (unsigned)strtoul(text, NULL, 10);
    if (survival->outlived < group_generation_s(cluster->group))
        survival->outlived = group_generation_s(cluster->group);
    if (status->generation_s <= survival->outlived)
        return;
    if (raft->leader) {
        survival->outlived = status->generation_s;
        if (!note_write_public(path, SPRINTF("%u\n", survival->outlived)))
            log_warning("%s cannot be written", path);
    } else if (primary && primary->self) {
        survival->leaderless_us = since_us ? since_us : now_us;
        if (now_us - survival->leaderless_us < LEADERLESS_ELECTIONS * cluster->settings->group.election_us)
            return;
        survival->leaderless_us = 0;
        found_generation(cluster->group, queue, status);
    }
}
