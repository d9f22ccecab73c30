/* log_files.h - the files of a server's binary log, and where each begins. */
#ifndef MHA_DB_MYSQL_LOG_FILES_H
#define MHA_DB_MYSQL_LOG_FILES_H

#include "db/mysql/query.h"

#define LOG_FILE_BYTES 128

/* The names of the log's files, the oldest first; freed by the caller. */
enum error_code log_files_list(struct query *own, char (**out)[LOG_FILE_BYTES], unsigned *count,
                               struct error *err);
/* A server that was killed while it wrote leaves a part of an event, or of a transaction, at the file's end;
 * MariaDB lets that stand. SHOW BINLOG EVENTS gives all that is whole and then this error. */
enum error_code log_files_end_of_events(struct query *own, struct error *err);
/* What had been logged before this file, as its second or third event says. `told`: it says so. */
enum error_code log_files_read_history(struct query *own, const char *file, char *out, size_t size,
                                       bool *told, struct error *err);
/* "[0-1-5,0-2-7]" */
bool log_files_parse_history(char *history, struct position *out);

#endif
