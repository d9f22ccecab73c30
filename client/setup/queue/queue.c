#include "client/setup/queue/queue.h"

#include <string.h>
#include <unistd.h>

#include "client/setup/find.h"
#include "client/setup/host/units.h"
#include "client/setup/jobs_host.h"
#include "common/base/edit.h"
#include "common/base/run.h"
#include "common/status/jobs.h"

#define JOBS_FILE FILES_CONFIGURATION "/" JOBS_FILE_NAME
#define QUEUE_PORT 11300

static enum error_code refuse_options(const struct command_line *line, const char *const *names,
                                      struct error *err)
{
    for (; *names; names++)
        if (option_is_given(line, *names))
            return error_set(err, ERR_INVALID, "--%s needs a database; it cannot go with --no-database",
                             *names);
    return ERR_OK;
}

enum error_code queue_check_options(const struct command_line *line, const char *const *others,
                                    struct error *err)
{
    TRY(refuse_options(line, ARGV("server", "from", "tls-cert", "tls-key"), err));
    return refuse_options(line, others, err);
}

void queue_find(struct setup_host *host)
{
    host->server = &db_none;
    host->port = QUEUE_PORT;
    snprintf(host->unit, sizeof host->unit, QUEUE_UNIT);
}

enum error_code queue_allow_networks(struct setup_spec *spec, const char *networks, struct error *err)
{
    struct text list = {0};
    enum error_code code = jobs_host_list_networks(networks, true, &list, err);

    if (code == ERR_OK &&
        (size_t)snprintf(spec->allow, sizeof spec->allow, "%s", list.data) >= sizeof spec->allow)
        code = error_set(err, ERR_INVALID, "--allow has too many networks; add them later with job on");
    text_free(&list);
    return code;
}

/* The same command may be run again. */
static enum error_code check_settings_kept(const struct setup_spec *spec, struct error *err)
{
    char allow[sizeof spec->allow] = "";
    struct text conf = {0};

    if (file_read(JOBS_FILE, &conf, NULL) == ERR_OK)
        conf_get(conf.data, "beanstalk.allow", allow, sizeof allow);
    text_free(&conf);
    if (spec->allow[0] && strcmp(allow, spec->allow) != 0)
        return error_set(err, ERR_REFUSED,
                         JOBS_FILE " exists, with other networks: leave out --allow, and change them with "
                                   "`mhactl job on --allow`");
    return ERR_OK;
}

static enum error_code check_queue_host(const struct rendering *rendering, struct error *err)
{
    if (access(JOBS_FILE, F_OK) == 0)
        return check_settings_kept(rendering->spec, err);
    if (!find_port_is_free(QUEUE_PORT))
        return error_set(
            err, ERR_REFUSED,
            "port %d is in use, and the queue is to answer there: stop that program, which may be "
            "beanstalkd (ss -ltnp shows it)",
            QUEUE_PORT);
    return ERR_OK;
}

static void render_jobs_file(const struct rendering *rendering, bool sample, struct text *text)
{
    if (sample)
        jobs_host_open_port(text, rendering->spec->allow[0] ? rendering->spec->allow
                                                            : "[\"" JOBS_HOST_LOOPBACK "\"]");
}

/* A host that joins gets the settings of its inviter, once it is a member. */
static enum error_code plan_queue(struct setup_plan *plan, const struct rendering *rendering,
                                  struct error *err)
{
    if (rendering->spec->role != SETUP_FIRST)
        return ERR_OK;
    TRY(plan_file(plan, rendering, JOBS_FILE, JOBS_FILE_NAME, render_jobs_file,
                  "the queue's configuration: who may connect", NULL, err));
    plan_enable(plan, ARGV(QUEUE_UNIT), "start the job queue, now and at each boot");
    return ERR_OK;
}

/* `mhactl leave` switches jobs off on any host. */
static enum error_code close_nothing(struct setup_plan *plan, struct server_facts *facts, struct error *err)
{
    (void)plan, (void)facts, (void)err;
    return ERR_OK;
}

static enum error_code release_nothing(struct setup_plan *plan, const char *agent_conf, struct error *err)
{
    (void)plan, (void)agent_conf, (void)err;
    return ERR_OK;
}

static const char *queue_why_no_ca(const struct setup_spec *spec)
{
    (void)spec;
    return "this cluster has no database";
}

const struct setup_kind setup_queue = {
    .check = check_queue_host,
    .finish = plan_queue,
    .close = close_nothing,
    .release = release_nothing,
    .why_no_ca = queue_why_no_ca,
};
