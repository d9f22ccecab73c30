/* local_galera: a restored server does not start until its agent orders that, so its launcher answers for it. */
#include "backup/restore/local.h"

#include <stdio.h>
#include <sys/socket.h>

#include "backup/base/task.h"
#include "backup/mysql/kept.h"
#include "backup/mysql/table.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "db/launcher_socket.h"
#include "launcher.pb-c.h"

#define ANSWER_US 10000000u

/* NULL: no launcher answers. */
static Mha__LauncherReport *read_report(const struct db_settings *settings)
{
    uint8_t bytes[LAUNCHER_MESSAGE_BYTES];
    struct error ignored;
    ssize_t got = 0;
    int fd;

    fd = io_connect(SPRINTF("%s" LAUNCHER_SOCKET_SUFFIX, settings->socket), SOCK_SEQPACKET);
    if (fd >= 0 && task_wait(fd, POLLIN, clock_now_us() + ANSWER_US, &ignored) == ERR_OK)
        got = recv(fd, bytes, sizeof bytes, 0);
    io_close(&fd);
    return got > 0 ? mha__launcher_report__unpack(NULL, (size_t)got, bytes) : NULL;
}

static enum error_code ask_for_places(const struct db_settings *settings, struct local_places *out,
                                      struct error *err)
{
    Mha__LauncherReport *report = read_report(settings);
    enum error_code code = ERR_OK;

    if (!report || !report->state || report->state->phase != MHA__GALERA_PHASE__GALERA_WAITING)
        code = local_mariadb.ask(settings, out, err);
    else if (report->state->unreadable)
        code = error_set(err, ERR_CORRUPT, "%s", report->state->error);
    else
        snprintf(out->datadir, sizeof out->datadir, "%s", report->datadir);
    if (report)
        mha__launcher_report__free_unpacked(report, NULL);
    return code;
}

const struct local_kind local_galera = {.script = "mariadb-receive",
                                        .has_launcher = true,
                                        .ask = ask_for_places,
                                        .table = &table_mysqld,
                                        .key = "ib_logfile0",
                                        .shelf = ".mha4rdb-kept.sst", /* the SST script spares that ending */
                                        MYSQLD_KEEPS};
