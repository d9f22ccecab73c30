/* Asking from another machine: whom, and what is said when nobody answers. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/ctl/endpoints.h"
#include "common/net/client_key.h"
#include "common/net/stream.h"

static void test_list(void)
{
    static const char *const expected[] = {"db1:7422", "db2:7500", "[2001:db8::1]:7422", "[::1]:1"};
    const char *list = "db1, db2:7500,[2001:db8::1],,[::1]:1,";
    char endpoint[ENDPOINT_BYTES];

    for (unsigned i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        CU_ASSERT_TRUE_FATAL(endpoints_next(&list, endpoint));
        CU_ASSERT_STRING_EQUAL(endpoint, expected[i]);
    }
    CU_ASSERT_FALSE(endpoints_next(&list, endpoint));
    list = "";
    CU_ASSERT_FALSE(endpoints_next(&list, endpoint));
}

static char key_path[] = "/tmp/mha4rdb-key-XXXXXX";

static int make_key(void)
{
    uint8_t key[NET_KEY_BYTES] = {7};
    char line[CLIENT_KEY_LINE_BYTES];
    int fd = mkstemp(key_path);

    client_key_write("shop/observer/jane", key, line);
    if (fd < 0 || write(fd, line, strlen(line)) != (ssize_t)strlen(line))
        return 1;
    close(fd);
    return 0;
}

static int remove_key(void)
{
    return unlink(key_path);
}

static enum error_code ask(const char *list, struct error *err)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum error_code code;

    request.body_case = MHA__CONTROL_REQUEST__BODY_STATUS;
    request.status = &status;
    code = endpoints_ask(list, key_path, &request, 300, &reply, err);
    CU_ASSERT_PTR_NULL(reply);
    return code;
}

static void test_nobody_listens(void)
{
    struct error err;
    unsigned port;
    char list[64];
    int fd;

    CU_ASSERT_EQUAL_FATAL(net_stream_listen("127.0.0.1:0", &fd, &port, &err), ERR_OK);
    close(fd); /* a port that was free a moment ago */
    snprintf(list, sizeof list, "127.0.0.1:%u,127.0.0.1:%u", port, port);
    CU_ASSERT_EQUAL(ask(list, &err), ERR_IO);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "nothing is listening there; is `remote` set in gate.conf"));
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "; 127.0.0.1:")); /* of both */
}

static void test_silence(void)
{
    struct error err;
    unsigned port;
    char list[64];
    int fd;

    CU_ASSERT_EQUAL_FATAL(net_stream_listen("127.0.0.1:0", &fd, &port, &err), ERR_OK);
    snprintf(list, sizeof list, "127.0.0.1:%u", port);
    CU_ASSERT_EQUAL(ask(list, &err), ERR_TIMEOUT);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "firewall"));
    close(fd);
}

static void test_empty_list(void)
{
    struct error err;

    CU_ASSERT_EQUAL(ask(" ,", &err), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "--endpoints"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("endpoints", make_key, remove_key);
    CU_ADD_TEST(suite, test_list);
    CU_ADD_TEST(suite, test_nobody_listens);
    CU_ADD_TEST(suite, test_silence);
    CU_ADD_TEST(suite, test_empty_list);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
