#include "backup/repository/gaps.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/base/printable.h"
#include "backup/base/version.h"
#include "backup/repository/trust.h"
#include "common/base/clock.h"

#define FOLDER "gap"

/* The time keeps apart two attempts to store a piece, as a locked bucket lets no file be replaced. */
struct gap_name {
    uint64_t piece, written_us;
};

static struct path name_of_gap(struct gap_name name)
{
    return path_format("%09" PRIu64 ".%" PRIu64 ".json", name.piece, name.written_us);
}

static struct path path_of_gap(struct line_name line, struct gap_name name)
{
    return path_join(path_in_line(line, FOLDER).text, name_of_gap(name).text);
}

/* A draft's name is accepted too. */
static bool parse_name(const char *text, struct gap_name *out)
{
    return sscanf(text, "%19" SCNu64 ".%19" SCNu64, &out->piece, &out->written_us) == 2 &&
           strncmp(text, name_of_gap(*out).text, strlen(name_of_gap(*out).text)) == 0;
}

enum error_code gaps_put(struct repository *repository, struct line_name line, uint64_t piece,
                         const struct gap *gap, struct error *err)
{
    return trust_put_record(repository, path_of_gap(line, (struct gap_name){piece, clock_wall_us()}).text,
                            codec_format_gap(gap), err);
}

struct names {
    uint64_t first, last;
    struct text bytes; /* an array of struct gap_name */
};

static void see_gap(void *context, const char *file, uint64_t bytes)
{
    struct names *names = context;
    struct gap_name name;

    (void)bytes;
    if (parse_name(file, &name) && strcmp(file, name_of_gap(name).text) == 0 &&
        (names->first == GAPS_LAST || (names->first <= name.piece && name.piece <= names->last)))
        text_add_bytes(&names->bytes, (const char *)&name, sizeof name);
}

static int by_piece(const void *left, const void *right)
{
    const struct gap_name *a = left, *b = right;

    return COMPARE(a->piece, b->piece) ?: COMPARE(a->written_us, b->written_us);
}

static enum error_code read_gap(struct repository *repository, struct path path, struct gaps *out,
                                struct error *err)
{
    struct gap *gap = &out->list[out->count];
    char *text;
    enum error_code code = trust_get_record(repository, path.text, &text, NULL, err);

    if (code == ERR_OK)
        code = repository_blame(repository, path.text, codec_parse_gap(text, gap, err), err);
    free(text);
    if (code != ERR_OK)
        return code == ERR_CORRUPT ? ERR_OK : code;
    printable_make(gap->first);
    printable_make(gap->cause);
    out->count++;
    return ERR_OK;
}

enum error_code gaps_read(struct repository *repository, struct line_name line, uint64_t first, uint64_t last,
                          struct gaps *out, struct error *err)
{
    struct names names = {.first = first, .last = last};
    enum error_code code =
        storage_list(&repository->storage, path_in_line(line, FOLDER).text, 1, see_gap, &names, err);
    struct gap_name *list = (void *)names.bytes.data;
    size_t count = names.bytes.size / sizeof *list, wanted = first == GAPS_LAST ? 1 : count;

    *out = (struct gaps){.list = calloc(wanted + 1, sizeof *out->list)};
    if (code == ERR_OK && (names.bytes.failed || !out->list))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    if (count)
        qsort(list, count, sizeof *list, by_piece);
    for (size_t i = 0; code == ERR_OK && i < count && out->count < wanted; i++)
        code =
            read_gap(repository, path_of_gap(line, list[first == GAPS_LAST ? count - 1 - i : i]), out, err);
    text_free(&names.bytes);
    return code;
}

struct choice {
    gap_pick *picks;
    void *context;
};

static bool pick_gap(void *context, const char *file, uint64_t bytes)
{
    const struct choice *choice = context;
    struct gap_name name;

    (void)bytes;
    return parse_name(file, &name) && choice->picks(choice->context, name.piece);
}

enum error_code gaps_remove(struct repository *repository, struct line_name line, gap_pick *picks,
                            void *context, struct error *err)
{
    return trust_remove(repository, path_in_line(line, FOLDER).text, pick_gap,
                        &(struct choice){picks, context}, err);
}

enum error_code gaps_check_end(struct repository *repository, struct line_name line,
                               const struct manifest *copy, struct error *err)
{
    struct gaps gaps;
    enum error_code code = gaps_read(repository, line, GAPS_LAST, GAPS_LAST, &gaps, err);

    if (code == ERR_OK && gaps_first_for(&gaps, copy, NULL))
        code = gap_refuse(gaps.list, err);
    free(gaps.list);
    return code;
}

/* A MariaDB copy's state is exact only in the last number of each domain. */
static bool has_transaction(const struct position *position, const char *id)
{
    struct position gtid;

    return position_parse(id, &gtid) && position_has_passed(position, &gtid);
}

/* A later copy of the old series shows that the upgrade was taken back. */
static bool needs_later_series(const struct gap *gap, const struct manifest *copy)
{
    return version_series(copy->server_version) < version_series(gap->version) &&
           copy->began_us <= gap->time_us;
}

const struct gap *gaps_first_for(const struct gaps *gaps, const struct manifest *copy, const char *skip)
{
    for (const struct gap *gap = gaps->list; gap < gaps->list + gaps->count; gap++)
        if (needs_later_series(gap, copy) ||
            (gap->last[0] && !has_transaction(&copy->from, gap->last) && !ids_have(skip, gap->first)))
            return gap;
    return NULL;
}

enum error_code gap_refuse(const struct gap *gap, struct error *err)
{
    return error_set(err, ERR_REFUSED, "the log has a gap from %s: %s",
                     moment_format(gap->time_us - gap->time_us % SECOND_US).text, gap->cause);
}
