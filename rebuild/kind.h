/* kind.h - where a rebuild differs by the kind of server: one table of functions for each.
 *
 * The course of a rebuild (receive.c) is the same for all, and so is what a copy needs that comes as a stream
 * (stream_copy.h). What a server is asked, how its data are copied and what its log has is the kind's, in a
 * folder of its family (rebuild/mysql/), whose kinds.c has the tables. */
#ifndef MHA_REBUILD_KIND_H
#define MHA_REBUILD_KIND_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/base/text.h"
#include "db/position/errant.h"
#include "db/position/position.h"
#include "db/settings.h"

struct census;
struct rebuild_run;
struct receive;
struct save_parts;
struct save_place;

/* A session with a server, the own one or the donor's; calls block. */
struct query;

struct rebuild_kind {
    const char *name; /* settings.kind */
    enum position_kind positions;
    /* The statement by which an operator gives up what was received and not applied. */
    const char *give_up_received;

    /* ---- sessions ---- */

    /* Not connected yet. NULL: no memory. */
    struct query *(*open)(void);
    void (*free)(struct query *session); /* NULL is allowed */
    /* The own server by its socket, as the agent's account. ERR_IO: nothing listens, or it broke;
     * ERR_REFUSED: the account is refused, or it is another kind of server than settings.kind. `read_s`: how
     * long a statement may take; 0: without limit. */
    enum error_code (*connect_own)(struct query *own, const struct db_settings *settings, unsigned read_s,
                                   struct error *err);
    /* Optional. true: the own server, started at `started_us`, has ended, and `cause` has its reason. */
    bool (*start_failure)(struct rebuild_run *run, uint64_t started_us, struct error *cause);
    /* host:port by the standby replication account; `who` is for errors. */
    enum error_code (*connect_other)(struct query *other, const struct db_settings *settings,
                                     const char *host, unsigned port, const char *who, struct error *err);
    bool (*is_connected)(const struct query *session);
    void (*close)(struct query *session);

    /* ---- comparing ---- */

    /* What a server holds. */
    enum error_code (*position)(struct query *session, struct position *out, struct error *err);
    /* What this one has received; not all of it may be applied. NULL: its position has that too. */
    enum error_code (*received)(struct query *own, struct position *out, struct error *err);
    /* What the donor must have before the two are compared: of `known`, at least what this server wrote. */
    enum error_code (*own_part)(struct receive *receive, const struct position *known, struct position *out,
                                struct error *err);
    /* Read-only, no other session of the agent's account, and no replication; what was received is applied if
     * that can be had soon. */
    enum error_code (*quiet)(struct rebuild_run *run, struct query *own, struct error *err);
    /* Removes from `theirs` what only shares its GTIDs with this server's transactions. NULL: GTIDs are
     * unique. */
    enum error_code (*narrow)(struct receive *receive, struct position *theirs, struct error *err);
    /* ERR_REFUSED: from this donor no copy can be made for this server. */
    enum error_code (*check_donor)(struct receive *receive, struct error *err);
    /* ERR_REFUSED: the extent of the errant transactions is not known for certain. NULL: its position shows
     * it. */
    enum error_code (*check_errant)(struct receive *receive, const struct errant *errant, struct error *err);
    /* Checks a server that shares nothing with the cluster. ERR_REFUSED: it has data that its log may not have.
     */
    enum error_code (*check_foreign)(struct receive *receive, struct error *err);
    /* ERR_REFUSED: this server has data that the donor lacks, whatever their logs say. NULL: it cannot have any. */
    enum error_code (*check_unlogged)(struct receive *receive, struct error *err);

    /* ---- the errant transactions, saved (save.h) ---- */

    /* Where in the own log that lies. ERR_REFUSED: not all of it is there any more. parts->list is freed by
     * the caller in every case. */
    enum error_code (*find_errant)(struct rebuild_run *run, struct query *own, const struct errant *errant,
                                   struct save_parts *parts, struct error *err);
    /* Writes it to place->events, and to other files in place->dir; `written`: so many transactions are
     * there. */
    enum error_code (*write_errant)(struct rebuild_run *run, const struct save_parts *parts,
                                    struct save_place *place, const struct errant *errant, uint64_t *written,
                                    struct error *err);
    /* For the README: what read it, from where, how to look at it and how to run some of it again. */
    void (*explain_errant)(struct text *text, const struct save_parts *parts, const struct errant *errant);

    /* ---- copying ---- */

    /* The donor's data in the place of what was here. After ERR_OK the server runs on them, read-only, at the
     * right position, and receive->own is connected. After an error: what replaces files has put the old ones
     * back, unmarked, where that could be done. */
    enum error_code (*copy)(struct receive *receive, struct error *err);

    /* ---- a donor's stream (donate.h); NULL where the servers copy by themselves ---- */

    /* Begins a census of what the stream contains; NULL: no memory. *bytes: about how many will come; 0: not known. */
    struct census *(*stream_begin)(const struct db_settings *settings, uint64_t *bytes);
    void (*stream_see)(struct census *census, const char *bytes, size_t size);
    /* After the whole stream. ERR_REFUSED: it lacks some of the server's data. If that cannot be told, it is
     * ERR_OK, and `unchecked` gets the cause. */
    enum error_code (*stream_check)(struct census *census, const struct db_settings *settings,
                                    struct error *unchecked, struct error *err);
    void (*stream_free)(struct census *census);

    /* ---- from a backup (restored.h) ---- */

    /* ERR_REFUSED: this server could not follow `primary`, which is at `now`, from the backup's position. */
    enum error_code (*check_restored)(struct receive *receive, struct query *primary,
                                      const struct position *now, struct error *err);
    /* The restored files are in place. Ends as `copy` does. */
    enum error_code (*start_restored)(struct receive *receive, struct error *err);
};

/* Each is linked only into the program that lists it. */
extern const struct rebuild_kind rebuild_mariadb, rebuild_mysql, rebuild_postgresql;

#endif
