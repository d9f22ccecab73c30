/* position.h - a position in Galera's history, and what the files of a datadir say about it. Pure. */
#ifndef MHA_GALERA_POSITION_H
#define MHA_GALERA_POSITION_H

#include <stdbool.h>
#include <stdint.h>

#include "db/order.h"

#define WSREP_ZERO_UUID "00000000-0000-0000-0000-000000000000"

struct wsrep_position {
    char uuid[GALERA_UUID_BYTES]; /* "": none */
    int64_t seqno;                /* -1: none */
    char gtid[64];                /* with wsrep_gtid_mode, such as ",0-1-5" */
};

#define WSREP_NO_POSITION ((struct wsrep_position){.seqno = -1})

/* "UUID:SEQNO[,GTID]"; half a position counts as none. false: malformed. */
bool wsrep_position_parse(const char *text, struct wsrep_position *out);
/* Of the text of grastate.dat. After a crash it has a uuid and no seqno. */
struct wsrep_position wsrep_position_saved(const char *grastate);

/* The launcher's note in the datadir, written before each start and removed after a clean shutdown. Galera's
 * files are not enough: grastate.dat gets its seqno before InnoDB has flushed, and a failed SST by rsync
 * leaves a mix of two servers' files with no mark. The values are stored. */
enum run_stage {
    RUN_NONE,
    RUN_JOINING,       /* until the engines start, only an SST changes their files */
    RUN_JOINING_CLEAN, /* the same, after a clean shutdown */
    RUN_INCOMPLETE,    /* joining over the remains of an SST */
    RUN_STARTED,
    RUN_FLUSHING, /* an SST has arrived, but is not on the disk yet */
};

struct datadir_facts {
    struct wsrep_position saved;
    enum run_stage stage;
    bool changed; /* the engines' files, since the note was written */
    bool system_tables, user_databases;
    bool disowned;   /* mha4rdb.no-history: it has run without Galera, so its stored position is false */
    bool sst_folder; /* mariabackup's, made just before it removes the old data */
    bool sst_flag;   /* sst_in_progress, which an IST makes too */
};

enum datadir_verdict {
    DATADIR_EMPTY,
    DATADIR_REMAINS, /* of an SST */
    DATADIR_DAMAGED, /* databases without the system tables */
    DATADIR_DISOWNED,
    DATADIR_CLEAN, /* `saved` is the position */
    DATADIR_NEEDS_RECOVERY,
};

enum datadir_verdict datadir_judge(const struct datadir_facts *facts);

#endif
