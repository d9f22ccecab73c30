#include "common/base/setting.h"

#include <assert.h>
#include <limits.h>
#include <string.h>

#include "common/base/config_text.h"

#define CHOICE_BYTES 32
#define INDENT 4
#define REMARK_COLUMN 56

/* ---- fields ---- */

static uint64_t load_field(const struct setting *row, const void *field)
{
    if (row->size == sizeof(bool))
        return *(const bool *)field;
    return row->size == sizeof(unsigned) ? *(const unsigned *)field : *(const uint64_t *)field;
}

static long long get_number(const struct setting *row, const void *field)
{
    uint64_t stored = load_field(row, field);

    return row->flags & SETTING_NEGATED ? !stored : (long long)(stored / (row->unit ?: 1));
}

static void set_number(const struct setting *row, void *field, long long value)
{
    uint64_t stored = row->flags & SETTING_NEGATED ? !value : (uint64_t)value * (row->unit ?: 1);

    if (row->size == sizeof(bool))
        *(bool *)field = stored;
    else if (row->size == sizeof(unsigned))
        *(unsigned *)field = (unsigned)stored;
    else
        *(uint64_t *)field = stored;
}

static void set_default(const struct setting *row, void *field)
{
    if (row->type == SETTING_TEXT && row->text && !*(char *)field)
        snprintf(field, row->size, "%s", row->text);
    else if ((row->type == SETTING_NUMBER || row->type == SETTING_BOOL) && !load_field(row, field))
        set_number(row, field, row->fallback);
}

void settings_default(const struct setting *rows, void *record)
{
    for (; rows->type != SETTING_END; rows++)
        set_default(rows, (char *)record + rows->offset);
}

static void print_number(const struct setting *row, long long value, struct text *out)
{
    if (row->type == SETTING_CHOICE)
        text_add(out, "\"%s\"", row->words[value]);
    else if (row->type == SETTING_BOOL)
        text_add(out, "%s", value ? "true" : "false");
    else
        text_add(out, "%lld", value);
}

/* ---- walking a table ---- */

static unsigned add_entries(struct setting_entry next, struct setting_entry *out, unsigned count)
{
    for (; next.row->type != SETTING_END; next.row++) {
        const struct setting *row = next.row;

        assert(count < SETTINGS_MAX);
        if (row->key)
            out[count++] = next;
        if (row->rows)
            count = add_entries(
                (struct setting_entry){row->rows, row->key ?: next.group, next.base + row->offset}, out,
                count);
    }
    return count;
}

unsigned settings_list(const struct setting *rows, struct setting_entry out[SETTINGS_MAX])
{
    return add_entries((struct setting_entry){rows, "", 0}, out, 0);
}

struct setting_entry settings_find(const struct setting *rows, const char *path)
{
    struct setting_entry entries[SETTINGS_MAX];
    const char *dot = strchr(path, '.');
    size_t length = dot ? (size_t)(dot - path) : 0;
    unsigned count = settings_list(rows, entries), i = 0;

    while (i < count && (strcmp(entries[i].row->key, dot ? dot + 1 : path) != 0 ||
                         strlen(entries[i].group) != length || strncmp(entries[i].group, path, length) != 0))
        i++;
    assert(i < count);
    return entries[i];
}

bool setting_applies(const struct setting_entry *entry, const void *record)
{
    return !entry->row->applies || entry->row->applies((const char *)record + entry->base);
}

long long setting_get(const struct setting_entry *entry, const void *record)
{
    return get_number(entry->row, (const char *)record + entry->base + entry->row->offset);
}

void setting_set(const struct setting_entry *entry, void *record, long long value)
{
    set_number(entry->row, (char *)record + entry->base + entry->row->offset, value);
}

void setting_print(const struct setting_entry *entry, const void *record, struct text *out)
{
    const struct setting *row = entry->row;

    if (row->print)
        row->print((const char *)record + entry->base, out);
    else if (row->type == SETTING_TEXT)
        text_add(out, "\"%s\"", (const char *)record + entry->base + row->offset);
    else
        print_number(row, setting_get(entry, record), out);
}

void setting_print_default(const struct setting *row, struct text *out)
{
    print_number(row, row->fallback, out);
}

void settings_describe(const struct setting *rows, const void *record, struct text *out)
{
    struct setting_entry entries[SETTINGS_MAX];

    for (unsigned i = 0, count = settings_list(rows, entries); i < count; i++) {
        if (!entries[i].row->differs || !setting_applies(&entries[i], record))
            continue;
        text_add(out, "%s=", entries[i].row->key);
        setting_print(&entries[i], record, out);
        text_add(out, "\n");
    }
}

/* ---- -T: each setting is written down as it is read ---- */

static void show_line(struct config_file *file, const char *before, const char *text, const char *after)
{
    if (file->shows)
        text_add(&file->shown, "%*s%s%s%s\n", file->indent, "", before, text, after);
}

/* `text` NULL: the value is the field's number. */
static void show_value(const struct setting_reading *at, const char *text)
{
    struct text *out = &at->file->shown;
    size_t begin = out->size;
    int width;

    if (!at->file->shows)
        return;
    text_add(out, "%*s%s = %s", at->file->indent, "", at->row->key, text ? "\"" : "");
    for (const char *c = text; c && *c; c++)
        text_add(out, strchr("\\\"", *c) ? "\\%c" : "%c", *c);
    if (!text)
        print_number(at->row, get_number(at->row, at->field), out);
    text_add(out, "%s;", text ? "\"" : "");
    width = (int)(out->size - begin);
    if (!at->given)
        text_add(out, "%*s# default", width < REMARK_COLUMN ? REMARK_COLUMN - width : 1, "");
    text_add(out, "\n");
}

/* ---- reading a value ---- */

static void read_text(const struct setting_reading *at, char *out, size_t size)
{
    const char *key = at->row->key, *text = config_setting_get_string(at->given);

    if (!text)
        setting_fail(at, "\"%s\" must be a string; write %s = \"...\";", key, key);
    else if (!text[0] && at->row->flags & SETTING_REQUIRED)
        setting_fail(at, "\"%s\" is empty; give it a value", key);
    else if (strlen(text) >= size)
        setting_fail(at, "\"%s\" is longer than %zu characters; shorten it", key, size - 1);
    else
        memcpy(out, text, strlen(text) + 1);
    if (text && config_text_is_padded(text))
        config_warn(at->file, at->given,
                    "\"%s\" begins or ends with a space, which is part of its value; remove the space", key);
}

static const char *remark_on_quotes(const config_setting_t *given)
{
    return config_setting_type(given) == CONFIG_TYPE_STRING ? ", without quotes" : "";
}

static void read_number(const struct setting_reading *at)
{
    const struct setting *row = at->row;
    int type = config_setting_type(at->given);
    long long value = config_setting_get_int64(at->given);

    if (type != CONFIG_TYPE_INT && type != CONFIG_TYPE_INT64)
        setting_fail(at, "\"%s\" must be a whole number from %lld to %lld%s", row->key, row->min, row->max,
                     remark_on_quotes(at->given));
    else if (value == LLONG_MAX || value == LLONG_MIN) /* or beyond */
        setting_fail(at, "\"%s\" is out of range; it must be from %lld to %lld", row->key, row->min,
                     row->max);
    else if (value < row->min || value > row->max)
        setting_fail(at, "\"%s\" is %lld; it must be from %lld to %lld", row->key, value, row->min, row->max);
    else
        set_number(row, at->field, value);
}

static void read_bool(const struct setting_reading *at)
{
    if (config_setting_type(at->given) != CONFIG_TYPE_BOOL)
        setting_fail(at, "\"%s\" must be true or false%s", at->row->key, remark_on_quotes(at->given));
    else
        set_number(at->row, at->field, config_setting_get_bool(at->given));
}

static void read_choice(const struct setting_reading *at)
{
    const char *const *words = at->row->words;
    char text[CHOICE_BYTES] = "";

    read_text(at, text, sizeof text);
    if (strcmp(text, words[0]) != 0 && strcmp(text, words[1]) != 0)
        setting_fail(at, "\"%s\" is \"%s\"; write \"%s\" or \"%s\"", at->row->key, text, words[0], words[1]);
    set_number(at->row, at->field, strcmp(text, words[1]) == 0);
}

/* `word` holds the text of a row that has no field. */
static void read_value(struct setting_reading *at, char word[SETTING_WORD_BYTES])
{
    const struct setting *row = at->row;
    char *text = row->type == SETTING_TEXT ? at->field : NULL;

    set_default(row, at->field);
    if (row->type == SETTING_WORD) {
        assert(row->size <= SETTING_WORD_BYTES);
        text = strcpy(word, row->text ?: "");
    }
    if (at->given && text)
        read_text(at, text, row->size);
    else if (at->given && row->type == SETTING_NUMBER)
        read_number(at);
    else if (at->given && row->type == SETTING_BOOL)
        read_bool(at);
    else if (at->given)
        read_choice(at);
    at->text = text;
    show_value(at, text);
}

void setting_take_log_level(const struct setting_reading *at)
{
    if (!log_level_parse(at->text, at->field))
        setting_fail(at, "\"log_level\" is \"%s\"; write one of error, warning, notice, info, debug",
                     at->text);
}

/* ---- reading groups and lists ---- */

static void read_group(const struct setting_reading *at)
{
    const char *key = at->row->key;

    if (!config_setting_is_group(at->given)) {
        setting_fail(at, "\"%s\" must be a group; write %s = { ... };", key, key);
        return;
    }
    show_line(at->file, "", key, " = {");
    at->file->indent += INDENT;
    if (at->row->rows)
        settings_read(at->file, at->given, at->row->rows, at->field);
    for (int i = 0; at->row->each && i < config_setting_length(at->given) && !at->file->failed; i++)
        at->row->each(at, config_setting_get_elem(at->given, (unsigned)i));
    at->file->indent -= INDENT;
    show_line(at->file, "", "};", "");
}

static void read_element(const struct setting_reading *at, const config_setting_t *element, bool last)
{
    const char *text = config_setting_get_string(element);

    if (text)
        show_line(at->file, "\"", text, last ? "\"" : "\",");
    else
        show_line(at->file, "", "{", "");
    at->file->indent += INDENT;
    at->row->each(at, element);
    at->file->indent -= INDENT;
    if (!text)
        show_line(at->file, "", "}", last ? "" : ",");
}

static void read_list(const struct setting_reading *at)
{
    const struct setting *row = at->row;
    int count = config_setting_length(at->given);

    if (row->type == SETTING_LIST && !config_setting_is_list(at->given)) {
        if (row->text)
            setting_fail(at, "%s", row->text);
        else
            setting_fail(at, "\"%s\" must be a list; write %s = ( { ... }, { ... } );", row->key, row->key);
    } else if (!config_setting_is_aggregate(at->given)) {
        row->each(at, at->given);
        show_value(at, config_setting_get_string(at->given) ?: "");
    } else {
        show_line(at->file, "", row->key, " = (");
        at->file->indent += INDENT;
        for (int i = 0; i < count && !at->file->failed; i++)
            read_element(at, config_setting_get_elem(at->given, (unsigned)i), i + 1 == count);
        at->file->indent -= INDENT;
        show_line(at->file, "", ");", "");
    }
}

static void read_key(struct setting_reading *at, char word[SETTING_WORD_BYTES])
{
    const struct setting *row = at->row;
    const char *group = config_setting_name(at->group);

    if (!at->given && row->flags & SETTING_REQUIRED) {
        setting_fail(at, "\"%s\" is missing%s%s%s; add it, see mha4rdb.conf(5)", row->key,
                     group ? " in \"" : "", group ?: "", group ? "\"" : "");
    } else if (!row->rows && !row->each) {
        read_value(at, word);
    } else if (!at->given) {
        show_line(at->file, "# ", row->key, " is not there");
        if (row->flags & SETTING_IMPLIED)
            settings_default(row->rows, at->field);
    } else if (row->type == SETTING_GROUP) {
        read_group(at);
    } else {
        read_list(at);
    }
}

/* Returns the last row, which is left to the caller. */
static const struct setting *read_rows(struct config_file *file, const config_setting_t *group,
                                       const struct setting *rows, void *record)
{
    for (; rows->type != SETTING_END; rows++)
        setting_read(file, group, rows, record);
    return rows;
}

void setting_read(struct config_file *file, const config_setting_t *group, const struct setting *row,
                  void *record)
{
    struct setting_reading at = {.file = file,
                                 .group = group,
                                 .given = row->key ? config_setting_get_member(group, row->key) : NULL,
                                 .row = row,
                                 .record = record,
                                 .field = (char *)record + row->offset};
    char word[SETTING_WORD_BYTES];

    if (file->failed)
        return;
    if (row->instead && !row->applies(record)) {
        row->instead(&at);
        return;
    }
    if (row->type == SETTING_PART)
        setting_read(file, group, read_rows(file, group, row->rows, at.field), at.field);
    else if (row->type != SETTING_END)
        read_key(&at, word);
    if (row->check && !file->failed)
        row->check(&at);
}

/* Reading goes on after an unknown key, so that config_file_close can say in which group it belongs. */
static void find_stray(struct config_file *file, const config_setting_t *group, const struct setting *rows)
{
    struct setting_entry entries[SETTINGS_MAX];
    const char *known[SETTINGS_MAX + 1];
    unsigned used = 0;

    for (unsigned i = 0, count = settings_list(rows, entries); i < count; i++)
        if (!entries[i].group[0])
            known[used++] = entries[i].row->key;
    known[used] = NULL;
    config_find_stray(file, group, known);
}

void settings_read(struct config_file *file, const config_setting_t *group, const struct setting *rows,
                   void *record)
{
    const struct setting *last = rows;

    while (last->type != SETTING_END)
        last++;
    if (last->flags & SETTING_STRAYS_FIRST)
        find_stray(file, group, rows);
    read_rows(file, group, rows, record);
    if (!(last->flags & (SETTING_STRAYS_FIRST | SETTING_PARTIAL)))
        find_stray(file, group, rows);
    setting_read(file, group, last, record);
}

enum error_code settings_read_file(const char *path, const struct setting *rows, void *record,
                                   struct error *err)
{
    struct config_file file;

    if (config_file_open(&file, path, err) == ERR_OK)
        settings_read(&file, config_root_setting(&file.config), rows, record);
    return config_file_close(&file);
}
