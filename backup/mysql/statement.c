#include "backup/mysql/statement.h"

#include <ctype.h>
#include <string.h>

struct reader {
    struct span rest;
    char token[SQL_NAME_BYTES];
    bool quoted, ended;
    statement_table *found;
    void *context;
};

static bool skip_prefix(struct span *text, const char *prefix)
{
    size_t length = strlen(prefix);

    if (text->size < length || memcmp(text->data, prefix, length) != 0)
        return false;
    span_take(text, length);
    return true;
}

static void skip_past(struct span *text, const char *end)
{
    while (text->size && !skip_prefix(text, end))
        span_take(text, 1);
}

/* The server runs what a comment with a version holds, as in a dump. */
static void skip_space(struct span *text)
{
    while (text->size) {
        if (skip_prefix(text, "/*!") || skip_prefix(text, "/*M!"))
            while (text->size && isdigit(*text->data))
                span_take(text, 1);
        else if (skip_prefix(text, "/*"))
            skip_past(text, "*/");
        else if (skip_prefix(text, "#") || skip_prefix(text, "--"))
            skip_past(text, "\n");
        else if (isspace(*text->data))
            span_take(text, 1);
        else if (!skip_prefix(text, "*/"))
            break;
    }
}

static bool in_word(uint8_t c)
{
    return isalnum(c) || c == '_' || c == '$' || c >= 0x80;
}

static void next_token(struct reader *reader)
{
    struct span *text = &reader->rest;
    size_t length = 0;
    char first[2] = "";

    skip_space(text);
    reader->ended = text->size == 0;
    first[0] = (char)span_number(text, 1);
    reader->quoted = first[0] && strchr("`\"'", first[0]);
    if (!reader->quoted)
        reader->token[length++] = first[0];
    while (text->size && (reader->quoted || (in_word((uint8_t)first[0]) && in_word(*text->data)))) {
        char c = (char)span_number(text, 1);

        if (reader->quoted && c == first[0] && !skip_prefix(text, first))
            break;
        if (c == '\\' && first[0] == '\'')
            c = (char)span_number(text, 1);
        if (length < sizeof reader->token - 1)
            reader->token[length++] = c;
    }
    reader->token[length] = '\0';
}

/* Passes the token if it is one of the `words`, which are separated by spaces. */
static bool take_keyword(struct reader *reader, const char *words)
{
    while (*words && !reader->quoted) {
        size_t length = strcspn(words, " ");

        if (strncasecmp(reader->token, words, length) == 0 && !reader->token[length]) {
            next_token(reader);
            return true;
        }
        words += length + (words[length] != '\0');
    }
    return false;
}

static void take_keywords(struct reader *reader, const char *words)
{
    while (take_keyword(reader, words))
        ;
}

static bool take_later(struct reader *reader, const char *words)
{
    for (; !reader->ended; next_token(reader))
        if (take_keyword(reader, words))
            return true;
    return false;
}

static void report_table(const struct reader *reader, const char *database, const char *table)
{
    if (reader->found)
        reader->found(reader->context, database, table);
}

static void take_tables(struct reader *reader)
{
    take_keywords(reader, "IF EXISTS");
    do {
        char first[SQL_NAME_BYTES];

        strcpy(first, reader->token);
        next_token(reader);
        if (take_keyword(reader, ".")) {
            report_table(reader, first, reader->token);
            next_token(reader);
        } else {
            report_table(reader, "", first);
        }
    } while (take_keyword(reader, ", TO"));
}

/* false: it is neither a table nor a database. */
static bool take_object(struct reader *reader)
{
    if (take_keyword(reader, "TABLE TABLES SEQUENCE")) {
        take_tables(reader);
        return true;
    }
    if (!take_keyword(reader, "DATABASE SCHEMA"))
        return false;
    take_keywords(reader, "IF EXISTS");
    report_table(reader, reader->token, "*");
    return true;
}

static enum statement_effect read_drop(struct reader *reader)
{
    if (take_keyword(reader, "TEMPORARY"))
        return EFFECT_OTHER;
    if (take_keyword(reader, "INDEX") && take_later(reader, "ON")) {
        take_tables(reader);
        return EFFECT_REWRITES;
    }
    if (take_keyword(reader, "VIEW"))
        take_tables(reader);
    else
        take_object(reader);
    return EFFECT_DESTROYS;
}

/* After DROP in an ALTER TABLE. All but PERIOD are reserved words, so no column has such a name without quotes. */
static bool drops_no_data(struct reader *reader)
{
    return take_keyword(reader, "DEFAULT INDEX KEY PRIMARY FOREIGN CONSTRAINT CHECK") ||
           (take_keyword(reader, "PERIOD") && take_keyword(reader, "FOR IF"));
}

static enum statement_effect read_alter(struct reader *reader)
{
    take_keywords(reader, "ONLINE IGNORE");
    if (!take_keyword(reader, "TABLE"))
        return EFFECT_OTHER;
    take_tables(reader);
    while (!reader->ended) {
        if (take_keyword(reader, "DROP")) {
            if (!drops_no_data(reader))
                return EFFECT_DESTROYS;
        } else if (take_keyword(reader, "TRUNCATE DISCARD")) {
            if (take_keyword(reader, "PARTITION TABLESPACE"))
                return EFFECT_DESTROYS;
        } else {
            next_token(reader);
        }
    }
    return EFFECT_REWRITES;
}

/* `unlimited` is its effect if nothing outside parentheses limits it. */
static enum statement_effect read_change(struct reader *reader, enum statement_effect unlimited)
{
    take_keywords(reader, "LOW_PRIORITY QUICK IGNORE FROM");
    take_tables(reader);
    for (int depth = 0; !reader->ended; next_token(reader)) {
        if (depth == 0 && take_keyword(reader, "WHERE LIMIT JOIN"))
            return EFFECT_REWRITES;
        if (!reader->quoted)
            depth += (reader->token[0] == '(') - (reader->token[0] == ')');
    }
    return unlimited;
}

enum statement_effect statement_read(struct span text, statement_table *found, void *context)
{
    struct reader reader = {.rest = text, .found = found, .context = context};

    next_token(&reader);
    if (take_keyword(&reader, "SET") && !(take_keyword(&reader, "STATEMENT") && take_later(&reader, "FOR")))
        return EFFECT_OTHER;
    if (take_keyword(&reader, "DROP"))
        return read_drop(&reader);
    if (take_keyword(&reader, "ALTER"))
        return read_alter(&reader);
    if (take_keyword(&reader, "CREATE"))
        return take_keyword(&reader, "OR") && take_keyword(&reader, "REPLACE") && take_object(&reader)
                   ? EFFECT_DESTROYS
                   : EFFECT_OTHER;
    if (take_keyword(&reader, "RENAME"))
        return take_object(&reader) ? EFFECT_REWRITES : EFFECT_OTHER;
    if (take_keyword(&reader, "TRUNCATE")) {
        take_keyword(&reader, "TABLE");
        take_tables(&reader);
        return EFFECT_DESTROYS;
    }
    if (take_keyword(&reader, "DELETE"))
        return read_change(&reader, EFFECT_DELETES_ALL);
    if (take_keyword(&reader, "UPDATE"))
        return read_change(&reader, EFFECT_UPDATES_ALL);
    return take_keyword(&reader, "FLUSH ANALYZE OPTIMIZE REPAIR") ? EFFECT_MAINTAINS : EFFECT_OTHER;
}

/* Passes the token and an equals sign. Whether a quoted value follows. */
static bool take_option(struct reader *reader, const char *name)
{
    if (!take_keyword(reader, name))
        return false;
    take_keyword(reader, "=");
    return reader->quoted;
}

const char *statement_why_no_replay(struct span text)
{
    struct reader reader = {.rest = text};

    next_token(&reader);
    if (take_keyword(&reader, "SET") && !(take_keyword(&reader, "STATEMENT") && take_later(&reader, "FOR")))
        return NULL;
    if (!take_keyword(&reader, "ALTER CREATE"))
        return NULL;
    take_keywords(&reader, "ONLINE IGNORE OR REPLACE");
    if (take_keyword(&reader, "INSTANCE"))
        return take_keyword(&reader, "ROTATE") ? "ALTER INSTANCE ROTATE needs the server's encryption keys"
                                               : NULL;
    if (!take_keyword(&reader, "TABLE TABLESPACE"))
        return NULL;
    take_keywords(&reader, "IF NOT EXISTS");
    take_tables(&reader);
    while (!reader.ended) {
        if (take_keyword(&reader, "IMPORT")) { /* not a reserved word */
            if (take_keyword(&reader, "PARTITION") ? take_later(&reader, "TABLESPACE")
                                                   : take_keyword(&reader, "TABLESPACE"))
                return "IMPORT TABLESPACE reads a file that is not in the log";
        } else if (take_option(&reader, "ENCRYPTION")) {
            if (strcasecmp(reader.token, "Y") == 0)
                return "an encrypted table needs the server's keys";
        } else if (take_option(&reader, "DATAFILE")) {
            if (strchr(reader.token + (strncmp(reader.token, "./", 2) == 0 ? 2 : 0), '/'))
                return "a tablespace's file is outside the data directory";
        } else {
            next_token(&reader);
        }
    }
    return NULL;
}
