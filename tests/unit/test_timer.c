/* Instants on an event loop, and who goes first after a standstill. */
#include <CUnit/Basic.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/timer.h"
#include "run_loop.h"

static struct event_base *base;
static struct timer *timer;
static char order[16]; /* what happened: "d" due, "h" heard */
static uint64_t late_us;
static bool light;

static void on_due(void *context)
{
    (void)context;
    late_us = timer_late_us(timer, clock_now_us());
    strcat(order, "d");
}

static void begin(void)
{
    order[0] = '\0';
    timer = (light ? timer_new_light : timer_new)(base, on_due, NULL);
    CU_ASSERT_PTR_NOT_NULL_FATAL(timer);
}

static void test_once_and_not_before(void)
{
    uint64_t at_us = clock_now_us() + 20000;

    begin();
    timer_set(timer, at_us);
    CU_ASSERT_EQUAL(timer_late_us(timer, at_us), 0);
    while (order[0] == '\0')
        event_base_loop(base, EVLOOP_ONCE);
    CU_ASSERT(clock_now_us() >= at_us);
    run_loop(base, 50);
    CU_ASSERT_STRING_EQUAL(order, "d");
    timer_set(timer, 1); /* long ago: at once */
    run_loop(base, 20);
    CU_ASSERT_STRING_EQUAL(order, "dd");
    timer_free(timer);
}

static void test_set_anew(void)
{
    begin();
    timer_set(timer, clock_now_us() + 10000);
    timer_set(timer, 0);
    run_loop(base, 30);
    timer_set(timer, clock_now_us());
    timer_set(timer, clock_now_us() + 3600000000u);
    run_loop(base, 30);
    CU_ASSERT_STRING_EQUAL(order, "");
    timer_free(timer);
}

static void on_heard(evutil_socket_t fd, short what, void *context)
{
    char byte;

    (void)what;
    (void)context;
    CU_ASSERT_EQUAL(read(fd, &byte, 1), 1);
    strcat(order, "h");
}

/* The program is stopped while it waits in its loop, as by a freezer or a suspend; an answer comes after the
 * instant. */
static void test_what_has_arrived_goes_first(void)
{
    int ends[2];
    struct event *heard;
    pid_t stopper;

    CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    heard = event_new(base, ends[0], EV_READ, on_heard, NULL);
    event_add(heard, NULL);
    begin();
    timer_set(timer, clock_now_us() + 100000);
    stopper = fork();
    if (stopper == 0) {
        usleep(20000);
        kill(getppid(), SIGSTOP);
        usleep(200000);
        _exit(write(ends[1], "x", 1) != 1 || kill(getppid(), SIGCONT) != 0);
    }
    while (strlen(order) < 2)
        event_base_loop(base, EVLOOP_ONCE);
    CU_ASSERT_STRING_EQUAL(order, "hd");
    CU_ASSERT(late_us > 50000);
    waitpid(stopper, NULL, 0);
    timer_free(timer);
    event_free(heard);
    close(ends[0]);
    close(ends[1]);
}

static void test_light(void)
{
    light = true;
    test_once_and_not_before();
    test_set_anew();
    test_what_has_arrived_goes_first();
}

int main(void)
{
    CU_initialize_registry();
    base = event_base_new();
    CU_pSuite suite = CU_add_suite("timer", NULL, NULL);
    CU_add_test(suite, "due once, and not before", test_once_and_not_before);
    CU_add_test(suite, "set anew", test_set_anew);
    CU_add_test(suite, "what has arrived goes first", test_what_has_arrived_goes_first);
    CU_add_test(suite, "the same without a descriptor", test_light);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    event_base_free(base);
    return failures != 0;
}
