/* changes.h - what this run of mhactl has changed or, in a dry run, would change.
 *
 * Whatever carries out or prints a step notes it here, before it begins: one that fails may have done a part. */
#ifndef MHA_CLIENT_SETUP_CHANGES_H
#define MHA_CLIENT_SETUP_CHANGES_H

#include <stdbool.h>

/* One line, without secrets. */
void changes_note(const char *format, ...) __attribute__((format(printf, 1, 2)));
bool changes_exist(void);
/* The notes, each with a newline; valid until the next one. */
const char *changes_lines(void);

#endif
