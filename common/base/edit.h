/* edit.h - values in configuration files replaced, and all else left as it stands: comments, order, what an
 * operator has added. Pure: texts in, texts out. */
#ifndef MHA_BASE_EDIT_H
#define MHA_BASE_EDIT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/text.h"

/* ---- libconfig: agent.conf, vipd.conf, arbiter.conf ---- */

/* The value of "name" or "group.name" as the file has it, without quotes around a string. An element of a
 * list is named by its number: "clusters.0.node". false: not there, or cut. */
bool conf_get(const char *text, const char *name, char *value, size_t size);
/* Replaces it, or adds it at the end of its group, which must be there. A text that is not understood stays
 * as it is: a setting that stands there twice keeps a program from starting. `value` as the file has it:
 * "\"db1\"". One that differs only in blanks and comments stays. */
void conf_set(struct text *text, const char *name, const char *value);
void conf_set_string(struct text *text, const char *name, const char *value); /* in quotes */
/* Takes the setting out, with its comment and the line, if it has one of its own. */
void conf_remove(struct text *text, const char *name);

/* The groups of a list, in one pass. conf_get reads one in place, at text + begin + 1. */
struct conf_element {
    size_t begin, end; /* with its braces; zero before the first call */
    size_t comma;      /* the one before it; 0: none */
};
/* false: there is no further one, and `element` is unchanged. */
bool conf_next_element(const char *text, const char *list, struct conf_element *element);
/* `value` NULL removes it, with one comma. */
void conf_set_element(struct text *text, const struct conf_element *element, const char *value);

/* ---- the servers' option files: name = value   # comment ---- */

/* "-" and "_" are the same, and so is a prefix "loose_". The last one counts. */
bool option_get(const char *text, const char *name, char *value, size_t size);
/* Replaces it. false: the file has no such option. */
bool option_set(struct text *text, const char *name, const char *value);

/* ---- both ---- */

/* Each `from` becomes `to`. */
void text_replace(struct text *text, const char *from, const char *to);

#endif
