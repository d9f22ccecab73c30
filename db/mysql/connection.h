/* connection.h - how a connection to a server is made, by the dbworker and by a rebuild alike: what bounds
 * it, by which account, with or without TLS, and which server it leads to. What the two client libraries
 * (MariaDB's and MySQL's own) call differently in it is handled only here.
 *
 * A MYSQL belongs to the caller, which ends it with mysql_close, whatever became of it. */
#ifndef MHA_DB_MYSQL_CONNECTION_H
#define MHA_DB_MYSQL_CONNECTION_H

#include <mysql.h>
#include <stdbool.h>

#include "common/base/private.h"
#include "db/mysql/dialect.h"
#include "db/settings.h"

/* Not connected yet. Connecting and writing are given up after `connect_s`, reading after `read_s` without a
 * byte (0: never; all in whole seconds, the library's). NULL: no memory. */
MYSQL *connection_new(unsigned connect_s, unsigned read_s);

/* To the own server by its unix socket, as the agent's account, with `password` (NULL: that of the settings).
 * false: mysql_errno says why. */
bool connection_to_own(MYSQL *mysql, const struct db_settings *settings, const char *password);
/* As a replica comes: by TCP, by an account for replication, with TLS where replication_tls demands it,
 * verified where there is a replication_ca_file (db/peer_tls.h). ERR_IO: mysql_errno says why, too. ERR_REFUSED:
 * the server has no TLS, and it is demanded; it was not sent the password. */
enum error_code connection_as_replica(MYSQL *mysql, const struct db_settings *settings, const char *host,
                                      unsigned port, const char *user, struct error *err);

/* After ERR_IO: the verified handshake failed, so that server was not sent the password. */
bool connection_is_unverified(MYSQL *mysql, const struct db_settings *settings);
/* Whether that error number means a locked account. A node's is locked on purpose while its
 * acknowledgements do not count. */
bool connection_is_locked_out(unsigned number);
/* After a refusal, to end a message with: what else it can mean on a server without TLS; "": nothing. */
const char *connection_tls_note(MYSQL *mysql);
/* After a refusal: that server takes the same login by TLS, which replication_tls does not ask for. So it is
 * no matter of the password, though some say "access denied". Takes `timeout_s` at most. */
bool connection_needs_tls(const struct db_settings *settings, const char *host, unsigned port,
                          const char *user, unsigned timeout_s);

/* The descriptor of an open connection. */
int connection_fd(MYSQL *mysql);
/* Which server it is, by its own words. */
struct dialect connection_server(MYSQL *mysql);

/* The text of the last error; private (private.h) if it is of a kind that quotes a value or the statement. */
#define CONNECTION_ERROR(mysql) connection_error((char[PRIVATE_BYTES]){0}, mysql)
const char *connection_error(char out[PRIVATE_BYTES], MYSQL *mysql);

#endif
