/* `mhactl service on`: one of the table's services, on this host and then on all others. */
#include <string.h>
#include <unistd.h>

#include "client/ctl/jobs.h"
#include "client/setup/host/files.h"
#include "client/setup/services/service.h"
#include "common/base/edit.h"
#include "common/base/quote.h"
#include "common/base/run.h"
#include "common/net/service_call.h"

#define ANSWER_MS ((SERVICE_CALL_S + 10) * 1000)

struct switching {
    struct ctl *ctl;
    const struct command_line *line;
    const struct service *service;
    struct service_host host;
    struct service_offer offer;
    json_t *nodes;
    bool changed, incomplete;
};

/* ---- on this host ---- */

/* Each option belongs to one service. */
static enum error_code check_options(const struct switching *switching, struct error *err)
{
    static const char *const owners[][2] = {
        {"repository", "backups"}, {"rclone-config", "backups"}, {"allow", "jobs"}, {"port", "jobs"}};

    for (unsigned i = 0; i < sizeof owners / sizeof owners[0]; i++)
        if (option_is_given(switching->line, owners[i][0]) &&
            strcmp(switching->service->name, owners[i][1]) != 0)
            return error_set(err, ERR_INVALID, "--%s is for %s; leave it out", owners[i][0], owners[i][1]);
    return ERR_OK;
}

/* From the service's file, and not from one that was set aside. "": it is off, or has none. */
static void get_setting(const struct switching *switching, const char *name, char *value, size_t size)
{
    struct text conf = {0};

    if (!service_is_on(switching->service, &switching->host) ||
        file_read(service_daemon(switching->service, &switching->host).file, &conf, NULL) != ERR_OK ||
        !conf_get(conf.data, name, value, size))
        value[0] = '\0';
    text_free(&conf);
}

/* `kept` has lost the slashes at its end. */
static bool is_same_value(const char *kept, const char *typed)
{
    const char *rest = kept[0] ? text_after(typed, kept) : NULL;

    return rest && !rest[strspn(rest, "/")];
}

/* Whether that option is given, and differs from the setting of the same name. */
static bool changes_setting(const struct switching *switching, const char *name)
{
    const char *typed = option_value(switching->line, name);
    char own[sizeof switching->offer.repository];

    get_setting(switching, name, own, sizeof own);
    return typed && !is_same_value(own, typed);
}

static bool changes_remotes(const struct switching *switching)
{
    const char *typed = option_value(switching->line, "rclone-config");
    struct service_offer own = {0};
    struct text new = {0};
    bool same =
        !typed ||
        (service_is_on(switching->service, &switching->host) &&
         service_make_offer(switching->service, &switching->host, &own, &(struct error){0}) == ERR_OK &&
         file_read(typed, &new, NULL) == ERR_OK && strcmp(own.rclone_config.data ?: new.data, new.data) == 0);

    if (new.data)
        explicit_bzero(new.data, new.size);
    text_free(&new);
    service_offer_free(&own);
    return !same;
}

/* With our terminal: it asks whether the new key has been saved. */
static enum error_code begin_backups(struct switching *switching, struct error *err)
{
    char own[sizeof switching->offer.repository];
    const char *repository = option_value(switching->line, "repository") ?: own,
               *remotes = option_value(switching->line, "rclone-config");
    const struct run_order order = {.argv = ARGV("/usr/sbin/mha4rdb-backup", "for-cluster", repository,
                                                 remotes ? "--rclone-config" : NULL, remotes),
                                    .out = switching->ctl->json ? STDERR_FILENO : 0,
                                    .shares_session = true};
    struct run run;

    get_setting(switching, "repository", own, sizeof own);
    if (is_same_value(own, repository) && !changes_remotes(switching))
        return service_refresh(switching->service, &switching->host, &switching->changed, err);
    if (!repository[0])
        return error_set(
            err, ERR_INVALID,
            "backups are off here, so name their place: --repository /mnt/backups, or rclone:REMOTE:BUCKET");
    TRY(run_start(&run, &order, err));
    run_finish(&run);
    run_stop(&run);
    switching->changed = true;
    return run.result.status == 0 ? ERR_OK : error_set(err, ERR_REFUSED, "backups were not switched on");
}

static enum error_code begin_jobs(struct switching *switching, struct error *err)
{
    const struct daemon daemon = service_daemon(switching->service, &switching->host);
    const char *file = daemon.file;
    struct text before = {0}, after = {0};
    struct jobs_host host;
    enum error_code code;

    if (daemon_is_current(&daemon))
        file_read(file, &before, NULL);
    code = job_switch_on(switching->host.member.cluster, option_value(switching->line, "allow"),
                         option_value(switching->line, "port"), &host, err);
    file_read(file, &after, NULL);
    switching->changed = strcmp(before.data ?: "", after.data ?: "") != 0;
    text_free(&before);
    text_free(&after);
    return code;
}

/* As if another host had offered the defaults, with this host's key or a new one. */
static enum error_code begin_with_defaults(struct switching *switching, struct error *err)
{
    const struct service *service = switching->service;
    Mha__ServiceOffer offer = MHA__SERVICE_OFFER__INIT;
    Mha__ServiceSecrets secrets = MHA__SERVICE_SECRETS__INIT;
    char key[SETUP_PATH_BYTES] = "";
    enum error_code code;

    if (service_is_on(service, &switching->host))
        return service_refresh(service, &switching->host, &switching->changed, err);
    if (service->add_secrets)
        TRY(access(FILES_CLIENT_KEY, F_OK) == 0 ? file_read_line(FILES_CLIENT_KEY, key, sizeof key, err)
                                                : key_generate(key, err));
    key[strcspn(key, " \t\r\n")] = '\0';
    secrets.key = key;
    offer.name = (char *)service->name;
    offer.settings = (char *)service->defaults;
    offer.secrets = &secrets;
    code = service_take(&offer, &switching->host, &switching->changed, err);
    explicit_bzero(key, sizeof key);
    return code;
}

static enum error_code begin_here(struct switching *switching, struct error *err)
{
    if (switching->service->defaults)
        return begin_with_defaults(switching, err);
    return strcmp(switching->service->name, "jobs") == 0 ? begin_jobs(switching, err)
                                                         : begin_backups(switching, err);
}

/* ---- on the others ---- */

static void print_by_hand(const struct switching *switching, struct text *out)
{
    const struct jobs_host *member = &switching->host.member;
    const char *allow = option_value(switching->line, "allow");
    char port[16];

    text_add(out, "%s", switching->service->by_hand);
    if (switching->offer.repository[0])
        text_replace(out, "REPOSITORY", PASTED(SHELL, switching->offer.repository));
    if (switching->offer.rclone_config.size)
        text_add(out, " --rclone-config FILE");
    if (!switching->service->on_arbiter)
        return;
    text_add(out, " --cluster %s", member->cluster);
    if (jobs_host_get(member, "port", port, sizeof port))
        text_add(out, " --port %s", port);
    if (allow)
        text_add(out, " --allow %s", PASTED(SHELL, allow));
}

/* `why_not` "": it is on there. */
static void report_node(struct switching *switching, const char *node, bool changed, const char *why_not)
{
    struct text by_hand = {0};

    if (why_not[0])
        print_by_hand(switching, &by_hand);
    switching->changed |= changed;
    switching->incomplete |= why_not[0] != '\0';
    json_array_append_new(switching->nodes,
                          json_pack("{s:o s:b s:b s:o s:o}", "name", text_to_json(node), "on", !why_not[0],
                                    "changed", changed, "problem", text_or_null(why_not), "remedy",
                                    text_or_null(by_hand.data ?: "")));
    if (!switching->ctl->json && why_not[0])
        fprintf(switching->ctl->out, "%s: NOT switched on: %s\n    To do it there, as root: %s\n", node,
                why_not, by_hand.data ?: "");
    else if (!switching->ctl->json)
        fprintf(switching->ctl->out, "%s: %s\n", node, changed ? SERVICE_CHANGED : SERVICE_UNCHANGED);
    fflush(switching->ctl->out);
    text_free(&by_hand);
}

static bool gets_offer(const struct switching *switching, const Mha__NodeStatus *node)
{
    return !node->self && (switching->service->on_arbiter || node->kind != MHA__MEMBER_KIND__MEMBER_ARBITER);
}

/* ERR_REFUSED: why it has not taken it. */
static enum error_code offer_to(const struct switching *switching, const Mha__NodeStatus *node,
                                Mha__ServiceOffer *offer, bool *changed, struct error *err)
{
    Mha__ServicesRequest request = MHA__SERVICES_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    enum error_code code;

    *changed = false;
    if (!node->reachable)
        return error_set(err, ERR_REFUSED, "it is unreachable");
    if (node->program_version[0] && strverscmp(node->program_version, "0.4.0") < 0)
        return error_set(err, ERR_REFUSED, "its agent runs %.20s", node->program_version);
    request.node = node->name;
    request.offer = offer;
    if (ctl_ask_whole(switching->ctl, &request.base, ANSWER_MS, &reply) == CTL_UNREACHABLE || !reply)
        return error_set(err, ERR_REFUSED, "the agent here did not respond");
    *changed = strcmp(reply->message, SERVICE_CHANGED) == 0;
    code = reply->error[0] ? error_set(err, ERR_REFUSED, "%s", reply->error) : ERR_OK;
    control_client_reply_free(reply);
    return code;
}

/* ---- before anything is changed ---- */

#define ONE_BY_ONE "run this with --here on each host"

static enum error_code refuse_move(const char *node, const char *repository, struct error *err)
{
    return error_set(err, ERR_REFUSED,
                     "nothing was changed: %s backs up to %.200s; to move the backups, " ONE_BY_ONE, node,
                     repository);
}

/* Root there, and no offer, changes where and how a host backs up. */
static enum error_code check_backups_of(const struct switching *switching, const Mha__NodeStatus *node,
                                        struct error *err)
{
    const char *repository = option_value(switching->line, "repository");

    if (!node->backup || !node->backup->repository[0])
        return ERR_OK;
    if (changes_setting(switching, "repository") && !is_same_value(node->backup->repository, repository))
        return refuse_move(node->name, node->backup->repository, err);
    if (service_is_on(switching->service, &switching->host) && changes_remotes(switching))
        return error_set(err, ERR_REFUSED,
                         "nothing was changed: %s would keep its rclone.conf; to replace it, " ONE_BY_ONE,
                         node->name);
    return ERR_OK;
}

/* All hosts must agree on the repository and the port, so none gets a new one unless all can follow. */
static enum error_code check_others(const struct switching *switching, const Mha__StatusReply *status,
                                    struct error *err)
{
    const struct jobs_host *member = &switching->host.member;
    const char *lapses = switching->service->lapses;
    Mha__ServiceOffer question = MHA__SERVICE_OFFER__INIT;
    bool moves = changes_setting(switching, "repository") || changes_setting(switching, "port"), changed;
    char stale[16], own[sizeof switching->offer.repository];

    if (lapses && status->n_nodes > 1 && !option_is_given(switching->line, lapses) &&
        access(member->file, F_OK) != 0 && jobs_host_get(member, lapses, stale, sizeof stale))
        return error_set(err, ERR_REFUSED,
                         "nothing was changed: all members would get %s %s, from %s; run this where jobs are "
                         "on, or add --%s",
                         lapses, stale, member->aside, lapses);
    question.name = (char *)SERVICE_QUESTION;
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        struct error why;

        if (!gets_offer(switching, node))
            continue;
        TRY(check_backups_of(switching, node, err));
        if (moves && offer_to(switching, node, &question, &changed, &why) != ERR_OK)
            return error_set(
                err, ERR_REFUSED,
                "nothing was changed, because %s could not follow: %s\nCorrect that, or " ONE_BY_ONE,
                node->name, why.text);
    }
    get_setting(switching, "repository", own, sizeof own);
    return own[0] && changes_setting(switching, "repository") ? refuse_move(status->self, own, err) : ERR_OK;
}

static enum error_code switch_all(struct switching *switching, const Mha__StatusReply *status,
                                  struct error *err)
{
    const struct service *service = switching->service;
    bool here = option_is_given(switching->line, "here");

    TRY(service_host_find(status->cluster, &switching->host, err));
    if (switching->host.member.arbiter)
        return error_set(err, ERR_REFUSED, "an arbiter gives no orders: run this on a database host");
    if (!here)
        TRY(check_others(switching, status, err));
    TRY(begin_here(switching, err));
    report_node(switching, status->self, switching->changed, "");
    if (here)
        return ERR_OK;
    TRY(service_make_offer(service, &switching->host, &switching->offer, err));
    for (size_t i = 0; i < status->n_nodes; i++) {
        struct error why;
        bool changed, taken;

        if (!gets_offer(switching, status->nodes[i]))
            continue;
        taken = offer_to(switching, status->nodes[i], &switching->offer.message, &changed, &why) == ERR_OK;
        report_node(switching, status->nodes[i]->name, changed, taken ? "" : why.text);
    }
    return ERR_OK;
}

static enum ctl_exit print_outcome(const struct switching *switching)
{
    const struct service *service = switching->service;
    const char *left_out = switching->offer.left_out.data ?: "";
    struct ctl *ctl = switching->ctl;

    if (ctl->json)
        ctl_print_json(ctl,
                       json_pack("{s:s s:b s:O s:o}", "service", service->name, "changed", switching->changed,
                                 "nodes", switching->nodes, "left_out", text_or_null(left_out)));
    else if (left_out[0])
        fprintf(ctl->out,
                "These settings in %s name this host's own files or addresses, and stayed here: %s.\n",
                service_daemon(service, &switching->host).file, left_out);
    if (!switching->incomplete)
        return CTL_OK;
    return ctl_fail(
        ctl, CTL_REFUSED,
        "mhactl service on: some hosts are missing; remove the cause, and run here: mhactl service on %s\n",
        service->name);
}

static enum ctl_exit switch_on(struct ctl *ctl, const struct command_line *line)
{
    struct switching switching = {.ctl = ctl, .line = line, .service = service_named(line->words[0])};
    Mha__ControlReply *reply;
    enum ctl_exit result;
    struct error err;

    if (!switching.service)
        return ctl_refuse_words(ctl, line);
    if (switching.service->stays)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl service on: a host takes no programs from another; on each, %s\n",
                        switching.service->by_hand);
    if (check_options(&switching, &err) != ERR_OK)
        return ctl_fail(ctl, CTL_USAGE, "mhactl service on: %s\n", err.text);
    if (geteuid() != 0)
        return ctl_fail(ctl, CTL_REFUSED,
                        "mhactl service on: this changes the hosts' files and services: run this as root\n");
    if ((result = ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &reply)) != CTL_OK)
        return result;
    switching.nodes = json_array();
    if (switch_all(&switching, reply->status, &err) == ERR_OK)
        result = print_outcome(&switching);
    else
        result = ctl_fail(ctl, err.code == ERR_INVALID ? CTL_USAGE : CTL_REFUSED, "mhactl service on: %s\n",
                          err.text);
    json_decref(switching.nodes);
    service_offer_free(&switching.offer);
    control_client_reply_free(reply);
    return result;
}

static const struct usage_option on_options[] = {
    {"repository", "REPOSITORY", .help = "for backups: an absolute directory, or rclone:REMOTE:PATH",
     .offers = OFFER_FILES},
    {"rclone-config", "FILE", .help = "for backups: the configuration of the rclone remote",
     .offers = OFFER_FILES},
    {"allow", "NETWORKS", .help = "for jobs: where applications may connect from, separated by commas"},
    {"port", "PORT", .help = "for jobs: the port on which the members' queues reach each other"},
    {"here", .help = "only on this host"},
    {0}};

static const struct usage on_usage = {
    .name = "service on",
    .purpose = "switch a service on for the whole cluster, as root",
    .words = {{.value = "SERVICE",
               .help = "backups, jobs, gate or remote",
               .choices = "backups jobs gate remote"}},
    .lacking = "name the service: backups, jobs, gate or remote",
    .options = on_options,
    .examples = {"service on backups --repository /mnt/backups", "service on jobs --allow 192.0.2.0/24"},
};
static const struct ctl_verb on_command = {&on_usage, VERB_LOCAL, .run = switch_on};

static const struct ctl_verb *const commands[] = {&on_command, &ctl_service_serve, NULL};
static const struct usage usage = {.name = "service",
                                   .purpose = "switch on backups, jobs, the gate or remote access"};
const struct ctl_verb ctl_service = {&usage, VERB_LOCAL, .commands = commands};
