#include "rebuild/receive.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

#include "common/base/log.h"
#include "db/position/errant.h"
#include "rebuild/restored.h"
#include "rebuild/server.h"

#define LOCK_POLL_US 20000u
#define DONOR_POLL_US 200000u
#define POSITION_TEXT_BYTES 16384

/* No worker looks at the database meanwhile. flock(2) has no descriptor to wait on. */
static enum error_code take_lock(struct rebuild_run *run, const char *path, struct error *err)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0)
        return error_set(err, ERR_IO, "%s cannot be opened: %s", path, strerror(errno));
    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK && errno != EINTR)
            return error_set(err, ERR_IO, "%s cannot be locked: %s", path, strerror(errno));
        if (rebuild_run_pause(run, LOCK_POLL_US, err) != ERR_OK)
            return err->code == ERR_TIMEOUT
                       ? error_set(err, ERR_TIMEOUT, "the database worker does not exit (%s)", path)
                       : err->code;
    }
    return ERR_OK; /* held until this process ends */
}

static bool is_connected(const struct receive *receive)
{
    return receive->kind->is_connected(receive->own);
}

/* To copy by itself it must; else the copy takes the place of its files, and what is there need not start. */
static bool must_run(const struct receive *receive)
{
    return receive->run->settings->database.kind->copies_itself && receive->restored.fd < 0;
}

/* What was received and neither applied here nor known elsewhere cannot be saved. */
static enum error_code check_received(struct receive *receive, const struct position *theirs,
                                      struct error *err)
{
    struct position received, all = *theirs;

    TRY(receive->kind->received(receive->own, &received, err));
    if (position_merge(&all, &receive->mine) && position_contains(&all, &received))
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "this node has received transactions that it has not applied and that the donor lacks: they cannot "
        "be saved; repair its replication so that they are applied, or discard them with %s",
        receive->kind->give_up_received);
}

/* What the cluster has, by the order; empty: not known. */
static void read_known(struct receive *receive, struct position *known)
{
    if (position_parse(receive->run->order.known, known) &&
        (known->count == 0 || known->kind == receive->kind->positions))
        return;
    log_warning("the cluster's position cannot be read; comparing with the donor only");
    *known = (struct position){0};
}

/* MariaDB: a donor may keep an earlier writer's GTID in a table that only its own agent reads (mariadb_own.c). */
static bool donor_holds(const struct receive *receive, const struct position *part)
{
    struct position theirs = receive->theirs;

    for (unsigned i = 0; part->kind == POSITION_GTID_LIST && i < part->count; i++)
        errant_add_earlier(&theirs, part->items[i]);
    return position_contains(&theirs, part);
}

/* What this server wrote as an earlier primary may come with the copy or never: a replica's receiver drops
 * it. One that does not even start cannot say who it is: then all counts. And what it shares with the primary is not
 * saved, so the copy must bring that back: the primary may be lost meanwhile. */
static enum error_code wait_for_donor(struct receive *receive, const struct position *known,
                                      struct error *err)
{
    struct position needed = *known, shared = receive->mine;
    bool told = false;
    enum error_code code =
        is_connected(receive) ? receive->kind->own_part(receive, known, &needed, err) : ERR_OK;

    position_intersect(&shared, known);
    while (code == ERR_OK && !(donor_holds(receive, &needed) && donor_holds(receive, &shared))) {
        if (!told)
            log_notice(
                "waiting for the donor: it lacks some of the cluster's transactions that this server has");
        told = true;
        code = rebuild_run_pause(receive->run, DONOR_POLL_US, err);
        if (code == ERR_OK)
            code = receive->kind->position(receive->donor, &receive->theirs, err);
    }
    if (code == ERR_TIMEOUT)
        code = error_set(err, ERR_TIMEOUT,
                         "the donor lacks some of the cluster's transactions that this server has, and is "
                         "not receiving them; "
                         "choose another donor");
    return code;
}

/* Compares, and saves the errant transactions. */
static enum error_code find_and_save_errant(struct receive *receive, struct error *err)
{
    struct rebuild_run *run = receive->run;
    struct position theirs, known;
    struct errant errant;
    char text[POSITION_TEXT_BYTES];

    TRY(receive->kind->position(receive->own, &receive->mine, err));
    TRY(receive->kind->position(receive->donor, &receive->theirs, err));
    read_known(receive, &known);
    TRY(wait_for_donor(receive, &known, err));
    theirs = receive->theirs;
    if (known.count && !position_merge(&theirs, &known))
        log_warning("the cluster's position has too many parts; comparing with the donor only");
    if (!position_format(&theirs, text, sizeof text))
        text[0] = '\0';
    if (receive->kind->narrow)
        TRY(receive->kind->narrow(receive, &theirs, err));
    if (receive->kind->received)
        TRY(check_received(receive, &theirs, err));
    if (!errant_find(&receive->mine, &theirs, &errant))
        return error_set(err, ERR_INVALID, "this server's position cannot be compared with the donor's");
    if (receive->kind->check_errant)
        TRY(receive->kind->check_errant(receive, &errant, err));
    if (errant_is_all(&errant, &receive->mine))
        TRY(receive->kind->check_foreign(receive, err));
    else if (!run->order.discard && receive->kind->check_unlogged)
        TRY(receive->kind->check_unlogged(receive, err));
    if (errant.count > 0)
        TRY(save_errant(run, receive->own, &errant, text, receive->saved, err));
    if (!receive->saved[0])
        rebuild_run_report(&(struct rebuild_line){.verb = REBUILD_SAVED});
    return ERR_OK;
}

/* An earlier rebuild has saved what there was, and has begun to destroy: nothing here counts any more.
 * What is to be replaced file by file is half-made, and need not start: nobody waits for that. */
static enum error_code resume_rebuild(struct receive *receive, struct error *err)
{
    struct position known;
    enum error_code code = must_run(receive) ? server_reach(receive->run, receive->own, err)
                                             : server_probe(receive->run, receive->own, err);

    log_notice("%s", receive->run->order.abandoned
                         ? "a restore has made this node's data obsolete, so none of it is saved"
                         : "an earlier rebuild did not finish; this one starts from the beginning");
    if (code != ERR_OK && code != ERR_BUSY && !must_run(receive)) {
        receive->kind->close(receive->own);
        code = ERR_OK;
    }
    if (code == ERR_OK && is_connected(receive))
        code = receive->kind->quiet(receive->run, receive->own, err);
    if (code == ERR_OK && is_connected(receive))
        code = receive->kind->position(receive->own, &receive->mine, err);
    if (code == ERR_OK)
        code = receive->kind->position(receive->donor, &receive->theirs, err);
    read_known(receive, &known);
    return code == ERR_OK ? wait_for_donor(receive, &known, err) : code;
}

/* Somebody has removed the binary log with its errant transactions, and the server cannot start without it:
 * there is nothing to save. This applies only if none of them was acknowledged to a client. */
static bool has_lost_errant_log(const struct receive *receive)
{
    char which[256];

    if (must_run(receive) || !receive->run->order.unsaved ||
        !server_process_lost_log(receive->run->settings->database.socket, which, sizeof which))
        return false;
    log_warning("the server cannot start because a binary log file was removed (%s): its errant "
                "transactions, which were never acknowledged to a client, are discarded",
                which);
    return true;
}

/* What a server has that does not start cannot be saved. Where replicas begin as copies, nothing else is asked of it. */
static bool is_given_up(const struct receive *receive, const struct error *why)
{
    if (!receive->run->order.discard || !receive->run->settings->database.kind->begins_as_copy)
        return false;
    log_warning("as the operator chose, nothing of this node's data is saved: %s", why->text);
    return true;
}

static enum error_code compare_and_save(struct receive *receive, struct error *err)
{
    struct position known;
    enum error_code code = server_reach(receive->run, receive->own, err);

    if (code == ERR_IO && (has_lost_errant_log(receive) || is_given_up(receive, err))) {
        receive->kind->close(receive->own);
        code = receive->kind->position(receive->donor, &receive->theirs, err);
        read_known(receive, &known);
        return code == ERR_OK ? wait_for_donor(receive, &known, err) : code;
    }
    if (code == ERR_OK)
        code = receive->kind->quiet(receive->run, receive->own, err);
    return code == ERR_OK ? find_and_save_errant(receive, err) : code;
}

/* Nothing is saved of data that a restore has made obsolete. But the agent goes by the number of the epoch
 * record, and another cluster's may be lower too. A server that is down was judged by the restore's note. */
static enum error_code abandon_data(struct receive *receive, struct error *err)
{
    const struct rebuild_kind *kind = receive->kind;
    struct position theirs;
    struct errant errant;
    enum error_code code = server_probe(receive->run, receive->own, err);

    if (code == ERR_OK) {
        code = kind->position(receive->own, &receive->mine, err);
        if (code == ERR_OK)
            code = kind->position(receive->donor, &receive->theirs, err);
        theirs = receive->theirs;
        if (code == ERR_OK && kind->narrow)
            code = kind->narrow(receive, &theirs, err);
        if (code == ERR_OK && errant_find(&receive->mine, &theirs, &errant) &&
            errant_is_all(&errant, &receive->mine))
            code = kind->check_foreign(receive, err);
    } else if (code != ERR_BUSY) {
        code = ERR_OK;
    }
    kind->close(receive->own);
    return code == ERR_OK ? receive_mark(receive, err) : code;
}

static enum error_code receive_copy(struct receive *receive, const char *lock_path, struct error *err)
{
    struct rebuild_run *run = receive->run;
    const struct db_settings *settings = &run->settings->database;

    TRY(take_lock(run, lock_path, err));
    TRY(restored_find(receive, err));
    if (receive->restored.fd >= 0 && run->order.whole)
        return error_set(
            err, ERR_REFUSED,
            "this node's data is in doubt, and a backup may lack the same rows; rebuild it without "
            "--from-backup");
    rebuild_run_phase(run, "saving");
    TRY(receive->kind->connect_other(receive->donor, settings, run->order.host, run->order.port, "the donor",
                                     err));
    if (run->order.abandoned && !receive_is_marked(receive))
        TRY(abandon_data(receive, err));
    receive->unfinished = receive_is_marked(receive);
    TRY(receive->unfinished ? resume_rebuild(receive, err) : compare_and_save(receive, err));
    if (is_connected(receive))
        TRY(receive->kind->check_donor(receive, err));
    if (receive->restored.fd >= 0)
        TRY(restored_copy(receive, err));
    else
        TRY(receive->kind->copy(receive, err));
    TRY(receive_note_unchecked(receive, err));
    return receive_unmark(receive, err);
}

enum error_code receive_run(struct rebuild_run *run, const char *lock_path, struct error *err)
{
    struct receive receive = {.run = run,
                              .kind = run->kind,
                              .own = run->kind->open(),
                              .donor = run->kind->open(),
                              .restored.fd = -1};
    enum error_code code = receive.own && receive.donor ? receive_copy(&receive, lock_path, err)
                                                        : error_set(err, ERR_NO_MEMORY, "no memory");

    run->kind->free(receive.own);
    run->kind->free(receive.donor);
    /* Tried again and again, each time with all its errant transactions, it would fill the disk. */
    if (code != ERR_OK && receive.saved[0] && !receive_is_marked(&receive)) {
        log_notice("nothing was discarded, so %s is removed again", receive.saved);
        save_remove(receive.saved);
    }
    restored_finish(&receive, code == ERR_OK ? NULL : err->text);
    return code;
}
