/* needs.h - what the data and the applications need of a server, and whether it has that. Pure.
 *
 * At each check a server tries what it can, and lists the outcome. The members compare these lists
 * (agent/api/compare/compare_needs.c): what the primary's list wants, every replica must have. A list explains
 * itself, so a newer program can add kinds. It is a text with one line for each entry. */
#ifndef MHA_DB_NEEDS_H
#define MHA_DB_NEEDS_H

#include "common/base/text.h"

/* Once a list is this long, it takes no more entries. */
#define NEEDS_BYTES_MAX 12000
/* The kind and the name by which a server says that it has loaded its guard. */
#define NEED_GUARD "guard"
#define NEED_GUARD_NAME "mha4rdb_guard"

/* Any text but the kind may be NULL when it is added; none is when it is read. */
struct need {
    const char *kind; /* "library", "slot" */
    /* "": this entry follows all that the server has of the kind, and its trouble and remedy are for any other.
     * Without such an entry, what is not listed is not known. */
    const char *name;
    const char *state;    /* for the adapter of a later primary */
    const char *trouble;  /* what the try saw; "": the server has it */
    const char *remedy;   /* as for finding_add */
    bool wanted;          /* this server's data or applications need it */
    bool bars_switchover; /* with `trouble`: no switchover leads to this server */
};

/* NEED("slot", .name = name, .wanted = true) */
#define NEED(...) (&(const struct need){.kind = __VA_ARGS__})

/* Long texts are cut, control characters are replaced, and secrets in the trouble are hidden. */
void needs_add(struct text *list, const struct need *need);
/* The entries of another list. */
void needs_append(struct text *list, const struct text *more);

/* A list that has been read. */
struct needs {
    char *text;
    struct need *items;
    size_t count;
};

/* Skips lines that it does not understand. false: no memory. Freed with needs_free in either case. */
bool needs_read(struct needs *needs, const char *list);
void needs_free(struct needs *needs);
/* The first such entry; NULL: none. */
const struct need *needs_find(const struct needs *needs, const char *kind, const char *name);

#endif
