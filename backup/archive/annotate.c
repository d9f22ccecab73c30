#include "backup/archive/annotate.h"

#include <sys/param.h>

#include "backup/base/version.h"
#include "backup/repository/gaps.h"
#include "common/base/log.h"

static bool look_for_gap(void *context, const struct log_entry *entry)
{
    struct gap *gap = context;

    if (!entry->why_no_replay)
        return true;
    if (!gap->cause[0]) {
        gap->before = *entry->before;
        gap->time_us = entry->time_us;
        snprintf(gap->cause, sizeof gap->cause, "%s cannot be replayed, as %s", entry->id,
                 entry->why_no_replay);
    }
    if (!gap->first[0])
        snprintf(gap->first, sizeof gap->first, "%s", entry->id);
    snprintf(gap->last, sizeof gap->last, "%s", entry->id);
    return true;
}

/* *found: the line has one, and its manifest can be read. */
static enum error_code read_newest_copy(struct repository *repository, struct line_name name,
                                        struct manifest *out, bool *found, struct error *err)
{
    struct line line;
    enum error_code code = repository_read_line(repository, name, true, &line, err);

    for (size_t i = line.copy_count; !*found && (code == ERR_OK || code == ERR_CORRUPT) && i-- > 0;)
        if (line.copies[i].whole && !line.copies[i].damaged)
            *found = !(code = repository_read_manifest(repository, name, line.copies[i].name, out, err));
    line_free(&line);
    return code == ERR_CORRUPT ? ERR_OK : code;
}

static enum error_code look_for_upgrade(struct repository *repository, const struct annotated_piece *piece,
                                        struct gap *gap, struct error *err)
{
    struct manifest copy;
    bool found = false;
    enum error_code code = ERR_OK;

    TRY(read_newest_copy(repository, piece->line, &copy, &found, err));
    if (!found || version_series(piece->version) <= version_series(copy.server_version))
        return ERR_OK;
    if ((code = gaps_check_end(repository, piece->line, &copy, err)))
        return code == ERR_REFUSED ? ERR_OK : code; /* it is on record */
    gap->before = piece->head->from;
    gap->time_us = MAX(piece->previous_us, copy.ended_us);
    snprintf(gap->version, sizeof gap->version, "%s", piece->version);
    snprintf(gap->cause, sizeof gap->cause, "the server was upgraded from %.*s to %.*s",
             (int)strcspn(copy.server_version, "-"), copy.server_version, (int)strcspn(piece->version, "-"),
             piece->version);
    return ERR_OK;
}

enum error_code annotate(struct annotator *annotator, struct repository *repository,
                         const struct annotated_piece *piece, struct error *err)
{
    const struct log_kind *log = annotator->log;
    struct piece_head *head = piece->head;
    struct gap gap = {0};

    if (log->rank && head->transactions)
        sightings_write(annotator->sightings, log->rank(&head->from),
                        (struct sighting){piece->seen_us, log->rank(&head->to)}, head->detail,
                        sizeof head->detail);
    if (!log->logical) /* another major version of PostgreSQL begins a new line */
        return ERR_OK;
    if (!annotator->knows_series && piece->number > 1)
        TRY(look_for_upgrade(repository, piece, &gap, err));
    TRY(log->scan(head, piece->plain, false, look_for_gap, &gap, err));
    if (gap.version[0] || (gap.last[0] && strcmp(gap.last, annotator->last) != 0)) {
        TRY(gaps_put(repository, piece->line, piece->number, &gap, err));
        log_warning("line %u has a gap until the next copy: %s", piece->line.number, gap.cause);
        strcpy(annotator->last, gap.last);
        annotator->gaps++;
    }
    annotator->knows_series = true;
    return ERR_OK;
}
