/* restore_socket.h - how mha4rdb-backup supplies a rebuild with restored files.
 *
 * It listens below the agent's data_dir from before it restores, and mha4rdb-rebuild connects at its start.
 * Each packet is one line of rebuild_lines.h:
 *
 *   backup:   offer known=POSITION mark=N    the files are staged
 *                   [path=...]               in the data directory that the operator has named
 *   rebuild:  want                           the server is down, and its data are given up
 *   backup:   done                           the files are in place
 *   rebuild:  done [path=...]                the server runs; where its errant transactions are saved
 *
 * Either side may say `failed why="..."` instead. */
#ifndef MHA_DB_RESTORE_SOCKET_H
#define MHA_DB_RESTORE_SOCKET_H

#include "common/base/data_dir.h"
#include "db/rebuild_lines.h"

#define RESTORE_PHASE "restoring"  /* of a rebuild that waits for the offer */
#define RESTORE_DONOR "the backup" /* what the status then shows as the donor */

/* false: the other side has gone. */
bool restore_socket_send(int fd, const struct rebuild_line *line);
/* As rebuild_line_read, once `fd` is readable. REBUILD_NOTHING: the other side has gone. */
void restore_socket_read(int fd, struct rebuild_line *line, struct words *words);

#endif
