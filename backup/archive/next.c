#include "backup/archive/next.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "backup/base/version.h"
#include "backup/repository/chain.h"
#include "backup/signing.h"
#include "common/base/digest.h"
#include "common/status/status.h"

#define HURRY_US 200000u
#define SILENT_S 15
#define REATTACH_US SECONDS(3)
#define STAND_IN_US SECONDS(600) /* the host whose turn it is has not begun */
#define SETTLE_US SECONDS(1)     /* until the agent knows that a commit is settled */
#define STOP_US SECONDS(4)
#define LAG_MAX_MS 60000u
#define CLOCK_SKEW_US SECONDS(60)
#define GAP_COPIES_A_DAY 6
#define SURVEYS_PER_COUNT 12 /* a count takes one request for every thousand pieces */

const char next_awaiting_log[] = "waiting for the log to be archived";

/* ---- the cluster ---- */

uint64_t next_own_epoch(const struct status_view *view)
{
    const Mha__StatusReply *status = view->status;
    const Mha__NodeStatus *self = status_view_self(view);

    if (!self || !status_view_is_fresh(view) || status_primary(status) != self ||
        !status_primary_open(status))
        return 0;
    return view->now_us < status->primary_until_us || (self->leader && status->has_quorum)
               ? status_epoch(status)
               : 0;
}

/* A restore waits for the last piece. A switchover does not, and its fence should not meet our sessions. */
static bool is_closing(const struct status_view *view)
{
    return !status_view_not_up(view) &&
           (!status_view_self(view)->database->open || view->status->state->restore) &&
           !status_switchover(view->status);
}

static bool is_healthy_replica(const Mha__NodeStatus *node)
{
    const Mha__DbObservation *database = node->database;

    return (node->self || node->reachable) && strcmp(node->role, "replica") == 0 && database &&
           database->state == MHA__DB_STATE__DB_UP && database->receiving && database->applying &&
           !database->filtered && !node->doubt;
}

static const char *version_of(const Mha__NodeStatus *node)
{
    return node && node->database ? node->database->version : NULL;
}

/* Its copy could not replay the primary's log. */
static bool is_of_earlier_series(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    return version_series(version_of(node)) &&
           version_series(version_of(node)) < version_series(version_of(status_primary(status)));
}

static bool any_follows(const Mha__StatusReply *status)
{
    for (size_t i = 0; i < status->n_nodes; i++)
        if (is_healthy_replica(status->nodes[i]))
            return true;
    return false;
}

static bool is_only_database(const Mha__StatusReply *status)
{
    for (size_t i = 0; i < status->n_nodes; i++)
        if (!status->nodes[i]->self && status->nodes[i]->kind == MHA__MEMBER_KIND__MEMBER_DATA)
            return false;
    return true;
}

static bool holds_only_copy(const Mha__StatusReply *status)
{
    return !any_follows(status) && (!status->state->sync || status->state->sync->acks == 0);
}

static bool has_service(const Mha__NodeStatus *node)
{
    return (node->self || node->reachable) && node->backup && node->backup->repository[0] &&
           node->backup->silent_s < SILENT_S && !node->backup->archive_error[0];
}

/* Galera's names for the nodes need not be ours. */
static bool may_send_state(const Mha__NodeStatus *from, const Mha__NodeStatus *to)
{
    const Mha__GaleraState *donor = from->database ? from->database->galera : NULL;
    const Mha__GaleraState *joiner = to->database ? to->database->galera : NULL;

    return donor && joiner && to->reachable && joiner->phase == MHA__GALERA_PHASE__GALERA_STARTING &&
           joiner->full_transfer && (!joiner->donor[0] || strcmp(joiner->donor, donor->name) == 0);
}

/* MySQL allows one clone at a time, and MariaDB one backup lock. Redundancy comes first. */
static bool is_donor(const Mha__StatusReply *status, const Mha__NodeStatus *self)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];

        if (may_send_state(self, node))
            return true;
        if (node->reachable && node->rebuild && node->rebuild->phase[0] &&
            strcmp(node->rebuild->donor, self->name) == 0)
            return true;
    }
    return false;
}

static bool is_aside(const Mha__StatusReply *status, const Mha__NodeStatus *node, Mha__AsideKind kind)
{
    for (size_t i = 0; status->state && i < status->state->n_asides; i++)
        if (status->state->asides[i]->node == node->id && status->state->asides[i]->kind == kind)
            return true;
    return false;
}

const char *next_why_new_line(const Mha__StatusReply *status, uint64_t epoch)
{
    if (epoch == status_epoch(status))
        return NULL;
    for (size_t i = status->state->n_history; i-- > 0;) {
        const Mha__Change *change = status->state->history[i];

        if (change->epoch == epoch)
            return NULL;
        if (change->epoch < epoch)
            break;
        switch (change->kind) {
        case MHA__CHANGE_KIND__CHANGE_FAILOVER:
        case MHA__CHANGE_KIND__CHANGE_SWITCHOVER:
        case MHA__CHANGE_KIND__CHANGE_RESTART:
            break;
        case MHA__CHANGE_KIND__CHANGE_FORCED:
        case MHA__CHANGE_KIND__CHANGE_LOSSY_FAILOVER:
            return "a failover may have lost transactions";
        default:
            return "the cluster was restored or set up again";
        }
    }
    return "the cluster's history does not reach back to the last piece";
}

const char *next_why_give_way(const struct status_view *view, uint64_t epoch)
{
    const Mha__NodeStatus *self = status_view_self(view);
    const Mha__Switchover *switchover;

    if (!self)
        return NULL;
    switchover = status_switchover(view->status);
    if (is_aside(view->status, self, MHA__ASIDE_KIND__ASIDE_REBUILD) ||
        (self->rebuild && self->rebuild->phase[0]))
        return "this node is being rebuilt";
    if (is_donor(view->status, self))
        return "another node is being rebuilt from this one";
    if (switchover && (switchover->to == self->id || switchover->from == self->id))
        return "this node is taking part in a switchover";
    if (epoch)
        return next_own_epoch(view) == epoch ? NULL : "this node is no longer the primary";
    return self->leader || status_primary(view->status) == self ? "this node is being promoted" : NULL;
}

const char *next_why_no_copy(const struct status_view *view)
{
    const Mha__NodeStatus *self = status_view_self(view), *primary;
    const char *why;

    if (!self || !status_view_is_fresh(view))
        return "the agent is not responding";
    if ((why = next_why_give_way(view, next_own_epoch(view))))
        return why;
    if (status_view_not_primary(view) && !is_healthy_replica(self))
        return "this node is neither the open primary nor a working replica";
    if (is_of_earlier_series(view->status, self))
        return "this server is of an earlier series than the primary's, whose log its copy could not replay";
    primary = status_primary(view->status);
    if (!primary || !has_service(primary) || !primary->backup->archived_us)
        return "the primary is not archiving its log, which a copy needs";
    return NULL;
}

/* ---- what the repository needs ---- */

const struct copy_entry *next_summarise(const struct line *line, uint64_t wall_us, struct survey *out)
{
    const struct copy_entry *failed = NULL;

    *out = (struct survey){.line = line->name.number};
    for (size_t i = 0; i < line->copy_count; i++) {
        const struct copy_entry *copy = &line->copies[i];

        /* A date from a wrong clock must not suspend the schedule until then. */
        if (!copy->whole || copy->began_us > wall_us + HOURS(24))
            continue;
        out->log_damaged = copy->log_damaged;
        out->recent += copy->began_us + HOURS(24) > wall_us;
        if (!copy->damaged)
            out->copied_us = copy->began_us;
        if (copy->damaged || copy->log_damaged) {
            out->damaged++;
            out->damaged_us = copy->began_us;
            failed = copy;
        } else if (copy->failed_us) {
            failed = copy;
        } else if (copy->verified_us && copy->verified_us <= wall_us + HOURS(24)) {
            out->verified_us = MAX(out->verified_us, copy->verified_us);
            out->damaged = 0;
            out->damaged_us = 0;
            failed = NULL;
        }
    }
    return failed;
}

static bool lacks_copy(const struct survey *survey)
{
    return survey->copied_us <= survey->damaged_us || survey->newest.gap[0];
}

struct copy_entry *next_copy_to_count(const struct backup_settings *settings, const struct line *line,
                                      const struct survey *survey, uint64_t now_us)
{
    bool due = !survey->counted_us ||
               now_us >= survey->counted_us + SURVEYS_PER_COUNT * next_survey_period_us(settings);

    for (size_t i = 1; i < line->piece_count; i++)
        due |= chain_follows_gap(line->pieces, i) && line->pieces[i - 1].time_us >= survey->copied_us;
    for (size_t i = line->copy_count; due && !lacks_copy(survey) && i-- > 0;)
        if (line->copies[i].whole && line->copies[i].began_us == survey->copied_us)
            return &line->copies[i];
    return NULL;
}

/* A copy of PostgreSQL needs the whole segment of the last checkpoint, which a quiet server may not leave for
 * days. A new line fetches that segment again. */
unsigned next_broken_line(const struct next *next, const struct status_view *view)
{
    for (size_t i = 0; next->epoch && next->survey.log_damaged && i < view->status->n_nodes; i++)
        if (has_service(view->status->nodes[i]) && view->status->nodes[i]->backup->copy_error[0])
            return next->survey.line;
    return 0;
}

/* Once the primary and this node run a later version than made the newest copy. */
static bool is_outdated(const struct survey *survey, const struct status_view *view)
{
    const Mha__NodeStatus *self = status_view_self(view);
    unsigned long primary = self ? version_number(version_of(status_primary(view->status))) : 0;

    return survey->newest.version && survey->newest.version < primary &&
           primary <= version_number(version_of(self));
}

static bool wants_copy(const struct next *next, const struct status_view *view)
{
    const struct survey *survey = &next->survey;
    uint64_t wall_us = view->wall_us;

    if (!survey->line)
        return false;
    if (MAX(survey->copied_us, survey->damaged_us) < next->copy_at_us)
        return true;
    /* If every copy fails or is followed by a gap, replacing each at once would fill the repository. */
    if (survey->copied_us > survey->damaged_us)
        return (survey->newest.gap[0] || is_outdated(survey, view)) &&
               (survey->recent < GAP_COPIES_A_DAY ||
                wall_us >= survey->copied_us + HOURS(24) / GAP_COPIES_A_DAY);
    return survey->damaged < 2 || wall_us >= survey->damaged_us + HOURS(6) * (survey->damaged - 1);
}

static bool wants_verification(const struct next *next, uint64_t wall_us)
{
    const struct survey *survey = &next->survey;

    return next->settings->verify_days && !lacks_copy(survey) &&
           (survey->damaged || survey->failure[0] || !survey->verified_us ||
            wall_us >= survey->verified_us + HOURS(24) * next->settings->verify_days);
}

/* ---- whose turn it is ---- */

static bool can_work(const struct next *next, const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    return is_healthy_replica(node) && !is_of_earlier_series(status, node) &&
           !node->database->applier_delay_s && node->database->lag_ms <= LAG_MAX_MS &&
           !is_aside(status, node, MHA__ASIDE_KIND__ASIDE_REBUILD) &&
           !is_aside(status, node, MHA__ASIDE_KIND__ASIDE_DRAIN) && has_service(node) &&
           strcmp(node->backup->identity, next->settings->identity) == 0;
}

static bool has_failed(const struct next *next, const Mha__BackupState *backup, enum duty duty)
{
    if (duty == DUTY_COPY)
        return backup->copy_error[0];
    /* Every host repeats the repository's verdict. */
    return backup->verify_error[0] && strcmp(backup->verify_error, next->survey.failure) != 0;
}

/* The first replica by name that has not failed at it; without one, those that have, and the primary. */
static bool has_turn(const struct next *next, const struct status_view *view, enum duty duty)
{
    const Mha__NodeStatus *self = status_view_self(view);
    const struct duty_state *state = &next->duties[duty];
    uint64_t waited_us = view->now_us - state->wanted_us;

    for (size_t i = 0; i < view->status->n_nodes; i++) {
        const Mha__NodeStatus *node = view->status->nodes[i];

        if (node->self || !has_service(node))
            continue;
        if (node->backup->phase[0])
            return false;
        if (waited_us < STAND_IN_US && can_work(next, view->status, node) &&
            !has_failed(next, node->backup, duty) &&
            (next->epoch || state->failures || strcmp(node->name, self->name) < 0))
            return false;
    }
    if (!next->epoch)
        return can_work(next, view->status, self);
    /* A copy can hold up commits, so replicas get time to return after a failover, or to be set up. */
    return waited_us >= (any_follows(view->status) ? SECONDS(MIN(60, 10 * next->settings->interval_s))
                                                   : REATTACH_US) &&
           (duty != DUTY_COPY || lacks_copy(&next->survey) || next->survey.copied_us < next->overdue_us ||
            is_only_database(view->status));
}

/* ---- the jobs ---- */

static void forget_failures(struct duty_state *state)
{
    state->failures = 0;
    state->error[0] = '\0';
}

static void set_wanted(struct duty_state *state, bool wanted, uint64_t now_us)
{
    if (!wanted)
        state->wanted_us = 0;
    else if (!state->wanted_us)
        state->wanted_us = now_us;
}

static uint64_t digest_reports(const Mha__StatusReply *status)
{
    uint64_t digest = DIGEST_BEGIN;

    for (size_t i = 0; status && i < status->n_nodes; i++) {
        const Mha__BackupState *backup = status->nodes[i]->backup;

        if (backup && !status->nodes[i]->self) {
            const uint64_t facts[] = {backup->line,      backup->copied_us,         backup->verified_us,
                                      !backup->phase[0], !backup->archive_error[0], !backup->verify_error[0],
                                      !backup->gap[0]};

            digest = digest_bytes(digest, facts, sizeof facts);
        }
    }
    return digest;
}

void next_observe(struct next *next, const struct status_view *view)
{
    struct duty_state *duties = next->duties;
    uint64_t epoch = next_own_epoch(view), reports = digest_reports(view->status);

    if (epoch != next->epoch) {
        next->epoch = epoch;
        next->epoch_us = view->now_us;
        forget_failures(&duties[DUTY_ARCHIVE]);
        forget_failures(&duties[DUTY_PRUNE]);
        duties[DUTY_ARCHIVE].prompted = duties[DUTY_PRUNE].prompted = true;
        duties[DUTY_COPY].wanted_us = duties[DUTY_VERIFY].wanted_us = 0;
    }
    if (!next->all_sign && signing_is_general(view->status)) { /* pruning also ends unsigned files */
        next->all_sign = true;
        duties[DUTY_PRUNE].prompted = true;
    }
    if (reports != next->reports) {
        next->reports = reports;
        duties[DUTY_SURVEY].prompted = true;
        duties[DUTY_COPY].wanted_us = duties[DUTY_VERIFY].wanted_us = 0;
    }
    set_wanted(&duties[DUTY_COPY], wants_copy(next, view), view->now_us);
    set_wanted(&duties[DUTY_VERIFY], wants_verification(next, view->wall_us), view->now_us);
}

void next_surveyed(struct next *next, const struct survey *survey)
{
    bool new_line = survey->line != next->survey.line;

    /* Another host's success ends our failure too, and a recorded verdict replaces it. */
    if (new_line || survey->copied_us > next->survey.copied_us) {
        forget_failures(&next->duties[DUTY_COPY]);
        next->duties[DUTY_COPY].wanted_us = 0;
        next->duties[DUTY_PRUNE].prompted = true;
    }
    if (new_line || survey->verified_us > next->survey.verified_us ||
        survey->damaged_us > next->survey.damaged_us)
        forget_failures(&next->duties[DUTY_VERIFY]);
    next->survey = *survey;
}

static bool may_retry(const struct duty_state *state, uint64_t now_us, uint64_t first_us, uint64_t max_us)
{
    return !state->failures ||
           now_us >= state->ended_us + MIN(first_us << MIN(state->failures - 1, 16), max_us);
}

static bool is_time(const struct duty_state *state, uint64_t now_us, uint64_t period_us)
{
    return state->prompted || state->failures || now_us >= state->began_us + period_us;
}

static uint64_t archive_period_us(const Mha__StatusReply *status, uint64_t interval_us)
{
    for (size_t i = 0; i < status->n_nodes; i++)
        if (has_service(status->nodes[i]) && strcmp(status->nodes[i]->backup->phase, next_awaiting_log) == 0)
            return HURRY_US;
    return holds_only_copy(status) ? SECONDS(1) : interval_us;
}

/* A copy that is lost from a directory shows within a minute. */
static uint64_t look_period_us(const struct backup_settings *settings)
{
    uint64_t period_us = next_survey_period_us(settings);

    return settings->repository[0] == '/' ? MIN(period_us, SECONDS(30)) : period_us;
}

bool next_is_due(const struct next *next, const struct status_view *view, enum duty duty)
{
    const struct duty_state *state = &next->duties[duty], *survey = &next->duties[DUTY_SURVEY];
    uint64_t now_us = view->now_us, interval_us = SECONDS(next->settings->interval_s);

    if (state->running)
        return false;
    if (next->stop_us)
        return duty == DUTY_ARCHIVE && next->epoch &&
               (state->prompted || now_us >= next->stop_us + SETTLE_US);
    if (duty == DUTY_SURVEY)
        return state->prompted || (is_time(state, now_us, look_period_us(next->settings)) &&
                                   may_retry(state, now_us, SECONDS(1), MIN(3 * interval_us, SECONDS(30))));
    if (duty == DUTY_ARCHIVE && next->epoch && is_closing(view))
        return state->prompted || now_us >= state->began_us + HURRY_US;
    if (duty == DUTY_ARCHIVE)
        return next->epoch && may_retry(state, now_us, SECONDS(1) / 2, MIN(interval_us, SECONDS(10))) &&
               is_time(state, now_us, archive_period_us(view->status, interval_us));

    if (survey->running || survey->prompted || survey->failures || !status_view_is_fresh(view) ||
        !status_view_self(view) || !may_retry(state, now_us, MIN(2 * interval_us, SECONDS(20)), HOURS(1)))
        return false;
    if (duty == DUTY_PRUNE) /* if this is a clone, the original gets time to object */
        return next->epoch && next->survey.line && !next->survey.contested &&
               now_us >= next->epoch_us + 3 * next_survey_period_us(next->settings) &&
               is_time(state, now_us, HOURS(24));
    if (!state->wanted_us || next->duties[DUTY_COPY].running || next->duties[DUTY_VERIFY].running ||
        next->copying_by_hand)
        return false;
    if (duty == DUTY_VERIFY && next_why_give_way(view, next->epoch))
        return false;
    if (duty == DUTY_COPY &&
        (next_why_no_copy(view) || status_primary(view->status)->backup->line != next->survey.line))
        return false;
    return has_turn(next, view, duty);
}

void next_began(struct next *next, enum duty duty, uint64_t now_us)
{
    next->duties[duty].running = true;
    next->duties[duty].prompted = false;
    next->duties[duty].began_us = now_us;
}

void next_ended(struct next *next, enum duty duty, const char *error, uint64_t now_us)
{
    struct duty_state *state = &next->duties[duty];

    state->running = false;
    state->ended_us = now_us;
    if (duty == DUTY_COPY || duty == DUTY_VERIFY)
        next->duties[DUTY_SURVEY].prompted = true;
    if (!error)
        return;
    state->failures = error[0] ? state->failures + 1 : 0;
    snprintf(state->error, sizeof state->error, "%s", error);
}

bool next_covers_stop(const struct next *next, const struct status_view *view, uint64_t archived_us)
{
    return archived_us + view->now_us >= view->wall_us + next->stop_us + SETTLE_US;
}

bool next_delays_stop(const struct next *next, const struct status_view *view, uint64_t archived_us)
{
    const struct duty_state *state = &next->duties[DUTY_ARCHIVE];
    const Mha__NodeStatus *primary;

    if (view->now_us >= next->stop_us + STOP_US || !status_view_self(view) || !status_view_is_fresh(view))
        return false;
    if (next->epoch)
        return !next_covers_stop(next, view, archived_us) &&
               (state->running || !state->failures || state->began_us < next->stop_us + SETTLE_US);
    /* Our agent stops next. If the primary is stopping too, its last round needs that agent's vote. */
    primary = status_primary(view->status);
    return primary && !primary->self && has_service(primary) && primary->backup->archiving &&
           !next_covers_stop(next, view, primary->backup->archived_us);
}

const char *next_archive_error(const struct next *next)
{
    const struct duty_state *state = &next->duties[DUTY_ARCHIVE];

    return state->failures ? state->error : next->duties[DUTY_SURVEY].error;
}

/* ---- times ---- */

uint64_t next_piece_time(uint64_t previous_us, uint64_t latest_us, uint64_t settled_us, bool complete)
{
    /* Whatever follows in the log was settled after this piece's latest stamp. */
    uint64_t time_us = complete ? settled_us : MIN(latest_us, settled_us);

    /* Times ascend across hosts whose clocks differ a little, but a wrong date is not carried forward. */
    if (previous_us <= settled_us + CLOCK_SKEW_US)
        time_us = MAX(time_us, previous_us);
    return time_us ? time_us : settled_us;
}

uint64_t next_idle_period_us(const struct backup_settings *settings)
{
    return SECONDS(MIN(300, 30 * settings->interval_s));
}

uint64_t next_survey_period_us(const struct backup_settings *settings)
{
    /* Requests to a bucket cost money. */
    return next_idle_period_us(settings) / (settings->repository[0] == '/' ? 6 : 1);
}

/* The zone's offset at noon of that day, since an hour of the night may be skipped or repeated. */
static time_t day_offset(time_t at)
{
    struct tm local;

    localtime_r(&at, &local);
    at += (12 - local.tm_hour) * 3600;
    return localtime_r(&at, &local)->tm_gmtoff;
}

uint64_t next_last_scheduled_us(const struct cron *schedule, uint64_t wall_us)
{
    time_t now = (time_t)(wall_us / SECONDS(1)), offset;

    tzset();
    offset = day_offset(now);
    for (time_t local = now + offset; (local = cron_last(schedule, local)) > 0; local--) {
        time_t noon = local - local % (24 * 3600) + 12 * 3600, at = local - day_offset(noon - offset);

        if (at <= now)
            return SECONDS(MAX(at, 0));
    }
    return 0;
}

uint32_t next_scheduled_gap_s(const struct cron *schedule, uint64_t wall_us)
{
    time_t at = (time_t)(wall_us / SECONDS(1)), local = at + day_offset(at);

    return (uint32_t)(cron_next(schedule, local) - cron_last(schedule, local));
}
