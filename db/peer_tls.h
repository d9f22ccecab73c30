/* peer_tls.h - what a client must demand of a member's server before it sends one of our passwords there, in
 * the words of each client. Pure. Nothing else names a TLS option, apart from db/mysql/connection.c for the
 * linked library; tests/layout.py checks that.
 *
 * With replication_ca_file all of them verify the chain, and the name or address that they dial: IPv4 and IPv6
 * addresses by subjectAltName. The exception is MySQL's CLONE, which verifies only the chain. (Tried on MariaDB
 * 10.11, MySQL 9.7 and PostgreSQL 15.) */
#ifndef MHA_DB_PEER_TLS_H
#define MHA_DB_PEER_TLS_H

#include "common/base/remedy.h"
#include "common/base/text.h"
#include "db/settings.h"

/* The remedy for that host's certificate. It lasts until the end of the block. */
#define PEER_TLS_RENEW(host)                                                                            \
    (remedy_is_for_pod()                                                                                \
         ? "kubectl describe databasecluster,mysqlcluster   (UpToDate says what the certificate needs)" \
         : SPRINTF("mhactl certificate renew   (as root on %s)", host))

static inline bool peer_tls_verifies(const struct db_settings *settings)
{
    return settings->replication_ca_file[0] != '\0';
}

/* Whether this kind of server can have that setting. */
static inline bool peer_tls_can_verify(const struct db_kind *kind)
{
    return kind->galera || !kind->replicates_without_account;
}

/* ---- libpq ---- */

#define PEER_TLS_LIBPQ_MAX 2

/* Both lists end with NULL. */
struct peer_tls_libpq {
    const char *keys[PEER_TLS_LIBPQ_MAX + 1], *values[PEER_TLS_LIBPQ_MAX + 1];
};

/* `ca_file` "": none; the result points to it. Channel binding is not demanded in its place, because that
 * refuses each pg_hba.conf whose method is not SCRAM. */
struct peer_tls_libpq peer_tls_for_libpq(bool tls, const char *ca_file);

/* ---- MariaDB and MySQL ---- */

/* A receiver's options, as its server shows them. */
struct receiver_tls {
    bool on, verifies;
    char ca_file[DB_PATH_BYTES + 2];
};

#define RECEIVER_TLS_BYTES (DB_PATH_BYTES + 128)

/* Without replication_ca_file, a CA that we gave the receiver goes. An operator's stays, and on MySQL so does
 * the verification that they turned on. */
bool receiver_tls_fits(const struct db_settings *settings, const struct receiver_tls *now);
/* The options of CHANGE MASTER or CHANGE REPLICATION SOURCE that make it fit. Returns `out`. */
const char *peer_tls_for_receiver(const struct db_settings *settings, const struct receiver_tls *now,
                                  char out[RECEIVER_TLS_BYTES]);

/* Adds the lines of an option file for the server's own client programs. */
void peer_tls_for_program(const struct db_settings *settings, bool mariadb, struct text *out);
/* Adds the statement that must come before CLONE, if any. Returns what ends the CLONE statement. */
const char *peer_tls_for_clone(const struct db_settings *settings, struct text *before);

#endif
