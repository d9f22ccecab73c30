/* annotate.h - what the archiver records about a piece before it stores it: when its transactions committed
 * (sightings.h), and whether it begins a gap (gaps.h). */
#ifndef MHA_BACKUP_ARCHIVE_ANNOTATE_H
#define MHA_BACKUP_ARCHIVE_ANNOTATE_H

#include "backup/base/sightings.h"
#include "backup/kind.h"

/* Zeroed at first, but for the first two members. It serves one run of the server. */
struct annotator {
    const struct log_kind *log;
    const struct sightings *sightings;
    unsigned gaps; /* recorded so far */
    bool knows_series;
    char last[ID_BYTES]; /* of the last gap: a piece that cannot be stored is fetched again */
};

struct annotated_piece {
    struct line_name line;
    uint64_t number;
    uint64_t previous_us; /* the time of the piece before */
    uint64_t seen_us;     /* by when all of it had committed */
    const char *version;  /* the server's */
    struct piece_head *head;
    int plain;
};

enum error_code annotate(struct annotator *annotator, struct repository *repository,
                         const struct annotated_piece *piece, struct error *err);

#endif
