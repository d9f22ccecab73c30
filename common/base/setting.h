/* setting.h - the keys of a configuration file, as a table with one row for each.
 *
 * A table describes a struct, the *record*. Its rows are read in their order, which is also the order of -T, and
 * a key without a row is a mistake. Reading stops at the first problem (config.h), so a row's functions can rely
 * on all rows above it. The last row is `{.check = f}`, with the checks across keys, or `{0}`.
 *
 * A record starts zeroed. A field that is not zero when its row is reached already holds its default: that is how
 * one setting's default follows from another. */
#ifndef MHA_BASE_SETTING_H
#define MHA_BASE_SETTING_H

#include <stdint.h>

#include "common/base/config.h"

#define SETTINGS_MAX 128 /* keys of a table, with those of its parts and groups */
#define SETTING_WORD_BYTES 128

enum setting_type {
    SETTING_END,
    SETTING_TEXT,    /* char[] */
    SETTING_WORD,    /* a text shorter than `size` that has no field: `check` converts it */
    SETTING_NUMBER,  /* unsigned, or 64 bits */
    SETTING_BOOL,    /* bool */
    SETTING_CHOICE,  /* bool, written as one of two `words` */
    SETTING_GROUP,   /* { ... }; the field is the record of `rows`, and stays zero if the group is absent */
    SETTING_PART,    /* no key: likewise, but `rows` stand at this level */
    SETTING_LIST,    /* ( ... ) */
    SETTING_STRINGS, /* [ ... ], ( ... ) or a single value */
};

enum setting_flag {
    SETTING_REQUIRED = 1 << 0,
    SETTING_IMPLIED = 1 << 1, /* a group whose defaults hold even if it is absent */
    SETTING_NEGATED = 1 << 2, /* the field holds the opposite */

    SETTING_INHERITED = 1 << 3,  /* a database host that joins is given the value */
    SETTING_IF_CHANGED = 1 << 4, /* ... unless it is the default, as an older host may not know the key */

    SETTING_FATAL = 1 << 5, /* members must not differ; without this flag `differs` is a warning */
    /* Which value is recommended when as many members have one as the other. Without either: the primary's. */
    SETTING_DEFAULT_IS_SAFER = 1 << 6,
    SETTING_OTHER_IS_SAFER = 1 << 7,

    /* For the last row. */
    SETTING_PARTIAL = 1 << 8,      /* the file is another program's, which judges the other keys */
    SETTING_STRAYS_FIRST = 1 << 9, /* an unknown key is reported before any other problem */
};

/* What a row's functions are given. */
struct setting_reading {
    struct config_file *file;
    const config_setting_t *group;
    const config_setting_t *given; /* NULL: the file does not have the key, or this is the last row */
    const struct setting *row;
    void *record, *field;
    const char *text; /* the value of a text or a word */
};

struct setting {
    const char *key;
    enum setting_type type;
    size_t offset, size; /* SETTING_FIELD */
    unsigned flags;

    long long fallback, min, max; /* in the key's unit */
    unsigned unit;                /* how many of the field's units that is; 0: one */
    const char *text; /* the default of a text or a word, NULL for ""; of a list, the problem if it is none */
    const char *words[2]; /* for false, which is the default, and for true */
    const struct setting *rows;

    /* Reads an element of a list, of strings, or of a group that has no `rows`. */
    void (*each)(const struct setting_reading *at, const config_setting_t *element);
    /* Runs once the value has been read, even if it is the default. */
    void (*check)(const struct setting_reading *at);
    /* false: given the other settings this one has no effect, so it is neither compared nor inherited. */
    bool (*applies)(const void *record);
    /* Runs in place of the reading where the setting does not apply. NULL: it is read all the same. */
    void (*instead)(const struct setting_reading *at);

    const char *differs; /* what follows if members have different values; NULL: they may */
    void (*print)(const void *record, struct text *out); /* for setting_print, if the field will not do */
};

#define SETTING_FIELD(type, member) .offset = offsetof(type, member), .size = sizeof((type *)NULL)->member

/* The row of every program's "log_level". */
#define SETTING_LOG_LEVEL(type)                                                                     \
    {                                                                                               \
        "log_level", SETTING_WORD, .offset = offsetof(type, log_level), .size = 16, .text = "info", \
                                   .check = setting_take_log_level                                  \
    }
void setting_take_log_level(const struct setting_reading *at);

/* config_fail at the row's own key, and at another one of its group. */
#define setting_fail(at, ...) config_fail((at)->file, (at)->given ?: (at)->group, __VA_ARGS__)
#define setting_fail_at(at, key, ...) config_fail((at)->file, config_place((at)->group, key), __VA_ARGS__)

/* ---- reading ---- */

/* ERR_INVALID or ERR_IO with "file:line: problem; remedy". The file may have 1 MB. */
enum error_code settings_read_file(const char *path, const struct setting *rows, void *record,
                                   struct error *err);
/* One group of an open file; problems go into `file`. */
void settings_read(struct config_file *file, const config_setting_t *group, const struct setting *rows,
                   void *record);
/* One row, whatever other keys the group has. */
void setting_read(struct config_file *file, const config_setting_t *group, const struct setting *row,
                  void *record);
/* Without a file: gives each field of the table's own rows its default. Nothing is checked. */
void settings_default(const struct setting *rows, void *record);

/* ---- walking a table ---- */

struct setting_entry {
    const struct setting *row;
    const char *group; /* the key of the group that it stands in; "": none */
    size_t base;       /* of its row's record within the outermost one, which the functions below take */
};

/* All rows that have a key, including those of parts and groups but not of lists. Returns how many. */
unsigned settings_list(const struct setting *rows, struct setting_entry out[SETTINGS_MAX]);
/* `path` is "key" or "group.key", and the table must have it. */
struct setting_entry settings_find(const struct setting *rows, const char *path);

bool setting_applies(const struct setting_entry *entry, const void *record);
/* A number in the key's unit; a bool or a choice as 0 or 1. */
long long setting_get(const struct setting_entry *entry, const void *record);
void setting_set(const struct setting_entry *entry, void *record, long long value);
/* The value as a file has it, and the default of a number, a bool or a choice. */
void setting_print(const struct setting_entry *entry, const void *record, struct text *out);
void setting_print_default(const struct setting *row, struct text *out);

/* What members compare, as "key=value" lines for CheckFacts (control.proto). */
void settings_describe(const struct setting *rows, const void *record, struct text *out);

#endif
