/* What a repository holds, from its listings. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/repository/chain.h"
#include "backup/repository/internal.h"

struct array {
    void *items;
    size_t size, count, room;
    bool failed;
    const char *prefix; /* of the listed names */
};

static void add_item(struct array *array, const void *item)
{
    if (array->count == array->room) {
        void *grown = reallocarray(array->items, array->room * 2 + 16, array->size);

        if (!grown) {
            array->failed = true;
            return;
        }
        array->items = grown;
        array->room = array->room * 2 + 16;
    }
    memcpy((char *)array->items + array->count++ * array->size, item, array->size);
}

static void sort_items(struct array *array, int (*compare)(const void *, const void *))
{
    if (array->count > 1)
        qsort(array->items, array->count, array->size, compare);
}

static enum error_code collect_items(struct repository *repository, const char *folder, unsigned depth,
                                     storage_visit *visit, struct array *array, struct error *err)
{
    enum error_code code = storage_list(&repository->storage, folder, depth, visit, array, err);

    return array->failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : code;
}

static void see_piece(void *context, const char *name, uint64_t bytes)
{
    struct array *pieces = context;
    struct piece_name piece;

    if (name_parse_piece(path_join(pieces->prefix, name).text, &piece)) {
        piece.stored_bytes = bytes;
        add_item(pieces, &piece);
    }
}

static void see_folder(void *context, const char *name, uint64_t bytes)
{
    char *end;
    unsigned long number = strtoul(name, &end, 10);

    (void)bytes;
    if (strcmp(end, "/") == 0)
        add_item(context, &number);
}

static int by_number_descending(const void *left, const void *right)
{
    return COMPARE(*(const unsigned long *)right, *(const unsigned long *)left);
}

/* Two folders, because an old primary's late piece may have opened the last one. */
static enum error_code collect_end(struct repository *repository, const char *log, struct array *pieces,
                                   struct error *err)
{
    struct array folders = {.size = sizeof(unsigned long)};
    enum error_code code = collect_items(repository, log, 1, see_folder, &folders, err);

    sort_items(&folders, by_number_descending);
    for (size_t i = 0, filled = 0; code == ERR_OK && i < folders.count && filled < 2; i++) {
        struct path folder = path_format("%04lu", ((unsigned long *)folders.items)[i]);
        size_t before = pieces->count;

        pieces->prefix = folder.text;
        code = collect_items(repository, path_join(log, folder.text).text, 1, see_piece, pieces, err);
        pieces->prefix = "";
        filled += pieces->count > before;
    }
    free(folders.items);
    return code;
}

static enum error_code read_chain(struct repository *repository, struct line *line, bool end_only,
                                  struct error *err)
{
    struct array pieces = {.size = sizeof *line->pieces, .prefix = ""};
    struct path log = path_in_line(line->name, "log");
    enum error_code code = end_only ? collect_end(repository, log.text, &pieces, err)
                                    : collect_items(repository, log.text, 2, see_piece, &pieces, err);

    line->pieces = pieces.items;
    line->piece_count = chain_select(pieces.items, pieces.count);
    return code;
}

struct seen_copy {
    struct copy_entry entry;
    uint64_t last_us[VERDICT_DAMAGED + 1];
};

static void see_copy_file(void *context, const char *name, uint64_t bytes)
{
    struct array *copies = context;
    const char *slash = strchrnul(name, '/');
    struct path folder = path_format("%.*s", (int)(slash - name), name);
    struct seen_copy fresh = {0}, *copy = copies->items;
    enum verdict verdict;
    uint64_t time_us;
    size_t i = 0;

    (void)bytes;
    if (!*slash || path_is_folder(name) || !name_parse_copy(folder.text, &fresh.entry.began_us))
        return;
    snprintf(fresh.entry.name, sizeof fresh.entry.name, "%s", folder.text);
    while (i < copies->count && strcmp(copy[i].entry.name, folder.text) != 0)
        i++;
    copy = i < copies->count ? &copy[i] : &fresh;
    copy->entry.whole |= strcmp(slash + 1, MANIFEST_FILE) == 0;
    if (name_parse_verdict(slash + 1, &verdict, &time_us))
        copy->last_us[verdict] = MAX(copy->last_us[verdict], time_us);
    if (copy == &fresh)
        add_item(copies, &fresh);
}

static int by_name(const void *left, const void *right)
{
    const struct seen_copy *a = left, *b = right;

    return strcmp(a->entry.name, b->entry.name);
}

static enum error_code read_copies(struct repository *repository, struct line *line, struct error *err)
{
    struct array copies = {.size = sizeof(struct seen_copy)};
    enum error_code code =
        collect_items(repository, path_in_line(line->name, "copy").text, 2, see_copy_file, &copies, err);
    const struct seen_copy *seen = copies.items;

    sort_items(&copies, by_name);
    if (code == ERR_OK && !(line->copies = calloc(copies.count + 1, sizeof *line->copies)))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    for (; code == ERR_OK && line->copy_count < copies.count; seen++) {
        struct copy_entry *copy = &line->copies[line->copy_count++];

        *copy = seen->entry;
        copy->verified_us = seen->last_us[VERDICT_VERIFIED];
        copy->damaged = seen->last_us[VERDICT_DAMAGED] > copy->verified_us;
        copy->log_damaged = seen->last_us[VERDICT_LOG_DAMAGED] > copy->verified_us;
        for (enum verdict verdict = VERDICT_FAILED; verdict <= VERDICT_DAMAGED; verdict++)
            if (seen->last_us[verdict] > MAX(copy->verified_us, copy->failed_us))
                copy->failed_us = seen->last_us[verdict];
    }
    free(copies.items);
    return code;
}

enum error_code repository_read_line(struct repository *repository, struct line_name name, bool end_only,
                                     struct line *out, struct error *err)
{
    enum error_code code;

    *out = (struct line){.name = name};
    /* In this order the chain covers every copy that is whole. */
    code = read_copies(repository, out, err);
    if (code == ERR_OK)
        code = read_chain(repository, out, end_only, err);
    if (code != ERR_OK)
        line_free(out);
    return code;
}

void line_free(struct line *line)
{
    free(line->pieces);
    free(line->copies);
    *line = (struct line){.name = line->name};
}

struct seen_line {
    struct line_name name;
    uint64_t last_epoch;
};

static void see_line(void *context, const char *name, uint64_t bytes)
{
    struct seen_line line = {0};

    (void)bytes;
    if (name_parse_line(name, &line.name))
        add_item(context, &line);
}

static int by_age(const void *left, const void *right)
{
    const struct seen_line *a = left, *b = right;

    return COMPARE(a->name.owner, b->name.owner) ?: COMPARE(a->last_epoch, b->last_epoch) ?: COMPARE(a->name.number, b->name.number) ?: COMPARE(a->name.epoch, b->name.epoch);
}

enum error_code repository_list_lines(struct repository *repository, struct line_name **names, size_t *count,
                                      struct error *err)
{
    struct array lines = {.size = sizeof(struct seen_line)};
    enum error_code code = collect_items(repository, "", 1, see_line, &lines, err);
    struct seen_line *seen = lines.items;

    *names = NULL;
    *count = 0;
    for (size_t i = 0; code == ERR_OK && lines.count > 1 && i < lines.count; i++) {
        struct line line = {.name = seen[i].name};

        code = read_chain(repository, &line, true, err);
        seen[i].last_epoch = line.piece_count ? line.pieces[line.piece_count - 1].epoch : line.name.epoch;
        line_free(&line);
    }
    sort_items(&lines, by_age);
    if (code == ERR_OK && !(*names = calloc(lines.count + 1, sizeof **names)))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    for (; code == ERR_OK && *count < lines.count; ++*count)
        (*names)[*count] = seen[*count].name;
    free(lines.items);
    return code;
}

enum error_code repository_read_newest(struct repository *repository, bool end_only, struct line *out,
                                       struct error *err)
{
    struct line_name *names;
    size_t count;
    enum error_code code = repository_list_lines(repository, &names, &count, err);

    *out = (struct line){0};
    if (code == ERR_OK && count)
        code = repository_read_line(repository, names[count - 1], end_only, out, err);
    free(names);
    return code;
}

static void see_number(void *context, const char *name, uint64_t bytes)
{
    struct line_name *next = context, line;

    (void)bytes;
    if (name_parse_line(name, &line))
        next->number = MAX(next->number, line.number + 1);
}

enum error_code repository_next_line(struct repository *repository, uint64_t epoch, struct line_name *out,
                                     struct error *err)
{
    enum error_code code = repository_check_owner(repository, err);

    *out = (struct line_name){.number = 1, .epoch = epoch, .owner = repository->owner_number};
    if (code == ERR_OK)
        code = storage_list(&repository->storage, "", 1, see_number, out, err);
    return code;
}

struct choice {
    piece_pick *picks;
    void *context;
};

static bool pick_piece(void *context, const char *name, uint64_t bytes)
{
    const struct choice *choice = context;
    struct path final = path_format("%s", name);
    struct piece_name piece;

    *strchrnul(final.text, DRAFT_MARK[0]) = '\0';
    if (!name_parse_piece(final.text, &piece))
        return false;
    piece.stored_bytes = bytes;
    return choice->picks(choice->context, &piece);
}

enum error_code repository_remove_pieces(struct repository *repository, struct line_name line,
                                         piece_pick *picks, void *context, struct error *err)
{
    return storage_remove(&repository->storage, path_in_line(line, "log").text, pick_piece,
                          &(struct choice){picks, context}, err);
}
