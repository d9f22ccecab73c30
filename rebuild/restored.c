#include "rebuild/restored.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/log.h"
#include "db/restore_socket.h"
#include "rebuild/server.h"

/* A restore has time limits of its own. */
static enum error_code await_verb(struct receive *receive, enum rebuild_verb verb, struct error *err)
{
    struct restored *restored = &receive->restored;
    struct rebuild_line line;
    struct words words;
    enum error_code code;

    do {
        code = rebuild_run_wait(receive->run, restored->fd, POLLIN, err);
        rebuild_run_lives(receive->run);
    } while (code == ERR_TIMEOUT);
    if (code != ERR_OK)
        return code;
    restore_socket_read(restored->fd, &line, &words);
    if (line.verb != verb)
        code = error_set(err, ERR_IO, "the restore from the backup did not finish%s%s",
                         line.why[0] ? ": " : "", line.why);
    else if (verb == REBUILD_OFFER &&
             (!position_parse(line.known, &restored->position) || restored->position.count == 0))
        code = error_set(err, ERR_INVALID, "the backup's position cannot be read: %.200s", line.known);
    else if (verb == REBUILD_OFFER) {
        restored->mark = line.mark;
        snprintf(restored->directory, sizeof restored->directory, "%s", line.path);
    }
    words_free(&words);
    return code;
}

enum error_code restored_find(struct receive *receive, struct error *err)
{
    char path[1024];

    snprintf(path, sizeof path, "%s/" RESTORE_SOCKET, receive->run->settings->data_dir);
    receive->restored.fd = io_connect(path, SOCK_SEQPACKET);
    if (receive->restored.fd < 0) /* a killed restore leaves its socket behind */
        return errno == ECONNREFUSED || access(path, F_OK) != 0
                   ? ERR_OK
                   : error_set(err, ERR_IO, "the restore behind %s cannot be reached: %s", path,
                               strerror(errno));
    rebuild_run_phase(receive->run, RESTORE_PHASE);
    return await_verb(receive, REBUILD_OFFER, err);
}

static enum error_code check_primary(struct receive *receive, struct query *primary, struct error *err)
{
    const struct rebuild_line *order = &receive->run->order;
    struct position now, known;

    TRY(receive->kind->connect_other(primary, &receive->run->settings->database, order->primary_host,
                                     order->primary_port, "the primary", err));
    TRY(receive->kind->position(primary, &now, err));
    /* MariaDB may keep a GTID in a table that only its own agent reads. */
    if (now.kind == POSITION_GTID_LIST && position_parse(order->known, &known))
        position_merge(&now, &known);
    if (!position_contains(&now, &receive->restored.position))
        return error_set(err, ERR_REFUSED,
                         "the backup has transactions that the primary lacks, so it is of another history; "
                         "rebuild from a donor instead");
    return receive->kind->check_restored(receive, primary, &now, err);
}

static enum error_code check_against_primary(struct receive *receive, struct error *err)
{
    struct query *primary = receive->kind->open();
    enum error_code code =
        primary ? check_primary(receive, primary, err) : error_set(err, ERR_NO_MEMORY, "no memory");

    receive->kind->free(primary);
    return code;
}

static bool has_hung_up(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) != 0;
}

/* After a failure here the old files are whole. */
static enum error_code stop_and_mark(struct receive *receive, struct error *err)
{
    enum error_code code = server_stop(receive->run, receive->own, err);
    struct error later;

    if (code == ERR_OK && has_hung_up(receive->restored.fd))
        code = error_set(err, ERR_IO, "the restore from the backup was interrupted");
    if (code == ERR_OK)
        return receive_mark(receive, err);
    rebuild_run_clean_up(receive->run);
    if (!receive->unfinished && server_start(receive->run, receive->own, &later) != ERR_OK)
        log_error("%s", later.text);
    return code;
}

enum error_code restored_copy(struct receive *receive, struct error *err)
{
    bool was_running = receive->kind->is_connected(receive->own);

    TRY(check_against_primary(receive, err));
    if (!receive->unfinished)
        TRY(receive_recheck(receive, err));
    rebuild_run_phase(receive->run, "preparing");
    TRY(stop_and_mark(receive, err));
    restore_socket_send(receive->restored.fd, &(struct rebuild_line){.verb = REBUILD_WANT});
    TRY(await_verb(receive, REBUILD_DONE, err));
    TRY(receive->kind->start_restored(receive, err));
    /* Some checks need this server's identity. */
    return !was_running ? check_against_primary(receive, err) : ERR_OK;
}

void restored_finish(struct receive *receive, const char *why)
{
    const struct rebuild_line line = {
        .verb = why ? REBUILD_FAILED : REBUILD_DONE, .why = why, .path = receive->saved};

    if (receive->restored.fd >= 0)
        restore_socket_send(receive->restored.fd, &line);
    io_close(&receive->restored.fd);
}
