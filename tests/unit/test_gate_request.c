/* Requests as clients, balancers and unauthenticated clients send them. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "gate/request.h"

static struct request request;

/* The end of the buffer is the end of the memory, so that a sanitiser sees each byte that is read beyond. */
static size_t look(const char *text, size_t size)
{
    char *exact = malloc(size ? size : 1);
    size_t taken;

    memcpy(exact, text, size);
    taken = request_read(exact, size, &request);
    free(exact);
    return taken;
}

static int ask(const char *text)
{
    CU_ASSERT_EQUAL(look(text, strlen(text)), strlen(text));
    return request.refused;
}

static void what_balancers_ask(void)
{
    CU_ASSERT_EQUAL(ask("OPTIONS / HTTP/1.0\r\n\r\n"), 0); /* HAProxy by default */
    CU_ASSERT_STRING_EQUAL(request.target, "/");
    CU_ASSERT_FALSE(request.head || request.stays);
    CU_ASSERT_EQUAL(ask("HEAD /primary HTTP/1.1\r\nHost: db1:8008\r\n\r\n"), 0);
    CU_ASSERT_STRING_EQUAL(request.target, "/primary");
    CU_ASSERT_TRUE(request.head && request.stays);
    CU_ASSERT_EQUAL(ask("GET /replica?lag=5s&tag_zone=a%20b HTTP/1.1\nHost: x\nConnection: Close , x\n\n"),
                    0);
    CU_ASSERT_STRING_EQUAL(request.target, "/replica?lag=5s&tag_zone=a%20b");
    CU_ASSERT_FALSE(request.head || request.stays);
    CU_ASSERT_EQUAL(ask("\r\nGET http://db1:8008/status HTTP/1.1\r\n\r\n"), 0);
    CU_ASSERT_STRING_EQUAL(request.target, "/status");
    CU_ASSERT_EQUAL(ask("GET http://db1:8008 HTTP/1.1\r\n\r\n"), 0);
    CU_ASSERT_STRING_EQUAL(request.target, "/");
    CU_ASSERT_EQUAL(ask("OPTIONS * HTTP/1.1\r\n\r\n"), 0);
    CU_ASSERT_STRING_EQUAL(request.target, "/");
}

static void in_pieces_and_in_a_row(void)
{
    const char *text = "GET /a HTTP/1.1\r\nHost: x\r\n\r\nGET /b HTTP/1.1\r\n\r\n";
    size_t first = strlen("GET /a HTTP/1.1\r\nHost: x\r\n\r\n");

    for (size_t i = 0; i < first; i++)
        CU_ASSERT_EQUAL(look(text, i), 0);
    CU_ASSERT_EQUAL(look(text, strlen(text)), first);
    CU_ASSERT_STRING_EQUAL(request.target, "/a");
    CU_ASSERT_EQUAL(look(text + first, strlen(text) - first), strlen(text) - first);
    CU_ASSERT_STRING_EQUAL(request.target, "/b");
}

static void what_is_refused(void)
{
    static const struct {
        const char *text;
        int code;
    } cases[] = {
        {"POST / HTTP/1.1\r\nContent-Length: 3\r\n\r\n", 405},
        {"PATCH /config HTTP/1.1\r\n\r\n", 405},
        {"get / HTTP/1.1\r\n\r\n", 405},
        {"GET / HTTP/2.0\r\n\r\n", 505},
        {"GET /\r\n\r\n", 400},
        {"GET  / HTTP/1.1\r\n\r\n", 400},
        {"GET / x HTTP/1.1\r\n\r\n", 400},
        {"GET primary HTTP/1.1\r\n\r\n", 400},
        {"GET /\xc3\xa4 HTTP/1.1\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nno field\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost : x\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: x\r\n folded\r\n\r\n", 400},
        {"\x16\x03\x01\r\n\r\n", 400},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        CU_ASSERT_EQUAL(ask(cases[i].text), cases[i].code);
        CU_ASSERT_FALSE(request.stays);
    }
    CU_ASSERT_EQUAL(look("GET / HTTP/1.1\r\na\0b: c\r\n\r\n", 26), 26);
    CU_ASSERT_EQUAL(request.refused, 400);
}

static void a_body_ends_the_connection(void)
{
    CU_ASSERT_EQUAL(ask("GET / HTTP/1.1\r\nContent-Length: 5\r\n\r\n"), 0);
    CU_ASSERT_FALSE(request.stays);
    CU_ASSERT_EQUAL(ask("GET / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"), 0);
    CU_ASSERT_FALSE(request.stays);
    CU_ASSERT_EQUAL(ask("GET / HTTP/1.1\r\nContent-Length: 0\r\n\r\n"), 0);
    CU_ASSERT_TRUE(request.stays);
}

static void who_wants_a_page(void)
{
    CU_ASSERT_EQUAL(ask("GET / HTTP/1.1\r\nAccept: text/html,application/xhtml+xml;q=0.9,*/*;q=0.8\r\n\r\n"),
                    0);
    CU_ASSERT_TRUE(request.wants_page);
    CU_ASSERT_EQUAL(ask("GET / HTTP/1.1\r\nACCEPT: */*, Text/HTML;q=0.5\r\n\r\n"), 0);
    CU_ASSERT_TRUE(request.wants_page);
    CU_ASSERT_EQUAL(ask("GET / HTTP/1.1\r\nAccept: */*\r\n\r\n"), 0); /* curl, and balancers */
    CU_ASSERT_FALSE(request.wants_page);
    CU_ASSERT_EQUAL(ask("GET / HTTP/1.1\r\nX-Accept: text/html\r\n\r\n"), 0);
    CU_ASSERT_FALSE(request.wants_page);
}

static void eight_kilobytes_are_enough(void)
{
    static char text[REQUEST_HEAD_BYTES_MAX + 100];
    size_t size;

    memset(text, 'a', sizeof text);
    memcpy(text, "GET /", 5);
    CU_ASSERT_EQUAL(look(text, REQUEST_HEAD_BYTES_MAX - 1), 0);
    CU_ASSERT_NOT_EQUAL(look(text, REQUEST_HEAD_BYTES_MAX), 0);
    CU_ASSERT_EQUAL(request.refused, 431);
    size = REQUEST_HEAD_BYTES_MAX - strlen(" HTTP/1.1\r\n\r\n");
    memcpy(text + size, " HTTP/1.1\r\n\r\n", strlen(" HTTP/1.1\r\n\r\n"));
    CU_ASSERT_EQUAL(look(text, sizeof text), REQUEST_HEAD_BYTES_MAX);
    CU_ASSERT_EQUAL(request.refused, 0);
    CU_ASSERT_EQUAL(strlen(request.target), size - 4);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("gate's requests", NULL, NULL);
    CU_ADD_TEST(suite, what_balancers_ask);
    CU_ADD_TEST(suite, in_pieces_and_in_a_row);
    CU_ADD_TEST(suite, what_is_refused);
    CU_ADD_TEST(suite, a_body_ends_the_connection);
    CU_ADD_TEST(suite, who_wants_a_page);
    CU_ADD_TEST(suite, eight_kilobytes_are_enough);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
