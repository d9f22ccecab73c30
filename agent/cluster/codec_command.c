/* codec_command.c - commands to and from the messages of cluster.proto, as the log has them. */
#include <string.h>

#include "agent/cluster/codec_parts.h"
#include "common/base/message.h"

size_t cluster_command_pack(const struct cluster_command *command, unsigned level, uint8_t *out, size_t size)
{
    Mha__Command message = MHA__COMMAND__INIT;
    Mha__PromoteCommand promote = MHA__PROMOTE_COMMAND__INIT;
    Mha__OpenedCommand opened = MHA__OPENED_COMMAND__INIT;
    Mha__SyncCommand sync = MHA__SYNC_COMMAND__INIT;
    Mha__SwitchoverCommand switchover = MHA__SWITCHOVER_COMMAND__INIT;
    Mha__SwitchoverEndCommand switchover_end = MHA__SWITCHOVER_END_COMMAND__INIT;
    Mha__PauseCommand pause = MHA__PAUSE_COMMAND__INIT;
    Mha__ResumeCommand resume = MHA__RESUME_COMMAND__INIT;
    Mha__ForceCommand force = MHA__FORCE_COMMAND__INIT;
    Mha__ForceEndCommand force_end = MHA__FORCE_END_COMMAND__INIT;
    Mha__PhasesCommand phases = MHA__PHASES_COMMAND__INIT;
    Mha__AsideCommand exclusion = MHA__ASIDE_COMMAND__INIT;
    Mha__AsideCancelCommand aside_cancel = MHA__ASIDE_CANCEL_COMMAND__INIT;
    Mha__AsideEndCommand aside_end = MHA__ASIDE_END_COMMAND__INIT;
    Mha__InitCommand init = MHA__INIT_COMMAND__INIT;
    Mha__InitEndCommand init_end = MHA__INIT_END_COMMAND__INIT;
    Mha__WrittenCommand written = MHA__WRITTEN_COMMAND__INIT;
    Mha__VipChange vip;
    Mha__FormerCommand former = MHA__FORMER_COMMAND__INIT;
    Mha__LevelCommand raise = MHA__LEVEL_COMMAND__INIT;
    Mha__SettingsCommand settings = MHA__SETTINGS_COMMAND__INIT;
    Mha__PriorityCommand priority = MHA__PRIORITY_COMMAND__INIT;
    Mha__RestoreCommand restore = MHA__RESTORE_COMMAND__INIT;
    Mha__RestoreStopCommand restore_stop = MHA__RESTORE_STOP_COMMAND__INIT;
    Mha__RestoreEndCommand restore_end = MHA__RESTORE_END_COMMAND__INIT;
    Mha__Doubt doubt;
    Mha__Placement placement;
    Mha__TrustCommand trust = MHA__TRUST_COMMAND__INIT;
    struct settings_message settings_storage;
    struct galera_record_message galera;
    uint32_t unset[DYNAMIC_COUNT];
    Mha__Phases phases_message;
    struct sync_message sync_storage;
    char *text = (char *)command->text;
    bool history = level >= LEVEL_HISTORY;
    char *by = (char *)(history ? command->by : "");

    switch (command->kind) {
    case COMMAND_PROMOTE:
        promote.node = command->node;
        promote.epoch = command->epoch;
        promote.replaces_epoch = command->replaces_epoch;
        promote.kind = command->change;
        promote.reason = text;
        promote.at_us = history ? command->at_us : 0;
        promote.by = by;
        promote.sync = codec_sync_to_message(&command->sync, &sync_storage);
        message_set_body(&message.base, &promote.base);
        break;
    case COMMAND_OPENED:
        opened.epoch = command->epoch;
        opened.incarnation = command->incarnation;
        opened.position = (char *)command->position;
        message_set_body(&message.base, &opened.base);
        break;
    case COMMAND_SYNC:
        sync.epoch = command->epoch;
        sync.reason = text;
        sync.sync = codec_sync_to_message(&command->sync, &sync_storage);
        message_set_body(&message.base, &sync.base);
        break;
    case COMMAND_SWITCHOVER:
        switchover.to = command->node;
        switchover.epoch = command->epoch;
        switchover.timeout_us = command->timeout_us;
        switchover.request = command->id;
        switchover.by = by;
        message_set_body(&message.base, &switchover.base);
        break;
    case COMMAND_SWITCHOVER_END:
        switchover_end.id = command->id;
        switchover_end.outcome = text;
        message_set_body(&message.base, &switchover_end.base);
        break;
    case COMMAND_PAUSE:
        pause.epoch = command->epoch;
        pause.length_us = command->length_us;
        message_set_body(&message.base, &pause.base);
        break;
    case COMMAND_RESUME:
        resume.id = command->id;
        message_set_body(&message.base, &resume.base);
        break;
    case COMMAND_FORCE:
        force.node = command->node;
        force.old_primary_is_off = command->old_primary_is_off;
        force.epoch = command->epoch;
        force.by = by;
        message_set_body(&message.base, &force.base);
        break;
    case COMMAND_FORCE_END:
        force_end.id = command->id;
        force_end.outcome = text;
        message_set_body(&message.base, &force_end.base);
        break;
    case COMMAND_PHASES:
        phases.epoch = command->epoch;
        codec_phases_to_message(&command->phases, &phases_message);
        phases.phases = &phases_message;
        phases.outage_us = history ? command->outage_us : 0;
        phases.at_us = history ? command->at_us : 0;
        phases.by = by;
        message_set_body(&message.base, &phases.base);
        break;
    case COMMAND_EXCLUSION:
        exclusion.node = command->node;
        exclusion.kind = command->aside;
        exclusion.donor = command->donor;
        exclusion.by_operator = command->by_operator;
        exclusion.rate_mb = command->rate_mb;
        exclusion.discard = command->discard;
        if (level >= LEVEL_EXCLUSION_REASON)
            exclusion.reason = text;
        if (level >= LEVEL_OPERATIONS)
            exclusion.note = (char *)command->note;
        message_set_body(&message.base, &exclusion.base);
        break;
    case COMMAND_EXCLUSION_CANCEL:
        aside_cancel.id = command->id;
        message_set_body(&message.base, &aside_cancel.base);
        break;
    case COMMAND_EXCLUSION_END:
        aside_end.id = command->id;
        aside_end.outcome = text;
        message_set_body(&message.base, &aside_end.base);
        break;
    case COMMAND_INIT:
        init.node = command->node;
        init.discard_others = command->discard_others;
        init.by = by;
        message_set_body(&message.base, &init.base);
        break;
    case COMMAND_INIT_END:
        init_end.id = command->id;
        message_set_body(&message.base, &init_end.base);
        break;
    case COMMAND_WRITTEN:
        written.epoch = command->epoch;
        written.position = (char *)command->position;
        message_set_body(&message.base, &written.base);
        break;
    case COMMAND_RESTORE:
        restore.node = command->node;
        restore.epoch = command->epoch;
        restore.without_primary = command->without_primary;
        restore.reason = text;
        restore.by = by;
        message_set_body(&message.base, &restore.base);
        break;
    case COMMAND_RESTORE_STOP:
        restore_stop.id = command->id;
        restore_stop.epoch = command->epoch;
        message_set_body(&message.base, &restore_stop.base);
        break;
    case COMMAND_RESTORE_END:
        restore_end.id = command->id;
        restore_end.outcome = text;
        message_set_body(&message.base, &restore_end.base);
        break;
    case COMMAND_FORMER:
        former.node = command->node;
        former.name = text;
        message_set_body(&message.base, &former.base);
        break;
    case COMMAND_VIP:
        codec_vip_to_message(&command->vip, &vip);
        message_set_body(&message.base, &vip.base);
        break;
    case COMMAND_GALERA:
        message_set_body(&message.base, &galera_record_to_message(&command->galera, &galera)->base);
        galera.record.forced = command->galera.forced && level >= LEVEL_DOUBT;
        break;
    case COMMAND_DOUBT:
        doubt_to_message(&command->doubt, &doubt);
        message_set_body(&message.base, &doubt.base);
        break;
    case COMMAND_TRUST:
        trust.node = command->node;
        trust.by = by;
        message_set_body(&message.base, &trust.base);
        break;
    case COMMAND_PLACEMENT:
        placement_to_message(&command->placement, &placement);
        message_set_body(&message.base, &placement.base);
        break;
    case COMMAND_LEVEL:
        raise.level = command->level;
        message_set_body(&message.base, &raise.base);
        break;
    case COMMAND_PRIORITY:
        priority.name = (char *)command->priority.name;
        priority.value = command->priority.value;
        priority.node = command->node;
        priority.by = by;
        message_set_body(&message.base, &priority.base);
        break;
    case COMMAND_SETTINGS:
        settings.n_set = codec_settings_to_message(&command->settings.to, &settings_storage);
        settings.set = settings_storage.pointers;
        settings.unset = unset;
        for (unsigned i = 0; i < DYNAMIC_COUNT; i++)
            if (dynamic_has(command->settings.unset, i))
                unset[settings.n_unset++] = i;
        settings.by = by;
        message_set_body(&message.base, &settings.base);
        break;
    }
    if (mha__command__get_packed_size(&message) > size)
        return 0;
    return mha__command__pack(&message, out);
}

static bool settings_from_message(const Mha__SettingsCommand *message, struct dynamic_change *out)
{
    for (size_t i = 0; i < message->n_unset; i++) {
        if (message->unset[i] >= DYNAMIC_COUNT)
            return false;
        out->unset |= 1u << message->unset[i];
    }
    return codec_settings_from_message(message->set, message->n_set, &out->to) && !(out->to.set & out->unset);
}

static bool command_from_message(const Mha__Command *message, struct cluster_command *out)
{
    if (!codec_known(message) ||
        !codec_known(message->promote)) /* whichever body it has: all stand in that place */
        return false;
    switch (message->body_case) {
    case MHA__COMMAND__BODY_PROMOTE:
        out->kind = COMMAND_PROMOTE;
        out->node = message->promote->node;
        out->epoch = message->promote->epoch;
        out->replaces_epoch = message->promote->replaces_epoch;
        out->change = message->promote->kind;
        out->at_us = message->promote->at_us;
        return codec_copy_text(out->by, sizeof out->by, message->promote->by) &&
               codec_change_known(out->change) &&
               codec_sync_from_message(message->promote->sync, &out->sync) &&
               codec_copy_text(out->text, sizeof out->text, message->promote->reason);
    case MHA__COMMAND__BODY_OPENED:
        out->kind = COMMAND_OPENED;
        out->epoch = message->opened->epoch;
        out->incarnation = message->opened->incarnation;
        return codec_copy_text(out->position, sizeof out->position, message->opened->position);
    case MHA__COMMAND__BODY_SYNC:
        out->kind = COMMAND_SYNC;
        out->epoch = message->sync->epoch;
        return codec_sync_from_message(message->sync->sync, &out->sync) &&
               codec_copy_text(out->text, sizeof out->text, message->sync->reason);
    case MHA__COMMAND__BODY_SWITCHOVER:
        out->kind = COMMAND_SWITCHOVER;
        out->node = message->switchover->to;
        out->epoch = message->switchover->epoch;
        out->timeout_us = message->switchover->timeout_us;
        out->id = message->switchover->request;
        return codec_copy_text(out->by, sizeof out->by, message->switchover->by);
    case MHA__COMMAND__BODY_SWITCHOVER_END:
        out->kind = COMMAND_SWITCHOVER_END;
        out->id = message->switchover_end->id;
        return codec_copy_text(out->text, sizeof out->text, message->switchover_end->outcome);
    case MHA__COMMAND__BODY_PAUSE:
        out->kind = COMMAND_PAUSE;
        out->epoch = message->pause->epoch;
        out->length_us = message->pause->length_us;
        return true;
    case MHA__COMMAND__BODY_RESUME:
        out->kind = COMMAND_RESUME;
        out->id = message->resume->id;
        return true;
    case MHA__COMMAND__BODY_FORCE:
        out->kind = COMMAND_FORCE;
        out->node = message->force->node;
        out->old_primary_is_off = message->force->old_primary_is_off;
        out->epoch = message->force->epoch;
        return codec_copy_text(out->by, sizeof out->by, message->force->by);
    case MHA__COMMAND__BODY_FORCE_END:
        out->kind = COMMAND_FORCE_END;
        out->id = message->force_end->id;
        return codec_copy_text(out->text, sizeof out->text, message->force_end->outcome);
    case MHA__COMMAND__BODY_PHASES:
        if (!message->phases->phases || !codec_known(message->phases->phases))
            return false;
        out->kind = COMMAND_PHASES;
        out->epoch = message->phases->epoch;
        out->phases = codec_phases_from_message(message->phases->phases);
        out->outage_us = message->phases->outage_us;
        out->at_us = message->phases->at_us;
        return codec_copy_text(out->by, sizeof out->by, message->phases->by);
    case MHA__COMMAND__BODY_WRITTEN:
        out->kind = COMMAND_WRITTEN;
        out->epoch = message->written->epoch;
        return codec_copy_text(out->position, sizeof out->position, message->written->position);
    case MHA__COMMAND__BODY_ASIDE:
        out->kind = COMMAND_EXCLUSION;
        out->node = message->aside->node;
        out->aside = message->aside->kind;
        out->donor = message->aside->donor;
        out->by_operator = message->aside->by_operator;
        out->rate_mb = message->aside->rate_mb;
        out->discard = message->aside->discard;
        return codec_exclusion_known(out->aside) &&
               codec_copy_text(out->note, sizeof out->note, message->aside->note) &&
               codec_copy_text(out->text, sizeof out->text, message->aside->reason);
    case MHA__COMMAND__BODY_ASIDE_CANCEL:
        out->kind = COMMAND_EXCLUSION_CANCEL;
        out->id = message->aside_cancel->id;
        return true;
    case MHA__COMMAND__BODY_ASIDE_END:
        out->kind = COMMAND_EXCLUSION_END;
        out->id = message->aside_end->id;
        return codec_copy_text(out->text, sizeof out->text, message->aside_end->outcome);
    case MHA__COMMAND__BODY_INIT:
        out->kind = COMMAND_INIT;
        out->node = message->init->node;
        out->discard_others = message->init->discard_others;
        return codec_copy_text(out->by, sizeof out->by, message->init->by);
    case MHA__COMMAND__BODY_INIT_END:
        out->kind = COMMAND_INIT_END;
        out->id = message->init_end->id;
        return true;
    case MHA__COMMAND__BODY_RESTORE:
        out->kind = COMMAND_RESTORE;
        out->node = message->restore->node;
        out->epoch = message->restore->epoch;
        out->without_primary = message->restore->without_primary;
        return codec_copy_text(out->text, sizeof out->text, message->restore->reason) &&
               codec_copy_text(out->by, sizeof out->by, message->restore->by);
    case MHA__COMMAND__BODY_RESTORE_STOP:
        out->kind = COMMAND_RESTORE_STOP;
        out->id = message->restore_stop->id;
        out->epoch = message->restore_stop->epoch;
        return true;
    case MHA__COMMAND__BODY_RESTORE_END:
        out->kind = COMMAND_RESTORE_END;
        out->id = message->restore_end->id;
        return codec_copy_text(out->text, sizeof out->text, message->restore_end->outcome);
    case MHA__COMMAND__BODY_FORMER:
        out->kind = COMMAND_FORMER;
        out->node = message->former->node;
        return codec_copy_text(out->text, CLUSTER_NAME_BYTES, message->former->name);
    case MHA__COMMAND__BODY_VIP:
        out->kind = COMMAND_VIP;
        return codec_vip_from_message(message->vip, &out->vip);
    case MHA__COMMAND__BODY_GALERA:
        out->kind = COMMAND_GALERA;
        return galera_record_from_message(message->galera, &out->galera);
    case MHA__COMMAND__BODY_DOUBT:
        out->kind = COMMAND_DOUBT;
        return doubt_from_message(message->doubt, &out->doubt);
    case MHA__COMMAND__BODY_TRUST:
        out->kind = COMMAND_TRUST;
        out->node = message->trust->node;
        return codec_copy_text(out->by, sizeof out->by, message->trust->by);
    case MHA__COMMAND__BODY_PLACEMENT:
        out->kind = COMMAND_PLACEMENT;
        return placement_from_message(message->placement, &out->placement);
    case MHA__COMMAND__BODY_LEVEL:
        out->kind = COMMAND_LEVEL;
        out->level = message->level->level;
        return out->level <= LEVEL_NEWEST;
    case MHA__COMMAND__BODY_PRIORITY:
        out->kind = COMMAND_PRIORITY;
        out->node = message->priority->node;
        out->priority.value = message->priority->value;
        return codec_copy_text(out->priority.name, sizeof out->priority.name, message->priority->name) &&
               codec_copy_text(out->by, sizeof out->by, message->priority->by);
    case MHA__COMMAND__BODY_SETTINGS:
        out->kind = COMMAND_SETTINGS;
        return settings_from_message(message->settings, &out->settings) &&
               codec_copy_text(out->by, sizeof out->by, message->settings->by);
    default:
        return false;
    }
}

bool cluster_command_unpack(const uint8_t *data, size_t size, struct cluster_command *out)
{
    Mha__Command *message = mha__command__unpack(NULL, size, data);
    bool known;

    memset(out, 0, sizeof *out);
    if (!message)
        return false;
    known = command_from_message(message, out);
    mha__command__free_unpacked(message, NULL);
    return known;
}
