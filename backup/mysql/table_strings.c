/* SHOW CREATE TABLE prints a question mark for a character of four bytes in a default or in a member of an ENUM or a
 * SET, and binary members as if they were text. A table made from that would change the rows without a word. So the
 * restored server is asked for the bytes of such strings. */
#include <string.h>

#include "backup/mysql/definition.h"
#include "backup/mysql/table.h"

struct column {
    const char *table;
    const char *name; /* in its backticks */
    bool is_binary;
    const char *done; /* the item is in `corrected` up to here */
    struct text corrected;
};

/* What follows the string or name that begins there; `at` if none does. A quote in it is doubled, or, in
 * the default of MariaDB's TEXT, follows a backslash. */
static const char *skip_quoted(const char *at, char quote)
{
    for (const char *next = at + 1; *at == quote && *next; next++) {
        if (*next == quote)
            at = ++next;
        else if (*next == '\\' && quote == '\'' && next[1])
            next++;
    }
    return at;
}

/* `value` is what an INSERT must give to store the string at `at`. */
static enum error_code correct_string(struct load *load, struct column *column, const char *at,
                                      const char *value, struct error *err)
{
    const char *end = skip_quoted(at, '\''), *name = column->name, *probe = load->job->work_name;
    struct name_list bytes = {0};
    enum error_code code;

    if (end == at || (!column->is_binary && !memchr(at, '?', (size_t)(end - at))))
        return ERR_OK;
    TRY(query_run(&load->source, err, "CREATE TEMPORARY TABLE %s SELECT %s FROM %s LIMIT 0", probe, name,
                  QUOTED(MYSQL_NAME, column->table)));
    TRY(query_run(&load->source, err, "INSERT INTO %s (%s) VALUES (%s)", probe, name, value));
    code = load_ask_source(load, &bytes, err, "SELECT HEX(%s) FROM %s", name, probe);
    if (bytes.count) {
        text_add(&column->corrected, "%.*sx", (int)(at - column->done), column->done);
        quote_add(&column->corrected, QUOTE_MYSQL_STRING, bytes.names[0]);
        column->done = end;
    }
    name_list_free(&bytes);
    return code == ERR_OK ? query_run(&load->source, err, "DROP TEMPORARY TABLE %s", probe) : code;
}

static enum error_code correct_column(struct load *load, struct column *column, const char *type,
                                      struct error *err)
{
    const char *set = text_after(type, "set("), *member = set ?: text_after(type, "enum(");
    const char *preset = text_after(definition_find_word(type, "DEFAULT"), "DEFAULT ");

    column->is_binary = member && definition_find_word(type, "binary");
    for (unsigned i = 0; member; member = text_after(skip_quoted(member, '\''), ","), i++)
        TRY(correct_string(load, column, member, SPRINTF("%llu", set ? 1ull << i : i + 1ull), err));
    return preset ? correct_string(load, column, preset, "DEFAULT", err) : ERR_OK;
}

enum error_code load_correct_strings(struct load *load, const char *table, struct name_list *items,
                                     struct error *err)
{
    struct name_list corrected = {.failed = items->failed};
    enum error_code code = ERR_OK;

    for (size_t i = 0; code == ERR_OK && i < items->count; i++) {
        const char *item = items->names[i], *end = skip_quoted(item, '`');
        struct column column = {
            .table = table, .name = SPRINTF("%.*s", (int)(end - item), item), .done = item};

        if (end != item && *end == ' ')
            code = correct_column(load, &column, end + 1, err);
        text_add(&column.corrected, "%s", column.done);
        corrected.failed |= column.corrected.failed;
        name_list_add(&corrected, column.corrected.data ?: "");
        text_free(&column.corrected);
    }
    name_list_free(items);
    *items = corrected;
    return code;
}
