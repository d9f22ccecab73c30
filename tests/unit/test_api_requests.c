/* The table of requests: each one of the protocol has its row, and is named in the audit trail. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/requests/table.h"
#include "common/base/message.h"

/* Each request with an empty body. */
static const struct {
    const char *name, *words;
    unsigned level;
} expected[] = {
    {"key", "a change of the cluster's keys", 0},
    {"backup", "an update of the backup status", 0},
    {"jobs", "a change of schedule ", 0},
    {"invite", "a code for a new host", 0},
    {"member", "a change of member ", 0},
    {"init", "the first start with ", 0},
    {"switchover", "a switchover", 0},
    {"failover", "a forced failover to ", 0},
    {"pause", "a pause", 0},
    {"resume", "the end of a pause", 0},
    {"maintenance", "the maintenance of ", LEVEL_EXCLUSION_REASON},
    {"priority", "priority 0 for ", LEVEL_OPERATIONS},
    {"trust", "the end of the doubt about ", LEVEL_DOUBT},
    {"verify", "a comparison of the copies", 0},
    {"rebuild", "a rebuild of ", LEVEL_FIRST},
    {"donate", "a copy of the database", 0},
    {"restore", "a restore on  to ", LEVEL_OPERATIONS},
    {"config", "a change of settings ()", LEVEL_SETTINGS},
    {"vip", "a change of the virtual IP to ", LEVEL_OPERATIONS},
};

static Mha__ControlRequest *new_request(const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(&mha__control_request__descriptor, name);
    Mha__ControlRequest *request = mha__control_request__unpack(NULL, 0, NULL);

    message_set_body(&request->base, protobuf_c_message_unpack(field->descriptor, NULL, 0, NULL));
    return request;
}

static bool is_complete(const struct request_kind *kind, const Mha__ControlRequest *request)
{
    bool has_words = kind->words || kind->words_of;

    if (kind->answer)
        return !kind->accept && (has_words || (!kind->role_of && kind->role == ROLE_OBSERVER));
    /* It is forwarded, and answer_agent would take a client's request for an agent's. */
    return !kind->answer_agent && kind->accept && kind->outcome_seen && has_words &&
           role_needed(request) > ROLE_OBSERVER;
}

static void test_each_request_has_its_row(void)
{
    const ProtobufCMessageDescriptor *message = &mha__control_request__descriptor;

    for (unsigned i = 0; i < message->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->fields[i];
        if (!(field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) || field->id == MHA__CONTROL_REQUEST__BODY_RELOAD)
            continue; /* only an arbiter reloads */
        Mha__ControlRequest *request = new_request(field->name);
        if (!is_complete(request_kind_of(request), request)) {
            printf("\nthe request \"%s\" has no row, or an incomplete one", field->name);
            CU_FAIL("a request without its row");
        }
        mha__control_request__free_unpacked(request, NULL);
    }
}

static void test_unknown_requests(void)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;

    CU_ASSERT_PTR_EQUAL(request_kind_of(&request), &request_unknown);
    request.body_case = 1000;
    CU_ASSERT_PTR_EQUAL(request_kind_of(&request), &request_unknown);
}

static void test_words_and_levels(void)
{
    char text[128];

    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        Mha__ControlRequest *request = new_request(expected[i].name);
        const struct request_kind *kind = request_kind_of(request);

        request_describe(request, text, sizeof text);
        CU_ASSERT_STRING_EQUAL(text, expected[i].words);
        CU_ASSERT_EQUAL(kind->level_of ? kind->level_of(request) : kind->level, expected[i].level);
        CU_ASSERT_FALSE(request_changes_nothing(kind, request));
        mha__control_request__free_unpacked(request, NULL);
    }
}

/* Frees the request. */
static void check_question(Mha__ControlRequest *request, const char *words)
{
    char text[128];

    request_describe(request, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, words);
    CU_ASSERT_TRUE(request_changes_nothing(request_kind_of(request), request));
    mha__control_request__free_unpacked(request, NULL);
}

static void test_questions_change_nothing(void)
{
    Mha__ControlRequest *switchover = new_request("switchover"), *failover = new_request("failover"),
                        *restore = new_request("restore");

    switchover->switchover->check = failover->failover->explain = restore->restore->check = true;
    check_question(switchover, "a switchover check");
    check_question(failover, "a preview of what a forced failover would lose to ");
    check_question(restore, "a check of a restore on  to ");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("requests", NULL, NULL);
    CU_ADD_TEST(suite, test_each_request_has_its_row);
    CU_ADD_TEST(suite, test_unknown_requests);
    CU_ADD_TEST(suite, test_words_and_levels);
    CU_ADD_TEST(suite, test_questions_change_nothing);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
