/* What a restore takes away. */
#include <inttypes.h>
#include <stdio.h>

#include "backup/base/task.h"
#include "backup/restore/over.h"
#include "common/base/io.h"
#include "common/base/moment.h"

struct loss {
    const struct position *kept; /* NULL: nothing of this line */
    uint64_t count, first_us, last_us;
};

static bool count_entry(void *context, const struct log_entry *entry)
{
    struct loss *loss = context;

    if (loss->kept && position_contains(loss->kept, entry->after))
        return true;
    if (loss->count++ == 0 || entry->time_us < loss->first_us)
        loss->first_us = entry->time_us;
    if (entry->time_us > loss->last_us)
        loss->last_us = entry->time_us;
    return true;
}

static enum error_code count_loss(const struct over *over, const struct line *line, size_t first,
                                  struct loss *loss, struct error *err)
{
    struct piece_reader *reader = piece_reader_new(over->repository, line, first, line->piece_count - first);
    enum error_code code = reader ? ERR_OK : error_set(err, ERR_NO_MEMORY, "no memory");
    struct piece_head head;
    uint64_t bytes = 0;
    int plain = -1;

    for (size_t i = first; i < line->piece_count; i++)
        bytes += line->pieces[i].stored_bytes;
    task_phase("reading the log after the target", bytes);
    while (code == ERR_OK && (code = piece_reader_next(reader, &head, &plain, err)) == ERR_OK && plain >= 0) {
        code = over->command->kind->log->scan(&head, plain, false, count_entry, loss, err);
        io_close(&plain);
        task_advance(line->pieces[first++].stored_bytes);
    }
    piece_reader_free(reader);
    return code;
}

enum error_code over_print_loss(const struct over *over, struct error *err)
{
    const struct restore_plan *plan = &over->plan;
    size_t last_used = plan->first_piece + (plan->piece_count ? plan->piece_count - 1 : 0);
    struct line current = {0};
    enum error_code code = repository_read_newest(over->repository, false, &current, err);
    struct loss loss = {.kept = current.name.number == plan->line.name.number ? &plan->until : NULL};

    if (code == ERR_OK && !current.name.number)
        code = error_set(err, ERR_CORRUPT, "the repository has no line");
    if (code == ERR_OK)
        code = count_loss(over, loss.kept ? &plan->line : &current, loss.kept ? last_used : 0, &loss, err);
    if (task_check(err) != ERR_OK) {
        line_free(&current);
        return ERR_BUSY;
    }
    printf("\nThis replaces the data of cluster %s on all hosts. It removes everything after the target:\n",
           over->status->cluster);
    if (loss.count)
        printf("  - %" PRIu64 " archived transaction%s of line %u, from %s to %s\n", loss.count,
               loss.count == 1 ? "" : "s", current.name.number, moment_format(loss.first_us).text,
               moment_format(loss.last_us).text);
    /* A damaged end of the log is a reason to restore, so it must not prevent that. */
    if (code != ERR_OK)
        printf("  - a part of the log that cannot be read: %s\n", err->text);
    else if (!loss.kept)
        printf("  - anything else that line %u did not have at the target\n", plan->line.name.number);
    if (!over->without_primary)
        printf("  - all that is written until the restored data takes over, which is archived first\n");
    else if (current.piece_count)
        printf("  - all that was written after %s, for good: there is no primary to archive it\n",
               moment_format(current.pieces[current.piece_count - 1].time_us).text);
    else
        printf("  - all that is not archived, for good: there is no primary to archive it\n");
    line_free(&current);
    return ERR_OK;
}
