/* note.h - a line that a program leaves for the next one of its kind.
 *
 * Written whole or not at all, and not synced: for what a restart of the program must not lose, and a crash
 * of the machine may. */
#ifndef MHA_BASE_NOTE_H
#define MHA_BASE_NOTE_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* false: errno says why; the old content is intact. */
bool note_write(const char *path, const char *text);
/* Like note_write, but world-readable, and synced: it survives a crash of the machine. */
bool note_write_public(const char *path, const char *text);
/* A synced note that counts by being there. One that exists is kept as it is, so that a full disk cannot make a
 * second call fail. */
bool note_mark(const char *path, const char *text, mode_t mode);
/* "" when there is none, or no more than `size` - 1 bytes of it. */
void note_read(const char *path, char *text, size_t size);

#endif
