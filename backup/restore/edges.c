#include "backup/restore/edges.h"

#include "backup/base/printable.h"
#include "backup/repository/inventory.h"
#include "common/base/io.h"
#include "common/base/moment.h"

#define PIECES_MAX 32 /* WAL also moves on without transactions */

static bool visit_entry(void *context, const struct log_entry *entry)
{
    struct restore_plan *plan = context;
    bool kept = position_contains(&plan->until, entry->after);
    char *text = kept ? plan->kept : plan->removed;

    snprintf(text, sizeof plan->kept, "%s (%s): %s", entry->id,
             moment_format(entry->time_us - entry->time_us % SECOND_US).text, entry->summary);
    printable_make(text);
    return kept;
}

static bool scan_piece(struct repository *repository, struct restore_plan *plan, size_t index)
{
    struct piece_reader *reader = piece_reader_new(repository, &plan->line, index, 1);
    struct piece_head head;
    struct error ignored;
    int plain = -1;
    bool read = reader && piece_reader_next(reader, &head, &plain, &ignored) == ERR_OK &&
                plan->log->scan(&head, plain, true, visit_entry, plan, &ignored) == ERR_OK;

    io_close(&plain);
    piece_reader_free(reader);
    return read;
}

static bool begins_earlier(const void *until, const struct position *from)
{
    return !position_contains(from, until);
}

static bool begins_within(const void *until, const struct position *from)
{
    return position_contains(until, from);
}

void edges_find(struct repository *repository, struct restore_plan *plan)
{
    const struct line *line = &plan->line;
    size_t last = plan->first_piece + plan->piece_count - 1;
    struct piece_range run = chain_run(line->pieces, line->piece_count, last);
    struct found_piece found;
    struct error ignored;

    if (inventory_search(repository, line, (struct piece_range){run.first, last}, begins_earlier,
                         &plan->until, &found, &ignored) == ERR_OK &&
        found.exists)
        for (size_t i = 0; !plan->kept[0] && i < PIECES_MAX && run.first + i <= found.index; i++)
            if (!scan_piece(repository, plan, found.index - i))
                break;
    if (!plan->removed[0] &&
        inventory_search(repository, line, (struct piece_range){last, run.last}, begins_within, &plan->until,
                         &found, &ignored) == ERR_OK &&
        found.exists)
        for (size_t i = 0; !plan->removed[0] && i < PIECES_MAX && found.index + i <= run.last; i++)
            if (!scan_piece(repository, plan, found.index + i))
                break;
}
