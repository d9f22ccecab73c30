/* `mhactl join`: the settings from the host that invited this one, this host set up with them, let in, and
 * waited for until it is what it was to become. */
#include <arpa/inet.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/arbiter_host.h"
#include "client/ctl/ctl.h"
#include "client/ctl/join_exchange.h"
#include "client/setup/arbiter.h"
#include "client/setup/notice.h"
#include "client/setup/plan.h"
#include "client/setup/setup.h"
#include "common/base/clock.h"

#define ENTER_US (60 * 1000000ull)
#define REPLICATES_US (600 * 1000000ull) /* not counting a copy of the data that is advancing */
#define REFUSED_US (30 * 1000000ull)     /* the agents have created its account long before */
#define REMIND_US (300 * 1000000ull)
#define ACCOUNT_US (60 * 1000000ull)
#define SETTINGS_TRIES 8 /* a second apart: the connections of a host that has lost power last for five */
#define CONFIGURATION_US (30 * 1000000ull)
#define CHECK_TIMEOUT_MS 30000
/* Nobody tells by himself how far it is: so often is asked. */
#define ASK_INTERVAL_US 200000

struct joining {
    struct ctl *ctl;
    const char *host, *node, *address, *interface, *server;
    char code[2 * INVITATION_TEXT_BYTES]; /* as it was typed */
    bool arbiter, dry_run;
    bool keep_settings, gives_configuration;
    Mha__JoinReply *configuration; /* NULL: none */
    struct join_listener listener;
    struct setup_host here;
    struct setup_spec spec;
    char own_address[SETUP_ADDRESS_BYTES];
    char replaces[SETUP_NAME_BYTES]; /* "": nobody */
};

static enum ctl_exit complain(const struct joining *joining, const struct error *err)
{
    fprintf(joining->ctl->err, "mhactl join: %s\n", err->text);
    return err->code == ERR_IO || err->code == ERR_TIMEOUT ? CTL_UNREACHABLE
           : err->code == ERR_INVALID                      ? CTL_USAGE
                                                           : CTL_REFUSED;
}

/* ---- the exchange ---- */

static enum error_code ask(const struct joining *joining, Mha__JoinStep step, Mha__JoinReply **reply,
                           struct error *err)
{
    static const char *const kinds[] = {[SETUP_NO_SERVER] = "",
                                        [SETUP_MARIADB] = "mariadb",
                                        [SETUP_MYSQL] = "mysql",
                                        [SETUP_POSTGRESQL] = "postgresql"};
    Mha__JoinRequest request = MHA__JOIN_REQUEST__INIT;
    enum error_code failed;

    request.version = 1;
    request.step = step;
    request.takes_over = true;
    request.name = (char *)joining->spec.node;
    request.address = (char *)joining->own_address;
    request.arbiter = joining->arbiter;
    request.server_kind = (char *)kinds[joining->here.server];
    request.server_version = (char *)joining->here.version;
    request.program_version = (char *)MHA_VERSION;
    failed = join_ask(&joining->listener, &request, reply, err);
    if (!failed)
        ctl_make_printable(&(*reply)->base);
    return failed;
}

static bool take_text(char *out, size_t size, const char *text)
{
    snprintf(out, size, "%s", text);
    return strlen(text) < size;
}

static bool add_node(struct setup_spec *spec, const char *name, const char *address, bool arbiter)
{
    struct setup_node *node = &spec->nodes[spec->node_count];

    if (spec->node_count == SETUP_NODES_MAX)
        return false;
    spec->node_count++;
    node->arbiter = arbiter;
    return take_text(node->name, sizeof node->name, name) &&
           take_text(node->address, sizeof node->address, address);
}

/* false: something does not fit. */
static bool fill_spec(struct joining *joining, const Mha__JoinReply *reply)
{
    struct setup_spec *spec = &joining->spec;
    bool fits =
        take_text(spec->cluster, sizeof spec->cluster, reply->cluster) &&
        take_text(joining->replaces, sizeof joining->replaces, reply->replaces) &&
        take_text(spec->key, sizeof spec->key, reply->key) &&
        take_text(spec->vip, sizeof spec->vip, reply->vip) &&
        take_text(spec->agent_password, sizeof spec->agent_password, reply->agent_password) &&
        take_text(spec->replication_password, sizeof spec->replication_password, reply->replication_password);

    fits = fits && reply->n_settings <= SETUP_SETTINGS_MAX &&
           add_node(spec, spec->node, joining->own_address, joining->arbiter);
    for (size_t i = 0; i < reply->n_nodes && fits; i++)
        if (strcmp(reply->nodes[i]->name, spec->node) != 0)
            fits = add_node(spec, reply->nodes[i]->name, reply->nodes[i]->address, reply->nodes[i]->arbiter);
    /* Not so many can form a group: until the next one comes this host is a guest in its own list. */
    spec->nodes[0].joins = spec->node_count % 2 == 0;
    setup_sort_nodes(spec->nodes, spec->node_count);
    for (size_t i = 0; i < reply->n_settings && fits; i++) {
        struct setup_setting *setting = &spec->settings[spec->setting_count++];
        fits = take_text(setting->name, sizeof setting->name, reply->settings[i]->name) &&
               take_text(setting->value, sizeof setting->value, reply->settings[i]->value);
    }
    return fits;
}

static enum ctl_exit get_settings(struct joining *joining)
{
    Mha__JoinReply *reply;
    struct error err;
    enum ctl_exit result = CTL_OK;

    for (unsigned tries = 1;; tries++) {
        if (ask(joining, MHA__JOIN_STEP__JOIN_STEP_SETTINGS, &reply, &err) != ERR_OK)
            return complain(joining, &err);
        if (!reply->again || tries == SETTINGS_TRIES)
            break;
        mha__join_reply__free_unpacked(reply, NULL);
        sleep(1);
    }
    if (reply->error[0]) {
        fprintf(joining->ctl->err, "mhactl join: %s: %s\n", joining->listener.address, reply->error);
        result = CTL_REFUSED;
    } else if (strcmp(reply->namesake_host, joining->here.address) != 0 && join_namesake_runs(reply)) {
        result =
            ctl_fail(joining->ctl, CTL_REFUSED,
                     "mhactl join: the database server of the old %s is still running at %s, and both would "
                     "replicate under one name; stop it, or give this host another name with --node\n",
                     reply->replaces, reply->namesake_host);
    } else if (!fill_spec(joining, reply)) {
        fprintf(joining->ctl->err,
                "mhactl join: the settings of %s are too large; set this host up by hand, see mha4rdb(7)\n",
                joining->listener.address);
        result = CTL_REFUSED;
    }
    joining->gives_configuration = reply->gives_configuration;
    mha__join_reply__free_unpacked(reply, NULL);
    return result;
}

/* The settings and access rules of the primary's server. A server that an agent has run keeps its own. */
static enum ctl_exit get_configuration(struct joining *joining)
{
    uint64_t deadline_us = clock_now_us() + CONFIGURATION_US;
    struct error err;

    if (joining->arbiter || joining->keep_settings || access(SETUP_STORE "/identity", F_OK) == 0)
        return CTL_OK;
    while (joining->gives_configuration) {
        mha__join_reply__free_unpacked(joining->configuration, NULL);
        if (ask(joining, MHA__JOIN_STEP__JOIN_STEP_CONFIGURATION, &joining->configuration, &err) != ERR_OK)
            return complain(joining, &err);
        if (!joining->configuration->error[0])
            break;
        if (!joining->configuration->again || clock_now_us() >= deadline_us)
            return ctl_fail(
                joining->ctl, CTL_REFUSED,
                "mhactl join: cannot get the primary's settings and access rules: %s. Try again, or "
                "copy them by hand and add --keep-settings\n",
                joining->configuration->error);
        usleep(ASK_INTERVAL_US);
    }
    if (joining->configuration && joining->configuration->configuration[0])
        joining->spec.configuration = joining->configuration->configuration;
    else
        fprintf(joining->ctl->err,
                "mhactl join: the cluster's agents are too old to pass on the primary's server "
                "settings and access rules; copy them by hand\n");
    return CTL_OK;
}

/* ---- this host ---- */

static enum ctl_exit gather_local(struct joining *joining)
{
    struct setup_spec *spec = &joining->spec;
    struct error err;

    spec->role = joining->arbiter ? SETUP_ARBITER : SETUP_DATABASE;
    if (join_find_listener(joining->host, joining->code, &joining->listener, &err) != ERR_OK ||
        setup_find(spec->role, joining->listener.ip, joining->server, &joining->here, &err) != ERR_OK)
        return complain(joining, &err);
    snprintf(spec->node, sizeof spec->node, "%s", joining->node[0] ? joining->node : joining->here.node);
    snprintf(spec->interface, sizeof spec->interface, "%s", joining->interface);
    snprintf(joining->own_address, sizeof joining->own_address,
             strchr(joining->address, ':') ? "%s" : "%s:%u",
             joining->address[0] ? joining->address : joining->here.address,
             joining->arbiter ? setup_arbiter_port() : SETUP_PORT);
    return CTL_OK;
}

static enum ctl_exit set_up(struct joining *joining)
{
    struct ctl *ctl = joining->ctl;
    struct setup_plan *plan = NULL;
    struct error err;
    enum error_code failed = setup_complete(&joining->spec, &joining->here, &err);

    if (!failed && joining->arbiter) {
        failed = arbiter_host_add(&joining->spec, joining->dry_run,
                                  ctl->json && !joining->dry_run ? ctl->err : ctl->out, &err);
        return failed ? complain(joining, &err) : CTL_OK;
    }
    if (!failed)
        failed = setup_plan(&joining->spec, &joining->here, &plan, &err);
    if (!failed && (plan->holds_data || joining->spec.configuration))
        notice_print(plan, ctl->json ? ctl->err : ctl->out);
    if (!failed && joining->dry_run)
        setup_print(plan, ctl->out);
    else if (!failed)
        failed = setup_do(plan, ctl->json ? ctl->err : ctl->out, &err);
    setup_plan_free(plan);
    return failed ? complain(joining, &err) : CTL_OK;
}

/* ---- until it is a member ---- */

/* Asks until the inviting agent says that the step is done. false: `err` has its last word. */
static bool complete_step(const struct joining *joining, Mha__JoinStep step, struct error *err)
{
    uint64_t deadline_us = clock_now_us() + ENTER_US;

    for (;;) {
        Mha__JoinReply *reply;
        bool done = false, again = true;
        if (ask(joining, step, &reply, err) == ERR_OK) {
            done = reply->member;
            again = reply->again;
            error_set(err, ERR_REFUSED, "%s", reply->error);
            mha__join_reply__free_unpacked(reply, NULL);
        }
        if (done || !again || clock_now_us() >= deadline_us)
            return done;
        usleep(ASK_INTERVAL_US);
    }
}

static enum ctl_exit enter(const struct joining *joining)
{
    struct error err;

    if (complete_step(joining, MHA__JOIN_STEP__JOIN_STEP_ENTER, &err))
        return CTL_OK;
    return ctl_fail(joining->ctl, CTL_REFUSED,
                    "mhactl join: this host is set up and running, but was not admitted: %s. Run the same "
                    "command to retry\n",
                    err.text);
}

static enum ctl_exit take_over(const struct joining *joining)
{
    struct error err;

    if (complete_step(joining, MHA__JOIN_STEP__JOIN_STEP_TAKE_OVER, &err))
        return CTL_OK;
    return ctl_fail(joining->ctl, CTL_REFUSED,
                    "mhactl join: this host is a member, but the replacement of %s is not complete: %s. Run "
                    "the same command to retry\n",
                    joining->replaces, err.text);
}

/* The inviting agent forgets a code that is not used, and a copy may take hours. */
static void remind(const struct joining *joining)
{
    Mha__JoinReply *reply;
    struct error ignored;

    if (ask(joining, MHA__JOIN_STEP__JOIN_STEP_ENTER, &reply, &ignored) == ERR_OK)
        mha__join_reply__free_unpacked(reply, NULL);
}

/* ---- until it is what it was to become ---- */

static enum ctl_exit ask_for_copy(struct ctl *ctl, const char *node)
{
    Mha__RebuildRequest rebuild = MHA__REBUILD_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    rebuild.node = (char *)node;
    result = ctl_ask(ctl, &rebuild.base, CTL_COMMAND_TIMEOUT_MS, &reply);
    if (result == CTL_OK)
        control_client_reply_free(reply);
    return result;
}

/* NULL: this host's check has logged in to the primary with its replication account, and has found that
 * account on its own server too. */
static const Mha__Finding *account_finding(const Mha__ControlReply *check)
{
    static const char *const names[] = {"replication-account-missing", "replication-login",
                                        "server-not-checked"};

    for (size_t i = 0; i < check->n_findings; i++)
        for (size_t k = 0; k < sizeof names / sizeof names[0]; k++)
            if (strcmp(check->findings[i]->name, names[k]) == 0)
                return check->findings[i];
    return NULL;
}

/* The agent of 0.2.0, the oldest that invites, creates a node's account only when the node needs it. */
static bool primary_defers_accounts(const struct joining *joining)
{
    Mha__ControlReply *reply = ctl_try_status(joining->ctl, joining->spec.cluster);
    const Mha__NodeStatus *primary = reply ? status_primary(reply->status) : NULL;
    bool defers = primary && strcmp(primary->program_version, "0.2.0") == 0;

    control_client_reply_free(reply);
    return defers;
}

/* A host that stands by replicates by a shared account. It needs its own, which the agents make, on the day
 * when it must replace the replica in the sync set. */
static enum ctl_exit wait_for_account(struct ctl *ctl)
{
    uint64_t deadline_us = clock_now_us() + ACCOUNT_US;
    Mha__CheckRequest check = MHA__CHECK_REQUEST__INIT;

    check.local = true;
    for (;;) {
        Mha__ControlReply *reply;
        enum ctl_exit result = ctl_ask(ctl, &check.base, CHECK_TIMEOUT_MS, &reply);
        bool late = clock_now_us() >= deadline_us;

        if (result != CTL_OK)
            return result;
        const Mha__Finding *finding = account_finding(reply);
        if (finding && late)
            fprintf(ctl->err,
                    "mhactl join: this host is a member, but its replication account is not known to work: "
                    "%s\n    %s\n",
                    finding->problem, finding->remedy);
        result = finding ? CTL_REFUSED : CTL_OK;
        control_client_reply_free(reply);
        if (result == CTL_OK || late)
            return result;
        sleep(1); /* each check costs its server some dozens of statements */
    }
}

static void print_end(const struct joining *joining, const Mha__StatusReply *status, const char *text)
{
    struct ctl *ctl = joining->ctl;

    if (ctl->json) {
        ctl_print_json(ctl, json_pack("{s:o s:o s:o s:o}", "cluster", text_to_json(status->cluster),
                                      "message", text_to_json(text), "changing",
                                      status->changing[0] ? text_to_json(status->changing) : json_null(),
                                      "replaced",
                                      joining->replaces[0] ? text_to_json(joining->replaces) : json_null()));
        return;
    }
    fprintf(ctl->out, "%s\n", text);
    if (status->changing[0])
        fprintf(ctl->out, "%s\n", status->changing);
    if (joining->replaces[0])
        fprintf(ctl->out,
                "This host has replaced %s. If the old host still exists, run `mhactl leave` there.\n",
                joining->replaces);
}

/* What the wait for this host remembers from one status to the next. */
struct waiting {
    uint64_t deadline_us;
    uint64_t accepted_us; /* when its account was last seen not to be refused */
    bool copies;          /* it has asked for a copy, or seen one under way */
    bool no_failure;      /* the status before showed no copy that had failed */
    enum join_progress progress;
    char text[1024];
};

static enum ctl_exit give_up(struct ctl *ctl, const char *what, const char *why)
{
    return ctl_fail(
        ctl, CTL_REFUSED,
        "mhactl join: this host is a member, but %s: %s\nCorrect that, then run the same command again.\n",
        what, why);
}

static enum ctl_exit take_status(struct ctl *ctl, const Mha__StatusReply *status, struct waiting *waiting)
{
    const Mha__NodeStatus *node = status_find_name(status, status->self);
    const char *failed = node && node->rebuild ? node->rebuild->failed : "";
    uint64_t now_us = clock_now_us();
    char text[sizeof waiting->text], ignored[8];

    waiting->progress = join_progress(status, text, sizeof text);
    if (waiting->progress != JOIN_DONE && waiting->copies && failed[0] &&
        rebuild_progress(status, status->self, ignored, sizeof ignored) == REBUILD_FAILED)
        return give_up(ctl, "the copy of the data failed", failed);
    /* The agent retries a copy that it began itself. A failure from before this command may be corrected. */
    if (waiting->progress != JOIN_DONE && waiting->progress != JOIN_COPIES && failed[0] &&
        waiting->no_failure)
        return give_up(ctl, "the copy of the data failed", failed);
    waiting->no_failure = !failed[0] || waiting->progress == JOIN_COPIES;
    if (waiting->progress != JOIN_IS_REFUSED)
        waiting->accepted_us = now_us;
    else if (now_us >= waiting->accepted_us + REFUSED_US)
        return give_up(ctl, "its server cannot replicate", text);
    if (strcmp(text, waiting->text) != 0) {
        if (waiting->progress == JOIN_COPIES && node && node->rebuild->done_bytes)
            waiting->deadline_us = now_us + REPLICATES_US;
        if (waiting->progress == JOIN_GOES_ON || waiting->progress == JOIN_COPIES ||
            (waiting->progress == JOIN_WANTS_COPY && !waiting->copies))
            fprintf(ctl->err, "%s\n", text);
    }
    memcpy(waiting->text, text, sizeof text);
    if (!waiting->copies)
        waiting->copies = waiting->progress == JOIN_COPIES ||
                          (waiting->progress == JOIN_WANTS_COPY && ask_for_copy(ctl, status->self) == CTL_OK);
    return CTL_OK;
}

/* `last`: the result is printed. */
static enum ctl_exit wait_until_ready(const struct joining *joining, bool last)
{
    struct ctl *ctl = joining->ctl;
    uint64_t reminded_us = clock_now_us();
    struct waiting waiting = {
        .deadline_us = reminded_us + REPLICATES_US, .accepted_us = reminded_us, .progress = JOIN_GOES_ON};

    for (;;) {
        bool late = clock_now_us() >= waiting.deadline_us;
        Mha__ControlReply *reply = ctl_try_status(ctl, joining->spec.cluster);
        if (late && !reply)
            ctl_ask_status(ctl, joining->spec.cluster, false, &reply); /* which says why there is none */
        enum ctl_exit result = reply ? take_status(ctl, reply->status, &waiting) : CTL_OK;
        if (reply && waiting.progress == JOIN_DONE && last)
            print_end(joining, reply->status, waiting.text);
        control_client_reply_free(reply);
        if (result != CTL_OK || waiting.progress == JOIN_DONE)
            return result;
        if (late)
            return ctl_fail(ctl, CTL_REFUSED,
                            "mhactl join: this host is a member, but is not ready yet; see mhactl status, "
                            "then run the same command again\n");
        if (joining->replaces[0] && clock_now_us() >= reminded_us + REMIND_US) {
            remind(joining);
            reminded_us = clock_now_us();
        }
        usleep(ASK_INTERVAL_US);
    }
}

/* A server's refusal does not say that the address is the reason. */
static void mention_subnet(const struct joining *joining)
{
    const struct setup_host *here = &joining->here;
    struct in_addr own, other;

    if (here->prefix && inet_pton(AF_INET, here->address, &own) == 1 &&
        inet_pton(AF_INET, joining->listener.ip, &other) == 1 &&
        ntohl(own.s_addr ^ other.s_addr) >> (32 - here->prefix))
        fprintf(joining->ctl->err,
                "This host (%s/%u) is in another subnet than %s, and setup allows replication only within "
                "one; to change that, see join in mhactl(1).\n",
                here->address, here->prefix, joining->listener.ip);
}

static enum ctl_exit become_member(const struct joining *joining)
{
    enum ctl_exit result = enter(joining);

    if (result != CTL_OK)
        return result;
    result = wait_until_ready(joining, false);
    if (result == CTL_OK && !joining->arbiter && !primary_defers_accounts(joining))
        result = wait_for_account(joining->ctl);
    if (result != CTL_OK && !joining->arbiter)
        mention_subnet(joining);
    if (result == CTL_OK && joining->replaces[0])
        result = take_over(joining);
    /* Its part may have changed meanwhile. */
    return result == CTL_OK ? wait_until_ready(joining, true) : result;
}

/* Every user of this host sees the arguments of its programs, and whoever asks from here with the code gets
 * the key and the passwords. */
static void take_code(struct joining *joining, char *argument)
{
    snprintf(joining->code, sizeof joining->code, "%s", argument);
    memset(argument, 'x', strlen(argument));
}

/* The host stands before the options. */
static bool read_arguments(struct joining *joining, int argc, char **argv)
{
    struct ctl *ctl = joining->ctl;
    const char *code = "";
    const struct ctl_option options[] = {{.name = "code", .value = &code},
                                         {.name = "arbiter", .flag = &joining->arbiter},
                                         {.name = "node", .value = &joining->node},
                                         {.name = "address", .value = &joining->address},
                                         {.name = "interface", .value = &joining->interface},
                                         {.name = "server", .value = &joining->server},
                                         {.name = "keep-settings", .flag = &joining->keep_settings},
                                         {.name = "dry-run", .flag = &joining->dry_run},
                                         {0}};

    if (argc < 2 || argv[1][0] == '-') {
        fprintf(ctl->err,
                "mhactl join: first name the host that created the code: mhactl join HOST --code CODE\n");
        return false;
    }
    joining->host = argv[1];
    argv[1] = argv[0];
    if (!ctl_read_options(ctl, argc - 1, argv + 1, options))
        return false;
    if (code[0]) {
        take_code(joining, (char *)code);
        return true;
    }
    fprintf(
        ctl->err,
        "mhactl join: --code is missing; `mhactl invite%s` on %s creates one and prints the whole command\n",
        joining->arbiter ? " --arbiter" : "", joining->host);
    return false;
}

enum ctl_exit ctl_join(struct ctl *ctl, int argc, char **argv)
{
    struct joining joining = {.ctl = ctl, .node = "", .address = "", .interface = "", .server = ""};
    enum ctl_exit result;

    if (!read_arguments(&joining, argc, argv))
        return CTL_USAGE;
    result = gather_local(&joining);
    if (result == CTL_OK)
        result = get_settings(&joining);
    if (result == CTL_OK && joining.replaces[0])
        fprintf(ctl->err, "This host will replace the member %s.\n", joining.replaces);
    if (result == CTL_OK)
        result = get_configuration(&joining);
    if (result == CTL_OK)
        result = set_up(&joining);
    if (joining.arbiter && strcmp(ctl->socket, CONTROL_SOCKET) == 0)
        ctl->socket = arbiter_host_socket();
    if (result == CTL_OK && !joining.dry_run)
        result = become_member(&joining);
    mha__join_reply__free_unpacked(joining.configuration, NULL);
    explicit_bzero(&joining.spec, sizeof joining.spec);
    explicit_bzero(&joining.listener, sizeof joining.listener);
    explicit_bzero(joining.code, sizeof joining.code);
    return result;
}
