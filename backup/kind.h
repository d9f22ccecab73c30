/* kind.h - where backups differ by the kind of server. Calls block, and can be cancelled (task.h). */
#ifndef MHA_BACKUP_KIND_H
#define MHA_BACKUP_KIND_H

#include "backup/repository/repository.h"

/* ---- the log ---- */

/* What a transaction does to the existing rows of one table. */
struct log_change {
    const char *table;
    bool deletes; /* else it updates */
    enum rows_count {
        ROWS_EXACT,
        ROWS_AT_LEAST,
        ROWS_ALL, /* the log has only a statement, which has no WHERE */
    } count;
    uint64_t rows;
};

/* A transaction; in WAL, the record that commits or prepares it. Valid during the visit. */
struct log_entry {
    const char *id; /* as in a target: a GTID, or the LSN where the record begins */
    const struct position *before, *after;
    uint64_t time_us;
    uint64_t bytes;
    const char *why_no_replay; /* what keeps it from being replayed, as a literal; NULL: nothing */
    /* Only from a scan that describes. */
    bool destroys;       /* a DROP, a TRUNCATE, removed files that nothing else explains */
    bool notable;        /* it replaces files without destroying rows, as a REINDEX does */
    bool unnamed;        /* it changes a table whose name is not known */
    const char *summary; /* for people */
    /* "database.table\n" for each way to write each one that it is known to touch. Either part may be "*". */
    const char *tables;
    const char *rewritten;            /* those of them whose existing rows or definition it changes */
    const struct log_change *changes; /* the largest first */
    size_t change_count;
    /* Where names are missing, else NULL: whether it may create, alter, truncate or drop `table`, as typed. */
    bool (*may_redefine)(const struct log_entry *entry, const char *table);
};

/* false ends the scan. */
typedef bool log_visit(void *context, const struct log_entry *entry);

/* For a log that has only the numbers of tables. Their names come from copies (repository/table_names.h), and
 * from the pieces since a copy began. */
struct log_names;

struct names_kind {
    struct log_names *(*open)(void);        /* NULL: no memory */
    void (*close)(struct log_names *names); /* NULL is allowed */
    /* Adds those of a copy, where none is known yet. */
    void (*load)(struct log_names *names, const void *saved, size_t size);
    /* As log_kind's, and it describes. It takes the pieces of one line in order. */
    enum error_code (*scan)(struct log_names *names, const struct piece_head *head, int plain,
                            log_visit *visit, void *context, struct error *err);
};

/* Reads the local server's log, and remembers its place between rounds. */
struct log_source;

struct log_kind {
    /* Connects when it needs to, also after an error. NULL: no memory. */
    struct log_source *(*open)(const struct backup_settings *settings);
    /* Only with `release`: any other source lasts as long as its process. */
    void (*close)(struct log_source *source);
    /* Only where the archive has positions of its own: the log's end, which then stands for `settled`. `joined`:
     * a node may have begun a new log since the last call. Such a kind's fetch gets the last piece's detail. */
    enum error_code (*find_end)(struct log_source *source, bool joined, struct position *end,
                                struct error *err);
    /* Where a new line begins, so that it covers a copy that a replica starts now; and the server's mark. */
    enum error_code (*begin)(struct log_source *source, const struct position *settled, struct position *from,
                             uint64_t *mark, struct error *err);
    /* Writes the piece that follows head->from to the empty file `out`, and fills the head except time_us. It
     * never goes beyond `settled`, and may hold nothing. ERR_CORRUPT, and only this, means that the line
     * cannot go on: the log no longer reaches back, it is another history, or head->mark is not the server's. */
    enum error_code (*fetch)(struct log_source *source, const struct position *settled,
                             struct piece_head *head, int out, struct error *err);
    /* Optional. The server may discard its log up to `stored`; NULL: backups are off, so it keeps nothing. */
    enum error_code (*release)(struct log_source *source, const struct position *stored, struct error *err);

    /* Visits the entries of the unpacked piece `plain`, in bounded memory. Needs no server. ERR_CORRUPT. */
    enum error_code (*scan)(const struct piece_head *head, int plain, bool describe, log_visit *visit,
                            void *context, struct error *err);
    const struct names_kind *names; /* NULL: the log has them */
    /* Whether `position` holds the entry `id`. ERR_INVALID, with an example: that is not an id of this kind. */
    enum error_code (*holds)(const struct position *position, const char *id, bool *held, struct error *err);
    /* Only where a stamp is not the time of the commit (base/sightings.h): a number that grows along the log. */
    uint64_t (*rank)(const struct position *position);
    /* It records statements and rows, not pages. So a replay can fail at a transaction, or skip one. */
    bool logical;
};

/* ---- restoring ---- */

/* What a restore reads. Another process, which may read the repository and the key, supplies it. */
struct feed;

/* As repository_get_stream. */
enum error_code feed_stream(struct feed *feed, unsigned stream, int out, struct error *err);
/* As repository_get_files, and part_reader_next for the part with that index. unpack.h uses these. */
enum error_code feed_files(struct feed *feed, int *plain, struct error *err);
enum error_code feed_part(struct feed *feed, size_t index, int *plain, struct error *err);
/* Called at least ten times a second while a piece is awaited. Its error ends the wait, and the feed. */
typedef enum error_code feed_meanwhile(void *context, struct error *err);
/* As piece_reader_next. The first piece may begin before the copy does, and the last end after the target. */
enum error_code feed_piece(struct feed *feed, struct piece_head *head, int *plain, feed_meanwhile *meanwhile,
                           void *context, struct error *err);

struct restore_order {
    const struct backup_settings *settings;
    const struct manifest *manifest;
    struct position until; /* the result holds exactly this */
    const char *skip;      /* except for these transactions (base/ids.h), which the copy lacks */
    uint64_t log_bytes;    /* roughly, between the copy and `until` */
    const char *directory; /* absolute, and this user's; empty, but for what unpack.h goes on with */
    const char *top;       /* the same, or above it if the kind works in a folder of its own */
    /* It is DATADIR/.mha4rdb-new, and will replace the local server's files. PostgreSQL's tablespaces are
     * staged as a rebuild stages them. Otherwise nothing outside `directory` is touched, now or when it runs. */
    bool in_place;
    /* It will follow the cluster that was backed up, so it keeps its mark, timeline and epoch records.
     * Otherwise it becomes a server that was never ours, whose numbers lie above all of `ends`. */
    bool as_replica;
    const struct position *ends; /* of all lines, and of the running cluster */
    size_t end_count;
    bool trial;      /* the result is thrown away (restore/trial.h), so it need not be synced */
    bool only_check; /* an error says why this host cannot make that trial; nothing is unpacked */
};

/* What an interrupted attempt has unpacked stays for the next, unless some of it lies outside the directory. */
static inline bool restore_can_go_on(const struct restore_order *order)
{
    return !order->trial && (!order->in_place || order->manifest->stream_count == 1);
}

/* The running agents must be able to log in to the result, so their accounts get this host's passwords. */
static inline bool restore_sets_passwords(const struct restore_order *order)
{
    return order->in_place && !order->as_replica && order->settings->member;
}

struct backup_kind {
    const char *name;        /* database.kind */
    const char *server_user; /* the default */
    unsigned server_mb;      /* about what a restoring server needs beside its buffers */
    bool races_redo;         /* its copy carries the redo log, and fails if it is too slow for that */
    const struct log_kind *log;
    const struct local_kind *local; /* restore/local.h */

    /* Optional. Whether the local server's settings allow backups. */
    enum error_code (*check_server)(const struct backup_settings *settings, struct error *err);
    /* Stores the local server's streams, and fills the manifest's server_version, from, to, mark and detail,
     * and what it does not cover. */
    enum error_code (*copy)(const struct backup_settings *settings, struct repository *repository,
                            struct line_name line, struct manifest *manifest, struct error *err);
    /* Runs as the server's user, and announces its phases. Leaves a synced data directory that dials nobody,
     * and no process. `advice` gets the commands that start it on a socket alone and connect to it, and
     * anything else that the operator must know. The caller empties the directory after an error.
     * ERR_CORRUPT also if the replay stops; the text then names the last target that works. */
    enum error_code (*restore)(const struct restore_order *order, struct feed *feed, struct text *advice,
                               struct error *err);
};

/* Each is linked only into the program that lists it. */
extern const struct log_kind log_mariadb, log_mysql, log_galera, log_postgresql;
extern const struct backup_kind backup_mariadb, backup_mysql, backup_galera, backup_postgresql;

#endif
