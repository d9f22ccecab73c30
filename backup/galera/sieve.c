#include "backup/galera/sieve.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <zlib.h>

#include "backup/mysql/describe.h"
#include "backup/mysql/gtid.h"

#define GTID_AT_NUMBER EVENT_HEADER_BYTES
#define GTID_AT_DOMAIN (EVENT_HEADER_BYTES + 8)
#define GTID_AT_FLAGS (EVENT_HEADER_BYTES + 12)
#define EVENT_IGNORABLE 28
#define GTID_DDL 0x20
#define FLAG_ARTIFICIAL 0x20

struct position sieve_position(const struct sieve_server *server, uint64_t number)
{
    return (struct position){.count = 1, .items = {{.server = server->history, .sequence = number}}};
}

void sieve_begin_search(struct sieve *sieve, const struct log_place *stop)
{
    sieve->at = sieve->cursor.place;
    sieve->stop = stop;
}

void sieve_begin_piece(struct sieve *sieve, struct piece_head *head, uint32_t from_stamp, uint64_t until,
                       FILE *out)
{
    sieve->at = sieve->cursor.place;
    sieve->from = head->from.items[0].sequence;
    sieve->from_stamp = from_stamp;
    sieve->until = until;
    sieve->head = head;
    sieve->out = out;
    sieve->joined = sieve->cursor.number == sieve->from;
    sieve->done = sieve->joined && sieve->from == until;
    rewind(out);
    fputs(BINLOG_MAGIC, out);
    head->to = head->from;
    head->bytes = sieve->written = BINLOG_MAGIC_BYTES;
    head->transactions = head->latest_us = 0;
}

static enum error_code binlog_error(const struct sieve *sieve, enum error_code code, const char *what,
                                    struct error *err)
{
    return error_set(err, code, "the binary log %s has %s after offset %" PRIu64, sieve->cursor.place.file,
                     what, sieve->cursor.place.offset);
}

/* ---- the piece ---- */

static enum error_code write_at_offset(struct sieve *sieve, uint64_t at, const uint8_t *bytes, size_t size,
                                       struct error *err)
{
    if ((at != sieve->written && fseeko(sieve->out, (off_t)at, SEEK_SET) != 0) ||
        fwrite(bytes, size, 1, sieve->out) != 1)
        return error_set(err, ERR_IO, "cannot write a piece of the log: %s", strerror(errno));
    sieve->written = at + size;
    return ERR_OK;
}

static enum error_code begin_taking(struct sieve *sieve, struct error *err)
{
    uint32_t format_bytes = sieve->head->transactions ? 0 : event_get(sieve->format + EVENT_AT_SIZE);

    if (sieve->breach)
        return binlog_error(sieve, ERR_CORRUPT, sieve->breach, err);
    sieve->taking = true;
    sieve->gtid_at = sieve->head->bytes + format_bytes;
    return format_bytes ? write_at_offset(sieve, sieve->head->bytes, sieve->format, format_bytes, err)
                        : ERR_OK;
}

static enum error_code end_taking(struct sieve *sieve, uint64_t number, struct error *err)
{
    struct piece_head *head = sieve->head;
    uint64_t end = sieve->written;

    if (number <= sieve->cursor.number || number > sieve->until)
        return binlog_error(sieve, ERR_CORRUPT, "transactions out of Galera's order", err);
    event_put(sieve->gtid + EVENT_AT_SERVER, sieve->server->history);
    event_put(sieve->gtid + GTID_AT_NUMBER, (uint32_t)number);
    event_put(sieve->gtid + GTID_AT_NUMBER + 4, (uint32_t)(number >> 32));
    event_put(sieve->gtid + GTID_AT_DOMAIN, 0);
    if (sieve->parser.checksums)
        event_set_checksum(sieve->gtid);
    if (write_at_offset(sieve, sieve->gtid_at, sieve->gtid, event_get(sieve->gtid + EVENT_AT_SIZE), err) !=
        ERR_OK)
        return ERR_IO;
    head->to.items[0].sequence = number;
    head->bytes = end;
    head->transactions++;
    head->latest_us = MAX(head->latest_us, sieve->parser.time_us);
    sieve->done = number == sieve->until || end >= PIECE_BYTES;
    return ERR_OK;
}

/* A bootstrap from a node that had lost commits gives their seqnos to others. */
static enum error_code try_to_join(struct sieve *sieve, uint64_t number, struct error *err)
{
    if (number == sieve->from && sieve->from_stamp && sieve->stamp != sieve->from_stamp)
        return error_set(err, ERR_CORRUPT,
                         "the archive ends at %s, which is another transaction on this server",
                         gtid_format(&sieve->head->from).text);
    sieve->began_before |= number && number < sieve->from;
    sieve->joined = number == sieve->from;
    sieve->done = number > sieve->from || (sieve->joined && number == sieve->until);
    return ERR_OK;
}

/* ---- between transactions ---- */

static bool is_in_last_file(const struct sieve *sieve)
{
    return sieve->stop && strcmp(sieve->at.file, sieve->stop->file) == 0;
}

static enum error_code take_format(struct sieve *sieve, const struct event *event, struct error *err)
{
    uint32_t created = event_get(event->bytes);

    if (sieve->at.created && sieve->at.created != created)
        return error_set(err, ERR_REFUSED, "the binary log %s was replaced", sieve->at.file);
    sieve->at.created = created;
    sieve->closed = sieve->taking = false;
    sieve->done = sieve->head && sieve->head->transactions;
    event_copy_format(event, sieve->format);
    return ERR_OK;
}

/* A file that the server left while running ends with this event. The sender makes up another for every file. */
static void take_rotation(struct sieve *sieve, const struct event *event)
{
    struct span name = event->body;

    if (!(event->bytes[EVENT_AT_FLAGS] & FLAG_ARTIFICIAL)) {
        sieve->closed = true;
        return;
    }
    sieve->restarted |= !sieve->closed;
    if (!sieve->closed && sieve->server->lazy)
        sieve->breach = "a crash, with sync_binlog or innodb_flush_log_at_trx_commit other than 1,";
    sieve->done = is_in_last_file(sieve);
    span_take(&name, 8);
    snprintf(sieve->at.file, sizeof sieve->at.file, "%.*s", (int)name.size, name.data);
    sieve->at.offset = BINLOG_MAGIC_BYTES;
    sieve->at.created = 0;
}

static enum error_code take_between(struct sieve *sieve, const struct event *event, struct error *err)
{
    if (event->type == EVENT_GTID_LIST) {
        struct position seen = sieve->at.logged;

        if (!event_gtid_list(event, &sieve->at.logged))
            return binlog_error(sieve, ERR_REFUSED, "an unreadable list of GTIDs", err);
        if (!position_contains(&seen, &sieve->at.logged))
            sieve->breach = "a gap";
    } else if (event->type == EVENT_STOP) {
        sieve->closed = sieve->restarted = true;
    } else if (event->type == EVENT_ROTATE && sieve->parser.has_format) { /* the first repeats the request */
        take_rotation(sieve, event);
    }
    return ERR_OK;
}

/* ---- transactions ---- */

static enum error_code begin_transaction(struct sieve *sieve, const struct event *event, struct error *err)
{
    const struct position_item *gtid = &sieve->parser.gtid.items[0], *last = &sieve->cursor.gtid;

    if (event->type != EVENT_MARIADB_GTID || event->size > sizeof sieve->gtid)
        return binlog_error(sieve, ERR_REFUSED, "an unreadable GTID", err);
    if (sieve->taking)
        return binlog_error(sieve, ERR_CORRUPT, "an incomplete transaction", err);
    memcpy(sieve->gtid, event->bytes, event->size);
    sieve->seqno = sieve->stamp = 0;
    sieve->local = gtid->domain == sieve->server->local_domain && gtid->server == sieve->server->local_server;
    sieve->done = is_in_last_file(sieve) && sieve->at.offset > sieve->stop->offset;
    if (sieve->local || !sieve->joined)
        return ERR_OK;
    /* The server goes on counting while it runs without a log, and takes the donor's count with a copy. */
    if (sieve->restarted && gtid->domain == last->domain && gtid->server == last->server &&
        gtid->sequence > last->sequence + 1)
        sieve->breach = "a restart that skips GTIDs";
    return begin_taking(sieve, err);
}

static enum error_code take_part(struct sieve *sieve, const struct event *event, struct error *err)
{
    struct span body = event->body;

    sieve->at.offset = event_end(event, sieve->at.offset);
    if (sieve->role == ROLE_BEGINS)
        return begin_transaction(sieve, event, err);
    if (event->type == EVENT_TABLE_MAP || sieve->parser.standalone)
        sieve->stamp = MAX(sieve->stamp, event_get(event->bytes));
    if (event->type == EVENT_XID)
        sieve->seqno = span_number(&body, 8);
    /* Later rows may not fit the tables of an earlier copy. */
    if (sieve->local && sieve->role == ROLE_ENDS && sieve->gtid[GTID_AT_FLAGS] & GTID_DDL &&
        !(sieve->parser.standalone && describe_is_maintenance(event)))
        sieve->breach = "a DDL statement that Galera did not replicate";
    return ERR_OK;
}

static enum error_code end_transaction(struct sieve *sieve, struct error *err)
{
    uint64_t last = sieve->cursor.number, number = sieve->seqno ? sieve->seqno * SIEVE_STEP
                                                   : last       ? last + 1
                                                                : 0;

    position_merge(&sieve->at.logged, &sieve->parser.gtid);
    if (sieve->local) {
        sieve->left_out += sieve->joined && !sieve->parser.standalone;
        return ERR_OK;
    }
    if (sieve->head)
        TRY((sieve->taking ? end_taking : try_to_join)(sieve, number, err));
    sieve->cursor = (struct sieve_cursor){sieve->at, number, sieve->stamp, sieve->parser.gtid.items[0]};
    sieve->taking = sieve->restarted = false;
    sieve->breach = NULL;
    return ERR_OK;
}

static enum error_code take_event(struct sieve *sieve, const struct event *event, struct error *err)
{
    if (sieve->role == ROLE_FORMAT)
        return take_format(sieve, event, err);
    if (sieve->role == ROLE_BETWEEN)
        return take_between(sieve, event, err);
    if (sieve->role != ROLE_STRAY)
        return take_part(sieve, event, err);
    sieve->breach = "an incident or a change without a GTID";
    return sieve->taking ? binlog_error(sieve, ERR_CORRUPT, sieve->breach, err) : ERR_OK;
}

enum error_code sieve_more(struct sieve *sieve, const uint8_t *bytes, size_t size, struct error *err)
{
    bool kept = sieve->taking && sieve->role != ROLE_BETWEEN;

    if (size > sieve->left)
        return binlog_error(sieve, ERR_REFUSED, "an unreadable event", err);
    sieve->left -= (uint32_t)size;
    if (sieve->parser.checksums && (kept || sieve->role == ROLE_BEGINS || sieve->role == ROLE_ENDS)) {
        sieve->checksum = (uint32_t)crc32(sieve->checksum, bytes, (uInt)size);
        if (!sieve->left && sieve->checksum != EVENT_CHECKSUM_RESIDUE)
            return binlog_error(sieve, ERR_REFUSED, "a wrong checksum", err);
    }
    if (kept && write_at_offset(sieve, sieve->role == ROLE_BEGINS ? sieve->gtid_at : sieve->written, bytes,
                                size, err) != ERR_OK)
        return ERR_IO;
    return !sieve->left && sieve->role == ROLE_ENDS ? end_transaction(sieve, err) : ERR_OK;
}

enum error_code sieve_event(struct sieve *sieve, const uint8_t *bytes, size_t size, struct error *err)
{
    struct event event;

    /* An applier may log one for a fragment of a streamed transaction, outside any transaction and without a checksum. */
    if (size >= EVENT_HEADER_BYTES && bytes[EVENT_AT_TYPE] == EVENT_IGNORABLE && !sieve->left)
        return ERR_OK;
    sieve->role = event_parse(&sieve->parser, bytes, size, &event);
    if (sieve->role == ROLE_DAMAGED || sieve->left)
        return binlog_error(sieve, ERR_REFUSED, "an unreadable event", err);
    sieve->left = event.size;
    sieve->checksum = 0;
    TRY(take_event(sieve, &event, err));
    return sieve_more(sieve, bytes, size, err);
}
