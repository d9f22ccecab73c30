/* history.h - a position as the history of a server. Pure.
 *
 * A backup must reach further back than a standby, so these positions name as many timelines as fit, not just
 * those of a struct timeline_history. A restore writes its history files from them. */
#ifndef MHA_BACKUP_POSTGRES_HISTORY_H
#define MHA_BACKUP_POSTGRES_HISTORY_H

#include "common/base/text.h"
#include "db/position/position.h"

struct lsn_text {
    char text[20];
};

struct lsn_text lsn_text(uint64_t lsn);
/* Zeros for a position that is empty or of another kind. */
struct position_timeline history_end(const struct position *position);
/* The position `end`, whose timeline has the history file `text`. false: that is damaged. */
bool history_parse(const char *text, struct position_timeline end, struct position *out);
/* The position at `lsn` on the way to `position`, which is not empty. */
void history_cut(const struct position *position, uint64_t lsn, struct position *out);
/* The timeline whose file has the byte at `lsn`: that of its segment's last byte, since a timeline's first
 * file begins with a copy of its parent's last. The result's `lsn` is where the files of that timeline end. */
struct position_timeline history_file_at(const struct position *position, uint64_t lsn,
                                         uint64_t segment_bytes);
/* The history file of `timeline`; only a comment if the position never was on it. */
void history_write(const struct position *position, uint32_t timeline, struct text *out);

#endif
