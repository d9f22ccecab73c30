/* `mhactl setup`: this host becomes the first of a cluster. */
#include <string.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "client/setup/encryption.h"
#include "client/setup/from_backup.h"
#include "client/setup/galera.h"
#include "client/setup/notice.h"
#include "client/setup/setup.h"
#include "client/setup/vips.h"
#include "common/base/clock.h"
#include "common/base/shell.h"
#include "common/status/health_text.h"

#define SERVES_US (60 * 1000000ull)
#define GALERA_SERVES_US (300 * 1000000ull) /* the agent has yet to start its server */
#define ASK_INTERVAL_US 50000

struct choices {
    bool dry_run, no_tls, yes, galera, several_writers;
    const char *server;
    const char *address; /* this host's own; "": it is found */
    struct backup_source source;
};

static enum ctl_exit fail(struct ctl *ctl, const struct error *err)
{
    fprintf(ctl->err, "mhactl setup: %s\n", err->text);
    return err->code == ERR_INVALID ? CTL_USAGE : CTL_REFUSED;
}

/* Its file names the members that the group has by now; only as many as a file may name. */
static void take_members(const struct ctl *ctl, struct setup_spec *spec)
{
    Mha__ControlReply *reply = ctl_try_status(ctl, "");
    const Mha__StatusReply *status = reply ? reply->status : NULL;

    if (status && status->formed && status->n_nodes % 2 == 1 && status->n_nodes <= SETUP_NODES_MAX)
        for (size_t i = 0; i < status->n_nodes; i++) {
            struct setup_node *node = &spec->nodes[spec->node_count++];
            snprintf(node->name, sizeof node->name, "%s", status->nodes[i]->name);
            snprintf(node->address, sizeof node->address, "%s", status->nodes[i]->address);
            node->arbiter = status->nodes[i]->kind == MHA__MEMBER_KIND__MEMBER_ARBITER;
        }
    setup_sort_nodes(spec->nodes, spec->node_count);
    control_client_reply_free(reply);
}

/* It serves at its first address, whatever is wrong with the others. */
static void mention_health(struct ctl *ctl, const Mha__StatusReply *status)
{
    const Mha__NodeStatus *node = status_find_name(status, status->self);

    if (node && !health_is_ok(node->health))
        fprintf(ctl->out, "However: %s; see mhactl check.\n", node->health);
}

static enum ctl_exit wait_until_it_serves(struct ctl *ctl, bool galera)
{
    uint64_t deadline_us = clock_now_us() + (galera ? GALERA_SERVES_US : SERVES_US);

    for (;;) {
        Mha__ControlReply *reply = ctl_try_status(ctl, "");
        bool serves = reply && status_is_serving(reply->status), late = clock_now_us() >= deadline_us;
        if (serves) {
            fprintf(ctl->out, "%s is serving on %s.\n", reply->status->self, reply->status->vip);
            mention_health(ctl, reply->status);
            invitation_print_missing(ctl, reply->status);
        } else if (late) {
            fprintf(ctl->err, "mhactl setup: setup is complete, but the cluster is not serving yet%s\n",
                    reply ? "; `mhactl status` reports:\n"
                          : ": its agent does not respond; see journalctl -u mha4rdb-agent");
            if (reply)
                status_print(ctl, reply->status);
        }
        control_client_reply_free(reply);
        if (serves || late)
            return serves ? CTL_OK : CTL_REFUSED;
        usleep(ASK_INTERVAL_US);
    }
}

static bool confirm(struct ctl *ctl, const struct setup_host *host)
{
    char line[64], word[8];

    fprintf(ctl->out, "This server %s data, which is kept. Continue? [y/N] ",
            host->runs ? "holds" : "may hold");
    fflush(ctl->out);
    return fgets(line, sizeof line, ctl->in) && sscanf(line, "%7s", word) == 1 &&
           (strcasecmp(word, "y") == 0 || strcasecmp(word, "yes") == 0);
}

static enum error_code carry_out(struct ctl *ctl, const struct setup_plan *plan,
                                 const struct choices *choices, struct error *err)
{
    /* A script that captures the output may still have a terminal as its input, and would hang unseen. */
    bool ask = plan->holds_data && !choices->yes && !choices->source.from && ctl->terminal && ctl->screen;
    bool announced = notice_print(plan, ctl->out);

    if (choices->dry_run) {
        setup_print(plan, ctl->out);
        return ERR_OK;
    }
    if (announced && ask && !confirm(ctl, &plan->host))
        return error_set(err, ERR_REFUSED, "cancelled; nothing was changed");
    return setup_do(plan, ctl->out, err);
}

static enum ctl_exit set_up(struct ctl *ctl, struct setup_spec *spec, const struct choices *choices)
{
    const struct galera_choices galera = {choices->galera, choices->several_writers, choices->no_tls};
    struct setup_host host;
    struct setup_plan *plan;
    struct error err;
    enum error_code code =
        setup_find(SETUP_FIRST, spec->vips[0].address, choices->address, choices->server, &host, &err);

    if (code == ERR_OK && host.agent_configured)
        take_members(ctl, spec);
    if (code == ERR_OK)
        code = galera_ask(&host, &err);
    if (code == ERR_OK)
        code = galera_apply_choices(spec, &host, &galera, &err);
    if (code == ERR_OK)
        code = setup_complete(spec, &host, &err);
    if (code == ERR_OK && !host.agent_configured)
        code = setup_check_free(spec, &err);
    if (code == ERR_OK && !spec->galera.on)
        code = encryption_choose(spec, &host, choices->no_tls, &err);
    if (code == ERR_OK)
        code = source_restore(&choices->source, spec, &host, choices->dry_run, ctl->out, &err);
    if (code == ERR_OK)
        code = setup_plan(spec, &host, &plan, &err);
    if (code != ERR_OK)
        return fail(ctl, &err);
    if (!host.agent_configured && !spec->galera.on)
        plan_notice(plan,
                    "Applications should connect to %s, because this server will not always be the primary. "
                    "Once another database host has joined, each commit waits for a replica.",
                    spec->vips[0].address);
    if (setup_plan_steps(plan) == 0)
        fprintf(ctl->out, "This host is already set up: nothing was changed.\n");
    else
        code = carry_out(ctl, plan, choices, &err);
    setup_plan_free(plan);
    return code == ERR_OK ? CTL_OK : fail(ctl, &err);
}

static void print_after_restore(const struct backup_source *source, FILE *out)
{
    struct text options = {0};

    shell_add_word(&options, "", source->from);
    shell_add_word(&options, " --key ", source->key);
    if (source->rclone_config)
        shell_add_word(&options, " --rclone-config ", source->rclone_config);
    fprintf(out,
            "\nThe server's configuration files are not in the backup: this host keeps its own.\n"
            "Backups are off, and the repository was only read. If the old cluster is gone for good, and "
            "this is not a rehearsal, run:\n"
            "    mhactl backup init %s --take-over\n",
            options.failed ? "..." : options.data);
    text_free(&options);
}

static enum error_code take_vips(struct setup_spec *spec, const struct ctl_values *vips, bool readers,
                                 struct error *err)
{
    enum error_code code = ERR_OK;

    for (unsigned i = 0; i < vips->count && code == ERR_OK; i++)
        code = vips_add(spec, vips->values[i], readers, err);
    return code;
}

enum ctl_exit ctl_setup(struct ctl *ctl, int argc, char **argv)
{
    const char *cluster = "", *node = "";
    struct ctl_values vips = {0}, readers = {0}, interfaces = {0};
    struct choices choices = {.server = "", .address = ""};
    const struct ctl_option options[] = {{.name = "cluster", .value = &cluster},
                                         {.name = "vip", .values = &vips},
                                         {.name = "reader-vip", .values = &readers},
                                         {.name = "address", .value = &choices.address},
                                         {.name = "node", .value = &node},
                                         {.name = "interface", .values = &interfaces},
                                         {.name = "server", .value = &choices.server},
                                         {.name = "from", .value = &choices.source.from},
                                         {.name = "key", .value = &choices.source.key},
                                         {.name = "rclone-config", .value = &choices.source.rclone_config},
                                         {.name = "to", .value = &choices.source.to},
                                         {.name = "line", .value = &choices.source.line},
                                         {.name = "dry-run", .flag = &choices.dry_run},
                                         {.name = "no-tls", .flag = &choices.no_tls},
                                         {.name = "galera", .flag = &choices.galera},
                                         {.name = "several-writers", .flag = &choices.several_writers},
                                         {.name = "yes", .letter = 'y', .flag = &choices.yes},
                                         {0}};
    struct setup_spec spec = {.role = SETUP_FIRST};
    struct error err;
    enum ctl_exit result;

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    if (!cluster[0] || !vips.count || strchr("/", vips.values[0][0]))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl setup: give the cluster's name and an unused address as its virtual IP: "
                        "mhactl setup --cluster shop --vip 192.0.2.10\n");
    if (source_check_options(&choices.source, &err) || take_vips(&spec, &vips, false, &err) ||
        take_vips(&spec, &readers, true, &err) ||
        vips_name_interfaces(&spec, interfaces.values, interfaces.count, &err))
        return fail(ctl, &err);
    snprintf(spec.cluster, sizeof spec.cluster, "%s", cluster);
    snprintf(spec.node, sizeof spec.node, "%s", node);
    result = set_up(ctl, &spec, &choices);
    bool galera = spec.galera.on;
    explicit_bzero(&spec, sizeof spec);
    if (result != CTL_OK || choices.dry_run)
        return result;
    source_forget();
    result = wait_until_it_serves(ctl, galera);
    if (choices.source.from)
        print_after_restore(&choices.source, ctl->out);
    return result;
}
