#include "db/mysql/log_files.h"

#include <mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/quote.h"

#define FILES_MAX 100000u

enum error_code log_files_list(struct query *own, char (**out)[LOG_FILE_BYTES], unsigned *count,
                               struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    unsigned total;

    TRY(query_ask(own, false, &result, err, "SHOW BINARY LOGS"));
    total = (unsigned)mysql_num_rows(result);
    *out = total && total <= FILES_MAX ? calloc(total, sizeof **out) : NULL;
    *count = 0;
    while (*out && (row = mysql_fetch_row(result)))
        if (row[0])
            snprintf((*out)[(*count)++], sizeof **out, "%s", row[0]);
    mysql_free_result(result);
    return *out ? ERR_OK : error_set(err, ERR_REFUSED, "this server has no binary log to save from");
}

enum error_code log_files_end_of_events(struct query *own, struct error *err)
{
    unsigned number = mysql_errno(own->mysql);

    if (number == 0 || number == ER_ERROR_WHEN_EXECUTING_COMMAND)
        return ERR_OK;
    return error_set(err, ERR_IO, "%s: %s", own->who, mysql_error(own->mysql));
}

enum error_code log_files_read_history(struct query *own, const char *file, char *out, size_t size,
                                       bool *told, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code =
        query_ask(own, true, &result, err, "SHOW BINLOG EVENTS IN %s LIMIT 4", QUOTED(MYSQL_STRING, file));

    out[0] = '\0';
    *told = false;
    if (code != ERR_OK)
        return code;
    while ((row = mysql_fetch_row(result)))
        if (row[2] && row[5] && (strcmp(row[2], "Gtid_list") == 0 || strcmp(row[2], "Previous_gtids") == 0))
            *told = (size_t)snprintf(out, size, "%s", row[5]) < size; /* a part of it would tell too little */
    code = log_files_end_of_events(own, err);
    mysql_free_result(result);
    return code;
}

bool log_files_parse_history(char *history, struct position *out)
{
    if (*history == '[')
        history++;
    history[strcspn(history, "]")] = '\0';
    return position_parse(history, out);
}
