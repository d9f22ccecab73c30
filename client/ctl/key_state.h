/* key_state.h - what a KeyState (control.proto) means while the cluster's key is being replaced: who has
 * which key, what may be done without cutting a member off, and what comes next. */
#ifndef MHA_CLIENT_CTL_KEY_STATE_H
#define MHA_CLIENT_CTL_KEY_STATE_H

#include <sys/stat.h>

#include "client/ctl/ctl.h"
#include "common/net/keyring.h"

/* The member that answered; NULL: it is missing, or names no key. The functions below need it. */
const Mha__MemberKeys *key_state_self(const Mha__KeyState *state);
bool key_state_member_has(const Mha__MemberKeys *member, uint64_t fingerprint);

/* The key in force, from the file that the program names. That program has fewer rights than we do, so the file is
 * read through foreign.h, and must hold the program's key: ERR_REFUSED otherwise. */
enum error_code key_state_read_file(const Mha__KeyState *state, struct keyring *out, struct stat *facts,
                                    struct error *err);

/* Another member that has our key in force and a next one that `own` lacks; NULL: none. */
const Mha__MemberKeys *key_state_ahead(const Mha__KeyState *state, const struct keyring *own);
/* Another member for which our key in force is still the next one; NULL: none. */
const Mha__MemberKeys *key_state_behind(const Mha__KeyState *state);

/* Which of the keys that this member runs with is not kept. */
enum key_drop { KEY_DROP_NONE, KEY_DROP_OLD, KEY_DROP_NEXT };

/* May this member continue with only `kept`? ERR_REFUSED, with the remedy, where a member has none of them,
 * or is not connected and may have none. One that does not name its keys has the old key only. */
enum error_code key_state_allows(const Mha__KeyState *state, const struct keyring *kept, enum key_drop drop,
                                 struct error *err);
/* key_state_allows for --force: ERR_REFUSED only where it reaches most members now, and would not then. */
enum error_code key_state_keeps_quorum(const Mha__KeyState *state, const struct keyring *kept,
                                       enum key_drop drop, struct error *err);
/* May this member, an arbiter, take an arbiter's key? ERR_REFUSED where a program is too old for that. */
enum error_code key_state_allows_arbiter_key(const Mha__KeyState *state, struct error *err);
/* Without an arbiter's key nothing is sealed. ERR_REFUSED: a database host may still need what the old key sealed. */
enum error_code key_state_has_caught_up(const Mha__KeyState *state, struct error *err);
/* All that were connected `before` are so `now`. */
bool key_state_reconnected(const Mha__KeyState *before, const Mha__KeyState *now);

/* A table of the members, and the commands that come next. */
void key_state_print(const struct ctl *ctl, const Mha__KeyState *state);
json_t *key_state_to_json(const Mha__KeyState *state); /* NULL: no memory */

#endif
