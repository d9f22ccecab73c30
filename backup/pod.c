#include "backup/pod.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/kind.h"
#include "backup/signing.h"
#include "common/base/program_path.h"

enum error_code pod_print_owner(struct command *command, struct error *err)
{
    struct repository *repository = NULL;
    struct repository_owner owner = {0};
    enum error_code code = repository_open(&command->settings, &repository, err);

    if (code == ERR_OK)
        code = repository_read_owner(repository, &owner, err);
    if (repository_owner_is_lost(&owner) && !command->options.from) /* the primary claims it */
        owner = (struct repository_owner){0};
    if (code == ERR_OK)
        printf("%s %s\n", owner.identity, owner.kind);
    repository_close(repository);
    return code;
}

enum error_code pod_claim(struct command *command, struct error *err)
{
    struct backup_settings *settings = &command->settings;
    struct repository *repository = NULL;
    struct repository_owner owner;
    enum error_code code;

    if (!command->options.argument)
        return error_set(err, ERR_INVALID, "this command is only for mha4rdb-kube");
    snprintf(owner.identity, sizeof owner.identity, "%s", command->options.argument);
    snprintf(owner.kind, sizeof owner.kind, "%s", command->kind->name);
    owner.signed_only = signing_ask_agent(command);
    strcpy(settings->identity, owner.identity);
    code = repository_open(settings, &repository, err);
    if (code == ERR_OK)
        code = repository_claim(repository, &owner, err);
    if (code == ERR_OK)
        code = repository_check_owner(repository, err);
    repository_close(repository);
    return code;
}

bool pod_is_here(void)
{
    return getenv("MHA4RDB_POD") != NULL;
}

void pod_complete_environment(void)
{
    char path[PATH_MAX];

    if (!pod_is_here())
        return;
    snprintf(path, sizeof path, POD_PROGRAMS "/bin:" POD_PROGRAMS "/libexec:%s",
             getenv("PATH") ?: PROGRAM_PATH_SERVICES);
    setenv("PATH", path, 1);
    setenv("MARIADB_PLUGIN_DIR", POD_PROGRAMS "/lib/plugin", 1);
    setenv("TMPDIR", "/tmp", 0); /* /var/tmp is read-only */
}

enum error_code pod_check_command(const char *verb, const struct command_options *options, struct error *err)
{
    const char *why = NULL;

    if (!pod_is_here())
        return ERR_OK;
    if (options->take_over)
        why = "run this instead: " POD_PROGRAMS "/bin/mha4rdb-kube backup --take-over";
    else if (strcmp(verb, "init") == 0 || strcmp(verb, "off") == 0)
        why = "backups are switched on and off with the resource's spec.backup";
    else if (options->over || strcmp(verb, "release") == 0)
        why = "a backup cannot replace a running cluster's data; create a new cluster with spec.restore";
    else if (strcmp(verb, "for-rebuild") == 0)
        why = "a node is always rebuilt from another; leave out --from-backup";
    else if (!options->from && access(BACKUP_FILE, F_OK) != 0)
        why = "this needs a database pod of a cluster with spec.backup";
    return why ? error_set(err, ERR_REFUSED, "on Kubernetes, %s", why) : ERR_OK;
}
