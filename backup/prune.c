#include "backup/prune.h"

#include <stdio.h>

#include "backup/archive/rival.h"
#include "backup/repository/gaps.h"
#include "backup/repository/keep.h"
#include "backup/signing.h"
#include "common/base/clock.h"

struct pruning {
    struct repository *repository;
    struct retention retention;
    bool check, found;
    struct error refusal; /* an unfinished copy may still be locked, which must not hold up the rest */

    /* of the line at hand */
    const struct line *line;
    size_t pieces;
    uint64_t bytes;
};

static bool pick_piece(void *context, const struct piece_name *piece)
{
    struct pruning *pruning = context;

    if (keep_piece(&pruning->retention, pruning->line, piece))
        return false;
    pruning->pieces++;
    pruning->bytes += piece->stored_bytes;
    return !pruning->check;
}

/* A gap's record is stored before its piece, and goes with it. */
static bool pick_gap(void *context, uint64_t number)
{
    const struct pruning *pruning = context;
    const struct line *line = pruning->line;
    const struct inventory *inventory = pruning->retention.inventory;

    for (size_t i = 0; i < line->piece_count; i++)
        if (line->pieces[i].number >= number)
            return line->pieces[i].number > number ||
                   !keep_piece(&pruning->retention, line, &line->pieces[i]);
    return line != &inventory->lines[inventory->line_count - 1];
}

/* Copies go first, and the newest first, so that an interruption leaves none without its log or its layers. */
static enum error_code prune_line(struct pruning *pruning, const struct line *line, struct error *err)
{
    const struct inventory *inventory = pruning->retention.inventory;
    const char *verb = pruning->check ? "Would remove" : "Removed";

    for (size_t i = inventory->copy_count; i-- > 0;) {
        const struct copy_entry *copy = inventory->copies[i].entry;

        if (inventory->copies[i].line != line || pruning->retention.copies[i] != KEEP_NOT)
            continue;
        if (pruning->check || !repository_remove_copy(pruning->repository, line->name, copy->name, err))
            printf("%s the %scopy %s of line %u.\n", verb, copy->whole ? "" : "unfinished ", copy->name,
                   line->name.number);
        else if (copy->whole || err->code != ERR_IO)
            return err->code;
        else if (!pruning->refusal.code)
            pruning->refusal = *err;
        pruning->found = true;
    }
    pruning->line = line;
    pruning->pieces = pruning->bytes = 0;
    TRY(repository_remove_pieces(pruning->repository, line->name, pick_piece, pruning, err));
    if (!pruning->check)
        TRY(gaps_remove(pruning->repository, line->name, pick_gap, pruning, err));
    if (pruning->pieces)
        printf("%s %zu piece%s of line %u (%.1f MB).\n", verb, pruning->pieces,
               pruning->pieces == 1 ? "" : "s", line->name.number, pruning->bytes / 1e6);
    pruning->found |= pruning->pieces > 0;
    return ERR_OK;
}

static enum error_code check_right(const struct backup_settings *settings, struct repository *repository,
                                   struct error *err)
{
    TRY(repository_check_owner(repository, err));
    if (rival_is_alive(settings, repository_claims(repository), clock_wall_us()))
        return error_set(err, ERR_REFUSED, "%s", rival_warning);
    return ERR_OK;
}

enum error_code backup_prune(struct command *command, struct error *err)
{
    const struct backup_settings *settings = &command->settings;
    struct pruning pruning = {.check = command->options.check};
    struct inventory inventory = {0};
    enum error_code code = command_become_service(command, err);

    if (code == ERR_OK)
        code = repository_open(settings, &pruning.repository, err);
    if (code == ERR_OK)
        code = check_right(settings, pruning.repository, err);
    if (code == ERR_OK && !pruning.check)
        code = signing_conclude(command, pruning.repository, err);
    if (code == ERR_OK) {
        repository_sift_chains(pruning.repository);
        code = inventory_read(pruning.repository, &inventory, err);
    }
    if (code == ERR_OK && !keep_decide(&inventory, clock_wall_us(), settings->keep_days,
                                       settings->keep_monthly, &pruning.retention))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    for (size_t i = 0; code == ERR_OK && i < inventory.line_count; i++) {
        code = check_right(settings, pruning.repository, err);
        if (code == ERR_OK)
            code = prune_line(&pruning, &inventory.lines[i], err);
    }
    if (code == ERR_OK && pruning.refusal.code)
        code = error_set(err, pruning.refusal.code, "%s", pruning.refusal.text);
    if (code == ERR_OK && !pruning.found)
        printf("Nothing to remove.\n");
    keep_free(&pruning.retention);
    inventory_free(&inventory);
    repository_close(pruning.repository);
    return code;
}
