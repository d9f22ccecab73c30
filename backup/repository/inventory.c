#include "backup/repository/inventory.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/repository/internal.h"

enum error_code inventory_search(struct repository *repository, const struct line *line,
                                 struct piece_range range, piece_test *test, const void *context,
                                 struct found_piece *out, struct error *err)
{
    struct error damage = {0};
    struct piece_head head;

    out->exists = false;
    /* Backwards in growing steps until one passes, then by halves. */
    for (size_t low = range.first, end = range.last + 1, step = 1; low < end; step *= 2) {
        size_t probe = out->exists ? low + (end - low) / 2 : end - MIN(step, end - low), at = probe;
        enum error_code code;

        do {
            code = repository_read_head(repository, line->name, &line->pieces[at], &head, err);
            if (code != ERR_OK && at == range.first)
                damage = *err;
        } while (code == ERR_CORRUPT && ++at < end);
        if (code != ERR_OK && code != ERR_CORRUPT)
            return code;
        if (code == ERR_OK && test(context, &head.from)) {
            *out = (struct found_piece){true, at, head};
            low = at + 1;
        } else {
            end = probe;
        }
    }
    return out->exists || !damage.code ? ERR_OK : error_set(err, damage.code, "%s", damage.text);
}

static bool is_within(const void *position, const struct position *from)
{
    return position_contains(position, from);
}

enum error_code inventory_first_piece(struct repository *repository, const struct line *line,
                                      const struct manifest *manifest, size_t last, struct found_piece *out,
                                      struct error *err)
{
    return inventory_search(repository, line, chain_run(line->pieces, last + 1, last), is_within,
                            &manifest->from, out, err);
}

struct search {
    struct repository *repository;
    const struct line *line;
    const struct manifest *manifest;
};

static enum error_code missing_piece_error(const struct search *search, struct error *err)
{
    return error_set(err, ERR_CORRUPT, "the log of line %u is missing a piece that the copy %s needs",
                     search->line->name.number, search->manifest->name);
}

/* Moves *at towards `limit`, in growing steps, until that piece reaches the copy's end. */
static enum error_code reach_end(const struct search *search, size_t limit, size_t *at, struct error *err)
{
    struct piece_head head;

    for (size_t step = 1;; step *= 2) {
        enum error_code code = repository_read_head(search->repository, search->line->name,
                                                    &search->line->pieces[*at], &head, err);

        if (code != ERR_OK && code != ERR_CORRUPT)
            return code;
        if (code == ERR_OK && position_contains(&head.to, &search->manifest->to))
            return ERR_OK;
        if (*at == limit) {
            if (code == ERR_OK)
                code = missing_piece_error(search, err);
            return code;
        }
        *at += MIN(step, limit - *at);
    }
}

static enum error_code locate_near(const struct search *search, size_t index, struct piece_range *out,
                                   struct error *err)
{
    const struct line *line = search->line;
    struct piece_range run = chain_run(line->pieces, line->piece_count, index);
    const struct piece_name *pieces = line->pieces + run.first;
    size_t count = run.last - run.first + 1;
    struct found_piece first;

    /* The margins let the first whole second after the copy be a target. */
    out->first = run.first + chain_at_time(pieces, count, search->manifest->began_us);
    out->last = run.first + chain_at_time(pieces, count, search->manifest->ended_us + 2 * SECOND_US);
    out->last = MAX(out->first, out->last);
    TRY(inventory_first_piece(search->repository, line, search->manifest, out->first, &first, err));
    if (!first.exists)
        return missing_piece_error(search, err);
    out->first = first.index - (first.index > run.first);
    return reach_end(search, run.last, &out->last, err);
}

/* Times only say where to look first: the replica may have lagged, and its clock may be wrong. */
enum error_code inventory_locate(struct repository *repository, const struct line *line,
                                 const struct manifest *manifest, struct piece_range *out, struct error *err)
{
    const struct search search = {repository, line, manifest};
    enum error_code code;
    struct piece_range run;

    if (line->piece_count == 0)
        return missing_piece_error(&search, err);
    run = chain_run(line->pieces, line->piece_count,
                    chain_at_time(line->pieces, line->piece_count, manifest->ended_us));
    code = locate_near(&search, run.first, out, err);
    if (code == ERR_CORRUPT && run.last + 1 < line->piece_count)
        code = locate_near(&search, run.last + 1, out, err);
    if (code == ERR_CORRUPT && run.first > 0)
        code = locate_near(&search, run.first - 1, out, err);
    return code;
}

static enum error_code check_log(struct repository *repository, struct line_name name,
                                 const struct manifest *manifest, struct error *err)
{
    struct piece_range needs = {0};
    struct line line;
    enum error_code code = repository_read_line(repository, name, false, &line, err);

    if (code == ERR_OK)
        code = inventory_locate(repository, &line, manifest, &needs, err);
    if (code == ERR_OK) {
        size_t last = chain_run(line.pieces, line.piece_count, needs.last).last;

        if (last + 1 < line.piece_count)
            code = error_set(err, ERR_CORRUPT, "piece %" PRIu64 " of line %u is missing",
                             line.pieces[last].number + 1, name.number);
    }
    line_free(&line);
    return code;
}

enum error_code inventory_check_latest(struct repository *repository, struct line_name name, const char *copy,
                                       enum verdict *verdict, struct error *err)
{
    struct manifest manifest;
    enum error_code code = repository_read_manifest(repository, name, copy, &manifest, err);

    if (code == ERR_OK)
        code = repository_check_parts(repository, name, &manifest, err);
    *verdict = code ? VERDICT_DAMAGED : VERDICT_LOG_DAMAGED;
    if (code == ERR_OK)
        code = check_log(repository, name, &manifest, err);
    return code;
}

/* It has all the layers of a copy that it builds on, so it has their damage, unless it was read after that was found. */
static bool builds_on_damage(const struct listed_copy *copy)
{
    const struct line *line = copy->line;

    for (const struct copy_entry *base = line->copies; base < copy->entry; base++)
        for (unsigned i = 0;
             base->damaged && copy->entry->verified_us <= base->failed_us && i < copy->layer_count; i++)
            if (strcmp(copy->layers[i], base->name) == 0)
                return true;
    return false;
}

enum copy_state inventory_shown_state(const struct listed_copy *copy)
{
    return builds_on_damage(copy) ? COPY_DAMAGED : copy->state;
}

static enum error_code examine_copy(struct repository *repository, struct listed_copy *copy,
                                    struct error *err)
{
    struct manifest manifest;
    enum error_code code =
        repository_read_manifest(repository, copy->line->name, copy->entry->name, &manifest, err);

    copy->state = COPY_DAMAGED;
    if (code == ERR_OK) {
        copy->ended_us = manifest.ended_us;
        for (unsigned i = 0; i < manifest.stream_count; i++) {
            copy->bytes += manifest.streams[i].bytes;
            copy->stored_bytes += manifest.streams[i].stored_bytes;
        }
        if (!(copy->layers = calloc(manifest.layer_count + 1, sizeof *copy->layers)))
            return error_set(err, ERR_NO_MEMORY, "out of memory");
        for (; copy->layer_count < manifest.layer_count; copy->layer_count++)
            strcpy(copy->layers[copy->layer_count], manifest.layers[copy->layer_count].copy);
        code = repository_check_parts(repository, copy->line->name, &manifest, err);
    }
    if (code == ERR_OK && !copy->entry->damaged) {
        code = inventory_locate(repository, copy->line, &manifest, &copy->needs, err);
        copy->state = code ? COPY_WITHOUT_LOG : COPY_USABLE;
    }
    return code == ERR_CORRUPT ? ERR_OK : code;
}

enum error_code inventory_read(struct repository *repository, struct inventory *out, struct error *err)
{
    struct line_name *names;
    struct text whole_layers = {0};
    size_t lines, copies = 0;
    enum error_code code = repository_list_lines(repository, &names, &lines, err);

    *out = (struct inventory){0};
    if (code == ERR_OK && !(out->lines = calloc(lines + 1, sizeof *out->lines)))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    for (size_t i = 0; code == ERR_OK && i < lines; i++) {
        code = repository_read_line(repository, names[i], false, &out->lines[out->line_count++], err);
        copies += out->lines[i].copy_count;
    }
    free(names);
    repository->whole_layers = &whole_layers;
    if (code == ERR_OK && !(out->copies = calloc(copies + 1, sizeof *out->copies)))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    for (size_t i = 0; code == ERR_OK && i < lines; i++)
        for (size_t k = 0; code == ERR_OK && k < out->lines[i].copy_count; k++) {
            const struct copy_entry *entry = &out->lines[i].copies[k];
            struct listed_copy *copy = &out->copies[out->copy_count++];

            *copy = (struct listed_copy){.line = &out->lines[i], .entry = entry, .ended_us = entry->began_us};
            code = entry->whole ? examine_copy(repository, copy, err) : ERR_OK;
        }
    repository->whole_layers = NULL;
    text_free(&whole_layers);
    /* A share that went away meanwhile would make everything look missing. */
    if (code == ERR_OK)
        code = repository_check_present(repository, err);
    return code;
}

bool inventory_uses(const struct listed_copy *copy, const struct listed_copy *other)
{
    for (unsigned i = 0; copy->line == other->line && i < copy->layer_count; i++)
        if (strcmp(copy->layers[i], other->entry->name) == 0)
            return true;
    return false;
}

void inventory_free(struct inventory *inventory)
{
    for (size_t i = 0; i < inventory->copy_count; i++)
        free(inventory->copies[i].layers);
    for (size_t i = 0; i < inventory->line_count; i++)
        line_free(&inventory->lines[i]);
    free(inventory->lines);
    free(inventory->copies);
    *inventory = (struct inventory){0};
}
