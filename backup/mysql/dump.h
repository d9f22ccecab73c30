/* dump.h - the local server's binary log, from a place to its present end, as mysqlbinlog asks for it.
 *
 * The request has server id 0 and no UUID, so it displaces no replica, and it does not ask for semi-sync. The
 * server decrypts an encrypted log. The client library only logs in: it would hold each event in memory, and
 * on MySQL a compressed transaction is a single event. */
#ifndef MHA_BACKUP_MYSQL_DUMP_H
#define MHA_BACKUP_MYSQL_DUMP_H

#include "backup/mysql/gather.h"

struct dump_reader {
    const struct log_place *place;
    const bool *done;
    /* As gather_event if an event `begins`, otherwise as gather_more. */
    enum error_code (*take)(void *context, bool begins, const uint8_t *bytes, size_t size, struct error *err);
    void *context;
};

/* Feeds `reader` from its place until it is done or the log ends. Errors as gather_event; ERR_REFUSED also
 * when the server cannot read its log there. */
enum error_code dump_read(const struct db_settings *database, const struct dump_reader *reader,
                          struct error *err);
/* The error for an account that 0.1.0 made. */
enum error_code dump_lacks_privilege(const char *user, struct error *err);

#endif
