/* What the adapters do without a server: when descriptors run out, and when an opening is overtaken. */
#include <CUnit/Basic.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "db/adapter.h"

static int first_free_descriptor(void)
{
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

    close(fd);
    return fd;
}

/* Each connection takes one, so every limit here ends the making at another of them. */
static void check_short_of_descriptors(const struct adapter_kind *kind)
{
    static const struct db_settings settings;
    int first = first_free_descriptor();
    struct rlimit usual;

    CU_ASSERT_EQUAL_FATAL(getrlimit(RLIMIT_NOFILE, &usual), 0);
    for (unsigned room = 0; room < CONN_COUNT; room++) {
        struct rlimit tight = {(rlim_t)first + room, usual.rlim_max};
        const struct adapter *made;
        bool was_open[CONN_COUNT];

        for (int i = 0; i < CONN_COUNT; i++)
            was_open[i] = fcntl(first + i, F_GETFD) >= 0;
        CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &tight), 0);
        made = kind->create(&settings);
        CU_ASSERT_EQUAL_FATAL(setrlimit(RLIMIT_NOFILE, &usual), 0);
        CU_ASSERT_PTR_NULL(made);
        for (int i = 0; i < CONN_COUNT; i++)
            CU_ASSERT_EQUAL(fcntl(first + i, F_GETFD) >= 0, was_open[i]);
    }
}

static void test_postgresql_keeps_no_descriptor_if_it_lacks_one(void)
{
    check_short_of_descriptors(&adapter_postgresql);
}

static void test_opengauss_keeps_no_descriptor_if_it_lacks_one(void)
{
    check_short_of_descriptors(&adapter_gauss);
}

static void test_the_queue_is_not_opened_after_a_fence_has_stopped_the_call(void)
{
    static const struct db_settings settings;
    static struct adapter *queue; /* an adapter lasts as long as its process */
    struct adapter_call overtaken = {.stop = STOP_FENCE}, next = {.stop = STOP_NONE};
    struct error err;

    queue = adapter_queue.create(&settings);
    CU_ASSERT_PTR_NOT_NULL_FATAL(queue);
    adapter_queue.interrupt(queue, CONN_OPS);
    CU_ASSERT_EQUAL(adapter_queue.operations[DB_OP_OPEN](queue, &overtaken, &err), ERR_BUSY);
    CU_ASSERT_EQUAL(adapter_queue.operations[DB_OP_OPEN](queue, &next, &err), ERR_OK);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("adapters", NULL, NULL);
    CU_ADD_TEST(suite, test_postgresql_keeps_no_descriptor_if_it_lacks_one);
    CU_ADD_TEST(suite, test_opengauss_keeps_no_descriptor_if_it_lacks_one);
    CU_ADD_TEST(suite, test_the_queue_is_not_opened_after_a_fence_has_stopped_the_call);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
