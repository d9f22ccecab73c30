/* table_client.h - a server's own client program, which gets its statements through a pipe.
 *
 * It is how the administrator's login is used without our knowing it. Errors are those of tool.h. */
#ifndef MHA_BACKUP_RESTORE_TABLE_CLIENT_H
#define MHA_BACKUP_RESTORE_TABLE_CLIENT_H

#include "backup/base/tool.h"

struct table_client {
    struct run run;
    int in, out;
};

/* Call table_client_end in every case. */
enum error_code table_client_start(struct table_client *client, const char *const *argv,
                                   const char *const *env, struct error *err);
/* If the client has given up, the error has its cause. */
enum error_code table_client_write(struct table_client *client, const char *data, size_t size,
                                   struct error *err);
/* The same for a text. ERR_NO_MEMORY: it is not complete. */
enum error_code table_client_send(struct table_client *client, const struct text *text, struct error *err);
/* `code` is the result so far. After ERR_OK it waits for the client; otherwise it kills it, so that no half of a
 * statement is run. Either way `output` (may be NULL) gets what the client has printed. */
enum error_code table_client_end(struct table_client *client, enum error_code code, struct text *output,
                                 struct error *err);

#endif
