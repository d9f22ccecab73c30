/* mha4rdb-kube - the operator, and process 1 of its pods. */
#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/program.h"
#include "kube/backup/backup.h"
#include "kube/declared/declared.h"
#include "kube/operator/operator.h"
#include "kube/pod/certificate.h"
#include "kube/pod/pod.h"
#include "kube/reporter/reporter.h"

static const struct {
    const char *name, *summary;
    /* One of these; they return the exit status. */
    int (*run)(int argc, char **argv); /* argv[0] is the command */
    int (*run_without_arguments)(void);
} commands[] = {
    {"operator", "manage MysqlCluster and DatabaseCluster resources", .run = operator_main},
    {"install", "copy the programs into a pod", .run = install_main},
    {"pod", "run as process 1 of a pod", .run_without_arguments = pod_main},
    {"prepare", "configure this pod, and initialise its volume", .run = prepare_main},
    {"server", "start, stop or kill this pod's server", .run = server_main},
    {"application", "check or set up the application's account", .run = application_main},
    {"declared", "apply spec.databases and spec.accounts", .run_without_arguments = declared_main},
    {"certificate", "have this pod's server load renewed certificates",
     .run_without_arguments = certificate_main},
    {"secret", "follow edits of the key and the passwords", .run_without_arguments = secret_main},
    {"sql", "run the server's client as its superuser", .run = sql_main},
    {"dump", "print the application's database as SQL", .run = dump_main},
    {"disconnect", "end the clients' sessions on a former primary", .run_without_arguments = disconnect_main},
    {"reporter", "connect this pod's agent with the Kubernetes API", .run_without_arguments = reporter_main},
    {"backup", "run this pod's backup service", .run = kube_backup_main},
    {"restore", "restore a new cluster's data into a directory", .run = kube_restore_main},
};
#define COMMANDS (sizeof commands / sizeof commands[0])

/* An object that silently lacks a field must never be sent, nor decided on. */
static void *allocate_or_exit(size_t size)
{
    void *memory = malloc(size);

    if (!memory) {
        log_error("out of memory");
        _Exit(PROGRAM_EXIT_FATAL);
    }
    return memory;
}

int main(int argc, char **argv)
{
    const char *command = argc > 1 ? argv[1] : "";
    bool help = strcmp(command, "-h") == 0 || strcmp(command, "--help") == 0;

    log_open("mha4rdb-kube", LOG_LEVEL_INFO);
    json_set_alloc_funcs(allocate_or_exit, free);
    signal(SIGPIPE, SIG_IGN);
    if (strcmp(command, "-V") == 0 || strcmp(command, "--version") == 0)
        return puts("mha4rdb-kube " MHA_VERSION) < 0;
    for (size_t i = 0; i < COMMANDS; i++) {
        if (strcmp(command, commands[i].name) != 0)
            continue;
        if (commands[i].run)
            return commands[i].run(argc - 1, argv + 1);
        if (argc == 2)
            return commands[i].run_without_arguments();
        log_error("%s takes no arguments", command);
        return PROGRAM_EXIT_USAGE;
    }
    fputs("usage: mha4rdb-kube COMMAND\n\n", help ? stdout : stderr);
    for (size_t i = 0; i < COMMANDS; i++)
        fprintf(help ? stdout : stderr, "  %-12s %s\n", commands[i].name, commands[i].summary);
    return help ? 0 : PROGRAM_EXIT_USAGE;
}
