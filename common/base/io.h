/* io.h - small things for descriptors. */
#ifndef MHA_BASE_IO_H
#define MHA_BASE_IO_H

#include <stdbool.h>
#include <sys/socket.h>

/* Closes *fd unless it is negative; it is -1 afterwards. */
void io_close(int *fd);
/* A non-blocking connection to the Unix socket of that `type` at `path`. -1: errno says why. */
int io_connect(const char *path, int type);
/* A file in memory that holds `text`, to be read from its beginning. -1: errno says why. */
int io_memory_file(const char *name, const char *text);
/* So that a new name of `path`, or its removal, outlasts a crash. false: errno says why. */
bool io_sync_folder_of(const char *path);
/* Removes the file and syncs its folder; it may be missing. false: errno says why. */
bool io_remove_file(const char *path);
/* Removes a folder with all that is in it; it may be missing. Follows no link, and syncs nothing. false: errno says why. */
bool io_remove_tree(const char *path);

#endif
