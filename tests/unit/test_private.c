/* Text that is for admins only. */
#include "common/base/message.h"
#include "common/base/message_texts.h"
#include "common/base/private.h"
#include "common/base/text.h"
#include "tests/unit/gate_fixture.h"

#define SAME CU_ASSERT_STRING_EQUAL
#define HIDDEN(...) hidden(SPRINTF(__VA_ARGS__))

static const char *hidden(char *text)
{
    private_hide(text);
    return text;
}

static void test_hiding(void)
{
    SAME(PRIVATE(""), "");
    SAME(PRIVATE("a\n\x1b\xff"
                 "é"),
         "<private>a ?"
         "?é</private>");
    SAME(HIDDEN("error 1: %s; then %s.", PRIVATE("x"), PRIVATE("y")),
         "error 1: (for admins only); then (for admins only).");
    SAME(HIDDEN("%s", PRIVATE("Disk full")), "(Disk full; more for admins)");
    SAME(HIDDEN("%s", PRIVATE("Duplicate entry 'Access denied'")), "(Duplicate entry; more for admins)");
    SAME(HIDDEN("%s", PRIVATE_LOG("row 7 is bad")), "(for admins only)");
    SAME(HIDDEN("%s", PRIVATE_LOG("unknown variable 'a=1'")), "unknown variable 'a=1'");
    SAME(HIDDEN("%s", PRIVATE_LOG("unknown variable 'report-pasword=x'")), "(for admins only)");
    SAME(HIDDEN("%s", PRIVATE_LOG("unknown variable 'wsrep_sst_auth=u:x'")), "(for admins only)");
    SAME(HIDDEN("%s", PRIVATE_LOG("invalid value for parameter \"primary_conninfo\": x")),
         "(for admins only)");
}

static void test_a_row_cannot_end_the_mark(void)
{
    SAME(HIDDEN("%s", PRIVATE("a</private>row")), "(for admins only)");
    SAME(HIDDEN("%s", PRIVATE("a</pri</private>vate>row</pr<private>ivate>row\nrow")), "(for admins only)");
    SAME(HIDDEN("%s.", PRIVATE(SPRINTF("%1000s", "row"))), "(for admins only).");
}

static void test_cut_at_either_end(void)
{
    const char *whole = SPRINTF("error 1: %s, and so on", PRIVATE("Z and some more of it, Z"));

    for (int i = 0; whole[i]; i++) {
        CU_ASSERT_PTR_NULL(strchr(HIDDEN("%.*s", i, whole), 'Z'));
        CU_ASSERT_PTR_NULL(strchr(HIDDEN("%s", whole + i), 'Z'));
    }
    SAME(HIDDEN("one\n%.30s\nthree", whole), "one\nerror 1: (for admins only)\nthree");
    SAME(HIDDEN("one\n%s", whole + 18), "one\n(for admins only), and so on");
}

static void test_older_releases(void)
{
    SAME(HIDDEN("db2: the applier stopped: Could not execute it; Duplicate entry 'jane' (1062)\nnext"),
         "db2: the applier stopped: (Duplicate entry; more for admins) (1062)\nnext");
    SAME(HIDDEN("KILL 7 or allow more time: INSERT INTO t VALUES (41111111)"),
         "KILL 7 or allow more time: (for admins only)");
}

static void test_messages(void)
{
    Mha__Finding finding = MHA__FINDING__INIT, *findings[] = {&finding};
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT, *shown;
    uint8_t *bytes;
    size_t size;

    finding.problem = (char *)PRIVATE("row");
    reply.findings = findings;
    reply.n_findings = 1;
    reply.message = (char *)"as it was";
    bytes = message_pack(&reply.base, &size);
    CU_ASSERT_EQUAL(message_hide_private(&mha__control_reply__descriptor, bytes, size - 1), 0);
    shown = mha__control_reply__unpack(
        NULL, message_hide_private(&mha__control_reply__descriptor, bytes, size), bytes);
    CU_ASSERT_FATAL(shown && shown->n_findings == 1);
    SAME(shown->findings[0]->problem, "(for admins only)");
    SAME(shown->message, "as it was");
    mha__control_reply__free_unpacked(shown, NULL);
    free(bytes);
}

static void add(CU_pSuite suite)
{
    CU_ADD_TEST(suite, test_hiding);
    CU_ADD_TEST(suite, test_a_row_cannot_end_the_mark);
    CU_ADD_TEST(suite, test_cut_at_either_end);
    CU_ADD_TEST(suite, test_older_releases);
    CU_ADD_TEST(suite, test_messages);
}

int main(void)
{
    return run_tests("private text", add);
}
