#include <stdio.h>
#include <string.h>

#include "backup/restore/restore.h"
#include "backup/restore/seed.h"
#include "backup/restore/swap.h"

/* The old option files may be lost, and these settings are fixed when a server is initialised. mhactl reads this line too. */
static void print_needs(const struct manifest *manifest)
{
    static const char *const names[] = {"lower_case_table_names", "innodb_page_size",
                                        "innodb_data_file_path"};
    char needs[512] = "";
    struct words words;
    bool read = words_read(&words, manifest->detail);

    for (unsigned i = 0; read && i < sizeof names / sizeof names[0]; i++)
        if (words_find(&words, names[i]))
            text_append(needs, sizeof needs, " %s=%s", names[i], words_find(&words, names[i]));
    if (needs[0])
        printf("The backed-up server had%s\n", needs);
    words_free(&words);
}

static enum error_code replace_data(const struct command *command, struct repository *repository,
                                    const struct restore_plan *plan, struct error *err)
{
    struct swap swap;
    struct text advice = {0};
    enum error_code code = swap_open(command, &swap, err);

    if (code == ERR_OK)
        code =
            restore_build(command, repository, plan,
                          &(struct restore_place){.directory = swap.staged, .in_place = true}, &advice, err);
    if (code == ERR_OK)
        code = swap_files(&swap, false, err);
    if (code == ERR_OK && advice.data)
        fputs(advice.data, stdout);
    swap_close(&swap);
    text_free(&advice);
    return code;
}

enum error_code seed_for_setup(struct command *command, struct error *err)
{
    const struct command_options *options = &command->options;
    const struct db_kind *kind = options->argument ? db_kind_find(options->argument) : NULL;
    struct repository *repository = NULL;
    struct restore_plan plan = {0};
    enum error_code code;

    if (!kind || (command->settings.member && !options->check))
        return error_set(err, ERR_INVALID, "this command is only for `mhactl setup --from` on a new host");
    if (strcmp(kind->name, command->kind->name) != 0)
        return error_set(err, ERR_REFUSED, "these are backups of %s, but this host runs %s",
                         db_kind_find(command->kind->name)->words.product, kind->words.product);
    code = repository_open(&command->settings, &repository, err);
    if (code == ERR_OK)
        code = restore_plan_command(command, repository, &plan, err);
    if (code == ERR_OK) {
        restore_print_plan(&plan);
        print_needs(&plan.manifest);
    }
    if (code == ERR_OK && !options->check)
        code = replace_data(command, repository, &plan, err);
    restore_free_plan(&plan);
    repository_close(repository);
    return code;
}
