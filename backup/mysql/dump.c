#include "backup/mysql/dump.h"

#include <string.h>

#include "backup/base/task.h"
#include "db/mysql/query.h"

#define DUMP_NON_BLOCK 1
#define DUMP_ANNOTATIONS 2 /* MariaDB */
#define CANNOT_READ_LOG 1236
#define PROGRESS_BYTES (256u << 10)

struct dump {
    MYSQL *mysql;
    const uint8_t *packet; /* a status byte, then the event */
    size_t size;           /* 0: the end of the log */
#ifndef MARIADB_BASE_VERSION
    MYSQL_RPL request;
#endif
};

#ifdef MARIADB_BASE_VERSION
/* mariadb_rpl would decode each event, and does not know all of MySQL's. */
static bool request(struct dump *dump, const struct log_place *place, uint8_t flags)
{
    enum { FIXED_BYTES = 10 }; /* offset 4, flags 2, server id 4 */
    uint8_t packet[FIXED_BYTES + LOG_NAME_BYTES] = {[4] = flags};
    size_t length = strlen(place->file);

    event_put(packet, (uint32_t)place->offset);
    memcpy(packet + FIXED_BYTES, place->file, length);
    return dump->mysql->methods->db_command(dump->mysql, COM_BINLOG_DUMP, (const char *)packet,
                                            FIXED_BYTES + length, true, NULL) == 0;
}

static bool receive(struct dump *dump)
{
    unsigned long size = mysql_net_read_packet(dump->mysql);

    if ((uint32_t)size == (uint32_t)packet_error)
        return false;
    dump->packet = dump->mysql->net.read_pos;
    dump->size = dump->packet[0] == 0 ? size : 0;
    return true;
}
#else
static bool request(struct dump *dump, const struct log_place *place, uint8_t flags)
{
    dump->request = (MYSQL_RPL){.file_name = place->file, .start_position = place->offset, .flags = flags};
    return mysql_binlog_open(dump->mysql, &dump->request) == 0;
}

static bool receive(struct dump *dump)
{
    if (mysql_binlog_fetch(dump->mysql, &dump->request) != 0)
        return false;
    dump->packet = dump->request.buffer;
    dump->size = dump->request.size;
    return true;
}
#endif

static enum error_code failed(const struct dump *dump, const struct gather *gather, struct error *err)
{
    return error_set(err, mysql_errno(dump->mysql) == CANNOT_READ_LOG ? ERR_REFUSED : ERR_IO,
                     "cannot read the binary log %s: %s", gather->place.file, mysql_error(dump->mysql));
}

enum error_code dump_read(struct query *session, struct gather *gather, struct error *err)
{
    struct dump dump = {.mysql = session->mysql};
    uint64_t unreported = 0;
    enum error_code code = ERR_OK;

    /* Any value says that checksums are understood. Leaving early is not worth a line in the server's log. */
    if (query_run(session, err, "SET @master_binlog_checksum = 'NONE', net_write_timeout = 60, %s",
                  session->mariadb ? "@mariadb_slave_capability = 4, log_warnings = 0"
                                   : "@source_binlog_checksum = 'NONE'") != ERR_OK ||
        !request(&dump, &gather->place, DUMP_NON_BLOCK | (session->mariadb ? DUMP_ANNOTATIONS : 0)))
        return failed(&dump, gather, err);
    while (code == ERR_OK && !gather->done) {
        if (!receive(&dump))
            return failed(&dump, gather, err);
        if (dump.size == 0)
            break;
        code = gather_event(gather, dump.packet + 1, dump.size - 1, err);
        unreported += dump.size;
        if (code == ERR_OK && unreported >= PROGRESS_BYTES) {
            task_advance(unreported);
            unreported = 0;
            code = task_check(err);
        }
    }
    return code;
}
