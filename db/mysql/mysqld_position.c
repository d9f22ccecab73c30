/* Where the server's log stands.
 *
 * gtid_executed lacks what is in the binary log and waits there for an acknowledgement; gtid_owned has just
 * that (tried: of three commits that wait, all three are there, though only one of them, the leader of its
 * group, counts in Rpl_semi_sync_source_wait_sessions). Owned is asked first: a transaction that ends in
 * between is in the one that is asked second. What is owned may not be in the log yet, but then it comes
 * there in a moment; only a session that has set gtid_next by hand can hold one for long. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"
#include "db/mysql/mysqld.h"

enum error_code mysqld_parse(const char *text, struct position *out, struct error *err)
{
    memset(out, 0, sizeof *out);
    if (position_parse(text, out))
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "its GTID set cannot be compared, it has more than %d intervals: %.200s",
                     POSITION_ITEMS_MAX, text);
}

static enum error_code ask_set(struct session *session, enum statement statement, char *text, size_t size,
                               struct error *err)
{
    enum error_code code = session_ask_text(session, statement, NO_ARGUMENTS, text, size, err);

    return code == ERR_INVALID ? error_set(err, ERR_REFUSED, "its GTID set is too long") : code;
}

enum error_code mysqld_executed(struct session *session, struct position *out, struct error *err)
{
    char text[PROBE_POSITION_BYTES];

    TRY(ask_set(session, STATEMENT_EXECUTED, text, sizeof text, err));
    return mysqld_parse(text, out, err);
}

/* Past the number of a thread. Nothing stands between it and the next UUID, whose first eight digits may look
 * like more of it. */
static const char *skip_owner(const char *text)
{
    const char *end = text;

    while (isxdigit((unsigned char)*end))
        end++;
    return *end == '-' && end - text >= 8 ? end - 8 : end;
}

bool mysqld_parse_owned(const char *text, struct position *out)
{
    char *plain = malloc(strlen(text) + 1);
    size_t used = 0;
    bool read;

    memset(out, 0, sizeof *out);
    if (!plain)
        return false;
    while (*text) {
        if (*text != '#') {
            plain[used++] = *text++;
            continue;
        }
        text = skip_owner(text + 1);
        if (*text && *text != ':')
            plain[used++] = ',';
    }
    plain[used] = '\0';
    read = position_parse(plain, out);
    free(plain);
    return read;
}

enum error_code mysqld_owned(struct session *session, struct position *out, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    /* Each session that waits has its number and its thread's in the text: with hundreds of them, which is
     * when a replica is lost, it is longer than any position. */
    enum error_code code =
        session_ask_row(session, STATEMENT_OWNED, "the GTIDs that are waiting to commit", &result, &row, err);

    memset(out, 0, sizeof *out);
    if (code != ERR_OK)
        return code;
    if (!mysqld_parse_owned(row[0] ? row[0] : "", out))
        code = error_set(err, ERR_REFUSED, "cannot compare the GTIDs that are waiting to commit: %.200s",
                         row[0]);
    mysql_free_result(result);
    return code;
}

/* From the server's answer to the statement that committed: session_track_gtids. */
enum error_code mysqld_written(struct session *session, char *out, size_t size, struct error *err)
{
    const char *gtid;
    char text[128];
    size_t length;
    struct position position;

    if (mysql_session_track_get_first(session->mysql, SESSION_TRACK_GTIDS, &gtid, &length) != 0)
        return error_set(err, ERR_REFUSED,
                         "the epoch record was written, but the server reports no GTID for it (are log_bin "
                         "and gtid_mode on?)");
    snprintf(text, sizeof text, "%.*s", (int)length, gtid);
    if (!position_parse(text, &position) || !position_format(&position, out, size))
        return error_set(err, ERR_REFUSED, "the epoch record's GTID cannot be read: %s", text);
    return ERR_OK;
}

uint64_t mysqld_last_of(const struct position *position, const char *uuid)
{
    uint8_t bytes[POSITION_UUID_BYTES] = {0};
    unsigned nibbles = 0;
    uint64_t last = 0;

    for (; *uuid && nibbles < 2 * POSITION_UUID_BYTES; uuid++)
        if (isxdigit((unsigned char)*uuid)) {
            bytes[nibbles / 2] = (uint8_t)(bytes[nibbles / 2] << 4 | text_hex_digit(*uuid));
            nibbles++;
        }
    if (position->kind != POSITION_GTID_SET)
        return 0;
    for (unsigned i = 0; i < position->count; i++)
        if (memcmp(position->intervals[i].uuid, bytes, sizeof bytes) == 0 && !position->intervals[i].tag[0] &&
            position->intervals[i].last > last)
            last = position->intervals[i].last;
    return last;
}

enum error_code mysqld_log_end(struct session *session, char *out, size_t size, struct error *err)
{
    struct position executed, owned;
    char uuid[64];
    uint64_t last;

    TRY(mysqld_owned(session, &owned, err));
    TRY(mysqld_executed(session, &executed, err));
    TRY(session_ask_text(session, STATEMENT_SERVER_UUID, NO_ARGUMENTS, uuid, sizeof uuid, err));
    last = mysqld_last_of(&executed, uuid);
    if (mysqld_last_of(&owned, uuid) > last)
        last = mysqld_last_of(&owned, uuid);
    if (last == 0)
        return error_set(err, ERR_REFUSED, "the server has no transaction of its own in its log");
    snprintf(out, size, "%s:%llu", uuid, (unsigned long long)last);
    return ERR_OK;
}
