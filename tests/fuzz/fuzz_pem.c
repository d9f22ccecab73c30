/* The operator's certificates and keys, and what a server presents.
 *
 * Properties: a copy holds the same certificates and no key; descriptions are printable.
 * fuzz: runs=10000 max_len=2048 */
#include <string.h>

#include "common/net/x509.h"
#include "tests/fuzz/fuzz.h"

#define NOW 1800000000

static bool is_printable(const char *text)
{
    while (*text >= ' ' && *text <= '~')
        text++;
    return !*text;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct text pem = {0}, copy = {0}, keys = {0};
    struct x509_facts facts, copied;

    text_add_bytes(&pem, (const char *)data, size);
    if (x509_add_certificates(pem.data, X509_ALL, &copy, NULL) == ERR_OK) {
        FUZZ_CHECK(x509_describe(pem.data, 0, &facts) && x509_describe(copy.data, 0, &copied) &&
                       strcmp(facts.fingerprint, copied.fingerprint) == 0,
                   "a copy has the same certificate");
        FUZZ_CHECK(!strstr(copy.data, "PRIVATE KEY"), "a copy has no key");
        FUZZ_CHECK(is_printable(facts.subject) && is_printable(facts.issuer) && is_printable(facts.names),
                   "a description is printable");
        x509_check(pem.data, copy.data, "192.0.2.11\ndb1\n", true, NOW, NULL);
        x509_add_keys(pem.data, copy.data, 1, &keys, NULL);
    }
    text_free(&pem);
    text_free(&copy);
    x509_forget(&keys);
    return 0;
}
