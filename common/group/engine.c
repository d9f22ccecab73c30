/* The order of raft.h, kept. All inputs of a loop turn have one output, taken at its end: what needs no write
 * leaves; the write is appended; one sync, in the next turn, covers it and what that turn has brought; then
 * what waited for it leaves, raft is notified, and committed entries are applied. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/timer.h"
#include "common/group/rights.h"

#define RESERVE_REST_TIMES 9 /* failed tries take a tenth of the time at most */
#define FULL_LOG_INTERVAL_US MS_TO_US(60000)
#define GATHER_TURNS_MAX 32 /* of a large group, before it syncs */
/* An output is taken before it has more to write than this: its batch fits into a segment of the log whatever
 * else is there, and a peer is not kept waiting for the end of a turn that brings very much. */
#define DUE_BYTES_MAX (128 * 1024)
#define DUE_ENTRIES_MAX 1024

void engine_note_change(struct raft_group *group)
{
    group->changed = true;
    event_active(group->flush, EV_TIMEOUT, 0);
}

void engine_fail(struct raft_group *group, const char *why)
{
    if (group->failed)
        return;
    group->failed = true;
    snprintf(group->why_failed, sizeof group->why_failed, "%s", why);
    event_active(group->flush, EV_TIMEOUT, 0);
}

void engine_not_applied(struct raft_group *group, enum error_code code, const char *why)
{
    if (code != ERR_NEWER) {
        engine_fail(group, why);
        return;
    }
    snprintf(group->cannot_apply, sizeof group->cannot_apply, "%s", why);
    log_error("cluster \"%s\": this member only votes and stores the log: %s", group->cluster, why);
    engine_note_change(group);
}

/* After so long leases may have ended, and elections begun, while nothing but this machine was at fault. */
static void note_delay(struct raft_group *group, struct repeat *said, uint64_t *count, uint64_t delay_us,
                       const char *what)
{
    if (delay_us < group->election_us / 2)
        return;
    ++*count;
    if (!repeat_is_due(said, clock_now_us(), what))
        return;
    log_warning("cluster \"%s\": %s %llu ms; the election timeout is %llu ms", group->cluster, what,
                (unsigned long long)(delay_us / 1000), (unsigned long long)(group->election_us / 1000));
}

/* ---- messages ---- */

static void hold_message(struct raft_group *group, uint64_t after_write, uint64_t to,
                         struct wire_bytes *bytes)
{
    struct held_message *held = malloc(sizeof *held);

    if (!held) {
        free(bytes->data);
        return; /* a lost message: raft sends again */
    }
    *held = (struct held_message){.after_write = after_write, .to = to, .bytes = *bytes};
    STAILQ_INSERT_TAIL(&group->held, held, entry);
}

static void send_or_hold(struct raft_group *group, const struct raft_send *send)
{
    struct raft_message message = send->message;
    unsigned packed = 0;

    /* An APPEND above the frame's size goes as several. */
    do {
        struct wire_bytes bytes;
        struct error err;

        if (wire_pack_raft(&message, &bytes, &packed, &err) != ERR_OK) {
            log_warning("cluster \"%s\": a message to a member was not sent: %s", group->cluster, err.text);
            return;
        }
        if (send->after_write > group->durable_write) {
            hold_message(group, send->after_write, message.to, &bytes);
        } else {
            peers_send(group, message.to, &bytes);
            free(bytes.data);
        }
        if (packed > 0 && packed < message.entry_count) {
            message.log_index = message.entries[packed - 1].index;
            message.log_term = message.entries[packed - 1].term;
            message.entries += packed;
        }
        message.entry_count -= packed;
    } while (packed > 0 && message.entry_count > 0);
}

static void send_message(struct raft_group *group, struct raft_send send)
{
    const struct peer *peer = peers_by_id(group, send.message.to);
    void *sealed = NULL;

    if (send.message.entry_count > 0 && group->on_database_host && peer && peer->has_arbiter_key &&
        !(sealed = seal_entries(rights_sealer(group), &send.message)))
        return; /* a lost message: raft sends again */
    send_or_hold(group, &send);
    free(sealed);
}

static void release_held(struct raft_group *group)
{
    struct held_message *held;

    while ((held = STAILQ_FIRST(&group->held)) && held->after_write <= group->durable_write) {
        STAILQ_REMOVE_HEAD(&group->held, entry);
        peers_send(group, held->to, &held->bytes);
        free(held->bytes.data);
        free(held);
    }
}

/* ---- writes ---- */

static bool remember_write(struct raft_group *group, const struct raft_output *output)
{
    const struct raft_entry *last = output->entry_count ? &output->entries[output->entry_count - 1] : NULL;

    if (group->write_count == group->write_room) {
        unsigned room = group->write_room ? group->write_room * 2 : 8;
        struct pending_write *writes = realloc(group->writes, room * sizeof *writes);
        if (!writes)
            return false;
        group->writes = writes;
        group->write_room = room;
    }
    group->writes[group->write_count++] =
        (struct pending_write){output->write, last ? last->index : 0, last ? last->term : 0};
    return true;
}

static enum error_code write_output(struct raft_group *group, const struct raft_output *output,
                                    struct error *err)
{
    if (output->has_snapshot)
        TRY(snapshots_save(group, &output->snapshot, err));
    return store_append(group->store, output->has_hard_state ? &output->hard_state : NULL, output->entries,
                        output->entry_count, err);
}

/* Entries that bring a membership, take one away, or a snapshot that has one. */
static bool touches_membership(const struct raft_group *group, const struct raft_output *output)
{
    if (output->has_snapshot ||
        (output->entry_count > 0 && output->entries[0].index <= group->membership_index))
        return true;
    for (unsigned i = 0; i < output->entry_count; i++)
        if (output->entries[i].kind == RAFT_ENTRY_MEMBERSHIP)
            return true;
    return false;
}

/* true: there was something to carry out. */
static bool carry_out_output(struct raft_group *group)
{
    const struct raft_output *output = raft_trace_take(&group->tracer, group->raft);
    bool news = output->message_count > 0 || output->has_write || output->read_count > 0 ||
                output->commit_index != group->commit_index;
    struct error err;

    for (unsigned i = 0; i < output->message_count; i++)
        send_message(group, output->messages[i]);
    group->commit_index = output->commit_index;
    for (unsigned i = 0; i < output->read_count; i++) /* no more than are open */
        group->reads[group->read_count++] = output->reads[i];
    if (!output->has_write)
        return news;
    group->membership_dirty = group->membership_dirty || touches_membership(group, output);
    if (write_output(group, output, &err) != ERR_OK)
        engine_fail(group, err.text);
    else if (!remember_write(group, output))
        engine_fail(group, "no memory to keep track of a write");
    return news;
}

void engine_step_for_owner(struct raft_group *group)
{
    group->output_due = true;
    group->inputs++;
    event_active(group->flush, EV_TIMEOUT, 0); /* without any output, too: the deadline may be another */
}

void engine_step(struct raft_group *group)
{
    group->output_notifies = true;
    engine_step_for_owner(group);
}

void engine_take_output(struct raft_group *group)
{
    if (!group->output_due || group->failed)
        return;
    group->output_due = false;
    group->due_entries = 0;
    group->due_bytes = 0;
    if (carry_out_output(group) || group->output_notifies)
        group->changed = true; /* the flush is under way, or comes in this turn */
    group->output_notifies = false;
    members_follow(group);
}

/* One sync for all that was appended since the last one. */
static void sync_writes(struct raft_group *group)
{
    struct pending_write *writes = group->writes;
    unsigned count = group->write_count;
    uint64_t begun_us;
    struct error err;

    if (count == 0)
        return;
    begun_us = clock_now_us();
    if (store_sync(group->store, &err) != ERR_OK) {
        engine_fail(group, err.text);
        return;
    }
    note_delay(group, &group->sync_was_slow, &group->stalls.disk, clock_now_us() - begun_us,
               "the disk is busy or slow: syncing the log took");
    group->durable_write = writes[count - 1].write;
    release_held(group);
    for (unsigned i = 0; i < count; i++)
        raft_trace_persisted(&group->tracer, group->raft, clock_now_us(), writes[i].write, writes[i].index,
                             writes[i].term);
    group->write_count = 0;
    group->output_due = group->output_notifies = true;
    engine_take_output(group);
}

/* The owner may command raft from in there, and with that the entry's data could go. */
static bool apply_command(struct raft_group *group, const struct raft_entry *entry)
{
    struct raft_entry applied = *entry;
    size_t seal = group->on_database_host ? 0 : seal_size(entry->data, entry->size);
    void *copy = malloc(applied.size ? applied.size : 1);
    struct error err;
    enum error_code failed;

    if (!copy) {
        engine_fail(group, "no memory to apply an entry");
        return false;
    }
    applied.size -= seal;
    if (applied.size)
        memcpy(copy, (const uint8_t *)applied.data + seal, applied.size);
    failed = group->callbacks.apply(group->context, applied.index, applied.term, copy, applied.size, &err);
    free(copy);
    if (failed != ERR_OK)
        engine_not_applied(group, failed, err.text);
    return failed == ERR_OK;
}

static void apply_committed(struct raft_group *group)
{
    uint64_t term_before;
    struct error err;

    snapshots_restore(group);
    while (group->applied_index < group->commit_index && !group->failed && !group->cannot_apply[0]) {
        const struct raft_entry *entry = raft_entry_at(group->raft, group->applied_index + 1);

        if (!entry) {
            engine_fail(group,
                        "a committed entry is not in the log: this is a bug, please report it with the log");
            return;
        }
        term_before = group->applied_term;
        group->applied_index++;
        group->applied_term = entry->term;
        group->applied_us = clock_now_us();
        if (entry->kind == RAFT_ENTRY_MEMBERSHIP &&
            (wire_unpack_membership(entry->data, entry->size, &group->applied_membership, &err) != ERR_OK ||
             members_learn(group, &err) != ERR_OK)) {
            engine_fail(group, err.text);
            return;
        }
        if (entry->kind == RAFT_ENTRY_COMMAND && group->callbacks.apply && !apply_command(group, entry)) {
            group->applied_index--; /* what a snapshot of its own may cover */
            group->applied_term = term_before;
            return;
        }
    }
}

static void answer_reads(struct raft_group *group)
{
    struct raft_read reads[RAFT_READS_MAX];
    unsigned count = group->read_count;

    memcpy(reads, group->reads, count * sizeof reads[0]);
    group->read_count = 0;
    group->reads_open -= count;
    for (unsigned i = 0; i < count; i++) {
        bool applied = reads[i].index <= group->applied_index;
        assert(!reads[i].done || applied || group->cannot_apply[0]); /* all of this turn is applied */
        if (group->callbacks.read_done)
            group->callbacks.read_done(group->context, reads[i].read, reads[i].done && applied);
    }
}

static void flush_group(struct raft_group *group)
{
    if (group->raft && !group->failed) {
        /* Not when it is due: after a standstill the messages that wait come first, and set it again. */
        note_delay(group, &group->stood_still, &group->stalls.machine,
                   timer_late_us(group->timer, clock_now_us()),
                   "the machine was busy or paused: this program stalled for");
        sync_writes(group);
        apply_committed(group);
        if (!group->failed)
            answer_reads(group);
        if (!group->failed)
            snapshots_compact(group);
        if (!group->failed)
            members_tick(group, clock_now_us());
        if (!group->failed)
            change_step(group, clock_now_us());
        if (!group->failed)
            rotation_tick(group, clock_now_us());
        timer_set(group->timer, raft_deadline_us(group->raft));
        trace_flush(group->trace);
    }
    if (group->failed) {
        if (!group->fatal_told) {
            group->fatal_told = true;
            group->callbacks.fatal(group->context, group->why_failed);
        }
        return;
    }
    if (group->changed) {
        group->changed = false;
        if (group->callbacks.changed)
            group->callbacks.changed(group->context);
    }
    if (group->write_count > 0)
        event_active(group->flush, EV_TIMEOUT, 0);
}

/* What this turn has to tell the others leaves in the next, before this member waits for its disk: theirs are
 * at work meanwhile. */
static void on_flush(evutil_socket_t fd, short what, void *context)
{
    struct raft_group *group = context;

    (void)fd;
    (void)what;
    engine_take_output(group);
    if (group->write_count == 0 || group->failed) {
        flush_group(group);
        return;
    }
    if (group->large && !group->restore.memory) /* what is committed is on enough other disks */
        apply_committed(group);
    if (!event_pending(group->sync, EV_TIMEOUT, NULL))
        event_add(group->sync, &(struct timeval){0});
}

static void on_sync(evutil_socket_t fd, short what, void *context)
{
    struct raft_group *group = context;
    uint64_t now_us = clock_now_us();
    bool more_may_wait = group->large && group->inputs != group->inputs_before;

    (void)fd;
    (void)what;
    if (group->rest_until_us > now_us) {
        loop_add_after(group->sync, group->rest_until_us - now_us);
        return;
    }
    /* libevent reads one TLS record in a turn. With a sync in each, a flood would queue up in the sockets. */
    group->inputs_before = group->inputs;
    if (more_may_wait && ++group->turns_without_sync < GATHER_TURNS_MAX) {
        event_add(group->sync, &(struct timeval){0});
        return;
    }
    group->turns_without_sync = 0;
    engine_take_output(group); /* this turn's, too: the same sync covers it */
    flush_group(group);
}

void group_rest(struct raft_group *group, uint64_t until_us)
{
    group->rest_until_us = until_us;
    if (event_pending(group->sync, EV_TIMEOUT, NULL))
        loop_add_after(group->sync, 0);
}

static void on_timer(void *context)
{
    struct raft_group *group = context;
    uint64_t now_us = clock_now_us();

    if (!group->raft || group->failed)
        return;
    raft_trace_tick(&group->tracer, group->raft, now_us);
    engine_step(group);
}

/* ---- inputs ---- */

enum error_code engine_note_room(struct raft_group *group, enum error_code failed, struct error *err)
{
    uint64_t now_us = clock_now_us();

    free(group->cannot_store);
    group->cannot_store = failed ? strdup(err->text) : NULL;
    if (failed && failed != ERR_BUSY)
        engine_fail(group, err->text);
    if (failed != ERR_BUSY ||
        (group->full_logged_us != 0 && now_us - group->full_logged_us < FULL_LOG_INTERVAL_US))
        return failed;
    group->full_logged_us = now_us;
    log_error("cluster \"%s\": only votes can still be stored: %s", group->cluster, err->text);
    return failed;
}

enum error_code engine_reserve(struct raft_group *group, unsigned entry_count, size_t bytes,
                               struct error *err)
{
    if (group->large && !room_log_may_grow(group))
        return error_set(err, ERR_BUSY, "the log waits for a snapshot");
    if (group->due_bytes + bytes > DUE_BYTES_MAX || group->due_entries + entry_count > DUE_ENTRIES_MAX)
        engine_take_output(group);
    /* One more: a leader's first entry asks for no room, and may be written with these. */
    TRY(engine_note_room(
        group,
        store_reserve(group->store, group->due_entries + entry_count + 1, group->due_bytes + bytes, err),
        err));
    group->due_entries += entry_count;
    group->due_bytes += bytes;
    return ERR_OK;
}

static size_t snapshot_bytes_max(const struct raft_group *group)
{
    return group->large ? RAFT_SNAPSHOT_BYTES_MAX : RAFT_SNAPSHOT_BYTES_DEFAULT;
}

/* Only the last chunk is followed by a write. A large group sees to its room as it spools them. */
static bool needs_room(const struct raft_group *group, const struct raft_message *chunk)
{
    return !group->large && chunk->total_bytes <= snapshot_bytes_max(group) &&
           (chunk->offset == 0 || chunk->offset + chunk->size == chunk->total_bytes);
}

/* A try on a full disk can read the whole log. At every append, that would starve the snapshot that makes room. */
static bool has_room_for(struct raft_group *group, unsigned entry_count, size_t bytes)
{
    uint64_t begun_us = clock_now_us(), now_us;
    struct error err;

    if (begun_us < group->reserve_again_us)
        return false;
    if (engine_reserve(group, entry_count, bytes, &err) == ERR_OK)
        return true;
    now_us = clock_now_us();
    if (group->large)
        group->reserve_again_us = now_us + (now_us - begun_us) * RESERVE_REST_TIMES;
    return false;
}

void engine_receive(struct raft_group *group, const struct raft_message *message)
{
    size_t bytes = 0;
    struct error err;

    if (!group->raft || group->failed)
        return;
    for (unsigned i = 0; i < message->entry_count; i++)
        bytes += message->entries[i].size;
    if (message->entry_count > 0 && !has_room_for(group, message->entry_count, bytes))
        return;
    if (message->kind == RAFT_SNAPSHOT && needs_room(group, message)) {
        engine_take_output(group); /* what has its room in the log that the snapshot may end */
        if (engine_note_room(group, store_reserve_snapshot(group->store, message->total_bytes, &err), &err) !=
            ERR_OK)
            return; /* the leader asks again */
    }
    raft_trace_receive(&group->tracer, group->raft, clock_now_us(), message);
    engine_step(group);
    if (message->kind == RAFT_SNAPSHOT)
        engine_take_output(group); /* entries behind it want their room in the log that follows it */
}

/* ---- start and stop ---- */

enum error_code engine_open(struct raft_group *group, struct error *err)
{
    STAILQ_INIT(&group->held);
    group->flush = event_new(group->base, -1, 0, on_flush, group);
    group->sync = event_new(group->base, -1, 0, on_sync, group);
    group->timer = (group->small ? timer_new_light : timer_new)(group->base, on_timer, group);
    if (!group->flush || !group->sync || !group->timer)
        return error_set(err, ERR_NO_MEMORY, "no memory or descriptor for the group's events");
    return ERR_OK;
}

static void on_trace_line(void *context, uint64_t now_us, const char *text)
{
    const struct raft_group *group = context;

    trace_line(group->trace, now_us, group->trace_name, text);
}

enum error_code engine_start(struct raft_group *group, const struct store_recovered *recovered,
                             struct error *err)
{
    struct raft_config config = {.id = group->id,
                                 .heartbeat_us = group->heartbeat_us,
                                 .election_us = group->election_us,
                                 .snapshot_bytes_max = snapshot_bytes_max(group),
                                 .sends_each_snapshot = group->large,
                                 .decode_membership = snapshots_decode_membership,
                                 .decode_snapshot = snapshots_decode,
                                 .spool = group->large ? draft_spool : NULL,
                                 .trust_snapshot = rights_trust_snapshot,
                                 .context = group};
    struct raft_restored restored = {.hard_state = recovered->hard_state,
                                     .entries = recovered->entries,
                                     .entry_count = recovered->entry_count,
                                     .restarted = recovered->had_state};
    enum raft_code failed;

    if (group->trace)
        group->tracer = (struct raft_tracer){.line = on_trace_line, .context = group, .codec = "replica"};
    if (recovered->snapshot.last_index > 0)
        restored.snapshot = (struct raft_snapshot){.index = recovered->snapshot.last_index,
                                                   .term = recovered->snapshot.last_term,
                                                   .data = recovered->snapshot.data,
                                                   .size = recovered->snapshot.size};
    if (group->large && restored.snapshot.index)
        TRY(snapshots_map(group, &restored.snapshot, err));
    group_membership_to_raft(&group->snapshot_membership, &restored.membership);
    failed = raft_trace_new(&group->tracer, &config, &restored, clock_now_us(), &group->raft);
    store_release_recovered(group->store);
    if (failed == RAFT_INVALID && restored.snapshot.release)
        restored.snapshot.release(restored.snapshot.data, restored.snapshot.size);
    if (failed == RAFT_NO_MEMORY)
        return error_set(err, ERR_NO_MEMORY, "no memory for the log");
    if (failed)
        return error_set(
            err, ERR_CORRUPT,
            "the data directory is inconsistent; this member cannot use it (see --verify-store)");
    if (group->campaign_delay_us)
        raft_trace_set_campaign_delay(&group->tracer, group->raft, clock_now_us(), group->campaign_delay_us);
    group->membership_dirty = true;
    engine_step(group);
    engine_take_output(group);
    return group->failed ? error_set(err, ERR_INTERNAL, "%s", group->why_failed) : ERR_OK;
}

void engine_stop(struct raft_group *group)
{
    struct held_message *held;

    while ((held = STAILQ_FIRST(&group->held))) {
        STAILQ_REMOVE_HEAD(&group->held, entry);
        free(held->bytes.data);
        free(held);
    }
    draft_discard(group);
    snapshots_drop_restore(group);
    raft_free(group->raft);
    group->raft = NULL;
    raft_tracer_end(&group->tracer);
    group->output_due = false;
    group->write_count = group->due_entries = group->read_count = group->reads_open = 0;
    group->durable_write = group->commit_index = group->due_bytes = 0;
}

void engine_close(struct raft_group *group)
{
    engine_stop(group);
    loop_free_event(&group->flush);
    loop_free_event(&group->sync);
    timer_free(group->timer);
    free(group->writes);
}
