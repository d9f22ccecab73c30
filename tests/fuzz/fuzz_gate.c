/* What unauthenticated clients ask the gate, and what it makes of an agent's status (gate/). fuzz: runs=4000
 * max_len=4096
 *
 * An input is a request's target, its length in the first byte, and a packed StatusReply. Each target gets an
 * answer, its JSON is JSON, and a node is called the primary only while it has the right to be. */
#include <jansson.h>
#include <string.h>

#include "common/status/since.h"
#include "gate/answer.h"
#include "tests/fuzz/fuzz.h"

#define NOW_US 1000000u

static const char *const words[] = {"alpha",
                                    "beta",
                                    "primary",
                                    "replica",
                                    "closed",
                                    "ok",
                                    "192.0.2.10",
                                    "192.0.2.10:3306",
                                    "[2001:db8::1]:3306",
                                    ":",
                                    "[]",
                                    "10.11.6-MariaDB",
                                    "\"\\\n",
                                    "\xff",
                                    "%s%n",
                                    NULL};

static const char *const targets[] = {"/",
                                      "/replica?lag=5s&tag_a=b",
                                      "/replica?lag=%35ms",
                                      "/readiness",
                                      "/liveness",
                                      "/health",
                                      "/sync",
                                      "/patroni",
                                      "/cluster",
                                      "/history",
                                      "/config",
                                      "/status",
                                      "/metrics",
                                      "/ui",
                                      "/events",
                                      "/api/leader-check",
                                      "/api/masters",
                                      "/api/all-instances",
                                      "/api/clusters-info",
                                      "/api/master/alpha",
                                      "/api/cluster/192.0.2.10:3306",
                                      "/api/topology/alpha",
                                      "/api/instance/192.0.2.10/3306",
                                      "/api/instance-replicas/beta/0",
                                      "http://a/?+&=&%"};

#define TARGETS (sizeof targets / sizeof targets[0])

/* The target's end and the message's beginning. */
static size_t split(const uint8_t *data, size_t size)
{
    return size == 0 ? 0 : data[0] < size ? 1u + data[0] : size;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    size_t end = split(data, size), left = size - end;
    uint8_t target[256], message[4096];
    size_t length = end ? end - 1 : 0;

    if (left > sizeof message)
        left = sizeof message;
    memcpy(target, data + (end > 0), length);
    memcpy(message, data + end, left);
    if (seed % 8 == 0) {
        length = strlen(targets[seed / 8 % TARGETS]);
        memcpy(target, targets[seed / 8 % TARGETS], length);
    } else if (seed % 4 == 1) {
        length = LLVMFuzzerMutate(target, length, 255);
    } else {
        left =
            fuzz_mutate_message(&mha__status_reply__descriptor, words, message, left, sizeof message, seed);
    }
    if (1 + length + left > max_size)
        left = max_size > 1 + length ? max_size - 1 - length : 0;
    if (1 + length > max_size)
        return size;
    data[0] = (uint8_t)length;
    memcpy(data + 1, target, length);
    memcpy(data + 1 + length, message, left);
    return 1 + length + left;
}

static int ask(const struct status_view *view, const char *target)
{
    struct gate_answer answer;

    gate_answer(view, target, &answer);
    FUZZ_CHECK(answer.code == 200 || answer.code == 400 || answer.code == 404 || answer.code == 500 ||
                   answer.code == 503,
               "the code is one of those documented");
    FUZZ_CHECK(!answer.body == !answer.type && (answer.body || answer.size == 0), "a body has a type");
    FUZZ_CHECK(!view->codes_only || !answer.body, "a listener for codes gives nothing else away");
    FUZZ_CHECK(!answer.body || strlen(answer.body) == answer.size, "its length is right");
    if (answer.type && strcmp(answer.type, "application/json") == 0) {
        json_t *json = json_loads(answer.body, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, NULL);
        FUZZ_CHECK(json, "the JSON is JSON, with each key once");
        json_decref(json);
    }
    free(answer.body);
    return answer.code;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const tags[] = {"a=b", "noloadbalance=false", "=", NULL};
    size_t end = split(data, size);
    struct status_view view = {.now_us = NOW_US,
                               .heard_us = NOW_US - 10,
                               .loop_us = NOW_US - 10,
                               .wall_us = 1798761600000000,
                               .tags = tags};
    Mha__StatusReply *status = mha__status_reply__unpack(NULL, size - end, data + end);
    char target[256] = "", check[256];
    struct since since = {0};

    if (end)
        memcpy(target, data + 1, end - 1);
    view.status = status;
    if (status)
        since_note(&since, status, NOW_US - 20);
    view.since = &since;
    for (unsigned codes_only = 0; codes_only < 2; codes_only++) {
        view.codes_only = codes_only;
        view.wants_page = !codes_only;
        ask(&view, target);
        for (unsigned i = 0; i < TARGETS; i++)
            ask(&view, targets[i]);
    }
    FUZZ_CHECK(ask(&view, "/primary") == 503 || status->primary_until_us > NOW_US,
               "the right to be the primary ends");
    gate_agent_check(&view, target, check, sizeof check);
    FUZZ_CHECK(strcmp(check, "up\n") == 0 || strncmp(check, "down #", 6) == 0, "HAProxy can read it");
    FUZZ_CHECK(strchr(check, '\n') == check + strlen(check) - 1, "it is one line");
    if (status)
        mha__status_reply__free_unpacked(status, NULL);
    return 0;
}
