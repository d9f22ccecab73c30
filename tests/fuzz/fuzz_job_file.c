/* The file of `mhactl job enqueue`, the replies that `job work` reads, and users' text on its way to a terminal and into JSON.
 *
 * Properties: a value is read as jansson reads it; a mistake names its line; every job fits into a request;
 * text comes out as UTF-8, and for a terminal without escapes.
 * fuzz: runs=100000 max_len=512 */
#include <string.h>

#include "client/ctl/job_file.h"
#include "client/ctl/job_worker.h"
#include "client/ctl/jobs.h"
#include "client/ctl/json_scan.h"
#include "tests/fuzz/fuzz.h"

#define NOW_US UINT64_C(1798290900000000)
#define FLAGS (JSON_DECODE_ANY | JSON_ALLOW_NUL)

static void check_file(const char *bytes, size_t size)
{
    struct job_file file;
    struct error err;

    if (job_file_parse(bytes, size, "", NOW_US, &file, &err) != ERR_OK)
        FUZZ_CHECK(strncmp(err.text, "line ", 5) == 0 || strcmp(err.text, "it is empty") == 0,
                   "a mistake has a line");
    for (size_t i = 0; i < file.count; i++) {
        FUZZ_CHECK(job_file_count_part(&file, i) > 0, "a job fits into a request");
        FUZZ_CHECK(file.lines[i] >= (i ? file.lines[i - 1] : 1), "lines only grow");
    }
    job_file_free(&file);
}

static void check_value(const char *bytes, size_t size)
{
    struct json_scan scan;
    struct text compact = {0};
    json_error_t error;
    json_t *theirs = memchr(bytes, 0, size) ? NULL : json_loadb(bytes, size, FLAGS, NULL), *ours = NULL;

    if (json_scan_start(&scan, bytes, size, NULL) && json_scan_value(&scan, &compact)) {
        ours = json_loadb(compact.data, compact.size, FLAGS, &error);
        FUZZ_CHECK(ours || json_error_code(&error) == json_error_numeric_overflow ||
                       json_error_code(&error) == json_error_null_byte_in_key,
                   "a payload is JSON");
    }
    FUZZ_CHECK(!theirs || json_equal(ours, theirs), "a payload keeps its value");
    json_decref(ours);
    json_decref(theirs);
    text_free(&compact);
    text_free(&scan.converted);
}

static void check_text(const char *bytes, size_t size)
{
    struct text line = {0}, whole = {0};
    json_t *original = json_stringn(bytes, size), *cleaned;

    FUZZ_CHECK(job_text_add(&whole, bytes, size, JOB_TEXT_JSON) == (original != NULL),
               "UTF-8 stays as it is");
    job_text_add(&line, bytes, size, JOB_TEXT_LINE);
    cleaned = json_string(line.data);
    FUZZ_CHECK(cleaned && !strpbrk(line.data, "\033\r\n\b") && !strstr(line.data, "\xc2\x9b"),
               "a line is plain text");
    json_decref(original);
    json_decref(cleaned);
    text_free(&line);
    text_free(&whole);
}

/* The bytes are what the queue sends, in two parts. */
static void check_replies(const char *bytes, size_t size)
{
    static const struct worker_rules rules = {.tube = "default", .tries = 3, .delay_s = 10};
    static const char *const before[] = {"", "WATCHING 1\r\n",
                                         "WATCHING 1\r\nRESERVED 7 1\r\nx\r\nTOUCHED\r\n"};

    for (unsigned i = 0; i < sizeof before / sizeof before[0]; i++) {
        struct job_worker worker = {.rules = &rules};

        job_worker_begin(&worker, 1);
        job_worker_receive(&worker, 1, before[i], strlen(before[i]));
        job_worker_receive(&worker, 1, bytes, size / 2);
        job_worker_finish(&worker, 2, size % 2 ? "failed" : NULL);
        job_worker_receive(&worker, 2, bytes + size / 2, size - size / 2);
        FUZZ_CHECK(worker.phase != WORKER_RUNNING ||
                       (worker.job && worker.attempt >= 1 && worker.attempt <= rules.tries),
                   "a command runs only for a job");
        FUZZ_CHECK(job_worker_step(&worker, 60000000) == 0, "a worker gives up a silent queue");
        job_worker_free(&worker);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_file((const char *)data, size);
    check_value((const char *)data, size);
    check_text((const char *)data, size);
    check_replies((const char *)data, size);
    return 0;
}
