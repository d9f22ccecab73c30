#include "backup/program.h"

#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/archive/service.h"
#include "backup/base/command.h"
#include "backup/base/task.h"
#include "backup/find.h"
#include "backup/host.h"
#include "backup/init.h"
#include "backup/list.h"
#include "backup/pod.h"
#include "backup/prune.h"
#include "backup/restore/over.h"
#include "backup/restore/restore.h"
#include "backup/restore/seed.h"
#include "backup/verify.h"
#include "common/base/program.h"
#include "common/base/program_path.h"

#define ELSEWHERE "[--from REPOSITORY --key FILE [--cluster NAME] [--rclone-config FILE]]"

struct verb {
    const char *name;
    const char *usage; /* it takes the options that this names, and an argument if this begins with one */
    command_run *run;
    bool works_when_off; /* it needs no repository in backup.conf */
};

static enum error_code restore(struct command *command, struct error *err)
{
    const struct command_options *options = &command->options;

    if (!options->to)
        return error_set(err, ERR_INVALID,
                         "a target is needed: --to latest, a time, or one from `mhactl backup find`");
    if (options->over == (options->into != NULL))
        return error_set(err, ERR_INVALID,
                         "give either --into DIRECTORY, or --over to replace the cluster's data");
    if (!options->over && strstr(options->to, KEPT_PREFIX) == options->to)
        return error_set(
            err, ERR_INVALID,
            "%s is a data directory already, and mhactl status shows where; to read it, copy it and start "
            "a server on the copy",
            options->to);
    return options->over ? restore_over(command, err) : restore_into(command, err);
}

static enum error_code verify(struct command *command, struct error *err)
{
    enum error_code code = backup_verify(command, err);

    service_notify(&command->settings);
    return code;
}

static const struct verb verbs[] = {
    {"init", "REPOSITORY [--key FILE] [--rclone-config FILE] [--take-over] [--yes]", backup_init, true},
    {"now", "", backup_now, false},
    {"off", "", backup_off, true},
    {"list", "[--output table|json] " ELSEWHERE, backup_list, false},
    {"prune", "[--check]", backup_prune, false},
    {"release", "NUMBER [--yes] [--datadir DIRECTORY]", over_release, true},
    {"verify", "[--line NUMBER] [--into DIRECTORY] " ELSEWHERE, verify, false},
    {"find", "--since 2h|TIME [--table DATABASE.TABLE] [--line NUMBER] [--output json] " ELSEWHERE,
     backup_find, false},
    {"restore",
     "--to TARGET [--line NUMBER] [--skip TRANSACTION] --into DIRECTORY | --over [--no-undo] "
     "[--yes] [--reason TEXT] "
     "[--datadir DIRECTORY] [--old-primary-is-off] " ELSEWHERE,
     restore, false},
    /* For other commands of mhactl; not listed. */
    {"for-setup", "KIND [--check] [--datadir DIRECTORY] [--to TARGET] [--line NUMBER] " ELSEWHERE,
     seed_for_setup, false},
    {"for-join", "NODE [--datadir DIRECTORY] " ELSEWHERE, seed_for_join, false},
    {"for-rebuild", "NODE [--datadir DIRECTORY] [--reason TEXT]", seed_for_rebuild, false},
    /* For mha4rdb-kube. */
    {"for-owner", ELSEWHERE, pod_print_owner, false},
    {"for-claim", "IDENTITY", pod_claim, false},
    {0},
};

static void print_usage(FILE *out, const struct verb *only)
{
    for (const struct verb *verb = verbs; verb->name; verb++)
        if (only ? verb == only : strncmp(verb->name, "for-", 4) != 0)
            fprintf(out, "%s mhactl %s%s%s%s\n", only || verb == verbs ? "usage:" : "      ",
                    verb->run == restore ? "" : "backup ", verb->name, verb->usage[0] ? " " : "",
                    verb->usage);
}

static bool takes(const struct verb *verb, const char *option)
{
    for (const char *at = verb->usage; (at = strstr(at, "--")); at += 2)
        if (strcspn(at + 2, " ]") == strlen(option) && strncmp(at + 2, option, strlen(option)) == 0)
            return true;
    return false;
}

/* argv[0] is the verb. Its order is kept, for db_kind_exec. */
static enum error_code read_options(const struct verb *verb, int argc, char **argv,
                                    struct command_options *out, struct error *err)
{
    const char *output = "table";
    const struct {
        const char *name;
        const char **value;
        bool *flag;
    } known[] = {
        {.name = "output", .value = &output},
        {.name = "to", .value = &out->to},
        {.name = "skip", .value = &out->skip},
        {.name = "into", .value = &out->into},
        {.name = "datadir", .value = &out->datadir},
        {.name = "line", .value = &out->line},
        {.name = "from", .value = &out->from},
        {.name = "key", .value = &out->key},
        {.name = "cluster", .value = &out->cluster},
        {.name = "rclone-config", .value = &out->rclone_config},
        {.name = "since", .value = &out->since},
        {.name = "table", .value = &out->table},
        {.name = "reason", .value = &out->reason},
        {.name = "over", .flag = &out->over},
        {.name = "no-undo", .flag = &out->no_undo},
        {.name = "old-primary-is-off", .flag = &out->old_primary_is_off},
        {.name = "yes", .flag = &out->yes},
        {.name = "check", .flag = &out->check},
        {.name = "take-over", .flag = &out->take_over},
    };
    struct option options[sizeof known / sizeof known[0] + 1] = {0};

    for (unsigned i = 0; i < sizeof known / sizeof known[0]; i++)
        options[i] =
            (struct option){.name = known[i].name, .has_arg = known[i].value != NULL, .val = 'o' + (int)i};
    for (int at = 1, got; (got = getopt_long(argc, argv, "-:o:", options, NULL)) != -1; at = optind) {
        if (got == ':' || (optarg && !optarg[0]))
            return error_set(err, ERR_INVALID, "%s needs a value", argv[at]);
        if (got == 1 && !out->argument && !strchr("[-", verb->usage[0]))
            out->argument = optarg;
        else if (got < 'o' || !takes(verb, known[got - 'o'].name))
            return error_set(err, ERR_INVALID, "%s is not understood%s", argv[at],
                             got == 1 ? "; put a value with spaces in quotes" : "");
        else if (known[got - 'o'].flag)
            *known[got - 'o'].flag = true;
        else
            *known[got - 'o'].value = optarg;
    }
    out->json = strcmp(output, "json") == 0;
    if (!out->json && strcmp(output, "table") != 0)
        return error_set(err, ERR_INVALID, "-o %s: the output format must be \"table\" or \"json\"", output);
    return ERR_OK;
}

static enum error_code apply_options(struct command *command, struct error *err)
{
    const struct command_options *options = &command->options;
    struct backup_settings *settings = &command->settings;
    enum error_code code = ERR_OK;

    if (options->argument && !options->from) /* init copies these files instead */
        return ERR_OK;
    if (options->cluster)
        snprintf(settings->cluster, sizeof settings->cluster, "%s", options->cluster);
    if (options->from)
        code = backup_settings_set_repository(settings, options->from, err);
    if (code == ERR_OK && options->key)
        code = backup_absolute_path(options->key, settings->key_file, err);
    if (code == ERR_OK && options->rclone_config)
        code = backup_absolute_path(options->rclone_config, settings->rclone_config, err);
    return code;
}

static bool is_missing(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

static enum error_code check_source(const struct command *command, struct error *err)
{
    const struct backup_settings *settings = &command->settings;

    if (!command->options.key && is_missing(settings->key_file))
        return error_set(err, ERR_INVALID,
                         "--from needs the key that `mhactl backup init` created: --key FILE");
    if (settings->repository[0] != '/' && !command->options.rclone_config &&
        is_missing(settings->rclone_config))
        return error_set(err, ERR_INVALID, "--from needs the remote's configuration: --rclone-config FILE");
    return host_check_tools(settings, NULL, err);
}

/* Says what is there instead. */
static enum error_code refuse_cluster(const struct backup_settings *settings, struct error *err)
{
    struct backup_settings any = *settings;

    any.cluster[0] = '\0';
    if (repository_find_cluster(&any, err) == ERR_OK)
        error_set(err, ERR_REFUSED, "%s holds those of %s; give --cluster %s", any.repository, any.cluster,
                  any.cluster);
    return error_prefix(err, "found no backups of a cluster named %s", settings->cluster);
}

/* A host without an agent learns the kind of server from the repository. */
static enum error_code ask_repository(struct backup_settings *settings, struct error *err)
{
    struct repository *repository = NULL;
    struct repository_owner owner = {0};
    enum error_code code = settings->cluster[0] ? ERR_OK : repository_find_cluster(settings, err);

    if (code == ERR_OK)
        code = repository_open(settings, &repository, err);
    if (code == ERR_OK)
        code = repository_read_owner(repository, &owner, err);
    repository_close(repository);
    if (code != ERR_OK)
        return code;
    if (!owner.identity[0])
        return refuse_cluster(settings, err);
    if (settings->member && strcmp(owner.kind, settings->database.kind->name) != 0)
        return error_set(err, ERR_REFUSED, "these are backups of %s, but this host runs %s", owner.kind,
                         settings->database.kind->name);
    settings->database.kind = db_kind_find(owner.kind);
    return settings->database.kind
               ? ERR_OK
               : error_set(err, ERR_NEWER, "these are backups of %s; upgrade mha4rdb to read them",
                           owner.kind);
}

static enum error_code choose_kind(struct command *command, const struct backup_kind *const *kinds,
                                   char **argv, struct error *err)
{
    const struct db_kind *kind = command->settings.database.kind;

    for (; *kinds; kinds++)
        if (strcmp((*kinds)->name, kind->name) == 0) {
            command->kind = *kinds;
            return ERR_OK;
        }
    if (kind->programs)
        return error_set(err, ERR_REFUSED, "backups of %s are not supported", kind->words.product);
    return db_kind_exec(kind, argv, err);
}

static enum error_code prepare(struct command *command, const char *path, bool works_when_off,
                               struct error *err)
{
    struct backup_settings *settings = &command->settings;
    char absolute[BACKUP_PATH_BYTES];
    enum error_code code = backup_absolute_path(path, absolute, err);

    if (code == ERR_OK)
        code = backup_settings_read(absolute, settings, err);
    if (code == ERR_OK)
        code = apply_options(command, err);
    if (code != ERR_OK)
        return code;
    log_open("mha4rdb-backup", settings->log_level);
    if (command->options.from)
        return check_source(command, err) ?: ask_repository(settings, err);
    if (!settings->member)
        return error_set(err, ERR_REFUSED,
                         "%s does not exist; run this on a database host of the cluster, or read backups "
                         "from here with --from REPOSITORY --key FILE",
                         settings->agent_path);
    if (!settings->configured && !works_when_off)
        return error_set(err, ERR_REFUSED,
                         "backups are not set up on this host; run `mhactl backup init REPOSITORY`");
    return ERR_OK;
}

/* In the place of any remedy that is meant for the service. */
static void advise_root(struct error *err)
{
    char *at = strstr(err->text, strerror(EACCES));

    if (!at)
        return;
    at[strcspn(at, ";")] = '\0';
    text_append(err->text, sizeof err->text, "; run this as root");
}

static int run_verb(struct command *command, const char *path, int first, int argc, char **argv,
                    const struct backup_kind *const *kinds)
{
    const struct verb *verb = verbs;
    bool is_root = geteuid() == 0; /* some commands become another user */
    struct error err = {0};
    enum error_code code;

    while (verb->name && strcmp(verb->name, argv[first]) != 0)
        verb++;
    if (strcmp(argv[argc - 1], "--help") == 0 || strcmp(argv[argc - 1], "-h") == 0) {
        print_usage(stdout, verb->name ? verb : NULL);
        return 0;
    }
    code = verb->name ? read_options(verb, argc - first, argv + first, &command->options, &err)
                      : error_set(&err, ERR_INVALID, "there is no backup command \"%s\"", argv[first]);
    if (code != ERR_OK) {
        fprintf(stderr, "mhactl: %s\n", err.text);
        print_usage(stderr, verb->name ? verb : NULL);
        return PROGRAM_EXIT_USAGE;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    task_begin();
    task_show_progress(task_print_progress);
    code = pod_check_command(verb->name, &command->options, &err);
    if (code == ERR_OK)
        code = prepare(command, path, verb->works_when_off, &err);
    if (code == ERR_OK)
        code = choose_kind(command, kinds, argv, &err);
    if (code == ERR_OK)
        code = verb->run(command, &err);
    if (code == ERR_OK)
        return 0;
    if (!is_root && !pod_is_here())
        advise_root(&err);
    fprintf(stderr, "mhactl: %s\n", err.text);
    return code == ERR_INVALID ? PROGRAM_EXIT_USAGE : PROGRAM_EXIT_FATAL;
}

static int run_service(struct command *command, int argc, char **argv, const struct backup_kind *const *kinds)
{
    struct program program = {
        .name = "mha4rdb-backup",
        .config_path = BACKUP_FILE,
        .usage = "usage: mha4rdb-backup [-c FILE] [-t | -T | -V | -h | COMMAND]\n"
                 "Archives the log and makes full copies. `mhactl backup` lists the commands.\n"};
    struct error err = {0};
    int status;

    if (!program_read_options(&program, argc, argv, &status))
        return status;
    if (prepare(command, program.config_path, false, &err) != ERR_OK ||
        (!program.check_only && choose_kind(command, kinds, argv, &err) != ERR_OK)) {
        fprintf(stderr, "mha4rdb-backup: %s\n", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (program.check_only || backup_serve(command, &err) == ERR_OK)
        return 0;
    log_error("%s", err.text);
    return PROGRAM_EXIT_FATAL;
}

/* Servers live in sbin, which cron and su leave out. */
static void complete_path(void)
{
    const char *given = getenv("PATH");
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s:" PROGRAM_PATH_SERVICES, given && given[0] ? given : "/usr/local/bin");
    setenv("PATH", path, 1);
}

int backup_main(int argc, char **argv, const struct backup_kind *const *kinds)
{
    static struct command command;
    int first = argc > 2 && strcmp(argv[1], "-c") == 0 ? 3 : 1;

    complete_path();
    pod_complete_environment();
    if (first < argc && (argv[first][0] != '-' || strcmp(argv[first], "--help") == 0))
        return run_verb(&command, first == 3 ? argv[2] : BACKUP_FILE, first, argc, argv, kinds);
    return run_service(&command, argc, argv, kinds);
}
