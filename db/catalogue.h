/* catalogue.h - what each setting of a database server means to us. Pure.
 *
 * There is one table for PostgreSQL's pg_settings and one for the global variables of MariaDB and MySQL.
 * tests/db/test_catalogue.py fails on a setting of a real server that is in neither, and proves the classes
 * OVERRIDDEN and REQUIRED there. At run time a setting without a class is ignored: it belongs to a user's
 * extension or plugin, or to a newer server. */
#ifndef MHA_DB_CATALOGUE_H
#define MHA_DB_CATALOGUE_H

#include <stdbool.h>

enum catalogue_server {
    CATALOGUE_POSTGRESQL = 1,
    CATALOGUE_MARIADB = 2,
    CATALOGUE_MYSQL = 4,
    CATALOGUE_GALERA = 8, /* added to CATALOGUE_MARIADB, for comparing members: its rows come first */
};

/* A setting can be in several. */
enum catalogue_class {
    CATALOGUE_IRRELEVANT = 1,
    CATALOGUE_OVERRIDDEN = 2, /* the dbworker's sessions set their own value */
    CATALOGUE_MANAGED = 4,    /* the agent sets it for the server, whenever it needs it */
    CATALOGUE_REQUIRED = 8,   /* `mhactl check` names a value that does harm */
    CATALOGUE_EQUAL = 16,     /* ... and one that differs from the primary's */
    CATALOGUE_LIMIT = 32,     /* ... and one that is smaller than another member's */
    CATALOGUE_LISTENS = 64,   /* ... and a list of addresses that lacks the virtual IP */
    /* With CATALOGUE_EQUAL: */
    CATALOGUE_SECRET = 128,   /* members compare only whether it is set */
    CATALOGUE_WITH_VIP = 256, /* only where there is a virtual IP */
    CATALOGUE_VITAL = 512,    /* a difference is fatal, unless the primary has it off */
};

struct catalogue_group {
    unsigned servers; /* of enum catalogue_server; 0: the table's end */
    unsigned classes; /* of enum catalogue_class */
    /* Separated by spaces. `prefix*` is a family, and only for CATALOGUE_IRRELEVANT. */
    const char *names;
    const char *why;    /* CATALOGUE_EQUAL: what comes of a difference */
    const char *remedy; /* CATALOGUE_EQUAL: where assigning the value is not the way; else NULL */
};

extern const struct catalogue_group catalogue_postgresql[], catalogue_mysql[];

/* What `mhactl join` does with the primary's value. */
enum catalogue_carry {
    CARRY_NEVER,     /* the agent or `mhactl setup` sets it, or the name is not that of a setting */
    CARRY_HOST,      /* it belongs to the host, and is left */
    CARRY_VALUE,     /* it is taken over */
    CARRY_MEMORY,    /* ... in proportion, on a host with less memory */
    CARRY_LIBRARIES, /* ... and the host must have these libraries */
    CARRY_LOCALE,    /* ... or this locale */
    CARRY_FIXED,     /* the data directory must have been created with it */
};

/* Its `classes` are one enum catalogue_carry each, and any of them may have families. */
extern const struct catalogue_group catalogue_carrying[];

/* A setting without a class is carried, unless its value is an absolute path. */
enum catalogue_carry catalogue_carry(enum catalogue_server server, const char *name, const char *value);
/* Whether its value could hold a password, as any text in a setting without a class could. */
bool catalogue_may_be_secret(enum catalogue_server server, const char *name, const char *value);
/* What the server's files call it: nearly always `name`. */
const char *catalogue_option(enum catalogue_server server, const char *name);

/* The group that lists the name, in whatever case; else that of its longest family; else NULL. */
const struct catalogue_group *catalogue_find(enum catalogue_server server, const char *name);
/* That group's; 0: none. */
unsigned catalogue_classes(enum catalogue_server server, const char *name);

#define CATALOGUE_NAMES_BYTES 6144
/* All that are in one of `classes`, separated by commas. */
void catalogue_names(enum catalogue_server server, unsigned classes, char out[CATALOGUE_NAMES_BYTES]);

#define CATALOGUE_REPORT_BYTES 8192
#define CATALOGUE_VALUE_BYTES 640
/* Appends the line "name=value" to `report` if members compare that setting. A value of several lines, or one
 * that does not fit, is left out, and so is not compared. */
void catalogue_report(enum catalogue_server server, const char *name, const char *value,
                      char report[CATALOGUE_REPORT_BYTES]);

#endif
