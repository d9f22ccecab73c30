/* text.h - a text that grows, and lines of words: `verb key=value flag other="with spaces"`.
 *
 * What is written by text_... is read back by words_...: values with a space, a quote or a byte that is not
 * printable stand in quotes, with \" \\ and \xHH. A table of named fields (struct field) writes and reads a
 * struct; fields that are 0, false or empty are left out. */
#ifndef MHA_BASE_TEXT_H
#define MHA_BASE_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Zeroed at first; `data` NULL is an empty text. */
struct text {
    char *data; /* NUL-terminated */
    size_t size, room;
    bool failed; /* no memory: the text is not complete */
};

void text_clear(struct text *text); /* keeps the memory */
void text_free(struct text *text);
void text_add(struct text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));
void text_add_bytes(struct text *text, const char *bytes, size_t size);
void text_add_hex(struct text *text, const void *data, size_t size);
/* The value, in quotes where it needs them. */
void text_add_value(struct text *text, const char *value);

/* For a buffer of fixed size: to the end of the string in it, cut to fit. */
void text_append(char *buffer, size_t size, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* A path or a short text to pass to a function, cut to fit. It lasts until the end of the enclosing block, and
 * an `if` or a loop is a block even without braces. Not for secrets, which need a buffer that can be wiped. */
#define SPRINTF(...) text_print((char[SPRINTF_BYTES]){0}, __VA_ARGS__)
#define SPRINTF_BYTES (4096 + 512) /* more than any path */
char *text_print(char out[SPRINTF_BYTES], const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Fills `why`, and returns false. */
bool text_refuse(char *why, size_t size, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* `out` takes 2 * size + 1 bytes. */
void text_to_hex(char *out, const void *data, size_t size);
/* Replaces each control character. */
void text_make_printable(char *text, char replacement);

/* What follows `prefix`. NULL: `text` does not begin with it, or is NULL. */
const char *text_after(const char *text, const char *prefix);
bool text_ends_with(const char *text, const char *end);
/* Whether it contains one of `parts`, which ends with NULL. */
bool text_has_any(const char *text, const char *const *parts);
/* Whether `word` is one of `words`, which spaces or commas separate. NULL has none. */
bool text_has_word(const char *words, const char *word);
/* After the last line this is the end of the text. */
const char *text_next_line(const char *line);
/* The rest of the first line that begins with `name` and `separator`, cut to fit. false, with `value` unchanged:
 * there is none, or `lines` is NULL. */
bool text_find_value(const char *lines, const char *name, char separator, char *value, size_t size);
/* Decimal digits and nothing else. false: also for NULL, and for a number above `max`. */
bool text_parse_number(const char *text, uint64_t max, uint64_t *out);

/* The value of a hexadecimal digit; -1: it is none. */
int text_hex_digit(char c);
/* The size of a byte-order mark at the beginning, which some editors write there; 0: there is none. */
#define TEXT_MARK_BYTES 3
size_t text_mark_size(const char *text);

struct word {
    const char *key;
    const char *value; /* NULL: a flag */
};

/* The words of one line, in its own memory. */
struct words {
    char *line;
    struct word *list;
    unsigned count, room;
};

/* false: no memory, or quotes that do not end. Freed with words_free in every case. */
bool words_read(struct words *words, const char *line);
void words_free(struct words *words);
/* NULL: no such word. A flag's value is "". */
const char *words_find(const struct words *words, const char *key);
/* 0 without the word or with something else than a number in it. */
uint64_t words_number(const struct words *words, const char *key);

enum field_kind {
    FIELD_U64,
    FIELD_UNSIGNED,
    FIELD_BOOL,  /* a flag */
    FIELD_ENUM,  /* by its name in `names`, else as a number */
    FIELD_TEXT,  /* const char *; read: points into the words, never NULL */
    FIELD_CHARS, /* char[size] */
};

struct field {
    const char *name; /* NULL: the end of the table */
    enum field_kind kind;
    size_t offset;
    size_t size;
    const char *const *names;
    unsigned name_count;
};

#define FIELD(type, member, what)                                 \
    {                                                             \
#member, FIELD_##what, offsetof(type, member), 0, NULL, 0 \
    }
#define FIELD_OF_CHARS(type, member)                                                        \
    {                                                                                       \
#member, FIELD_CHARS, offsetof(type, member), sizeof((type *)NULL)->member, NULL, 0 \
    }
#define FIELD_OF_ENUM(type, member, table)                                                      \
    {                                                                                           \
#member, FIELD_ENUM, offsetof(type, member), 0, table, sizeof(table) / sizeof(table)[0] \
    }
#define FIELD_END                      \
    {                                  \
        NULL, FIELD_U64, 0, 0, NULL, 0 \
    }

/* ` key=value` for each; the keys with `prefix`. */
void fields_write(struct text *text, const char *prefix, const struct field *fields, const void *record);
void fields_read(const struct words *words, const char *prefix, const struct field *fields, void *record);

#endif
