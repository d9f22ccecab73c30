/* `mhactl setup`: this host becomes the first of a cluster. */
#include <string.h>
#include <unistd.h>

#include "client/ctl/outcome.h"
#include "client/ctl/verbs.h"
#include "client/setup/encryption.h"
#include "client/setup/find.h"
#include "client/setup/from_backup.h"
#include "client/setup/galera/galera.h"
#include "client/setup/notice.h"
#include "client/setup/queue/queue.h"
#include "client/setup/setup.h"
#include "client/setup/site.h"
#include "client/setup/tls/tls.h"
#include "client/setup/vip/vips.h"
#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "common/base/run.h"
#include "common/base/shell.h"
#include "common/status/node_health.h"

#define SERVES_US (60 * 1000000ull)
#define GALERA_SERVES_US (300 * 1000000ull) /* the agent has yet to start its server */
#define ASK_INTERVAL_US 50000

struct choices {
    bool dry_run, no_tls, yes, galera, several_writers;
    const char *server;
    const char *address; /* this host's own; "": it is found */
    struct backup_source source;
    struct tls_options tls;
};

static enum ctl_exit fail_setup(struct ctl *ctl, const struct error *err)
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

    if (node && node_health_cause(node) != HEALTH_OK)
        fprintf(ctl->out, "However: %s; see mhactl check.\n", node->health);
}

static void print_who_serves(struct ctl *ctl, const Mha__StatusReply *status)
{
    if (status->no_database)
        fprintf(ctl->out, "%s serves the job queue%s%s.\n", status_primary(status)->name,
                status->vip[0] ? " on " : "", status->vip);
    else if (status->vip[0])
        fprintf(ctl->out, "%s is serving on %s.\n", status_primary(status)->name, status->vip);
    else
        fprintf(ctl->out,
                "%s is serving. There is no virtual IP: a load balancer finds the primary by asking each "
                "database host's gate for /primary.\n",
                status_primary(status)->name);
}

static void print_next_steps(struct ctl *ctl, const Mha__StatusReply *status, bool stays_alone)
{
    if (stays_alone && status->n_nodes == 1)
        fputs("To try it:\n\n    mhactl job put --tube mail hello\n"
              "    mhactl job work --tube mail --until-empty -- cat\n\n",
              ctl->out);
    else
        invitation_print_missing(ctl, status);
}

static enum ctl_exit wait_until_it_serves(struct ctl *ctl, bool galera, bool stays_alone)
{
    uint64_t deadline_us = clock_now_us() + (galera ? GALERA_SERVES_US : SERVES_US);

    for (;;) {
        Mha__ControlReply *reply = ctl_try_status(ctl, "");
        bool serves = reply && status_is_serving(reply->status), late = clock_now_us() >= deadline_us;
        if (serves) {
            print_who_serves(ctl, reply->status);
            mention_health(ctl, reply->status);
            outcome_add(ctl, json_pack("{s:o s:o}", "cluster", text_to_json(reply->status->cluster),
                                       "primary", text_to_json(status_primary(reply->status)->name)));
            if (!ctl->json) /* a script asks for each code, and keeps it out of its log */
                print_next_steps(ctl, reply->status, stays_alone);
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

static bool confirm_with_operator(struct ctl *ctl, const struct setup_host *host)
{
    char line[64], word[8];

    fprintf(ctl->out, "This server %s data, which is kept. Continue? [y/N] ",
            host->runs ? "holds" : "may hold");
    fflush(ctl->out);
    return fgets(line, sizeof line, ctl->in) && sscanf(line, "%7s", word) == 1 &&
           (strcasecmp(word, "y") == 0 || strcasecmp(word, "yes") == 0);
}

static enum error_code carry_out_plan(struct ctl *ctl, const struct setup_plan *plan,
                                      const struct choices *choices, struct error *err)
{
    /* A script that captures the output may still have a terminal as its input, and would hang unseen. */
    bool ask = plan->holds_data && !choices->yes && !choices->source.from && ctl->terminal && ctl->screen;
    bool announced = notice_print(plan, ctl->out);

    if (choices->dry_run) {
        setup_print(plan, ctl->out);
        return ERR_OK;
    }
    if (announced && ask && !confirm_with_operator(ctl, &plan->host))
        return error_set(err, ERR_REFUSED, "cancelled; nothing was changed");
    return setup_do(plan, ctl->out, err);
}

static enum ctl_exit set_up_host(struct ctl *ctl, struct setup_spec *spec, const struct choices *choices)
{
    const struct galera_choices galera = {choices->galera, choices->several_writers, choices->no_tls};
    struct setup_host host;
    struct setup_plan *plan;
    struct error err;
    bool replicates;
    enum error_code code = setup_find(SETUP_FIRST,
                                      spec->no_balancer ? FIND_ALONE
                                      : spec->no_vip    ? SETUP_ANYWHERE
                                                        : spec->vips[0].address,
                                      choices->address, choices->server, &host, &err);

    if (code == ERR_OK && !choices->source.from)
        code = source_check_none_begun(&host, &err);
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
    replicates = code == ERR_OK && setup_profile(spec, &host)->replication_user;
    if (replicates)
        code = encryption_choose(spec, &host, choices->no_tls, &err);
    if (code == ERR_OK)
        code = tls_choose(spec, &host, &choices->tls, &err);
    if (code == ERR_OK && choices->source.from)
        code = source_restore(&choices->source, spec, &host, choices->dry_run, ctl->out, &err);
    if (code == ERR_OK)
        code = setup_plan(spec, &host, &plan, &err);
    if (code != ERR_OK)
        return fail_setup(ctl, &err);
    if (!host.agent_configured && host.server->queue_only && !spec->allow[0])
        plan_notice(plan,
                    "Only programs on the cluster's own hosts may use the queue, at 127.0.0.1:11300. For "
                    "others, run later: mhactl job on --allow NETWORK");
    if (!host.agent_configured && ip_host_is_loopback(host.address))
        plan_notice(plan,
                    "This host uses the address %s, so no other can ever join it. To allow that, "
                    "give --address with the one at which they reach it.",
                    host.address);
    if (!host.agent_configured && replicates)
        plan_notice(plan,
                    "Applications should connect to %s, because this server will not always be the primary. "
                    "Once another database host has joined, each commit waits for a replica.",
                    vips_name_entrance(spec));
    if (setup_plan_steps(plan) == 0)
        fprintf(ctl->out, "This host is already set up: nothing was changed.\n");
    else
        code = carry_out_plan(ctl, plan, choices, &err);
    setup_plan_free(plan);
    return code == ERR_OK ? CTL_OK : fail_setup(ctl, &err);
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

/* The queue alone needs neither a name nor an address. */
static enum error_code choose_no_database(const struct command_line *line, struct setup_spec *spec,
                                          struct choices *choices, struct error *err)
{
    const char *allow = option_value(line, "allow");

    if (!option_is_given(line, "no-database"))
        return allow ? error_set(err, ERR_INVALID, "--allow needs --no-database; see also mhactl help job on")
                     : ERR_OK;
    TRY(queue_check_options(line,
                            ARGV("reader-vip", "no-tls", "no-verify", "tls-ca", "tls-ca-key", "tls-name",
                                 "galera", "several-writers"),
                            err));
    choices->server = QUEUE_UNIT;
    spec->no_balancer = !spec->no_vip && !option_is_given(line, "vip");
    spec->no_vip |= spec->no_balancer;
    if (access(FILES_AGENT, F_OK) != 0) /* else that has the name */
        snprintf(spec->cluster, sizeof spec->cluster, QUEUE_CLUSTER);
    return allow ? queue_allow_networks(spec, allow, err) : ERR_OK;
}

static enum ctl_exit start_cluster(struct ctl *ctl, const struct command_line *line)
{
    const char *cluster = option_text(line, "cluster"), *node = option_text(line, "node");
    const struct option_values *vips = option_values(line, "vip"),
                               *readers = option_values(line, "reader-vip");
    const struct option_values *interfaces = option_values(line, "interface");
    struct choices choices = {
        .dry_run = option_is_given(line, "dry-run"),
        .no_tls = option_is_given(line, "no-tls"),
        .yes = option_is_given(line, "yes"),
        .galera = option_is_given(line, "galera"),
        .several_writers = option_is_given(line, "several-writers"),
        .server = option_text(line, "server"),
        .address = option_text(line, "address"),
        .source = {.from = option_value(line, "from"),
                   .key = option_value(line, "key"),
                   .rclone_config = option_value(line, "rclone-config"),
                   .to = option_value(line, "to"),
                   .line = option_value(line, "line")},
    };
    struct setup_spec spec = {.role = SETUP_FIRST, .no_vip = option_is_given(line, "no-vip")};
    struct error err;
    enum ctl_exit result;

    if (choose_no_database(line, &spec, &choices, &err) != ERR_OK)
        return fail_setup(ctl, &err);
    if (spec.no_vip && (vips->count || readers->count))
        return ctl_fail(ctl, CTL_USAGE, "mhactl setup: --no-vip contradicts --%svip; give only one of them\n",
                        vips->count ? "" : "reader-");
    if ((!cluster[0] && !option_is_given(line, "no-database")) ||
        (!spec.no_vip && (!vips->count || strchr("/", vips->values[0][0]))))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl setup: give the cluster's name and an unused address as its virtual IP: "
                        "mhactl setup --cluster shop --vip 192.0.2.10\n"
                        "In a cloud, or across subnets, use a load balancer instead: "
                        "mhactl setup --cluster shop --no-vip\n"
                        "For the job queue alone: mhactl setup --no-database\n");
    if (source_check_options(&choices.source, &err) || tls_read_options(line, &choices.tls, &err) ||
        setup_site_read(option_value(line, "site"), false, &spec.site, &err) ||
        vips_add_all(&spec, vips->values, vips->count, false, &err) ||
        vips_add_all(&spec, readers->values, readers->count, true, &err) ||
        vips_name_interfaces(&spec, interfaces->values, interfaces->count, &err))
        return fail_setup(ctl, &err);
    if (cluster[0])
        snprintf(spec.cluster, sizeof spec.cluster, "%s", cluster);
    snprintf(spec.node, sizeof spec.node, "%s", node);
    result = set_up_host(ctl, &spec, &choices);
    bool galera = spec.galera.on, stays_alone = spec.no_balancer;
    explicit_bzero(&spec, sizeof spec);
    if (result != CTL_OK || choices.dry_run)
        return result;
    source_forget();
    result = wait_until_it_serves(ctl, galera, stays_alone);
    if (choices.source.from)
        print_after_restore(&choices.source, ctl->out);
    return result;
}

static enum ctl_exit run_setup(struct ctl *ctl, const struct command_line *line)
{
    return outcome_run(ctl, line, start_cluster);
}

static const struct usage_option options[] = {
    {"cluster", "NAME", .help = "the cluster's name; needed unless there is no database"},
    {"vip", "ADDRESS",
     .help = "an unused address in this host's subnet, at which clients reach the primary; up to 8",
     .repeats = true},
    {"no-vip", .help = "instead of --vip: clients use a load balancer, and hosts may be in any subnets"},
    {"no-database", .help = "only the job queue and schedules; --cluster and --vip are then optional"},
    {"allow", "NETWORKS",
     .help = "with --no-database: where applications may connect from, besides 127.0.0.1"},
    {"reader-vip", "ADDRESS", .help = "an unused address at which clients read from a replica; up to 8",
     .repeats = true},
    {"node", "NAME", .help = "this node's name; default: the host's, up to the first dot"},
    {"site", "NAME", .help = "where this host stands; every host that joins then names its site too"},
    {"address", "ADDRESS",
     .help = "where the other members reach this host; default: its address in the subnet of the first "
             "virtual IP, or its only one"},
    {"interface", "[ADDRESS=]NAME",
     .help = "the interface of that virtual IP, or of all the rest; default: the one that has its subnet",
     .repeats = true, .offers = OFFER_INTERFACES},
    {"server", "UNIT", .help = "the database server's systemd unit, if this host has several"},
    {"no-tls", .help = "do not require encrypted replication, and create no certificate"},
    {"no-verify", .help = "encrypt replication, but create no CA and verify no certificate"},
    TLS_CA_OPTIONS,
    TLS_HOST_OPTIONS,
    TLS_NAME_OPTION,
    {"yes", .help = "do not ask before changing a server that may hold data", .letter = 'y'},
    {"galera", .help = "make a new Galera cluster of the MariaDB here"},
    {"several-writers", .help = "with Galera: keep all nodes writable"},
    {"dry-run", .help = "print every step, and change nothing"},
    {"from", "REPOSITORY", .help = "first restore the backup of the cluster with that name",
     .offers = OFFER_FILES},
    {"key", "FILE", .help = "with --from: the key that `mhactl backup init` created", .offers = OFFER_FILES},
    {"to", "TARGET", .help = "with --from: as for restore; default: latest"},
    {"line", "NUMBER", .help = "with --from: the target is in this line of the backups, not the newest"},
    {"rclone-config", "FILE", .help = "with --from: the configuration of an rclone remote",
     .offers = OFFER_FILES},
    {0}};

static const struct usage usage = {
    .name = "setup",
    .purpose = "start a new cluster on this host, as root",
    .options = options,
    .examples = {"setup --cluster shop --vip 192.0.2.10", "setup --cluster shop --no-vip",
                 "setup --no-database"},
};
const struct ctl_verb ctl_setup = {&usage, VERB_LOCAL, .run = run_setup};
