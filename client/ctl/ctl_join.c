/* `mhactl join`: gets the cluster's settings, sets this host up with them, and makes it a member. */
#include <string.h>

#include "client/ctl/arbiter_host.h"
#include "client/ctl/joining.h"
#include "client/ctl/outcome.h"
#include "client/setup/arbiter.h"
#include "client/setup/galera/galera.h"
#include "client/setup/galera/garbd.h"
#include "client/setup/notice.h"
#include "client/setup/plan.h"
#include "client/setup/queue/queue.h"
#include "common/base/run.h"

#define REMIND_MS 300000

static enum ctl_exit gather_local(struct joining *joining)
{
    struct setup_spec *spec = &joining->spec;
    struct error err;

    spec->role = joining->arbiter ? SETUP_ARBITER : SETUP_DATABASE;
    if (join_find_listener(joining->host, joining->code, &joining->listener, &err) != ERR_OK ||
        setup_find(spec->role, joining->listener.ip, "", joining->server, &joining->here, &err) != ERR_OK)
        return join_fail(joining, &err);
    snprintf(spec->node, sizeof spec->node, "%s", joining->node[0] ? joining->node : joining->here.node);
    join_add_port(joining->address[0] ? joining->address : joining->here.address,
                  joining->arbiter ? setup_arbiter_port() : SETUP_PORT, joining->own_address,
                  sizeof joining->own_address);
    return CTL_OK;
}

/* Before the primary's settings are fetched: a server with Galera settings of its own keeps all of them. */
static enum ctl_exit gather_galera(struct joining *joining)
{
    const struct setup_galera *galera = &joining->spec.galera;
    const struct setup_galera_host *here = &joining->here.galera;
    struct error err;

    if (joining->source.from)
        return ctl_fail(joining->ctl, CTL_USAGE,
                        "mhactl join: Galera copies a new node from a running one; leave out --from\n");
    if (galera->created && galera->encrypted && !galera->certificate[0])
        return ctl_fail(joining->ctl, CTL_REFUSED,
                        "mhactl join: the agent at %s cannot read " GALERA_CERTIFICATE_FILE
                        "; give it the group mha4rdb and mode 0640 there\n",
                        joining->listener.ip);
    if (galera_ask(&joining->here, &err) != ERR_OK)
        return join_fail(joining, &err);
    joining->keep_settings |= here->runs || here->options != GALERA_OPTIONS_NONE;
    return CTL_OK;
}

static enum error_code set_up_arbiter(struct joining *joining, struct error *err)
{
    const struct setup_spec *spec = &joining->spec;
    FILE *out = joining->ctl->out;

    TRY(garbd_check(spec, joining->replaces[0], &joining->runs_garbd, err));
    TRY(arbiter_host_add(spec, joining->dry_run, out, err));
    if (spec->galera.on && !joining->runs_garbd)
        fprintf(
            out,
            "Galera has a garbd already, which is left alone. Restart it whenever all servers have stopped; "
            "or stop it for good, and run this command again for one that needs no care.\n");
    return joining->runs_garbd ? garbd_add(spec, joining->dry_run, out, err) : ERR_OK;
}

static enum ctl_exit set_up_host(struct joining *joining)
{
    struct ctl *ctl = joining->ctl;
    struct setup_plan *plan = NULL;
    struct error err;
    enum error_code failed = setup_complete(&joining->spec, &joining->here, &err);

    if (failed == ERR_OK && joining->arbiter)
        return set_up_arbiter(joining, &err) ? join_fail(joining, &err) : CTL_OK;
    if (failed == ERR_OK && !joining->here.agent_configured)
        failed = setup_check_free(&joining->spec, &err);
    if (failed == ERR_OK)
        failed = tls_choose(&joining->spec, &joining->here, &joining->tls, &err);
    if (failed == ERR_OK && joining->source.from)
        failed = source_check(&joining->source, &joining->spec, &joining->here,
                              joining->dry_run ? ctl->out : NULL, &err);
    if (failed == ERR_OK)
        failed = setup_plan(&joining->spec, &joining->here, &plan, &err);
    if (failed == ERR_OK && (plan->holds_data || joining->spec.configuration || joining->here.galera.runs))
        notice_print(plan, ctl->out);
    if (failed == ERR_OK && joining->dry_run)
        setup_print(plan, ctl->out);
    else if (failed == ERR_OK)
        failed = setup_do(plan, ctl->out, &err);
    setup_plan_free(plan);
    return failed ? join_fail(joining, &err) : CTL_OK;
}

/* The same command may be run again. */
static bool has_joined(const struct joining *joining)
{
    Mha__ControlReply *reply = ctl_try_status(joining->ctl, joining->spec.cluster);
    char ignored[8];
    bool joined = reply && join_progress(reply->status, ignored, sizeof ignored) == JOIN_DONE;

    control_client_reply_free(reply);
    return joined;
}

/* It is admitted first, because a restore may take longer than a code is valid. */
static enum ctl_exit enter_and_seed(const struct joining *joining)
{
    struct run restore = {0};
    struct error err;
    enum error_code code =
        source_start_seeding(&joining->source, &joining->spec, &joining->here, &restore, &err);
    enum ctl_exit result = code == ERR_OK ? join_enter(joining) : join_fail(joining, &err);

    if (result != CTL_OK) {
        run_stop(&restore); /* it ends with this process */
        return result;
    }
    while ((code = source_wait(&restore, REMIND_MS, &err)) == ERR_TIMEOUT)
        if (joining->replaces[0])
            join_remind(joining);
    if (code == ERR_OK)
        return CTL_OK;
    return ctl_fail(joining->ctl, CTL_REFUSED,
                    "mhactl join: this host is a member, but the restore failed, so its agent may copy "
                    "another node instead. "
                    "See mhactl status, or run the same command again.\n");
}

static enum ctl_exit enter_with_code(struct joining *joining)
{
    const struct site *site = &joining->spec.site;
    enum ctl_exit result = CTL_OK;
    char pending[SETUP_NAME_BYTES];
    struct error err;

    join_note_find_predecessor(joining, pending);
    if (joining->replaces[0])
        fprintf(joining->ctl->err, "This host will replace the member %s.\n", joining->replaces);
    if (site->name[0])
        fprintf(joining->ctl->err, "This host is in the %ssite %s.\n", site->distant ? "distant " : "",
                site->name);
    if (joining->spec.galera.on)
        result = gather_galera(joining);
    if (result == CTL_OK)
        result = join_get_configuration(joining);
    if (result == CTL_OK)
        result = join_get_services(joining);
    if (result == CTL_OK)
        result = set_up_host(joining);
    if (result == CTL_OK && !joining->dry_run &&
        join_note_write(joining, joining->replaces[0] ? joining->replaces : pending, &err) != ERR_OK)
        result = join_fail(joining, &err);
    if (result == CTL_OK)
        result = join_bring_services(joining, false);
    if (result == CTL_OK && joining->dry_run)
        result = join_bring_services(joining, true);
    if (result != CTL_OK || joining->dry_run)
        return result;
    return joining->source.from && !has_joined(joining) ? enter_and_seed(joining) : join_enter(joining);
}

static enum ctl_exit join_cluster(struct ctl *ctl, const struct command_line *line)
{
    bool no_database = option_is_given(line, "no-database");
    struct joining joining = {
        .ctl = ctl,
        .host = line->words[0],
        .node = option_text(line, "node"),
        .address = option_text(line, "address"),
        .server = no_database ? QUEUE_UNIT : option_text(line, "server"),
        .interfaces = *option_values(line, "interface"),
        .arbiter = option_is_given(line, "arbiter"),
        .no_vip = option_is_given(line, "no-vip"),
        .dry_run = option_is_given(line, "dry-run"),
        .keep_settings = option_is_given(line, "keep-settings"),
        .source = {.from = option_value(line, "from"),
                   .key = option_value(line, "key"),
                   .rclone_config = option_value(line, "rclone-config")},
    };
    struct error err;
    enum ctl_exit result;

    outcome_add(ctl, json_pack("{s:[]}", "not_brought"));
    if (join_take_code(&joining, line, &err) != ERR_OK ||
        (no_database && queue_check_options(line, ARGV("keep-settings", "reader-vip"), &err) != ERR_OK) ||
        join_read_site(&joining, line, &err) != ERR_OK ||
        source_check_options(&joining.source, &err) != ERR_OK ||
        tls_read_options(line, &joining.tls, &err) != ERR_OK)
        return ctl_fail(ctl, CTL_USAGE, "mhactl join: %s\n", err.text);
    if (joining.source.from && joining.arbiter)
        return ctl_fail(ctl, CTL_USAGE, "mhactl join: an arbiter holds no data; leave out --from\n");
    if (joining.tls.certificate && joining.arbiter)
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl join: an arbiter needs no certificate; leave out --tls-cert\n");
    if (joining.arbiter && strcmp(ctl->socket, CONTROL_SOCKET) == 0)
        ctl->socket = arbiter_host_socket();
    result = gather_local(&joining);
    if (result == CTL_OK)
        result = join_get_settings(&joining);
    if (result == CTL_OK && join_compare_site(&joining, &err) != ERR_OK)
        result = join_fail(&joining, &err);
    if (result == CTL_OK && !joining.is_member)
        result = enter_with_code(&joining);
    if (result == CTL_OK && joining.dry_run)
        join_foresee(&joining);
    if (result == CTL_OK && !joining.dry_run)
        result = join_become_member(&joining);
    mha__join_reply__free_unpacked(joining.services, NULL);
    mha__join_reply__free_unpacked(joining.configuration, NULL);
    explicit_bzero(&joining.spec, sizeof joining.spec);
    explicit_bzero(&joining.listener, sizeof joining.listener);
    explicit_bzero(joining.code, sizeof joining.code);
    return result;
}

static enum ctl_exit run_join(struct ctl *ctl, const struct command_line *line)
{
    return outcome_run(ctl, line, join_cluster);
}

static const struct usage_option options[] = {
    {"code", "CODE", .help = "from `mhactl invite`, which prints this whole command; a member needs none"},
    {"code-file", "FILE",
     .help = "instead of --code: a file with the code or that command; - is standard input",
     .offers = OFFER_FILES},
    {"arbiter", .help = "join as an arbiter, which votes but holds no data"},
    {"node", "NAME", .help = "this node's name; default: the host's, up to the first dot"},
    {"address", "ADDRESS", .help = "where the other members reach this host, with or without :PORT"},
    {"site", "NAME", .help = "where this host stands; needed if the cluster has sites"},
    {"distant", .help = "that site is far away: its hosts neither vote nor acknowledge commits"},
    {"vip", "ADDRESS",
     .help = "for the first host of a site: an unused address at which clients reach the primary there",
     .repeats = true},
    {"reader-vip", "ADDRESS", .help = "with --vip: an unused address at which clients read in that site",
     .repeats = true},
    {"interface", "[ADDRESS=]NAME",
     .help = "the interface of that virtual IP, or of all the rest; default: the one that has its subnet",
     .repeats = true, .offers = OFFER_INTERFACES},
    {"no-vip", .help = "refuse if the cluster has a virtual IP; otherwise the host follows the cluster"},
    {"no-database", .help = "the cluster has only the job queue, so this host needs no server"},
    {"server", "UNIT", .help = "the database server's systemd unit, if this host has several"},
    {"keep-settings", .help = "keep this server's settings instead of taking over the primary's"},
    TLS_HOST_OPTIONS,
    {"dry-run", .help = "print every step, and change nothing"},
    {"from", "REPOSITORY", .help = "take the first copy from these backups, not from another node",
     .offers = OFFER_FILES},
    {"key", "FILE", .help = "with --from: the key that `mhactl backup init` created", .offers = OFFER_FILES},
    {"rclone-config", "FILE", .help = "with --from: the configuration of an rclone remote",
     .offers = OFFER_FILES},
    {0}};

static const struct usage usage = {
    .name = "join",
    .purpose = "add this host to a cluster, as root",
    .words = {{.value = "HOST", .help = "the host where the code was created"}},
    .lacking = "first name the host that created the code: mhactl join HOST --code CODE",
    .options = options,
    .examples = {"join 192.0.2.1 --code CODE", "join 192.0.2.1 --code CODE --site west --vip 198.51.100.10"},
};
const struct ctl_verb ctl_join = {&usage, VERB_LOCAL, .run = run_join};
