/* codec_state.c - the state to and from the message of cluster.proto, as snapshots and status have it. */
#include <stdlib.h>

#include "agent/cluster/codec_parts.h"

/* The format of ClusterState. What is added has a feature level (level.h), which keeps it from those who do not know it;
 * this number is for a change that could not be told apart otherwise. */
#define STATE_FORMAT 1

Mha__ClusterState *cluster_state_to_message(const struct cluster_state *state)
{
    Mha__ClusterState message = MHA__CLUSTER_STATE__INIT;
    Mha__Primary primary = MHA__PRIMARY__INIT;
    Mha__Switchover switchover = MHA__SWITCHOVER__INIT;
    Mha__Pause pause = MHA__PAUSE__INIT;
    Mha__Force force = MHA__FORCE__INIT;
    Mha__VipChange vip;
    Mha__Init init = MHA__INIT__INIT;
    Mha__Restore restore = MHA__RESTORE__INIT;
    Mha__Aside exclusions[CLUSTER_EXCLUSIONS_MAX];
    Mha__Aside *exclusion_pointers[CLUSTER_EXCLUSIONS_MAX];
    Mha__Priority priorities[CLUSTER_PRIORITIES_MAX];
    Mha__Priority *priority_pointers[CLUSTER_PRIORITIES_MAX];
    Mha__Doubt doubts[DOUBTS_MAX];
    Mha__Doubt *doubt_pointers[DOUBTS_MAX];
    Mha__Placement placements[PLACEMENTS_MAX];
    Mha__Placement *placement_pointers[PLACEMENTS_MAX];
    Mha__Change changes[CLUSTER_HISTORY_MAX];
    Mha__Change *change_pointers[CLUSTER_HISTORY_MAX];
    Mha__Phases phases[CLUSTER_HISTORY_MAX];
    struct sync_message sync_storage;
    struct settings_message settings;
    struct galera_record_message galera;

    message.format = STATE_FORMAT;
    message.sync = codec_sync_to_message(&state->sync, &sync_storage);
    message.primary = &primary;
    primary.node = state->primary.node;
    primary.epoch = state->primary.epoch;
    primary.opened = state->primary.opened;
    primary.epoch_position = (char *)state->primary.epoch_position;
    primary.incarnation = state->primary.incarnation;
    primary.written = (char *)state->primary.written;
    message.switchover = &switchover;
    switchover.id = state->switchover.id;
    switchover.from = state->switchover.from;
    switchover.to = state->switchover.to;
    switchover.epoch = state->switchover.epoch;
    switchover.timeout_us = state->switchover.timeout_us;
    switchover.by = (char *)state->switchover.by;
    message.pause = &pause;
    pause.id = state->pause.id;
    pause.holder = state->pause.holder;
    pause.epoch = state->pause.epoch;
    pause.length_us = state->pause.length_us;
    message.force = &force;
    force.id = state->force.id;
    force.node = state->force.node;
    force.old_primary_is_off = state->force.old_primary_is_off;
    force.by = (char *)state->force.by;
    codec_vip_to_message(&state->vip, &vip);
    message.vip = vip.id ? &vip : NULL;
    message.init = &init;
    init.id = state->init.id;
    init.node = state->init.node;
    init.discard_others = state->init.discard_others;
    init.by = (char *)state->init.by;
    message.restore = state->restore.id ? &restore : NULL;
    restore.id = state->restore.id;
    restore.node = state->restore.node;
    restore.stopped = state->restore.stopped;
    restore.without_primary = state->restore.without_primary;
    restore.reason = (char *)state->restore.reason;
    restore.by = (char *)state->restore.by;
    message.restored_id = state->restored_id;
    message.restored_epoch = state->restored_epoch;
    message.galera = state->galera.version ? galera_record_to_message(&state->galera, &galera) : NULL;
    message.n_asides = state->exclusion_count;
    message.asides = exclusion_pointers;
    for (unsigned i = 0; i < state->exclusion_count; i++) {
        const struct cluster_exclusion *exclusion = &state->exclusions[i];
        mha__aside__init(&exclusions[i]);
        exclusions[i].id = exclusion->id;
        exclusions[i].node = exclusion->node;
        exclusions[i].kind = exclusion->kind;
        exclusions[i].donor = exclusion->donor;
        exclusions[i].by_operator = exclusion->by_operator;
        exclusions[i].discard = exclusion->discard;
        exclusions[i].cancelled = exclusion->cancelled;
        exclusions[i].rate_mb = exclusion->rate_mb;
        exclusions[i].reason = (char *)exclusion->reason;
        exclusions[i].note = (char *)exclusion->note;
        exclusion_pointers[i] = &exclusions[i];
    }
    message.n_priorities = state->priority_count;
    message.priorities = priority_pointers;
    for (unsigned i = 0; i < state->priority_count; i++) {
        mha__priority__init(&priorities[i]);
        priorities[i].name = (char *)state->priorities[i].name;
        priorities[i].value = state->priorities[i].value;
        priority_pointers[i] = &priorities[i];
    }
    message.n_doubts = state->doubts.count;
    message.doubts = doubt_pointers;
    for (unsigned i = 0; i < state->doubts.count; i++) {
        doubt_to_message(&state->doubts.list[i], &doubts[i]);
        doubt_pointers[i] = &doubts[i];
    }
    message.n_placements = state->placements.count;
    message.placements = placement_pointers;
    for (unsigned i = 0; i < state->placements.count; i++) {
        placement_to_message(&state->placements.list[i], &placements[i]);
        placement_pointers[i] = &placements[i];
    }
    message.n_history = state->history_count;
    message.history = change_pointers;
    for (unsigned i = 0; i < state->history_count; i++) {
        const struct cluster_change *change = &state->history[i];
        mha__change__init(&changes[i]);
        changes[i].id = change->id;
        changes[i].kind = change->kind;
        changes[i].from = change->from;
        changes[i].to = change->to;
        changes[i].from_name = (char *)change->from_name;
        changes[i].to_name = (char *)change->to_name;
        changes[i].epoch = change->epoch;
        changes[i].reason = (char *)change->reason;
        changes[i].complete = change->complete;
        changes[i].position = (char *)change->position;
        changes[i].at_us = change->at_us;
        changes[i].by = (char *)change->by;
        changes[i].outage_us = change->outage_us;
        changes[i].may_have_lost = (char *)change->may_have_lost;
        codec_phases_to_message(&change->phases, &phases[i]);
        changes[i].phases = &phases[i];
        change_pointers[i] = &changes[i];
    }
    message.n_settings = codec_settings_to_message(&state->settings, &settings);
    message.settings = settings.pointers;
    message.next_id = state->next_id;
    message.last_request_id = state->last_request_id;
    message.last_request_outcome = (char *)state->last_request_outcome;
    message.level = state->level > LEVEL_FIRST ? state->level : 0;

    /* Packing and unpacking once gives the caller a message that owns all its parts. */
    size_t size = mha__cluster_state__get_packed_size(&message);
    uint8_t *bytes = malloc(size ? size : 1);
    if (!bytes)
        return NULL;
    mha__cluster_state__pack(&message, bytes);
    Mha__ClusterState *owned = mha__cluster_state__unpack(NULL, size, bytes);
    free(bytes);
    return owned;
}

static bool change_from_message(const Mha__Change *from, struct cluster_change *out)
{
    if (!codec_known(from) || !codec_known(from->phases) || !codec_change_known(from->kind) ||
        !codec_copy_text(out->reason, sizeof out->reason, from->reason) ||
        !codec_copy_text(out->position, sizeof out->position, from->position) ||
        !codec_copy_text(out->from_name, sizeof out->from_name, from->from_name) ||
        !codec_copy_text(out->to_name, sizeof out->to_name, from->to_name) ||
        !codec_copy_text(out->may_have_lost, sizeof out->may_have_lost, from->may_have_lost) ||
        !codec_copy_text(out->by, sizeof out->by, from->by))
        return false;
    out->at_us = from->at_us;
    out->outage_us = from->outage_us;
    out->id = from->id;
    out->kind = from->kind;
    out->from = from->from;
    out->to = from->to;
    out->epoch = from->epoch;
    out->complete = from->complete;
    if (from->phases)
        out->phases = codec_phases_from_message(from->phases);
    return true;
}

/* What is under way. */
static bool requests_from_message(const Mha__ClusterState *message, struct cluster_state *out)
{
    const Mha__Switchover *switchover = message->switchover;
    const Mha__Pause *pause = message->pause;
    const Mha__Force *force = message->force;
    const Mha__Init *init = message->init;

    if (!codec_known(switchover) || !codec_known(pause) || !codec_known(force) || !codec_known(init) ||
        message->n_asides > CLUSTER_EXCLUSIONS_MAX)
        return false;
    if (message->vip && (!message->vip->id || !codec_vip_from_message(message->vip, &out->vip)))
        return false;
    if (init)
        out->init =
            (struct cluster_init){.id = init->id, .node = init->node, .discard_others = init->discard_others};
    for (size_t i = 0; i < message->n_asides; i++) {
        const Mha__Aside *exclusion = message->asides[i];
        struct cluster_exclusion *into = &out->exclusions[out->exclusion_count++];
        *into = (struct cluster_exclusion){.id = exclusion->id,
                                           .node = exclusion->node,
                                           .kind = exclusion->kind,
                                           .donor = exclusion->donor,
                                           .by_operator = exclusion->by_operator,
                                           .discard = exclusion->discard,
                                           .cancelled = exclusion->cancelled,
                                           .rate_mb = exclusion->rate_mb};
        if (!codec_known(exclusion) || !codec_exclusion_known(exclusion->kind) ||
            !codec_copy_text(into->note, sizeof into->note, exclusion->note) ||
            !codec_copy_text(into->reason, sizeof into->reason, exclusion->reason))
            return false;
    }
    if (switchover)
        out->switchover = (struct cluster_switchover){.id = switchover->id,
                                                      .from = switchover->from,
                                                      .to = switchover->to,
                                                      .epoch = switchover->epoch,
                                                      .timeout_us = switchover->timeout_us};
    if (pause)
        out->pause = (struct cluster_pause){
            .id = pause->id, .holder = pause->holder, .epoch = pause->epoch, .length_us = pause->length_us};
    if (force)
        out->force = (struct cluster_force){
            .id = force->id, .node = force->node, .old_primary_is_off = force->old_primary_is_off};
    return (!init || codec_copy_text(out->init.by, sizeof out->init.by, init->by)) &&
           (!switchover || codec_copy_text(out->switchover.by, sizeof out->switchover.by, switchover->by)) &&
           (!force || codec_copy_text(out->force.by, sizeof out->force.by, force->by));
}

static bool primary_from_message(const Mha__Primary *primary, struct cluster_primary *out)
{
    if (!primary)
        return true;
    out->node = primary->node;
    out->epoch = primary->epoch;
    out->opened = primary->opened;
    out->incarnation = primary->incarnation;
    return codec_known(primary) &&
           codec_copy_text(out->epoch_position, sizeof out->epoch_position, primary->epoch_position) &&
           codec_copy_text(out->written, sizeof out->written, primary->written);
}

static bool restore_from_message(const Mha__Restore *restore, struct cluster_restore *out)
{
    if (!restore)
        return true;
    out->id = restore->id;
    out->node = restore->node;
    out->stopped = restore->stopped;
    out->without_primary = restore->without_primary;
    return restore->id && codec_known(restore) && codec_copy_text(out->by, sizeof out->by, restore->by) &&
           codec_copy_text(out->reason, sizeof out->reason, restore->reason);
}

static bool priorities_from_message(const Mha__ClusterState *message, struct cluster_state *out)
{
    if (message->n_priorities > CLUSTER_PRIORITIES_MAX)
        return false;
    for (size_t i = 0; i < message->n_priorities; i++) {
        const Mha__Priority *from = message->priorities[i];
        struct cluster_priority *into = &out->priorities[out->priority_count++];
        into->value = from->value;
        if (!codec_known(from) || !codec_copy_text(into->name, sizeof into->name, from->name))
            return false;
    }
    return true;
}

bool cluster_state_from_message(const Mha__ClusterState *message, struct cluster_state *state)
{
    struct cluster_state out;

    cluster_state_init(&out);
    if (message->format != STATE_FORMAT || message->level > LEVEL_NEWEST || !codec_known(message) ||
        message->n_history > CLUSTER_HISTORY_MAX || message->n_doubts > DOUBTS_MAX ||
        message->n_placements > PLACEMENTS_MAX || message->next_id == 0 ||
        !codec_copy_text(out.last_request_outcome, sizeof out.last_request_outcome,
                         message->last_request_outcome))
        return false;
    if ((message->sync && !codec_sync_from_message(message->sync, &out.sync)) ||
        !primary_from_message(message->primary, &out.primary) || !requests_from_message(message, &out) ||
        !priorities_from_message(message, &out) || !restore_from_message(message->restore, &out.restore) ||
        !codec_settings_from_message(message->settings, message->n_settings, &out.settings))
        return false;
    if (message->galera &&
        (!message->galera->version || !galera_record_from_message(message->galera, &out.galera)))
        return false;
    for (size_t i = 0; i < message->n_history; i++)
        if (!change_from_message(message->history[i], &out.history[i]))
            return false;
    out.history_count = (unsigned)message->n_history;
    for (size_t i = 0; i < message->n_doubts; i++)
        if (!doubt_from_message(message->doubts[i], &out.doubts.list[out.doubts.count++]))
            return false;
    for (size_t i = 0; i < message->n_placements; i++)
        if (!placement_from_message(message->placements[i], &out.placements.list[out.placements.count++]))
            return false;
    if (message->level)
        out.level = message->level;
    out.restored_id = message->restored_id;
    out.restored_epoch = message->restored_epoch;
    out.next_id = message->next_id;
    out.last_request_id = message->last_request_id;
    *state = out;
    return true;
}
