#include "backup/archive/copier.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "backup/archive/pace.h"
#include "backup/archive/state_dir.h"
#include "backup/archive/survey.h"
#include "backup/archive/turn.h"
#include "backup/kind.h"
#include "backup/repository/inventory.h"
#include "backup/repository/layer_choice.h"
#include "common/base/clock.h"
#include "common/net/control_client.h"

#define PAUSE_US 50000u

struct copier {
    const struct command *command;
    struct repository *repository;
    struct line_name line;
    struct manifest manifest;
    struct piece_head head;
    bool hopeless; /* the chain will never cover the copy */
    bool by_blocks;
    struct pacer pacer;
    struct turn turn;
};

static enum error_code take_lock(const struct backup_settings *settings, struct error *err)
{
    enum error_code code = state_dir_lock(settings, LOCK_OF_COPY, err);

    if (code == ERR_BUSY)
        task_phase("waiting for another copy on this host", 0);
    while (code == ERR_BUSY && task_pause(PAUSE_US, err) == ERR_OK) {
        task_advance(0);
        code = state_dir_lock(settings, LOCK_OF_COPY, err);
    }
    return code;
}

static enum error_code read_log(const struct copier *copier, struct line *line, struct error *err)
{
    TRY(repository_read_line(copier->repository, copier->line, false, line, err));
    if (!line->piece_count)
        return error_set(err, ERR_REFUSED, "line %u has no log; see mhactl status", copier->line.number);
    return ERR_OK;
}

/* Reads the head of the first piece after the chain's last gap. */
static enum error_code read_beginning(struct copier *copier, struct error *err)
{
    struct line line;
    enum error_code code = read_log(copier, &line, err);

    if (code == ERR_OK) {
        size_t first = chain_run(line.pieces, line.piece_count, line.piece_count - 1).first;

        code = repository_read_head(copier->repository, line.name, &line.pieces[first], &copier->head, err);
    }
    line_free(&line);
    return code;
}

/* A copy of a replica that has not reached the beginning of the line could not be restored. */
static enum error_code await_replica(struct copier *copier, struct error *err)
{
    uint64_t until_us = clock_now_us() + SECONDS(copier->command->settings.timeout_s);
    enum error_code code = read_beginning(copier, err);
    Mha__ControlReply *reply = NULL;
    struct status_view view;
    struct position executed;

    if (code == ERR_CORRUPT) /* the copy may not need that piece */
        return ERR_OK;
    while (code == ERR_OK && (code = survey_agent(copier->command, &reply, &view, err)) == ERR_OK &&
           !(position_parse(status_view_self(&view)->database->executed, &executed) &&
             position_contains(&executed, &copier->head.from)))
        code = view.now_us < until_us
                   ? task_pause(PAUSE_US, err)
                   : error_set(err, ERR_BUSY,
                               "this server has not reached the beginning of line %u; see mhactl status",
                               copier->line.number);
    control_client_reply_free(reply);
    return code;
}

/* Names have whole seconds, and a small copy can take less. */
static enum error_code choose_name(struct copier *copier, const struct line *line, struct error *err)
{
    struct manifest *manifest = &copier->manifest;
    uint64_t wall_us = clock_wall_us();

    for (size_t i = 0; i < line->copy_count; i++)
        if (line->copies[i].began_us / SECONDS(1) == wall_us / SECONDS(1))
            TRY(task_pause(SECONDS(1), err));
    snprintf(manifest->node, sizeof manifest->node, "%s", copier->command->settings.database.node);
    manifest->began_us = clock_wall_us();
    manifest->keep_days = copier->command->settings.keep_days;
    manifest->keep_monthly = copier->command->settings.keep_monthly;
    manifest_set_name(manifest);
    return ERR_OK;
}

/* While release 0.3.0 may still prune here, it must be able to read every manifest. */
static enum error_code choose_layers(struct copier *copier, const struct line *line, struct error *err)
{
    const struct command *command = copier->command;
    const struct layer_wishes wishes = {command->options.full, !command->kind->log->logical};
    struct manifest *manifest = &copier->manifest;
    const char *why_full;
    enum error_code code;

    copier->by_blocks = command->settings.full_days && repository_is_signed_only(copier->repository);
    if (!copier->by_blocks)
        return ERR_OK;
    TRY(layers_choose(copier->repository, line, wishes, manifest, &why_full, err));
    if (manifest->layer_count)
        task_phase("reading which blocks are stored already", 0);
    code = repository_begin_blocks(copier->repository, line->name, manifest, err);
    if (code == ERR_CORRUPT) {
        printf("This copy is a full one: %s.\n", err->text);
        manifest->layer_count = 0;
        manifest->base[0] = '\0';
        return repository_begin_blocks(copier->repository, line->name, manifest, err);
    }
    if (why_full)
        printf("This copy is a full one: %s.\n", why_full);
    return code;
}

static enum error_code choose_line(struct copier *copier, struct error *err)
{
    struct line line;
    enum error_code code = survey_newest_line(copier->repository, &line, err);

    copier->line = line.name;
    if (code == ERR_OK && !line.piece_count)
        code = error_set(err, ERR_BUSY, "%s has no log from the primary; all hosts must use the same storage",
                         copier->command->settings.repository);
    else if (code == ERR_OK && !line.copy_count && !copier->command->kind->log->find_end)
        code = await_replica(copier, err);
    if (code == ERR_OK)
        code = choose_name(copier, &line, err);
    if (code == ERR_OK)
        code = choose_layers(copier, &line, err);
    line_free(&line);
    return code;
}

static enum error_code give_up_copy(struct copier *copier, const char *why, struct error *err)
{
    copier->hopeless = true;
    return error_set(err, ERR_REFUSED, "line %u %s; see mhactl status", copier->line.number, why);
}

static enum error_code check_beginning(struct copier *copier, struct error *err)
{
    struct found_piece first = {0};
    struct line line;
    enum error_code code = read_log(copier, &line, err);

    if (code == ERR_OK)
        code = inventory_first_piece(copier->repository, &line, &copier->manifest, line.piece_count - 1,
                                     &first, err);
    if (code == ERR_OK && !first.exists)
        code = give_up_copy(copier, "lacks the log from the beginning of the copy", err);
    line_free(&line);
    return code;
}

static enum error_code check_covered(struct copier *copier, struct error *err)
{
    const struct manifest *manifest = &copier->manifest;
    struct line line;
    enum error_code code = survey_newest_line(copier->repository, &line, err);

    if (code == ERR_OK && (line.name.number != copier->line.number || line.name.epoch != copier->line.epoch ||
                           !line.piece_count))
        code = give_up_copy(copier, "ended during the copy", err);
    else if (code == ERR_OK)
        code = repository_read_head(copier->repository, line.name, &line.pieces[line.piece_count - 1],
                                    &copier->head, err);
    line_free(&line);
    if (code != ERR_OK)
        return code;
    if (copier->head.mark != manifest->mark ||
        position_compare(&copier->head.to, &manifest->to) == POSITION_DIVERGED)
        return give_up_copy(copier, "has a different history from this server", err);
    if (!position_contains(&copier->head.to, &manifest->to))
        return error_set(err, ERR_TIMEOUT,
                         "the archived log has not reached the end of the copy; see mhactl status");
    return check_beginning(copier, err);
}

/* Hours of copying are not thrown away for a short outage of the primary or the repository. */
static enum error_code await_covering_log(struct copier *copier, struct error *err)
{
    const struct backup_settings *settings = &copier->command->settings;
    uint64_t since_us = clock_now_us();

    task_phase(next_awaiting_log, 0);
    state_dir_lock(settings, LOCK_OF_WAIT, NULL);
    for (;;) {
        enum error_code code = check_covered(copier, err);
        uint64_t waited_us = clock_now_us() - since_us;

        if (code == ERR_OK)
            code = repository_put_manifest(copier->repository, copier->line, &copier->manifest, err);
        if (code == ERR_OK || copier->hopeless ||
            waited_us > SECONDS(settings->interval_s) + COPIER_TIMEOUT_FACTOR * SECONDS(settings->timeout_s))
            return code;
        TRY(task_pause(MIN(PAUSE_US + waited_us / 8, SECONDS(5)), err));
        task_advance(0);
    }
}

/* The next copy goes on from its parts, unless the log needs their room. */
static bool is_worth_keeping(const struct copier *copier, const struct error *err)
{
    return copier->command->settings.add_only || (copier->by_blocks && !copier->hopeless && !err->no_room);
}

static void print_result(const struct copier *copier)
{
    const struct manifest *manifest = &copier->manifest;
    uint64_t stored_bytes = 0;

    for (unsigned i = 0; i < manifest->stream_count; i++)
        stored_bytes += manifest->streams[i].stored_bytes;
    printf("copy %s is complete in line %u: %.1f MB, stored as %.1f MB", manifest->name, copier->line.number,
           (double)manifest_bytes(manifest) / 1e6, (double)stored_bytes / 1e6);
    if (manifest->base[0])
        printf(" of changes since %s", manifest->base);
    if (manifest->layer_count > 1 &&
        strcmp(manifest->layers[manifest->layer_count - 2].copy, manifest->base) != 0)
        printf(", going on from the interrupted %s", manifest->layers[manifest->layer_count - 2].copy);
    if (copier->pacer.pace.yielded_us >= SECONDS(1))
        printf("; it gave way to other work for %.0f s", (double)copier->pacer.pace.yielded_us / 1e6);
    putchar('\n');
}

static enum error_code pace_copy(void *context, size_t bytes, struct error *err)
{
    struct copier *copier = context;

    TRY(turn_check(&copier->turn, err));
    return pacer_wait(&copier->pacer, bytes, err);
}

static unsigned choose_rate(void *context, uint64_t total_bytes)
{
    return pacer_rate_mb(&((struct copier *)context)->pacer, total_bytes);
}

static enum error_code make_copy(struct copier *copier, struct error *err)
{
    const struct command *command = copier->command;
    struct manifest *manifest = &copier->manifest;
    enum error_code code =
        command->kind->log->logical ? turn_take(&copier->turn, &command->settings, err) : ERR_OK;

    repository_set_pace(copier->repository, pace_copy, choose_rate, copier);
    if (code == ERR_OK)
        code = command->kind->copy(&command->settings, copier->repository, copier->line, manifest, err);
    turn_end(&copier->turn);
    code = repository_finish_blocks(copier->repository, code, err);
    manifest->ended_us = clock_wall_us();
    if (code == ERR_OK)
        code = await_covering_log(copier, err);
    if (code != ERR_OK) {
        struct error ignored;

        task_clean_up();
        if (!is_worth_keeping(copier, err) && repository_check_owner(copier->repository, &ignored) == ERR_OK)
            repository_remove_copy(copier->repository, copier->line, manifest->name, &ignored);
        return code;
    }
    print_result(copier);
    return ERR_OK;
}

enum error_code copier_run(struct command *command, struct error *err)
{
    struct copier copier = {.command = command,
                            .turn = TURN_NONE,
                            .pacer = {command, .pace = {command->settings.copy_rate_mb,
                                                        .races_redo = command->kind->races_redo}}};
    enum error_code code;

    TRY(take_lock(&command->settings, err));
    task_phase("starting the copy", 0);
    code = repository_open(&command->settings, &copier.repository, err);
    if (code == ERR_OK)
        code = choose_line(&copier, err);
    if (code == ERR_OK)
        code = make_copy(&copier, err);
    else if (copier.repository)
        repository_finish_blocks(copier.repository, code, err);
    repository_close(copier.repository);
    return code;
}

void copier_supervise(struct backup_worker *worker, const struct status_view *view, uint64_t epoch)
{
    const char *why = next_why_give_way(view, epoch);

    if (why && worker->running && worker->progress.phase != next_awaiting_log)
        worker_cancel(worker, why);
}
