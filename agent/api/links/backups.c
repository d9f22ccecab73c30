#include "agent/api/links/backups.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/status/public_text.h"

#define SECOND_US 1000000u
#define GONE_S 6 /* the program reports every 5 s */
#define TEXTS 11
#define TEXT_BYTES 512

struct kept {
    uint64_t node, taken_us;
    Mha__BackupState state; /* points into `texts` */
    char texts[TEXTS][TEXT_BYTES];
};

struct backups {
    struct agent *agent;
    struct backups *second; /* the same for the second repository; NULL: this is that */
    char path[PATH_MAX];    /* of backup.conf, or backup-second.conf */
    bool is_on;
    uint64_t looked_us;
    uint64_t on_since_us, primary_since_us, failing_since_us, unverified_since_us; /* 0: not so */
    struct kept own, members[POLICY_NODES_MAX];
    char archived[VERIFY_POSITION_BYTES];
    struct backup_promise promise;
};

static void keep_state(struct kept *kept, const Mha__BackupState *given)
{
    Mha__BackupState *state = &kept->state;
    char **texts[TEXTS] = {&state->repository,    &state->identity,     &state->position,
                           &state->archive_error, &state->copy_error,   &state->verify_error,
                           &state->prune_error,   &state->phase,        &state->gap,
                           &state->uncovered,     &state->why_only_read};

    *state = *given;
    state->base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&mha__backup_state__descriptor);
    if (strlen(state->position) >= TEXT_BYTES)
        state->position = (char *)""; /* a part of it would be another position */
    for (unsigned i = 0; i < TEXTS; i++) {
        public_text(*texts[i], kept->texts[i], TEXT_BYTES);
        *texts[i] = kept->texts[i];
    }
    kept->taken_us = clock_now_us();
}

static void track_condition(uint64_t *since_us, bool is_so)
{
    if (!is_so)
        *since_us = 0;
    else if (!*since_us)
        *since_us = clock_now_us();
}

static uint64_t seconds_since(uint64_t since_us)
{
    return since_us ? (clock_now_us() - since_us) / SECOND_US : 0;
}

static void own_state(const struct backups *backups, Mha__BackupState *out)
{
    *out = backups->own.state;
    out->second = !backups->second;
    out->now_us = clock_wall_us();
    out->unverified_s = seconds_since(backups->unverified_since_us);
    out->silent_s = seconds_since(backups->own.taken_us ? backups->own.taken_us : backups->on_since_us);
    out->primary_s = seconds_since(backups->primary_since_us);
    out->failing_s = seconds_since(backups->failing_since_us);
    out->unsettled = backups->primary_since_us && backups->agent->settled.position.count == 0;
}

static void forget_own_state(struct backups *backups)
{
    mha__backup_state__init(&backups->own.state);
    backups->own.taken_us = backups->failing_since_us = backups->unverified_since_us = 0;
    backups->archived[0] = '\0';
}

static void look_for_file(struct backups *backups)
{
    struct agent *agent = backups->agent;
    bool reports = backups->own.taken_us && seconds_since(backups->own.taken_us) < GONE_S;

    backups->is_on =
        (backups->second || agent->makes_backups) && (reports || access(backups->path, F_OK) == 0);
    if (!backups->is_on)
        forget_own_state(backups);
    track_condition(&backups->on_since_us, backups->is_on);
    if (!backups->second)
        return;
    agent->makes_backups = backups->is_on;
    agent->archived = agent->makes_backups ? backups->archived : NULL;
    agent->archive_error = agent->makes_backups ? backups->own.state.archive_error : NULL;
}

static void tell_members(const struct backups *backups)
{
    struct agent *agent = backups->agent;
    Mha__AgentMessage message = MHA__AGENT_MESSAGE__INIT;
    Mha__BackupState state;
    uint8_t bytes[TEXTS * TEXT_BYTES + 512];

    agent_gather(agent);
    settled_update(&agent->settled, &agent->step.tracker, &agent->step.input);
    own_state(backups, &state);
    message.body_case = MHA__AGENT_MESSAGE__BODY_BACKUP;
    message.backup = &state;
    if (mha__agent_message__get_packed_size(&message) <= sizeof bytes)
        agent_send(agent, 0, bytes, mha__agent_message__pack(&message, bytes));
}

static void step_repository(struct backups *backups)
{
    const struct agent *agent = backups->agent;
    const struct policy_input *input = &agent->step.input;

    track_condition(&backups->primary_since_us,
                    backups->is_on && strcmp(policy_node_role(input, input->self), "primary") == 0);
    if (input->now_us < backups->looked_us + SECOND_US)
        return;
    backups->looked_us = input->now_us;
    look_for_file(backups);
    /* Release 0.3.0 would take the second repository for the first. */
    if (backups->is_on && group_formed(agent->group) && (backups->second || backups->own.taken_us))
        tell_members(backups);
}

void backups_step(struct backups *backups)
{
    step_repository(backups);
    step_repository(backups->second);
}

static struct backups *repository_of(struct backups *backups, const Mha__BackupState *state)
{
    return state->second ? backups->second : backups;
}

void backups_take_own(struct backups *both, const Mha__BackupState *state)
{
    struct backups *backups = repository_of(both, state);
    Mha__BackupState *own = &backups->own.state;
    uint64_t archived_us = strcmp(own->identity, state->identity) == 0 ? own->archived_us : 0;

    if (strcmp(own->identity, state->identity) != 0 || own->line != state->line ||
        own->copied_us != state->copied_us || strcmp(own->phase, state->phase) != 0)
        backups->looked_us = 0; /* other hosts wait for these */
    if (state->repository[0] || state->archive_error[0]) {
        keep_state(&backups->own, state);
        snprintf(backups->archived, sizeof backups->archived, "%s", state->position);
        if (!own->archived_us)
            own->archived_us = archived_us; /* a program that has just restarted does not know yet */
        track_condition(&backups->failing_since_us, own->archive_error[0]);
        track_condition(&backups->unverified_since_us, own->copied_us && !own->verified_us);
    } else if (backups->own.taken_us) {
        forget_own_state(backups);
        backups->on_since_us = 0;
    }
    look_for_file(backups);
    agent_wake(backups->agent);
}

void backups_take_member(struct backups *both, uint64_t from, const Mha__BackupState *state)
{
    struct backups *backups = repository_of(both, state);
    struct kept *kept = &backups->members[0];

    for (unsigned i = 1; i < POLICY_NODES_MAX && kept->node != from; i++)
        if (backups->members[i].node == from || backups->members[i].taken_us < kept->taken_us)
            kept = &backups->members[i];
    kept->node = from;
    keep_state(kept, state);
}

bool backups_state(const struct backups *backups, const struct policy_node *node, Mha__BackupState *out)
{
    if (!node->report || !node->report->makes_backups)
        return false;
    if (node->self) {
        own_state(backups, out);
        return true;
    }
    mha__backup_state__init(out);
    for (unsigned i = 0; i < POLICY_NODES_MAX; i++)
        if (backups->members[i].node == node->id) {
            *out = backups->members[i].state;
            out->now_us += clock_now_us() - backups->members[i].taken_us;
        }
    return true;
}

/* No report of the agents says who has one, so a member has it for as long as it keeps telling. */
bool backups_second_state(const struct backups *backups, const struct policy_node *node,
                          Mha__BackupState *out)
{
    bool has = node->self && backups->second->is_on;

    for (const struct kept *kept = backups->second->members;
         kept < backups->second->members + POLICY_NODES_MAX; kept++)
        has |= kept->node == node->id && kept->taken_us && seconds_since(kept->taken_us) < GONE_S;
    return has && backups_state(backups->second, node, out);
}

struct backup_promise *backups_promise(struct backups *backups)
{
    return &backups->promise;
}

static void begin_repository(struct backups *backups, struct agent *agent, const char *file)
{
    const char *slash = strrchr(agent->config_path, '/');

    backups->agent = agent;
    snprintf(backups->path, sizeof backups->path, "%.*s%s", slash ? (int)(slash - agent->config_path) + 1 : 0,
             agent->config_path, file);
    forget_own_state(backups);
    look_for_file(backups);
}

struct backups *backups_new(struct agent *agent)
{
    struct backups *backups = calloc(2, sizeof *backups);

    if (!backups)
        return NULL;
    backups->second = backups + 1;
    begin_repository(backups, agent, "backup.conf");
    begin_repository(backups->second, agent, "backup-second.conf");
    return backups;
}

void backups_free(struct backups *backups)
{
    if (backups)
        backups->agent->archived = backups->agent->archive_error = NULL;
    free(backups);
}
