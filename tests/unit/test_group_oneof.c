/* protobuf-c clears a oneof with {0}, and frees what it finds there. By default GCC clears only the first member, which
 * is shorter than `bytes`. */
#include <CUnit/Basic.h>
#include <string.h>

#include "peer.pb-c.h"

static void a_new_message_has_no_stale_pointer(void)
{
    Mha__PeerFrame frame;

    memset(&frame, 0xff, sizeof frame);
    mha__peer_frame__init(&frame);
    CU_ASSERT_PTR_NULL(frame.application.data);
}

int main(void)
{
    unsigned failures;

    CU_initialize_registry();
    CU_ADD_TEST(CU_add_suite("group: oneof", NULL, NULL), a_new_message_has_no_stale_pointer);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
