#include "agent/cluster/galera_record.h"

#include <string.h>

#include "agent/cluster/codec_parts.h"

Mha__GaleraRecord *galera_record_to_message(const struct galera_record *record,
                                            struct galera_record_message *out)
{
    Mha__GaleraRecord *message = &out->record;

    mha__galera_record__init(message);
    message->version = record->version;
    message->uuid = (char *)record->uuid;
    message->conf_id = record->conf_id;
    message->seqno = record->seqno;
    message->n_members = record->member_count;
    message->members = (uint64_t *)record->members;
    message->unmanaged = record->unmanaged;
    message->lazy_commits = record->lazy_commits;
    message->several_writers = record->several_writers;
    message->keeper = record->keeper;
    message->epoch = record->epoch;
    message->bootstrap_term = record->bootstrap_term;
    message->forced = record->forced;
    message->abandoned_uuid = (char *)record->abandoned_uuid;
    message->n_forks = record->fork_count;
    message->forks = out->pointers;
    for (unsigned i = 0; i < record->fork_count; i++) {
        mha__galera_fork__init(&out->forks[i]);
        out->forks[i].name = (char *)record->forks[i].name;
        out->forks[i].seqno = record->forks[i].seqno;
        out->forks[i].forced = record->forks[i].forced;
        out->pointers[i] = &out->forks[i];
    }
    return message;
}

bool galera_record_from_message(const Mha__GaleraRecord *message, struct galera_record *out)
{
    if (!codec_known(message) || message->n_members > GALERA_NODES_MAX || message->n_forks > GALERA_NODES_MAX)
        return false;
    memset(out, 0, sizeof *out);
    out->version = message->version;
    out->conf_id = message->conf_id;
    out->seqno = message->seqno;
    out->unmanaged = message->unmanaged;
    out->lazy_commits = message->lazy_commits;
    out->several_writers = message->several_writers;
    out->keeper = message->keeper;
    out->epoch = message->epoch;
    out->bootstrap_term = message->bootstrap_term;
    out->forced = message->forced;
    for (size_t i = 0; i < message->n_members; i++)
        out->members[out->member_count++] = message->members[i];
    for (size_t i = 0; i < message->n_forks; i++) {
        struct galera_fork *fork = &out->forks[out->fork_count++];
        fork->seqno = message->forks[i]->seqno;
        fork->forced = message->forks[i]->forced;
        if (!codec_known(message->forks[i]) ||
            !codec_copy_text(fork->name, sizeof fork->name, message->forks[i]->name))
            return false;
    }
    return codec_copy_text(out->uuid, sizeof out->uuid, message->uuid) &&
           codec_copy_text(out->abandoned_uuid, sizeof out->abandoned_uuid, message->abandoned_uuid);
}

void galera_record_opened(struct galera_record *record, uint64_t node, uint64_t epoch)
{
    if (!record->version)
        return;
    record->version++;
    record->keeper = node;
    record->epoch = epoch;
    record->forced = false;
}

void galera_record_restored(struct galera_record *record, uint64_t node, uint64_t epoch)
{
    const struct galera_record before = *record;

    if (!before.version)
        return;
    memset(record, 0, sizeof *record);
    record->version = before.version + 1;
    record->keeper = record->members[record->member_count++] = node;
    record->bootstrap_term = epoch;
    strcpy(record->abandoned_uuid, before.uuid[0] ? before.uuid : before.abandoned_uuid);
}
