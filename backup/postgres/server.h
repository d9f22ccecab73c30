/* server.h - the backup's sessions with the local server. Errors are those of session.h and task.h. */
#ifndef MHA_BACKUP_POSTGRES_SERVER_H
#define MHA_BACKUP_POSTGRES_SERVER_H

#include "backup/base/settings.h"
#include "backup/postgres/wal.h"
#include "common/base/text.h"
#include "db/position/position.h"
#include "db/postgres/session.h"

struct pg_server {
    const struct backup_settings *settings;
    struct pg_session sql, sender;
    /* As of the last pg_server_identify. */
    uint64_t system_identifier;
    struct wal_format format;
    struct position position; /* all that it can send */
};

/* A struct wal_format in the detail of a piece or a manifest. */
extern const struct field wal_format_fields[];

/* false: no descriptor. End it in either case. */
bool pg_server_init(struct pg_server *server, const struct backup_settings *settings);
void pg_server_end(struct pg_server *server);
/* Between rounds nothing stays open that a shutdown could wait for. */
void pg_server_disconnect(struct pg_server *server);
/* Connects `sender` if need be. */
enum error_code pg_server_identify(struct pg_server *server, struct error *err);
/* `sender`, with a new deadline. */
struct pg_session *pg_server_sender(struct pg_server *server);
/* As pg_value, by the agent's account; connects if need be. */
enum error_code pg_server_value(struct pg_server *server, const char *statement,
                                const char *const *parameters, char *out, size_t size, struct error *err);

#endif
