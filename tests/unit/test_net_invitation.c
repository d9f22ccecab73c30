/* The code that a person types: every typo is seen, and its place named. */
#include <CUnit/Basic.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "common/net/invitation.h"

static const uint8_t known[INVITATION_BYTES] = {0x01, 0x23, 0x45, 0x67, 0x89, 0xab, 0xcd, 0xef,
                                                0xfe, 0xdc, 0xba, 0x98, 0x76, 0x54, 0x32, 0x10};

static bool reads(const char *text, const uint8_t code[INVITATION_BYTES])
{
    uint8_t read[INVITATION_BYTES];
    struct error err;

    return invitation_read(text, read, &err) == ERR_OK && memcmp(read, code, sizeof read) == 0;
}

static const char *refusal(const char *text)
{
    static struct error err;
    uint8_t read[INVITATION_BYTES];

    err.text[0] = '\0';
    CU_ASSERT_EQUAL(invitation_read(text, read, &err), ERR_INVALID);
    return err.text;
}

static void is_read_back(void)
{
    char text[INVITATION_TEXT_BYTES], typed[2 * INVITATION_TEXT_BYTES];
    uint8_t code[INVITATION_BYTES];
    struct error err;

    for (unsigned i = 0; i < 200; i++) {
        CU_ASSERT_EQUAL_FATAL(invitation_new(code, &err), ERR_OK);
        invitation_write(code, text);
        CU_ASSERT_EQUAL(strlen(text), INVITATION_TEXT_BYTES - 1);
        CU_ASSERT_EQUAL(strcspn(text, "ilou"), strlen(text));
        CU_ASSERT(reads(text, code));
    }
    /* in capitals, without dashes, with the look-alikes of what is there */
    for (char *c = text; *c; c++)
        *c = *c == '0' ? 'O' : *c == '1' ? 'l' : (char)toupper((unsigned char)*c);
    CU_ASSERT(reads(text, code));
    snprintf(typed, sizeof typed, " %.4s %.4s%s ", text, text + 5, text + 9);
    CU_ASSERT(reads(typed, code));
}

/* People have it in their terminals during an upgrade: it stays as it is. */
static void is_the_same_in_all_versions(void)
{
    char text[INVITATION_TEXT_BYTES], identity[NET_CLUSTER_BYTES];
    uint8_t key[NET_KEY_BYTES];

    invitation_write(known, text);
    CU_ASSERT_STRING_EQUAL(text, "04hm-asw9-nf6y-zzpw-qac7-cn1j-208s");
    invitation_derive(known, identity, key);
    CU_ASSERT_STRING_EQUAL(identity, "join/28c99c13da85dc2d");
    CU_ASSERT_EQUAL(key[0], 0xeb);
    CU_ASSERT(invitation_is_identity(identity) && !invitation_is_identity("join"));
}

static void every_typo_is_named(void)
{
    static const char alphabet[] = "0123456789abcdefghjkmnpqrstvwxyz";
    char text[INVITATION_TEXT_BYTES], typed[INVITATION_TEXT_BYTES], where[32];

    invitation_write(known, text);
    for (unsigned i = 0; text[i]; i++) {
        snprintf(where, sizeof where, "in group %u, ", i / 5 + 1);
        for (const char *c = alphabet; *c && text[i] != '-'; c++) {
            strcpy(typed, text);
            typed[i] = *c;
            if (*c != text[i])
                CU_ASSERT_PTR_NOT_NULL(strstr(refusal(typed), where));
        }
        for (unsigned k = i + 1; text[k]; k++) {
            if (text[i] == '-' || text[k] == '-' || text[i] == text[k])
                continue;
            strcpy(typed, text);
            typed[i] = text[k];
            typed[k] = text[i];
            CU_ASSERT_PTR_NOT_NULL(strstr(refusal(typed), "typo"));
        }
    }
}

static void what_is_no_code(void)
{
    char text[INVITATION_TEXT_BYTES];

    invitation_write(known, text);
    text[strlen(text) - 1] = '\0';
    CU_ASSERT_PTR_NOT_NULL(strstr(refusal(text), "has 27 letters and digits, and 28 are needed"));
    CU_ASSERT_PTR_NOT_NULL(strstr(refusal(""), "has 0 letters"));
    CU_ASSERT_PTR_NOT_NULL(strstr(refusal("k7m2-x0u4"), "no code has a \"u\""));
    CU_ASSERT_PTR_NOT_NULL(strstr(refusal("k7m2\xe2\x80\x93x04"), "byte 226"));
}

#define KNOWN "04hm-asw9-nf6y-zzpw-qac7-cn1j-208s"

static void is_found_in_a_file(void)
{
    static const char *const files[] = {
        KNOWN,
        KNOWN "\n",
        "\xef\xbb\xbf" KNOWN " \t\r\n\r\n",
        "\n  04HM ASW9 nf6y zzpw qac7 cn1j 208s\n",
        "mhactl join db1 --code=" KNOWN "\r\n",
        "On the new arbiter's host, as root:\n\n    mhactl join '[::1]' --code " KNOWN " --arbiter\n\n",
        "{\"code\": \"" KNOWN "\", \"command\": \"mhactl join db1 --code " KNOWN "\"}\n",
    };
    static const char *const mistakes[][2] = {
        {"", "no code"},
        {"\xef\xbb\xbf\r\n", "no code"},
        {"mhactl join db1 --code", "no code"},
        {"04hm-asw9-nf6y-zzpw-qac7-cn1j-2o9s\n", "typo in group 7"},
        {"--code " KNOWN "\n--code " KNOWN " --arbiter\n", "several codes"},
    };
    char text[INVITATION_TEXT_BYTES];
    struct error err;

    for (unsigned i = 0; i < sizeof files / sizeof files[0]; i++) {
        CU_ASSERT_EQUAL_FATAL(invitation_find(files[i], strlen(files[i]), text, &err), ERR_OK);
        CU_ASSERT_STRING_EQUAL(text, KNOWN);
    }
    for (unsigned i = 0; i < sizeof mistakes / sizeof mistakes[0]; i++) {
        CU_ASSERT_EQUAL_FATAL(invitation_find(mistakes[i][0], strlen(mistakes[i][0]), text, &err),
                              ERR_INVALID);
        CU_ASSERT_PTR_NOT_NULL(strstr(err.text, mistakes[i][1]));
    }
    CU_ASSERT_EQUAL_FATAL(invitation_find("\xff\xfek\0m\0", 6, text, &err), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "UTF-16"));
}

int main(void)
{
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("invitation", NULL, NULL);
    CU_add_test(suite, "is read back", is_read_back);
    CU_add_test(suite, "is the same in all versions", is_the_same_in_all_versions);
    CU_add_test(suite, "every typo is named", every_typo_is_named);
    CU_add_test(suite, "what is no code", what_is_no_code);
    CU_add_test(suite, "is found in a file", is_found_in_a_file);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() ? 1 : 0;
}
