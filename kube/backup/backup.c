#include "kube/backup/backup.h"

#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>

#include "common/base/clock.h"
#include "common/base/edit.h"
#include "common/base/message.h"
#include "common/base/note.h"
#include "common/base/program.h"
#include "common/net/control_client.h"
#include "kube/api/object.h"
#include "kube/backup/render.h"
#include "kube/backup/runner.h"

#define AGENT_MS 5000
#define PAUSE_MS 1000u
#define PAUSE_MAX_MS 15000u

struct backup {
    struct kube_pod pod;
    struct runner runner;
    struct owner_facts facts;
    Mha__ControlReply *reply; /* holds facts.view.status */
    struct error warning;     /* what is wrong without stopping the backups */
    char authority[4096];
};

static enum error_code configure_runner(struct backup *backup, const char *identity, struct error *err)
{
    struct text more = {0};
    enum error_code code;

    render_backup_settings(backup->runner.section, object_text(backup->pod.spec, "engine"), &more,
                           &backup->warning);
    if (identity)
        conf_set_string(&more, "identity", identity);
    code = more.failed ? error_set(err, ERR_NO_MEMORY, "out of memory")
                       : runner_configure(&backup->runner, more.data, err);
    text_free(&more);
    return code;
}

static enum error_code ask_agent(struct backup *backup, struct error *err)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    struct status_view *view = &backup->facts.view;

    message_set_body(&request.base, &status.base);
    control_client_reply_free(backup->reply);
    backup->reply = NULL;
    if (control_client_ask_once(CONTROL_SOCKET, &request, AGENT_MS, &backup->reply, err) != ERR_OK ||
        backup->reply->error[0])
        return error_set(err, ERR_BUSY, "this pod's agent is not responding");
    *view = (struct status_view){.status = backup->reply->status};
    view->now_us = view->heard_us = clock_now_us();
    if (!status_view_self(view) || !view->status->formed)
        return error_set(err, ERR_BUSY, "this pod is not a member yet");
    return ERR_OK;
}

/* The status comes first, so that a pod that uses the repository in it has created that before we look. */
static enum error_code gather_facts(struct backup *backup, struct error *err)
{
    TRY(ask_agent(backup, err));
    TRY(runner_run(&backup->runner, (const char *[]){"for-owner", NULL}, RUNNER_QUIET, err));
    backup->facts.owner = (struct identity){0};
    sscanf(backup->runner.said, "%32s", backup->facts.owner.text);
    backup->facts.record = runner_read_record();
    return ERR_OK;
}

static enum error_code claim_repository(struct backup *backup, struct identity identity, struct error *err)
{
    backup->facts.owner = identity;
    return runner_run(&backup->runner, (const char *[]){"for-claim", identity.text, NULL}, RUNNER_QUIET, err);
}

static enum error_code settle_owner(struct backup *backup, struct error *err)
{
    switch (owner_decide(&backup->facts)) {
    case OWNER_USE:
        break;
    case OWNER_CLAIM:
        return claim_repository(backup, owner_identity(&backup->facts), err);
    case OWNER_WAIT:
        return error_set(err, ERR_NOT_LEADER, "the primary has not set up the repository");
    case OWNER_UNSHARED:
        return error_set(
            err, ERR_REFUSED,
            "%s does not see the backups that another pod makes in %s; all pods need the same storage",
            backup->pod.name, backup->runner.repository);
    case OWNER_FOREIGN:
        return error_set(err, ERR_REFUSED,
                         "the repository belongs to another cluster named %s, perhaps an earlier one; name "
                         "another in spec.backup. "
                         "To lock that cluster out and let its backups expire, run: kubectl exec -n %s %s "
                         "-- " KUBE_PROGRAMS "/bin/mha4rdb-kube backup --take-over",
                         backup->pod.cluster, backup->pod.namespace, backup->pod.name);
    }
    return ERR_OK;
}

static enum error_code serve_backups(struct backup *backup, struct error *err)
{
    const struct owner_facts *facts = &backup->facts;

    TRY(configure_runner(backup, NULL, err));
    TRY(gather_facts(backup, err));
    TRY(settle_owner(backup, err));
    TRY(runner_write_record(&(struct owner_record){facts->owner, status_view_self(&facts->view)->id}, err));
    TRY(configure_runner(backup, facts->owner.text, err));
    kube_note_write(KUBE_NOTE_BACKUP, backup->warning.text);
    return runner_run(&backup->runner, (const char *[]){NULL}, RUNNER_LOG, err);
}

/* The Secret has been edited, or was lost and has been generated again. */
static void explain_wrong_key(const struct backup *backup, struct error *err)
{
    const char *found = strstr(err->text, " is the wrong key for ");

    if (found)
        error_set(
            err, ERR_REFUSED,
            "no backups are made, because backup.key of the Secret %s-mha4rdb%s. Put the old key back. If "
            "it is lost, those backups cannot be read: name another repository in spec.backup",
            backup->pod.cluster, SPRINTF("%s", found));
}

static void keep_serving(struct backup *backup)
{
    struct error err;

    for (unsigned pause_ms = 0; runner_pause(pause_ms);) {
        enum error_code code = serve_backups(backup, &err);

        if (code != ERR_OK)
            explain_wrong_key(backup, &err);
        /* Waiting for the cluster gets no note, which would hide what the primary has to say. */
        if (code != ERR_OK)
            kube_note_write(KUBE_NOTE_BACKUP, code == ERR_BUSY || code == ERR_NOT_LEADER ? "" : err.text);
        /* Requests to a bucket cost money; those to the agent do not. */
        pause_ms = code == ERR_BUSY ? PAUSE_MS : MIN(pause_ms + PAUSE_MS, PAUSE_MAX_MS);
    }
}

static enum error_code take_over_repository(struct backup *backup, struct error *err)
{
    struct identity ours;

    TRY(gather_facts(backup, err));
    ours = owner_decide(&backup->facts) == OWNER_USE ? backup->facts.owner : owner_identity(&backup->facts);
    /* Volumes from a snapshot are at an earlier epoch, which only a change of owner allows. */
    if (strcmp(ours.text, backup->facts.owner.text) == 0)
        TRY(claim_repository(backup, (struct identity){"nobody"}, err));
    TRY(claim_repository(backup, ours, err));
    puts("The repository now belongs to this cluster. Its backups begin a new line.");
    return ERR_OK;
}

int kube_backup_main(int argc, char **argv)
{
    struct backup backup = {
        .runner = {.folder = KUBE_ETC, .input = KUBE_BACKUP_INPUT, .key = KUBE_SECRETS "/backup.key"}};
    struct runner *runner = &backup.runner;
    struct error err;
    enum error_code code;

    if (argc > 2 || (argc == 2 && strcmp(argv[1], "--take-over") != 0)) {
        fputs(
            "usage: mha4rdb-kube backup [--take-over]\nFor now, list, find and verify, use mhactl backup.\n",
            stderr);
        return PROGRAM_EXIT_USAGE;
    }
    code = kube_pod_read(&backup.pod, &err);
    if (code == ERR_OK && !(runner->section = object_at(backup.pod.spec, "backup")))
        code = error_set(&err, ERR_INVALID, "this pod makes no backups; set spec.backup");
    if (code == ERR_OK) {
        setpriority(PRIO_PROCESS, 0, KUBE_BACKUP_NICE);
        runner_begin();
        render_repository(runner->section, KUBE_BACKUP_CLAIM, runner->repository, sizeof runner->repository);
        note_read(KUBE_ACCOUNT "/ca.crt", backup.authority, sizeof backup.authority);
        backup.facts = (struct owner_facts){.namespace = backup.pod.namespace,
                                            .authority = backup.authority,
                                            .repository = runner->repository};
        if (argc == 2)
            code = take_over_repository(&backup, &err);
        else
            keep_serving(&backup);
    }
    if (code != ERR_OK)
        fprintf(stderr, "mha4rdb-kube: %s\n", err.text);
    control_client_reply_free(backup.reply);
    kube_pod_free(&backup.pod);
    return code == ERR_OK ? 0 : PROGRAM_EXIT_FATAL;
}
