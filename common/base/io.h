/* io.h - small things for descriptors. */
#ifndef MHA_BASE_IO_H
#define MHA_BASE_IO_H

#include <stdbool.h>
#include <sys/socket.h>

/* Closes *fd unless it is negative; it is -1 afterwards. errno stays as it was. */
void io_close(int *fd);
/* A non-blocking connection to the Unix socket of that `type` at `path`. -1: errno says why. */
int io_connect(const char *path, int type);
/* A file in memory that holds `text`, to be read from its beginning. -1: errno says why. */
int io_memory_file(const char *name, const char *text);

#endif
