#include "backup/archive/archiver.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#include "backup/archive/annotate.h"
#include "backup/archive/state_dir.h"
#include "backup/archive/survey.h"
#include "backup/archive/writer.h"
#include "backup/base/task.h"
#include "backup/kind.h"
#include "common/base/clock.h"
#include "common/base/digest.h"
#include "common/base/io.h"
#include "common/base/quote.h"
#include "common/base/repeat.h"

struct archiver {
    const struct command *command;
    uint64_t epoch;
    unsigned broken_line;
    struct repository *repository;
    struct log_source *source;
    struct repeat complaint;
    struct annotator annotator;

    Mha__ControlReply *reply;
    struct status_view view;
    uint64_t incarnation; /* of the server that `goal` is of */
    struct position goal; /* settled at goal_us, wall clock */
    uint64_t goal_us;
    bool behind; /* the goal stands until it is reached */
    /* With log_kind's find_end: the goal as the agent named it, and the nodes that were ready then. */
    struct position settled;
    uint64_t ready_digest;
    unsigned ready_count;

    /* The end of the newest line. */
    uint64_t loaded_us; /* 0: it must be read again */
    struct line_name line;
    struct piece_name last;
    struct piece_head end;
    char why_new[ERROR_TEXT_BYTES]; /* "": it goes on */
    uint64_t stored_us;
    bool ownerless; /* the owner's record is lost */
    bool texts_compared;

    /* The last piece that this process has tried to store; token 0: none. */
    struct {
        unsigned line;
        uint64_t number, token;
    } tried;
};

static enum error_code ask_agent(struct archiver *archiver, struct error *err)
{
    TRY(survey_agent(archiver->command, &archiver->reply, &archiver->view, err));
    if (next_own_epoch(&archiver->view) != archiver->epoch)
        return error_set(err, ERR_NOT_LEADER, "this node is no longer the primary");
    return ERR_OK;
}

static const Mha__DbObservation *own_database(const struct archiver *archiver)
{
    return status_view_self(&archiver->view)->database;
}

static void end_line(struct archiver *archiver, const char *why)
{
    snprintf(archiver->why_new, sizeof archiver->why_new, "%s", why ? why : "");
}

static enum error_code check_writer(struct archiver *archiver, bool claims, struct error *err)
{
    return writer_check(archiver->command, archiver->repository, archiver->view.status, claims, err);
}

/* A machine that was cloned while it ran shares even our epoch. */
static bool is_from_twin(const struct archiver *archiver)
{
    unsigned line = archiver->line.number;

    return archiver->tried.token && archiver->last.epoch == archiver->epoch &&
           archiver->end.token != archiver->tried.token &&
           (line == archiver->tried.line ? archiver->last.number >= archiver->tried.number
                                         : line > archiver->tried.line);
}

static enum error_code read_end(struct archiver *archiver, const struct line *line, struct error *err)
{
    enum error_code code;

    archiver->line = line->name;
    if (!line->piece_count) {
        end_line(archiver, line->name.number ? "the last line has no log" : "the repository has none yet");
        return ERR_OK;
    }
    if (!repository_owns_line(archiver->repository, line->name)) {
        end_line(archiver, "this cluster has taken over the repository");
        return ERR_OK;
    }
    archiver->last = line->pieces[line->piece_count - 1];
    if (archiver->last.epoch > archiver->epoch)
        return error_set(err, ERR_REFUSED,
                         "the repository has log of epoch %llu, but this is epoch %llu; if the cluster was "
                         "set up again, run mhactl backup init %s --take-over",
                         (unsigned long long)archiver->last.epoch, (unsigned long long)archiver->epoch,
                         PASTED(SHELL, archiver->command->settings.repository));
    code = repository_read_head(archiver->repository, line->name, &archiver->last, &archiver->end, err);
    if (code == ERR_CORRUPT)
        end_line(archiver, err->text);
    else if (code != ERR_OK)
        return code;
    else if (is_from_twin(archiver))
        return writer_withdraw(archiver->command, archiver->repository, archiver->view.status, err);
    else if (line->name.number == archiver->broken_line)
        end_line(archiver, "the log after the newest copy is damaged, and a new copy has failed");
    else
        end_line(archiver, next_why_new_line(archiver->view.status, archiver->last.epoch));
    return ERR_OK;
}

/* After every error, and now and then: files may have been removed. */
static enum error_code load_repository(struct archiver *archiver, struct error *err)
{
    const struct backup_settings *settings = &archiver->command->settings;
    struct repository_owner owner;
    struct line line = {0};
    enum error_code code;

    if (archiver->loaded_us && clock_now_us() < archiver->loaded_us + next_survey_period_us(settings))
        return ERR_OK;
    repository_close(archiver->repository);
    archiver->repository = NULL;
    task_phase("reading the repository", 0);
    TRY(repository_open(settings, &archiver->repository, err));
    TRY(ask_agent(archiver, err));
    TRY(repository_read_owner(archiver->repository, &owner, err));
    archiver->ownerless = repository_owner_is_lost(&owner);
    if (!archiver->ownerless) {
        TRY(check_writer(archiver, false, err));
        TRY(spool_send(settings, archiver->repository, archiver->epoch, err));
    }
    task_phase("reading the repository", 0);
    code = repository_read_newest(archiver->repository, true, &line, err);
    if (code == ERR_OK)
        code = read_end(archiver, &line, err);
    line_free(&line);
    archiver->loaded_us = clock_now_us();
    return code;
}

static enum error_code translate_goal(struct archiver *archiver, struct error *err)
{
    const Mha__StatusReply *status = archiver->view.status;
    uint64_t digest = DIGEST_BEGIN;
    unsigned count = 0;
    bool joined;

    for (size_t i = 0; i < status->n_nodes; i++)
        if (status->nodes[i]->in_sync && status->nodes[i]->database) {
            digest = digest_number(digest, status->nodes[i]->database->incarnation);
            count++;
        }
    joined =
        digest != archiver->ready_digest && count >= archiver->ready_count && own_database(archiver)->open;
    archiver->settled = archiver->goal;
    task_phase("reading the server's log", 0);
    TRY(archiver->command->kind->log->find_end(archiver->source, joined, &archiver->goal, err));
    archiver->ready_digest = digest;
    archiver->ready_count = count;
    return ERR_OK;
}

static enum error_code set_goal(struct archiver *archiver, struct error *err)
{
    bool translates = archiver->command->kind->log->find_end;
    struct position executed;

    TRY(ask_agent(archiver, err));
    if ((!archiver->view.status->settled[0] && !translates) ||
        !position_parse(archiver->view.status->settled, &archiver->goal))
        return error_set(
            err, ERR_BUSY,
            "the agent does not know yet which transactions the replicas hold; see mhactl status");
    archiver->goal_us = archiver->view.wall_us;
    archiver->incarnation = own_database(archiver)->incarnation;
    if (translates)
        return translate_goal(archiver, err);
    /* In a new epoch the members that count may still be behind what an earlier one settled. */
    if (!archiver->why_new[0] && position_contains(&archiver->end.to, &archiver->goal) &&
        position_parse(own_database(archiver)->executed, &executed) &&
        position_contains(&executed, &archiver->end.to))
        archiver->goal = archiver->end.to;
    return ERR_OK;
}

/* A clone must not continue the line, nor end it. Whoever can continue it is the owner that was lost. */
static enum error_code check_descent(struct archiver *archiver, struct error *err)
{
    const Mha__StatusReply *status = archiver->view.status;
    /* An archive with positions of its own cannot be compared with the epochs' records. */
    bool forked =
        !archiver->why_new[0] && !archiver->command->kind->log->find_end &&
        archiver->last.epoch != archiver->epoch &&
        rival_has_forked(status, own_database(archiver)->executed, archiver->last.epoch, &archiver->end.to);
    struct position ignored;
    uint64_t mark;

    if (archiver->why_new[0] || (!forked && !archiver->ownerless))
        return ERR_OK;
    TRY(archiver->command->kind->log->begin(archiver->source, &archiver->goal, &ignored, &mark, err));
    if (mark != archiver->end.mark)
        return ERR_OK;
    if (forked)
        return writer_withdraw(archiver->command, archiver->repository, status, err);
    archiver->ownerless = false;
    log_notice("the record of the repository's owner was removed; writing it again");
    return repository_renew(archiver->repository, err);
}

/* The next piece, or the first of a new line. *plain is replaced. */
static enum error_code fetch_piece(struct archiver *archiver, struct piece_head *head, int *plain,
                                   struct error *err)
{
    const struct backup_settings *settings = &archiver->command->settings;
    const struct log_kind *log = archiver->command->kind->log;

    task_phase("reading the server's log", 0);
    io_close(plain);
    *head = (struct piece_head){.from = archiver->end.to, .mark = archiver->end.mark};
    if (log->find_end && !archiver->why_new[0])
        strcpy(head->detail, archiver->end.detail);
    TRY(state_dir_scratch(settings, plain, err));
    if (archiver->why_new[0])
        TRY(log->begin(archiver->source, &archiver->goal, &head->from, &head->mark, err));
    return log->fetch(archiver->source, &archiver->goal, head, *plain, err);
}

static void release_log(struct archiver *archiver)
{
    const struct log_kind *log = archiver->command->kind->log;
    struct error err;

    if (!log->release)
        return;
    task_phase("releasing the server's log", 0);
    if (log->release(archiver->source, &archiver->end.to, &err) != ERR_OK &&
        repeat_is_due(&archiver->complaint, clock_now_us(), err.text))
        log_warning("cannot tell the server how much log to keep: %s", err.text);
}

/* Once for each process; the daily renewal writes them in any case. A locked bucket may refuse. */
static void correct_texts(struct archiver *archiver)
{
    struct error err;
    bool differed;

    if (archiver->texts_compared)
        return;
    archiver->texts_compared = true;
    if (repository_correct_texts(archiver->repository, &differed, &err) != ERR_OK)
        log_warning("cannot bring the repository's README and script up to date: %s", err.text);
    else if (differed)
        log_notice("the repository's README or script was not this release's, and has been replaced");
}

static enum error_code store_piece(struct archiver *archiver, struct piece_head *head, int plain,
                                   struct error *err)
{
    const struct backup_settings *settings = &archiver->command->settings;
    struct piece_name name = {.number = 1, .epoch = archiver->epoch};
    struct line_name line = archiver->line;
    bool begins = archiver->why_new[0];
    /* find_end looks at the log after the goal's time. */
    uint64_t seen_us = archiver->command->kind->log->find_end ? clock_wall_us() : archiver->goal_us;

    /* What was read is this epoch's log only if the epoch and the server have lasted. */
    TRY(ask_agent(archiver, err));
    if (own_database(archiver)->incarnation != archiver->incarnation)
        return error_set(err, ERR_BUSY, "the server restarted while its log was being read");
    task_phase("reading the repository", 0);
    TRY(check_writer(archiver, true, err));
    if (!begins) {
        name.number = archiver->last.number + 1;
        name.previous_epoch = archiver->last.epoch;
    } else {
        TRY(repository_next_line(archiver->repository, archiver->epoch, &line, err));
    }
    TRY(annotate(&archiver->annotator, archiver->repository,
                 &(struct annotated_piece){line, name.number, archiver->end.time_us, seen_us,
                                           own_database(archiver)->version, head, plain},
                 err));
    head->time_us = next_piece_time(begins ? 0 : archiver->end.time_us, head->latest_us, archiver->goal_us,
                                    !archiver->behind);
    name.time_us = head->time_us - head->time_us % SECONDS(1);
    head->follows = begins ? 0 : archiver->end.token;
    if (getrandom(&head->token, sizeof head->token, 0) != sizeof head->token)
        return error_set(err, ERR_IO, "the kernel gives no random numbers");
    archiver->tried.line = line.number;
    archiver->tried.number = name.number;
    archiver->tried.token = head->token;
    TRY(spool_fill(settings, archiver->repository, line, &name, head, plain, err));
    if (begins)
        log_notice("beginning line %u: %s", line.number, archiver->why_new);
    TRY(spool_send(settings, archiver->repository, archiver->epoch, err));
    archiver->line = line;
    archiver->last = name;
    archiver->end = *head;
    archiver->why_new[0] = '\0';
    archiver->stored_us = clock_now_us();
    release_log(archiver);
    task_phase("renewing the repository's records", 0);
    correct_texts(archiver);
    return repository_renew(archiver->repository, err);
}

/* Even an empty one: an epoch's first piece keeps an old primary's late upload off the chain. */
static bool needs_piece(const struct archiver *archiver)
{
    return archiver->why_new[0] || archiver->last.epoch != archiver->epoch || !archiver->stored_us ||
           clock_now_us() >= archiver->stored_us + next_idle_period_us(&archiver->command->settings);
}

static enum error_code extend_line(struct archiver *archiver, struct error *err)
{
    struct piece_head head;
    enum error_code code;
    int plain = -1;

    if (!needs_piece(archiver) && position_compare(&archiver->end.to, &archiver->goal) == POSITION_EQUAL) {
        archiver->behind = false;
        return ERR_OK;
    }
    code = fetch_piece(archiver, &head, &plain, err);
    if (code == ERR_CORRUPT && !archiver->why_new[0]) {
        end_line(archiver, err->text);
        code = set_goal(archiver, err);
        if (code == ERR_OK)
            code = fetch_piece(archiver, &head, &plain, err);
    }
    if (code == ERR_OK) {
        bool moved = !position_contains(&head.from, &head.to);
        /* A position in WAL can lie inside a record. */
        bool reached = position_contains(&head.to, &archiver->goal) ||
                       (archiver->goal.kind == POSITION_TIMELINE && head.bytes < PIECE_BYTES);

        archiver->behind = !reached;
        if (!moved && !reached)
            code = error_set(err, ERR_IO, "the server's log ends before the position that the agent reports");
        else if (moved || needs_piece(archiver))
            code = store_piece(archiver, &head, plain, err);
    }
    io_close(&plain);
    return code;
}

/* The agent compares the position with its server's. */
static void describe_archived(const struct archiver *archiver, bool reached, struct archived *out)
{
    bool translates = archiver->command->kind->log->find_end;

    if (archiver->why_new[0])
        return;
    out->line = archiver->line.number;
    out->archived_us = MAX(out->archived_us, archiver->end.time_us);
    if (translates && !reached)
        return;
    if (!position_format(translates ? &archiver->settled : &archiver->end.to, out->position,
                         sizeof out->position))
        out->position[0] = '\0';
}

enum error_code archiver_round(const struct command *command, uint64_t epoch, unsigned broken_line,
                               const struct sightings *sightings, struct archived *out, struct error *err)
{
    static struct archiver archiver;
    enum error_code code;

    if (!archiver.source) {
        archiver.command = command;
        archiver.epoch = epoch;
        archiver.broken_line = broken_line;
        archiver.annotator = (struct annotator){.log = command->kind->log, .sightings = sightings};
        if (!(archiver.source = command->kind->log->open(&command->settings)))
            return error_set(err, ERR_NO_MEMORY, "out of memory");
        release_log(&archiver); /* up to nothing: it keeps its log even if the repository is away */
    }
    code = load_repository(&archiver, err);
    if (code == ERR_OK) {
        if (!archiver.behind)
            code = set_goal(&archiver, err);
        if (code == ERR_OK)
            code = check_descent(&archiver, err);
        if (code == ERR_OK)
            code = extend_line(&archiver, err);
        describe_archived(&archiver, code == ERR_OK && !archiver.behind, out);
    }
    if (code != ERR_OK) {
        archiver.loaded_us = 0;
        archiver.behind = false;
    } else if (!archiver.behind) {
        out->archived_us = archiver.goal_us;
    }
    out->behind = archiver.behind;
    out->gaps = archiver.annotator.gaps;
    return code;
}
