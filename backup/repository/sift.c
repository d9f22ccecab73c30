#include "backup/repository/sift.h"

#include <stdlib.h>
#include <string.h>

#include "backup/repository/chain.h"

enum { PIECE_UNREAD, PIECE_OURS, PIECE_FALSE };

struct sifting {
    struct repository *repository;
    struct line *line;
    struct piece_name *all; /* sorted */
    uint8_t *found;         /* for each of those */
    size_t count;
    bool changed;
};

/* False pieces come in rows, so this goes on in the direction `step` until one is ours. */
static enum error_code read_from(struct sifting *sifting, size_t at, int step, struct error *err)
{
    struct piece_head head;

    for (; at < sifting->count && sifting->found[at] == PIECE_UNREAD; at += (size_t)step) {
        enum error_code code =
            repository_read_head(sifting->repository, sifting->line->name, &sifting->all[at], &head, err);

        sifting->found[at] = code == ERR_OK ? PIECE_OURS : PIECE_FALSE;
        if (code != ERR_CORRUPT)
            return code;
        sifting->changed = true;
    }
    return ERR_OK;
}

static enum error_code sift_once(struct sifting *sifting, struct error *err)
{
    struct line *line = sifting->line;
    size_t kept = 0;

    for (size_t i = 0; i < sifting->count; i++)
        if (sifting->found[i] != PIECE_FALSE)
            line->pieces[kept++] = sifting->all[i];
    line->piece_count = chain_select(line->pieces, kept);
    sifting->changed = false;
    for (size_t i = 0, before = 0; i < line->piece_count; i++) {
        size_t at = chain_find(sifting->all, sifting->count, &line->pieces[i]);

        if (i + 1 == line->piece_count || chain_follows_gap(line->pieces, i + 1))
            TRY(read_from(sifting, at, -1, err));
        else if (chain_follows_gap(line->pieces, i) || at != before + 1)
            TRY(read_from(sifting, at, 1, err));
        before = at;
    }
    return ERR_OK;
}

enum error_code sift_chain(struct repository *repository, struct line *line, struct error *err)
{
    size_t count = line->piece_count;
    struct sifting sifting = {repository,           line,  calloc(count + 1, sizeof *sifting.all),
                              calloc(count + 1, 1), count, count > 0};
    enum error_code code =
        sifting.all && sifting.found ? ERR_OK : error_set(err, ERR_NO_MEMORY, "out of memory");

    if (code == ERR_OK && count) {
        memcpy(sifting.all, line->pieces, count * sizeof *sifting.all);
        chain_sort(sifting.all, count);
    }
    while (code == ERR_OK && sifting.changed)
        code = sift_once(&sifting, err);
    free(sifting.all);
    free(sifting.found);
    return code;
}
