/* omitted.h - what a BASE_BACKUP leaves out: the rows of unlogged tables, and all that is behind a symbolic link. */
#ifndef MHA_BACKUP_POSTGRES_OMITTED_H
#define MHA_BACKUP_POSTGRES_OMITTED_H

#include "backup/postgres/server.h"
#include "backup/repository/records.h"

/* Zeroed at first, but for the manifest. */
struct pg_omitted {
    struct manifest *manifest;
    struct text databases; /* that have unlogged relations: ",OID" for each */
    struct text others;    /* warnings about files that hold no data, each with its NUL */
};

/* A PQnoticeReceiver for the sender. Its context is a struct pg_omitted. */
void pg_omitted_hear(void *context, const PGresult *notice);
/* The name of an entry in an archive (secrets.h), with the same context. */
void pg_omitted_see(void *context, const char *name);
/* Completes manifest->uncovered. */
enum error_code pg_omitted_finish(struct pg_omitted *omitted, struct pg_server *server, struct error *err);
void pg_omitted_free(struct pg_omitted *omitted);

#endif
