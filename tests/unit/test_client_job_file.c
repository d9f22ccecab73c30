/* The file of `mhactl job enqueue`. */
#include <CUnit/Basic.h>
#include <iconv.h>
#include <stdio.h>
#include <string.h>

#include "client/ctl/job_file.h"
#include "common/base/text.h"

#define NOW_MS UINT64_C(1798290900000) /* 2026-12-26T13:15:00Z */

/* "key|payload;" for each job, or the complaint. */
static const char *parsed(const char *bytes, size_t size)
{
    static struct error err;
    struct job_file file;

    err.text[0] = '\0';
    if (job_file_parse(bytes, size, "", NOW_MS * 1000, &file, &err) == ERR_OK)
        for (size_t i = 0; i < file.count; i++)
            text_append(err.text, sizeof err.text, "%s|%.*s;", file.orders[i]->key,
                        (int)file.orders[i]->payload.len,
                        file.orders[i]->payload.len ? (char *)file.orders[i]->payload.data : "");
    job_file_free(&file);
    return err.text;
}

static void expect(const char *text, const char *beginning)
{
    const char *got = parsed(text, strlen(text));

    if (strncmp(got, beginning, strlen(beginning)) != 0)
        fprintf(stderr, "%.200s\ngives: %s\n", text, got);
    CU_ASSERT_NSTRING_EQUAL(got, beginning, strlen(beginning));
}

static void test_files_as_people_save_them(void)
{
    static const char *const texts[] = {
        "[{'id':'a','payload':{'n':[1,'é😀']}},{'id':7,'payload':'x'}]",
        "{'id':'a','payload':{'n':[1,'\\u00e9\\ud83d\\ude00']}}\n{'id':'7','payload':'x'}\n",
        "\ufeff\r\n{'id':'a','payload':{'n':[1,'é😀']}}\r\n\r\n\ufeff{'payload':'x','id':7,'tube':null}",
        "{\r\t'id' : 'a',\r\t'payload' : { 'n' : [ 1, 'é😀', ], },\r}\r{ 'id' : 7, 'payload' : 'x' }",
        "[\n{'id':'a','payload':{'n':[1,'é😀']}},\n]\n[]\n{'id':7,'payload':'x'},\n"};
    static const char *const encodings[] = {"UTF-8", "UTF-16", "UTF-16LE", "UTF-16BE"};

    for (unsigned i = 0; i < sizeof texts / sizeof texts[0]; i++)
        for (unsigned j = 0; j < sizeof encodings / sizeof encodings[0]; j++) {
            char text[256], saved[512], *from = text, *to = saved;
            size_t left = (size_t)snprintf(text, sizeof text, "%s", texts[i]), room = sizeof saved;
            iconv_t converter = iconv_open(encodings[j], "UTF-8");

            for (char *quote = text; (quote = strchr(quote, '\''));)
                *quote = '"';
            CU_ASSERT_EQUAL_FATAL(iconv(converter, &from, &left, &to, &room), 0);
            iconv_close(converter);
            CU_ASSERT_STRING_EQUAL(parsed(saved, sizeof saved - room), "a|{\"n\":[1,\"é😀\"]};7|x;");
        }
    CU_ASSERT_STRING_EQUAL(parsed("[]", 2), "");
}

static void test_numbers_stay_as_written(void)
{
    expect(
        "{\"id\": 123456789012345678901234567890, \"payload\": [18446744073709551617, 0.1, 1.10, -0, 1E400]}",
        "123456789012345678901234567890|[18446744073709551617,0.1,1.10,-0,1E400];");
}

static void test_fields(void)
{
    static const char text[] =
        "{\"payload\": \"a\\u0000b\", \"timeout_ms\": 5001, \"priority\": 0, \"delay_ms\": 2e3}\n\n"
        "{\"payload\": null,\n\"tube\": \"mail\", \"tries\": 2.0, \"run_at\": \"2026-12-26T13:16Z\"}";
    struct job_file file;
    const Mha__JobOrder *first, *second;

    CU_ASSERT_EQUAL_FATAL(job_file_parse(text, strlen(text), "usual", NOW_MS * 1000, &file, NULL), ERR_OK);
    CU_ASSERT_FATAL(file.count == 2 && file.lines[0] == 1 && file.lines[1] == 3);
    first = file.orders[0];
    second = file.orders[1];
    CU_ASSERT(first->payload.len == 3 && memcmp(first->payload.data, "a\0b", 3) == 0);
    CU_ASSERT(first->timeout_s == 6 && first->priority == 0 && first->at_ms == NOW_MS + 2000 &&
              first->tries == 0);
    CU_ASSERT(second->payload.len == 4 && second->priority == JOBS_PRIORITY && second->tries == 2);
    CU_ASSERT(second->at_ms == NOW_MS + 60000 && second->timeout_s == 0);
    CU_ASSERT(strcmp(first->tube, "usual") == 0 && strcmp(second->tube, "mail") == 0);
    job_file_free(&file);
}

static void test_a_mistake_names_its_line_and_cause(void)
{
    static const char *const cases[][2] = {
        {"{\"payload\":1,\"timeout\":5}", "unknown field \"timeout\""},
        {"{\"id\":2\n}", "the job has no \"payload\""},
        {"{\"payload\":1,\"payload\":2}", "\"payload\" is given twice"},
        {"{\"id\":\"1\",\"payload\":2}", "the job on line 1 has the id \"1\" too"},
        {"{\"id\":1.5}", "\"id\" must be a string or an integer"},
        {"{\"id\":\"\"}", "\"id\" must have 1 to 200 bytes"},
        {"{\"id\":\"a\\u0000\"}", "\"id\" has a zero byte"},
        {"{\"tries\":\"3\"}", "\"tries\" must be a whole number from 1 to 1000, without quotes"},
        {"{\"priority\":4294967296}", "\"priority\" must be a whole number"},
        {"{\"delay_ms\":-1}", "\"delay_ms\" must be a whole number"},
        {"{\"timeout_ms\":1.5}", "\"timeout_ms\" must be a whole number"},
        {"{\"delay_ms\":1,\"run_at\":\"+1h\"}", "give \"delay_ms\" or \"run_at\", not both"},
        {"{\"run_at\":1798290900}", "\"run_at\" must be a string"},
        {"{\"run_at\":\"2020-01-01T00:00Z\"}", "\"run_at\": \"2020-01-01T00:00Z\" is in the past"},
        {"{\"payload\":\"caf\xe9 noir\"}", "a string is not valid UTF-8"},
        {"{\"payload\":\"C:\\data\"}", "a string is wrong: invalid escape"},
        {"{\"payload\":\"a\nb\"}", "a string has no closing quote"},
        {"{\"payload\":NaN}", "expected a JSON value, but found: NaN"},
        {"{\"payload\":007}", "expected a JSON value, but found: 007"},
        {"{\"payload\":[1 2]}", "expected a comma or ]"},
        {"{'payload':1}", "expected a name in double quotes, but found a single quote"},
        {"[{\"payload\":1}", "expected a comma or ], but the file ends"},
        {"// mail", "expected a job such as {\"payload\": ...}, but found a comment"},
        {"id,payload", "expected a job"},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[256], expected[256];

        snprintf(text, sizeof text, "{\"id\":1,\"payload\":1}\r\n\r%s", cases[i][0]);
        snprintf(expected, sizeof expected, "line 3: %s", cases[i][1]);
        expect(text, expected);
    }
    expect("", "it is empty");
    expect("\ufeff \r\n", "it is empty");
}

static struct text repeat(unsigned count, int payload_bytes)
{
    struct text text = {0};

    for (unsigned i = 0; i < count; i++)
        text_add(&text, "{\"payload\":\"%*s\"}\n", payload_bytes, "");
    return text;
}

static void test_limits(void)
{
    struct text many = repeat(JOBS_UPLOAD_ORDERS_MAX + 1, 0), large = repeat(560, JOBS_PAYLOAD_BYTES_MAX),
                one = repeat(1, JOBS_PAYLOAD_BYTES_MAX + 1);

    expect(many.data, "line 100001: more than 100000 jobs");
    expect(large.data, "line 560: more than 32 MiB");
    expect(one.data, "line 1: the payload has 60001 bytes");
    memset(one.data + strlen("{\"payload\":"), '[', 50000);
    expect(one.data, "line 1: a value is nested");
    text_free(&many);
    text_free(&large);
    text_free(&one);
}

static void test_parts_fit_into_requests(void)
{
    struct text text = repeat(1000, 200);
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;
    struct job_file file;

    CU_ASSERT_EQUAL_FATAL(job_file_parse(text.data, text.size, "", 0, &file, NULL), ERR_OK);
    request.upload = UINT64_MAX;
    for (size_t first = 0; first < file.count && request.part < 10;
         first += request.n_orders, request.part++) {
        request.orders = file.orders + first;
        request.n_orders = job_file_count_part(&file, first);
        CU_ASSERT(mha__jobs_request__get_packed_size(&request) <= JOBS_REQUEST_BYTES_MAX);
    }
    CU_ASSERT_EQUAL(request.part, 4);
    job_file_free(&file);
    text_free(&text);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("job file", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_files_as_people_save_them) ||
        !CU_ADD_TEST(suite, test_numbers_stay_as_written) || !CU_ADD_TEST(suite, test_fields) ||
        !CU_ADD_TEST(suite, test_a_mistake_names_its_line_and_cause) || !CU_ADD_TEST(suite, test_limits) ||
        !CU_ADD_TEST(suite, test_parts_fit_into_requests))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
