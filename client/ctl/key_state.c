#include "client/ctl/key_state.h"

#include <fcntl.h>
#include <string.h>

#include "client/ctl/table.h"
#include "common/base/foreign.h"
#include "common/base/quote.h"

const Mha__MemberKeys *key_state_self(const Mha__KeyState *state)
{
    for (size_t i = 0; i < state->n_members; i++)
        if (state->members[i]->self && state->members[i]->n_fingerprints > 0)
            return state->members[i];
    return NULL;
}

bool key_state_member_has(const Mha__MemberKeys *member, uint64_t fingerprint)
{
    for (size_t i = 0; i < member->n_fingerprints; i++)
        if (member->fingerprints[i] == fingerprint)
            return true;
    return false;
}

const Mha__MemberKeys *key_state_ahead(const Mha__KeyState *state, const struct keyring *own)
{
    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];
        if (!member->self && member->n_fingerprints > 1 && keyring_find(own, member->fingerprints[0]) == 0 &&
            keyring_find(own, member->fingerprints[1]) < 0)
            return member;
    }
    return NULL;
}

const Mha__MemberKeys *key_state_behind(const Mha__KeyState *state)
{
    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];
        if (member->n_fingerprints > 1 && member->fingerprints[1] == key_state_self(state)->fingerprints[0])
            return member;
    }
    return NULL;
}

static bool shares_key(const Mha__MemberKeys *member, const struct keyring *keyring)
{
    for (size_t i = 0; i < member->n_fingerprints; i++)
        if (keyring_find(keyring, member->fingerprints[i]) >= 0)
            return true;
    return false;
}

static bool is_cut_off(const Mha__MemberKeys *member, const struct keyring *kept, enum key_drop drop)
{
    if (member->self)
        return false;
    return member->n_fingerprints > 0 ? !shares_key(member, kept) : drop == KEY_DROP_OLD;
}

/* A member drops the old key only once all have the new one. */
static bool one_may_have_finished(const Mha__KeyState *state)
{
    uint64_t next = key_state_self(state)->fingerprints[1];

    for (size_t i = 0; i < state->n_members; i++)
        if (state->members[i]->connected && !key_state_member_has(state->members[i], next))
            return false;
    return true;
}

static enum error_code explain_cut_off(const Mha__MemberKeys *member, enum key_drop drop, struct error *err)
{
    if (drop != KEY_DROP_OLD)
        return error_set(
            err, ERR_REFUSED,
            "%s has already dropped the old key and would be cut off; continue with `mhactl key finish`",
            member->name);
    if (member->n_fingerprints > 0)
        return error_set(err, ERR_REFUSED,
                         "%s lacks the new key and would be cut off; install it there with `mhactl key add`",
                         member->name);
    return error_set(err, ERR_REFUSED,
                     "%s runs a version that supports only one key and would be cut off; upgrade it first",
                     member->name);
}

/* --force is named only once nothing else stands in the way: it would override that, too. */
enum error_code key_state_allows(const Mha__KeyState *state, const struct keyring *kept, enum key_drop drop,
                                 struct error *err)
{
    const Mha__MemberKeys *away = NULL;

    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];

        if (!member->connected && member->n_fingerprints == 0)
            away = member;
        else if (is_cut_off(member, kept, drop))
            return explain_cut_off(member, drop, err);
    }
    if (away && drop == KEY_DROP_OLD)
        return error_set(
            err, ERR_REFUSED,
            "%s is not connected, and may lack the new key; wait until it is back, or add --force "
            "and copy the new %s there before its program starts",
            away->name, state->key_file);
    if (away && drop == KEY_DROP_NEXT && one_may_have_finished(state))
        return error_set(
            err, ERR_REFUSED,
            "%s is not connected, and may have dropped the old key; wait until it is back, or add "
            "--force and copy %s there before its program starts",
            away->name, state->key_file);
    return ERR_OK;
}

enum error_code key_state_read_file(const Mha__KeyState *state, struct keyring *out, struct stat *facts,
                                    struct error *err)
{
    const Mha__MemberKeys *self = key_state_self(state);
    int fd;

    *out = (struct keyring){0};
    TRY(foreign_open(state->key_file, 0, O_RDONLY, &fd, err));
    fstat(fd, facts);
    TRY(keyring_read_open(fd, state->key_file, self && self->arbiter ? state->cluster : NULL, out, err));
    if (!self || !key_state_member_has(self, keyring_fingerprint(out, 0)))
        return error_set(err, ERR_REFUSED,
                         "%s does not contain the key that the running program uses; restore the old file, "
                         "or restart the program if the file is right",
                         state->key_file);
    return ERR_OK;
}

enum error_code key_state_keeps_quorum(const Mha__KeyState *state, const struct keyring *kept,
                                       enum key_drop drop, struct error *err)
{
    const Mha__MemberKeys *lost = NULL;
    size_t before = 0, after = 0;
    struct error why;

    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];

        if (!member->self && !member->connected)
            continue;
        before++;
        if (is_cut_off(member, kept, drop))
            lost = member;
        else
            after++;
    }
    if (!lost || 2 * before <= state->n_members || 2 * after > state->n_members)
        return ERR_OK;
    explain_cut_off(lost, drop, &why);
    return error_set(err, ERR_REFUSED, "--force is refused, as this member would lose its quorum: %.300s",
                     why.text);
}

static bool is_for_arbiter(const Mha__MemberKeys *member, size_t which)
{
    return which < member->n_for_arbiter && member->for_arbiter[which];
}

/* A member that cannot work with an arbiter's key; NULL: none is known. */
static const Mha__MemberKeys *find_older(const Mha__KeyState *state)
{
    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];
        if (member->takes_no_arbiter_key || (member->self && member->n_for_arbiter == 0))
            return member;
    }
    return NULL;
}

enum error_code key_state_allows_arbiter_key(const Mha__KeyState *state, struct error *err)
{
    const Mha__MemberKeys *older = find_older(state);

    if (!older)
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "%s runs a version that is too old for an arbiter's key; upgrade and restart it first",
                     older->name);
}

enum error_code key_state_has_caught_up(const Mha__KeyState *state, struct error *err)
{
    for (size_t i = 0; i < state->n_members && state->needs_old_key[0]; i++)
        if (is_for_arbiter(state->members[i], 0) || is_for_arbiter(state->members[i], 1))
            return error_set(
                err, ERR_REFUSED,
                "%s; without the old key, a host that is behind cannot catch up from the arbiter. "
                "See `mhactl status` on a database host, then run this again",
                state->needs_old_key);
    return ERR_OK;
}

bool key_state_reconnected(const Mha__KeyState *before, const Mha__KeyState *now)
{
    for (size_t i = 0; i < before->n_members; i++)
        for (size_t k = 0; k < now->n_members; k++)
            if (before->members[i]->connected && !now->members[k]->connected &&
                strcmp(before->members[i]->name, now->members[k]->name) == 0)
                return false;
    return true;
}

/* ---- printing ---- */

static void print_command(const struct ctl *ctl, const Mha__KeyState *state, const Mha__MemberKeys *member,
                          const char *verb)
{
    const char *next_file = PASTED(SHELL, SPRINTF("%s" KEYRING_NEXT_SUFFIX, state->key_file));
    const char *cluster = PASTED(SHELL, state->cluster); /* once more for the shell behind ssh */
    bool adds = strcmp(verb, "add") == 0;
    struct error why_not;

    if (adds && key_state_self(state)->arbiter) { /* its key is of no use to them */
        fprintf(ctl->out,
                "  # %s: `mhactl key status` on a database host with the new key prints the command\n",
                member->name);
        return;
    }
    if (adds && member->arbiter && key_state_allows_arbiter_key(state, &why_not) != ERR_OK)
        fprintf(ctl->out, "  # %s\n", why_not.text);
    fputs("  ", ctl->out);
    if (adds && member->arbiter)
        fprintf(ctl->out, "mhactl key arbiter %s | ", next_file);
    if (!member->self)
        fprintf(ctl->out, "ssh %s ", PASTED(SHELL, member->name));
    fprintf(ctl->out, "mhactl key %s", verb);
    if (member->arbiter) /* it may serve several */
        fprintf(ctl->out, " --cluster %s", member->self ? cluster : PASTED(SHELL, cluster));
    if (adds && !member->arbiter)
        fprintf(ctl->out, " <%s", next_file);
    fputc('\n', ctl->out);
}

static void print_next_steps(const struct ctl *ctl, const Mha__KeyState *state)
{
    const Mha__MemberKeys *self = key_state_self(state);
    uint64_t newest = self->fingerprints[self->n_fingerprints - 1];
    unsigned lacking = 0, unfinished = 0;

    for (size_t i = 0; i < state->n_members && self->n_fingerprints == 1; i++) {
        const Mha__MemberKeys *member = state->members[i];

        if (member->n_fingerprints > 1 && member->fingerprints[0] == newest) {
            fprintf(ctl->out,
                    "\n"
                    "%s has a new key, which this host lacks. To see the remaining commands, run:\n",
                    member->name);
            print_command(ctl, state, member, "status");
            break;
        }
    }
    for (size_t i = 0; i < state->n_members; i++) {
        if (self->n_fingerprints < 2 || key_state_member_has(state->members[i], newest))
            continue;
        if (lacking++ == 0)
            fprintf(ctl->out, "\n"
                              "Install the new key on the other members:\n");
        print_command(ctl, state, state->members[i], "add");
    }
    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];
        bool has_both = member->n_fingerprints > 1 && member->fingerprints[1] == newest;

        if (!has_both && (self->n_fingerprints < 2 || key_state_member_has(member, newest)))
            continue;
        if (unfinished++ == 0)
            fprintf(ctl->out,
                    lacking ? "Then drop the old key:\n" : "\nThe old key is still accepted; drop it:\n");
        print_command(ctl, state, member, "finish");
    }
}

void key_state_print(const struct ctl *ctl, const Mha__KeyState *state)
{
    static const char *const headings[] = {"MEMBER", "KEY", "NEXT KEY"};
    static struct table table;

    table_start(&table, 3, headings);
    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];

        table_add_row(&table);
        table_set(&table, 0, CTL_BOLD, "%s", member->name);
        for (unsigned k = 0; k < KEYRING_KEYS_MAX; k++) {
            char text[KEY_FINGERPRINT_TEXT_BYTES] = "-";
            if (k < member->n_fingerprints)
                key_fingerprint_text(member->fingerprints[k], text);
            table_set(&table, 1 + k, CTL_PLAIN, "%s%s", text,
                      is_for_arbiter(member, k) ? " (arbiter's)" : "");
        }
        if (member->n_fingerprints == 0)
            table_set(&table, 1, CTL_YELLOW, "%s", member->connected ? "an older version" : "not connected");
    }
    table_print(&table, ctl);
    print_next_steps(ctl, state);
}

static json_t *fingerprint_json(const Mha__MemberKeys *member, size_t which)
{
    char text[KEY_FINGERPRINT_TEXT_BYTES];

    if (which >= member->n_fingerprints)
        return json_null();
    key_fingerprint_text(member->fingerprints[which], text);
    return json_string(text);
}

json_t *key_state_to_json(const Mha__KeyState *state)
{
    json_t *members = json_array();

    for (size_t i = 0; i < state->n_members; i++) {
        const Mha__MemberKeys *member = state->members[i];
        json_array_append_new(members,
                              json_pack("{s:o s:b s:b s:o s:o s:b s:b}", "name", text_to_json(member->name),
                                        "self", member->self, "connected", member->connected, "key",
                                        fingerprint_json(member, 0), "next_key", fingerprint_json(member, 1),
                                        "key_only_votes", is_for_arbiter(member, 0), "next_key_only_votes",
                                        is_for_arbiter(member, 1)));
    }
    return json_pack("{s:o s:o s:o}", "cluster", text_to_json(state->cluster), "key_file",
                     text_to_json(state->key_file), "members", members);
}
