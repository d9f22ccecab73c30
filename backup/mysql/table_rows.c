/* Moves rows as they are stored, in transactions so small that no other commit waits long behind one. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "backup/base/task.h"
#include "backup/mysql/table.h"

#define BATCH_BYTES (512u << 10)

enum spelling {
    AS_BYTES,  /* which no character set changes */
    AS_TEXT,   /* these types refuse bytes, or take them for their inner form */
    AS_NUMBER, /* an ENUM's empty member is not its error value */
};

static const char text_types[] =
    "tinyint smallint mediumint int bigint decimal float double date time datetime "
    "timestamp year json inet4 inet6 uuid";

struct transfer {
    struct table_client client;
    unsigned long rows_max, rows; /* in a batch; 0: no limit */
    struct text select, insert, spellings, row, batch;
};

/* Generated columns take no values, and `*` would leave out invisible ones. A table may have no others. */
static enum error_code list_columns(struct load *load, size_t index, struct transfer *transfer,
                                    struct error *err)
{
    struct name_list columns = {0};
    enum error_code code = load_ask_source(
        load, &columns, err,
        "SELECT COLUMN_NAME, DATA_TYPE FROM information_schema.COLUMNS WHERE %s AND %s AND "
        "COALESCE(GENERATION_EXPRESSION, '') = '' ORDER BY ORDINAL_POSITION",
        LOAD_SAME("TABLE_SCHEMA", load->from->database), LOAD_SAME("TABLE_NAME", load->tables.names[index]));

    text_clear(&transfer->select);
    text_clear(&transfer->insert);
    text_clear(&transfer->spellings);
    text_add(&transfer->select, "SELECT ");
    text_add(&transfer->insert, LOAD_GUARD "INSERT INTO %s (", LOAD_WORK_NAME(load, index));
    for (size_t i = 0; i + 1 < columns.count; i += 2) {
        const char *name = QUOTED(MYSQL_NAME, columns.names[i]), *type = columns.names[i + 1];
        char spelling = text_has_word("enum set", type)   ? AS_NUMBER
                        : text_has_word(text_types, type) ? AS_TEXT
                                                          : AS_BYTES;

        if (spelling == AS_NUMBER || strcmp(type, "float") == 0)
            text_add(&transfer->select, "CAST(%s AS %s), ", name,
                     spelling == AS_NUMBER ? "UNSIGNED" : "DOUBLE");
        else
            text_add(&transfer->select, "%s, ", name);
        text_add(&transfer->insert, "%s%s", i ? ", " : "", name);
        text_add_bytes(&transfer->spellings, &spelling, 1);
    }
    text_add(&transfer->select, "0 FROM %s", QUOTED(MYSQL_NAME, load->tables.names[index]));
    text_add(&transfer->insert, ") VALUES ");
    name_list_free(&columns);
    if (code == ERR_OK && (transfer->select.failed || transfer->insert.failed || transfer->spellings.failed))
        return error_set(err, ERR_NO_MEMORY, "no memory for a statement");
    return code;
}

/* As little as possible is escaped, so that a row which once fitted into max_allowed_packet fits again. */
static void add_literal(struct text *out, const char *value, size_t size)
{
    size_t done = 0;

    text_add_bytes(out, "'", 1);
    for (size_t i = 0; i < size; i++)
        if (value[i] == '\'' || value[i] == '\\' || value[i] == '\n') {
            text_add_bytes(out, value + done, i - done);
            text_add_bytes(out, value[i] == '\n' ? "\\n" : value[i] == '\\' ? "\\\\" : "\\'", 2);
            done = i + 1;
        }
    text_add_bytes(out, value + done, size - done);
    text_add_bytes(out, "'", 1);
}

static void spell_row(struct transfer *transfer, MYSQL_ROW row, const unsigned long *sizes)
{
    struct text *out = &transfer->row;

    text_clear(out);
    text_add_bytes(out, "(", 1);
    for (size_t i = 0; i < transfer->spellings.size; i++) {
        char spelling = transfer->spellings.data[i];

        if (i)
            text_add_bytes(out, ",", 1);
        if (!row[i]) {
            text_add_bytes(out, "NULL", 4);
        } else if (spelling == AS_NUMBER) {
            text_add_bytes(out, row[i], sizes[i]);
        } else {
            if (spelling == AS_BYTES)
                text_add_bytes(out, "_binary", 7);
            add_literal(out, row[i], sizes[i]);
        }
    }
    text_add_bytes(out, ")", 1);
}

static enum error_code send_batch(struct transfer *transfer, struct error *err)
{
    if (!transfer->rows)
        return ERR_OK;
    text_add(&transfer->batch, ";\n");
    TRY(table_client_send(&transfer->client, &transfer->batch, err));
    task_advance(transfer->batch.size);
    text_clear(&transfer->batch);
    transfer->rows = 0;
    return ERR_OK;
}

static enum error_code send_rows(struct load *load, struct transfer *transfer, MYSQL_RES *result,
                                 struct error *err)
{
    for (MYSQL_ROW row; (row = mysql_fetch_row(result));) {
        spell_row(transfer, row, mysql_fetch_lengths(result));
        if (transfer->row.failed)
            return error_set(err, ERR_NO_MEMORY, "no memory for a row");
        if (transfer->batch.size + transfer->row.size > BATCH_BYTES || transfer->rows == transfer->rows_max)
            TRY(send_batch(transfer, err));
        text_add(&transfer->batch, "%s", transfer->rows++ ? "," : transfer->insert.data);
        text_add_bytes(&transfer->batch, transfer->row.data, transfer->row.size);
    }
    TRY(task_check(err));
    if (mysql_errno(load->source.mysql))
        return error_set(err, ERR_IO, "%s: %s", load->source.who, mysql_error(load->source.mysql));
    return send_batch(transfer, err);
}

static enum error_code move_table(struct load *load, size_t index, struct transfer *transfer,
                                  struct error *err)
{
    MYSQL_RES *result;
    enum error_code code;

    TRY(list_columns(load, index, transfer, err));
    TRY(query_run(&load->source, err, "SET character_set_results = NULL"));
    TRY(query_ask(&load->source, true, &result, err, "%s", transfer->select.data));
    code = send_rows(load, transfer, result, err);
    if (code != ERR_OK) /* or the library would read the rest of the table */
        shutdown(query_socket(&load->source), SHUT_RDWR);
    mysql_free_result(result);
    return code == ERR_OK ? query_run(&load->source, err, "SET NAMES utf8mb4") : code;
}

enum error_code load_rows(struct load *load, struct error *err)
{
    struct transfer transfer = {0};
    struct name_list limit = {0};
    enum error_code code;

    if (load->galera)
        TRY(load_ask_live(load, &limit, err, "SELECT @@global.wsrep_max_ws_rows"));
    transfer.rows_max = limit.count ? strtoul(limit.names[0], NULL, 10) : 0;
    name_list_free(&limit);
    task_phase("loading the rows", load->job->outcome->bytes);
    code = load_begin_session(load, &transfer.client, err);
    for (size_t i = 0; code == ERR_OK && i < load->tables.count; i++)
        code = move_table(load, i, &transfer, err);
    code = load_end_session(load, &transfer.client, code, NULL, err);
    text_free(&transfer.select);
    text_free(&transfer.insert);
    text_free(&transfer.spellings);
    text_free(&transfer.row);
    text_free(&transfer.batch);
    return code;
}
