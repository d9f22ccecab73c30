#include "backup/base/command.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/foreign.h"
#include "common/base/message.h"
#include "common/net/control_client.h"
#include "common/status/backup.h"

#define GLANCE_MS 200

enum error_code command_ask_agent(const struct command *command, const ProtobufCMessage *body,
                                  uint32_t timeout_ms, Mha__ControlReply **reply, struct error *err)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;

    message_set_body(&request.base, body);
    request.by = (char *)control_client_user();
    if (command->options.reason)
        request.reason = (char *)command->options.reason;
    *reply = NULL;
    TRY(control_client_ask_once(command->settings.control_socket, &request, timeout_ms, reply, err));
    if (command->settings.second)
        backup_turn_to_second((*reply)->status);
    if (!(*reply)->error[0])
        return ERR_OK;
    error_set(err, ERR_REFUSED, "%s", (*reply)->error);
    control_client_reply_free(*reply);
    *reply = NULL;
    return ERR_REFUSED;
}

uint64_t command_commits_wait_ms(const struct command *command)
{
    Mha__StatusRequest request = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    const Mha__NodeStatus *primary;
    struct error ignored;
    uint64_t wait_ms = 0;

    if (command_ask_agent(command, &request.base, GLANCE_MS, &reply, &ignored) != ERR_OK)
        return 0;
    primary = reply->status ? status_primary(reply->status) : NULL;
    if (primary && primary->reachable && !primary->self && primary->database)
        for (size_t i = 0; i < reply->status->n_nodes; i++)
            if (reply->status->nodes[i]->self && reply->status->nodes[i]->in_sync)
                wait_ms = primary->database->acknowledgement_wait_ms;
    control_client_reply_free(reply);
    return wait_ms;
}

static enum error_code become_user(struct command_user user, struct error *err)
{
    const struct passwd *entry;

    if (user.uid == geteuid())
        return ERR_OK;
    entry = getpwuid(user.uid);
    if ((entry ? initgroups(entry->pw_name, user.gid) : setgroups(0, NULL)) != 0 || setgid(user.gid) != 0 ||
        setuid(user.uid) != 0 || chdir("/") != 0)
        return error_set(err, ERR_IO, "cannot switch to user %u: %s", user.uid, strerror(errno));
    setenv("HOME", entry ? entry->pw_dir : "/", 1); /* libpq fails where it may not look for certificates */
    return ERR_OK;
}

struct command_user command_service_user(const struct command *command)
{
    struct file_owner owner;

    if (geteuid() == 0 && command->settings.member && foreign_find_owner(command->settings.data_dir, &owner))
        return (struct command_user){owner.uid, owner.gid};
    return (struct command_user){geteuid(), getegid()};
}

enum error_code command_become_service(const struct command *command, struct error *err)
{
    return become_user(command_service_user(command), err);
}

struct errand {
    struct command_user user;
    command_work *work;
    void *context;
    int ends[2];
};

static bool do_errand(void *context)
{
    const struct errand *errand = context;
    pid_t parent = getppid();
    struct error result = {0};

    result.code = become_user(errand->user, &result);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) /* a change of user clears it */
        return false;
    if (result.code == ERR_OK)
        result.code = errand->work(errand->context, &result);
    fflush(NULL);
    return send(errand->ends[1], &result, sizeof result, MSG_NOSIGNAL) >= 0;
}

enum error_code command_fork(struct command_child *child, struct command_user user, command_work *work,
                             void *context, struct error *err)
{
    struct errand errand = {.user = user, .work = work, .context = context};
    enum error_code code;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, errand.ends) != 0)
        return error_set(err, ERR_IO, "socketpair: %s", strerror(errno));
    fflush(NULL);
    code = child_fork(&child->process, "a part of the command", -1, do_errand, &errand, err);
    child->result = errand.ends[0];
    close(errand.ends[1]);
    if (code != ERR_OK)
        close(child->result);
    return code;
}

enum error_code command_join(struct command_child *child, struct error *err)
{
    pid_t pid = child->process.pid;
    struct error result;
    int status = 0;
    ssize_t got;

    if (task_wait(child->result, POLLIN, TASK_FOR_EVER, NULL) != ERR_OK)
        kill(pid, SIGTERM);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        kill(pid, SIGKILL); /* the second Ctrl-C */
    got = recv(child->result, &result, sizeof result, MSG_DONTWAIT);
    close(child->result);
    child_leave(&child->process);
    if (got != sizeof result)
        return error_set(err, ERR_IO, "process %d ended unexpectedly: %s", pid,
                         WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : "it gave no result");
    return result.code == ERR_OK ? ERR_OK
                                 : error_set(err, result.code, "%.*s", ERROR_TEXT_BYTES - 1, result.text);
}

enum error_code command_work_as(struct command_user user, command_work *work, void *context,
                                struct error *err)
{
    struct command_child child = {0};

    TRY(command_fork(&child, user, work, context, err));
    return command_join(&child, err);
}

enum error_code command_confirm(const struct command *command, struct error *err)
{
    const char *cluster = command->settings.cluster;
    char line[256] = "", answer[256] = "";

    if (command->options.yes)
        return ERR_OK;
    if (!isatty(STDIN_FILENO))
        return error_set(err, ERR_REFUSED, "nothing was changed; to confirm without a terminal, add --yes");
    printf("Type the cluster's name to go on: ");
    fflush(stdout);
    if (fgets(line, sizeof line, stdin) && sscanf(line, "%255s", answer) == 1 && strcmp(answer, cluster) == 0)
        return ERR_OK;
    return error_set(err, ERR_REFUSED, "nothing was changed, as the answer was not \"%s\"", cluster);
}
