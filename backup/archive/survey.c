#include "backup/archive/survey.h"

#include <stdio.h>

#include "backup/archive/rival.h"
#include "backup/archive/state_dir.h"
#include "backup/base/task.h"
#include "backup/base/version.h"
#include "backup/repository/gaps.h"
#include "backup/repository/inventory.h"
#include "backup/repository/layers.h"
#include "backup/uncovered.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/net/control_client.h"

#define AGENT_MS 3000
#define CHEAP_LAYERS 8
#define CHEAP_PARTS 4000

enum error_code survey_newest_line(struct repository *repository, struct line *out, struct error *err)
{
    *out = (struct line){0};
    TRY(repository_check_owner(repository, err));
    return repository_read_newest(repository, true, out, err);
}

static enum error_code check_packing(const struct backup_settings *settings, struct repository *repository,
                                     struct error *err)
{
    struct piece_head head = {0};
    int plain = -1, packed = -1;
    enum error_code code;

    code = state_dir_scratch(settings, &plain, err);
    if (code == ERR_OK)
        code = state_dir_scratch(settings, &packed, err);
    if (code == ERR_OK)
        code = repository_pack_piece(repository, (struct line_name){0}, &(struct piece_name){0}, &head, plain,
                                     packed, err);
    io_close(&plain);
    io_close(&packed);
    return code;
}

/* An error here does not fail the survey, as that would hold up pruning and the next copy. */
static void count_files(struct repository *repository, const struct line *line, struct copy_entry *copy,
                        struct survey *out)
{
    struct error cause, ignored;
    enum verdict verdict;
    enum error_code code = inventory_check_latest(repository, line->name, copy->name, &verdict, &cause);

    /* A listing can skip a file that arrives meanwhile, and a share can go away. */
    if (code == ERR_CORRUPT)
        code = inventory_check_latest(repository, line->name, copy->name, &verdict, &cause);
    if (code == ERR_CORRUPT && repository_check_owner(repository, &ignored) == ERR_OK) {
        log_warning("the current data cannot be restored from copy %s: %s", copy->name, cause.text);
        repository_put_verdict(repository, line->name, copy->name, verdict, cause.text, &ignored);
        copy->damaged = verdict == VERDICT_DAMAGED;
        copy->log_damaged = verdict == VERDICT_LOG_DAMAGED;
        next_summarise(line, clock_wall_us(), out);
    }
    out->counted_us = code == ERR_OK ? clock_now_us() : 0;
    if (code != ERR_OK)
        snprintf(out->failure, sizeof out->failure, "%s", cause.text);
}

/* As above, an error does not fail the survey. `out` then stays as it is. */
static void examine_copy(struct repository *repository, struct line_name line, const char *copy,
                         struct newest_copy *out)
{
    struct manifest manifest;
    struct error err;
    enum error_code code;

    if (repository_read_manifest(repository, line, copy, &manifest, &err) != ERR_OK)
        return;
    out->version = version_number(manifest.server_version);
    out->incomplete = manifest.incomplete;
    out->is_unsigned = manifest.is_unsigned;
    uncovered_shorten(&manifest, out->uncovered, sizeof out->uncovered);
    code = gaps_check_end(repository, line, &manifest, &err);
    if (code == ERR_OK || code == ERR_REFUSED)
        snprintf(out->gap, sizeof out->gap, "%s", code ? err.text : "");
}

/* Where this is cheap, it need not wait for the next count. */
static bool lacks_parts(struct repository *repository, const struct line *line, uint64_t copied_us)
{
    struct manifest manifest;
    struct error ignored;

    for (size_t i = 0; i < line->copy_count; i++)
        if (line->copies[i].whole && line->copies[i].began_us == copied_us)
            return (repository_read_manifest(repository, line->name, line->copies[i].name, &manifest,
                                             &ignored) == ERR_OK &&
                    manifest.layer_count <= CHEAP_LAYERS && layers_count_parts(&manifest) <= CHEAP_PARTS &&
                    repository_check_parts(repository, line->name, &manifest, &ignored) == ERR_CORRUPT);
    return false;
}

/* A record never changes, so one that has said something is not read again. */
static void read_outcome(struct repository *repository, const struct line *line, const struct survey *before,
                         struct survey *out)
{
    struct error ignored;

    if (out->verified_us == before->verified_us &&
        (before->outcome.restored || before->outcome.why_only_read[0])) {
        out->outcome = before->outcome;
        return;
    }
    for (size_t i = 0; out->verified_us && i < line->copy_count; i++)
        if (line->copies[i].verified_us == out->verified_us)
            repository_read_outcome(repository, line->name, &line->copies[i], &out->outcome, &ignored);
}

static void summarise_line(const struct backup_settings *settings, struct repository *repository,
                           const struct line *line, struct survey *out)
{
    const struct survey before = *out;
    const struct copy_entry *failed = next_summarise(line, clock_wall_us(), out);
    struct copy_entry *copy;
    struct error ignored;

    if (failed && repository_read_failure(repository, line->name, failed, out->failure, &ignored) != ERR_OK)
        snprintf(out->failure, sizeof out->failure, "copy %s failed verification", failed->name);
    /* A new copy is counted as it is completed. An older one that takes the place of a lost one is not. */
    if (!out->copied_us)
        out->counted_us = clock_now_us();
    else if (out->copied_us >= before.copied_us)
        out->counted_us = before.counted_us;
    if (lacks_parts(repository, line, out->copied_us))
        out->counted_us = 0;
    if ((copy = next_copy_to_count(settings, line, out, clock_now_us())))
        count_files(repository, line, copy, out);
    read_outcome(repository, line, &before, out);
    if (out->copied_us == before.copied_us)
        out->newest = before.newest;
    for (size_t i = 0; i < line->copy_count; i++)
        if (line->copies[i].whole && !line->copies[i].damaged && line->copies[i].began_us == out->copied_us)
            examine_copy(repository, line->name, line->copies[i].name, &out->newest);
}

enum error_code survey_repository(const struct backup_settings *settings, struct survey *out,
                                  struct error *err)
{
    struct repository *repository = NULL;
    struct line line = {0};
    enum error_code code;

    task_phase("reading the repository", 0);
    code = repository_open(settings, &repository, err);
    if (code == ERR_OK)
        code = survey_newest_line(repository, &line, err);
    if (code == ERR_OK) {
        summarise_line(settings, repository, &line, out);
        out->contested = rival_is_alive(settings, repository_claims(repository), clock_wall_us());
        out->signed_only = repository_is_signed_only(repository);
        code = check_packing(settings, repository, err);
    }
    if (code == ERR_OK)
        code = repository_remember(repository, err);
    line_free(&line);
    repository_close(repository);
    return code;
}

enum error_code survey_agent(const struct command *command, Mha__ControlReply **reply,
                             struct status_view *view, struct error *err)
{
    Mha__StatusRequest request = MHA__STATUS_REQUEST__INIT;
    const Mha__NodeStatus *self;

    control_client_reply_free(*reply);
    *reply = NULL;
    *view = (struct status_view){.heard_us = clock_now_us(), .wall_us = clock_wall_us()};
    TRY(command_ask_agent(command, &request.base, AGENT_MS, reply, err));
    view->status = (*reply)->status;
    view->now_us = clock_now_us();
    self = status_view_self(view);
    return self && self->database
               ? ERR_OK
               : error_set(err, ERR_BUSY, "the agent has not seen its database yet; see mhactl status");
}
