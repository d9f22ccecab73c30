#include "backup/program.h"

#include <errno.h>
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
#include "backup/restore/table.h"
#include "backup/verify.h"
#include "common/base/program.h"
#include "common/base/program_path.h"
#include "common/base/quote.h"
#include "common/status/no_database.h"
#include "common/usage/backup_usage.h"
#include "common/usage/command_line.h"

struct verb {
    const struct usage *usage; /* one without a purpose is for other programs, and is not listed */
    command_run *run;
    bool works_when_off; /* it needs no repository in backup.conf */
};

static enum error_code run_restore(struct command *command, struct error *err)
{
    const struct command_options *options = &command->options;
    bool is_part = options->table || options->database || options->as || options->replace;

    if (!options->to)
        return error_set(err, ERR_INVALID,
                         "a target is needed: --to latest, a time, or one from `mhactl backup find`");
    if (!is_part && options->over == (options->into != NULL))
        return error_set(
            err, ERR_INVALID,
            "give either --into DIRECTORY, or --over to replace the cluster's data, or --table or "
            "--database to bring one back");
    if (!options->over && strstr(options->to, KEPT_PREFIX) == options->to)
        return error_set(
            err, ERR_INVALID,
            "%s is a data directory already, and mhactl status shows where; to read it, copy it and start "
            "a server on the copy",
            options->to);
    if (is_part)
        return restore_table(command, err);
    return options->over ? restore_over(command, err) : restore_into(command, err);
}

static enum error_code run_verify(struct command *command, struct error *err)
{
    enum error_code code = backup_verify(command, err);

    service_notify(&command->settings);
    return code;
}

/* For other commands of mhactl. */
static const struct usage_option setup_options[] = {{.name = "check"},
                                                    {"datadir", .value = "DIRECTORY"},
                                                    {"to", .value = "TARGET"},
                                                    {"line", .value = "NUMBER"},
                                                    {0}};
static const struct usage setup_usage = {.name = "backup for-setup",
                                         .words = {{.value = "KIND"}},
                                         .place = WORD_OPTIONAL,
                                         .options = setup_options,
                                         .shared = backup_source_options};
static const struct usage_option join_options[] = {{"datadir", .value = "DIRECTORY"}, {0}};
static const struct usage join_usage = {.name = "backup for-join",
                                        .words = {{.value = "NODE"}},
                                        .place = WORD_OPTIONAL,
                                        .options = join_options,
                                        .shared = backup_source_options};
static const struct usage_option rebuild_options[] = {
    {"datadir", .value = "DIRECTORY"}, {"reason", .value = "TEXT"}, {0}};
static const struct usage rebuild_usage = {.name = "backup for-rebuild",
                                           .words = {{.value = "NODE"}},
                                           .place = WORD_OPTIONAL,
                                           .options = rebuild_options};
static const struct usage_option secret_options[] = {
    {"key", .value = "FILE"}, {"rclone-config", .value = "FILE"}, {0}};
static const struct usage cluster_usage = {.name = "backup for-cluster",
                                           .words = {{.value = "REPOSITORY"}},
                                           .place = WORD_OPTIONAL,
                                           .options = secret_options};
static const struct usage member_usage = {.name = "backup for-member",
                                          .words = {{.value = "REPOSITORY"}},
                                          .place = WORD_OPTIONAL,
                                          .options = secret_options};
/* For mha4rdb-kube. */
static const struct usage owner_usage = {.name = "backup for-owner", .shared = backup_source_options};
static const struct usage claim_usage = {
    .name = "backup for-claim", .words = {{.value = "IDENTITY"}}, .place = WORD_OPTIONAL};

static const struct verb verbs[] = {
    {&backup_init_usage, backup_init, true},
    {&backup_now_usage, backup_now, false},
    {&backup_off_usage, backup_off, true},
    {&backup_list_usage, backup_list, false},
    {&backup_prune_usage, backup_prune, false},
    {&backup_release_usage, over_release, true},
    {&backup_verify_usage, run_verify, false},
    {&backup_find_usage, backup_find, false},
    {&backup_restore_usage, run_restore, false},
    {&setup_usage, seed_for_setup, false},
    {&join_usage, seed_for_join, false},
    {&rebuild_usage, seed_for_rebuild, false},
    {&cluster_usage, backup_init_for_cluster, true},
    {&member_usage, backup_init_for_member, true},
    {&owner_usage, pod_print_owner, false},
    {&claim_usage, pod_claim, false},
    {0},
};

/* For the end of the table: those of all listed verbs. */
static void print_synopsis(FILE *out, const struct verb *only)
{
    for (const struct verb *verb = verbs; verb->usage; verb++)
        if (only->usage ? verb == only : verb->usage->purpose != NULL)
            usage_print_synopsis(out, only->usage || verb == verbs ? "usage:" : "      ", verb->usage);
}

static const char *value_if_taken(const struct command_line *line, const char *name)
{
    return command_line_takes(line, name) ? option_value(line, name) : NULL;
}

/* `argv` follows the verb. Its order is kept, for db_kind_exec. */
static enum error_code read_options(const struct verb *verb, int argc, char **argv,
                                    struct command_options *out, struct error *err)
{
    const struct usage *all[sizeof verbs / sizeof verbs[0]];
    const struct command_line_rules rules = {.like_getopt = all};
    struct command_line line;
    const char *output;

    for (unsigned i = 0; i < sizeof verbs / sizeof verbs[0]; i++)
        all[i] = verbs[i].usage;
    TRY(command_line_read(&line, verb->usage, &rules, argc, argv, err));
    output = value_if_taken(&line, "output");
    *out = (struct command_options){
        .argument = line.word_count ? line.words[0] : NULL,
        .datadir = value_if_taken(&line, "datadir"),
        .to = value_if_taken(&line, "to"),
        .skip = value_if_taken(&line, "skip"),
        .into = value_if_taken(&line, "into"),
        .line = value_if_taken(&line, "line"),
        .from = value_if_taken(&line, "from"),
        .key = value_if_taken(&line, "key"),
        .cluster = value_if_taken(&line, "cluster"),
        .rclone_config = value_if_taken(&line, "rclone-config"),
        .since = value_if_taken(&line, "since"),
        .table = value_if_taken(&line, "table"),
        .database = value_if_taken(&line, "database"),
        .as = value_if_taken(&line, "as"),
        .reason = value_if_taken(&line, "reason"),
        .keep_days = value_if_taken(&line, "keep-days"),
        .keep_monthly = value_if_taken(&line, "keep-monthly"),
        .second = value_if_taken(&line, "second") != NULL,
        .add_only = value_if_taken(&line, "add-only") != NULL,
        .new_key = value_if_taken(&line, "new-key") != NULL,
        .over = value_if_taken(&line, "over") != NULL,
        .no_undo = value_if_taken(&line, "no-undo") != NULL,
        .old_primary_is_off = value_if_taken(&line, "old-primary-is-off") != NULL,
        .yes = value_if_taken(&line, "yes") != NULL,
        .check = value_if_taken(&line, "check") != NULL,
        .take_over = value_if_taken(&line, "take-over") != NULL,
        .allow_unsigned = value_if_taken(&line, "allow-unsigned") != NULL,
        .full = value_if_taken(&line, "full") != NULL,
        .replace = value_if_taken(&line, "replace") != NULL,
        .json = output && strcmp(output, "json") == 0,
    };
    if (output && !out->json && strcmp(output, "table") != 0)
        return error_set(err, ERR_INVALID, "-o %s: the output format must be \"table\" or \"json\"", output);
    return ERR_OK;
}

static enum error_code apply_options(struct command *command, struct error *err)
{
    const struct command_options *options = &command->options;
    struct backup_settings *settings = &command->settings;

    if (options->argument && !options->from) /* init copies these files instead */
        return ERR_OK;
    settings->allows_unsigned = options->allow_unsigned;
    if (options->cluster) /* it is signed without the slash that a shell's completion adds */
        snprintf(settings->cluster, sizeof settings->cluster, "%.*s", (int)strcspn(options->cluster, "/"),
                 options->cluster);
    if (options->from)
        TRY(backup_settings_set_repository(settings, options->from, err));
    if (options->key)
        TRY(backup_absolute_path(options->key, settings->key_file, err));
    if (options->rclone_config)
        TRY(backup_absolute_path(options->rclone_config, settings->rclone_config, err));
    return ERR_OK;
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
    if (code == ERR_OK && repository_owner_is_unsigned(repository))
        code = repository_check_present(repository, err);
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

static enum error_code prepare_command(struct command *command, const char *path, bool works_when_off,
                                       struct error *err)
{
    struct backup_settings *settings = &command->settings;
    char absolute[BACKUP_PATH_BYTES];

    TRY(backup_absolute_path(path, absolute, err));
    if (command->options.second)
        snprintf(basename(absolute), sizeof absolute - (size_t)(basename(absolute) - absolute),
                 BACKUP_SECOND_NAME);
    TRY(backup_settings_read(absolute, settings, err));
    if (settings->second && command->options.over)
        return error_set(err, ERR_REFUSED,
                         "--over uses the first repository; to make this one the first, run on each database "
                         "host: mhactl backup init %s",
                         settings->configured ? PASTED(SHELL, settings->repository) : "REPOSITORY");
    TRY(apply_options(command, err));
    log_open(settings->second ? "mha4rdb-backup (second)" : "mha4rdb-backup", settings->log_level);
    if (command->options.from) {
        TRY(check_source(command, err));
        return ask_repository(settings, err);
    }
    if (settings->member && settings->database.kind->queue_only)
        return error_set(err, ERR_REFUSED, NO_DATABASE ", which backups do not include");
    if (!settings->member)
        return error_set(err, ERR_REFUSED,
                         "%s does not exist; run this on a database host of the cluster, or read backups "
                         "from here with --from REPOSITORY --key FILE",
                         settings->agent_path);
    if (!settings->configured && !works_when_off && settings->second)
        return error_set(err, ERR_REFUSED,
                         "this host has no second repository; run `mhactl backup init REPOSITORY --second`");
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

    while (verb->usage && strcmp(usage_last_word(verb->usage), argv[first]) != 0)
        verb++;
    if (strcmp(argv[argc - 1], "--help") == 0 || strcmp(argv[argc - 1], "-h") == 0) {
        if (verb->usage && verb->usage->purpose)
            usage_print(stdout, verb->usage);
        else
            print_synopsis(stdout, verb);
        return 0;
    }
    code = verb->usage ? read_options(verb, argc - first - 1, argv + first + 1, &command->options, &err)
                       : error_set(&err, ERR_INVALID, "there is no backup command \"%s\"", argv[first]);
    if (code != ERR_OK) {
        fprintf(stderr, "mhactl: %s\n", err.text);
        print_synopsis(stderr, verb);
        return PROGRAM_EXIT_USAGE;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    task_begin();
    task_show_progress(task_print_progress);
    code = pod_check_command(argv[first], &command->options, &err);
    if (code == ERR_OK)
        code = prepare_command(command, path, verb->works_when_off, &err);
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
    if (prepare_command(command, program.config_path, false, &err) != ERR_OK ||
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
