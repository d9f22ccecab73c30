#include "galera/position.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"

#define UUID_LENGTH (sizeof WSREP_ZERO_UUID - 1)

static bool take_uuid(const char *text, struct wsrep_position *out)
{
    for (size_t i = 0; i < UUID_LENGTH; i++)
        if (WSREP_ZERO_UUID[i] == '-' ? text[i] != '-' : text_hex_digit(text[i]) < 0)
            return false;
    if (strncmp(text, WSREP_ZERO_UUID, UUID_LENGTH) != 0)
        memcpy(out->uuid, text, UUID_LENGTH);
    return true;
}

/* Returns what follows it; NULL: there is no number. */
static const char *take_seqno(const char *text, struct wsrep_position *out)
{
    char *end;

    errno = 0;
    out->seqno = strtoll(text, &end, 10);
    return end == text || errno || out->seqno < -1 ? NULL : end;
}

bool wsrep_position_parse(const char *text, struct wsrep_position *out)
{
    struct wsrep_position found = WSREP_NO_POSITION;
    const char *rest;

    if (!take_uuid(text, &found) || text[UUID_LENGTH] != ':')
        return false;
    rest = take_seqno(text + UUID_LENGTH + 1, &found);
    if (!rest || rest[strspn(rest, ",-0123456789")] || strlen(rest) >= sizeof found.gtid)
        return false;
    strcpy(found.gtid, rest);
    *out = found.uuid[0] && found.seqno >= 0 ? found : WSREP_NO_POSITION;
    return true;
}

static const char *value_of(const char *grastate, const char *label)
{
    const char *at = strstr(grastate, label);

    if (!at)
        return "";
    at += strlen(label);
    return at + strspn(at, " \t");
}

struct wsrep_position wsrep_position_saved(const char *grastate)
{
    struct wsrep_position saved = WSREP_NO_POSITION;
    const char *rest;

    if (!take_uuid(value_of(grastate, "\nuuid:"), &saved) || !saved.uuid[0])
        return saved;
    rest = take_seqno(value_of(grastate, "\nseqno:"), &saved);
    if (!rest || *rest != '\n')
        saved.seqno = -1;
    return saved;
}

static bool transfer_was_cut(const struct datadir_facts *facts)
{
    if (facts->stage == RUN_FLUSHING)
        return true;
    /* Galera removes the uuid before it asks for a transfer, and writes one when that is complete. */
    if (facts->saved.uuid[0])
        return facts->sst_folder && !facts->system_tables;
    switch (facts->stage) {
    case RUN_NONE:
        return facts->sst_folder || facts->sst_flag;
    case RUN_JOINING:
    case RUN_JOINING_CLEAN:
        return facts->changed && !facts->barred;
    default:
        return facts->stage == RUN_INCOMPLETE;
    }
}

enum datadir_verdict datadir_judge(const struct datadir_facts *facts)
{
    bool untouched = facts->stage == RUN_NONE || (facts->stage == RUN_JOINING_CLEAN && !facts->changed);

    if (transfer_was_cut(facts))
        return DATADIR_REMAINS;
    if (!facts->system_tables)
        return facts->user_databases ? DATADIR_DAMAGED : DATADIR_EMPTY;
    if (facts->disowned)
        return DATADIR_DISOWNED;
    return untouched && facts->saved.seqno >= 0 ? DATADIR_CLEAN : DATADIR_NEEDS_RECOVERY;
}

enum datadir_standing datadir_standing(const struct datadir_facts *facts,
                                       const struct wsrep_position *position)
{
    if (strcmp(facts->saved.uuid, position->uuid) == 0)
        return STANDING_SOUND;
    if (facts->saved.uuid[0] || !facts->has_grastate)
        return STANDING_UNSAFE;
    if (facts->noted)
        return facts->noted;
    return facts->left_group ? STANDING_INCONSISTENT : STANDING_UNSAFE;
}

bool datadir_has_data(const struct datadir_facts *facts)
{
    /* Without the launcher's note, the flag may be that of an IST. */
    return facts->user_databases &&
           (!transfer_was_cut(facts) || (facts->stage == RUN_NONE && !facts->sst_folder));
}

bool datadir_is_own_table(const char *name, uint64_t bytes)
{
    /* An empty ARCHIVE table has no fixed size. */
    static const struct {
        const char *extension;
        uint64_t empty_bytes;
    } engines[] = {{".MYD", 0}, {".MAD", 8192}, {".CSV", 0}, {".ARZ", 0}};
    const char *extension = strrchr(name, '.');

    for (size_t i = 0; extension && name[0] != '#' && i < sizeof engines / sizeof engines[0]; i++)
        if (strcmp(extension, engines[i].extension) == 0)
            return bytes && bytes != engines[i].empty_bytes;
    return false;
}
