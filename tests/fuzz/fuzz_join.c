/* What comes with a code to join: the code as it is typed, and the request behind it (common/net/invitation,
 * agent/join). fuzz: runs=40000 max_len=400
 *
 * The first byte picks. A text that is a code is one in its proper form, too. A request is judged for two
 * hosts: what is refused has a reason; what is let in has a place and a name that a member can have; and the
 * second host never gets in by the code of the first. */
#include <string.h>

#include "agent/join/admission.h"
#include "common/group/membership.h"
#include "common/net/invitation.h"
#include "tests/fuzz/fuzz.h"

static const char *const words[] = {
    "db1",  "db2", "arb", "192.0.2.11:7420", "192.0.2.12:7420", "[2001:db8::1]:7420", "mariadb", "mysql",
    "%s%n", "a b", NULL};

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    if (size < 2 || data[0] % 4 == 0)
        return LLVMFuzzerMutate(data, size, max_size);
    return 1 +
           fuzz_mutate_message(&mha__join_request__descriptor, words, data + 1, size - 1, max_size - 1, seed);
}

static void check_code(const uint8_t *data, size_t size)
{
    char text[512], proper[INVITATION_TEXT_BYTES];
    uint8_t code[INVITATION_BYTES], again[INVITATION_BYTES];
    struct error err = {.text = ""};

    memcpy(text, data, size);
    text[size] = '\0';
    if (invitation_find(text, size, proper, &err) == ERR_OK)
        FUZZ_CHECK(invitation_read(proper, code, &err) == ERR_OK, "what is found in a file is a code");
    if (invitation_read(text, code, &err) != ERR_OK) {
        FUZZ_CHECK(err.text[0] && memchr(err.text, 0, sizeof err.text), "a typo is named");
        return;
    }
    invitation_write(code, proper);
    FUZZ_CHECK(invitation_read(proper, again, &err) == ERR_OK && memcmp(code, again, sizeof code) == 0,
               "a code is the same in its proper form");
}

static void check_request(uint8_t control, const Mha__JoinRequest *asked)
{
    const struct group_member members[] = {
        {.id = 1, .name = "db1", .address = "192.0.2.11:7420", .self = true},
        {.id = 2, .name = "arb", .address = "192.0.2.13:7420", .arbiter = true},
    };
    const struct admission_cluster cluster = {.self = "db1",
                                              .server_kind = "mariadb",
                                              .accounts_per_node = true,
                                              .data_max = 7,
                                              .count = 1 + (control >> 2) % 2,
                                              .members = members};
    struct admission admission = {.arbiter = control & 16, .begun_us = 1000};
    char error[ADMISSION_TEXT_BYTES];

    if (!admission_judge(&admission, &cluster, asked, "192.0.2.12:40000", 2000, error)) {
        FUZZ_CHECK(error[0] && memchr(error, 0, sizeof error), "who is refused hears why");
        FUZZ_CHECK(!admission.host[0], "and has not taken the code");
        return;
    }
    FUZZ_CHECK(group_name_valid(admission.name) && strcmp(admission.name, "db1") != 0, "a name of its own");
    FUZZ_CHECK(asked->arbiter == admission.arbiter, "as what the code says");
    FUZZ_CHECK(!admission_judge(&admission, &cluster, asked, "192.0.2.14:40000", 3000, error),
               "a code is for one host");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Mha__JoinRequest *asked;

    if (size == 0 || size > 400)
        return 0;
    if (data[0] % 4 == 0) {
        check_code(data + 1, size - 1);
        return 0;
    }
    asked = mha__join_request__unpack(NULL, size - 1, data + 1);
    if (asked)
        check_request(data[0], asked);
    mha__join_request__free_unpacked(asked, NULL);
    return 0;
}
