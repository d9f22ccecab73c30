/* run.h - programs that setup runs on this host and waits for. */
#ifndef MHA_CLIENT_SETUP_RUN_H
#define MHA_CLIENT_SETUP_RUN_H

#include "common/base/error.h"
#include "common/base/text.h"

#define RUN_QUERY_MS 10000 /* for read-only commands */

/* `input` (NULL: nothing) is its standard input, `out` (NULL: not wanted) gets its standard output.
 * ERR_REFUSED: it ended with another status than 0, and the text is what it said on standard error;
 * ERR_TIMEOUT: it was killed; ERR_IO: it could not be run. */
enum error_code run(const char *const *argv, const char *input, unsigned timeout_ms, struct text *out,
                    struct error *err);

#define RUN(...) ((const char *const[]){__VA_ARGS__, NULL})

#endif
