/* trust.h - may this file be run as a hook or a job? Only root can have written it, or put another one in its place.
 */
#ifndef MHA_BASE_TRUST_H
#define MHA_BASE_TRUST_H

#include <stdbool.h>

#include "common/base/error.h"

/* `path` is absolute. ERR_IO: it is not there; ERR_REFUSED: it, or a folder or a link on the way to it, is
 * not root's or is writable for others, or this user could not start it. *for_all: every other user could,
 * too. */
enum error_code trust_program(const char *path, bool *for_all, struct error *err);

#endif
