#include "common/base/program.h"

#include <assert.h>
#include <getopt.h>
#include <string.h>

#include "common/base/config.h"

#define OPTION_VERIFY_STORE 256
#define OWN_OPTIONS_MAX 8

static bool take_own_option(struct program *program, int option)
{
    for (unsigned i = 0; i < program->own_count; i++)
        if (program->own[i].letter == option) {
            program->own[i].value = program->own[i].is_flag ? "" : optarg;
            return true;
        }
    return false;
}

bool program_read_options(struct program *program, int argc, char **argv, int *exit_status)
{
    static const struct option options[] = {{"verify-store", required_argument, NULL, OPTION_VERIFY_STORE},
                                            {0}};
    char letters[sizeof "c:tTVh" + 2 * OWN_OPTIONS_MAX] = "c:tTVh";
    const char *store = NULL;
    int option;

    assert(program->own_count <= OWN_OPTIONS_MAX);
    for (unsigned i = 0; i < program->own_count; i++)
        snprintf(strchr(letters, '\0'), 3, "%c%s", program->own[i].letter,
                 program->own[i].is_flag ? "" : ":");
    *exit_status = 0;
    while ((option = getopt_long(argc, argv, letters, program->verify_store ? options : options + 1, NULL)) !=
           -1) {
        switch (option) {
        case 'c':
            program->config_path = optarg;
            break;
        case 'T':
            config_show(stdout);
            program->check_only = true;
            break;
        case 't':
            program->check_only = true;
            break;
        case OPTION_VERIFY_STORE:
            store = optarg;
            break;
        case 'V':
            printf("%s %s\n", program->name, MHA_VERSION);
            return false;
        case 'h':
            fputs(program->usage, stdout);
            return false;
        default:
            if (take_own_option(program, option))
                break;
            fputs(program->usage, stderr);
            *exit_status = PROGRAM_EXIT_USAGE;
            return false;
        }
    }
    if (optind < argc) {
        fprintf(stderr, "%s: unexpected argument \"%s\"\n%s", program->name, argv[optind], program->usage);
        *exit_status = PROGRAM_EXIT_USAGE;
        return false;
    }
    if (program->check_only)
        config_be_strict();
    if (store)
        *exit_status = program->verify_store(store, stdout, stderr);
    return !store;
}
