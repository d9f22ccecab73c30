/* rows.h - counts the rows in an event of a binary log, which does not say how many it has. Pure. */
#ifndef MHA_BACKUP_MYSQL_ROWS_H
#define MHA_BACKUP_MYSQL_ROWS_H

#include "backup/mysql/event.h"

/* How a value is stored: in so many bytes, or after its length. */
struct row_column {
    uint8_t bytes;
    bool is_length, is_json;
};

/* `map` is what follows the names in an EVENT_TABLE_MAP. Returns the number of columns; 0: they do not fit, or a
 * type is not known. */
size_t rows_read_columns(struct span map, struct row_column *columns, size_t room);
/* Of an event that updates or deletes; at least 1. Clears *exact if it may have more. */
uint64_t rows_count(const struct event *event, bool updates, const struct row_column *columns, size_t count,
                    bool *exact);

#endif
