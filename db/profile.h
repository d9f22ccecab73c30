/* profile.h - what we know about each server that `mhactl setup` and a pod can install. Pure. */
#ifndef MHA_DB_PROFILE_H
#define MHA_DB_PROFILE_H

#include <stdbool.h>

#include "common/base/quote.h"
#include "db/catalogue.h"

#define PROFILE_VERSION_BYTES 64
/* An option for MariaDB's programs. From 11.4 on, they otherwise refuse a server with no TLS or an expired
 * certificate, even on its socket. */
#define MARIADB_TRUST_SOCKET "loose-disable-ssl-verify-server-cert"

struct db_profile {
    const char *name;    /* database.kind (kind.h), and spec.engine */
    const char *product; /* of its server, for people */
    enum catalogue_server catalogue;
    bool galera;
    bool queue_only;         /* there is no server, and of the rest only agent_sample is set */
    const char *oldest[4];   /* the first release that we support in each series, in order; then NULL */
    const char *image;       /* a pod's default, of a tested series */
    const char *first_image; /* the default of 0.3.0, which its clusters keep; NULL: the same */
    const char *server, *client;
    const char *client_option;     /* for a superuser's session in a pod */
    const char *socket_option;     /* for its client on the socket; NULL: none */
    const char *dump[8];           /* the command that prints one database as SQL; then NULL */
    const char *database_variable; /* names that database; NULL: the last argument does */
    enum quoting setting_quotes;
    const char *tools;        /* what else a pod needs, separated by spaces; a|b is either */
    const char *backup_tools; /* and for backups and restores */
    const char *telltale;     /* a file that only this server's data directory has */
    int stop_signal;
    const char *agent_sample, *settings_sample, *accounts_sample; /* in packaging/samples */
    const char *replication_user; /* database.replication_user, for the accounts of that sample */
};

extern const struct db_profile db_mariadb, db_galera, db_mysql, db_postgresql;
extern const struct db_profile *const db_profiles[]; /* NULL at the end */
extern const struct db_profile db_none;              /* not among those: no pod runs it */

/* NULL: none has that name. */
const struct db_profile *db_profile_find(const char *name);
/* The server that printed this for --version, which is never db_galera. `version` gets its digits and dots.
 * NULL and "": the text names no version. */
const struct db_profile *db_profile_identify(const char *printed, char version[PROFILE_VERSION_BYTES]);
/* "8.4.3" is 80403, and "17.5" is 170500. */
unsigned db_profile_number(const char *version);
/* The release that a server of this version has to be upgraded to. NULL: it is recent enough. */
const char *db_profile_upgrade(const struct db_profile *profile, unsigned version);

#endif
