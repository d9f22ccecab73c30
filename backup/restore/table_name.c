#include "backup/restore/table_name.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define PARTS_MAX 3
#define NEARBY_MAX 5

void name_list_add(struct name_list *list, const char *name)
{
    if (list->count == list->room) {
        char **names = reallocarray(list->names, 2 * list->room + 16, sizeof *names);

        list->failed |= !names;
        if (!names)
            return;
        list->names = names;
        list->room = 2 * list->room + 16;
    }
    if ((list->names[list->count] = strdup(name)))
        list->count++;
    else
        list->failed = true;
}

static bool list_has(const struct name_list *list, const char *name,
                     int (*compare)(const char *, const char *))
{
    for (size_t i = 0; i < list->count; i++)
        if (compare(list->names[i], name) == 0)
            return true;
    return false;
}

bool name_list_has(const struct name_list *list, const char *name)
{
    return list_has(list, name, strcmp);
}

void name_list_free(struct name_list *list)
{
    while (list->count)
        free(list->names[--list->count]);
    free(list->names);
    *list = (struct name_list){0};
}

/* ---- as typed ---- */

struct parts {
    unsigned count;
    char exact[PARTS_MAX][TABLE_NAME_BYTES], folded[PARTS_MAX][TABLE_NAME_BYTES];
};

static bool continues_character(char byte)
{
    return ((unsigned char)byte & 0xc0) == 0x80;
}

static bool fits_server(const struct table_naming *naming, const char *name)
{
    size_t characters = 0;

    if (naming->has_schemas)
        return strlen(name) <= naming->length_max;
    for (const char *at = name; *at; at++) {
        if ((unsigned char)*at >= 0xf0)
            return false;
        characters += !continues_character(*at);
    }
    return characters <= naming->length_max && !text_ends_with(name, " ");
}

/* Returns what follows it. NULL: its quotes do not end. What is cut off here is too long for any server. */
static const char *read_part(const char *at, bool ends_at_dot, bool folds, char *exact, char *folded)
{
    char quote = *at == '`' || *at == '"' ? *at++ : '\0';

    for (size_t length = 0; *at; at++) {
        if (quote && *at == quote && *++at != quote)
            return at;
        if (!quote && ends_at_dot && *at == '.')
            break;
        if (length < TABLE_NAME_BYTES - 1) {
            exact[length] = *at;
            folded[length++] = folds && !quote ? (char)tolower((unsigned char)*at) : *at;
        }
    }
    return quote ? NULL : at;
}

static enum error_code read_parts(const struct table_naming *naming, const char *option, const char *typed,
                                  unsigned parts_max, struct parts *out, struct error *err)
{
    const char *at = typed;

    memset(out, 0, sizeof *out);
    do {
        char *exact = out->exact[out->count];

        at = read_part(at, parts_max > 1, naming->has_schemas, exact, out->folded[out->count]);
        out->count++;
        if (!at || !exact[0] || (*at && (*at != '.' || out->count == parts_max)))
            return error_set(
                err, ERR_INVALID,
                "%s %.200s is not a name; put a part that has a dot or a quote into double quotes", option,
                PASTED(SHELL, typed));
        if (!fits_server(naming, exact))
            return error_set(err, ERR_INVALID, "%s: the server takes no such name; it may have up to %u %s",
                             option, naming->length_max,
                             naming->has_schemas ? "bytes" : "characters, no emoji, and no space at its end");
    } while (*at++);
    return ERR_OK;
}

void table_name_unquote(const char *typed, char *out, size_t size)
{
    out[0] = '\0';
    for (const char *at = typed; at && *at;) {
        char exact[TABLE_NAME_BYTES] = "", folded[TABLE_NAME_BYTES];

        at = read_part(at, true, false, exact, folded);
        text_append(out, size, "%s%s", exact, at && *at == '.' ? "." : "");
        if (at && *at == '.')
            at++;
    }
}

static void fill_name(char parts[PARTS_MAX][TABLE_NAME_BYTES], unsigned count, struct table_name *out)
{
    strcpy(out->database, parts[0]);
    strcpy(out->schema, count == 3 ? parts[1] : "");
    strcpy(out->table, count > 1 ? parts[count - 1] : "");
}

bool table_name_is_reserved(const struct table_naming *naming, const char *database, const char *schema,
                            const char *table)
{
    return text_has_word(naming->own_databases, database) ||
           (schema[0] && (text_has_word(naming->own_schemas, schema) || text_after(schema, "pg_"))) ||
           text_after(database, TABLE_WORK_PREFIX) || text_after(table, TABLE_WORK_PREFIX);
}

static enum error_code read_new_name(const struct table_naming *naming, const char *as,
                                     const struct parts *of, struct table_wish *wish, struct error *err)
{
    bool is_table = wish->exact.table[0];
    struct parts parts;

    TRY(read_parts(naming, "--as", as, of->count, &parts, err));
    for (unsigned i = 0; i + 1 < parts.count; i++)
        if (strcmp(parts.folded[i], of->folded[of->count - parts.count + i]) != 0)
            return error_set(err, ERR_INVALID,
                             "a table comes back where it was; give --as only the table's new name");
    strcpy(wish->as, parts.exact[parts.count - 1]);
    if (table_name_is_reserved(naming, is_table ? wish->exact.database : wish->as, "",
                               is_table ? wish->as : ""))
        return error_set(err, ERR_REFUSED,
                         "--as %s is a name of the server's or of mha4rdb's; choose another",
                         PASTED(SHELL, as));
    return ERR_OK;
}

enum error_code table_name_read(const struct table_naming *naming, const char *table, const char *database,
                                const char *as, struct table_wish *out, struct error *err)
{
    const struct table_name *name = &out->folded;
    struct parts parts;

    memset(out, 0, sizeof *out);
    TRY(table ? read_parts(naming, "--table", table, naming->has_schemas ? 3 : 2, &parts, err)
              : read_parts(naming, "--database", database, 1, &parts, err));
    if (table && parts.count == 1)
        return error_set(err, ERR_INVALID, "--table needs the database too, as in shop.item");
    fill_name(parts.exact, parts.count, &out->exact);
    fill_name(parts.folded, parts.count, &out->folded);
    if (table_name_is_reserved(naming, name->database, name->schema, name->table) ||
        (parts.count == 2 && text_has_word(naming->own_schemas, name->database)))
        return error_set(err, ERR_REFUSED,
                         "%.200s belongs to the server or to mha4rdb, and cannot come back into a running "
                         "cluster; to read it, give --into DIRECTORY alone",
                         table_name_show(naming, &out->exact).text);
    return as ? read_new_name(naming, as, &parts, out, err) : ERR_OK;
}

/* ---- as found ---- */

static struct table_name entry_at(const struct name_list *catalogue, size_t index)
{
    struct table_name name;

    snprintf(name.database, sizeof name.database, "%s", catalogue->names[index]);
    snprintf(name.schema, sizeof name.schema, "%s", catalogue->names[index + 1]);
    snprintf(name.table, sizeof name.table, "%s", catalogue->names[index + 2]);
    return name;
}

/* 0: not at all. */
static unsigned rate_fit(const struct table_name *typed, const struct table_name *entry)
{
    if (strcmp(typed->table, entry->table) != 0)
        return 0;
    if (strcmp(typed->database, entry->database) != 0)
        return !typed->schema[0] && strcmp(typed->database, entry->schema) == 0;
    if (typed->schema[0])
        return strcmp(typed->schema, entry->schema) == 0;
    return strcmp(entry->schema, "public") == 0 ? 3 : 2;
}

/* Levenshtein's, without regard to case. */
static unsigned count_edits(const char *from, const char *to)
{
    unsigned row[TABLE_NAME_BYTES], length = (unsigned)strlen(to);

    for (unsigned i = 0; i <= length; i++)
        row[i] = i;
    for (; *from; from++) {
        unsigned diagonal = row[0]++;

        for (unsigned i = 1; i <= length; i++) {
            unsigned replaced =
                diagonal + (tolower((unsigned char)*from) != tolower((unsigned char)to[i - 1]));

            diagonal = row[i];
            row[i] = MIN(replaced, MIN(row[i], row[i - 1]) + 1);
        }
    }
    return row[length];
}

static enum error_code name_nearby(const struct table_naming *naming, const struct table_name *typed,
                                   const struct name_list *catalogue, struct error *err)
{
    struct {
        size_t index;
        unsigned edits;
    } nearest[NEARBY_MAX + 1];
    char names[300] = "";
    unsigned count = 0;

    for (size_t i = 0; i + 3 <= catalogue->count; i += 3) {
        struct table_name entry = entry_at(catalogue, i);
        unsigned edits = count_edits(typed->database, entry.database), place = count;

        if (entry.schema[0])
            edits = MIN(edits, count_edits(typed->database, entry.schema));
        edits += count_edits(typed->table, entry.table);
        if (table_name_is_reserved(naming, entry.database, entry.schema, entry.table))
            continue;
        for (; place && nearest[place - 1].edits > edits; place--)
            nearest[place] = nearest[place - 1];
        nearest[place].index = i;
        nearest[place].edits = edits;
        count = MIN(count + 1, NEARBY_MAX);
    }
    for (unsigned i = 0; i < count; i++) {
        struct table_name entry = entry_at(catalogue, nearest[i].index);
        struct table_shown shown = table_name_show(naming, &entry);

        if (strlen(names) + strlen(shown.text) + 2 < sizeof names)
            text_append(names, sizeof names, "%s%s", names[0] ? ", " : "", shown.text);
    }
    return error_set(err, ERR_REFUSED,
                     "there is no %s %s at the target%s%s; `mhactl backup find` shows drops",
                     typed->table[0] ? "table" : "database", table_name_show(naming, typed).text,
                     names[0] ? "; the most similar are " : "", names);
}

enum error_code table_name_find(const struct table_naming *naming, const struct table_wish *wish,
                                const struct name_list *catalogue, struct table_name *out, struct error *err)
{
    struct table_name rival = {0};
    unsigned best = 0;

    if (catalogue->failed)
        return error_set(err, ERR_NO_MEMORY, "no memory for the names of the tables");
    for (unsigned pass = 0; pass < 2 && !best; pass++)
        for (size_t i = 0; i + 3 <= catalogue->count; i += 3) {
            struct table_name entry = entry_at(catalogue, i);
            unsigned fit = rate_fit(pass ? &wish->folded : &wish->exact, &entry);

            if (!fit || fit < best ||
                table_name_is_reserved(naming, entry.database, entry.schema, entry.table))
                continue;
            rival = fit == best ? entry : (struct table_name){0};
            if (fit > best)
                *out = entry;
            best = fit;
        }
    if (rival.database[0])
        return error_set(err, ERR_REFUSED, "both %s and %s fit; give --table all three parts",
                         table_name_show(naming, out).text, table_name_show(naming, &rival).text);
    return best ? ERR_OK : name_nearby(naming, &wish->exact, catalogue, err);
}

/* ---- as given anew ---- */

void table_name_derive(const struct table_naming *naming, const char *base, const char *suffix,
                       const struct name_list *taken, char out[TABLE_NAME_BYTES])
{
    unsigned number = 1;

    do {
        char ending[32];
        size_t length;

        snprintf(ending, sizeof ending, "_%s%.0u", suffix, number > 1 ? number : 0);
        length = MIN(strlen(base), naming->derived_max - strlen(ending));
        while (length && continues_character(base[length]))
            length--;
        snprintf(out, TABLE_NAME_BYTES, "%.*s%s", (int)length, base, ending);
        number++;
    } while (list_has(taken, out, strcasecmp));
}

struct table_shown table_name_show(const struct table_naming *naming, const struct table_name *name)
{
    const char *const parts[] = {name->database, name->schema, name->table};
    struct table_shown shown = {""};

    for (unsigned i = 0; i < PARTS_MAX; i++) {
        bool plain = !parts[i][strspn(parts[i], "abcdefghijklmnopqrstuvwxyz0123456789_")];
        char quoted[QUOTE_BYTES];

        if (parts[i][0])
            text_append(shown.text, sizeof shown.text, "%s%s", i ? "." : "",
                        plain ? parts[i] : quote_print(quoted, quote_add_pasted, naming->quoting, parts[i]));
    }
    return shown;
}
