/* Settings that are changed while the cluster runs: what people type, what the log holds, what is in force.
 */
#include "tests/unit/policy_fixture.h"

static char error[512];

static struct dynamic_change change_of(const char *name, const char *value)
{
    struct dynamic_change change = {0};

    CU_ASSERT_TRUE(dynamic_parse(&change, name, value, error, sizeof error));
    return change;
}

static bool refused(const char *name, const char *value, const char *why)
{
    struct dynamic_change change = {0};

    return !dynamic_parse(&change, name, value, error, sizeof error) && strstr(error, why) && !change.to.set;
}

static void test_as_people_type_it(void)
{
    static const char *const times[] = {"120000", "120000ms", "120 s", "2min", " 120000;\r\n", "\"120S\""};
    struct dynamic_change change = change_of("rejoin", "'Auto'");

    CU_ASSERT(change.to.set == 1u << DYNAMIC_REJOIN && change.to.values[DYNAMIC_REJOIN] == 1);
    CU_ASSERT_FALSE(dynamic_parse(&change, "rejoin", NULL, error, sizeof error));
    for (unsigned i = 0; i < sizeof times / sizeof times[0]; i++)
        CU_ASSERT_EQUAL(change_of(i % 2 ? "probe_timeout_ms" : "database.probe_timeout_ms", times[i])
                            .to.values[DYNAMIC_PROBE_TIMEOUT_MS],
                        120000);
    CU_ASSERT(refused("election_ms", "500", "those are durability, lag_most_ms"));
    CU_ASSERT(refused("durability", "yes", "\"quorum\" or \"available\""));
    CU_ASSERT(refused("lag_most_ms", "", "from 0 to 3600000"));
    CU_ASSERT(refused("lag_most_ms", "-1", "from 0 to 3600000"));
    CU_ASSERT(refused("lag_most_ms", "1.5s", "whole number"));
    CU_ASSERT(refused("lag_most_ms", "4294967297", "not \"4294967297\"")); /* 1 in 32 bits */
    CU_ASSERT(refused("lag_most_ms", "18446744073709551617", "from 0 to"));
    CU_ASSERT(refused("probe_timeout_ms", "99", "from 100 to 600000"));
}

static struct policy_settings in_force(const struct dynamic_settings *dynamic)
{
    struct policy_settings settings = {.probe_timeout_us = 2000000, .standstill_timeout_us = 1000000};

    dynamic_override(dynamic, &settings);
    return settings;
}

static void apply(struct dynamic_settings *dynamic, const char *name, const char *value)
{
    struct dynamic_change change = change_of(name, value);

    CU_ASSERT_FALSE(dynamic_is_applied(dynamic, &change));
    dynamic_apply(dynamic, &change);
    CU_ASSERT_TRUE(dynamic_is_applied(dynamic, &change));
}

static void test_the_timeouts_go_together(void)
{
    struct dynamic_settings dynamic = {0};

    apply(&dynamic, "standstill_timeout_ms", "5s");
    CU_ASSERT_EQUAL(in_force(&dynamic).standstill_timeout_us, 2000000);
    apply(&dynamic, "probe_timeout_ms", "30s");
    CU_ASSERT_EQUAL(in_force(&dynamic).standstill_timeout_us, 5000000);
    apply(&dynamic, "standstill_timeout_ms", NULL);
    CU_ASSERT_EQUAL(in_force(&dynamic).standstill_timeout_us, 30000000);
    apply(&dynamic, "probe_timeout_ms", NULL);
    CU_ASSERT_EQUAL(in_force(&dynamic).standstill_timeout_us, 1000000);
    CU_ASSERT_EQUAL(in_force(&dynamic).probe_timeout_us, 2000000);
}

static void test_each_one_comes_into_force(void)
{
    for (unsigned i = 0; i < DYNAMIC_COUNT; i++) {
        uint32_t value = dynamic_is_valid(i, 1234) ? 1234 : 1;
        struct dynamic_settings dynamic = {0};
        struct policy_settings settings;
        char text[DYNAMIC_TEXT_BYTES];

        dynamic_text(i, value, text);
        apply(&dynamic, dynamic_name(i), text);
        settings = in_force(&dynamic);
        CU_ASSERT_EQUAL(dynamic_value(&settings, i), value);
    }
}

static bool granted(const struct policy_settings *file, const char *value, bool accept)
{
    struct dynamic_change change = change_of("durability", value);
    struct cluster_command command;

    return policy_request_settings(&w.input, file, &change, accept, &command, error, sizeof error);
}

static void test_the_promise_is_given_up_only_by_name(void)
{
    struct policy_settings quorum = {0}, available = {.durability_available = true};

    all_well();
    decide();
    w.state.level = LEVEL_HISTORY;
    CU_ASSERT(!granted(&quorum, "quorum", true) && strstr(error, "has confirmed that it supports it"));
    w.state.level = LEVEL_SETTINGS;
    CU_ASSERT(granted(&quorum, "quorum", false));
    CU_ASSERT(!granted(&quorum, "available", false) && strstr(error, "--accept-data-loss"));
    CU_ASSERT(granted(&quorum, "available", true));
    CU_ASSERT(granted(&quorum, NULL, false));
    CU_ASSERT(!granted(&available, NULL, false)); /* the file would count again */

    /* So would the files of the others, once one of them is promoted. */
    apply(&w.state.settings, "durability", "quorum");
    CU_ASSERT(granted(&quorum, NULL, false));
    w.report[B].durability_available_in_file = true;
    CU_ASSERT(!granted(&quorum, NULL, false) && strstr(error, "agent.conf of b says"));
    CU_ASSERT(granted(&quorum, NULL, true) && granted(&quorum, "quorum", false));
    w.nodes[B - 1].report = NULL;
    CU_ASSERT(!granted(&quorum, NULL, false) && strstr(error, "b has not reported"));
}

static bool is_known(uint32_t number, uint32_t value, uint32_t unset)
{
    Mha__Setting setting = MHA__SETTING__INIT, *list = &setting;
    Mha__SettingsCommand settings = MHA__SETTINGS_COMMAND__INIT;
    Mha__Command message = MHA__COMMAND__INIT;
    struct cluster_command command;
    uint8_t bytes[64];

    setting.number = number;
    setting.value = value;
    settings.n_set = settings.n_unset = 1;
    settings.set = &list;
    settings.unset = &unset;
    message.body_case = MHA__COMMAND__BODY_SETTINGS;
    message.settings = &settings;
    return cluster_command_unpack(bytes, mha__command__pack(&message, bytes), &command);
}

static void test_a_newer_programs_setting_is_not_skipped(void)
{
    CU_ASSERT_TRUE(is_known(DYNAMIC_DURABILITY, 1, DYNAMIC_REJOIN));
    CU_ASSERT_FALSE(is_known(DYNAMIC_DURABILITY, 2, DYNAMIC_REJOIN));
    CU_ASSERT_FALSE(is_known(DYNAMIC_COUNT, 1, DYNAMIC_REJOIN));
    CU_ASSERT_FALSE(is_known(DYNAMIC_DURABILITY, 1, DYNAMIC_COUNT));
    CU_ASSERT_FALSE(is_known(DYNAMIC_REJOIN, 1, DYNAMIC_REJOIN));
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"as people type it", test_as_people_type_it},
        {"the timeouts go together", test_the_timeouts_go_together},
        {"each one comes into force", test_each_one_comes_into_force},
        {"the promise is given up only by name", test_the_promise_is_given_up_only_by_name},
        {"a newer program's setting is not skipped", test_a_newer_programs_setting_is_not_skipped},
    };

    return run_policy_tests("policy: replicated settings", tests, sizeof tests / sizeof tests[0]);
}
