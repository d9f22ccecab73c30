#include "common/status/backup.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/text.h"
#include "common/status/drained.h"
#include "common/status/span.h"

#define HOUR_S UINT64_C(3600)
#define DAY_S (24 * HOUR_S)
#define ARCHIVE_SLACK_S 30
#define COPY_SLACK_S (12 * HOUR_S) /* a copy's age counts from its beginning */

#define READ_JOURNAL "journalctl -u mha4rdb-backup"
#define RESTART_SERVICE "systemctl restart mha4rdb-backup"
#define COPY_NOW "mhactl backup now"
#define AFTER_THE_CAUSE "once the cause is removed"

static bool is_heard(const Mha__NodeStatus *node)
{
    return node->self || (node->reachable && node->database);
}

static bool is_current(const Mha__NodeStatus *node)
{
    return is_heard(node) && node->backup && node->backup->silent_s < BACKUP_GRACE_S;
}

/* Slashes at the end make no difference. */
static bool same_place(const char *one, const char *other)
{
    for (; *one && *one == *other; one++)
        other++;
    return !one[strspn(one, "/")] && !other[strspn(other, "/")];
}

/* ---- the summary ---- */

static unsigned report_authority(const Mha__StatusReply *status, const Mha__NodeStatus *node)
{
    if (!node || !node->backup)
        return 0;
    if (!node->backup->repository[0])
        return 1;
    if (!is_current(node) || node_is_in_maintenance(status, node))
        return 2;
    return node == status_primary(status) ? 4 : 3;
}

static void take_newer(struct backup_moment *moment, uint64_t at_us, uint64_t now_us)
{
    if (at_us > moment->at_us)
        *moment = (struct backup_moment){at_us, now_us > at_us ? (now_us - at_us) / 1000000 : 0};
}

/* Each host has stamped its own, so ages are compared. A stamp in the future would hide a standstill. */
static void take_archived(struct backup_summary *summary, const Mha__BackupState *state)
{
    struct backup_moment moment = {0};

    take_newer(&moment, state->archived_us, state->now_us);
    if (!moment.at_us || moment.at_us > state->now_us + ARCHIVE_SLACK_S * 1000000 ||
        (summary->archived.at_us && moment.age_s >= summary->archived.age_s))
        return;
    summary->archived = moment;
    summary->position = state->position;
}

/* An older program on another host names the same verification without its outcome. */
static void take_verified(struct backup_summary *summary, const Mha__BackupState *state, uint64_t now_us)
{
    if (state->verified_us > summary->verified.at_us ||
        (state->verified_us == summary->verified.at_us && (state->restored || state->why_only_read[0]))) {
        summary->restored = state->restored;
        summary->why_only_read = state->why_only_read;
    }
    take_newer(&summary->verified, state->verified_us, now_us);
}

bool backup_summarise(const Mha__StatusReply *status, struct backup_summary *out)
{
    *out = (struct backup_summary){.position = "", .why_only_read = ""};
    for (size_t i = 0; i < status->n_nodes; i++)
        if (report_authority(status, status->nodes[i]) > report_authority(status, out->reference))
            out->reference = status->nodes[i];
    if (!out->reference)
        return false;
    out->line = out->reference->backup->line;
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__BackupState *state = status->nodes[i]->backup, *reference = out->reference->backup;
        if (!state || !same_place(state->repository, reference->repository) ||
            strcmp(state->identity, reference->identity) != 0)
            continue;
        take_archived(out, state);
        take_verified(out, state, reference->now_us);
        if (!out->line)
            out->line = state->line;
        if (state->line == out->line)
            take_newer(&out->copied, state->copied_us, reference->now_us);
    }
    return true;
}

const char *backup_outcome(bool restored)
{
    return restored ? "restored" : "read";
}

static void add_age(char *text, const char *what, struct backup_moment moment, const char *otherwise)
{
    text_append(text, BACKUP_LINE_BYTES, "%s", text[0] ? ", " : "");
    if (moment.at_us)
        text_append(text, BACKUP_LINE_BYTES, "%s %s ago", what, span(moment.age_s).text);
    else
        text_append(text, BACKUP_LINE_BYTES, "no %s %s", what, otherwise);
}

void backup_describe_ages(const struct backup_summary *summary, char text[BACKUP_LINE_BYTES])
{
    text[0] = '\0';
    add_age(text, "log", summary->archived, "reported");
    add_age(text, summary->reference->backup->copy_unsigned ? "unsigned full copy" : "full copy",
            summary->copied, summary->line ? "yet" : "reported");
    if (summary->verified.at_us)
        add_age(text, summary->restored ? "restored" : "only read", summary->verified, "");
    else if (summary->reference->backup->verify_days)
        add_age(text, "verification", summary->verified, summary->line ? "yet" : "reported");
}

bool backup_describe_task(const Mha__NodeStatus *node, char text[BACKUP_LINE_BYTES])
{
    if (!is_current(node) || !node->backup->phase[0])
        return false;
    snprintf(text, BACKUP_LINE_BYTES, "%s", node->backup->phase);
    status_append_progress(node->backup->done_bytes, node->backup->total_bytes, text, BACKUP_LINE_BYTES);
    if (node->backup->left_s)
        text_append(text, BACKUP_LINE_BYTES, ", %s left", span(node->backup->left_s).text);
    return true;
}

/* ---- faults ---- */

struct search {
    const Mha__StatusReply *status;
    struct backup_summary summary;
    struct findings *out;
};

static void judge_errors(struct search *search, const Mha__NodeStatus *node)
{
    const Mha__NodeStatus *reference = search->summary.reference;
    const Mha__BackupState *state = node->backup;

    if (state->archive_error[0] && state->failing_s >= BACKUP_GRACE_S)
        finding_add(
            search->out, FOUND(FINDING_BACKUP_ARCHIVE, .node = node->name),
            REMEDY(REMEDY_READ_LOG, READ_JOURNAL, node->name, "remove the cause; the service keeps trying"),
            "%s: %s",
            node == status_primary(search->status) ? "archiving fails"
                                                   : "this host could not archive after a failover",
            state->archive_error);
    if (state->copy_error[0])
        finding_add(search->out, FOUND(FINDING_BACKUP_COPY, .node = node->name),
                    COPY_NOW "   (" AFTER_THE_CAUSE ")", "the last full copy failed: %s", state->copy_error);
    /* Every host repeats a failure that is recorded in the repository. */
    if (state->verify_error[0] &&
        (node == reference || strcmp(state->verify_error, reference->backup->verify_error) != 0))
        finding_add(search->out, FOUND(FINDING_BACKUP_VERIFY, .node = node->name),
                    BACKUP_VERIFY_NOW "   (if a file is damaged or missing, run " COPY_NOW " first)",
                    "the last verification failed: %s", state->verify_error);
    if (state->prune_error[0])
        finding_add(search->out, FOUND(FINDING_BACKUP_PRUNE, .node = node->name),
                    REMEDY(REMEDY_RESTART_SERVICE, RESTART_SERVICE, node->name, AFTER_THE_CAUSE),
                    "old backups could not be removed: %s", state->prune_error);
}

/* A name that a shell would change, or with hidden credentials, is left for the operator to fill in. */
void backup_suggest_init(const char *repository, const char *from, bool second, char remedy[REMEDY_BYTES])
{
    bool plain = repository[0] && !strpbrk(repository, " !\"#$&'()*;<>?[\\]`{|}~");
    const char *which = second ? "-second" : "";

    snprintf(remedy, REMEDY_BYTES,
             "mhactl backup init %s --key backup%s.key%s   (with the %s copied from %s)",
             plain ? repository : "REPOSITORY", which,
             repository[0] == 'r' ? SPRINTF(" --rclone-config rclone%s.conf", which) : "",
             repository[0] == 'r' ? "files" : "key", from);
}

static void judge_host(struct search *search, const Mha__NodeStatus *node)
{
    const Mha__NodeStatus *reference = search->summary.reference;
    const Mha__BackupState *state = node->backup;
    char remedy[REMEDY_BYTES];

    backup_suggest_init(reference->backup->repository, reference->name, reference->backup->second, remedy);
    if (!state) {
        finding_add(
            search->out, FOUND(FINDING_BACKUP_MISSING, .node = node->name), remedy,
            "backups are set up on %s but not here: nothing is archived while this node is the primary",
            reference->name);
        return;
    }
    if (!is_current(node)) {
        finding_add(search->out, FOUND(FINDING_BACKUP_SILENT, .node = node->name),
                    REMEDY(REMEDY_READ_LOG,
                           "systemctl enable mha4rdb-backup && " RESTART_SERVICE
                           "   (if it does not start, " READ_JOURNAL " says why)",
                           node->name),
                    "mha4rdb-backup has not reported for %s%s", state->repository[0] ? "" : "at least ",
                    span(state->silent_s).text);
        return;
    }
    if (state->repository[0] && !same_place(state->repository, reference->backup->repository))
        finding_add(search->out, FOUND(FINDING_BACKUP_DIFFERS, .node = node->name), remedy,
                    "the repository is %s here, but %s on %s", state->repository,
                    reference->backup->repository, reference->name);
    else if (state->repository[0] && strcmp(state->identity, reference->backup->identity) != 0)
        finding_add(
            search->out, FOUND(FINDING_BACKUP_DIFFERS, .node = node->name), remedy,
            "the identity in backup.conf differs from that on %s, and the repository accepts only one",
            reference->name);
    else if (state->keep_days && (state->keep_days != reference->backup->keep_days ||
                                  state->keep_monthly != reference->backup->keep_monthly))
        finding_add(
            search->out, FOUND(FINDING_BACKUP_DIFFERS, .node = node->name),
            REMEDY(REMEDY_RESTART_SERVICE, RESTART_SERVICE, node->name,
                   "once backup.conf is the same on all hosts"),
            "keep_days and keep_monthly are %u and %u here, but %u and %u on %s; whichever host is the "
            "primary removes backups by its own settings",
            state->keep_days, state->keep_monthly, reference->backup->keep_days,
            reference->backup->keep_monthly, reference->name);
    judge_errors(search, node);
}

/* Only the time for which this primary has been open counts against it. */
static void judge_archive(struct search *search)
{
    const Mha__NodeStatus *primary = status_primary(search->status);
    const struct backup_moment *archived = &search->summary.archived;
    const Mha__BackupState *state = primary && is_heard(primary) ? primary->backup : NULL;
    uint64_t limit_s = state ? (uint64_t)state->interval_s + ARCHIVE_SLACK_S : 0;

    if (!state || state->primary_s <= limit_s || (archived->at_us && archived->age_s <= limit_s))
        return;
    finding_add(search->out, FOUND(FINDING_BACKUP_BEHIND, .node = primary->name),
                state->unsettled ? "mhactl status   (the primary must lead, and hear from its sync set)"
                                 : REMEDY(REMEDY_READ_LOG, READ_JOURNAL, primary->name,
                                          "deal with this host's other backup findings first"),
                "the archive is %s%s behind%s", archived->at_us ? "" : "at least ",
                span(archived->at_us ? archived->age_s : state->primary_s).text,
                state->unsettled ? ": the agent knows of no position that is safe from a failover" : "");
}

static void judge_schedule(struct search *search)
{
    const struct backup_summary *summary = &search->summary;
    const Mha__BackupState *state = summary->reference->backup;
    uint64_t copy_every_s = state->copy_every_s ? state->copy_every_s : DAY_S;
    uint64_t unverified_s = summary->verified.at_us ? summary->verified.age_s : state->unverified_s;

    if (summary->line && !summary->copied.at_us)
        finding_add(search->out, FOUND(FINDING_BACKUP_COPY),
                    COPY_NOW "   (unless mhactl status shows a copy under way)",
                    "line %u has no full copy yet, so the current data cannot be restored", summary->line);
    else if (summary->copied.age_s > copy_every_s + MIN(MAX(copy_every_s, HOUR_S), COPY_SLACK_S))
        finding_add(search->out, FOUND(FINDING_BACKUP_COPY), COPY_NOW, "the newest full copy is %s old",
                    span(summary->copied.age_s).text);
    if (state->verify_days && unverified_s > state->verify_days * DAY_S + DAY_S)
        finding_add(search->out, FOUND(FINDING_BACKUP_VERIFY), BACKUP_VERIFY_NOW,
                    "no verification has succeeded for %s, and verify_days is %u", span(unverified_s).text,
                    state->verify_days);
}

/* Every host reads the same in the repository. */
static void judge_coverage(struct search *search)
{
    const Mha__BackupState *state = search->summary.reference->backup;

    if (state->gap[0])
        finding_add(search->out, FOUND(FINDING_BACKUP_GAP),
                    COPY_NOW "   (unless mhactl status shows a copy under way)",
                    "the current data cannot be restored until there is a new full copy, because %s",
                    state->gap);
    if (state->incomplete)
        finding_add(search->out, FOUND(FINDING_BACKUP_UNCOVERED), COPY_NOW "   (" AFTER_THE_CAUSE ")",
                    "the backups do not cover %s", state->uncovered);
}

static void judge_repository(const Mha__StatusReply *status, struct findings *out)
{
    struct search search = {.status = status, .out = out};

    if (!backup_summarise(status, &search.summary))
        return;
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        if (node->kind != MHA__MEMBER_KIND__MEMBER_DATA)
            continue;
        if (is_heard(node) && !node_is_in_maintenance(status, node))
            judge_host(&search, node);
    }
    judge_archive(&search);
    judge_schedule(&search);
    judge_coverage(&search);
}

/* ---- the second repository ---- */

void backup_turn_to_second(const Mha__StatusReply *status)
{
    for (size_t i = 0; status && i < status->n_nodes; i++) {
        Mha__NodeStatus *node = status->nodes[i];
        Mha__BackupState *first = node->backup;

        if (first ? first->second : !node->second_backup || !node->second_backup->second)
            continue;
        node->backup = node->second_backup;
        node->second_backup = first;
    }
}

const Mha__StatusReply *backup_view_second(const Mha__StatusReply *status, struct backup_second_view *out)
{
    out->status = *status;
    out->status.n_nodes = MIN(status->n_nodes, BACKUP_NODES_MAX);
    out->status.nodes = out->pointers;
    for (size_t i = 0; i < out->status.n_nodes; i++) {
        out->nodes[i] = *status->nodes[i];
        out->pointers[i] = &out->nodes[i];
    }
    backup_turn_to_second(&out->status);
    return &out->status;
}

/* They have one name, so that a script or an alert for the first repository's goes on meaning that. */
static void judge_second(const Mha__StatusReply *status, struct findings *out)
{
    struct backup_second_view view;
    struct findings found = {0};

    judge_repository(backup_view_second(status, &view), &found);
    for (size_t i = 0; i < found.count; i++) {
        const Mha__Finding *fault = found.items[i];
        const char *command = text_after(fault->remedy, "mhactl backup ");
        int verb = command ? (int)strcspn(command, " ") : 0;
        bool is_first = true;

        for (size_t k = 0; k < i; k++)
            is_first &= strcmp(found.items[k]->node, fault->node) != 0;
        if (is_first)
            finding_add(out, FOUND(FINDING_BACKUP_SECOND, .node = fault->node),
                        command ? SPRINTF("mhactl backup %.*s --second%s", verb, command, command + verb)
                                : fault->remedy,
                        "the second repository: %s", fault->problem);
    }
    out->incomplete |= found.incomplete;
    findings_free(&found);
}

void backup_find_faults(const Mha__StatusReply *status, struct findings *out)
{
    judge_repository(status, out);
    judge_second(status, out);
}
