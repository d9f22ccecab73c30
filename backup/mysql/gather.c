#include "backup/mysql/gather.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <zlib.h>

#include "backup/mysql/describe.h"
#include "backup/mysql/gtid.h"

static void check_done(struct gather *gather)
{
    struct piece_head *head = gather->head;

    gather->done = head->bytes >= PIECE_BYTES;
    if (gtid_covers(&head->to, gather->settled)) {
        position_merge(&head->to, gather->settled);
        gather->done = true;
    }
}

void gather_begin(struct gather *gather, const struct log_place *place, const struct position *settled,
                  struct piece_head *head, FILE *out)
{
    *gather = (struct gather){
        .place = *place, .settled = settled, .head = head, .out = out, .offset = place->offset};
    rewind(out);
    fputs(BINLOG_MAGIC, out);
    head->to = head->from;
    head->bytes = gather->written = BINLOG_MAGIC_BYTES;
    head->transactions = head->latest_us = 0;
    check_done(gather);
}

static enum error_code write_error(struct error *err)
{
    return error_set(err, ERR_IO, "cannot write a piece of the log: %s", strerror(errno));
}

static enum error_code write_bytes(struct gather *gather, const uint8_t *bytes, size_t size,
                                   struct error *err)
{
    gather->written += size;
    return fwrite(bytes, size, 1, gather->out) == 1 ? ERR_OK : write_error(err);
}

static enum error_code binlog_error(const struct gather *gather, enum error_code code, const char *what,
                                    struct error *err)
{
    return error_set(err, code, "the binary log %s has %s after offset %" PRIu64, gather->place.file, what,
                     gather->place.offset);
}

static enum error_code gap_error(const struct gather *gather, struct error *err)
{
    return error_set(err, ERR_CORRUPT, "the binary log lacks the transactions that follow %s",
                     gtid_format(&gather->head->to).text);
}

static enum error_code take_format(struct gather *gather, const struct event *event, struct error *err)
{
    uint32_t created = event_get(event->bytes);

    if (gather->place.created && gather->place.created != created)
        return error_set(err, ERR_REFUSED, "the binary log %s was replaced", gather->place.file);
    gather->place.created = created;
    gather->taking = false; /* a crash rolled it back */
    gather->done = gather->head->transactions > 0;
    event_copy_format(event, gather->format);
    return ERR_OK;
}

static enum error_code take_between(struct gather *gather, const struct event *event, struct error *err)
{
    struct log_place *place = &gather->place;
    struct span name = event->body;

    if (event->type == EVENT_GTID_LIST) {
        struct position seen = place->logged;

        position_merge(&seen, &gather->head->to);
        if (!event_gtid_list(event, &place->logged))
            return binlog_error(gather, ERR_REFUSED, "an unreadable list of GTIDs", err);
        if (!gtid_covers(&seen, &place->logged))
            return gap_error(gather, err);
    } else if (event->type == EVENT_ROTATE && gather->parser.has_format) { /* the first repeats the request */
        span_take(&name, 8);
        snprintf(place->file, sizeof place->file, "%.*s", (int)name.size, name.data);
        gather->offset = place->offset = BINLOG_MAGIC_BYTES;
        place->created = 0;
    }
    return ERR_OK;
}

static enum error_code begin_transaction(struct gather *gather, struct error *err)
{
    const struct position *gtid = &gather->parser.gtid;
    const struct piece_head *head = gather->head;
    enum gtid_place where = gtid_locate(&head->to, &gather->place.logged, gtid);

    if (gather->taking)
        return binlog_error(gather, ERR_CORRUPT, "an incomplete transaction", err);
    if (where == GTID_PASSED) {
        gather->stray = false;
        return ERR_OK;
    }
    gather->done = !gtid_is_within(gather->settled, gtid);
    if (gather->done)
        return ERR_OK;
    if (gather->stray)
        return binlog_error(gather, ERR_CORRUPT, "an incident or a change without a GTID", err);
    if (where == GTID_AFTER_GAP)
        return gap_error(gather, err);
    gather->taking = true;
    if (gather->written != head->bytes && fseeko(gather->out, (off_t)head->bytes, SEEK_SET) != 0)
        return write_error(err);
    gather->written = head->bytes;
    return head->transactions
               ? ERR_OK
               : write_bytes(gather, gather->format, event_get(gather->format + EVENT_AT_SIZE), err);
}

/* Maintenance that was run on this server while it was a replica. No position names it. */
static bool is_local(const struct gather *gather, const struct event *last)
{
    return gather->parser.standalone && !position_contains(gather->settled, &gather->parser.gtid) &&
           describe_is_maintenance(last);
}

static enum error_code end_transaction(struct gather *gather, struct error *err)
{
    const struct event_parser *parser = &gather->parser;
    struct piece_head *head = gather->head;

    if (gather->taking) {
        if (!position_merge(&head->to, &parser->gtid))
            return binlog_error(gather, ERR_CORRUPT, "GTIDs of too many origins", err);
        head->bytes = gather->written;
        head->transactions++;
        if (head->latest_us < parser->time_us)
            head->latest_us = parser->time_us;
        check_done(gather);
    }
    gather->taking = false;
    gather->place.offset = gather->offset;
    if (parser->mariadb)
        position_merge(&gather->place.logged, &parser->gtid);
    return ERR_OK;
}

static enum error_code take_part(struct gather *gather, const struct event *event, struct error *err)
{
    gather->offset = event_end(event, gather->offset);
    if (gather->role == ROLE_ENDS && is_local(gather, event))
        gather->taking = false;
    return gather->role == ROLE_BEGINS ? begin_transaction(gather, err) : ERR_OK;
}

static enum error_code take_event(struct gather *gather, const struct event *event, struct error *err)
{
    if (gather->role == ROLE_FORMAT)
        return take_format(gather, event, err);
    if (gather->role == ROLE_BETWEEN)
        return take_between(gather, event, err);
    if (gather->role != ROLE_STRAY)
        return take_part(gather, event, err);
    gather->stray = true;
    return gather->taking ? binlog_error(gather, ERR_CORRUPT, "an incident", err) : ERR_OK;
}

enum error_code gather_more(struct gather *gather, const uint8_t *bytes, size_t size, struct error *err)
{
    bool kept = gather->taking && gather->role != ROLE_BETWEEN;

    if (size > gather->left)
        return binlog_error(gather, ERR_REFUSED, "an unreadable event", err);
    gather->left -= (uint32_t)size;
    if (gather->parser.checksums && (kept || gather->role == ROLE_BEGINS)) {
        gather->checksum = (uint32_t)crc32(gather->checksum, bytes, (uInt)size);
        if (!gather->left && gather->checksum != EVENT_CHECKSUM_RESIDUE)
            return binlog_error(gather, ERR_REFUSED, "a wrong checksum", err);
    }
    if (kept && write_bytes(gather, bytes, size, err) != ERR_OK)
        return ERR_IO;
    return !gather->left && gather->role == ROLE_ENDS ? end_transaction(gather, err) : ERR_OK;
}

enum error_code gather_event(struct gather *gather, const uint8_t *bytes, size_t size, struct error *err)
{
    struct event event;

    gather->role = event_parse(&gather->parser, bytes, size, &event);
    if (gather->role == ROLE_DAMAGED || gather->left)
        return binlog_error(gather, ERR_REFUSED, "an unreadable event", err);
    gather->left = event.size;
    gather->checksum = 0;
    TRY(take_event(gather, &event, err));
    return gather_more(gather, bytes, size, err);
}
