/* password.h - the passwords of the database's accounts: read from their files, and renewed while threads use
 * them.
 *
 * An operator who changes a password also writes it into the file, and expects not to restart anything. */
#ifndef MHA_DB_PASSWORD_H
#define MHA_DB_PASSWORD_H

#include <stddef.h>

#include "common/base/error.h"
#include "db/settings.h"

/* The first line of `path`. ERR_IO, ERR_INVALID: it cannot be read, is open to others than its owner and
 * group, or holds none; the text says what to do. */
enum error_code password_read(const char *path, char *out, size_t size, struct error *err);

/* The agent's own, and the replicas', as they are now: from any thread. */
void password_get(const struct db_settings *settings, char out[DB_TEXT_BYTES]);
void password_get_replication(const struct db_settings *settings, char out[DB_TEXT_BYTES]);
/* In their place from now on; NULL: that one stays. */
void password_renew(struct db_settings *settings, const char *own, const char *replication);

#endif
