/* The data that a restore replaces, and the messages about it. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "backup/base/task.h"
#include "backup/restore/over.h"
#include "common/base/clock.h"
#include "common/base/moment.h"

static bool has_several_writers(const struct over *over)
{
    return over->command->settings.database.several_writers;
}

static bool take_position(struct kept *kept, const char *text)
{
    struct position position;

    return text && position_parse(text, &position) && position.count &&
           position_format(&position, kept->position, sizeof kept->position);
}

void over_describe_data(struct over *over)
{
    const Mha__NodeStatus *self = over->self;
    const struct restore_plan *plan = &over->plan;
    struct kept *kept = over->kept = shelf_add(over->shelf, over->id);
    uint64_t now_us = clock_wall_us();

    kept->pending = true;
    kept->time_us = now_us - now_us % SECOND_US;
    strcpy(kept->server_version, over->source ? over->source->server_version : plan->manifest.server_version);
    strcpy(kept->detail, over->source ? over->source->detail : plan->manifest.detail);
    /* A server that is down cannot say how far it is, but should have what was archived. */
    if (!take_position(kept, self->database ? self->database->executed : NULL) &&
        !take_position(kept, self->backup ? self->backup->position : NULL) && plan->end_count)
        position_format(&plan->ends[plan->end_count - 1], kept->position, sizeof kept->position);
    if (self->backup && !over->without_primary && !has_several_writers(over))
        over->line = self->backup->line;
}

/* Where no primary serves, data that does not start is a reason to restore. */
enum error_code over_keep(struct over *over, struct error *err)
{
    if (kept_link(over->shelf, over->kept, err) != ERR_OK)
        return error_prefix(err, "the present data cannot be kept (--no-undo does without)");
    if (kept_prove(over->shelf, over->kept, err) == ERR_OK)
        return ERR_OK;
    if (err->code == ERR_BUSY || !over->without_primary)
        return error_prefix(
            err, "the kept data is not usable, so nothing is replaced (--no-undo does without it)");
    fprintf(stderr, "The kept data is not usable as it is: %s\n", err->text);
    return ERR_OK;
}

enum error_code over_install(struct over *over, struct kept *source, struct error *err)
{
    if (source)
        TRY(kept_lend(over->shelf, source, err));
    TRY(swap_files(&over->swap, false, err));
    if (source)
        TRY(kept_give(over->shelf, source, err));
    return swap_start(&over->swap, err);
}

void over_print_keeping(const struct over *over)
{
    const char *name = over->self->name;

    if (!over->keeps) {
        printf(
            "%s\n",
            over->command->options.no_undo
                ? "The present data is NOT kept. It can be brought back only if the backups can be replayed, "
                  "which has not been tried."
                : "This host has no whole data that it does not keep already, so nothing more is kept.");
        return;
    }
    printf("The present data of %s is kept in %s until you release it.\n", name, over->shelf->root);
    if (over->without_primary)
        printf("It may lack the last writes, or be unusable. Nothing is kept of the other hosts, even if "
               "they return "
               "later.\n");
    else
        printf("Nothing is replaced unless a server starts on it there. Even so, %s%s.\n",
               over->command->kind->local->unkept,
               has_several_writers(over) ? ", and what other nodes accept from then on is lost" : "");
}

static void print_undo(const struct kept *kept)
{
    printf("To undo the restore, run: mhactl restore --to " KEPT_PREFIX "%" PRIu64 " --over\n", kept->number);
}

/* The next command would see to all of this, but for the line. */
void over_record_success(struct over *over)
{
    struct shelf *shelf = over->shelf;
    struct kept *kept = over->kept;
    struct error ignored;

    task_clean_up();
    if (over->source)
        kept_remove(shelf, over->source, &ignored);
    if (kept && kept->usable)
        kept->line = over->line;
    for (struct kept *pending; (pending = shelf_find_pending(shelf));) {
        pending->pending = false;
        kept_save(shelf, pending, &ignored);
    }
    if (!kept)
        return;
    printf("The old data is kept on %s in %s (%.0f MB), %s.\n", over->self->name, kept_path(shelf, kept).text,
           kept->bytes / 1e6,
           kept->usable ? "and a server has started on it" : "but no server has started on it");
    if (kept->usable)
        print_undo(kept);
    printf("To free its room, run: mhactl backup release %" PRIu64 "\n", kept->number);
}

void over_print_failure(const struct over *over)
{
    const struct kept *old = shelf_find_pending(over->shelf), *away = shelf_find_away(over->shelf);
    const char *name = over->self->name;

    if (over->status->n_nodes > 1 && !over->without_primary)
        fprintf(stderr,
                "If another node has every write, it takes over with the old data; see mhactl status.\n");
    fprintf(stderr, "%s may have no usable data now. %s\n", name,
            away ? "It is not rebuilt until you run this command again."
                 : "Unless it is rebuilt, correct the cause and run this command again.");
    if (old)
        fprintf(stderr,
                "Its old data is kept. To go back to that, run: mhactl restore --to " KEPT_PREFIX "%" PRIu64
                " --over\n",
                old->number);
}
