/* An order goes through dbworker.proto whole, and one that lacks something is none. */
#include <CUnit/Basic.h>
#include <string.h>

#include "db/order.h"

/* As the worker gets it: packed and unpacked. */
static bool sent(const struct db_order *order, struct db_order *out)
{
    static uint8_t bytes[4096];
    struct db_order_request request;
    Mha__DbRequest *received;
    size_t size;
    bool whole;

    db_order_pack(order, &request);
    size = mha__db_request__pack(&request.request, bytes);
    received = mha__db_request__unpack(NULL, size, bytes);
    whole = received && db_order_unpack(received, out);
    if (received)
        mha__db_request__free_unpacked(received, NULL);
    return whole;
}

static void test_every_order_arrives_whole(void)
{
    static const struct db_order orders[] = {
        {.op = DB_OP_CLOSE, .timeout_us = 700000, .spare_backups = true},
        {.op = DB_OP_FREEZE, .epoch = 8},
        {.op = DB_OP_FREEZE, .epoch = 8, .was_chosen = true},
        {.op = DB_OP_DRAIN},
        {.op = DB_OP_FOLLOW, .epoch = 8, .host = "b.example", .port = 3306, .standing_by = true},
        {.op = DB_OP_FOLLOW, .epoch = 8, .host = "b.example", .port = 3306, .counted_on = true},
        {.op = DB_OP_PROMOTE, .epoch = 9, .acks = 2, .node = "a", .name_count = 2, .names = {"b", "c"}},
        {.op = DB_OP_OPEN, .epoch = 9},
        {.op = DB_OP_SET_COMMIT_RULE, .epoch = 9, .acks = 1, .name_count = 1, .names = {"c"}},
        {.op = DB_OP_SET_ACKNOWLEDGING, .epoch = 9, .node = "c", .allowed = true},
    };

    for (size_t i = 0; i < sizeof orders / sizeof orders[0]; i++) {
        struct db_order got;
        CU_ASSERT_TRUE_FATAL(sent(&orders[i], &got));
        CU_ASSERT_EQUAL(memcmp(&got, &orders[i], sizeof got), 0);
    }
}

static void test_an_order_that_lacks_something_is_none(void)
{
    struct db_order whole = {.op = DB_OP_FOLLOW, .epoch = 8, .host = "b", .port = 3306}, order, got;

    order = whole;
    order.host[0] = '\0';
    CU_ASSERT_FALSE(sent(&order, &got));
    order = whole;
    order.port = 65536;
    CU_ASSERT_FALSE(sent(&order, &got));
    CU_ASSERT_FALSE(sent(&(struct db_order){.op = DB_OP_OPEN}, &got));
    CU_ASSERT_FALSE(sent(&(struct db_order){.op = DB_OP_PROMOTE}, &got));
    CU_ASSERT_FALSE(sent(&(struct db_order){.op = DB_OP_SET_ACKNOWLEDGING, .epoch = 8}, &got));
    CU_ASSERT_FALSE(sent(&(struct db_order){.op = DB_OP_NONE}, &got));
}

/* Half of a name is the name of somebody else. */
static void test_a_name_that_does_not_fit_is_refused(void)
{
    char name[DB_NODE_BYTES + 1], *names[DB_ORDER_NAMES_MAX + 1];
    Mha__DbSetCommitRule rule = MHA__DB_SET_COMMIT_RULE__INIT;
    Mha__DbRequest request = MHA__DB_REQUEST__INIT;
    struct db_order got;

    memset(name, 'x', sizeof name);
    name[DB_NODE_BYTES] = '\0';
    for (unsigned i = 0; i <= DB_ORDER_NAMES_MAX; i++)
        names[i] = name;
    request.body_case = MHA__DB_REQUEST__BODY_SET_COMMIT_RULE;
    request.set_commit_rule = &rule;
    rule.names = names;
    rule.n_names = 1;
    CU_ASSERT_FALSE(db_order_unpack(&request, &got));
    name[DB_NODE_BYTES - 1] = '\0';
    CU_ASSERT_TRUE(db_order_unpack(&request, &got));
    rule.n_names = DB_ORDER_NAMES_MAX + 1;
    CU_ASSERT_FALSE(db_order_unpack(&request, &got));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("orders", NULL, NULL);
    CU_add_test(suite, "every one arrives whole", test_every_order_arrives_whole);
    CU_add_test(suite, "one that lacks something is none", test_an_order_that_lacks_something_is_none);
    CU_add_test(suite, "a name that does not fit is refused", test_a_name_that_does_not_fit_is_refused);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
