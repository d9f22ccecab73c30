/* secret.h - strings that no log, status or trace shows, wherever they come from.
 *
 * Servers and programs quote what they were given: MariaDB's error about a password that is too long for
 * CHANGE MASTER has that password in it. So code that reads a secret registers it here, and every text that
 * leaves the program for people passes secret_hide: errors (error.h) and log lines (log.h) do so by
 * themselves. From any thread. */
#ifndef MHA_BASE_SECRET_H
#define MHA_BASE_SECRET_H

#include <stdbool.h>

void secret_keep(const char *text);
/* Replaces each secret by "***", in place; also as a statement quotes it, and the beginning of a long one,
 * which servers cut. `cut`: the text itself was cut at its end, perhaps in the middle of one. */
void secret_hide(char *text, bool cut);

#endif
