/* What is left of an event loop at a program's end. */
#include <CUnit/Basic.h>
#include <event2/bufferevent.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/loop.h"

static void on_read(struct bufferevent *connection, void *context)
{
    (void)connection;
    (void)context;
    CU_FAIL("a freed connection was called back");
}

static void test_connection_with_a_deferred_callback_is_freed(void)
{
    struct event_base *base = event_base_new();
    struct bufferevent *connection;
    int ends[2];

    CU_ASSERT_FATAL(base && socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    connection = bufferevent_socket_new(base, ends[0], BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
    bufferevent_setcb(connection, on_read, NULL, NULL, NULL);
    bufferevent_trigger(connection, EV_READ, BEV_TRIG_IGNORE_WATERMARKS);
    bufferevent_free(connection);
    loop_free_base(base);
    CU_ASSERT_EQUAL(fcntl(ends[0], F_GETFD), -1);
    close(ends[1]);
}

int main(void)
{
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    CU_ADD_TEST(CU_add_suite("loop", NULL, NULL), test_connection_with_a_deferred_callback_is_freed);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
