#include "db/catalogue.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static const struct catalogue_group *table_of(enum catalogue_server server)
{
    return server == CATALOGUE_POSTGRESQL ? catalogue_postgresql : catalogue_mysql;
}

/* The length of the name at *at, once the spaces before it are passed; 0: the list's end. */
static size_t next_name(const char **at)
{
    *at += strspn(*at, " ");
    return strcspn(*at, " ");
}

static const struct catalogue_group *find_in_table(const struct catalogue_group *table,
                                                   enum catalogue_server server, const char *name)
{
    const struct catalogue_group *family = NULL;
    size_t longest = 0, length;

    for (const struct catalogue_group *group = table; group->servers; group++) {
        if (!(group->servers & server))
            continue;
        for (const char *at = group->names; (length = next_name(&at)) > 0; at += length) {
            bool is_family = at[length - 1] == '*';
            if (!is_family && strncasecmp(name, at, length) == 0 && !name[length])
                return group;
            if (is_family && length > longest && strncasecmp(name, at, length - 1) == 0) {
                family = group;
                longest = length;
            }
        }
    }
    return family;
}

const struct catalogue_group *catalogue_find(enum catalogue_server server, const char *name)
{
    return find_in_table(table_of(server), server, name);
}

unsigned catalogue_classes(enum catalogue_server server, const char *name)
{
    const struct catalogue_group *group = catalogue_find(server, name);

    return group ? group->classes : 0;
}

void catalogue_names(enum catalogue_server server, unsigned classes, char out[CATALOGUE_NAMES_BYTES])
{
    size_t used = 0, length;

    out[0] = '\0';
    for (const struct catalogue_group *group = table_of(server); group->servers; group++) {
        if (!(group->servers & server) || !(group->classes & classes))
            continue;
        for (const char *at = group->names; (length = next_name(&at)) > 0; at += length)
            if (used + length + 2 <= CATALOGUE_NAMES_BYTES)
                used += (size_t)sprintf(out + used, "%s%.*s", used ? "," : "", (int)length, at);
    }
}

void catalogue_report(enum catalogue_server server, const char *name, const char *value,
                      char report[CATALOGUE_REPORT_BYTES])
{
    unsigned classes = catalogue_classes(server, name);
    size_t used = strlen(report), room = CATALOGUE_REPORT_BYTES - used;

    if ((classes & CATALOGUE_SECRET) && value[0])
        value = "set";
    if (!(classes & (CATALOGUE_EQUAL | CATALOGUE_LISTENS)) || strchr(value, '\n') ||
        strlen(value) >= CATALOGUE_VALUE_BYTES)
        return;
    if ((size_t)snprintf(report + used, room, "%s=%s\n", name, value) >= room)
        report[used] = '\0';
}

static bool is_name(const char *name)
{
    size_t length = 0;

    while (isalnum((unsigned char)name[length]) || name[length] == '_' || name[length] == '.')
        length++;
    return length > 0 && !name[length];
}

enum catalogue_carry catalogue_carry(enum catalogue_server server, const char *name, const char *value)
{
    const struct catalogue_group *exception = find_in_table(catalogue_carrying, server, name);
    unsigned classes = catalogue_classes(server, name);

    if (!is_name(name))
        return CARRY_NEVER;
    if (exception)
        return (enum catalogue_carry)exception->classes;
    if (classes & (CATALOGUE_EQUAL | CATALOGUE_LIMIT))
        return CARRY_VALUE;
    if (classes & (CATALOGUE_MANAGED | CATALOGUE_REQUIRED | CATALOGUE_LISTENS))
        return CARRY_NEVER;
    return value[0] == '/' ? CARRY_HOST : CARRY_VALUE;
}

bool catalogue_may_be_secret(enum catalogue_server server, const char *name, const char *value)
{
    unsigned classes = catalogue_classes(server, name);

    if (!value[0] || strcasecmp(value, "on") == 0 || strcasecmp(value, "off") == 0)
        return false;
    return !classes || (classes & CATALOGUE_SECRET);
}

const char *catalogue_option(enum catalogue_server server, const char *name)
{
    if (server != CATALOGUE_POSTGRESQL && strcmp(name, "time_zone") == 0)
        return "default_time_zone";
    return server == CATALOGUE_MARIADB && strcmp(name, "tx_isolation") == 0 ? "transaction_isolation" : name;
}
