#include "backup/postgres/omitted.h"

#include <stdlib.h>

#include "backup/uncovered.h"

/* The agent's account may enter no other database than its own. */
static const char unlogged[] =
    "SELECT string_agg(format('%I', datname) || coalesce((SELECT ' (' || string_agg(format('%s.%I', "
    "relnamespace::regnamespace, relname), ', ') || ')' FROM pg_class WHERE relpersistence = 'u' AND "
    "relkind = 'r' AND datname = current_database()), ''), ', ') "
    "FROM pg_database WHERE oid = ANY (string_to_array(ltrim($1, ','), ',')::oid[])";

/* Links to configuration files, certificates and logs are common. */
static bool holds_data(const char *path)
{
    return strstr(path, "/PG_") || strncmp(path, "base", 4) == 0 || strncmp(path, "global", 6) == 0 ||
           (strncmp(path, "pg_", 3) == 0 && !strchr(path, '.') && strcmp(path, "pg_log") != 0);
}

/* 'skipping special file "./base/16384"', in the server's language. */
void pg_omitted_hear(void *context, const PGresult *notice)
{
    struct pg_omitted *omitted = context;
    const char *message = PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY) ?: "";
    const char *start = strchr(message, '/');
    char path[512];

    if (!start || strcmp(PQresultErrorField(notice, PG_DIAG_SOURCE_FUNCTION) ?: "", "sendDir") != 0)
        return;
    start += start > message && start[-1] == '.';
    snprintf(path, sizeof path, "%.*s", (int)strcspn(start, "\""), start);
    if (holds_data(path))
        uncovered_add(omitted->manifest, true, "%s (a symbolic link; use a tablespace instead)", path);
    else if (!strstr(path, ".s.PGSQL."))
        text_add_bytes(&omitted->others, path, strlen(path) + 1);
}

/* Only an unlogged relation has an init fork: "base/DATABASE/FILE_init". */
void pg_omitted_see(void *context, const char *name)
{
    struct pg_omitted *omitted = context;
    const char *folder, *last;
    char item[16];

    if (!(folder = strchr(name, '/')) || strcmp(strrchr(name, '_') ?: "", "_init") != 0)
        return;
    snprintf(item, sizeof item, ",%u", (unsigned)strtoul(folder + 1, NULL, 10));
    last = omitted->databases.size ? strrchr(omitted->databases.data, ',') : "";
    if (strcmp(last, item) != 0)
        text_add(&omitted->databases, "%s", item);
}

enum error_code pg_omitted_finish(struct pg_omitted *omitted, struct pg_server *server, struct error *err)
{
    char names[640] = "";

    if (omitted->databases.size)
        TRY(pg_server_value(server, unlogged, PG_PARAMETERS(omitted->databases.data), names, sizeof names,
                            err));
    if (names[0])
        uncovered_add(omitted->manifest, false, "the rows of unlogged tables in %s", names);
    for (size_t at = 0; at < omitted->others.size; at += strlen(omitted->others.data + at) + 1)
        uncovered_add(omitted->manifest, false, "%s (not a regular file)", omitted->others.data + at);
    return ERR_OK;
}

void pg_omitted_free(struct pg_omitted *omitted)
{
    text_free(&omitted->databases);
    text_free(&omitted->others);
}
