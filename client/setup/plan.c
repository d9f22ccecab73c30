/* What has to be done on this host. All that can be found out is checked here, and nothing is changed. */
#include "client/setup/plan.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/arbiter.h"
#include "client/setup/find.h"
#include "client/setup/host/units.h"
#include "client/setup/kind.h"
#include "client/setup/mysql/settings.h"
#include "client/setup/render.h"
#include "client/setup/services/gate.h"
#include "client/setup/tls/tls.h"
#include "common/base/edit.h"
#include "common/base/run.h"
#include "common/base/text.h"
#include "common/net/service_call.h"

/* ---- files ---- */

static void render_vipd_file(const struct rendering *rendering, bool sample, struct text *text)
{
    if (sample)
        render_vipd(rendering, text);
}

/* An earlier setup or join wrote it, and stopped before any agent had run: nothing here depends on it. */
static bool was_never_used(const char *path)
{
    return undo_log_made(path) && access(SETUP_IDENTITY, F_OK) != 0;
}

/* One that lies there and is another one belongs to another cluster: with it the agent would not get in. */
static enum error_code plan_secret(struct setup_plan *plan, const char *path, const char *secret,
                                   const char *why, struct error *err)
{
    char old[SETUP_SECRET_BYTES];
    struct text text = {0};
    bool same;

    if (access(path, F_OK) == 0) {
        TRY(file_read_line(path, old, sizeof old, err));
        same = strcmp(old, secret) == 0;
        explicit_bzero(old, sizeof old);
        if (same)
            return ERR_OK;
        if (!was_never_used(path))
            return error_set(err, ERR_REFUSED,
                             "%s exists but belongs to another cluster; remove it if that cluster is gone",
                             path);
    }
    text_add(&text, "%s\n", secret);
    plan_add(plan, STEP_FILE, why, path, &text);
    if (!plan->failed)
        plan->steps[plan->count - 1].manner = FILE_SECRET;
    return ERR_OK;
}

static enum error_code plan_secrets(struct setup_plan *plan, const struct setup_spec *spec, struct error *err)
{
    char path[SETUP_PATH_BYTES];

    if (plan->host.agent_configured)
        return ERR_OK; /* they are where agent.conf says, and were read there */
    snprintf(path, sizeof path, FILES_CONFIGURATION "/%s.key", spec->cluster);
    TRY(plan_secret(plan, path, spec->key,
                    plan->profile->queue_only ? "the cluster's key"
                                              : "the cluster's key, the same on all database hosts",
                    err));
    if (plan->profile->accounts_sample)
        TRY(plan_secret(plan, FILES_PASSWORD, spec->agent_password, "the password of the agent's account",
                        err));
    if (plan->profile->replication_user)
        TRY(plan_secret(plan, FILES_REPLICATION_PASSWORD, spec->replication_password,
                        "the password of the replication accounts", err));
    return ERR_OK;
}

/* ---- the gate, by which a balancer finds the primary ---- */

static void render_gate_file(const struct rendering *rendering, bool sample, struct text *text)
{
    struct conf_element element = {0};

    (void)rendering;
    if (sample)
        conf_set_string(text, "listeners.0.routes", "health");
    else if (!conf_next_element(text->data, "listeners", &element))
        conf_set(text, "listeners", GATE_LISTENERS);
}

static enum error_code plan_gate(struct setup_plan *plan, const struct rendering *rendering,
                                 struct error *err)
{
    struct text text = {0};
    enum error_code code = plan_file(plan, rendering, FILES_GATE, "gate.conf", render_gate_file,
                                     "health checks for a load balancer", &text, err);

    if (code == ERR_OK && text.data)
        code = gate_check_ports(text.data, err);
    text_free(&text);
    plan_enable(plan, ARGV(GATE_UNIT), "start the gate, now and at each boot");
    return code;
}

/* ---- all of it ---- */

static enum error_code plan_database(struct setup_plan *plan, const struct rendering *rendering,
                                     struct error *err)
{
    static const char *const programs[] = {"mha4rdb-vipd.service", "mha4rdb-agent.service",
                                           "mha4rdb-nodes.path", NULL};
    const struct setup_kind *kind = setup_kind_of(plan->profile);
    bool has_vip = !rendering->spec->no_vip;
    unsigned files = plan->count, changed;
    enum error_code code = plan_file(plan, rendering, FILES_AGENT, plan->profile->agent_sample, render_agent,
                                     "the agent's configuration", NULL, err);

    if (code == ERR_OK && has_vip)
        code = plan_file(plan, rendering, FILES_VIPD, "vipd.conf", render_vipd_file,
                         "the addresses that vipd may touch, and no others", NULL, err);
    changed = plan->count - files;
    if (code == ERR_OK && changed) {
        plan_add_command(plan, STEP_COMMAND, "check the agent's configuration",
                         "runuser -u mha4rdb -- mha4rdb-agent -t");
        if (has_vip)
            plan_add_command(plan, STEP_COMMAND, "check vipd's configuration", "mha4rdb-vipd -t");
    }
    if (code == ERR_OK && kind->prepare)
        code = kind->prepare(plan, rendering, err);
    /* Once the agent has run, whichever of these two is off was switched off. */
    if (code == ERR_OK && access(SETUP_IDENTITY, F_OK) != 0 &&
        !unit_is(SERVICES_UNIT, "UnitFileState", "masked"))
        plan_enable(plan, ARGV(SERVICES_UNIT),
                    "let the cluster switch on backups, jobs, the gate and remote access here");
    if (code == ERR_OK && !has_vip && !rendering->spec->no_balancer && !rendering->spec->gate_is_offered &&
        access(SETUP_IDENTITY, F_OK) != 0)
        code = plan_gate(plan, rendering, err);
    if (code == ERR_OK)
        plan_enable(plan, programs + !has_vip, "start the services, now and at each boot");
    return code == ERR_OK && kind->finish ? kind->finish(plan, rendering, err) : code;
}

enum error_code setup_plan(const struct setup_spec *spec, const struct setup_host *host,
                           struct setup_plan **out, struct error *err)
{
    struct setup_plan *plan = calloc(1, sizeof *plan);
    const struct setup_kind *kind = setup_kind_of(setup_profile(spec, host));
    struct server_facts facts = {0};
    const struct rendering rendering = {spec, host, &facts};
    bool answers_nothing = spec->galera.on && host->galera.runs && !host->galera.ready;
    enum error_code code = ERR_OK;

    *out = NULL;
    if (!plan)
        return error_set(err, ERR_NO_MEMORY, "no memory for a plan");
    plan->host = *host;
    plan->profile = setup_profile(spec, host);
    if (!host->agent_configured && access(SETUP_IDENTITY, F_OK) == 0)
        code = error_set(err, ERR_REFUSED,
                         "this host was a member of a cluster (%s): run `mhactl leave` to clear that",
                         AGENT_DATA_DIR);
    else if (geteuid() != 0)
        code = error_set(err, ERR_REFUSED, "this changes the host's files and services: run this as root");
    else if (!host->agent_configured)
        code = setup_arbiter_check_beside(spec, err);
    if (code == ERR_OK && host->server != &db_postgresql && host->runs && !answers_nothing)
        code = setup_server_probe(host, &facts, err);
    settings_check_families(spec, &facts);
    plan->holds_data = !plan->profile->queue_only && (!facts.asked || facts.databases > 0);
    if (code == ERR_OK && kind->check)
        code = kind->check(&rendering, err);
    if (code == ERR_OK)
        code = plan_secrets(plan, spec, err);
    if (code == ERR_OK)
        tls_plan(plan, spec);
    if (code == ERR_OK)
        code = plan_database(plan, &rendering, err);
    if (code == ERR_OK && plan->failed)
        code = error_set(err, ERR_NO_MEMORY, "no memory for a plan");
    if (code == ERR_OK)
        code = plan_check_files(plan, err);
    server_facts_free(&facts);
    if (code == ERR_OK)
        *out = plan;
    else
        setup_plan_free(plan);
    return code;
}
