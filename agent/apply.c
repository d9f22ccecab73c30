/* apply.c - proposes commands, applies committed ones to the state and logs why; snapshots of the state. */
#include <string.h>

#include "agent/agent.h"
#include "common/base/clock.h"
#include "common/base/message.h"
#include "common/base/message_texts.h"
#include "common/base/private.h"
#include "common/base/text.h"

static const char *name_of(const struct agent *agent, uint64_t id)
{
    unsigned count = group_member_count(agent->group);

    for (unsigned i = 0; i < count; i++) {
        struct group_member member;
        group_member_at(agent->group, i, &member);
        if (member.id == id && id)
            return member.name;
    }
    return id ? "unknown" : "nobody";
}

static void log_sync(const struct agent *agent, const char *reason)
{
    const struct sync_set *sync = &agent->state.sync;
    char members[256] = "";

    for (unsigned i = 0; i < sync->count; i++)
        text_append(members, sizeof members, "%s%s", i ? ", " : "", name_of(agent, sync->members[i].node));
    log_notice("sync set: {%s}, acknowledgements %u%s%s", members, sync->acks, reason[0] ? ": " : "", reason);
}

static void log_galera(const struct agent *agent)
{
    const struct galera_record *record = &agent->state.galera;
    char members[256] = "";

    for (unsigned i = 0; i < record->member_count; i++)
        text_append(members, sizeof members, "%s%s", i ? ", " : "", name_of(agent, record->members[i]));
    log_notice("Galera: %s {%s} at %s:%llu", record->bootstrap_term ? "bootstrap from" : "Primary view",
               members, record->uuid[0] ? record->uuid : "a new history", (unsigned long long)record->seqno);
}

static void log_exclusion(const struct agent *agent, const struct cluster_command *command)
{
    const char *what = "to be rebuilt";
    const char *why = command->by_operator ? "an operator asked for it" : command->text;

    if (command->aside == MHA__ASIDE_KIND__ASIDE_DRAIN)
        what = strcmp(command->text, CLUSTER_MAINTENANCE) == 0 ? "in maintenance" : "drained";
    log_notice("%s is %s%s%s", name_of(agent, command->node), what, why[0] ? ": " : "", why);
}

static void log_settings(const struct cluster_command *command)
{
    char what[2 * CLUSTER_TEXT_BYTES];

    dynamic_describe(&command->settings, what, sizeof what);
    log_notice("settings changed by %s: %s", command->by, what);
}

static void log_last_change(const struct agent *agent)
{
    static const char *const kinds[] = {"first start",     "failover",       "switchover", "restart",
                                        "forced failover", "lossy failover", "restore"};
    const struct cluster_change *change = &agent->state.history[agent->state.history_count - 1];

    log_notice("%s %llu: %s -> %s, epoch %llu: %s", kinds[change->kind], (unsigned long long)change->id,
               name_of(agent, change->from), name_of(agent, change->to), (unsigned long long)change->epoch,
               change->reason);
}

static void log_command(const struct agent *agent, const struct cluster_command *command)
{
    const struct cluster_state *state = &agent->state;
    const struct cluster_phases *phases = &command->phases;

    switch (command->kind) {
    case COMMAND_PROMOTE:
        log_last_change(agent);
        if (!state->galera.version)
            log_sync(agent, "");
        break;
    case COMMAND_OPENED:
        log_notice("epoch %llu is open on %s from %s", (unsigned long long)command->epoch,
                   name_of(agent, state->primary.node), command->position);
        break;
    case COMMAND_SYNC:
        log_sync(agent, command->text);
        break;
    case COMMAND_PHASES:
        log_notice("phases of epoch %llu in ms: detected %.1f, elected %.1f, frozen %.1f, drained %.1f, "
                   "promoted %.1f, "
                   "announced %.1f",
                   (unsigned long long)command->epoch, (double)phases->detected_us / 1000,
                   (double)phases->elected_us / 1000, (double)phases->frozen_us / 1000,
                   (double)phases->drained_us / 1000, (double)phases->promoted_us / 1000,
                   (double)phases->announced_us / 1000);
        if (command->outage_us)
            log_notice("no primary was serving for %.1f ms", (double)command->outage_us / 1000);
        break;
    case COMMAND_SWITCHOVER:
        log_notice("switchover %llu to %s requested%s%s", (unsigned long long)state->switchover.id,
                   name_of(agent, command->node), command->by[0] ? " by " : "", command->by);
        break;
    case COMMAND_RESTORE:
        log_warning("restore %llu on %s requested by %s", (unsigned long long)state->restore.id,
                    name_of(agent, command->node), command->by);
        break;
    case COMMAND_RESTORE_STOP:
        log_notice("restore %llu: writes are stopped, and all of them are archived",
                   (unsigned long long)command->id);
        break;
    case COMMAND_RESTORE_END:
    case COMMAND_SWITCHOVER_END:
    case COMMAND_FORCE_END:
        log_notice("request %llu: %s", (unsigned long long)command->id, command->text);
        break;
    case COMMAND_PAUSE:
        log_notice("paused for %llu ms", (unsigned long long)(command->length_us / 1000));
        break;
    case COMMAND_RESUME:
        log_notice("the pause is over");
        break;
    case COMMAND_FORCE:
        log_warning("failover to %s forced by an operator, who accepts the loss of data",
                    name_of(agent, command->node));
        break;
    case COMMAND_EXCLUSION:
        log_exclusion(agent, command);
        break;
    case COMMAND_EXCLUSION_CANCEL:
        log_notice("request %llu is cancelled", (unsigned long long)command->id);
        break;
    case COMMAND_EXCLUSION_END:
        log_notice("request %llu: %s", (unsigned long long)command->id, command->text);
        break;
    case COMMAND_INIT:
        log_notice("an operator chose %s as the first primary%s", name_of(agent, command->node),
                   command->discard_others ? "; errant transactions on the other nodes will be saved" : "");
        break;
    case COMMAND_INIT_END:
        log_notice("the first start is complete: all other nodes replicate");
        break;
    case COMMAND_GALERA:
        log_galera(agent);
        break;
    case COMMAND_DOUBT:
        log_warning("the data on %s is in doubt: %s", name_of(agent, command->doubt.node),
                    command->doubt.reason);
        break;
    case COMMAND_TRUST:
        if (command->by[0])
            log_notice("the data on %s is no longer in doubt: %s vouches for it",
                       name_of(agent, command->node), command->by);
        break;
    case COMMAND_FORMER:
    case COMMAND_WRITTEN:
        break;
    case COMMAND_PLACEMENT:
        if (command->placement.site.name[0])
            log_notice("%s is in the %ssite %s", command->placement.name,
                       command->placement.site.distant ? "distant " : "", command->placement.site.name);
        else
            log_notice("%s has no site now", command->placement.name);
        break;
    case COMMAND_PRIORITY:
        log_notice("the priority of %s was set to %u%s by %s", command->priority.name,
                   command->priority.value,
                   command->priority.value == PRIORITY_NEVER ? " (never promoted)" : "", command->by);
        break;
    case COMMAND_SETTINGS:
        log_settings(command);
        break;
    case COMMAND_VIP:
        if (!command->vip.id)
            log_notice("the virtual IP is being changed to %s", command->vip.address);
        break;
    case COMMAND_LEVEL:
        log_notice(
            "feature level %u is in force: all data members understand it, and programs that do not are "
            "refused from now on",
            state->level);
        break;
    }
}

/* The log from before this start has been applied once more: one line for all of it. A promotion that
 * got no further may be in no journal: every agent may have died before it applied that entry. */
static void log_known(struct agent *agent)
{
    if (agent->known_index && agent->state.primary.node)
        log_info("replayed the cluster log up to entry %llu: %s was the primary, epoch %llu",
                 (unsigned long long)agent->known_index, name_of(agent, agent->state.primary.node),
                 (unsigned long long)agent->state.primary.epoch);
    if (agent->known_index && agent->state.history_count && !agent->state.primary.opened)
        log_last_change(agent);
    agent->known_index = 0;
}

enum error_code agent_propose(struct agent *agent, const struct cluster_command *command, struct error *err)
{
    uint8_t bytes[CLUSTER_COMMAND_BYTES_MAX];
    struct cluster_command dated = *command;
    size_t size;
    uint64_t index = 0;

    if (command->at_us)
        dated.at_us = clock_wall_us() - (clock_now_us() - command->at_us);
    size = cluster_command_pack(&dated, agent->state.level, bytes, sizeof bytes);
    if (size == 0)
        return error_set(err, ERR_INTERNAL, "a command does not fit into %d bytes",
                         CLUSTER_COMMAND_BYTES_MAX);
    /* The log is the arbiter's too, and lasts. */
    if (private_is_in(dated.text, strlen(dated.text)))
        log_notice("in full, which the history will not have: %s", dated.text);
    if (!(size = message_hide_private(&mha__command__descriptor, bytes, size)))
        return error_set(err, ERR_NO_MEMORY, "no memory for a command");
    TRY(group_propose(agent->group, bytes, size, &index, err));
    step_proposed(&agent->step, index);
    return ERR_OK;
}

enum error_code agent_apply(void *context, uint64_t index, uint64_t term, const void *data, size_t size,
                            struct error *err)
{
    struct agent *agent = context;
    struct cluster_command command;
    const char *void_because;

    (void)term;
    if (!cluster_command_unpack(data, size, &command))
        return error_set(err, ERR_NEWER,
                         "entry %llu holds a command that this version (" MHA_VERSION
                         ") does not know: install the version that "
                         "the other nodes run",
                         (unsigned long long)index);
    agent->applied_index = index;
    if (index > agent->known_index)
        log_known(agent);
    void_because = cluster_state_apply(&agent->state, &command);
    policy_trace_applied(&agent->tracer, clock_now_us(), index, data, size, void_because, &agent->state);
    if (index <= agent->known_index)
        return ERR_OK;
    if (void_because)
        log_info("entry %llu has no effect: %s", (unsigned long long)index, void_because);
    else
        log_command(agent, &command);
    return ERR_OK;
}

bool agent_pack_state(void *context, uint8_t **out, size_t *size)
{
    struct agent *agent = context;
    Mha__ClusterState *message = cluster_state_to_message(&agent->state);

    if (!message)
        return false;
    *out = message_pack(&message->base, size);
    mha__cluster_state__free_unpacked(message, NULL);
    return *out != NULL;
}

enum error_code agent_restore_state(void *context, uint64_t index, const void *data, size_t size,
                                    struct error *err)
{
    struct agent *agent = context;
    Mha__ClusterState *message = mha__cluster_state__unpack(NULL, size, data);
    bool known = message && cluster_state_from_message(message, &agent->state);

    mha__cluster_state__free_unpacked(message, NULL);
    if (!known)
        return error_set(err, ERR_NEWER,
                         "the snapshot up to entry %llu holds a state that this version (" MHA_VERSION
                         ") does not know: install "
                         "the version that the other nodes run",
                         (unsigned long long)index);
    agent->applied_index = index;
    policy_trace_restored(&agent->tracer, clock_now_us(), index, data, size, &agent->state);
    log_info("loaded a snapshot up to entry %llu: %s is the primary, epoch %llu", (unsigned long long)index,
             name_of(agent, agent->state.primary.node), (unsigned long long)agent->state.primary.epoch);
    return ERR_OK;
}
