#include "agent/cluster/state.h"

#include <stdio.h>
#include <string.h>

void cluster_state_init(struct cluster_state *state)
{
    memset(state, 0, sizeof *state);
    state->level = LEVEL_FIRST;
    state->next_id = 1;
}

bool cluster_vip_awaits(const struct cluster_vip *vip, uint64_t node)
{
    for (unsigned i = 0; i < vip->count; i++)
        if (vip->awaited[i] == node)
            return true;
    return false;
}

const struct sync_member *cluster_sync_find(const struct sync_set *sync, uint64_t node)
{
    for (unsigned i = 0; i < sync->count; i++)
        if (sync->members[i].node == node)
            return &sync->members[i];
    return NULL;
}

const struct cluster_exclusion *cluster_exclusion_find(const struct cluster_state *state, uint64_t node)
{
    for (unsigned i = 0; i < state->exclusion_count; i++)
        if (state->exclusions[i].node == node)
            return &state->exclusions[i];
    return NULL;
}

bool cluster_exclusion_yields(const struct cluster_state *state, uint64_t node)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(state, node);

    return state->level >= LEVEL_DOUBT && exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD &&
           !exclusion->by_operator;
}

/* priority_count: it is not listed. */
static unsigned find_priority(const struct cluster_state *state, const char *name)
{
    unsigned i = 0;

    while (i < state->priority_count && strcmp(state->priorities[i].name, name) != 0)
        i++;
    return i;
}

unsigned cluster_priority_of(const struct cluster_state *state, const char *name)
{
    unsigned i = find_priority(state, name);

    return i < state->priority_count ? state->priorities[i].value : PRIORITY_DEFAULT;
}

/* What must hold for any rule: the primary is a member, nobody is named twice, and there are enough others to
 * acknowledge; k = 0 means that the primary is the only member, for nobody else is then sure to hold what it
 * acknowledged. */
static const char *sync_unsound(const struct sync_set *sync, uint64_t primary)
{
    if (sync->count == 0 || sync->count > CLUSTER_SYNC_MAX)
        return "the sync set has no or too many members";
    if (!cluster_sync_find(sync, primary))
        return "the primary is not in the sync set";
    for (unsigned i = 0; i < sync->count; i++)
        if (cluster_sync_find(sync, sync->members[i].node) != &sync->members[i])
            return "the sync set names a member twice";
    if (sync->acks > sync->count - 1)
        return "more acknowledgements than there are other members";
    if (sync->acks == 0 && sync->count != 1)
        return "without acknowledgements only the primary can be a member";
    return NULL;
}

/* "one member or one step of k at a time". From k = 1 to k = 0 is one step whatever the members were, and
 * back again with one member is one, too: k = 0 leaves no choice of members. Who stays, stays as it was:
 * another start of its database is another member. */
static bool sync_one_step(const struct sync_set *old, const struct sync_set *new)
{
    unsigned added = 0, removed = 0;
    int step = (int)new->acks - (int)old->acks;

    for (unsigned i = 0; i < new->count; i++) {
        const struct sync_member *before = cluster_sync_find(old, new->members[i].node);
        if (before && before->incarnation != new->members[i].incarnation)
            return false;
        added += before == NULL;
    }
    for (unsigned i = 0; i < old->count; i++)
        removed += !cluster_sync_find(new, old->members[i].node);
    if (new->acks == 0 && old->acks > 0)
        return step == -1 && added == 0;
    if (old->acks == 0 && new->acks > 0)
        return step == 1 && added == 1 && removed == 0;
    if (added + removed == 0)
        return step >= -1 && step <= 1;
    return added + removed == 1 && step == 0;
}

static struct cluster_change *add_change(struct cluster_state *state)
{
    if (state->history_count == CLUSTER_HISTORY_MAX) {
        memmove(&state->history[0], &state->history[1], (CLUSTER_HISTORY_MAX - 1) * sizeof state->history[0]);
        state->history_count--;
    }
    struct cluster_change *change = &state->history[state->history_count++];
    memset(change, 0, sizeof *change);
    change->id = state->next_id++;
    return change;
}

static void end_request(struct cluster_state *state, uint64_t id, const char *outcome)
{
    state->last_request_id = id;
    snprintf(state->last_request_outcome, sizeof state->last_request_outcome, "%s", outcome);
}

static const struct cluster_exclusion *find_exclusion_id(const struct cluster_state *state, uint64_t id)
{
    for (unsigned i = 0; i < state->exclusion_count; i++)
        if (state->exclusions[i].id == id)
            return &state->exclusions[i];
    return NULL;
}

static void end_exclusion(struct cluster_state *state, uint64_t id, const char *outcome)
{
    unsigned i = (unsigned)(find_exclusion_id(state, id) - state->exclusions);

    if (state->exclusions[i].kind == MHA__ASIDE_KIND__ASIDE_REBUILD && strncmp(outcome, "done", 4) == 0)
        doubt_record_remove(&state->doubts, state->exclusions[i].node);
    if (state->exclusions[i].by_operator)
        end_request(state, id, outcome);
    memmove(&state->exclusions[i], &state->exclusions[i + 1],
            (--state->exclusion_count - i) * sizeof state->exclusions[0]);
    memset(&state->exclusions[state->exclusion_count], 0, sizeof state->exclusions[0]);
}

/* "Nothing is cut, rewound, cloned or rebuilt on a member of M": who is excluded does not come in. */
static const char *takes_in_one_excluded(const struct cluster_state *state, const struct sync_set *new)
{
    for (unsigned i = 0; i < new->count; i++)
        if (!cluster_sync_find(&state->sync, new->members[i].node) &&
            cluster_exclusion_find(state, new->members[i].node))
            return "it includes a node that is being rebuilt or is drained";
    return NULL;
}

static void end_restore(struct cluster_state *state, const char *outcome)
{
    if (state->restore.id)
        end_request(state, state->restore.id, outcome);
    memset(&state->restore, 0, sizeof state->restore);
}

/* A node that has left the sync set for a restore may have other data at any moment. */
static bool takes_in_restored(const struct cluster_state *state, const struct sync_set *new)
{
    return state->restore.id && cluster_sync_find(new, state->restore.node) &&
           !cluster_sync_find(&state->sync, state->restore.node);
}

static const char *restore_forbids(const struct cluster_state *state, const struct cluster_command *promotion)
{
    if (promotion->change == MHA__CHANGE_KIND__CHANGE_RESTORE)
        return state->restore.stopped && state->restore.node == promotion->node ? NULL
                                                                                : "the restore was given up";
    return state->restore.stopped || takes_in_restored(state, &promotion->sync) ? "a restore is under way"
                                                                                : NULL;
}

/* The positions of earlier epochs mean nothing in the new history. */
static void complete_restore(struct cluster_state *state, uint64_t epoch)
{
    for (unsigned i = 0; i < state->history_count; i++)
        memset(state->history[i].position, 0, sizeof state->history[i].position);
    state->restored_id = state->restore.id;
    state->restored_epoch = epoch;
    memset(&state->doubts, 0, sizeof state->doubts); /* all other nodes are rebuilt */
    galera_record_restored(&state->galera, state->restore.node, epoch);
    end_restore(state, "done");
}

static const char *apply_restore(struct cluster_state *state, const struct cluster_command *command)
{
    if (command->kind != COMMAND_RESTORE && (!state->restore.id || command->id != state->restore.id))
        return "no such restore is under way";
    if (command->kind == COMMAND_RESTORE_END) {
        end_restore(state, command->text);
        return NULL;
    }
    if (command->epoch != state->primary.epoch)
        return "it is of another epoch";
    if (command->kind == COMMAND_RESTORE_STOP) {
        state->restore.stopped = true;
        return NULL;
    }
    if (command->node == 0)
        return "it names no node";
    if (state->switchover.id || state->force.id || (state->pause.id && !command->without_primary) ||
        cluster_exclusion_find(state, command->node))
        return "another operation came first";
    end_restore(state, "failed: another restore took its place");
    state->restore = (struct cluster_restore){.id = state->next_id++,
                                              .node = command->node,
                                              .stopped = command->without_primary,
                                              .without_primary = command->without_primary};
    memcpy(state->restore.reason, command->text, sizeof command->text);
    memcpy(state->restore.by, command->by, sizeof command->by);
    return NULL;
}

static const char *apply_promote(struct cluster_state *state, const struct cluster_command *command)
{
    const char *unsound = sync_unsound(&command->sync, command->node);
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(state, command->node);

    if (!unsound)
        unsound = takes_in_one_excluded(state, &command->sync);
    if (!unsound)
        unsound = restore_forbids(state, command);
    if (unsound)
        return unsound;
    if (command->replaces_epoch != state->primary.epoch)
        return "another promotion came first";
    if (command->epoch <= state->primary.epoch)
        return "its epoch is not newer";
    if (command->sync.version != state->sync.version + 1)
        return "the sync set changed meanwhile";

    struct cluster_change *change = add_change(state);
    change->kind = command->change;
    change->from = state->primary.node;
    change->to = command->node;
    change->epoch = command->epoch;
    memcpy(change->reason, command->text, sizeof change->reason);
    change->at_us = command->at_us;
    memcpy(change->by, command->by, sizeof change->by);

    if (state->switchover.id) {
        if (state->switchover.to == command->node) { /* done once it is open */
            state->switchover.epoch = command->epoch;
        } else {
            end_request(state, state->switchover.id, "failed: another node had to be promoted meanwhile");
            memset(&state->switchover, 0, sizeof state->switchover);
        }
    }
    if (state->force.id) {
        end_request(state, state->force.id,
                    state->force.node == command->node ? "done"
                                                       : "failed: another node was promoted meanwhile");
        memset(&state->force, 0, sizeof state->force);
    }
    if (state->pause.id) {
        if (state->pause.holder == command->node)
            state->pause.epoch = command->epoch;
        else
            memset(&state->pause, 0, sizeof state->pause);
    }
    if (exclusion)
        end_exclusion(state, exclusion->id, "failed: it was promoted meanwhile");
    if (state->init.id && state->primary.node == 0 &&
        (state->init.node != command->node || !state->init.discard_others)) {
        end_request(state, state->init.id,
                    state->init.node == command->node ? "done" : "failed: another node is the first primary");
        memset(&state->init, 0, sizeof state->init);
    }
    if (command->change == MHA__CHANGE_KIND__CHANGE_RESTORE)
        complete_restore(state, command->epoch);
    memset(&state->primary, 0, sizeof state->primary);
    state->primary.node = command->node;
    state->primary.epoch = command->epoch;
    state->sync = command->sync;
    return NULL;
}

static const char *apply_opened(struct cluster_state *state, const struct cluster_command *command)
{
    if (command->epoch != state->primary.epoch)
        return "it is of another epoch";
    if (state->primary.opened)
        return "the epoch is open already";
    state->primary.opened = true;
    state->primary.incarnation = command->incarnation;
    galera_record_opened(&state->galera, state->primary.node, command->epoch);
    memcpy(state->primary.epoch_position, command->position, sizeof command->position);
    for (unsigned i = 0; i < state->history_count; i++)
        if (state->history[i].epoch == command->epoch)
            memcpy(state->history[i].position, command->position, sizeof command->position);
    if (state->switchover.id && state->switchover.to == state->primary.node) {
        end_request(state, state->switchover.id, "done");
        memset(&state->switchover, 0, sizeof state->switchover);
    }
    for (unsigned i = 0; i < state->sync.count; i++)
        if (state->sync.members[i].node == state->primary.node)
            state->sync.members[i].incarnation = command->incarnation;
    return NULL;
}

static const char *apply_sync(struct cluster_state *state, const struct cluster_command *command)
{
    const char *unsound = sync_unsound(&command->sync, state->primary.node);

    if (!unsound)
        unsound = takes_in_one_excluded(state, &command->sync);
    if (unsound)
        return unsound;
    if (command->epoch != state->primary.epoch)
        return "it is of another epoch";
    if (command->sync.version != state->sync.version + 1)
        return "the sync set changed meanwhile";
    if (takes_in_restored(state, &command->sync))
        return "a restore is under way";
    if (!sync_one_step(&state->sync, &command->sync))
        return "it changes the rule by more than one step";
    state->sync = command->sync;
    return NULL;
}

static const char *apply_switchover(struct cluster_state *state, const struct cluster_command *command)
{
    if (command->epoch != state->primary.epoch)
        return "it is of another epoch";
    if (state->switchover.id)
        return "another switchover is under way";
    if (state->restore.id)
        return "a restore is under way";
    if (state->pause.id)
        return "a pause is in force";
    if (command->node == state->primary.node)
        return "the target is the primary already";
    if (command->node == 0)
        return "it names no target";
    state->switchover = (struct cluster_switchover){.id = state->next_id++,
                                                    .from = state->primary.node,
                                                    .to = command->node,
                                                    .epoch = command->epoch,
                                                    .timeout_us = command->timeout_us};
    memcpy(state->switchover.by, command->by, sizeof command->by);
    return NULL;
}

static const char *apply_pause(struct cluster_state *state, const struct cluster_command *command)
{
    if (command->epoch != state->primary.epoch)
        return "it is of another epoch";
    if (state->switchover.id)
        return "a switchover is under way";
    if (state->restore.id)
        return "a restore is under way";
    state->pause = (struct cluster_pause){.id = state->next_id++,
                                          .holder = state->primary.node,
                                          .epoch = command->epoch,
                                          .length_us = command->length_us};
    return NULL;
}

static const char *apply_phases(struct cluster_state *state, const struct cluster_command *command)
{
    for (unsigned i = state->history_count; i-- > 0;) {
        struct cluster_change *change = &state->history[i];
        if (change->epoch != command->epoch)
            continue;
        change->phases = command->phases;
        change->outage_us = command->outage_us;
        change->complete = true;
        if (command->at_us) {
            change->at_us = command->at_us;
            memcpy(change->by, command->by, sizeof change->by);
        }
        return NULL;
    }
    return "no change of that epoch is in the history";
}

static const char *apply_exclusion(struct cluster_state *state, const struct cluster_command *command)
{
    if (command->node == 0)
        return "it names no node";
    if (command->node == state->primary.node)
        return "it is the primary";
    if (command->by_operator && command->aside == MHA__ASIDE_KIND__ASIDE_REBUILD &&
        cluster_exclusion_yields(state, command->node))
        end_exclusion(state, cluster_exclusion_find(state, command->node)->id, "failed: superseded");
    if (cluster_exclusion_find(state, command->node))
        return "it is already drained or being rebuilt";
    if (command->node == state->restore.node)
        return "it is being restored";
    if (state->exclusion_count == CLUSTER_EXCLUSIONS_MAX)
        return "too many nodes are drained or being rebuilt";
    struct cluster_exclusion *exclusion = &state->exclusions[state->exclusion_count++];
    *exclusion = (struct cluster_exclusion){.id = state->next_id++,
                                            .node = command->node,
                                            .kind = command->aside,
                                            .donor = command->donor,
                                            .by_operator = command->by_operator,
                                            .discard = command->discard,
                                            .rate_mb = command->rate_mb};
    memcpy(exclusion->reason, command->text, sizeof exclusion->reason);
    memcpy(exclusion->note, command->note, sizeof exclusion->note);
    return NULL;
}

static const char *apply_exclusion_step(struct cluster_state *state, const struct cluster_command *command)
{
    const struct cluster_exclusion *exclusion = find_exclusion_id(state, command->id);

    if (!exclusion)
        return "nothing of that number is under way";
    if (command->kind == COMMAND_EXCLUSION_END)
        end_exclusion(state, command->id, command->text);
    else if (exclusion->cancelled)
        return "it is cancelled already";
    else
        state->exclusions[exclusion - state->exclusions].cancelled = true;
    return NULL;
}

static const char *apply_priority(struct cluster_state *state, const struct cluster_command *command)
{
    unsigned i = find_priority(state, command->priority.name);

    if (command->priority.value == PRIORITY_NEVER && command->node == state->primary.node)
        return "it is the primary";
    if (command->priority.value == PRIORITY_NEVER && state->restore.id &&
        command->node == state->restore.node)
        return "it is being restored";
    if (command->priority.value != PRIORITY_DEFAULT) {
        if (i == CLUSTER_PRIORITIES_MAX)
            return "too many nodes have a priority";
        state->priorities[i] = command->priority;
        state->priority_count += i == state->priority_count;
    } else if (i < state->priority_count) {
        state->priorities[i] = state->priorities[--state->priority_count];
        memset(&state->priorities[state->priority_count], 0, sizeof state->priorities[0]);
    }
    return NULL;
}

static const char *apply_init(struct cluster_state *state, const struct cluster_command *command)
{
    if (command->kind == COMMAND_INIT_END) {
        if (!state->init.id || command->id != state->init.id)
            return "no such first start is under way";
        end_request(state, command->id, "done");
        memset(&state->init, 0, sizeof state->init);
        return NULL;
    }
    if (state->primary.node)
        return "the first start is over";
    if (command->node == 0)
        return "it names no node";
    if (state->init.id)
        end_request(state, state->init.id, "failed: asked for again");
    state->init = (struct cluster_init){
        .id = state->next_id++, .node = command->node, .discard_others = command->discard_others};
    memcpy(state->init.by, command->by, sizeof command->by);
    return NULL;
}

static const char *apply_doubt(struct cluster_state *state, const struct doubt *doubt)
{
    const char *void_because = doubt_record_add(&state->doubts, doubt);

    for (unsigned i = 0; i < state->history_count && doubt->epoch && !void_because; i++) {
        struct cluster_change *change = &state->history[i];
        if (change->epoch > doubt->epoch && change->from == doubt->node && change->to != doubt->node) {
            memcpy(change->may_have_lost, doubt->reason, sizeof change->may_have_lost);
            break;
        }
    }
    return void_because;
}

static void name_former(struct cluster_state *state, const struct cluster_command *command)
{
    for (unsigned i = 0; i < state->history_count; i++) {
        struct cluster_change *change = &state->history[i];
        if (change->from == command->node && !change->from_name[0])
            snprintf(change->from_name, CLUSTER_NAME_BYTES, "%.*s", CLUSTER_NAME_BYTES - 1, command->text);
        if (change->to == command->node && !change->to_name[0])
            snprintf(change->to_name, CLUSTER_NAME_BYTES, "%.*s", CLUSTER_NAME_BYTES - 1, command->text);
    }
}

const char *cluster_state_apply(struct cluster_state *state, const struct cluster_command *command)
{
    switch (command->kind) {
    case COMMAND_PROMOTE:
        return apply_promote(state, command);
    case COMMAND_OPENED:
        return apply_opened(state, command);
    case COMMAND_SYNC:
        return apply_sync(state, command);
    case COMMAND_SWITCHOVER:
        return apply_switchover(state, command);
    case COMMAND_SWITCHOVER_END:
        if (!state->switchover.id || command->id != state->switchover.id)
            return "no such switchover is under way";
        end_request(state, command->id, command->text);
        memset(&state->switchover, 0, sizeof state->switchover);
        return NULL;
    case COMMAND_PAUSE:
        return apply_pause(state, command);
    case COMMAND_RESUME:
        if (!state->pause.id || command->id != state->pause.id)
            return "no such pause is in force";
        memset(&state->pause, 0, sizeof state->pause);
        return NULL;
    case COMMAND_FORCE:
        if (command->epoch != state->primary.epoch)
            return "another promotion came first";
        /* The request may be repeated to add that the old primary is off. */
        if (state->force.id && (state->force.node != command->node || !command->old_primary_is_off ||
                                state->force.old_primary_is_off))
            return "another forced failover is under way";
        if (state->force.id)
            end_request(state, state->force.id,
                        "failed: superseded by a new request with --old-primary-is-off");
        end_restore(state, "failed: an operator forced a failover");
        state->force = (struct cluster_force){
            .id = state->next_id++, .node = command->node, .old_primary_is_off = command->old_primary_is_off};
        memcpy(state->force.by, command->by, sizeof command->by);
        return NULL;
    case COMMAND_FORCE_END:
        if (!state->force.id || command->id != state->force.id)
            return "no such forced failover is under way";
        end_request(state, command->id, command->text);
        memset(&state->force, 0, sizeof state->force);
        return NULL;
    case COMMAND_PHASES:
        return apply_phases(state, command);
    case COMMAND_WRITTEN:
        if (command->epoch != state->primary.epoch)
            return "it is of another epoch";
        memcpy(state->primary.written, command->position, sizeof state->primary.written);
        return NULL;
    case COMMAND_EXCLUSION:
        return apply_exclusion(state, command);
    case COMMAND_EXCLUSION_CANCEL:
    case COMMAND_EXCLUSION_END:
        return apply_exclusion_step(state, command);
    case COMMAND_INIT:
    case COMMAND_INIT_END:
        return apply_init(state, command);
    case COMMAND_RESTORE:
    case COMMAND_RESTORE_STOP:
    case COMMAND_RESTORE_END:
        return apply_restore(state, command);
    case COMMAND_FORMER:
        name_former(state, command);
        return NULL;
    case COMMAND_VIP:
        if (command->vip.id && command->vip.id != state->vip.id)
            return "the virtual IP has been changed again";
        state->vip = command->vip;
        if (!state->vip.id)
            state->vip.id = state->next_id++;
        return NULL;
    case COMMAND_LEVEL:
        if (command->level <= state->level)
            return "that feature level is in force already";
        state->level = command->level;
        return NULL;
    case COMMAND_GALERA:
        if (command->galera.version != state->galera.version + 1)
            return "Galera's record changed meanwhile";
        state->galera = command->galera;
        return NULL;
    case COMMAND_DOUBT:
        return apply_doubt(state, &command->doubt);
    case COMMAND_TRUST:
        return doubt_record_remove(&state->doubts, command->node) ? NULL : "its data is not in doubt";
    case COMMAND_PLACEMENT:
        return placements_set(&state->placements, &command->placement);
    case COMMAND_PRIORITY:
        return apply_priority(state, command);
    case COMMAND_SETTINGS:
        dynamic_apply(&state->settings, &command->settings);
        return NULL;
    }
    return "unknown command";
}
