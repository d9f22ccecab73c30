/* The table is printed from the JSON, so the two always agree. */
#include "backup/list.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/repository/gaps.h"
#include "backup/repository/inventory.h"
#include "backup/repository/names.h"
#include "common/base/moment.h"
#include "common/status/backup.h"

static const char *const states[] = {[COPY_UNFINISHED] = "unfinished",
                                     [COPY_DAMAGED] = "damaged",
                                     [COPY_WITHOUT_LOG] = "log missing",
                                     [COPY_USABLE] = "complete"};

static json_t *moment_json(uint64_t time_us)
{
    return time_us ? json_string(moment_format(time_us - time_us % SECOND_US).text) : json_null();
}

static bool is_continued(const struct inventory *inventory, const struct listed_copy *copy)
{
    for (size_t i = 0; copy->state == COPY_UNFINISHED && i < inventory->copy_count; i++)
        if (inventory_uses(&inventory->copies[i], copy))
            return true;
    return false;
}

static json_t *describe_copy(struct repository *repository, const struct inventory *inventory,
                             const struct listed_copy *copy, const struct manifest *manifest)
{
    const struct copy_entry *entry = copy->entry;
    const char *failure = NULL;
    char cause[ERROR_TEXT_BYTES];
    struct outcome outcome = {0};
    struct error error;

    if (entry->verified_us)
        repository_read_outcome(repository, copy->line->name, entry, &outcome, &error);
    if (entry->failed_us)
        failure =
            repository_read_failure(repository, copy->line->name, entry, cause, &error) ? error.text : cause;
    return json_pack("{ss ss so so sI sI so so so? ss? ss? ss? so? sb ss? sb}", "name", entry->name, "state",
                     states[inventory_shown_state(copy)], "began", moment_json(entry->began_us), "ended",
                     moment_json(entry->whole ? copy->ended_us : 0), "bytes", (json_int_t)copy->bytes,
                     "stored_bytes", (json_int_t)copy->stored_bytes, "verified",
                     moment_json(entry->verified_us), "failed", moment_json(entry->failed_us), "failure",
                     json_string(failure), "server_version",
                     manifest->server_version[0] ? manifest->server_version : NULL, "uncovered",
                     manifest->uncovered[0] ? manifest->uncovered : NULL, "outcome",
                     entry->verified_us ? backup_outcome(outcome.restored) : NULL, "why_only_read",
                     json_string(outcome.why_only_read[0] ? outcome.why_only_read : NULL), "unsigned",
                     manifest->is_unsigned, "base", manifest->base[0] ? manifest->base : NULL, "continued",
                     is_continued(inventory, copy));
}

/* What one usable copy can restore, or several that overlap. */
struct range {
    size_t run;              /* the first piece of its part of the chain */
    uint64_t from_us, to_us; /* from the first whole second after the copy; that can lie after `to_us` */
    const struct gap *gap;   /* at which it ends; NULL: where the pieces do */
    bool last_run;
};

static struct range range_of(const struct listed_copy *copy, const struct manifest *manifest,
                             const struct gaps *gaps)
{
    const struct line *line = copy->line;
    struct piece_range run = chain_run(line->pieces, line->piece_count, copy->needs.first);
    struct range range = {run.first, copy->ended_us + SECOND_US, line->pieces[run.last].time_us,
                          gaps_first_for(gaps, manifest, NULL), run.last + 1 == line->piece_count};

    if (range.gap && range.gap->time_us >= range.to_us + SECOND_US && !range.last_run)
        range.gap = NULL;
    if (range.gap)
        range.to_us = MIN(range.to_us, range.gap->time_us);
    return range;
}

/* The log has all that the copy has, but ends before the copy did: no time leads to both. */
static bool has_only_latest(const struct range *range)
{
    return range->last_run && !range->gap && range->from_us / SECOND_US > range->to_us / SECOND_US;
}

/* Reports *last, unless `next` continues it. `next` is NULL after the last copy. */
static void add_range(json_t *ranges, json_t *gaps, struct range *last, const struct range *next)
{
    if (last->from_us && next && next->run == last->run &&
        (!last->gap || next->gap == last->gap || next->from_us <= last->to_us)) {
        last->from_us = MIN(last->from_us, next->from_us);
        if (last->gap && (!next->gap || next->gap > last->gap)) {
            last->to_us = next->to_us;
            last->gap = next->gap;
        }
        return;
    }
    if (last->from_us && (!last->gap || last->from_us <= last->gap->time_us + 2 * SECOND_US))
        json_array_append_new(
            ranges, json_pack("{so so sb}", "from", moment_json(MIN(last->from_us, last->to_us)), "to",
                              moment_json(last->to_us), "only_latest", has_only_latest(last)));
    if (last->gap)
        json_array_append_new(gaps, json_pack("{so so si ss}", "from", moment_json(last->gap->time_us), "to",
                                              moment_json(next ? next->from_us : 0), "pieces", 0, "cause",
                                              last->gap->cause));
    if (next)
        *last = *next;
}

static enum error_code describe_copies(struct repository *repository, const struct inventory *inventory,
                                       const struct line *line, json_t *out, struct error *err)
{
    json_t *ranges = json_object_get(out, "ranges"), *listed_gaps = json_object_get(out, "gaps");
    struct range last = {0};
    struct gaps gaps;
    enum error_code code = gaps_read(repository, line->name, 0, UINT64_MAX, &gaps, err);

    for (size_t i = 0; code == ERR_OK && i < inventory->copy_count; i++) {
        const struct listed_copy *copy = &inventory->copies[i];
        struct manifest manifest = {0};

        if (copy->line != line)
            continue;
        if (copy->state >= COPY_WITHOUT_LOG)
            code = repository_read_manifest(repository, line->name, copy->entry->name, &manifest, err);
        json_array_append_new(json_object_get(out, "copies"),
                              describe_copy(repository, inventory, copy, &manifest));
        if (inventory_shown_state(copy) == COPY_USABLE) {
            struct range range = range_of(copy, &manifest, &gaps);

            add_range(ranges, listed_gaps, &last, &range);
        }
    }
    add_range(ranges, listed_gaps, &last, NULL);
    free(gaps.list);
    return code;
}

/* Without its copies and ranges. */
static json_t *describe_line(const struct inventory *inventory, const struct line *line)
{
    json_t *gaps = json_array();
    uint64_t bytes = 0;

    for (size_t i = 0; i < line->piece_count; i++) {
        const struct piece_name *piece = &line->pieces[i];
        uint64_t missing = i ? piece->number - piece[-1].number - 1 : 0;

        bytes += piece->stored_bytes;
        if (missing)
            json_array_append_new(gaps, json_pack("{so so sI sn}", "from", moment_json(piece[-1].time_us),
                                                  "to", moment_json(piece->time_us), "pieces",
                                                  (json_int_t)missing, "cause"));
    }
    return json_pack("{sI sb sI sI s[] so s[]}", "number", (json_int_t)line->name.number, "current",
                     line == &inventory->lines[inventory->line_count - 1], "pieces",
                     (json_int_t)line->piece_count, "stored_bytes", (json_int_t)bytes, "ranges", "gaps", gaps,
                     "copies");
}

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key)) ?: "";
}

static long long number_of(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static void print_copy(const json_t *copy)
{
    printf("  copy        %s  %s", text_of(copy, "name"), text_of(copy, "state"));
    if (number_of(copy, "bytes"))
        printf(", %.0f MB (%.1f MB stored)", number_of(copy, "bytes") / 1e6,
               number_of(copy, "stored_bytes") / 1e6);
    if (*text_of(copy, "base"))
        printf(", changes since %s", text_of(copy, "base"));
    if (json_is_true(json_object_get(copy, "continued")))
        printf(", continued by a later copy");
    if (json_is_true(json_object_get(copy, "unsigned")))
        printf(", unsigned");
    if (*text_of(copy, "failed"))
        printf("\n              verification failed %s: %s", text_of(copy, "failed"),
               text_of(copy, "failure"));
    else if (strcmp(text_of(copy, "outcome"), backup_outcome(true)) == 0)
        printf(", restored %s", text_of(copy, "verified"));
    else if (*text_of(copy, "verified"))
        printf(", only read %s%s%s", text_of(copy, "verified"), *text_of(copy, "why_only_read") ? ": " : "",
               text_of(copy, "why_only_read"));
    if (*text_of(copy, "uncovered"))
        printf("\n              does not cover %s", text_of(copy, "uncovered"));
    putchar('\n');
}

static void print_line(const json_t *line)
{
    const json_t *item;
    size_t i;

    printf("\nline %lld%s\n", number_of(line, "number"),
           json_is_true(json_object_get(line, "current")) ? " (current)" : "");
    for (i = 0; (item = json_array_get(json_object_get(line, "ranges"), i)); i++)
        if (json_is_true(json_object_get(item, "only_latest")))
            printf("  restorable  only with --to latest --line %lld (the log ends at %s)\n",
                   number_of(line, "number"), text_of(item, "to"));
        else
            printf("  restorable  %s to %s\n", text_of(item, "from"), text_of(item, "to"));
    if (i == 0)
        printf("  restorable  nothing: there is no usable copy\n");
    for (i = 0; (item = json_array_get(json_object_get(line, "gaps"), i)); i++)
        printf("  gap         %s to %s%s%s\n", text_of(item, "from"),
               *text_of(item, "to") ? text_of(item, "to") : "the next copy",
               *text_of(item, "cause") ? ": " : "", text_of(item, "cause"));
    for (i = 0; (item = json_array_get(json_object_get(line, "copies"), i)); i++)
        print_copy(item);
    printf("  log         %lld piece%s (%.1f MB stored)\n", number_of(line, "pieces"),
           number_of(line, "pieces") == 1 ? "" : "s", number_of(line, "stored_bytes") / 1e6);
}

static enum error_code print_inventory(const struct command *command, struct repository *repository,
                                       const struct inventory *inventory, struct error *err)
{
    const struct backup_settings *settings = &command->settings;
    json_t *lines = json_array();
    json_t *all = json_pack("{so? so? so sb}", "cluster", json_string(settings->cluster), "repository",
                            json_string(settings->repository), "lines", lines, "signed_only",
                            repository_is_signed_only(repository));

    if (!all)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    for (const struct line *line = inventory->lines; line < inventory->lines + inventory->line_count; line++)
        if ((line->piece_count || line->copy_count) &&
            json_array_append_new(lines, describe_line(inventory, line)) == 0 &&
            describe_copies(repository, inventory, line, json_array_get(lines, json_array_size(lines) - 1),
                            err)) {
            json_decref(all);
            return err->code;
        }
    if (command->options.json) {
        json_dumpf(all, stdout, JSON_INDENT(2));
        putchar('\n');
    } else {
        printf("%s of %s in %s\n", json_array_size(lines) ? "Backups" : "No backups", settings->cluster,
               settings->repository);
        for (size_t i = 0; i < json_array_size(lines); i++)
            print_line(json_array_get(lines, i));
        if (!repository_is_signed_only(repository))
            printf("\nThe repository still takes unsigned files, which release 0.3.0 writes and anybody can "
                   "forge.\n");
    }
    json_decref(all);
    return ERR_OK;
}

enum error_code backup_list(struct command *command, struct error *err)
{
    struct repository *repository = NULL;
    struct inventory inventory = {0};
    /* On a share, root may have fewer rights than the service. */
    enum error_code code = command->options.from ? ERR_OK : command_become_service(command, err);

    if (code == ERR_OK)
        code = repository_open(&command->settings, &repository, err);
    if (code == ERR_OK)
        code = repository_check_present(repository, err);
    if (code == ERR_OK)
        code = inventory_read(repository, &inventory, err);
    if (code == ERR_OK)
        code = print_inventory(command, repository, &inventory, err);
    inventory_free(&inventory);
    repository_close(repository);
    return code;
}
