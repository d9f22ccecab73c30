#include "agent/api/requests/config.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/requests/table.h"
#include "common/status/no_database.h"

/* For so many election times a replica may take to join the sync set before the answer does without it. */
#define JOIN_ELECTIONS 5

static bool parse_changes(const Mha__ConfigRequest *asked, struct dynamic_change *out, char *error,
                          size_t size)
{
    *out = (struct dynamic_change){0};
    for (size_t i = 0; i < asked->n_changes; i++) {
        const Mha__ConfigChange *change = asked->changes[i];
        if (!dynamic_parse(out, change->name, change->unset ? NULL : change->value, error, size))
            return false;
    }
    if (asked->n_changes == 0)
        snprintf(error, size, "no setting is named");
    return asked->n_changes > 0;
}

/* A timeout that would not be the one in force, or that a healthy server cannot keep. */
static bool timeouts_fit(const struct agent *agent, const struct dynamic_change *change, char *error,
                         size_t size)
{
    unsigned interval_ms = agent->settings->database.probe_interval_ms, probe_ms;
    struct dynamic_settings dynamic = agent->state.settings;
    struct policy_settings after = agent->step.facts.settings;

    dynamic_apply(&dynamic, change);
    dynamic_override(&dynamic, &after);
    probe_ms = dynamic_value(&after, DYNAMIC_PROBE_TIMEOUT_MS);
    if (change->to.values[DYNAMIC_STANDSTILL_TIMEOUT_MS] > probe_ms)
        return text_refuse(error, size,
                           "standstill_timeout_ms cannot be longer than probe_timeout_ms (%u); set both",
                           probe_ms);
    /* What was seen of a server counts for two timeouts only. */
    if (dynamic_has(change->to.set, DYNAMIC_PROBE_TIMEOUT_MS) && probe_ms < interval_ms)
        return text_refuse(
            error, size,
            "probe_timeout_ms cannot be shorter than probe_interval_ms (%u in agent.conf of %s): healthy "
            "servers would count as unobserved between two probes",
            interval_ms, agent->settings->group.node);
    return true;
}

static bool judge_change(const struct agent *agent, const Mha__ConfigRequest *asked,
                         struct cluster_command *command, char *error, size_t size)
{
    const struct agent_settings *file = agent->settings;
    struct dynamic_change change;

    if (!parse_changes(asked, &change, error, size) || !timeouts_fit(agent, &change, error, size))
        return false;
    if ((change.to.values[DYNAMIC_DURABILITY] || change.to.values[DYNAMIC_REJOIN]) &&
        file->database.kind->queue_only)
        return text_refuse(error, size, NO_DATABASE ", for which durability and rejoin have no meaning");
    if (change.to.values[DYNAMIC_DURABILITY] && file->database.kind->galera)
        return text_refuse(
            error, size,
            "durability = available has no meaning for Galera, whose commits always wait for the other "
            "nodes");
    if (change.to.values[DYNAMIC_REJOIN] && !file->database.kind->copies_itself &&
        !file->database.kind->galera && !file->rebuild.receive[0])
        return text_refuse(
            error, size,
            "rejoin = auto rebuilds a node automatically, but agent.conf of %s lacks the %s \"receive\" "
            "of the group \"rebuild\"; see mha4rdb.conf(5)",
            file->group.node, file->database.kind->streams_copy ? "commands \"donate\" and" : "command");
    return policy_request_settings(&agent->step.input, &agent->step.facts.settings, &change,
                                   asked->accept_data_loss, command, error, size);
}

static bool accept_config(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    return judge_change(agent, asked->config, &out->command, out->error, sizeof out->error);
}

static void describe_config(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "a change of settings (");
    for (size_t i = 0; i < asked->config->n_changes; i++) {
        const Mha__ConfigChange *change = asked->config->changes[i];
        text_append(text, size, "%s%s%s%s", i ? ", " : "", change->name, change->unset ? " unset" : " = ",
                    change->unset ? "" : change->value);
    }
    text_append(text, size, ")");
}

/* The commit rule follows the setting in steps of its own, and the operator relies on the rule. */
static bool config_seen(const struct agent *agent, struct outcome *outcome)
{
    const struct policy_input *input = &agent->step.input;
    struct dynamic_change change;
    bool available = input->settings.durability_available, waits = agent->state.sync.acks > 0;
    const char *rule = "";
    char what[2 * CLUSTER_TEXT_BYTES];

    parse_changes(outcome->asked->config, &change, what,
                  sizeof what); /* the leader has found nothing wrong with it */
    if (!outcome->since_us && !dynamic_is_applied(&agent->state.settings, &change))
        return false;
    if (!outcome->since_us)
        outcome->since_us = input->now_us;
    if (dynamic_has(change.to.set | change.unset, DYNAMIC_DURABILITY)) {
        if (waits == available && input->node_count > 1 &&
            input->now_us < outcome->since_us + JOIN_ELECTIONS * input->settings.election_us)
            return false;
        rule = available ? "; a failover may lose acknowledged writes"
               : waits   ? "; commits wait for a replica"
                       : "; no replica is in sync yet, so the primary holds the only copy: see mhactl status";
    }
    dynamic_describe(&change, what, sizeof what);
    return outcome_done(outcome, "in force: %s%s", what, rule);
}

const struct request_kind request_config = {
    .role = ROLE_ADMIN,
    .words_of = describe_config,
    .level = LEVEL_SETTINGS,
    .accept = accept_config,
    .outcome_seen = config_seen,
};

void api_config_describe(const struct agent *agent, struct text *out)
{
    struct agent_settings now, told = *agent->settings;
    struct error err;

    if (agent_settings_read(agent->config_path, &now, &err) == ERR_OK) {
        told.group.node_count = now.group.node_count;
        memcpy(told.group.nodes, now.group.nodes, sizeof told.group.nodes);
    }
    dynamic_to_file(&agent->step.input.settings, &told);
    settings_describe(agent_setting_rows, &told, out);
    explicit_bzero(&now, sizeof now);
    explicit_bzero(&told, sizeof told);
}

void api_config_status(const struct agent *agent, struct config_status *storage, Mha__StatusReply *out)
{
    const struct policy_settings *in_force = &agent->step.input.settings;

    out->durability_available = in_force->durability_available;
    out->lag_most_ms = in_force->lag_most_us / 1000;
    out->rejoin_auto = in_force->rejoin_auto;
    out->n_settings = DYNAMIC_COUNT;
    out->settings = storage->pointers;
    for (unsigned i = 0; i < DYNAMIC_COUNT; i++) {
        Mha__SettingStatus *setting = storage->pointers[i] = &storage->settings[i];

        mha__setting_status__init(setting);
        setting->name = (char *)dynamic_name(i);
        setting->value = storage->texts[i][0];
        setting->file_value = storage->texts[i][1];
        setting->replicated = dynamic_has(agent->state.settings.set, i);
        dynamic_text(i, dynamic_value(in_force, i), setting->value);
        dynamic_text(i, dynamic_value(&agent->step.facts.settings, i), setting->file_value);
    }
}
