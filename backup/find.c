#include "backup/find.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <sys/param.h>

#include "backup/base/task.h"
#include "backup/repository/chain.h"
#include "backup/repository/inventory.h"
#include "backup/repository/table_names.h"
#include "backup/restore/table_name.h"
#include "backup/suspects.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/moment.h"

struct search {
    const struct command *command;
    struct repository *repository;
    char table[512];
    unsigned line, current_line;
    uint64_t from_us, until_us; /* what the pieces that were searched span */
    uint64_t missing;           /* pieces within that: pruned, lost or damaged */
    struct error damage;        /* the first */
    struct log_names *names;    /* of the line, where its log has none */
    struct suspects suspects;
};

static enum error_code read_question(struct search *search, struct error *err)
{
    const struct command_options *options = &search->command->options;
    uint64_t now_us = clock_wall_us(), span_us, since_us;

    if (!options->since)
        return error_set(err, ERR_INVALID, "say how far back to search: --since 2h, or a time with its zone");
    if (moment_parse_span(options->since, &span_us))
        since_us = now_us - MIN(span_us, now_us);
    else if (moment_parse(options->since, &since_us, err) != ERR_OK)
        return error_prefix(err, "--since takes a span such as 30m, 2h or 7d, or a time");
    if (since_us > now_us)
        return error_set(err, ERR_INVALID, "--since %s is in the future; check its time zone",
                         options->since);
    search->suspects.since_us = since_us - since_us % SECOND_US; /* MariaDB's stamps are whole seconds */
    table_name_unquote(options->table ?: "", search->table, sizeof search->table);
    /* The names that are read from PostgreSQL's catalogues have no quotes in them. */
    for (char *at = search->table; !search->command->kind->log->logical && (at = strpbrk(at, "`\""));)
        memmove(at, at + 1, strlen(at));
    search->suspects.table = options->table ? search->table : NULL;
    return ERR_OK;
}

static bool visit_entry(void *context, const struct log_entry *entry)
{
    struct search *search = context;

    if (entry->time_us && entry->time_us >= search->suspects.since_us) /* a line's first piece reaches back */
        search->from_us = MIN(search->from_us, entry->time_us - entry->time_us % SECOND_US);
    suspects_consider(&search->suspects, search->line, entry);
    return true;
}

static enum error_code scan_piece(struct search *search, const struct piece_head *head, int plain,
                                  struct error *err)
{
    const struct log_kind *log = search->command->kind->log;

    return search->names ? log->names->scan(search->names, head, plain, visit_entry, search, err)
                         : log->scan(head, plain, true, visit_entry, search, err);
}

/* Searches consecutive pieces from *next on. A damaged one must not hide those after it. Those before `first` are
 * read only for names. */
static enum error_code search_run(struct search *search, const struct line *line, size_t first, size_t *next,
                                  struct error *err)
{
    struct piece_reader *reader;
    struct piece_head head;
    size_t end = *next + 1;
    enum error_code code = ERR_OK;

    while (end < line->piece_count && !chain_follows_gap(line->pieces, end))
        end++;
    reader = piece_reader_new(search->repository, line, *next, end - *next);
    if (!reader)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    while (code == ERR_OK && *next < end) {
        int plain = -1;

        code = piece_reader_next(reader, &head, &plain, err);
        if (code == ERR_OK)
            code = scan_piece(search, &head, plain, err);
        io_close(&plain);
        task_advance(line->pieces[(*next)++].stored_bytes);
    }
    piece_reader_free(reader);
    if (code != ERR_CORRUPT)
        return code;
    if (*next <= first)
        return ERR_OK;
    if (!search->damage.code)
        search->damage = *err;
    search->missing++;
    return ERR_OK;
}

/* A piece can hold transactions from after its own time, and the pieces of a backlog all have the same. */
static size_t first_piece(const struct line *line, uint64_t since_us)
{
    size_t first = 0;

    for (size_t i = 0; i < line->piece_count && line->pieces[i].time_us < since_us; i++)
        if (line->pieces[i].time_us != line->pieces[first].time_us)
            first = i;
    return first;
}

/* Moves *next back to the piece in which that copy begins. */
static enum error_code reach_back(struct search *search, const struct line *line, const char *copy,
                                  size_t *next, struct error *err)
{
    struct manifest manifest;
    struct found_piece found = {0};
    enum error_code code = repository_read_manifest(search->repository, line->name, copy, &manifest, err);

    if (code == ERR_OK)
        code = inventory_first_piece(search->repository, line, &manifest, *next, &found, err);
    if (code == ERR_OK && found.exists)
        *next = found.index;
    return code == ERR_CORRUPT ? ERR_OK : code;
}

/* From the last copy before the search, and the log since then. Later copies fill in what that misses. */
static enum error_code load_names(struct search *search, const struct line *line, size_t *next,
                                  struct error *err)
{
    const struct names_kind *kind = search->command->kind->log->names;
    const struct copy_entry *before = NULL;

    kind->close(search->names);
    if (!(search->names = kind->open()))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    for (size_t i = 0; i < line->copy_count; i++)
        if (line->copies[i].whole && (!before || line->copies[i].began_us <= search->suspects.since_us))
            before = &line->copies[i];
    for (const struct copy_entry *copy = before; copy && copy < line->copies + line->copy_count; copy++) {
        struct text saved = {0};
        enum error_code code =
            copy->whole ? table_names_get(search->repository, line->name, copy->name, &saved, err) : ERR_OK;

        if (code == ERR_OK)
            kind->load(search->names, saved.data, saved.size);
        text_free(&saved);
        TRY(code == ERR_CORRUPT ? ERR_OK : code);
    }
    return before ? reach_back(search, line, before->name, next, err) : ERR_OK;
}

static enum error_code search_line(struct search *search, const struct line *line, struct error *err)
{
    size_t start = first_piece(line, search->suspects.since_us), next = start;
    const struct piece_name *first = &line->pieces[start], *last = &line->pieces[line->piece_count - 1];
    bool reaches = last->time_us >= search->suspects.since_us;
    uint64_t bytes = 0;

    search->line = line->name.number;
    search->from_us = MIN(search->from_us, MAX(first->time_us, search->suspects.since_us));
    search->until_us = MAX(search->until_us, last->time_us);
    search->missing += last->number - first->number - (uint64_t)(last - first);
    /* A line that ended long before is not worth a day of its log. */
    if (search->command->kind->log->names)
        TRY(load_names(search, reaches ? line : &(struct line){0}, &next, err));
    for (size_t i = next; i < line->piece_count; i++)
        bytes += line->pieces[i].stored_bytes;
    if (reaches)
        task_phase("searching the log", bytes);
    while (next < line->piece_count)
        TRY(search_run(search, line, start, &next, err));
    return ERR_OK;
}

static bool is_chosen(const char *typed, unsigned number)
{
    char *rest;

    return !typed || (strtoul(typed, &rest, 10) == number && !rest[0]);
}

static enum error_code search_lines(struct search *search, struct error *err)
{
    const char *typed = search->command->options.line;
    struct line_name *names = NULL;
    size_t count = 0;
    enum error_code code = repository_check_present(search->repository, err);

    if (code == ERR_OK)
        code = repository_list_lines(search->repository, &names, &count, err);
    for (size_t i = 0; code == ERR_OK && i < count; i++) {
        struct line line = {0};

        search->current_line = names[i].number;
        if (is_chosen(typed, names[i].number))
            code = repository_read_line(search->repository, names[i], false, &line, err);
        if (code == ERR_OK && line.piece_count)
            code = search_line(search, &line, err);
        line_free(&line);
    }
    free(names);
    if (code != ERR_OK || search->line)
        return code;
    if (count && typed)
        return error_set(err, ERR_REFUSED, "there is no line %s; `mhactl backup list` shows the numbers",
                         typed);
    return error_set(err, ERR_REFUSED,
                     "the repository has no backups; `mhactl status` shows whether any are being made");
}

static uint64_t count_alike(const struct suspect *suspect)
{
    return suspect->group ? suspect->group->found : 1;
}

static enum error_code print_json(const struct search *search, struct error *err)
{
    const struct suspects *suspects = &search->suspects;
    json_t *list = json_array(), *all;
    int failed = 0;

    for (const struct suspect *each = suspects->list; each < suspects->list + suspects->count; each++)
        failed |= json_array_append_new(
            list, json_pack("{s:s+, s:i, s:I, s:I, s:b, s:s, s:s?, s:I, s:I}", "target", "before:", each->id,
                            "line", (int)each->line, "time_us", (json_int_t)each->time_us, "bytes",
                            (json_int_t)each->bytes, "destroys", each->destroys, "summary", each->summary,
                            "table", each->table[0] ? each->table : NULL, "rows", (json_int_t)each->rows,
                            "alike", (json_int_t)count_alike(each)));
    all = json_pack("{s:I, s:I, s:I, s:I, s:b, s:o}", "from_us", (json_int_t)search->from_us, "until_us",
                    (json_int_t)search->until_us, "missing_pieces", (json_int_t)search->missing, "omitted",
                    (json_int_t)(suspects->drops + suspects->changes - suspects->count), "names_missing",
                    suspects->unnamed, "transactions", list);
    failed = failed || json_dumpf(all, stdout, JSON_INDENT(2)) != 0 || putchar('\n') == EOF;
    json_decref(all);
    return failed ? error_set(err, ERR_IO, "cannot write the result") : ERR_OK;
}

static int format_target(const struct search *search, const struct suspect *suspect, char *out, size_t size)
{
    if (suspect->line == search->current_line)
        return snprintf(out, size, "before:%s", suspect->id);
    return snprintf(out, size, "before:%s --line %u", suspect->id, suspect->line);
}

static void print_rows(const struct search *search)
{
    const struct suspect *list = search->suspects.list, *end = list + search->suspects.count;
    char target[128];
    int width = 0;

    for (const struct suspect *each = list; each < end; each++)
        width = MAX(width, format_target(search, each, target, sizeof target));
    printf("%-20s  %-*s  %9s  %6s  WHAT\n", "TIME", width, "TARGET", "SIZE", "ALIKE");
    for (const struct suspect *each = list; each < end; each++) {
        bool large = each->bytes >= 1000000;

        format_target(search, each, target, sizeof target);
        printf("%s  %-*s  %6.1f %s  %6s  %s\n", moment_format(each->time_us - each->time_us % SECOND_US).text,
               width, target, (double)each->bytes / (large ? 1e6 : 1e3), large ? "MB" : "kB",
               count_alike(each) > 1 ? SPRINTF("%" PRIu64, count_alike(each)) : "-", each->summary);
    }
    printf("\nTo go back: mhactl restore --to TARGET, with --table DATABASE.TABLE, --into DIRECTORY or "
           "--over\n");
}

static void print_table(const struct search *search)
{
    const struct suspects *suspects = &search->suspects;
    uint64_t shown = suspects->count - MIN(suspects->drops, SUSPECT_DROPS_MAX);

    if (suspects->count)
        print_rows(search);
    else if (suspects->table)
        printf("Nothing was found for %s.\n", suspects->table);
    else
        printf("No drops, truncates or changes of %d rows or more were found. To see smaller ones, add "
               "--table.\n",
               SUSPECT_MANY_ROWS);
    if (suspects->table && search->command->kind->log->logical)
        printf(
            "Rows that a foreign key changes, as by ON DELETE CASCADE, may not be in the log. Search for the "
            "parent table too.\n");
    else if (suspects->table)
        printf("Rows are listed under their partition, and those of an unlogged table are not in the log.\n");
    if (suspects->unnamed)
        printf("No copy has the names of some tables, so --table misses their deletes and updates.%s\n",
               suspects->table ? " Leave it out to see them." : "");
    if (suspects->drops > SUSPECT_DROPS_MAX)
        printf("Only the first %d of %" PRIu64 " drops are shown; use a later --since.\n", SUSPECT_DROPS_MAX,
               suspects->drops);
    if (suspects->changes > shown)
        printf("Only %" PRIu64 " of %" PRIu64
               " changes are shown: the rarest, and the largest of those that are "
               "alike. To see others, %suse a later --since.\n",
               shown, suspects->changes, suspects->table ? "" : "add --table or ");
    if (search->missing)
        printf("Pieces of the log that are pruned, missing or damaged, and were not searched: %" PRIu64 ".\n",
               search->missing);
    printf("Searched from %s to the end of the archive, at %s.\n", moment_format(search->from_us).text,
           moment_format(search->until_us).text);
}

enum error_code backup_find(struct command *command, struct error *err)
{
    struct search *search = calloc(1, sizeof *search);
    enum error_code code;

    if (!search)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    search->command = command;
    search->from_us = UINT64_MAX;
    code = read_question(search, err);
    if (code == ERR_OK)
        code = repository_open(&command->settings, &search->repository, err);
    if (code == ERR_OK)
        code = search_lines(search, err);
    suspects_finish(&search->suspects);
    if (code == ERR_OK && command->options.json)
        code = print_json(search, err);
    else if (code == ERR_OK)
        print_table(search);
    if (code == ERR_OK && search->damage.code)
        code = error_set(err, ERR_CORRUPT, "the search is incomplete: %s", search->damage.text);
    if (search->names)
        command->kind->log->names->close(search->names);
    repository_close(search->repository);
    free(search);
    return code;
}
