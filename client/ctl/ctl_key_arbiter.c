/* `mhactl key arbiter`: the key that an arbiter gets in place of the cluster's (common/net/keyring.h). */
#include <fcntl.h>
#include <string.h>

#include "client/ctl/key_state.h"
#include "client/ctl/verbs.h"
#include "common/base/foreign.h"
#include "common/group/membership.h"

/* `path` NULL: the file that `state` names. */
static enum error_code read_cluster_key(const char *path, const Mha__KeyState *state, struct keyring *out,
                                        struct error *err)
{
    if (path)
        return keyring_read_open(foreign_open_typed(path, O_RDONLY | O_NONBLOCK), path, NULL, out, err);
    TRY(key_state_read_file(state, out, &(struct stat){0}, err));
    return key_line_check(&(struct key_line){.derived_from = out->derived_from[0]}, NULL, state->key_file,
                          err);
}

static enum ctl_exit print_arbiter_key(struct ctl *ctl, const char *path, const Mha__KeyState *state,
                                       const char *cluster)
{
    struct keyring read = {0};
    struct key_line derived;
    char text[KEY_LINE_BYTES];
    struct error err;

    if (strlen(cluster) >= NET_CLUSTER_BYTES || !group_name_valid(cluster))
        return ctl_fail(ctl, CTL_USAGE, "mhactl key arbiter: no cluster can have that name\n");
    if (read_cluster_key(path, state, &read, &err) != ERR_OK)
        return ctl_fail(ctl, err.code == ERR_REFUSED ? CTL_REFUSED : CTL_USAGE, "mhactl: %s\n", err.text);
    key_derive_for_arbiter(read.keys[0], cluster, &derived);
    key_line_write(&derived, text);
    fputs(text, ctl->out);
    explicit_bzero(&read, sizeof read);
    explicit_bzero(&derived, sizeof derived);
    explicit_bzero(text, sizeof text);
    return CTL_OK;
}

static enum ctl_exit derive_arbiter_key(struct ctl *ctl, const struct command_line *line)
{
    const char *path = line->word_count ? line->words[0] : NULL, *cluster = option_value(line, "cluster");
    Mha__KeyRequest request = MHA__KEY_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    if (path && cluster)
        return print_arbiter_key(ctl, path, NULL, cluster);
    request.cluster = (char *)option_text(line, "cluster");
    result = ctl_ask(ctl, &request.base, CTL_TIMEOUT_MS, &reply);
    if (result == CTL_UNREACHABLE)
        fprintf(ctl->err, "Without an agent, name both: mhactl key arbiter FILE --cluster NAME\n");
    if (result != CTL_OK)
        return result;
    result = reply->keys ? print_arbiter_key(ctl, path, reply->keys, reply->keys->cluster)
                         : ctl_fail(ctl, CTL_UNREACHABLE,
                                    "mhactl: the response lists no keys; see `mhactl version`\n");
    control_client_reply_free(reply);
    return result;
}

static const struct usage_option options[] = {
    {"cluster", "NAME", .help = "the cluster's name; default: that of the agent here"}, {0}};

static const struct usage usage = {
    .name = "key arbiter",
    .purpose = "print the arbiter's key, which is good only for voting",
    .words = {{.value = "[FILE]", .help = "the cluster's key; default: the agent's", .offers = OFFER_FILES}},
    .place = WORD_OPTIONAL,
    .options = options,
    .examples = {"key arbiter", "key arbiter /etc/mha4rdb/shop.key --cluster shop"},
};
const struct ctl_verb ctl_key_arbiter = {&usage, VERB_LOCAL, .run = derive_arbiter_key};
