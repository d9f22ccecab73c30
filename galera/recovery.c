/* Finds the position, and sees to it that it stays true while the launcher waits. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/private.h"
#include "galera/datadir.h"
#include "galera/launcher.h"

#define RECOVERY_TRIES 3
#define RETRY_US 300000
#define UNREADABLE_RETRY_US 30000000

void launcher_recover(struct launcher *launcher)
{
    launcher->phase = MHA__GALERA_PHASE__GALERA_RECOVERING;
    launcher->position = WSREP_NO_POSITION;
    launcher->verdict = DATADIR_NEEDS_RECOVERY;
    launcher->standing = STANDING_SOUND;
    launcher->unreadable = launcher->full_transfer = false;
    launcher->retry_us = launcher->transfer_bytes = 0;
}

enum error_code launcher_renew_options(struct launcher *launcher, struct error *err)
{
    struct server_options options;

    TRY(server_run_read_options(launcher->command, &options, err));
    if (strcmp(options.datadir, launcher->options.datadir) != 0 ||
        strcmp(options.socket, launcher->options.socket) != 0)
        return error_set(err, ERR_INVALID, "the server's datadir or socket has changed; restart its service");
    launcher->options = options;
    if (!options.wsrep_on || !options.provider[0] || strcasecmp(options.provider, "none") == 0)
        return error_set(err, ERR_INVALID,
                         "Galera is off in the server's options; set wsrep_on and wsrep_provider");
    return ERR_OK;
}

static void set_trouble(struct launcher *launcher, const char *text)
{
    if (text[0] && strcmp(launcher->trouble, text) != 0)
        log_warning("%s", text);
    snprintf(launcher->trouble, sizeof launcher->trouble, "%s", text);
}

static void begin_waiting(struct launcher *launcher)
{
    launcher->phase = MHA__GALERA_PHASE__GALERA_WAITING;
    launcher->fingerprint = datadir_fingerprint(&launcher->options);
    launcher->data_bytes = launcher->verdict == DATADIR_REMAINS ? 0 : datadir_bytes(&launcher->options, 0);
}

static void take_position(struct launcher *launcher, struct wsrep_position position)
{
    struct error err;

    if (launcher->facts.barred && datadir_bar_copies(&launcher->options, false, &err) != ERR_OK)
        log_warning("%s", err.text);
    launcher->position = position;
    launcher->standing = position.uuid[0] ? datadir_standing(&launcher->facts, &position) : STANDING_SOUND;
    launcher->failed_recoveries = 0;
    set_trouble(launcher, "");
    begin_waiting(launcher);
    if (position.uuid[0])
        log_notice("at %s:%" PRId64 "; waiting for mha4rdb-agent to order the start", position.uuid,
                   position.seqno);
    else
        log_notice("%s; waiting for mha4rdb-agent to order the start",
                   launcher->verdict == DATADIR_REMAINS ? "a state transfer left the data incomplete"
                                                        : "the data have no Galera history");
}

static void note_failed_recovery(struct launcher *launcher, const struct error *err)
{
    set_trouble(launcher, err->text);
    launcher->unreadable = ++launcher->failed_recoveries >= RECOVERY_TRIES;
    launcher->retry_us = clock_now_us() + (launcher->unreadable ? UNREADABLE_RETRY_US : RETRY_US);
    if (launcher->unreadable)
        begin_waiting(launcher);
}

static enum error_code start_recovery(struct launcher *launcher, struct error *err)
{
    struct extra_options extra = {0};

    /* The recovery changes the files, which must not look like an SST's work afterwards. */
    if (launcher->facts.stage != RUN_NONE && launcher->facts.stage != RUN_STARTED)
        TRY(datadir_note(&launcher->options, RUN_STARTED, -1, launcher->facts.noted, err));
    extra_options_add(&extra, "--wsrep-recover");
    extra_options_add(&extra, "--disable-log-error");
    extra_options_add(&extra, "--wsrep-cluster-address=gcomm://"); /* it wants one, but does not connect */
    /* It listens for a moment, and must not be taken for the server. */
    extra_options_add(&extra, "--skip-networking");
    extra_options_add(&extra, "--socket=%s.probe", launcher->options.socket);
    return server_run_start(&launcher->run, launcher->command, &extra, "", "", err);
}

static enum error_code examine_datadir(struct launcher *launcher, struct error *err)
{
    TRY(datadir_examine(&launcher->options, &launcher->facts, err));
    launcher->verdict = datadir_judge(&launcher->facts);
    switch (launcher->verdict) {
    case DATADIR_NEEDS_RECOVERY:
        TRY(launcher_renew_options(launcher, err));
        return start_recovery(launcher, err);
    case DATADIR_DAMAGED:
        return error_set(err, ERR_CORRUPT, "%s has databases, but no system tables",
                         launcher->options.datadir);
    default:
        take_position(launcher,
                      launcher->verdict == DATADIR_CLEAN ? launcher->facts.saved : WSREP_NO_POSITION);
        return ERR_OK;
    }
}

static void see_recovery(struct launcher *launcher)
{
    const struct server_log *log = &launcher->run.log;
    const struct run_result *result = &launcher->run.program.result;
    struct error err;

    server_run_read(&launcher->run);
    if (!server_run_reap(&launcher->run))
        return;
    if (result->status == 0 && log->recovered) {
        take_position(launcher, log->position);
        return;
    }
    error_set(&err, ERR_IO, "cannot recover the position: %s%s", log->error[0] ? "" : "--wsrep-recover ",
              log->error[0] ? PRIVATE_LOG(log->error) : result->how);
    note_failed_recovery(launcher, &err);
}

void launcher_find_position(struct launcher *launcher)
{
    bool due = clock_now_us() >= launcher->retry_us;
    struct error err;

    if (launcher->run.program.child.pid) {
        see_recovery(launcher);
        return;
    }
    if (datadir_lock(&launcher->options, &launcher->datadir_fd, &err) != ERR_OK ||
        datadir_check_unused(&launcher->options, &err) != ERR_OK) {
        launcher_recover(launcher);
        set_trouble(launcher, err.text);
    } else if (launcher->phase == MHA__GALERA_PHASE__GALERA_WAITING) {
        if ((launcher->unreadable && due) || launcher->fingerprint != datadir_fingerprint(&launcher->options))
            launcher_recover(launcher);
    } else if (due && server_run_sweep(launcher->datadir_fd) && examine_datadir(launcher, &err) != ERR_OK) {
        note_failed_recovery(launcher, &err);
    }
}
