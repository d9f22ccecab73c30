/* files.h - the files that setup reads and writes. */
#ifndef MHA_CLIENT_SETUP_HOST_FILES_H
#define MHA_CLIENT_SETUP_HOST_FILES_H

#include "common/base/foreign.h"

#define FILES_CONFIGURATION "/etc/mha4rdb"
#define FILES_AGENT FILES_CONFIGURATION "/agent.conf"
#define FILES_VIPD FILES_CONFIGURATION "/vipd.conf"
#define FILES_GATE FILES_CONFIGURATION "/gate.conf"
#define FILES_CLIENT_KEY FILES_CONFIGURATION "/client.key"
#define FILES_ARBITER FILES_CONFIGURATION "/arbiter.conf"
/* As the sample of agent.conf names them. */
#define FILES_PASSWORD FILES_CONFIGURATION "/db.password"
#define FILES_REPLICATION_PASSWORD FILES_CONFIGURATION "/replication.password"

enum file_manner {
    FILE_PUBLIC, /* root, 0644 */
    FILE_SECRET, /* root and group mha4rdb, 0640 */
};

/* A file's first line, as the programs read a key or a password: without a byte-order mark. */
enum error_code file_read_line(const char *path, char *out, size_t size, struct error *err);
/* Whether FILES_AGENT gives `key` that short value, in whatever case. */
bool file_agent_has(const char *key, const char *expected);
/* As file_replace, for an operator's file: a link stays one, and a file that exists keeps its owner and mode.
 * The folder is made if it is not there. ERR_IO; ERR_REFUSED as in foreign.h. */
enum error_code file_write(const char *path, const char *content, enum file_manner manner, struct error *err);
/* The same for a path that `named_by` has named. For secrets `reader` is a user's name: a file that is missing,
 * or that everybody may read, then gets the mode 0640 and that user's group. */
enum error_code file_write_named(const char *path, uid_t named_by, const char *content,
                                 enum file_manner manner, const char *reader, struct error *err);
/* Whether both exist and are one file, following links. */
bool file_is_same(const char *a, const char *b);
/* Waits up to 3 s for others that read, edit and write a file in `folder`. Closing the descriptor unlocks; -1: the
 * folder cannot be opened. */
int file_lock(const char *folder);
/* One of the samples that the packages have. */
enum error_code file_read_sample(const char *name, struct text *out, struct error *err);

#endif
