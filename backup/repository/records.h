/* records.h - what describes a piece of the log and a copy. Times are microseconds since 1970. */
#ifndef MHA_BACKUP_REPOSITORY_RECORDS_H
#define MHA_BACKUP_REPOSITORY_RECORDS_H

#include "backup/base/ids.h"
#include "db/position/position.h"
#include "db/settings.h"

#define PIECE_BYTES (64u << 20) /* a piece ends at the first boundary after so many */
#define RECORD_DETAIL_BYTES 32768
#define COPY_STREAMS_MAX 128
#define COPY_NAME_BYTES 96
#define COPY_LAYERS_MAX 256
#define COPY_RESUMABLE_US (UINT64_C(7) * 24 * 3600 * 1000000) /* an unfinished copy is of use for so long */
#define CLAIMS_MAX 128

/* What a piece's file name says. */
struct piece_name {
    uint64_t number;         /* from 1 in each line */
    uint64_t epoch;          /* of the primary that archived it */
    uint64_t previous_epoch; /* of the piece before; 0: it is the first */
    uint64_t time_us;        /* its head's, in whole seconds */
    uint64_t stored_bytes;   /* from the listing */
};

/* A piece has what `to` holds and `from` does not. The two may be equal: an idle archive still marks the time.
 */
struct piece_head {
    struct position from, to;
    uint64_t time_us;        /* the chain up to here has all that was settled by then */
    uint64_t latest_us;      /* the latest stamp of its transactions; 0: it has none */
    uint64_t mark;           /* tells histories with the same numbers apart */
    uint64_t token, follows; /* random, and that of the piece before; 0: not known */
    uint64_t bytes;          /* unpacked */
    uint64_t transactions;
    char detail[RECORD_DETAIL_BYTES]; /* the kind's own, as words (text.h) */
    bool is_unsigned;                 /* as it was read (trust.h) */
};

struct copy_stream {
    char name[32];  /* letters, digits and hyphens */
    unsigned parts; /* 0 in a copy with layers, whose first stream counts all that it has stored itself */
    uint64_t bytes, stored_bytes;
};

/* The first so many parts in the folder of that copy (layers.h). */
struct copy_layer {
    char copy[COPY_NAME_BYTES];
    unsigned parts;
    uint64_t stored_bytes;
};

struct manifest {
    char name[COPY_NAME_BYTES]; /* "20261226T020000Z-db2" */
    char node[DB_NODE_BYTES];
    char server_version[64];
    uint64_t began_us, ended_us;
    struct position from; /* a restore needs the log from here on */
    struct position to;   /* the earliest target */
    uint64_t mark;
    unsigned keep_days, keep_monthly; /* its host's settings, for `backup init` on new hosts */
    struct copy_stream streams[COPY_STREAMS_MAX];
    unsigned stream_count;
    struct copy_layer layers[COPY_LAYERS_MAX]; /* oldest first, and its own last */
    unsigned layer_count;                      /* 0: each stream is stored as it came */
    char base[COPY_NAME_BYTES];                /* the copy whose layers it builds on; "": it is a full one */
    uint64_t full_bytes;                       /* stored in the layers of the last full one */
    uint64_t files_bytes;                      /* the stored list of its files */
    char detail[RECORD_DETAIL_BYTES];          /* the kind's own, as words; not encrypted */
    char uncovered[4096];                      /* the data that it does not cover, for people (uncovered.h) */
    bool incomplete;  /* some of that is ordinary data, which the server itself would keep */
    bool is_unsigned; /* as it was read (trust.h) */
};

static inline uint64_t manifest_bytes(const struct manifest *manifest)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < manifest->stream_count; i++)
        bytes += manifest->streams[i].bytes;
    return bytes;
}

/* A place where the log is whole, but not every copy can replay it (gaps.h). */
struct gap {
    struct position before; /* the last that can be reached */
    uint64_t time_us;       /* about when that was */
    /* The piece's first and last transaction that cannot be replayed; "": none. */
    char first[ID_BYTES], last[ID_BYTES];
    char version[64]; /* of the server from here on, if it is of a later series; else "" */
    char cause[256];
};

/* A primary's word that it archives here, or that it may not. */
struct claim {
    unsigned owner; /* the number of the owner under which it counts */
    uint64_t epoch;
    uint64_t promoted_us; /* Change.at_us, which tells clones in the same epoch apart; 0: not known */
    uint64_t time_us;     /* when it was last renewed, in whole seconds */
    bool refused;
};

struct claims {
    struct claim items[CLAIMS_MAX]; /* of more, those with the highest epochs */
    unsigned count;
};

enum verdict {
    VERDICT_VERIFIED,
    VERDICT_FAILED, /* without a sign of damage */
    VERDICT_LOG_DAMAGED,
    VERDICT_DAMAGED,
};

#endif
