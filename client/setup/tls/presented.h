/* presented.h - the certificates that a server shows to whoever connects. Nothing is verified here, and no password is
 * sent. */
#ifndef MHA_CLIENT_SETUP_TLS_PRESENTED_H
#define MHA_CLIENT_SETUP_TLS_PRESENTED_H

#include "common/base/error.h"
#include "common/base/text.h"
#include "db/starttls.h"

/* Adds them to `pem`. Blocks for some seconds at most. ERR_IO: no connection; ERR_REFUSED: no TLS. */
enum error_code presented_fetch(enum starttls_protocol protocol, const char *host, unsigned port,
                                struct text *pem, struct error *err);

#endif
