/* config_text.h - the text of a configuration file as people type and save it, before libconfig reads it and
 * after it has refused to. Pure: no file is touched. */
#ifndef MHA_BASE_CONFIG_TEXT_H
#define MHA_BASE_CONFIG_TEXT_H

#include <stdbool.h>
#include <stddef.h>

struct config_trouble {
    int line; /* 0: the whole file */
    char text[320];
};

/* Detects what makes the whole file unreadable: UTF-16, zero bytes, lines that end in a bare CR. `text` has a
 * zero byte after `size`. false: none of these. */
bool config_text_check_encoding(const char *text, size_t size, struct config_trouble *out);

/* A copy from malloc, with the same lines: without a byte-order mark, commas and semicolons that end nothing;
 * numbers beyond 32 bits are marked as such, which libconfig would cut otherwise. NULL: no memory. */
char *config_text_normalise(const char *text);

/* What is wrong with a text that libconfig took for a syntax error. false: nothing that is known here. */
bool config_text_explain(const char *text, struct config_trouble *out);

/* The first setting that its group has twice. false: none was found. */
bool config_text_find_duplicate(const char *text, struct config_trouble *out);

/* Is this value one word, such as a name or a path, with spaces around it? */
bool config_text_is_padded(const char *value);

/* In a text with mistakes: the quoted value of `key` in the group `group` ("": at the top), as it is written.
 * NULL: there is none that could be made out. */
const char *config_text_find_string(const char *text, const char *group, const char *key, size_t *length);

#endif
