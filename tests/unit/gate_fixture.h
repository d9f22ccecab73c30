/* What the gate knows of a cluster made by hand, and its answers. */
#ifndef MHA_UNIT_GATE_FIXTURE_H
#define MHA_UNIT_GATE_FIXTURE_H

#include "gate/answer.h"
#include "tests/unit/client_situation.h"

#define NOW_US 100000000u

static struct situation it;
static struct status_view view;

/* Where each database is, which the agents of today say. */
static inline void place_databases(void)
{
    it.node[0].database_host = s("192.0.2.11");
    it.node[1].database_host = s("192.0.2.12");
    it.node[0].database_port = it.node[1].database_port = 3306;
    it.node[0].voter = it.node[1].voter = it.node[2].voter = true;
    it.database[1].source_epoch = 7;
    it.status.feature_level = 3;
    it.status.tells_host = true;
    it.status.disk_stalls = 2;
    it.status.disk_free_mb = 51200;
}

/* `on`: 0 for db1, the primary; 1 for db2, its replica. */
static inline void stand_beside(unsigned on)
{
    static const char *const no_tags[] = {NULL};

    make_healthy(&it);
    place_databases();
    it.node[0].self = on == 0;
    it.node[1].self = on == 1;
    it.status.self = it.node[on].name;
    it.status.primary_until_us = on == 0 ? NOW_US + 1000000 : 0;
    view = (struct status_view){.status = &it.status,
                                .now_us = NOW_US,
                                .heard_us = NOW_US - 400000,
                                .wall_us = 1798761600000000,
                                .lag_peak_ms = on == 0 ? 0 : 1500,
                                .loop_us = NOW_US - 400000,
                                .tags = no_tags};
}

static inline void maintain_db2(void)
{
    static Mha__Aside aside = MHA__ASIDE__INIT, *asides[] = {&aside};

    aside.node = DB2;
    aside.kind = MHA__ASIDE_KIND__ASIDE_DRAIN;
    aside.reason = s("maintenance");
    it.state.asides = asides;
    it.state.n_asides = 1;
}

static inline void expect_code(const char *target, int code)
{
    struct gate_answer answer;

    gate_answer(&view, target, &answer);
    if (answer.code != code)
        fprintf(stderr, "%s: %d instead of %d\n", target, answer.code, code);
    CU_ASSERT_EQUAL(answer.code, code);
    CU_ASSERT_EQUAL(answer.body == NULL, answer.type == NULL);
    CU_ASSERT_EQUAL(answer.size, answer.body ? strlen(answer.body) : 0);
    free(answer.body);
}

/* Holds the body against a file of client_golden/. */
static inline void expect_body(const char *target, const char *type, const char *file)
{
    struct gate_answer answer;

    gate_answer(&view, target, &answer);
    CU_ASSERT_PTR_NOT_NULL_FATAL(answer.body);
    CU_ASSERT_STRING_EQUAL(answer.type, type);
    compare(file, answer.body);
    free(answer.body);
}

static inline void expect_text(const char *target, int code, const char *part)
{
    struct gate_answer answer;

    gate_answer(&view, target, &answer);
    CU_ASSERT_EQUAL(answer.code, code);
    CU_ASSERT_PTR_NOT_NULL_FATAL(answer.body);
    if (!strstr(answer.body, part))
        fprintf(stderr, "%s: \"%s\" is not in: %s\n", target, part, answer.body);
    CU_ASSERT_PTR_NOT_NULL(strstr(answer.body, part));
    free(answer.body);
}

static inline int run_tests(const char *name, void (*add)(CU_pSuite suite))
{
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    add(CU_add_suite(name, NULL, NULL));
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}

#endif
