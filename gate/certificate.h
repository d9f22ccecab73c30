/* certificate.h - the certificate of a listener: read at the start, and again by itself once its files have
 * changed.
 *
 * Files that cannot be used leave the certificate in force that is, with one line in the log: a renewal
 * replaces them one after the other. */
#ifndef MHA_GATE_CERTIFICATE_H
#define MHA_GATE_CERTIFICATE_H

#include <openssl/ssl.h>

#include "gate/settings.h"

struct certificate;

/* `settings` outlives it. ERR_IO, ERR_INVALID, ERR_NO_MEMORY. */
enum error_code certificate_open(const struct gate_listener_settings *settings, struct certificate **out,
                                 struct error *err);
/* Looks at the files' times; to be called now and then. */
void certificate_refresh(struct certificate *certificate);
/* For one connection, as its server; NULL: no memory. */
SSL *certificate_new_connection(const struct certificate *certificate);
void certificate_free(struct certificate *certificate); /* NULL is allowed */

#endif
