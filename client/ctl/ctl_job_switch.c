#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/jobs.h"
#include "client/setup/jobs_host.h"
#include "common/base/quote.h"
#include "common/base/text.h"

struct request {
    const char *word; /* "on" or "off" */
    const char *cluster, *allow, *port;
    bool delete_data;
};

void job_say_what_is_next(const struct jobs_host *host, const char *allow, struct text *said)
{
    char value[4096];

    text_add(said, "Jobs of \"%s\" are on here; their settings are in %s.", host->cluster, host->file);
    if (host->arbiter && allow)
        text_add(said, "\nAn arbiter serves no applications, so --allow has no effect here.");
    if (!host->arbiter && jobs_host_get(host, "beanstalk.allow", value, sizeof value)) {
        text_add(said, "\nApplications may connect from %s.", value);
        jobs_host_get(host, "beanstalk.ranges_cover_members", value, sizeof value);
        if (strcasecmp(value, "false") == 0)
            text_add(said,
                     "\nA range does not cover the members' own hosts: name such an address by itself.");
        else
            text_add(said,
                     "\nA range covers the members' own hosts too, and so all their users. To end that, "
                     "set ranges_cover_members = false in its group beanstalk.");
    }
    if (!host->others[0])
        return;
    text_add(said, "\nThe queue forms once all members have jobs on. If you have not yet, run this on %s:\n",
             host->others);
    text_add(said, "    mhactl job on --cluster %s", host->cluster);
    if (jobs_host_get(host, "port", value, sizeof value))
        text_add(said, " --port %s", value);
    if (allow)
        text_add(said, " --allow %s", PASTED(SHELL, allow));
}

enum error_code job_switch_on(const char *cluster, const char *networks, const char *port,
                              struct jobs_host *host, struct error *err)
{
    struct text allow = {0};
    uint32_t number = 0;
    enum error_code code;

    if (port && !ctl_parse_number(port, 65535, &number))
        code = error_set(err, ERR_INVALID, "--port takes a number from 1 to 65535");
    else if (networks && jobs_host_list_networks(networks, false, &allow, err) != ERR_OK)
        code = ERR_INVALID;
    else if ((code = jobs_host_find(cluster, host, err)) == ERR_OK && networks && host->no_database)
        code = jobs_host_list_networks(networks, true, &allow, err);
    if (code == ERR_OK)
        code = jobs_host_switch_on(host, host->arbiter ? NULL : allow.data, number, err);
    text_free(&allow);
    return code;
}

static enum error_code enable_jobs(const struct request *request, struct text *said, struct error *err)
{
    struct jobs_host host;

    TRY(job_switch_on(request->cluster, request->allow, request->port, &host, err));
    job_say_what_is_next(&host, request->allow, said);
    return ERR_OK;
}

static enum error_code disable_jobs(const struct request *request, struct text *said, struct error *err)
{
    struct jobs_host host;
    char data_dir[PATH_MAX];

    TRY(jobs_host_find(request->cluster, &host, err));
    TRY(jobs_host_switch_off(&host, request->delete_data, err));
    jobs_host_data_dir(&host, data_dir, sizeof data_dir);
    text_add(said, "Jobs of \"%s\" are off here.", host.cluster);
    if (access(host.aside, F_OK) != 0)
        return ERR_OK;
    text_add(said, request->delete_data ? " Their data in %s is deleted." : " Their data stays in %s.",
             data_dir);
    if (host.others[0])
        text_add(said,
                 "\nTo switch them off everywhere, also run this on %s:\n    mhactl job off --cluster %s%s",
                 host.others, host.cluster, request->delete_data ? " --delete" : "");
    return ERR_OK;
}

static enum ctl_exit switch_jobs(struct ctl *ctl, const struct request *request)
{
    bool on = strcmp(request->word, "on") == 0;
    enum ctl_exit result = CTL_OK;
    struct text said = {0};
    struct error err;

    if (strcmp(ctl->socket, CONTROL_SOCKET) != 0)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl job %s: this acts on the local host's files and services; run it on each "
                        "member, without --socket, --endpoints or MHACTL_ENDPOINTS\n",
                        request->word);
    if (geteuid() != 0)
        return ctl_fail(ctl, CTL_REFUSED,
                        "mhactl job %s: this changes the host's files and services: run this as root\n",
                        request->word);
    if ((on ? enable_jobs : disable_jobs)(request, &said, &err) != ERR_OK)
        result = ctl_fail(ctl, err.code == ERR_INVALID ? CTL_USAGE : CTL_REFUSED, "mhactl job %s: %s\n",
                          request->word, err.text);
    else if (ctl->json)
        result = ctl_print_json(ctl, json_pack("{s:o}", "message", text_to_json(said.data ?: "")));
    else
        fprintf(ctl->out, "%s\n", said.data ?: "");
    text_free(&said);
    return result;
}

static enum ctl_exit switch_jobs_on(struct ctl *ctl, const struct command_line *line)
{
    const struct request request = {.word = "on",
                                    .cluster = option_value(line, "cluster"),
                                    .allow = option_value(line, "allow"),
                                    .port = option_value(line, "port")};

    return switch_jobs(ctl, &request);
}

static enum ctl_exit switch_jobs_off(struct ctl *ctl, const struct command_line *line)
{
    const struct request request = {.word = "off",
                                    .cluster = option_value(line, "cluster"),
                                    .delete_data = option_is_given(line, "delete")};

    return switch_jobs(ctl, &request);
}

static const struct usage_option on_options[] = {
    {"allow", "NETWORKS", .help = "where applications may connect from, separated by commas"},
    {"port", "PORT", .help = "the port on which the members' queues reach each other"},
    {"cluster", "NAME", .help = "which cluster, if this host is in several"},
    {0}};

static const struct usage on_usage = {
    .name = "job on",
    .purpose = "switch jobs on for this host, as root; `service on jobs` does it for all",
    .options = on_options,
    .examples = {"job on --allow 192.0.2.0/24"},
};
const struct ctl_verb ctl_job_on = {&on_usage, VERB_LOCAL, .run = switch_jobs_on};

static const struct usage_option off_options[] = {
    {"cluster", "NAME", .help = "which cluster, if this host is in several"},
    {"delete", .help = "also delete this host's copy of the jobs"},
    {0}};

static const struct usage off_usage = {
    .name = "job off",
    .purpose = "switch jobs off on this host, as root",
    .options = off_options,
    .examples = {"job off"},
};
const struct ctl_verb ctl_job_off = {&off_usage, VERB_LOCAL, .run = switch_jobs_off};
