/* scratch.h - the server that a restore runs on its directory.
 *
 * It reads none of the host's option files, has no network, semi-sync or binary log, runs no events, and writes only
 * inside the directory. We log in with an account that it has only while it runs, and its socket is in a folder that
 * only this user can enter. */
#ifndef MHA_BACKUP_MYSQL_SCRATCH_H
#define MHA_BACKUP_MYSQL_SCRATCH_H

#include <limits.h>

#include "backup/base/tool.h"
#include "backup/kind.h"
#include "db/mysql/query.h"

#define SCRATCH_FOLDER ".mha4rdb-replay" /* in the directory: all that the result does not keep */
#define SCRATCH_RELAY SCRATCH_FOLDER "/relay"

enum scratch_use {
    SCRATCH_REPLAYS,  /* on a copy, which can be unpacked again */
    SCRATCH_READS,    /* on kept data, whose InnoDB files it leaves as they are */
    SCRATCH_REVIVES,  /* on kept data, which must survive a crash */
    SCRATCH_RECOVERS, /* likewise, after a crash of its own server */
};

struct scratch {
    enum scratch_use use; /* may be set after scratch_open */
    const struct restore_order *order;
    bool mariadb;
    int directory;
    char program[PATH_MAX];
    struct text options; /* an option file with which any server can safely run on this data */
    uint64_t memory_mb;  /* for InnoDB's pages */
    char password[40];
    struct run server;
    struct query sql; /* has all privileges */
};

/* Changes into the directory, finds the server's program and checks its version.
 * Call scratch_close in every case. */
enum error_code scratch_open(struct scratch *scratch, const struct restore_order *order, bool mariadb,
                             struct error *err);
/* Kills a server that still runs. */
void scratch_close(struct scratch *scratch);
/* One of the server's programs, in server_programs or else in the usual folders. */
enum error_code scratch_find(const struct scratch *scratch, const char *name, char path[PATH_MAX],
                             struct error *err);
/* `name` is relative to the directory. */
enum error_code scratch_write(const struct scratch *scratch, const char *name, const struct text *text,
                              struct error *err);
/* Whether the server may read in the directory, which AppArmor can forbid. It leaves a file there. */
enum error_code scratch_check_access(const struct scratch *scratch, struct error *err);
/* Appends the lines of its standard error that have `mark`, from there on and each after a space. */
void scratch_find_messages(const struct run *tool, const char *mark, char *out, size_t size);
/* As tool_finish, with signs of life. The error has the tool's first errors, for its last words are routine. */
enum error_code scratch_finish_tool(const struct scratch *scratch, struct run *tool, struct error *err);

/* Does not wait until the server is ready. */
enum error_code scratch_start(struct scratch *scratch, struct error *err);
enum error_code scratch_connect(struct scratch *scratch, struct error *err);
/* Leaves sql.mysql NULL while the server is not ready. */
enum error_code scratch_try_to_connect(struct scratch *scratch, struct error *err);
/* Empties the server's log, where errors that it has survived would hide a later cause. */
void scratch_forget_messages(const struct scratch *scratch);
/* Fails if the server has ended or the disk is full. */
enum error_code scratch_pause(struct scratch *scratch, uint64_t us, struct error *err);
/* Drops our account. A clean shutdown, so that the next start is quick. */
enum error_code scratch_stop(struct scratch *scratch, struct error *err);

#endif
