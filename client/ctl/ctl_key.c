#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "common/net/client_key.h"

#define KEY_MODE 0640
#define KEY_GROUP "mha4rdb"
#define CLIENT_KEY_FILE "/etc/mha4rdb/client.key"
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
    for (unsigned i = 0; i < NET_KEY_BYTES; i++)
        snprintf(text + 2 * i, 3, "%02x", key[i]);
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
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0 && errno == EEXIST)
        return error_set(err, ERR_REFUSED,
                         "%s: already exists and was not overwritten: members with the old key would be cut "
                         "off; to replace it, remove it first",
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
    unlink(path);
    return error_set(err, ERR_IO,
                     "%s: cannot be written: %s; free some space there, or name a file on another disk", path,
                     strerror(number));
}

/* ---- generate ---- */

static enum ctl_exit generate(struct ctl *ctl, const char *path, bool client)
{
    const char *group = client ? CLIENT_KEY_GROUP : KEY_GROUP;
    char text[KEY_TEXT_BYTES];
    struct error err;

    if (client && !path)
        path = CLIENT_KEY_FILE;
    if (key_generate(text, &err) != ERR_OK ||
        (path && key_write(path, text, KEY_MODE, group, &err) != ERR_OK))
        return ctl_fail(ctl, CTL_USAGE, "mhactl: %s\n", err.text);
    if (path)
        fprintf(ctl->err,
                "%s: written, mode 0640. Copy it to every %s of the cluster; group %s must be able to read "
                "it, but no one else.\n",
                path, client ? "database host" : "member", group);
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

static enum ctl_exit derive(struct ctl *ctl, const char *path, const char *client_key, const char *cluster,
                            const char *role, const char *name)
{
    struct client_identity identity;
    char text[NET_IDENTITY_BYTES], line[CLIENT_KEY_LINE_BYTES];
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
    code = client_key_read_secret(client_key ? client_key : CLIENT_KEY_FILE, secret, &err);
    if (code == ERR_OK) {
        client_key_derive(secret, text, key);
        client_key_write(text, key, line);
        if (path)
            code = key_write(path, line, PERSONAL_MODE, NULL, &err);
        else
            fputs(line, ctl->out);
    }
    explicit_bzero(secret, sizeof secret);
    explicit_bzero(key, sizeof key);
    explicit_bzero(line, sizeof line);
    if (code == ERR_OK)
        return CTL_OK;
    return ctl_fail(ctl, CTL_USAGE, "mhactl: %s\n", err.text);
}

enum ctl_exit ctl_key(struct ctl *ctl, int argc, char **argv)
{
    const char *path = NULL, *role = NULL, *name = NULL, *cluster = NULL, *client_key = NULL;
    bool client = false;
    const struct ctl_option options[] = {{.name = "output", .letter = 'o', .value = &path},
                                         {.name = "client", .flag = &client},
                                         {.name = "role", .value = &role},
                                         {.name = "name", .value = &name},
                                         {.name = "cluster", .value = &cluster},
                                         {.name = "from", .value = &client_key},
                                         {0}};
    bool derives = argc >= 2 && strcmp(argv[1], "derive") == 0;

    if (argc >= 2 && ctl_key_is_rotation(argv[1]))
        return ctl_key_rotation(ctl, argc - 1, argv + 1);
    if (argc < 2 || (!derives && strcmp(argv[1], "generate") != 0))
        return ctl_fail(
            ctl, CTL_USAGE,
            "mhactl key: name an action: `mhactl key generate` creates a cluster key, `mhactl key "
            "derive` creates a personal key, and `mhactl key rotate` starts replacing the cluster key\n");
    if (!ctl_read_options(ctl, argc - 1, argv + 1, options))
        return CTL_USAGE;
    if (derives ? client : role || name || cluster || client_key)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl key: --client is only for generate, and the other options only for derive\n");
    return derives ? derive(ctl, path, client_key, cluster, role, name) : generate(ctl, path, client);
}
