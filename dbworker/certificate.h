/* certificate.h - what a certificate is worth: one that a server presents, or one in a file. All of it blocks. */
#ifndef MHA_DBWORKER_CERTIFICATE_H
#define MHA_DBWORKER_CERTIFICATE_H

#include <stdint.h>

#include "db/settings.h"

struct certificate_seen {
    /* Unix times, of the certificate in the chain that expires first. 0: none was shown. */
    int64_t begins_s, expires_s;
    bool authority_expires; /* that one is a CA's */
    bool expired;           /* and nothing else is wrong with the chain */
    char trouble[256];      /* why it does not verify; "": it does */
    char lacks[64];         /* the first of `addresses` that it does not name; "": none */
};

struct certificate_wanted {
    const char *name;             /* what it must be issued for */
    const char *const *addresses; /* what it should name too, up to NULL; NULL: nothing */
};

/* ERR_INVALID: the file cannot be read, or has no certificate. */
enum error_code certificate_check_file(const char *file, struct error *err);
/* By a handshake with the server at host:port, which gets no password, against replication_ca_file. MariaDB logs a
 * refused login for it. ERR_IO: no server answered in time, which says nothing of its certificate. */
enum error_code certificate_fetch(const struct db_settings *settings, const char *host, unsigned port,
                                  const struct certificate_wanted *wanted, struct certificate_seen *out,
                                  struct error *err);
/* The first one in `file`, for any name. false: this user cannot read one of the files. */
bool certificate_load(const char *file, const char *ca_file, struct certificate_seen *out);

#endif
