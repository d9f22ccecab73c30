/* main.c - mha4rdb-jobs: a replicated job queue. It has a process, a Raft group and a log of its own, so that
 * a flood of jobs never delays a failover of the database. */
#include <string.h>

#include "common/base/program.h"
#include "common/group/verify.h"
#include "jobs/run/restart.h"
#include "jobs/run/supervisor.h"
#include "jobs/service.h"

#define DEFAULT_CONFIG "/etc/mha4rdb/jobs.conf"

static const char usage[] = "usage: mha4rdb-jobs [-c FILE] [-t | -T] [--verify-store DIR] [-V] [-h]\n"
                            "  -c FILE  configuration (default " DEFAULT_CONFIG ")\n"
                            "  -t       check the configuration and the certificate, and exit\n"
                            "  -T       the same, and print the settings in force, defaults included\n"
                            "  --verify-store DIR  check a stopped member's data_dir, and exit\n"
                            "  -V       print the version and exit\n"
                            "  -h       this text\n";

static enum error_code check_certificate(const struct certificate_files *tls, struct error *err)
{
    struct certificate *certificate = NULL;
    enum error_code code = tls->certificate[0] ? certificate_open(tls, JOBS_USER, &certificate, err) : ERR_OK;

    certificate_free(certificate);
    return code;
}

/* The processes that the service and mha4rdb-script.socket start. false: this is none of them. */
static bool run_part(int argc, char **argv, struct jobs_settings *settings, int *status)
{
    bool in_place = argc == 3 && strcmp(argv[1], "--restart-in-place") == 0;
    struct error err;

    if (argc == 2 && strcmp(argv[1], "--run-program") == 0)
        supervisor_run(NULL);
    if (argc == 3 && strcmp(argv[1], "--run-script") == 0)
        supervisor_run(argv[2]);
    if (!in_place && (argc != 3 || strcmp(argv[1], "--restart-server") != 0))
        return false;
    *status = PROGRAM_EXIT_USAGE;
    if (jobs_settings_read(argv[2], settings, &err) == ERR_OK)
        *status = restart_server(settings, in_place);
    else
        puts(err.text);
    return true;
}

int main(int argc, char **argv)
{
    static struct jobs_settings settings;
    struct program program = {.name = "mha4rdb-jobs",
                              .usage = usage,
                              .config_path = DEFAULT_CONFIG,
                              .verify_store = group_verify_store};
    struct error err;
    int status;

    log_open(program.name, LOG_LEVEL_INFO);
    if (run_part(argc, argv, &settings, &status) || !program_read_options(&program, argc, argv, &status))
        return status;
    if (jobs_settings_read(program.config_path, &settings, &err) != ERR_OK ||
        check_certificate(&settings.beanstalk.tls, &err) != ERR_OK) {
        log_error("%s", err.text);
        return PROGRAM_EXIT_USAGE;
    }
    if (program.check_only)
        return 0;
    log_set_level(settings.log_level);
    log_never_wait();
    return jobs_service_run(&settings);
}
