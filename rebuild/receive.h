/* receive.h - the recipient's course: see, save, copy, start (receive.c); and what the kinds' copies share
 * (receive_mark.c). */
#ifndef MHA_REBUILD_RECEIVE_H
#define MHA_REBUILD_RECEIVE_H

#include "rebuild/chunks.h"
#include "rebuild/kind.h"
#include "rebuild/rebuild_run.h"
#include "rebuild/save.h"

/* restored.h */
struct restored {
    int fd; /* to mha4rdb-backup; -1: the data come from the donor */
    struct position position;
    uint64_t mark;                 /* of the backup's manifest */
    char directory[DB_PATH_BYTES]; /* where its files go */
};

struct receive {
    struct rebuild_run *run;
    const struct rebuild_kind *kind;
    struct query *own;                /* not connected where the server does not even start */
    struct query *donor;              /* stays connected, so that its end is noticed */
    struct position mine;             /* what this server held when that was compared, and saved */
    struct position theirs;           /* what the donor held then */
    bool unfinished;                  /* an earlier one had begun to destroy, and has left what there is */
    char saved[SAVE_PATH_BYTES];      /* the folder with the errant transactions; "": there were none */
    char unchecked[CHUNKS_WHY_BYTES]; /* why the donor could not check its copy; "": it could */
    struct restored restored;
};

/* Takes the dbworker's lock, then all steps to the end. */
enum error_code receive_run(struct rebuild_run *run, const char *lock_path, struct error *err);

/* From now on this server may hold less than it says, until receive_unmark. */
enum error_code receive_mark(const struct receive *receive, struct error *err);
enum error_code receive_unmark(const struct receive *receive, struct error *err);
bool receive_is_marked(const struct receive *receive);
/* This server holds nothing more than what was compared; the last check before its data is discarded. */
enum error_code receive_recheck(struct receive *receive, struct error *err);
/* After a copy: leaves `unchecked` for the agent to show, or takes back that of an earlier copy. */
enum error_code receive_note_unchecked(const struct receive *receive, struct error *err);

#endif
