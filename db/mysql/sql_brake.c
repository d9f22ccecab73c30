#include "db/mysql/sql_brake.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/data_dir.h"
#include "common/base/note.h"
#include "db/mysql/sql.h"

#define MARK 37
#define COUNT_NEVER_REACHED (99900 + MARK) /* MySQL takes 100000 at most */
#define NUMBER_BYTES 24

static const char *name_of(const struct adapter *adapter, int variable)
{
    static const char *const names[][BRAKE_VARIABLES] = {
        {"binlog_group_commit_sync_delay", "binlog_group_commit_sync_no_delay_count"},
        {"binlog_commit_wait_usec", "binlog_commit_wait_count"},
    };

    return names[adapter->settings->kind->mariadb][variable];
}

static bool is_marked(uint64_t value)
{
    return value % 100 == MARK;
}

static void read_note(struct sql_brake *brake, const char *path)
{
    char text[2 * NUMBER_BYTES];
    uint64_t delay, count;

    note_read(path, text, sizeof text);
    if (sscanf(text, "%" SCNu64 " %" SCNu64, &delay, &count) != 2)
        return;
    brake->own[BRAKE_DELAY] = delay;
    brake->own[BRAKE_COUNT] = count;
    brake->used = brake->noted = true;
}

/* Takes those of the server's values that are not ours for the operator's. true: that is news. */
static bool learn_own_values(struct sql_brake *brake, const uint64_t found[BRAKE_VARIABLES])
{
    bool news = !brake->noted;

    for (int i = 0; i < BRAKE_VARIABLES; i++) {
        if (brake->noted && (is_marked(found[i]) || found[i] == brake->own[i]))
            continue;
        brake->own[i] = found[i];
        news = true;
    }
    brake->used = true;
    return news;
}

static enum error_code write_note(struct sql_brake *brake, const char *path, struct error *err)
{
    char text[2 * NUMBER_BYTES];

    snprintf(text, sizeof text, "%" PRIu64 " %" PRIu64 "\n", (uint64_t)brake->own[BRAKE_DELAY],
             (uint64_t)brake->own[BRAKE_COUNT]);
    if (!note_write(path, text))
        return error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
    brake->noted = true;
    return ERR_OK;
}

/* Unless somebody has changed it since it was found. */
static enum error_code swap_variable(struct adapter *adapter, int variable,
                                     const uint64_t found[BRAKE_VARIABLES], uint64_t value, struct error *err)
{
    char from[NUMBER_BYTES], to[NUMBER_BYTES];

    if (found[variable] == value)
        return ERR_OK;
    snprintf(from, sizeof from, "%" PRIu64, found[variable]);
    snprintf(to, sizeof to, "%" PRIu64, value);
    return session_run(&adapter->sessions[CONN_BRAKE], STATEMENT_VARIABLE_SWAP,
                       ARGUMENTS(name_of(adapter, variable), from, to), err);
}

/* The count last, and first in a release: with MariaDB's default delay it would hold commits for 100 ms. */
static enum error_code engage_brake(struct adapter *adapter, const uint64_t found[BRAKE_VARIABLES],
                                    uint64_t delay_us, struct error *err)
{
    const struct sql_brake *brake = &adapter->brake;
    bool always_waits = !adapter->settings->kind->mariadb && brake->own[BRAKE_COUNT] == 0;

    if (always_waits && brake->own[BRAKE_DELAY] > delay_us) /* writers are not to get faster */
        delay_us = brake->own[BRAKE_DELAY];
    TRY(swap_variable(adapter, BRAKE_DELAY, found, delay_us / 100 * 100 + MARK, err));
    return swap_variable(adapter, BRAKE_COUNT, found, COUNT_NEVER_REACHED, err);
}

static enum error_code release_brake(struct adapter *adapter, const uint64_t found[BRAKE_VARIABLES],
                                     const char *path, struct error *err)
{
    struct sql_brake *brake = &adapter->brake;

    TRY(swap_variable(adapter, BRAKE_COUNT, found, brake->own[BRAKE_COUNT], err));
    TRY(swap_variable(adapter, BRAKE_DELAY, found, brake->own[BRAKE_DELAY], err));
    unlink(path);
    brake->noted = false;
    session_close(&adapter->sessions[CONN_BRAKE]);
    return ERR_OK;
}

static enum error_code read_variables(struct adapter *adapter, uint64_t found[BRAKE_VARIABLES],
                                      struct error *err)
{
    struct session *session = &adapter->sessions[CONN_BRAKE];

    if (session_connected(session) && session_answered(session, 0))
        session_close(session); /* nothing was asked: it has been ended */
    TRY(session_connect(session, err));
    for (int i = 0; i < BRAKE_VARIABLES; i++)
        TRY(session_ask_number(session, STATEMENT_VARIABLE_ASK, ARGUMENTS(name_of(adapter, i)), &found[i],
                               err));
    return ERR_OK;
}

enum error_code sql_brake(struct adapter *adapter, unsigned delay_us, struct error *err)
{
    struct sql_brake *brake = &adapter->brake;
    uint64_t found[BRAKE_VARIABLES];
    char path[DB_PATH_BYTES + 96];

    if (!adapter->settings->lock_path)
        return delay_us ? error_set(err, ERR_INVALID, "this dbworker has no lock file, so it keeps no notes")
                        : ERR_OK;
    snprintf(path, sizeof path, "%s" WORKER_BRAKE_SUFFIX, adapter->settings->lock_path);
    if (!brake->used)
        read_note(brake, path);
    if (!brake->noted && !delay_us)
        return ERR_OK;
    TRY(read_variables(adapter, found, err));
    if (learn_own_values(brake, found) && delay_us)
        TRY(write_note(brake, path, err));
    return delay_us ? engage_brake(adapter, found, delay_us, err) : release_brake(adapter, found, path, err);
}

const char *sql_brake_own_value(struct adapter *adapter, const char *name, const char *value, char *buffer,
                                size_t size)
{
    for (int i = 0; i < BRAKE_VARIABLES && adapter->brake.used; i++)
        if (strcmp(name, name_of(adapter, i)) == 0 && is_marked(strtoull(value, NULL, 10))) {
            snprintf(buffer, size, "%" PRIu64, (uint64_t)adapter->brake.own[i]);
            return buffer;
        }
    return value;
}
