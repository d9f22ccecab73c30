/* What a joining host asks of the agent that invited it. */
#include <string.h>
#include <unistd.h>

#include "client/ctl/joining.h"
#include "client/setup/changes.h"
#include "client/setup/galera/galera.h"
#include "client/setup/plan.h"
#include "common/base/clock.h"
#include "common/base/ip_address.h"

#define ENTER_US (60 * 1000000ull)
#define SETTINGS_TRIES 8 /* a second apart: the connections of a host that has lost power last for five */
#define CONFIGURATION_US (30 * 1000000ull)

enum ctl_exit join_fail(const struct joining *joining, const struct error *err)
{
    fprintf(joining->ctl->err, "mhactl join: %s\n", err->text);
    return err->code == ERR_IO || err->code == ERR_TIMEOUT ? CTL_UNREACHABLE
           : err->code == ERR_INVALID                      ? CTL_USAGE
                                                           : CTL_REFUSED;
}

static enum error_code request_step(const struct joining *joining, Mha__JoinStep step, Mha__JoinReply **reply,
                                    struct error *err)
{
    Mha__JoinRequest request = MHA__JOIN_REQUEST__INIT;

    request.version = 1;
    request.step = step;
    request.takes_over = true;
    request.knows_galera = true;
    request.knows_vips = true;
    request.knows_arbiter_key = true;
    request.knows_ca = true;
    request.name = (char *)joining->spec.node;
    request.address = (char *)joining->own_address;
    request.arbiter = joining->arbiter;
    request.site = (char *)joining->spec.site.name;
    request.distant = joining->spec.site.distant;
    request.server_kind = (char *)(joining->here.server ? joining->here.server->name : "");
    request.server_version = (char *)joining->here.version;
    request.program_version = (char *)MHA_VERSION;
    TRY(join_ask(&joining->listener, &request, reply, err));
    /* Settings and secrets have lines; join_services.c cleans what it prints. */
    if (step != MHA__JOIN_STEP__JOIN_STEP_SERVICES)
        ctl_make_printable(&(*reply)->base);
    return ERR_OK;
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

static bool take_bytes(char *out, size_t size, ProtobufCBinaryData bytes)
{
    snprintf(out, size, "%.*s", (int)bytes.len, bytes.len ? (const char *)bytes.data : "");
    return bytes.len < size;
}

static bool take_galera(struct setup_galera *galera, const Mha__JoinGalera *told)
{
    char description[GALERA_DESCRIPTION_BYTES];
    bool fits = take_bytes(description, sizeof description, told->description);

    galera_read_description(description, galera);
    galera->on = true;
    galera->has_garbd = told->has_garbd;
    return fits && take_text(galera->uuid, sizeof galera->uuid, told->uuid) &&
           take_bytes(galera->certificate, sizeof galera->certificate, told->certificate);
}

/* false: something does not fit. */
static bool fill_spec(struct joining *joining, const Mha__JoinReply *reply)
{
    struct setup_spec *spec = &joining->spec;
    bool fits =
        take_text(spec->cluster, sizeof spec->cluster, reply->cluster) &&
        take_text(joining->replaces, sizeof joining->replaces, reply->replaces) &&
        take_text(spec->key, sizeof spec->key, reply->key) &&
        take_text(spec->agent_password, sizeof spec->agent_password, reply->agent_password) &&
        take_text(spec->replication_password, sizeof spec->replication_password, reply->replication_password);

    fits = fits && (!reply->galera || take_galera(&spec->galera, reply->galera));
    fits = fits && take_bytes(spec->tls.ca, sizeof spec->tls.ca, reply->ca) &&
           take_bytes(spec->tls.ca_key, sizeof spec->tls.ca_key, reply->ca_key) &&
           take_bytes(spec->tls.names, sizeof spec->tls.names, reply->tls_names);
    fits = fits && reply->n_settings <= SETUP_SETTINGS_MAX &&
           add_node(spec, spec->node, joining->own_address, joining->arbiter);
    for (size_t i = 0; i < reply->n_nodes && fits; i++)
        if (strcmp(reply->nodes[i]->name, spec->node) != 0)
            fits = add_node(spec, reply->nodes[i]->name, reply->nodes[i]->address, reply->nodes[i]->arbiter);
    /* Not so many can form a group: until the next one comes this host is a guest in its own list. */
    spec->nodes[0].joins = spec->node_count % 2 == 0;
    setup_sort_nodes(spec->nodes, spec->node_count);
    for (size_t i = 0; i < reply->n_settings && fits; i++) {
        if (strcmp(reply->settings[i]->name, TLS_CA_SETTING) == 0)
            continue; /* tls_choose names the file that this host gets */
        struct setup_setting *setting = &spec->settings[spec->setting_count++];
        fits = take_text(setting->name, sizeof setting->name, reply->settings[i]->name) &&
               take_text(setting->value, sizeof setting->value, reply->settings[i]->value);
    }
    return fits;
}

static enum ctl_exit ask_for_code(const struct joining *joining)
{
    return ctl_fail(joining->ctl, CTL_USAGE,
                    "mhactl join: --code is missing; `mhactl invite%s` on %s creates one and prints the "
                    "whole command\n",
                    joining->arbiter ? " --arbiter" : "", joining->host);
}

enum ctl_exit join_get_settings(struct joining *joining)
{
    Mha__JoinReply *reply;
    struct error err;
    enum ctl_exit result = CTL_OK;

    if (!joining->code[0])
        return join_find_membership(joining) ? CTL_OK : ask_for_code(joining);
    for (unsigned tries = 1;; tries++) {
        if (request_step(joining, MHA__JOIN_STEP__JOIN_STEP_SETTINGS, &reply, &err) != ERR_OK)
            return join_find_membership(joining) ? CTL_OK : join_fail(joining, &err);
        if (!reply->again || tries == SETTINGS_TRIES)
            break;
        mha__join_reply__free_unpacked(reply, NULL);
        sleep(1);
    }
    if (text_after(reply->error, INVITATION_EXPIRED) && join_find_membership(joining)) {
        result = CTL_OK;
    } else if (reply->error[0]) {
        fprintf(joining->ctl->err, "mhactl join: %s: %s\n", joining->listener.address, reply->error);
        result = CTL_REFUSED;
    } else if (!ip_host_equal(reply->namesake_host, joining->here.address) && join_namesake_runs(reply)) {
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
    } else if (join_take_site(joining, reply, &err) != ERR_OK) {
        result = join_fail(joining, &err);
    }
    joining->gives_configuration = reply->gives_configuration;
    joining->gives_services = reply->gives_services;
    joining->uses_jobs = reply->uses_jobs;
    snprintf(joining->backups, sizeof joining->backups, "%s", reply->backups);
    mha__join_reply__free_unpacked(reply, NULL);
    return result;
}

/* A server that an agent has run keeps its own. */
enum ctl_exit join_get_configuration(struct joining *joining)
{
    uint64_t deadline_us = clock_now_us() + CONFIGURATION_US;
    struct error err;

    if (joining->arbiter || joining->here.server->queue_only || joining->keep_settings ||
        access(SETUP_IDENTITY, F_OK) == 0)
        return CTL_OK;
    while (joining->gives_configuration) {
        mha__join_reply__free_unpacked(joining->configuration, NULL);
        if (request_step(joining, MHA__JOIN_STEP__JOIN_STEP_CONFIGURATION, &joining->configuration, &err) !=
            ERR_OK)
            return join_fail(joining, &err);
        if (!joining->configuration->error[0])
            break;
        if (!joining->configuration->again || clock_now_us() >= deadline_us)
            return ctl_fail(
                joining->ctl, CTL_REFUSED,
                "mhactl join: cannot get the primary's settings and access rules: %s. Try again, or "
                "copy them by hand and add --keep-settings\n",
                joining->configuration->error);
        usleep(JOIN_POLL_US);
    }
    if (joining->configuration && joining->configuration->configuration[0])
        joining->spec.configuration = joining->configuration->configuration;
    else
        fprintf(joining->ctl->err,
                "mhactl join: the cluster's agents are too old to pass on the primary's server "
                "settings and access rules; copy them by hand\n");
    return CTL_OK;
}

enum ctl_exit join_get_services(struct joining *joining)
{
    struct error err;

    if (joining->gives_services &&
        request_step(joining, MHA__JOIN_STEP__JOIN_STEP_SERVICES, &joining->services, &err) != ERR_OK)
        return join_fail(joining, &err);
    return join_choose_gate(joining);
}

/* Asks until the inviting agent says that the step is done. false: `err` has its last word. A step that
 * is done at the first question was done before; any other is noted as `change`. */
static bool complete_step(const struct joining *joining, Mha__JoinStep step, const char *change,
                          struct error *err)
{
    uint64_t deadline_us = clock_now_us() + ENTER_US;
    bool noted = false;

    for (;;) {
        Mha__JoinReply *reply;
        bool done = false, again = true;
        if (request_step(joining, step, &reply, err) == ERR_OK) {
            done = reply->member;
            again = reply->again;
            if (again && !noted)
                changes_note("%s", change);
            noted |= again;
            error_set(err, ERR_REFUSED, "%s", reply->error);
            mha__join_reply__free_unpacked(reply, NULL);
        }
        if (done || !again || clock_now_us() >= deadline_us)
            return done;
        usleep(JOIN_POLL_US);
    }
}

enum ctl_exit join_enter(const struct joining *joining)
{
    struct error err;

    if (complete_step(joining, MHA__JOIN_STEP__JOIN_STEP_ENTER, JOIN_NOTE_ENTER, &err))
        return CTL_OK;
    return ctl_fail(joining->ctl, CTL_REFUSED,
                    "mhactl join: this host is set up and running, but was not admitted: %s. Run the same "
                    "command to retry\n",
                    err.text);
}

enum ctl_exit join_take_over(const struct joining *joining)
{
    struct error err;

    if (complete_step(joining, MHA__JOIN_STEP__JOIN_STEP_TAKE_OVER,
                      SPRINTF(JOIN_NOTE_TAKE_OVER, joining->replaces), &err))
        return CTL_OK;
    return ctl_fail(joining->ctl, CTL_REFUSED,
                    "mhactl join: this host is a member, but the replacement of %s is not complete: %s. Run "
                    "the same command to retry\n",
                    joining->replaces, err.text);
}

/* The inviting agent forgets a code that is not used, and a copy may take hours. */
void join_remind(const struct joining *joining)
{
    Mha__JoinReply *reply;
    struct error ignored;

    if (request_step(joining, MHA__JOIN_STEP__JOIN_STEP_ENTER, &reply, &ignored) == ERR_OK)
        mha__join_reply__free_unpacked(reply, NULL);
}
