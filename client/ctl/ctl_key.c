#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/ctl/verbs.h"
#include "client/setup/host/files.h"
#include "common/base/foreign.h"
#include "common/base/text.h"
#include "common/net/client_key.h"

#define KEY_MODE 0640
#define KEY_GROUP "mha4rdb"
#define CLIENT_KEY_GROUP "mha4rdb-remote"
#define PERSONAL_MODE 0600

enum error_code key_random(uint8_t key[NET_KEY_BYTES], struct error *err)
{
    /* getrandom(2): up to 256 bytes are never cut short once the kernel's pool is ready, and it waits for
     * that. */
    if (getrandom(key, NET_KEY_BYTES, 0) != NET_KEY_BYTES)
        return error_set(err, ERR_IO, "cannot get random bytes from the kernel: %s", strerror(errno));
    return ERR_OK;
}

void key_to_text(const uint8_t key[NET_KEY_BYTES], char text[KEY_TEXT_BYTES])
{
    text_to_hex(text, key, NET_KEY_BYTES);
    text[2 * NET_KEY_BYTES] = '\n';
    text[2 * NET_KEY_BYTES + 1] = '\0';
}

enum error_code key_generate(char text[KEY_TEXT_BYTES], struct error *err)
{
    uint8_t key[NET_KEY_BYTES];
    enum error_code code = key_random(key, err);

    if (code == ERR_OK)
        key_to_text(key, text);
    explicit_bzero(key, sizeof key);
    return code;
}

/* The agent runs as user mha4rdb, say, and must read what root has written. */
static void give_to_group(int fd, const char *name)
{
    const struct group *group = name && geteuid() == 0 ? getgrnam(name) : NULL;

    /* Without that group the programs are not installed here: the file is to be copied elsewhere anyway. */
    if (group && fchown(fd, (uid_t)-1, group->gr_gid) != 0)
        return;
}

enum error_code key_write(const char *path, const char *text, unsigned mode, const char *group,
                          struct error *err)
{
    size_t size = strlen(text);
    int number;
    int fd = foreign_open_typed(path, O_WRONLY | O_CREAT | O_EXCL);

    if (fd < 0 && errno == EEXIST)
        return error_set(err, ERR_REFUSED,
                         "%s: already exists and was not overwritten: anyone who uses that key would be "
                         "locked out; to replace it, remove it first",
                         path);
    if (fd < 0)
        return error_set(
            err, ERR_IO,
            "%s: cannot be created: %s; name a file in a folder that exists and that you may write to", path,
            strerror(errno));
    give_to_group(fd, group);
    errno = 0;
    if (fchmod(fd, mode) == 0 && write(fd, text, size) == (ssize_t)size && fsync(fd) == 0) {
        close(fd);
        return ERR_OK;
    }
    number = errno ? errno : ENOSPC;
    close(fd);
    foreign_remove(path, 0, NULL);
    return error_set(err, ERR_IO,
                     "%s: cannot be written: %s; free some space there, or name a file on another disk", path,
                     strerror(number));
}

/* ---- generate ---- */

static enum ctl_exit generate_key(struct ctl *ctl, const struct command_line *line)
{
    const char *path = option_value(line, "output");
    bool client = option_is_given(line, "client");
    const char *group = client ? CLIENT_KEY_GROUP : KEY_GROUP;
    char text[KEY_TEXT_BYTES];
    struct error err;

    if (client && !path)
        path = FILES_CLIENT_KEY;
    if (key_generate(text, &err) != ERR_OK ||
        (path && key_write(path, text, KEY_MODE, group, &err) != ERR_OK))
        return ctl_fail(ctl, CTL_USAGE, "mhactl: %s\n", err.text);
    if (path)
        fprintf(ctl->err,
                "%s: written, mode 0640. Copy it to every database host of the cluster; group %s must be "
                "able to read "
                "it, but no one else.\n",
                path, group);
    else
        fputs(text, ctl->out);
    explicit_bzero(text, sizeof text);
    return CTL_OK;
}

/* ---- derive ---- */

/* The agent of this host knows whose key it is. */
static bool find_cluster(struct ctl *ctl, const char *given, char *cluster)
{
    Mha__ControlReply *reply = given ? NULL : ctl_try_status(ctl, "");

    snprintf(cluster, NET_CLUSTER_BYTES, "%s", given ? given : reply ? reply->status->cluster : "");
    control_client_reply_free(reply);
    if (!cluster[0])
        fprintf(
            ctl->err,
            "mhactl key derive: no agent is running here to supply the cluster's name; add --cluster NAME\n");
    return cluster[0] != '\0';
}

static enum ctl_exit derive_key(struct ctl *ctl, const struct command_line *line)
{
    const char *path = option_value(line, "output"), *client_key = option_value(line, "from");
    const char *role = option_value(line, "role"), *name = option_value(line, "name");
    const char *cluster = option_value(line, "cluster");
    struct client_identity identity;
    char text[NET_IDENTITY_BYTES], written[CLIENT_KEY_LINE_BYTES];
    uint8_t secret[NET_KEY_BYTES], key[NET_KEY_BYTES];
    struct error err;
    enum error_code code;

    if (!role ||
        (strcmp(role, "observer") != 0 && strcmp(role, "operator") != 0 && strcmp(role, "admin") != 0))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl key derive: give the key's role: --role observer, operator or admin\n");
    if (!name || !client_name_is_good(name))
        return ctl_fail(
            ctl, CTL_USAGE,
            "mhactl key derive: name the key's owner: --name NAME, with up to %d letters, digits and any "
            "of \"._@-\"\n",
            CLIENT_NAME_BYTES - 1);
    if (!find_cluster(ctl, cluster, identity.cluster))
        return CTL_USAGE;
    snprintf(identity.role, sizeof identity.role, "%s", role);
    snprintf(identity.name, sizeof identity.name, "%s", name);
    client_identity_write(&identity, text);
    code = client_key_read_secret(client_key ? client_key : FILES_CLIENT_KEY, secret, &err);
    if (code == ERR_OK) {
        client_key_derive(secret, text, key);
        client_key_write(text, key, written);
        if (path)
            code = key_write(path, written, PERSONAL_MODE, NULL, &err);
        else
            fputs(written, ctl->out);
    }
    explicit_bzero(secret, sizeof secret);
    explicit_bzero(key, sizeof key);
    explicit_bzero(written, sizeof written);
    if (code == ERR_OK)
        return CTL_OK;
    return ctl_fail(ctl, CTL_USAGE, "mhactl: %s\n", err.text);
}

static const struct usage_option generate_options[] = {
    {"client", .help = "create /etc/mha4rdb/client.key instead, from which personal keys are derived"},
    {"output", "FILE", .help = "write it to this new file", .letter = 'o', .offers = OFFER_FILES},
    {0}};

static const struct usage generate_usage = {
    .name = "key generate",
    .purpose = "create a cluster key, and print it",
    .options = generate_options,
    .examples = {"key generate -o /etc/mha4rdb/shop.key"},
};
static const struct ctl_verb generate_command = {&generate_usage, VERB_LOCAL, .run = generate_key};

static const struct usage_option derive_options[] = {
    {"role", "ROLE", .help = "observer, operator or admin", .needed = true,
     .choices = "observer operator admin"},
    {"name", "NAME", .help = "the key's owner, as the journal will show it", .needed = true},
    {"cluster", "NAME", .help = "the cluster's name; default: that of the agent here"},
    {"from", "FILE", .help = "the client key; default: /etc/mha4rdb/client.key", .offers = OFFER_FILES},
    {"output", "FILE", .help = "write it to this new file", .letter = 'o', .offers = OFFER_FILES},
    {0}};

static const struct usage derive_usage = {
    .name = "key derive",
    .purpose = "print a personal key for --endpoints; run it as root on a database host",
    .options = derive_options,
    .examples = {"key derive --role operator --name jane -o jane.key"},
};
static const struct ctl_verb derive_command = {&derive_usage, VERB_LOCAL, .run = derive_key};

static const struct ctl_verb *const commands[] = {&generate_command, &derive_command, &ctl_key_arbiter,
                                                  &ctl_key_status,   &ctl_key_rotate, &ctl_key_add,
                                                  &ctl_key_finish,   &ctl_key_cancel, NULL};
static const struct usage usage = {
    .name = "key", .purpose = "create a cluster's, an arbiter's or a personal key; rotate the cluster key"};
const struct ctl_verb ctl_key = {&usage, VERB_LOCAL, .commands = commands};
