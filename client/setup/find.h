/* find.h - the parts of setup_find that read texts, for tests. */
#ifndef MHA_CLIENT_SETUP_FIND_H
#define MHA_CLIENT_SETUP_FIND_H

#include "client/setup/setup.h"
#include "common/base/text.h"

struct find_candidate {
    char unit[SETUP_NAME_BYTES];
    bool runs;
};
/* The server that `wanted` names; with "", the only one, or the only one that runs. Otherwise ERR_REFUSED. */
enum error_code find_choose(const struct find_candidate *candidates, unsigned count, const char *wanted,
                            unsigned *chosen, struct error *err);
/* ERR_REFUSED: too old. */
enum error_code find_check_version(const struct db_profile *server, const char *version, struct error *err);
/* For `toward`: as SETUP_ANYWHERE, but no other host may ever come, so the loopback will do. */
#define FIND_ALONE "-"
/* The address and interface of this host: `own`; with "", one that lasts (network.h) in the subnet of `toward`,
 * or else where it would send there. ERR_REFUSED: no way there; ERR_INVALID. */
enum error_code find_address(enum setup_role role, const char *toward, const char *own,
                             struct setup_host *host, struct error *err);
/* Whether a server could listen on this TCP port now. */
bool find_port_is_free(unsigned port);

/* Asks a server's program something, with at most eight arguments, as `user`: it reads that user's files. With
 * "", as root only if nobody else can have put the program there. Errors as in run_capture. */
enum error_code find_ask_program(const char *user, const char *const *argv, struct text *out,
                                 struct error *err);

#endif
