/* quote.h - any text as one name, string or word of another language. Pure.
 *
 * Statements, commands and lines of files get their values from here, or from the escape function of an open
 * connection's library. tests/layout.py refuses quotes that are put around a %s by hand. */
#ifndef MHA_BASE_QUOTE_H
#define MHA_BASE_QUOTE_H

#include "common/base/text.h"

enum quoting {
    QUOTE_MYSQL_NAME,    /* holds in every sql_mode */
    QUOTE_MYSQL_ACCOUNT, /* a user or a host; likewise */
    QUOTE_MYSQL_GRANTED, /* a database in GRANT, which takes a pattern */
    QUOTE_MYSQL_STRING,  /* ends where it should in every sql_mode; a backslash needs one that has escapes */
    QUOTE_MYSQL_OPTION,  /* a value in an option file */
    QUOTE_PG_NAME,
    QUOTE_PG_STRING,   /* whatever standard_conforming_strings is */
    QUOTE_PG_SETTING,  /* a value in postgresql.conf */
    QUOTE_PG_HBA,      /* a name in pg_hba.conf, which cannot have a newline */
    QUOTE_SHELL,       /* without quotes if it needs none */
    QUOTE_URL,         /* a part of a path, or a value in a query; no quotes */
    QUOTE_CONFIG,      /* a string in our own files */
    QUOTE_UNIT,        /* a word in a file of systemd's */
    QUOTE_ENVIRONMENT, /* a value in a unit's EnvironmentFile */
};

/* For a program to read. */
void quote_add(struct text *out, enum quoting language, const char *value);

/* For a person to read and paste: printable, on one line, and without the three spaces that end a remedy's command.
 * Where the language has no such spelling, it is "(unprintable:a%0Ab)", which no SQL and no shell accepts. */
void quote_add_pasted(struct text *out, enum quoting language, const char *value);
#define QUOTE_UNPRINTABLE "(unprintable:"

/* The same two, to pass to a function; they last as long as SPRINTF's. What does not fit is unprintable, never cut.
 * QUOTED(MYSQL_NAME, table) */
#define QUOTED(language, value) quote_print((char[QUOTE_BYTES]){0}, quote_add, QUOTE_##language, value)
#define PASTED(language, value) quote_print((char[QUOTE_BYTES]){0}, quote_add_pasted, QUOTE_##language, value)
#define QUOTE_BYTES 2048
const char *quote_print(char out[QUOTE_BYTES], void (*add)(struct text *, enum quoting, const char *),
                        enum quoting language, const char *value);

/* A remedy in which PostgreSQL has quoted the names, with those spelt as by quote_add_pasted. */
void quote_respell_pg_names(struct text *out, const char *remedy);

/* The size of the character at `at`; 0: it is not UTF-8, or it steers a terminal or the text's direction. */
size_t quote_printable_size(const char *at);
/* Whether a terminal shows all of it as it is, and nothing in it was unprintable. */
bool quote_can_be_pasted(const char *remedy);

#endif
