#include "common/group/keys.h"

#include <string.h>

#include "common/base/log.h"

static unsigned count_common(const struct keyring *a, const struct keyring *b)
{
    unsigned common = 0;

    for (unsigned i = 0; i < a->count; i++)
        common += keyring_find(b, keyring_fingerprint(a, i)) >= 0;
    return common;
}

static void log_keys(const char *cluster, const struct keyring *keyring)
{
    char texts[KEYRING_KEYS_MAX][KEY_FINGERPRINT_TEXT_BYTES] = {""};

    for (unsigned i = 0; i < keyring->count; i++)
        key_fingerprint_text(keyring_fingerprint(keyring, i), texts[i]);
    log_notice("cluster \"%s\": the key is %s%s%s", cluster, texts[0],
               keyring->count > 1 ? ", and the next one " : ", and no other is accepted", texts[1]);
}

static enum error_code reload_keys(struct raft_group *group, const struct group_settings *settings,
                                   struct error *err)
{
    const struct keyring *present = group_keyring(group);
    struct keyring read = {0};
    enum error_code code = keyring_read(settings->key_file, group_settings_arbiter_of(settings), &read, err);

    if (code == ERR_OK && count_common(&read, present) == 0)
        code = error_set(err, ERR_REFUSED,
                         "%s holds none of the keys that %s runs with, and would cut it off; restore the old "
                         "file, or restart the program if the file is right",
                         settings->key_file, settings->node);
    if (code == ERR_OK && !keyring_equal(&read, present) &&
        (code = group_set_keys(group, &read, err)) == ERR_OK)
        log_keys(settings->cluster, &read);
    explicit_bzero(&read, sizeof read);
    return code;
}

void group_answer_keys(struct raft_group *group, const struct group_settings *settings, bool reload,
                       struct group_keys *storage, Mha__ControlReply *reply)
{
    Mha__KeyState *state = &storage->state;

    if (reload && reload_keys(group, settings, &storage->err) != ERR_OK) {
        reply->error = storage->err.text;
        return;
    }
    mha__key_state__init(state);
    state->cluster = (char *)settings->cluster;
    state->key_file = (char *)settings->key_file;
    if (group_needs_old_key(group, storage->needs_old_key, sizeof storage->needs_old_key))
        state->needs_old_key = storage->needs_old_key;
    state->members = storage->pointers;
    state->n_members = group_member_count(group);
    for (unsigned i = 0; i < state->n_members; i++) {
        Mha__MemberKeys *out = storage->pointers[i] = &storage->members[i];
        struct group_member member;

        group_member_at(group, i, &member);
        mha__member_keys__init(out);
        out->name = (char *)member.name;
        out->self = member.self;
        out->arbiter = member.arbiter;
        out->takes_no_arbiter_key = member.takes_no_arbiter_key;
        out->connected = group_member_keys(group, member.name, &storage->keys[i]) && member.connected;
        out->fingerprints = storage->keys[i].fingerprints;
        out->for_arbiter = storage->for_arbiter[i];
        out->n_fingerprints = out->n_for_arbiter = storage->keys[i].count;
        for (unsigned k = 0; k < out->n_for_arbiter; k++)
            out->for_arbiter[k] = storage->keys[i].for_arbiter[k];
    }
    reply->keys = state;
}
