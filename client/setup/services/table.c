/* The services, and the secrets that two of them have. */
#include <errno.h>
#include <glob.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "client/setup/services/gate.h"
#include "client/setup/services/service.h"
#include "common/base/clock.h"
#include "common/base/edit.h"
#include "common/base/io.h"
#include "common/base/moment.h"
#include "common/base/run.h"

#define BACKUP_CONF FILES_CONFIGURATION "/backup.conf"
#define BACKUP_UNIT "mha4rdb-backup.service"
#define BACKUP_MS 80000 /* within SERVICE_CALL_S */

/* ---- backups ---- */

static const char *get_or(const config_t *settings, const char *name, const char *fallback)
{
    config_lookup_string(settings, name, &fallback);
    return fallback;
}

static enum error_code add_backup_secrets(const config_t *settings, struct service_offer *offer,
                                          struct error *err)
{
    snprintf(offer->repository, sizeof offer->repository, "%s", get_or(settings, "repository", ""));
    TRY(foreign_read(get_or(settings, "key_file", FILES_CONFIGURATION "/backup.key"), 0, &offer->key, err));
    if (offer->repository[0] == '/')
        return ERR_OK;
    return foreign_read(get_or(settings, "rclone_config", FILES_CONFIGURATION "/rclone.conf"), 0,
                        &offer->rclone_config, err);
}

/* It only continues a repository that the service's user can read here, so root writes nothing there. */
static enum error_code follow_repository(const Mha__ServiceOffer *offer, struct error *err)
{
    int key = io_memory_file("key", offer->secrets->key),
        remotes = io_memory_file("remotes", offer->secrets->rclone_config);
    enum error_code code = run_capture(
        ARGV("/usr/sbin/mha4rdb-backup", "for-member", "--key", SPRINTF("/proc/%d/fd/%d", (int)getpid(), key),
             "--rclone-config", SPRINTF("/proc/%d/fd/%d", (int)getpid(), remotes), "--", offer->repository),
        NULL, BACKUP_MS, NULL, err);

    if (code == ERR_REFUSED && strstr(err->text, ": mhactl: ")) { /* without the programs' names */
        const struct error whole = *err;

        error_set(err, code, "%s", strstr(whole.text, ": mhactl: ") + strlen(": mhactl: "));
    }
    io_close(&key);
    io_close(&remotes);
    return code;
}

/* What a failed offer left behind would count as this host's own settings, and win over the next one. */
static enum error_code try_settings(const Mha__ServiceOffer *offer, const char *path, const char *text,
                                    struct error *err)
{
    struct text old = {0};
    enum error_code code = access(path, F_OK) == 0 ? file_read(path, &old, err) : ERR_OK;

    if (code == ERR_OK)
        code = file_write(path, text, FILE_PUBLIC, err);
    if (code == ERR_OK && (code = follow_repository(offer, err)) != ERR_OK &&
        !(unit_is_in_use(BACKUP_UNIT) && access(BACKUP_CONF, F_OK) == 0)) {
        if (old.data)
            file_write(path, old.data, FILE_PUBLIC, NULL);
        else
            file_remove(path);
    }
    text_free(&old);
    return code;
}

/* The agent expects backups as soon as there is a backup.conf, so new settings wait in the file of `backup off`. */
static enum error_code start_backups(const Mha__ServiceOffer *offer, const char *text, bool is_on,
                                     struct error *err)
{
    char own[SETUP_PATH_BYTES * 4] = "";

    conf_get(text, "repository", own, sizeof own);
    if (own[0] && strcmp(own, offer->repository) != 0 && access(BACKUP_CONF, F_OK) == 0)
        return error_set(err, ERR_REFUSED, "it backs up to %.200s, and only root there may change that", own);
    if (is_on)
        return ERR_OK;
    if (!offer->secrets)
        return error_set(err, ERR_REFUSED, "the key of the backups did not come along");
    return try_settings(offer, access(BACKUP_CONF, F_OK) == 0 ? BACKUP_CONF : BACKUP_CONF ".off", text, err);
}

/* ---- remote access ---- */

static enum error_code add_client_key(const config_t *settings, struct service_offer *offer,
                                      struct error *err)
{
    char line[SETUP_PATH_BYTES];

    if (config_lookup(settings, "remote.client_key_file"))
        return ERR_OK; /* `remote` stays behind */
    TRY(file_read_line(FILES_CLIENT_KEY, line, sizeof line, err));
    text_add(&offer->key, "%.*s", (int)strcspn(line, " \t\r"), line);
    explicit_bzero(line, sizeof line);
    return ERR_OK;
}

static enum error_code set_client_key_aside(FILE *out, struct error *err)
{
    const char *kept = SPRINTF(FILES_CLIENT_KEY ".%s", moment_format(clock_wall_us()).text);

    errno = EEXIST;
    if (access(kept, F_OK) == 0 || !file_rename(FILES_CLIENT_KEY, kept))
        return error_set(err, ERR_IO, FILES_CLIENT_KEY " cannot be renamed: %s", strerror(errno));
    fprintf(out, "The previous client.key is now %s; keys that were derived from it no longer work here.\n",
            kept);
    return ERR_OK;
}

/* A host that joins may still have the key of its previous cluster. */
static enum error_code keep_client_key(const Mha__ServiceOffer *offer, const struct service_host *host,
                                       struct error *err)
{
    const char *key = offer->secrets ? offer->secrets->key : "";

    if (strlen(key) != 2 * NET_KEY_BYTES || key[strspn(key, "0123456789abcdefABCDEF")])
        return error_set(err, ERR_REFUSED, "the client key did not come along");
    if (access(FILES_CLIENT_KEY, F_OK) == 0) {
        char own[SETUP_PATH_BYTES];
        bool same;

        TRY(file_read_line(FILES_CLIENT_KEY, own, sizeof own, err));
        same = strncasecmp(own, key, strlen(key)) == 0;
        explicit_bzero(own, sizeof own);
        if (same)
            return ERR_OK;
        if (!host->joins)
            return error_set(err, ERR_REFUSED,
                             "it has another " FILES_CLIENT_KEY
                             "; remove the one from which no keys in use were derived");
        TRY(set_client_key_aside(host->joins, err));
    }
    return key_write(FILES_CLIENT_KEY, SPRINTF("%s\n", key), 0640, "mha4rdb-remote", err);
}

/* ---- the operator's programs ---- */

static bool has_hooks(void)
{
    return unit_is_in_use("mha4rdb-hooks.service");
}

static bool has_scripts(void)
{
    glob_t found;
    bool any = glob(FILES_CONFIGURATION "/scripts/*", 0, NULL, &found) == 0;

    globfree(&found);
    return any;
}

const struct service services[] = {
    {.name = "gate",
     .daemon = {FILES_GATE, GATE_UNIT, "mha4rdb-gate", "/usr/sbin/mha4rdb-gate", NULL, NULL},
     .keys = {.shared = " listeners agent_checks ",
              .inner = " listen routes route ",
              .own = " remote revoked tags log_level observe_socket hooks_state "},
     .defaults = "listeners = " GATE_LISTENERS ";",
     .spared = true, /* balancers would take the pause for a failure */
     .by_hand = "copy " FILES_GATE " to it, then: systemctl enable --now mha4rdb-gate"},
    {.name = "remote",
     .daemon = {FILES_GATE, "mha4rdb-remote.service", "mha4rdb-remote", "/usr/sbin/mha4rdb-gate", "-r",
                FILES_CLIENT_KEY},
     .keys = {.shared = " remote revoked ",
              .grows = " revoked ",
              .inner = " listen ",
              .own = " listeners agent_checks tags log_level observe_socket hooks_state "},
     .needs = "remote",
     .defaults = "remote = { listen = \":7422\"; };",
     .by_hand = "copy " FILES_CLIENT_KEY
                " to it, for the group mha4rdb-remote, then: mhactl service on remote --here",
     .add_secrets = add_client_key,
     .prepare = keep_client_key},
    {.name = "backups",
     .daemon = {.file = BACKUP_CONF, .unit = BACKUP_UNIT},
     .spared = true, /* a copy may be under way */
     .keys = {.shared = " copy_at interval_s keep_days keep_monthly verify_days timeout_s "
                        "full_days threads copy_rate_mb add_only ",
              .own = " repository identity key_file rclone_config log_level "},
     .needs_member = true,
     .by_hand = "copy backup.key to it, then: mhactl backup init REPOSITORY --key backup.key",
     .add_secrets = add_backup_secrets,
     .start = start_backups},
    {.name = "jobs",
     .keys = {.shared = " port max_jobs max_mb min_free_mb beanstalk ",
              .follows = " port beanstalk.allow ",
              .inner = " listen allow ranges_cover_members max_connections ",
              .own = " cluster listen data_dir log_level script_socket "},
     .lapses = "port",
     .on_arbiter = true,
     .needs_member = true,
     .by_hand = "mhactl job on"},
    {.name = "hooks",
     .by_hand = "copy " FILES_CONFIGURATION
                "/hooks.conf and its programs, then: systemctl enable --now mha4rdb-hooks",
     .stays = has_hooks},
    {.name = "scripts", .by_hand = "copy the files in " FILES_CONFIGURATION "/scripts", .stays = has_scripts},
    {0},
};
_Static_assert(sizeof services / sizeof services[0] <= SERVICES_MAX, "room for an offer of each");
