#include "backup/mysql/dump.h"

#include <errno.h>
#include <mysqld_error.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "backup/base/task.h"
#include "common/base/clock.h"
#include "common/base/quote.h"
#include "db/mysql/connection.h"

#define CONNECT_S 5
#define SILENCE_S 60
#define DUMP_NON_BLOCK 1
#define DUMP_ANNOTATIONS 2 /* MariaDB */
#define CANNOT_READ_LOG 1236
#define PACKET_FULL 0xffffffu /* a packet of this size is continued by the next */
#define STATUS_END 0xfe

struct dump {
    int fd;
    uint32_t packet_left;
    bool continued;
    struct span unread; /* of `received` */
    uint8_t received[1 << 16];
    size_t size;
    uint8_t part[1 + EVENT_KNOWN_BYTES]; /* of a message, which is a status byte and an event */
};

static enum error_code refill_buffer(struct dump *dump, struct error *err)
{
    enum error_code code = task_wait(dump->fd, POLLIN, clock_now_us() + MS_TO_US(SILENCE_S * 1000), err);
    ssize_t got;

    if (code == ERR_TIMEOUT)
        return error_set(err, code, "this server has sent nothing of its binary log for %d s", SILENCE_S);
    if (code != ERR_OK)
        return code;
    got = recv(dump->fd, dump->received, sizeof dump->received, 0);
    if (got <= 0)
        return error_set(err, ERR_IO, "cannot read the binary log: %s",
                         got ? strerror(errno) : "the server closed the connection");
    dump->unread = (struct span){dump->received, (size_t)got, false};
    task_advance((uint64_t)got);
    return ERR_OK;
}

static enum error_code receive_bytes(struct dump *dump, uint8_t *out, size_t size, struct error *err)
{
    while (size) {
        struct span taken;

        if (!dump->unread.size)
            TRY(refill_buffer(dump, err));
        taken = span_take(&dump->unread, MIN(size, dump->unread.size));
        out = mempcpy(out, taken.data, taken.size);
        size -= taken.size;
    }
    return ERR_OK;
}

static bool packet_continues(const struct dump *dump)
{
    return dump->packet_left || dump->continued;
}

/* As much of the current message as fits. */
static enum error_code receive_part(struct dump *dump, struct error *err)
{
    enum error_code code = ERR_OK;

    for (dump->size = 0; code == ERR_OK && dump->size < sizeof dump->part && packet_continues(dump);) {
        size_t size = MIN(dump->packet_left, sizeof dump->part - dump->size);
        uint8_t header[4] = {0};

        if (size) {
            code = receive_bytes(dump, dump->part + dump->size, size, err);
            dump->size += size;
            dump->packet_left -= (uint32_t)size;
        } else {
            code = receive_bytes(dump, header, sizeof header, err);
            dump->packet_left = event_get(header) & PACKET_FULL;
            dump->continued = dump->packet_left == PACKET_FULL;
        }
    }
    return code;
}

enum error_code dump_lacks_privilege(const char *user, struct error *err)
{
    return error_set(err, ERR_IO,
                     "the agent's account may not read the binary log; run on the primary: GRANT REPLICATION "
                     "SLAVE ON *.* TO %s@'localhost'",
                     PASTED(MYSQL_ACCOUNT, user));
}

static enum error_code dump_refusal(const struct dump *dump, const char *user, const char *file,
                                    struct error *err)
{
    struct span text = {dump->part, dump->size, false};
    uint64_t number = span_number(&text, 3) >> 8;

    span_take(&text, 6); /* SQLSTATE */
    if (number == ER_SPECIFIC_ACCESS_DENIED_ERROR)
        return dump_lacks_privilege(user, err);
    return error_set(err, number == CANNOT_READ_LOG ? ERR_REFUSED : ERR_IO,
                     "cannot read the binary log %s: %.*s", file, (int)text.size, text.data);
}

static enum error_code receive_events(int fd, const char *user, const struct dump_reader *reader,
                                      struct error *err)
{
    struct dump dump = {.fd = fd};
    enum error_code code = ERR_OK;

    while (code == ERR_OK && !*reader->done) {
        dump.continued = true;
        code = receive_part(&dump, err);
        if (code != ERR_OK || !dump.size || dump.part[0] == STATUS_END)
            break;
        if (dump.part[0])
            return dump_refusal(&dump, user, reader->place->file, err);
        code = reader->take(reader->context, true, dump.part + 1, dump.size - 1, err);
        while (code == ERR_OK && packet_continues(&dump) && (code = receive_part(&dump, err)) == ERR_OK &&
               dump.size)
            code = reader->take(reader->context, false, dump.part, dump.size, err);
    }
    return code;
}

static enum error_code request_dump(MYSQL *mysql, const struct log_place *place, struct error *err)
{
    enum { AT_COMMAND = 4, AT_OFFSET = 5, AT_FLAGS = 9, AT_FILE = 15 };
    bool mariadb = connection_server(mysql).kind == DIALECT_MARIADB;
    uint8_t packet[AT_FILE + LOG_NAME_BYTES] = {
        [AT_COMMAND] = COM_BINLOG_DUMP, [AT_FLAGS] = DUMP_NON_BLOCK | (mariadb ? DUMP_ANNOTATIONS : 0)};
    size_t size = AT_FILE + strlen(place->file);
    char settings[160];

    /* Any value says that checksums are understood. Leaving early is not worth a line in the server's log. */
    snprintf(settings, sizeof settings, "SET @master_binlog_checksum = 'NONE', net_write_timeout = %d, %s",
             SILENCE_S,
             mariadb ? "@mariadb_slave_capability = 4, log_warnings = 0"
                     : "@source_binlog_checksum = 'NONE'");
    if (mysql_query(mysql, settings) != 0)
        return error_set(err, ERR_IO, "%s", mysql_error(mysql));
    event_put(packet, (uint32_t)(size - AT_COMMAND));
    event_put(packet + AT_OFFSET, (uint32_t)place->offset);
    memcpy(packet + AT_FILE, place->file, size - AT_FILE);
    return task_write(connection_fd(mysql), packet, size, err);
}

static enum error_code log_in(MYSQL *mysql, const struct db_settings *database, struct error *err)
{
    if (!connection_to_own(mysql, database, NULL))
        return error_set(err, ERR_IO, "%s", mysql_error(mysql));
    return mysql_get_ssl_cipher(mysql)
               ? error_set(err, ERR_IO, "the client library uses TLS on %s", database->socket)
               : ERR_OK;
}

enum error_code dump_read(const struct db_settings *database, const struct dump_reader *reader,
                          struct error *err)
{
    MYSQL *mysql = connection_new(CONNECT_S, SILENCE_S);
    enum error_code code;

    if (!mysql)
        return error_set(err, ERR_NO_MEMORY, "no memory for a connection");
    if (log_in(mysql, database, err) != ERR_OK || request_dump(mysql, reader->place, err) != ERR_OK)
        code = error_prefix(err, "cannot ask this server for its binary log");
    else
        code = receive_events(connection_fd(mysql), database->user, reader, err);
    mysql_close(mysql);
    return code;
}
