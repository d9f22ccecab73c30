/* parts.h - the functions in PostgreSQL's tables (backup/kind.h) that have files of their own.
 *
 * A piece is the WAL from `from` to `to`, byte for byte, and may span timelines. A line and a copy begin at the
 * start of a segment, because the server reads no segment without its first page. The mark is the system
 * identifier. Every detail has a struct wal_format, and the words below. */
#ifndef MHA_BACKUP_POSTGRES_PARTS_H
#define MHA_BACKUP_POSTGRES_PARTS_H

#include "backup/kind.h"
#include "backup/postgres/wal.h"

#define PG_PIECE_OPEN "open" /* see wal_entries_save */
#define PG_COPY_REDO "redo"  /* the LSN at which replay begins */
#define PG_COPY_PREPARED "max_prepared_transactions"
#define PG_COPY_LIBRARIES "shared_preload_libraries"
/* Each stream is a tar archive. A tablespace's name ends in its OID, and is also the word for its location. */
#define PG_STREAM_BASE "base"
#define PG_STREAM_TABLESPACE "tablespace-"

/* ---- scan.c ---- */

/* Gives `take` the piece's bytes from `from` to `to`, until it fails or *stopped is set. */
enum error_code pg_piece_read(const struct piece_head *head, int plain, uint64_t from, uint64_t to,
                              enum error_code (*take)(void *context, const void *data, size_t size,
                                                      struct error *err),
                              void *context, const bool *stopped, struct error *err);
enum error_code pg_piece_scan(const struct piece_head *head, int plain, bool describe, log_visit *visit,
                              void *context, struct error *err);
extern const struct names_kind names_postgresql;
enum error_code pg_position_holds(const struct position *position, const char *id, bool *held,
                                  struct error *err);

/* ---- copy.c ---- */

enum error_code pg_backup_copy(const struct backup_settings *settings, struct repository *repository,
                               struct line_name line, struct manifest *manifest, struct error *err);

#endif
