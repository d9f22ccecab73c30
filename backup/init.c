#include "backup/init.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/adopt.h"
#include "backup/archive/service.h"
#include "backup/base/task.h"
#include "backup/base/tool.h"
#include "backup/host.h"
#include "backup/kind.h"
#include "backup/repository/codec.h"
#include "backup/repository/inventory.h"
#include "backup/signing.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/moment.h"
#include "common/base/note.h"
#include "common/base/program_path.h"
#include "common/base/quote.h"
#include "common/base/shell.h"
#include "common/net/control_client.h"

#define FILE_BYTES_MAX 65536
#define WAIT_MS 30000

/* A key or rclone's configuration. A new one is tried beside its place before it replaces the old one. */
struct secret {
    char place[BACKUP_PATH_BYTES];
    char *in_use; /* in the settings: `place`, or the new one */
    const char *source;
};

struct found {
    struct repository_owner owner;
    struct keeping keeping;
};

enum purpose { FOR_HOST, FOR_CLUSTER, FOR_MEMBER };

struct init {
    enum purpose purpose;
    struct command *command;
    struct backup_settings *settings;
    struct command_user service;
    struct secret key, remotes;
    bool made_key;
    struct command *second;              /* its repository is to become the first; NULL: no such thing */
    char earlier[BACKUP_PATH_BYTES + 8]; /* the file that the settings came from */
    Mha__ControlReply *reply;            /* the status */
    struct found *found;                 /* shared with the child that asks the repository */
};

static enum error_code read_file(const char *path, struct text *out, struct error *err)
{
    char bytes[FILE_BYTES_MAX];
    size_t got = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    enum error_code code = fd < 0 ? error_set(err, ERR_IO, "%s", strerror(errno))
                                  : task_read(fd, bytes, sizeof bytes, &got, err);

    io_close(&fd);
    if (code == ERR_OK && got == sizeof bytes)
        code = error_set(err, ERR_INVALID, "it is larger than %d kB", FILE_BYTES_MAX / 1024);
    text_add_bytes(out, bytes, got);
    return code == ERR_OK ? ERR_OK : error_prefix(err, "cannot read %s", path);
}

/* `source` NULL: a new key. */
static enum error_code stage_secret(const struct init *init, struct secret *secret, const char *source,
                                    struct error *err)
{
    struct text content = {0};
    enum error_code code = source ? read_file(source, &content, err) : ERR_OK;
    int fd;

    secret->source = source;
    snprintf(secret->in_use, BACKUP_PATH_BYTES, "%s.staged", secret->place);
    unlink(secret->in_use);
    fd = open(secret->in_use, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    /* A host that has only the key then knows better than a repository that has been replaced. */
    if (fd >= 0 && !source && signing_is_general(init->reply->status))
        code = task_write(fd, KEY_SIGNED_ONLY "\n", strlen(KEY_SIGNED_ONLY "\n"), err);
    if (code == ERR_OK && fd >= 0)
        code = source ? task_write(fd, content.data, content.size, err)
                      : tool_run(&(struct run_order){.argv = (const char *[]){"age-keygen", NULL}, .out = fd},
                                 clock_now_us() + MS_TO_US(WAIT_MS), err);
    if (code == ERR_OK && (fd < 0 || fchown(fd, init->service.uid, init->service.gid) != 0 || fsync(fd) != 0))
        code = error_set(err, ERR_IO, "cannot write %s: %s", secret->in_use, strerror(errno));
    io_close(&fd);
    text_free(&content);
    return code;
}

static bool is_staged(const struct secret *secret)
{
    return strcmp(secret->in_use, secret->place) != 0;
}

/* An error names the user's file instead of the one that is removed here. */
static void unstage_secret(const struct secret *secret, struct error *err)
{
    const struct error said = *err;
    const char *at = strstr(said.text, secret->in_use);

    if (!is_staged(secret))
        return;
    if (unlink(secret->in_use) == 0 && at && secret->source && !strstr(said.text, "cannot write"))
        error_set(err, said.code, "%.*s%s%s", (int)(at - said.text), said.text, secret->source,
                  at + strlen(secret->in_use));
}

/* A different old one is kept: earlier backups may need it. */
static enum error_code install_secret(struct secret *secret, struct error *err)
{
    struct text old = {0}, new = {0};
    char kept[BACKUP_PATH_BYTES + 48];
    bool differs;

    if (!is_staged(secret))
        return ERR_OK;
    differs =
        access(secret->place, F_OK) == 0 &&
        (read_file(secret->place, &old, err) != ERR_OK || read_file(secret->in_use, &new, err) != ERR_OK ||
         old.size != new.size || (old.size && memcmp(old.data, new.data, old.size) != 0));
    text_free(&old);
    text_free(&new);
    snprintf(kept, sizeof kept, "%s.%s", secret->place, moment_format(clock_wall_us()).text);
    if ((differs && link(secret->place, kept) != 0) || !file_rename(secret->in_use, secret->place))
        return error_set(err, ERR_IO, "cannot write %s: %s", secret->place, strerror(errno));
    if (differs)
        printf("The previous %s is now %s.\n", basename(secret->place), kept);
    strcpy(secret->in_use, secret->place);
    return ERR_OK;
}

static bool is_remote(const struct init *init)
{
    return init->settings->repository[0] != '/';
}

static enum error_code check_host(const struct init *init, struct error *err)
{
    if (!is_remote(init) && strcmp(basename(init->settings->repository), init->settings->cluster) == 0 &&
        access(SPRINTF("%s/restore-by-hand.sh", init->settings->repository), F_OK) == 0)
        return error_set(err, ERR_REFUSED, "%s is the folder of one cluster; name the folder above it",
                         init->settings->repository);
    TRY(host_check_tools(init->settings, PROGRAM_PATH_SERVICES, err));
    TRY(host_check_mounted(init->settings, err));
    if (!is_remote(init) && access(init->settings->repository, F_OK) != 0 && errno == ENOENT)
        return error_set(err, ERR_REFUSED, "%s does not exist; mount or create it first",
                         init->settings->repository);
    if (is_remote(init) && !init->command->options.rclone_config && access(init->remotes.place, F_OK) != 0)
        return error_set(err, ERR_INVALID,
                         "the remote's configuration is needed; add --rclone-config FILE (`rclone config "
                         "file` shows where yours is)");
    return ERR_OK;
}

static enum error_code check_server(void *context, struct error *err)
{
    const struct command *command = context;

    return command->kind->check_server ? command->kind->check_server(&command->settings, err) : ERR_OK;
}

static enum error_code stage_secrets(struct init *init, struct error *err)
{
    const struct command_options *options = &init->command->options;
    const char *key = options->key                                              ? options->key
                      : !options->new_key && access(init->key.place, F_OK) == 0 ? init->key.place
                                                                                : NULL;
    enum error_code code = stage_secret(init, &init->key, key, err);

    init->made_key = !key;
    if (code == ERR_OK && is_remote(init))
        code = stage_secret(init, &init->remotes,
                            options->rclone_config ? options->rclone_config : init->remotes.place, err);
    return code;
}

/* Nothing that is written after the first repository is left could be restored without one. */
static enum error_code check_second_has_copy(const struct init *init, struct repository *repository,
                                             struct error *err)
{
    struct inventory inventory = {0};
    enum error_code code = inventory_read(repository, &inventory, err);
    bool has = false;

    for (size_t i = 0; code == ERR_OK && i < inventory.copy_count; i++)
        has |= inventory.copies[i].line == &inventory.lines[inventory.line_count - 1] &&
               inventory_shown_state(&inventory.copies[i]) == COPY_USABLE;
    inventory_free(&inventory);
    if (code != ERR_OK || has)
        return code;
    return error_set(err, ERR_REFUSED,
                     "nothing was changed: %s has no usable copy yet; wait until `mhactl status` shows one, "
                     "or run `mhactl backup now --second` on a replica",
                     init->settings->repository);
}

static enum error_code read_repository(void *context, struct error *err)
{
    struct init *init = context;
    struct repository *repository = NULL;
    enum error_code code = repository_open(init->settings, &repository, err);

    if (code == ERR_OK)
        code = repository_read_owner(repository, &init->found->owner, err);
    if (code == ERR_OK && init->found->owner.identity[0])
        code = adopt_from_repository(repository, &init->found->keeping, err);
    if (code == ERR_OK && init->second)
        code = check_second_has_copy(init, repository, err);
    repository_close(repository);
    if (code == ERR_REFUSED && init->command->options.new_key)
        return error_set(err, code,
                         "%s already has backups of %s, and a repository keeps its key; name a new one",
                         init->settings->repository, init->settings->cluster);
    if (code == ERR_REFUSED && init->made_key)
        return error_set(err, code,
                         "%s already has backups of %s; add --key FILE with their key, which is %s on the "
                         "hosts that make them",
                         init->settings->repository, init->settings->cluster, init->key.place);
    return code;
}

static enum error_code claim_repository(void *context, struct error *err)
{
    const struct init *init = context;
    struct repository *repository = NULL;
    struct repository_owner owner = {.signed_only = signing_is_general(init->reply->status)};
    enum error_code code = repository_open(init->settings, &repository, err);

    snprintf(owner.identity, sizeof owner.identity, "%s", init->settings->identity);
    snprintf(owner.kind, sizeof owner.kind, "%s", init->command->kind->name);
    if (code == ERR_OK && strcmp(owner.identity, init->found->owner.identity) != 0)
        code = repository_claim(repository, &owner, err);
    if (code == ERR_OK)
        code = repository_check_owner(repository, err);
    repository_close(repository);
    return code;
}

/* Keeps a rehearsal out of the real repository, and a host whose share is not mounted from starting its own. */
static enum error_code choose_identity(struct init *init, struct error *err)
{
    struct backup_settings *settings = init->settings;
    const Mha__StatusReply *status = init->reply->status;
    const char *owner = init->found->owner.identity, *user = NULL;
    /* Only `backup init` has that option. Without the other files it would use this host's old ones. */
    const char *remedy =
        init->purpose == FOR_HOST
            ? "add --take-over"
            : SPRINTF("run `mhactl backup init %s --take-over%s%s`", PASTED(SHELL, settings->repository),
                      init->command->options.key ? " --key FILE" : "",
                      init->command->options.rclone_config ? " --rclone-config FILE" : "");
    bool take_over = init->command->options.take_over;
    bool shared = init->second && strcmp(init->second->settings.identity, owner) == 0;
    uint64_t random[2];

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__BackupState *state = status->nodes[i]->backup;

        if (state && strcmp(state->repository, settings->repository) == 0 &&
            !(user && status->nodes[i]->self))
            user = status->nodes[i]->name;
        shared |= state && strcmp(state->identity, owner) == 0;
    }
    if (owner[0] && strcmp(init->found->owner.kind, init->command->kind->name) != 0)
        return error_set(err, ERR_REFUSED,
                         "%s has backups of a %s cluster with the same name; use another repository",
                         settings->repository, init->found->owner.kind);
    if (owner[0] && (strcmp(owner, settings->identity) == 0 ? !take_over : shared)) {
        snprintf(settings->identity, sizeof settings->identity, "%s", owner);
        return ERR_OK;
    }
    if (owner[0] && !take_over)
        return error_set(err, ERR_REFUSED,
                         "%s has backups of a cluster named %s, but no running host of this cluster makes "
                         "them; to continue them here, and lock that cluster out, %s",
                         settings->repository, settings->cluster, remedy);
    if (user && !take_over && strcmp(user, settings->database.node) == 0)
        return error_set(err, ERR_REFUSED,
                         "this host's backups are no longer in %s; mount their storage, or %s "
                         "to start new ones there",
                         settings->repository, remedy);
    if (user && !take_over)
        return error_set(err, ERR_REFUSED,
                         "%s backs up to %s, but this host sees no backups there; all hosts need the same "
                         "storage, so mount it here and on %s. If the backups are really gone, %s",
                         user, settings->repository, user, remedy);
    if (getrandom(random, sizeof random, 0) != sizeof random)
        return error_set(err, ERR_IO, "getrandom: %s", strerror(errno));
    snprintf(settings->identity, sizeof settings->identity, "%016" PRIx64 "%016" PRIx64, random[0],
             random[1]);
    return ERR_OK;
}

/* A share's top is usually root's. Where root has no rights, as on NFS, the service's own attempt decides. */
static void make_folder(const struct init *init)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", init->settings->repository, init->settings->cluster);
    if (!is_remote(init) && mkdir(path, 0755) == 0 && lchown(path, init->service.uid, init->service.gid) != 0)
        rmdir(path);
}

static void tell_to_save_key(const struct init *init)
{
    printf("The backups are encrypted with %s. Nobody can read them without it,\nso save a copy away from "
           "the database hosts.\n",
           init->key.place);
}

static enum error_code insist_on_copy(const struct init *init, struct error *err)
{
    char answer[64] = "";

    tell_to_save_key(init);
    if (init->command->options.yes || !isatty(STDIN_FILENO))
        return ERR_OK;
    printf("Type \"saved\" once you have: ");
    fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) && strncasecmp(answer + strspn(answer, " \""), "saved", 5) == 0)
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "backups were not switched on; save the key, then run this command again");
}

/* `backup off` and `leave` set the file aside. */
static enum error_code read_earlier_settings(struct init *init, struct error *err)
{
    char path[BACKUP_PATH_BYTES];
    bool aside = access(init->settings->path, F_OK) != 0;
    enum error_code code;

    strcpy(path, init->settings->path);
    snprintf(init->earlier, sizeof init->earlier, "%s%s", path, aside ? ".off" : "");
    code = aside ? backup_settings_read(init->earlier, init->settings, err) : ERR_OK;
    strcpy(init->settings->path, path);
    return code;
}

static enum error_code write_settings(const struct init *init, struct error *err)
{
    struct backup_settings *settings = init->settings;
    struct text text = {0};
    enum error_code code = access(init->earlier, F_OK) == 0 ? read_file(init->earlier, &text, err) : ERR_OK;

    if (init->second)
        adopt_from_second(&text, settings, &init->second->settings);
    adopt_from_cluster(init->reply->status, &init->found->keeping);
    adopt_settings(&text, settings, init->found->keeping);
    if (code == ERR_OK && (text.failed || !note_write_public(settings->path, text.data)))
        code = error_set(err, ERR_IO, "cannot write %s: %s", settings->path, strerror(errno));
    text_free(&text);
    if (code != ERR_OK)
        return code;
    if (strcmp(init->earlier, settings->path) != 0)
        unlink(init->earlier);
    printf("Settings in %s: copy_at %s, keep_days %u, keep_monthly %u.\n", settings->path,
           settings->copy_at_text, settings->keep_days, settings->keep_monthly);
    return ERR_OK;
}

static enum error_code ask_status(struct init *init, struct error *err)
{
    Mha__StatusRequest request = MHA__STATUS_REQUEST__INIT;

    control_client_reply_free(init->reply);
    return command_ask_agent(init->command, &request.base, WAIT_MS, &init->reply, err);
}

static bool node_shares_repository(const struct init *init, const Mha__NodeStatus *node)
{
    return node->backup && strcmp(node->backup->identity, init->settings->identity) == 0;
}

static enum error_code start_service(struct init *init, struct error *err)
{
    uint64_t until_us = clock_now_us() + MS_TO_US(WAIT_MS);
    const char *argv[] = {"systemctl", "enable", "mha4rdb-backup.service", NULL};
    enum error_code code;

    if (init->settings->second) { /* the first repository's service starts it, also again */
        code = service_stop(init->settings, err);
    } else if (strcmp(init->settings->path, BACKUP_FILE) != 0 || access("/run/systemd/system", F_OK) != 0) {
        printf("Now start the service, as the agent's user: mha4rdb-backup -c %s\n", init->settings->path);
        return ERR_OK;
    } else {
        code = tool_run(&(struct run_order){.argv = argv}, until_us, err);
        argv[1] = "restart";
        if (code == ERR_OK)
            code = tool_run(&(struct run_order){.argv = argv}, until_us, err);
    }
    while (code == ERR_OK && (code = ask_status(init, err)) == ERR_OK) {
        for (size_t i = 0; i < init->reply->status->n_nodes; i++)
            if (init->reply->status->nodes[i]->self &&
                node_shares_repository(init, init->reply->status->nodes[i])) {
                printf("Backups%s are on for this host; `mhactl status` shows how they are doing.\n",
                       init->settings->second ? " to the second repository" : "");
                return ERR_OK;
            }
        code =
            clock_now_us() < until_us
                ? task_pause(MS_TO_US(100), err)
                : error_set(err, ERR_TIMEOUT,
                            "the agent has not heard from the service; see `journalctl -u mha4rdb-backup`");
    }
    return code;
}

static void tell_other_hosts(const struct init *init)
{
    struct text names = {0}, repository = {0};

    for (size_t i = 0; i < init->reply->status->n_nodes; i++) {
        const Mha__NodeStatus *node = init->reply->status->nodes[i];

        if (!node->self && node->kind != MHA__MEMBER_KIND__MEMBER_ARBITER &&
            !node_shares_repository(init, node))
            text_add(&names, "%s%s", names.size ? ", " : "", node->name);
    }
    shell_add_word(&repository, "", init->settings->repository);
    if (init->settings->second)
        text_add(&repository, " --second");
    if (init->settings->add_only)
        text_add(&repository, " --add-only");
    if (names.size && init->second)
        printf("Run the same command on %s.\n", names.data);
    else if (names.size)
        printf("%s %s%s%s to %s, and run there:\n  mhactl backup init %s --key %s%s%s\n",
               init->settings->second || init->settings->add_only
                   ? "Copy"
                   : "For the other hosts, run `mhactl service on backups` here.\nOr copy",
               init->key.place, is_remote(init) ? " and " : "", is_remote(init) ? init->remotes.place : "",
               names.data, repository.data, PASTED(SHELL, basename(init->key.place)),
               is_remote(init) ? " --rclone-config " : "",
               is_remote(init) ? PASTED(SHELL, basename(init->remotes.place)) : "");
    text_free(&names);
    text_free(&repository);
}

/* The second repository can become the first, which is how the key is changed without a gap. */
static enum error_code meet_other(struct init *init, struct command *other, struct error *err)
{
    struct command_options *options = &init->command->options;
    const struct backup_settings *settings = init->settings;

    *other = *init->command;
    TRY(backup_settings_read_other(settings, "", &other->settings, err));
    if (settings->second && !other->settings.configured)
        return error_set(err, ERR_REFUSED, "this host has no first repository; leave out --second");
    if (settings->second && !signing_is_general(init->reply->status))
        return error_set(
            err, ERR_REFUSED,
            "a second repository needs feature level 6, which comes once all members are upgraded; "
            "see mhactl status");
    if (!other->settings.configured || strcmp(other->settings.repository, settings->repository) != 0)
        return ERR_OK;
    if (settings->second)
        return error_set(err, ERR_REFUSED, "%s is this host's first repository; name another",
                         settings->repository);
    init->second = other;
    options->key = options->key ?: other->settings.key_file;
    options->rclone_config = options->rclone_config ?: other->settings.rclone_config;
    options->add_only |= other->settings.add_only;
    strcpy(init->settings->ca_file, other->settings.ca_file);
    return ERR_OK;
}

static enum error_code end_second(void *second, struct error *err)
{
    return backup_off(second, err);
}

static enum error_code run_steps(struct init *init, struct error *err)
{
    static struct command other;
    char left[sizeof init->settings->repository];

    strcpy(left, access(init->settings->path, F_OK) == 0 ? init->settings->repository : "");
    TRY(backup_settings_set_repository(init->settings, init->command->options.argument, err));
    TRY(ask_status(init, err));
    TRY(meet_other(init, &other, err));
    init->settings->add_only |= init->command->options.add_only;
    TRY(check_host(init, err));
    TRY(command_work_as(init->service, check_server, init->command, err));
    TRY(stage_secrets(init, err));
    TRY(command_work_as(init->service, read_repository, init, err));
    if (init->purpose == FOR_MEMBER && !init->found->owner.identity[0])
        return error_set(err, ERR_REFUSED,
                         "this host sees no backups in %s; all hosts need the same storage, so mount it",
                         init->settings->repository);
    TRY(choose_identity(init, err));
    if (host_holds_repository(init->settings))
        printf("Warning: %s is on this host's own disk, so the backups would be lost with the host.\n",
               init->settings->repository);
    /* A key that is in use stays until its successor has a repository. */
    if (!init->found->owner.identity[0] && !init->command->options.key && !init->command->options.new_key) {
        TRY(install_secret(&init->key, err));
        TRY(insist_on_copy(init, err));
    }
    if (init->purpose != FOR_MEMBER)
        make_folder(init);
    TRY(command_work_as(init->service, claim_repository, init, err));
    TRY(install_secret(&init->key, err));
    TRY(install_secret(&init->remotes, err));
    if (init->second)
        TRY(command_work_as((struct command_user){geteuid(), getegid()}, end_second, init->second, err));
    TRY(write_settings(init, err));
    if (left[0] && strcmp(left, init->settings->repository) != 0)
        printf("This host no longer backs up to %s. What is there stays, and can be restored with --from and "
               "its key.\n",
               left);
    if (init->command->options.new_key)
        tell_to_save_key(init);
    TRY(start_service(init, err));
    if (init->purpose == FOR_HOST)
        tell_other_hosts(init);
    return ERR_OK;
}

static enum error_code init_for(enum purpose purpose, struct command *command, struct error *err)
{
    struct backup_settings *settings = &command->settings;
    struct init init = {.purpose = purpose,
                        .command = command,
                        .settings = settings,
                        .service = command_service_user(command),
                        .key.in_use = settings->key_file,
                        .remotes.in_use = settings->rclone_config};
    enum error_code code;

    if (!command->options.argument)
        return error_set(err, ERR_INVALID,
                         "a repository is needed: mhactl backup init /mnt/backups, or rclone:REMOTE:BUCKET");
    if (command->options.key && command->options.new_key)
        return error_set(err, ERR_INVALID, "give either --key FILE or --new-key");
    TRY(read_earlier_settings(&init, err));
    init.found = mmap(NULL, sizeof *init.found, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (init.found == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    strcpy(init.key.place, settings->key_file);
    strcpy(init.remotes.place, settings->rclone_config);
    code = run_steps(&init, err);
    unstage_secret(&init.key, err);
    unstage_secret(&init.remotes, err);
    control_client_reply_free(init.reply);
    munmap(init.found, sizeof *init.found);
    return code;
}

enum error_code backup_init(struct command *command, struct error *err)
{
    return init_for(FOR_HOST, command, err);
}

enum error_code backup_init_for_cluster(struct command *command, struct error *err)
{
    return init_for(FOR_CLUSTER, command, err);
}

enum error_code backup_init_for_member(struct command *command, struct error *err)
{
    return init_for(FOR_MEMBER, command, err);
}
