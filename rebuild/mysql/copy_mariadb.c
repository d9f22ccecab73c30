/* MariaDB's copy: a backup's stream (rebuild/stream_copy.h). */
#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/quote.h"
#include "db/mysql/census.h"
#include "rebuild/mysql/rebuild.h"
#include "rebuild/stream_copy.h"

#define ASK_AGAIN_US 2000000u
#define DONOR_READ_S 30u

/* What will come is mostly the files of InnoDB. */
struct census *copy_mariadb_begin(const struct db_settings *settings, uint64_t *bytes)
{
    struct census *census = calloc(1, sizeof *census);
    struct query own;
    char text[32] = "";

    if (census && query_connect_own(&own, settings, DONOR_READ_S, &census->error) == ERR_OK) {
        query_text(&own, text, sizeof text, &census->error,
                   "SELECT COALESCE(SUM(FILE_SIZE), 0) FROM information_schema.INNODB_SYS_TABLESPACES");
        census_begin(census, &own);
        query_close(&own);
    }
    *bytes = strtoull(text, NULL, 10);
    return census;
}

/* A copy that cannot be checked goes on: it is almost certainly good, and may be the only way to a second node. */
enum error_code copy_mariadb_check(struct census *census, const struct db_settings *settings,
                                   struct error *unchecked, struct error *err)
{
    struct query own = {0};
    enum error_code code = census->error.code;

    if (code == ERR_OK)
        code = query_connect_own(&own, settings, DONOR_READ_S, &census->error);
    if (code == ERR_OK)
        code = census_finish(census, &own);
    query_close(&own);
    if (code != ERR_OK)
        error_set(unchecked, code, "%s", census->error.text);
    else if (census->lost[0])
        return error_set(
            err, ERR_REFUSED,
            "mariadb-backup left out %s.ibd, as it does after IMPORT TABLESPACE until the next checkpoint; "
            "run SET GLOBAL innodb_log_checkpoint_now = ON on the donor and try again",
            census->lost);
    return ERR_OK;
}

void copy_mariadb_free(struct census *census)
{
    census_free(census);
    free(census);
}

static enum error_code data_folder(struct query *own, char *out, size_t size, struct error *err)
{
    return query_text(own, out, size, err, "SELECT @@global.datadir");
}

/* mariadb-backup takes the GTID position from what the donor's appliers have noted, which they do a moment
 * after the commit: seen on 10.11, with a replica as the donor, one transaction short of the log and of the
 * copied data. That one would be applied twice. The log's end is exact, for commits are blocked then. What is
 * in no log counts only by the former: a freshly rebuilt donor has logged nothing yet. */
static enum error_code read_logged(struct query *donor, const struct stream_taker *taker, struct position *at,
                                   struct error *err)
{
    struct position logged;
    char text[QUERY_TEXT_BYTES / 4];
    enum error_code code;

    if (!taker->log_file[0])
        return ERR_OK;
    code = query_text(donor, text, sizeof text, err, "SELECT BINLOG_GTID_POS(%s, %llu)",
                      QUOTED(MYSQL_STRING, taker->log_file), taker->log_offset);
    if (code != ERR_OK)
        return error_prefix(err, "the copy's position in the donor's binary log");
    if (!position_parse(text, &logged) || !errant_take_newer(at, &logged))
        return error_set(err, ERR_INVALID, "the copy's position cannot be read: %.200s", text);
    if (errant_is_left_from_reset(at, &logged))
        return error_set(err, ERR_REFUSED,
                         "the copy's position, %.60s, is from before a reset of the donor's GTIDs; rebuild "
                         "again after its next write",
                         taker->position);
    return ERR_OK;
}

/* `at`: where the copy was made; `after`: what the donor has by now. */
static enum error_code ask_donor(struct receive *receive, const struct stream_taker *taker,
                                 struct position *at, struct position *after, struct error *err)
{
    struct query donor;
    enum error_code code;

    TRY(query_connect_other(&donor, &receive->run->settings->database, receive->run->order.host,
                            receive->run->order.port, "the donor", err));
    code = query_position(&donor, after, err);
    if (code == ERR_OK && !position_parse(taker->position, at))
        code = error_set(err, ERR_INVALID, "the copy's position cannot be read: %.200s", taker->position);
    if (code == ERR_OK)
        code = read_logged(&donor, taker, at, err);
    query_close(&donor);
    return code;
}

/* Hours of copying hang on these answers. A donor that restarts, hangs, or reads a cold log for longer than a
 * session waits is asked again, for as long as the copy has taken: another one would be there by then. */
static enum error_code ask_donor_with_retries(struct receive *receive, const struct stream_taker *taker,
                                              struct position *at, struct position *after, struct error *err)
{
    struct rebuild_run *run = receive->run;
    uint64_t now_us = clock_now_us(), least_us = (uint64_t)run->settings->rebuild.timeout_s * 1000000u;
    uint64_t taken_us = now_us - taker->began_us;
    uint64_t until_us = now_us + (taken_us > least_us ? taken_us : least_us);
    bool told = false;

    for (;;) {
        enum error_code code = ask_donor(receive, taker, at, after, err);
        if (code != ERR_IO)
            return code;
        if (clock_now_us() >= until_us)
            return error_prefix(err, "the copy finished, but the donor could not confirm its position");
        if (!told)
            log_warning("asking the donor again for the copy's position: %s", err->text);
        told = true;
        rebuild_run_lives(run);
        TRY(rebuild_run_pause(run, ASK_AGAIN_US, err));
    }
}

/* Where the copy was made, for (domain, server) each: what the donor said before and after tells it. */
static enum error_code set_position(struct receive *receive, const struct stream_taker *taker,
                                    struct error *err)
{
    struct position at, after, state;
    char text[QUERY_TEXT_BYTES / 4];
    struct query *own = receive->own;

    TRY(ask_donor_with_retries(receive, taker, &at, &after, err));
    if (!errant_state_at(&receive->theirs, &after, &at, &state))
        return error_set(err, ERR_INVALID, "the copy's position cannot be read: %.200s", taker->position);
    TRY(query_reset_binlog(own, &state, err));
    if (!position_format(&at, text, sizeof text))
        return error_set(err, ERR_INVALID, "the copy's position is too long");
    return query_run(own, err, "SET GLOBAL gtid_slave_pos = '%s'", text);
}

static enum error_code settle_server(struct receive *receive, const struct stream_taker *taker,
                                     struct error *err)
{
    TRY(query_run(receive->own, err, "SET GLOBAL read_only = 1"));
    TRY(replica_forget_source(receive->own, err));
    return set_position(receive, taker, err);
}

enum error_code copy_mariadb(struct receive *receive, struct error *err)
{
    static const struct stream_copy_kind kind = {.data_folder = data_folder, .settle = settle_server};

    if (!receive->run->settings->rebuild.receive[0])
        return error_set(err, ERR_INVALID,
                         "rebuild.receive is not set in agent.conf, and MariaDB cannot be rebuilt without "
                         "it; see mha4rdb.conf(5)");
    return stream_copy(receive, &kind, err);
}
