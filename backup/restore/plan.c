/* Chooses the line, and finds the nearest target where the one that was asked for cannot be reached. */
#include <stdlib.h>
#include <string.h>

#include "backup/repository/chain.h"
#include "backup/restore/edges.h"
#include "backup/restore/target.h"
#include "common/base/moment.h"
#include "common/base/quote.h"

/* Every suggestion is planned first, so it is known to be within reach. */
struct nearest {
    struct repository *repository;
    const struct log_kind *log;
    uint64_t wanted_us, distance_us;
    const struct restore_plan *refused;
    struct restore_plan trial;
    bool names_line;
    char options[256]; /* "": none so far */
};

static bool suggest_target(struct nearest *nearest, const char *text, uint64_t time_us)
{
    uint64_t distance_us =
        time_us > nearest->wanted_us ? time_us - nearest->wanted_us : nearest->wanted_us - time_us;
    struct target target;
    struct error ignored;

    if (nearest->options[0] && distance_us >= nearest->distance_us)
        return true;
    if (target_parse(nearest->log, text, &target, &ignored) != ERR_OK ||
        target_reach(nearest->repository, nearest->log, &target, &nearest->trial, &ignored) != ERR_OK)
        return false;
    nearest->distance_us = distance_us;
    snprintf(nearest->options, sizeof nearest->options, "--to %s", PASTED(SHELL, text));
    if (nearest->names_line)
        text_append(nearest->options, sizeof nearest->options, " --line %u", nearest->trial.line.name.number);
    return true;
}

static bool suggest_time(struct nearest *nearest, uint64_t time_us)
{
    return suggest_target(nearest, moment_format(time_us).text, time_us);
}

/* What can be restored begins where a copy ends, and ends where the log does. */
static void suggest_edges(struct nearest *nearest)
{
    const struct line *line = &nearest->trial.line;
    struct piece_head head;
    struct error ignored;

    for (size_t i = line->piece_count; i-- > 0;)
        if (i + 1 == line->piece_count)
            suggest_target(nearest, "latest", line->pieces[i].time_us);
        else if (chain_follows_gap(line->pieces, i + 1) &&
                 repository_read_head(nearest->repository, line->name, &line->pieces[i], &head, &ignored) ==
                     ERR_OK)
            suggest_time(nearest, head.time_us);
    for (size_t i = 0; i < line->copy_count; i++)
        if (line->copies[i].whole && !line->copies[i].damaged &&
            repository_read_manifest(nearest->repository, line->name, line->copies[i].name,
                                     &nearest->trial.manifest, &ignored) == ERR_OK)
            suggest_time(nearest, (nearest->trial.manifest.ended_us / SECOND_US + 1) * SECOND_US);
}

/* `err` has the reason so far. */
static enum error_code name_nearest(struct nearest *nearest, const struct line_name *names, size_t count,
                                    const char *text, struct error *err)
{
    struct error reason = *err;

    for (size_t i = count; i-- > 0;) {
        nearest->names_line = i + 1 < count;
        TRY(repository_read_line(nearest->repository, names[i], false, &nearest->trial.line, err));
        if (names[i].number == nearest->refused->line.name.number && nearest->refused->instead[0])
            suggest_target(nearest, nearest->refused->instead, nearest->refused->instead_us);
        if (strcasecmp(text, "latest") == 0 || !suggest_target(nearest, text, nearest->wanted_us))
            suggest_edges(nearest);
        line_free(&nearest->trial.line);
    }
    return error_set(err, ERR_REFUSED, "%s cannot be reached: %.300s; %s%s", text, reason.text,
                     nearest->options[0] ? "the nearest target is "
                                         : "`mhactl backup list` shows what there is",
                     nearest->options);
}

/* The end of a line's last readable piece. */
static enum error_code read_end(struct repository *repository, struct line_name name,
                                struct restore_plan *plan, struct error *err)
{
    struct line line = {0};
    struct piece_head head;
    enum error_code code = repository_read_line(repository, name, true, &line, err);

    for (size_t i = line.piece_count; i-- > 0;) {
        code = repository_read_head(repository, name, &line.pieces[i], &head, err);
        if (code == ERR_OK)
            plan->ends[plan->end_count++] = head.to;
        if (code != ERR_CORRUPT)
            break;
    }
    line_free(&line);
    return code == ERR_CORRUPT ? ERR_OK : code;
}

enum error_code restore_read_ends(struct repository *repository, struct restore_plan *plan, struct error *err)
{
    struct line_name *names = NULL;
    size_t count = 0;
    enum error_code code = repository_list_lines(repository, &names, &count, err);

    if (code == ERR_OK && !(plan->ends = calloc(count + 1, sizeof *plan->ends)))
        code = error_set(err, ERR_NO_MEMORY, "out of memory");
    for (size_t i = 0; code == ERR_OK && i < count; i++)
        code = read_end(repository, names[i], plan, err);
    free(names);
    return code;
}

static enum error_code choose_line(const struct line_name *names, size_t count, const char *typed,
                                   size_t *chosen, struct error *err)
{
    char *rest = NULL;
    unsigned long number = typed ? strtoul(typed, &rest, 10) : 0;

    for (*chosen = count; (*chosen)-- > 0;)
        if (!typed || (!rest[0] && names[*chosen].number == number))
            return ERR_OK;
    if (count == 0)
        return error_set(err, ERR_REFUSED,
                         "the repository has no backups; `mhactl status` shows whether any are being made");
    return error_set(err, ERR_REFUSED, "there is no line %s; `mhactl backup list` shows the numbers", typed);
}

static enum error_code make_plan(struct repository *repository, const struct log_kind *log, const char *text,
                                 const char *line, struct restore_plan *out, struct error *err)
{
    struct line_name *names = NULL;
    size_t count = 0, chosen = 0;
    struct target target;
    enum error_code code;

    TRY(target_parse(log, text, &target, err));
    TRY(repository_check_present(repository, err));
    TRY(repository_list_lines(repository, &names, &count, err));
    code = choose_line(names, count, line, &chosen, err);
    out->line_has_ended = chosen + 1 < count;
    if (code == ERR_OK)
        code = repository_read_line(repository, names[chosen], false, &out->line, err);
    if (code == ERR_OK) {
        code = target_reach(repository, log, &target, out, err);
        if (code == ERR_REFUSED || code == ERR_CORRUPT)
            code = name_nearest(
                &(struct nearest){
                    .repository = repository, .log = log, .wanted_us = out->until_us, .refused = out},
                names, count, text, err);
    }
    free(names);
    if (code == ERR_OK)
        code = restore_read_ends(repository, out, err);
    return code;
}

enum error_code restore_make_plan(struct repository *repository, const struct log_kind *log, const char *text,
                                  const char *line, struct restore_plan *out, struct error *err)
{
    memset(out, 0, sizeof *out);
    return make_plan(repository, log, text, line, out, err);
}

/* With `until` NULL, only whether they are transactions. */
static enum error_code check_skip(const struct log_kind *log, const char *list, const struct position *until,
                                  struct error *err)
{
    static const struct position nothing;
    char id[ID_BYTES];
    bool held;

    if (list && !log->logical)
        return error_set(
            err, ERR_REFUSED,
            "PostgreSQL cannot skip a transaction: its log has changes to pages, on which all later "
            "ones build; restore to before:%.30s instead",
            list);
    while (ids_next(&list, id)) {
        if (log->holds(until ?: &nothing, id, &held, err) != ERR_OK)
            return error_prefix(err, "--skip");
        if (until && !held)
            return error_set(err, ERR_REFUSED, "%s is not before the target, so there is nothing to skip",
                             id);
    }
    return ERR_OK;
}

enum error_code restore_plan_command(const struct command *command, struct repository *repository,
                                     struct restore_plan *out, struct error *err)
{
    const struct command_options *options = &command->options;
    const struct log_kind *log = command->kind->log;

    memset(out, 0, sizeof *out);
    out->skip = options->skip;
    TRY(check_skip(log, out->skip, NULL, err));
    TRY(make_plan(repository, log, options->to ?: "latest", options->line, out, err));
    TRY(check_skip(log, out->skip, &out->until, err));
    edges_find(repository, out);
    return ERR_OK;
}

void restore_free_plan(struct restore_plan *plan)
{
    line_free(&plan->line);
    free(plan->ends);
    plan->ends = NULL;
}

uint64_t restore_copy_bytes(const struct restore_plan *plan)
{
    return manifest_bytes(&plan->manifest);
}

void restore_warn_unsigned(void)
{
    static bool warned;

    if (!warned)
        printf(
            "Warning: this backup is unsigned, wholly or in part, like those of release 0.3.0. Whoever could "
            "write to the repository may have forged it.\n");
    warned = true;
}

void restore_print_plan(const struct restore_plan *plan)
{
    char position[RECORD_DETAIL_BYTES] = "";

    position_format(&plan->until, position, sizeof position);
    printf("copy      %s of line %u, %.0f MB\n", plan->manifest.name, plan->line.name.number,
           restore_copy_bytes(plan) / 1e6);
    printf("log       %zu piece%s, about %.1f MB\n", plan->piece_count, plan->piece_count == 1 ? "" : "s",
           plan->log_bytes / 1e6);
    printf("position  %s (%s)\n", position, moment_format(plan->until_us).text);
    if (plan->skip)
        printf("skipped   %s\n", plan->skip);
    if (plan->kept[0])
        printf("The last transaction kept is %s\n", plan->kept);
    if (plan->removed[0])
        printf("The first one not restored is %s\n", plan->removed);
    if (plan->manifest.uncovered[0])
        printf("The backup does not cover %s\n", plan->manifest.uncovered);
    if (plan->manifest.is_unsigned || plan->log_unsigned)
        restore_warn_unsigned();
}
