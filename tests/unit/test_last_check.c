/* The status page's check, with this program in the agent's place. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/status/last_check.h"

static struct status_findings findings;
static int listener;

static bool shows_a_check(void)
{
    struct status_view view = {0};

    status_findings_view(&findings, &view);
    return view.check != NULL;
}

/* The agent reads the request, sends its reply but for the last `lost` bytes, and hangs up. */
static void run_check(size_t lost)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    uint8_t frame[64] = {0};
    char request[64];
    int fd;

    reply.message = (char *)"checked";
    frame[3] = (uint8_t)mha__control_reply__pack(&reply, frame + 4);
    status_findings_want(&findings);
    fd = accept(listener, NULL, NULL);
    CU_ASSERT_FATAL(fd >= 0);
    while (recv(fd, request, sizeof request, MSG_DONTWAIT) <= 0)
        event_base_loop(findings.base, EVLOOP_ONCE);
    CU_ASSERT(write(fd, frame, 4 + frame[3] - lost) > 0);
    close(fd);
    while (findings.bev)
        event_base_loop(findings.base, EVLOOP_ONCE);
}

static void test_old_findings_go_if_the_agent_dies(void)
{
    run_check(0);
    CU_ASSERT(shows_a_check());

    status_findings_want(&findings);
    CU_ASSERT(accept(listener, NULL, NULL) < 0 && shows_a_check());

    findings.asked_us -= MS_TO_US(FINDINGS_PACE_MS);
    run_check(1);
    CU_ASSERT(!shows_a_check());
}

int main(void)
{
    char folder[] = "/tmp/mha4rdb-test-XXXXXX";
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    unsigned failures;

    if (!mkdtemp(folder))
        return 1;
    snprintf(address.sun_path, sizeof address.sun_path, "%s/agent.sock", folder);
    listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 1) != 0)
        return 1;
    findings = (struct status_findings){.base = event_base_new(), .path = address.sun_path};

    CU_initialize_registry();
    CU_add_test(CU_add_suite("the last check", NULL, NULL), "old findings go if the agent dies",
                test_old_findings_go_if_the_agent_dies);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    status_findings_end(&findings);
    event_base_free(findings.base);
    unlink(address.sun_path);
    rmdir(folder);
    return failures != 0;
}
