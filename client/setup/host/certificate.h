/* certificate.h - the file with a database server's key and certificate.
 *
 * Both are in one PEM file, which all servers accept as their certificate and as their key, so an interruption
 * cannot leave a mismatched pair. In a cluster without a CA (tls/tls.h) the certificate is self-signed: it
 * encrypts connections, and proves nothing about the server. */
#ifndef MHA_CLIENT_SETUP_HOST_CERTIFICATE_H
#define MHA_CLIENT_SETUP_HOST_CERTIFICATE_H

#include "client/setup/plan.h"

/* Outside the data directory, which a rebuild replaces. */
#define CERTIFICATE_FILE FILES_CONFIGURATION "/server.pem"

/* Adds the step that creates a self-signed one in `path` for the system account `user`, unless the file exists. The key is
 * generated when the step runs, so a dry run cannot show it. Call this before planning the file that refers
 * to `path`: setup_undo works backwards, and so removes the reference first. ERR_REFUSED: no such user. */
enum error_code plan_certificate(struct setup_plan *plan, const char *path, const char *user,
                                 struct error *err);
/* Carries that step out: mode 0600, whole or not at all. `name` is the subject. ERR_REFUSED, ERR_IO. */
enum error_code certificate_create(const char *path, const char *user, const char *name, struct error *err);
/* Likewise, with that content. */
enum error_code certificate_save(const char *path, const char *user, const char *pem, struct error *err);
/* For a plan that undoes setup: whether one of the server's configuration files still refers to `path` after
 * the steps planned so far. The server would not start without it. */
bool certificate_stays_in_use(const struct setup_plan *plan, const char *path);

#endif
