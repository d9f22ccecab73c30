#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/archive/next.h"
#include "backup/archive/service.h"
#include "backup/archive/state_dir.h"
#include "backup/base/task.h"
#include "backup/base/tool.h"
#include "backup/kind.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/net/control_client.h"

#define STOP_US SECONDS(120)
#define PAUSE_US 50000u
#define AGENT_MS 5000

static enum error_code disable_unit(const struct backup_settings *settings, struct error *err)
{
    static const char *const argv[] = {"systemctl", "disable", "--now", "mha4rdb-backup.service", NULL};

    if (strcmp(settings->path, BACKUP_FILE) != 0 || access("/run/systemd/system", F_OK) != 0)
        return ERR_OK;
    if (geteuid() != 0)
        return error_set(err, ERR_REFUSED, "only root can switch backups off; run: sudo mhactl backup off");
    return tool_run(&(struct run_order){.argv = argv}, clock_now_us() + STOP_US, err);
}

static enum error_code set_settings_aside(const struct backup_settings *settings, struct error *err)
{
    char aside[BACKUP_PATH_BYTES + 8];

    if (!settings->configured)
        return ERR_OK;
    snprintf(aside, sizeof aside, "%s.off", settings->path);
    if (!file_rename(settings->path, aside))
        return error_set(err, ERR_IO, "cannot rename %s: %s", settings->path, strerror(errno));
    printf("The settings are now in %s. The repository and its key, %s, are kept.\n", aside,
           settings->key_file);
    return ERR_OK;
}

static enum error_code refuse_unseen_service(const struct backup_settings *settings, struct error *err)
{
    if (state_dir_holder(settings, LOCK_OF_SERVICE) == HOLDER_UNSEEN)
        return error_set(err, ERR_REFUSED, "the service runs in another container; run this command there");
    return ERR_OK;
}

enum error_code service_stop(const struct backup_settings *settings, struct error *err)
{
    uint64_t until_us = clock_now_us() + STOP_US;
    pid_t service = state_dir_holder(settings, LOCK_OF_SERVICE);

    TRY(refuse_unseen_service(settings, err));
    if (service && kill(service, SIGTERM) != 0 && errno != ESRCH)
        return error_set(err, ERR_IO, "cannot stop the service, process %d: %s", (int)service,
                         strerror(errno));
    while (service && state_dir_holder(settings, LOCK_OF_SERVICE) == service) {
        if (clock_now_us() > until_us)
            return error_set(err, ERR_TIMEOUT, "the service, process %d, has not stopped", (int)service);
        TRY(task_pause(PAUSE_US, err));
    }
    return ERR_OK;
}

static enum error_code release_log(const struct command *command, struct error *err)
{
    const struct log_kind *log = command->kind->log;
    struct log_source *source;
    enum error_code code;

    if (!log->release)
        return ERR_OK;
    if (!(source = log->open(&command->settings)))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    code = log->release(source, NULL, err);
    log->close(source);
    return code;
}

enum error_code backup_off(struct command *command, struct error *err)
{
    const struct backup_settings *settings = &command->settings;
    Mha__BackupState off = MHA__BACKUP_STATE__INIT;
    Mha__ControlReply *reply = NULL;
    enum error_code told;
    struct error cause;

    off.second = settings->second;
    TRY(refuse_unseen_service(settings, err));
    TRY(disable_unit(settings, err));
    TRY(set_settings_aside(settings, err));
    TRY(command_become_service(command, err));
    TRY(service_stop(settings, err));
    told = command_ask_agent(command, &off.base, AGENT_MS, &reply, err);
    control_client_reply_free(reply);
    if (release_log(command, &cause) != ERR_OK)
        return error_set(
            err, ERR_IO,
            "backups are off, but the server may still keep log for them: %s; run mhactl backup off again",
            cause.text);
    if (told != ERR_OK)
        return error_prefix(err, "backups are off, but the agent has not been told");
    if (!command->options.argument) /* or `backup init` goes on */
        printf("%s off on %s. Run mhactl backup off%s on the other database hosts too.\n",
               settings->second ? "The second repository is" : "Backups are", settings->database.node,
               settings->second ? " --second" : "");
    return ERR_OK;
}
