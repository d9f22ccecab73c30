/* Replacing the cluster's key while it serves (common/net/keyring.h).
 *
 * The operator carries the new key from host to host. The members could pass it on, but only under the old
 * key, which is replaced because somebody else may know it. Each verb changes the files of this host and has
 * the program here read them, and refuses what would leave a member without a key in common with this one. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/ctl/key_state.h"
#include "client/ctl/verbs.h"
#include "common/base/clock.h"
#include "common/base/foreign.h"

#define RECONNECT_US 5000000u
#define CATCH_UP_US 10000000u
#define RECHECK_US 20000u

struct rotation {
    struct ctl *ctl;
    const char *cluster; /* of an arbiter; "": its only one */
    bool force;
    Mha__ControlReply *before;
    const char *key_file;
    char next_file[PATH_MAX];
    struct keyring files; /* as they are */
    struct stat model;    /* of the key file */
    bool next_unreadable; /* that file is there, and holds no key */
    struct error err;
};

static enum ctl_exit ask_for_keys(const struct rotation *rotation, bool reload, Mha__ControlReply **reply)
{
    Mha__KeyRequest key = MHA__KEY_REQUEST__INIT;
    enum ctl_exit result;

    key.cluster = (char *)rotation->cluster;
    key.reload = reload;
    result = ctl_ask(rotation->ctl, &key.base, CTL_TIMEOUT_MS, reply);
    if (result != CTL_OK || ((*reply)->keys && key_state_self((*reply)->keys)))
        return result;
    fprintf(rotation->ctl->err, "mhactl: the response lists no keys; see `mhactl version`\n");
    control_client_reply_free(*reply);
    *reply = NULL;
    return CTL_UNREACHABLE;
}

/* For keyring_read_open. */
static const char *arbiter_of(const struct rotation *rotation)
{
    const Mha__KeyState *state = rotation->before->keys;

    return key_state_self(state)->arbiter ? state->cluster : NULL;
}

static enum error_code read_next_file(struct rotation *rotation)
{
    int fd;
    enum error_code code = foreign_open(rotation->next_file, 0, O_RDONLY, &fd, &rotation->err);

    if (code != ERR_OK)
        return errno == ENOENT ? ERR_OK : code;
    return keyring_read_open(fd, rotation->next_file, arbiter_of(rotation), &rotation->files, &rotation->err);
}

static enum error_code read_files(struct rotation *rotation)
{
    const Mha__KeyState *state = rotation->before->keys;

    rotation->key_file = state->key_file;
    if (state->shared_with[0])
        return error_set(&rotation->err, ERR_REFUSED,
                         "%s is also the key file of cluster \"%s\", whose members would be cut off; give "
                         "each cluster its own copy in arbiter.conf, and restart the arbiter",
                         state->key_file, state->shared_with);
    snprintf(rotation->next_file, sizeof rotation->next_file, "%s" KEYRING_NEXT_SUFFIX, state->key_file);
    TRY(key_state_read_file(state, &rotation->files, &rotation->model, &rotation->err));
    rotation->next_unreadable = read_next_file(rotation) != ERR_OK;
    return ERR_OK;
}

/* ---- the files ---- */

/* With the owner, group and mode of the key file, and whole or not at all. */
static enum error_code write_next_key(struct rotation *rotation, const struct key_line *key)
{
    const struct stat *model = &rotation->model;
    char text[KEY_LINE_BYTES];
    struct foreign_place place;
    enum error_code code;

    TRY(foreign_enter(rotation->next_file, 0, false, &place, &rotation->err));
    key_line_write(key, text);
    code = foreign_replace(&place,
                           &(struct file_order){.data = text,
                                                .size = strlen(text),
                                                .mode = model->st_mode & 0770,
                                                .owner = &(struct file_owner){model->st_uid, model->st_gid}},
                           &rotation->err);
    foreign_leave(&place);
    if (code != ERR_OK && errno == EPERM && geteuid() != 0)
        code = error_set(&rotation->err, ERR_IO, "%s cannot be given the owner of %s: %s; run this as root",
                         rotation->next_file, rotation->key_file, strerror(errno));
    explicit_bzero(text, sizeof text);
    return code;
}

static enum error_code put_next_key_in_place(struct rotation *rotation)
{
    struct foreign_place place;
    enum error_code code = ERR_OK;

    TRY(foreign_enter(rotation->key_file, 0, false, &place, &rotation->err));
    if (!file_rename(SPRINTF("%s" KEYRING_NEXT_SUFFIX, place.path), place.path))
        code = error_set(&rotation->err, ERR_IO, "%s cannot be replaced: %s", rotation->key_file,
                         strerror(errno));
    foreign_leave(&place);
    return code;
}

/* ---- the verbs ---- */

/* `kept`: the keys that this member would have afterwards. */
static enum error_code cuts_nobody_off(struct rotation *rotation, const struct keyring *kept)
{
    const Mha__KeyState *state = rotation->before->keys;
    const Mha__MemberKeys *self = key_state_self(state);
    enum key_drop drop = KEY_DROP_NONE;

    if (keyring_find(kept, self->fingerprints[0]) < 0)
        drop = KEY_DROP_OLD;
    else if (self->n_fingerprints > 1 && keyring_find(kept, self->fingerprints[1]) < 0)
        drop = KEY_DROP_NEXT;
    return rotation->force ? key_state_keeps_quorum(state, kept, drop, &rotation->err)
                           : key_state_allows(state, kept, drop, &rotation->err);
}

static enum error_code accept_next_key(struct rotation *rotation, const struct key_line *key)
{
    struct keyring *files = &rotation->files;

    if (keyring_find(files, key_line_fingerprint(key)) == 0)
        return error_set(
            &rotation->err, ERR_REFUSED,
            "that key is already in use here; the new one is in the file ending in " KEYRING_NEXT_SUFFIX
            ", on the host where `mhactl key rotate` created it");
    if (key->derived_from)
        TRY(key_state_allows_arbiter_key(rotation->before->keys, &rotation->err));
    keyring_put(files, 1, key);
    TRY(cuts_nobody_off(rotation, files));
    return write_next_key(rotation, key);
}

/* A second run makes no second key: half of the members might get the one, and half the other. */
static enum error_code make_next_key(struct rotation *rotation, const char *argument)
{
    const Mha__MemberKeys *ahead = key_state_ahead(rotation->before->keys, &rotation->files);
    const Mha__MemberKeys *behind = key_state_behind(rotation->before->keys);
    struct key_line key = {0};
    enum error_code code;

    (void)argument;
    if (arbiter_of(rotation))
        return error_set(&rotation->err, ERR_REFUSED,
                         "an arbiter must not know the cluster's key; run this on a database host");
    if (rotation->files.count == 2)
        return ERR_OK;
    /* An arbiter that has been taken over must not be able to keep its key. */
    if (behind && !(behind->arbiter && rotation->force))
        return error_set(&rotation->err, ERR_REFUSED,
                         "%s still accepts the previous key; run `mhactl key finish` there first",
                         behind->name);
    if (ahead && !(ahead->arbiter && rotation->force))
        return error_set(&rotation->err, ERR_REFUSED,
                         "%s already has a new key; install that one with `mhactl key add`, or drop it there "
                         "with `mhactl key cancel`",
                         ahead->name);
    code = key_random(key.key, &rotation->err);
    if (code == ERR_OK)
        code = accept_next_key(rotation, &key);
    explicit_bzero(&key, sizeof key);
    return code;
}

static enum error_code read_key(struct rotation *rotation, const char *path, struct key_line *key)
{
    bool piped = !path || strcmp(path, "-") == 0;
    FILE *file = piped ? rotation->ctl->in : ctl_open_input(path);
    char line[2 * KEY_LINE_BYTES] = "";
    bool sound;

    if (!file && !piped && key_line_parse(path, strlen(path), key))
        return error_set(&rotation->err, ERR_INVALID,
                         "give the key in a file or on standard input: every user can read a command line");
    if (!file)
        return error_set(&rotation->err, ERR_IO, "%s: %s", path, strerror(errno));
    if (piped && rotation->ctl->terminal)
        fputs(arbiter_of(rotation) ? "The line from `mhactl key arbiter`: "
                                   : "The new key, 64 hexadecimal digits: ",
              rotation->ctl->err);
    sound = fgets(line, sizeof line, file) && key_line_parse(line, strlen(line), key);
    explicit_bzero(line, sizeof line);
    if (!piped)
        fclose(file);
    return sound
               ? key_line_check(key, arbiter_of(rotation), piped ? "the input" : path, &rotation->err)
               : error_set(
                     &rotation->err, ERR_INVALID,
                     "%s contains no key of 64 hexadecimal digits; use the file named by `mhactl key rotate`",
                     piped ? "the input" : path);
}

static enum error_code import_next_key(struct rotation *rotation, const char *path)
{
    struct key_line key;
    enum error_code code = read_key(rotation, path, &key);

    if (code == ERR_OK)
        code = accept_next_key(rotation, &key);
    explicit_bzero(&key, sizeof key);
    return code;
}

/* The others go by the keys that the program runs with. A file that was copied here by hand is not among
 * them, and may be unreadable for the program; one that was removed still is. */
static enum error_code check_next_file(struct rotation *rotation)
{
    const Mha__MemberKeys *self = key_state_self(rotation->before->keys);
    const struct keyring *files = &rotation->files;

    if (files->count == 2 && !key_state_member_has(self, keyring_fingerprint(files, 1)))
        return error_set(&rotation->err, ERR_REFUSED,
                         "the program here has not loaded the new key; run `mhactl key add %s` first",
                         rotation->next_file);
    if (files->count == 1 && self->n_fingerprints > 1 && keyring_find(files, self->fingerprints[1]) < 0)
        return error_set(&rotation->err, ERR_REFUSED,
                         "%s is missing; install the new key on this host again with `mhactl key add`",
                         rotation->next_file);
    return ERR_OK;
}

/* It takes the members a second or two to find that out. */
static enum error_code await_catching_up(struct rotation *rotation)
{
    uint64_t until_us = clock_now_us() + CATCH_UP_US;
    enum error_code code = key_state_has_caught_up(rotation->before->keys, &rotation->err);
    Mha__ControlReply *reply;

    while (code != ERR_OK && clock_now_us() < until_us) {
        usleep(RECHECK_US);
        if (ask_for_keys(rotation, false, &reply) != CTL_OK)
            break;
        code = key_state_has_caught_up(reply->keys, &rotation->err);
        control_client_reply_free(reply);
    }
    return code;
}

static enum error_code retire_old_key(struct rotation *rotation, const char *argument)
{
    const Mha__MemberKeys *ahead = key_state_ahead(rotation->before->keys, &rotation->files);
    struct keyring kept = {.count = 1};
    enum error_code code;

    (void)argument;
    if (rotation->next_unreadable)
        return ERR_INVALID;
    TRY(check_next_file(rotation));
    if (rotation->files.count == 1 && ahead && !ahead->arbiter)
        return error_set(&rotation->err, ERR_REFUSED,
                         "this host lacks the new key, which %s has; install it with `mhactl key add` first",
                         ahead->name);
    if (rotation->files.count == 1)
        return ERR_OK;
    memcpy(kept.keys[0], rotation->files.keys[1], NET_KEY_BYTES);
    kept.derived_from[0] = rotation->files.derived_from[1];
    code = cuts_nobody_off(rotation, &kept);
    explicit_bzero(&kept, sizeof kept);
    if (code == ERR_OK && !rotation->force)
        code = await_catching_up(rotation);
    return code == ERR_OK ? put_next_key_in_place(rotation) : code;
}

static enum error_code discard_next_key(struct rotation *rotation, const char *argument)
{
    (void)argument;
    rotation->files.count = 1;
    TRY(cuts_nobody_off(rotation, &rotation->files));
    return foreign_remove(rotation->next_file, 0, &rotation->err);
}

typedef enum error_code key_change(struct rotation *rotation, const char *argument);

/* The members learn of the change as this one dials them again; the next command, on another host, counts on
 * that. */
static enum ctl_exit reload_keys(const struct rotation *rotation, Mha__ControlReply **reply)
{
    uint64_t until_us = clock_now_us() + RECONNECT_US;
    enum ctl_exit result = ask_for_keys(rotation, true, reply);

    while (result == CTL_OK && !key_state_reconnected(rotation->before->keys, (*reply)->keys) &&
           clock_now_us() < until_us) {
        control_client_reply_free(*reply);
        usleep(RECHECK_US);
        result = ask_for_keys(rotation, false, reply);
    }
    return result;
}

/* `change` NULL: it only looks. */
static enum ctl_exit change_keys(struct rotation *rotation, key_change *change, const char *argument)
{
    struct ctl *ctl = rotation->ctl;
    Mha__ControlReply *after = NULL;
    enum ctl_exit result = CTL_OK;

    if (change) {
        enum error_code code = read_files(rotation);
        if (code == ERR_OK)
            code = change(rotation, argument);
        if (code != ERR_OK) {
            fprintf(ctl->err, "mhactl: %s\n", rotation->err.text);
            return code == ERR_REFUSED ? CTL_REFUSED : CTL_USAGE;
        }
        result = reload_keys(rotation, &after);
    }
    if (result == CTL_OK && ctl->json)
        result = ctl_print_json(ctl, key_state_to_json((after ? after : rotation->before)->keys));
    else if (result == CTL_OK)
        key_state_print(ctl, (after ? after : rotation->before)->keys);
    control_client_reply_free(after);
    return result;
}

static enum ctl_exit take_step(struct ctl *ctl, const struct command_line *line, key_change *change)
{
    struct rotation rotation = {
        .ctl = ctl, .cluster = option_text(line, "cluster"), .force = option_is_given(line, "force")};
    enum ctl_exit result;

    result = ask_for_keys(&rotation, false, &rotation.before);
    if (result != CTL_OK)
        return result;
    result = change_keys(&rotation, change, line->word_count ? line->words[0] : NULL);
    control_client_reply_free(rotation.before);
    explicit_bzero(&rotation.files, sizeof rotation.files);
    return result;
}

static enum ctl_exit show_keys(struct ctl *ctl, const struct command_line *line)
{
    return take_step(ctl, line, NULL);
}

static enum ctl_exit start_rotation(struct ctl *ctl, const struct command_line *line)
{
    return take_step(ctl, line, make_next_key);
}

static enum ctl_exit add_key(struct ctl *ctl, const struct command_line *line)
{
    return take_step(ctl, line, import_next_key);
}

static enum ctl_exit finish_rotation(struct ctl *ctl, const struct command_line *line)
{
    return take_step(ctl, line, retire_old_key);
}

static enum ctl_exit cancel_rotation(struct ctl *ctl, const struct command_line *line)
{
    return take_step(ctl, line, discard_next_key);
}

static const struct usage_option status_options[] = {
    {"cluster", "NAME", .help = "one of an arbiter's clusters"},
    {"force", .help = "has no effect on this command"},
    {0}};

static const struct usage_option change_options[] = {
    {"cluster", "NAME", .help = "one of an arbiter's clusters"},
    {"force", .help = "even if that may cut a member off, unless this one would lose its quorum"},
    {0}};

static const struct usage status_usage = {
    .name = "key status",
    .purpose = "show each member's keys, and the commands still to be run",
    .options = status_options,
    .examples = {"key status"},
};
const struct ctl_verb ctl_key_status = {&status_usage, VERB_LOCAL, .run = show_keys};

static const struct usage rotate_usage = {
    .name = "key rotate",
    .purpose = "start replacing the cluster key, and print the commands to run next",
    .options = change_options,
    .examples = {"key rotate"},
};
const struct ctl_verb ctl_key_rotate = {&rotate_usage, VERB_LOCAL, .run = start_rotation};

static const struct usage add_usage = {
    .name = "key add",
    .purpose = "on each other member: accept the new key too",
    .words = {{.value = "[FILE]", .help = "the new key; default: standard input", .offers = OFFER_FILES}},
    .place = WORD_OPTIONAL,
    .options = change_options,
    .examples = {"key add shop.key.next"},
};
const struct ctl_verb ctl_key_add = {&add_usage, VERB_LOCAL, .run = add_key};

static const struct usage finish_usage = {
    .name = "key finish",
    .purpose = "on each member, once all have the new key: drop the old one",
    .options = change_options,
    .examples = {"key finish"},
};
const struct ctl_verb ctl_key_finish = {&finish_usage, VERB_LOCAL, .run = finish_rotation};

static const struct usage cancel_usage = {
    .name = "key cancel",
    .purpose = "discard the new key on this member",
    .options = change_options,
    .examples = {"key cancel"},
};
const struct ctl_verb ctl_key_cancel = {&cancel_usage, VERB_LOCAL, .run = cancel_rotation};
