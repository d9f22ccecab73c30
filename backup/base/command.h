/* command.h - what the commands of mha4rdb-backup share. `mhactl backup` and `mhactl restore` run them. */
#ifndef MHA_BACKUP_BASE_COMMAND_H
#define MHA_BACKUP_BASE_COMMAND_H

#include <sys/types.h>

#include "backup/base/settings.h"
#include "common/base/child.h"
#include "control.pb-c.h"

struct backup_kind;

/* The command line; common/usage/backup_usage.c says which command takes which option. NULL: not given. */
struct command_options {
    const char *argument, *datadir;
    const char *to, *skip, *into, *line, *from, *key, *cluster, *rclone_config;
    const char *since, *table, *database, *as, *reason;
    bool over, no_undo, old_primary_is_off, yes, check, take_over, json, allow_unsigned, full, replace;
    bool second, add_only, new_key;
    const char *keep_days, *keep_monthly;
};

struct command {
    struct backup_settings settings; /* with --from, --key, --cluster and --rclone-config applied */
    const struct backup_kind *kind;
    struct command_options options;
};

/* A command prints its results on standard output. Its error is printed for it; ERR_INVALID is a usage error.
 */
typedef enum error_code command_run(struct command *command, struct error *err);

/* Asks the local agent; `body` is one of ControlRequest's. ERR_REFUSED has the agent's error. Free *reply with
 * control_client_reply_free. */
enum error_code command_ask_agent(const struct command *command, const ProtobufCMessage *body,
                                  uint32_t timeout_ms, Mha__ControlReply **reply, struct error *err);
/* For how long the oldest commit on another host has waited, if it can be waiting for this node; otherwise 0. */
uint64_t command_commits_wait_ms(const struct command *command);
/* Root becomes the owner of the agent's data_dir for good, so that the service can use what it writes.
 * Nothing happens to other users, or on a host without an agent. */
enum error_code command_become_service(const struct command *command, struct error *err);

struct command_user {
    uid_t uid;
    gid_t gid;
};

/* Who command_become_service would become. */
struct command_user command_service_user(const struct command *command);

typedef enum error_code command_work(void *context, struct error *err);

struct command_child {
    struct child process;
    int result;
};

/* Starts `work` in a child process as `user`. The child dies with this process. */
enum error_code command_fork(struct command_child *child, struct command_user user, command_work *work,
                             void *context, struct error *err);
/* Waits for its result, and passes a cancellation on. */
enum error_code command_join(struct command_child *child, struct error *err);
/* Both. */
enum error_code command_work_as(struct command_user user, command_work *work, void *context,
                                struct error *err);

/* Asks on the terminal for the cluster's name, unless --yes was given. ERR_REFUSED without it. */
enum error_code command_confirm(const struct command *command, struct error *err);

#endif
