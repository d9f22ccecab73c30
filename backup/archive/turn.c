#include "backup/archive/turn.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "backup/base/task.h"
#include "common/base/io.h"

#define PAUSE_US 50000u
#define HEAD_START_US 3000000u /* both are usually due at the same time */

static bool is_wanted_by_first(const struct turn *turn)
{
    bool wanted = turn->second && flock(turn->wish, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;

    if (turn->second && !wanted)
        flock(turn->wish, LOCK_UN);
    return wanted;
}

enum error_code turn_take(struct turn *turn, const struct backup_settings *settings, struct error *err)
{
    *turn = (struct turn){
        settings->second, open(settings->host_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
        open(SPRINTF("%s/turn.lock", settings->host_dir), O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)};
    if (turn->second)
        TRY(task_pause(HEAD_START_US, err));
    else
        flock(turn->wish, LOCK_SH);
    for (bool waited = false;
         is_wanted_by_first(turn) || (flock(turn->server, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK);
         waited = true) {
        if (!waited)
            task_phase("waiting for the other repository's copy", 0);
        TRY(task_pause(PAUSE_US, err));
        task_advance(0);
    }
    return ERR_OK;
}

enum error_code turn_check(const struct turn *turn, struct error *err)
{
    return is_wanted_by_first(turn)
               ? error_set(err, ERR_BUSY,
                           "it gave way to the first repository's copy, and goes on afterwards")
               : ERR_OK;
}

void turn_end(struct turn *turn)
{
    io_close(&turn->server);
    io_close(&turn->wish);
}
