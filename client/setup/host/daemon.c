#include "client/setup/host/daemon.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/setup/host/files.h"
#include "client/setup/host/units.h"
#include "client/setup/setup.h"
#include "common/base/run.h"

#define COMMAND_MS (6 * 60 * 1000) /* more than a unit may take to stop and start */

static enum error_code check_file(const struct daemon *daemon, struct error *err)
{
    struct error whole;

    if (run_capture(ARGV("env", "--chdir=/", "runuser", "-u", daemon->user, "--", daemon->program, "-t", "-c",
                         daemon->file, daemon->flag),
                    NULL, COMMAND_MS, NULL, &whole) == ERR_OK)
        return ERR_OK;
    /* Without the beginning of its log line. */
    return error_set(err, ERR_REFUSED, "%s", strstr(whole.text, FILES_CONFIGURATION "/") ?: whole.text);
}

static int64_t to_us(struct timespec time)
{
    return (int64_t)time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

/* A restart ends jobs and connections, so it needs a reason. */
static bool runs_with_file(const struct daemon *daemon)
{
    struct timespec wall, monotonic;
    struct stat file, key;
    char started_us[32];
    int64_t since_us;

    unit_property(daemon->unit, "ExecMainStartTimestampMonotonic", started_us, sizeof started_us);
    clock_gettime(CLOCK_REALTIME, &wall);
    clock_gettime(CLOCK_MONOTONIC, &monotonic);
    since_us = to_us(wall) - to_us(monotonic) + strtoll(started_us, NULL, 10);
    return unit_is(daemon->unit, "ActiveState", "active") && stat(daemon->file, &file) == 0 &&
           to_us(file.st_ctim) < since_us &&
           (!daemon->key || stat(daemon->key, &key) != 0 || to_us(key.st_ctim) < since_us);
}

bool daemon_is_up(const struct daemon *daemon)
{
    return unit_is(daemon->unit, "ActiveState", "active") &&
           unit_is(daemon->unit, "UnitFileState", "enabled");
}

bool daemon_is_current(const struct daemon *daemon)
{
    return runs_with_file(daemon) && unit_is(daemon->unit, "UnitFileState", "enabled");
}

static enum error_code run_systemctl(const char *verb, const struct daemon *daemon, struct error *err)
{
    return run_capture(ARGV("systemctl", verb, daemon->unit), NULL, COMMAND_MS, NULL, err);
}

/* systemctl only says that it failed. */
static void take_cause(const struct daemon *daemon, time_t begun, struct error *err)
{
    char since[32], unit[SETUP_PATH_BYTES + 16];
    struct text said = {0};

    snprintf(since, sizeof since, "--since=@%lld", (long long)begun);
    snprintf(unit, sizeof unit, "_SYSTEMD_UNIT=%s", daemon->unit);
    run_capture(ARGV("journalctl", "--sync"), NULL, RUN_QUERY_MS, NULL, NULL);
    if (run_capture(ARGV("journalctl", "--quiet", "--output=cat", "--priority=err", "--lines=1", since, unit),
                    NULL, RUN_QUERY_MS, &said, NULL) == ERR_OK &&
        said.size)
        error_set(err, ERR_REFUSED, "%s did not start: %.*s", daemon->unit, (int)strcspn(said.data, "\n"),
                  said.data);
    text_free(&said);
}

static enum error_code start_unit(const struct daemon *daemon, bool afresh, struct error *err)
{
    time_t begun = time(NULL);

    if (afresh && run_systemctl("restart", daemon, err) != ERR_OK) {
        run_systemctl("stop", daemon, NULL); /* or it keeps trying */
        run_systemctl("reset-failed", daemon, NULL);
        take_cause(daemon, begun, err);
        return err->code;
    }
    return unit_is(daemon->unit, "UnitFileState", "enabled") ? ERR_OK : run_systemctl("enable", daemon, err);
}

enum error_code daemon_start(const struct daemon *daemon, struct error *err)
{
    return start_unit(daemon, !unit_is(daemon->unit, "ActiveState", "active"), err);
}

enum error_code daemon_put_into_force(const struct daemon *daemon, const char *old, const char *text,
                                      struct error *err)
{
    bool changes = !old || strcmp(old, text) != 0, ran = unit_is(daemon->unit, "ActiveState", "active");
    const char *aside = SPRINTF("%s.off", daemon->file);

    if (changes)
        TRY(file_write(daemon->file, text, FILE_PUBLIC, err));
    if (check_file(daemon, err) == ERR_OK && start_unit(daemon, !runs_with_file(daemon), err) == ERR_OK) {
        if (!old)
            unlink(aside);
        return ERR_OK;
    }
    if (!old)
        unlink(daemon->file);
    else if (changes)
        file_write(daemon->file, old, FILE_PUBLIC, NULL);
    run_systemctl(ran ? "start" : "stop", daemon, NULL);
    if (!old && access(aside, F_OK) == 0)
        text_append(err->text, sizeof err->text, "\nThe settings came from %s.", aside);
    return err->code;
}
