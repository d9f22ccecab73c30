/* part_writer.h - stores the blocks of a copy's streams that its earlier layers lack (layers.h).
 *
 * They are gathered in parts. Up to `threads` jobs each compress, encrypt and store one, and then its sums. */
#ifndef MHA_BACKUP_REPOSITORY_PART_WRITER_H
#define MHA_BACKUP_REPOSITORY_PART_WRITER_H

#include "backup/repository/internal.h"

/* A stream's name lasts until it is ended. These serve stream_writer_*, between repository_begin_blocks and
 * repository_finish_blocks. */
void part_writer_begin_stream(struct part_writer *writer, const char *stream);
enum error_code part_writer_add(struct part_writer *writer, const void *data, size_t size, struct error *err);
enum error_code part_writer_end_stream(struct part_writer *writer, struct error *err);

#endif
