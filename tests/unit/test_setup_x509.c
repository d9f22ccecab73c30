/* The cluster's CA and the servers' certificates: what is made, and what is refused in which words. */
#include <CUnit/Basic.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>

#include "client/setup/host/certificate.h"
#include "client/setup/tls/tls.h"
#include "common/base/edit.h"
#include "common/net/x509.h"

#define NOW 1800000000 /* 2027-01-15T08:00:00Z */
#define NAMES "192.0.2.11\n2001:db8::10\ndb1\n*.example.com\n"

static struct text ca, key, other_ca, other_key, server, lone;
static struct error err;

static int make_all(void)
{
    return x509_make_ca(&x509_for_hosts, "shop", NOW, &ca, &key, NULL) ||
           x509_make_ca(&x509_for_hosts, "shop", NOW, &other_ca, &other_key, NULL) ||
           x509_issue(&x509_for_hosts, ca.data, key.data, "db1", NAMES, NOW, &server, NULL) ||
           x509_make_lone("garbd", NOW, &lone, NULL);
}

static int forget_all(void)
{
    struct text *all[] = {&ca, &key, &other_ca, &other_key, &server, &lone};

    for (unsigned i = 0; i < sizeof all / sizeof all[0]; i++)
        x509_forget(all[i]);
    return 0;
}

static bool refused(enum error_code code, const char *words)
{
    if (code == ERR_REFUSED && strstr(err.text, words))
        return true;
    fprintf(stderr, "\nexpected \"%s\", got %d: %s\n", words, code, code ? err.text : "");
    return false;
}

static enum error_code check_at(const char *names, time_t now)
{
    return x509_check(server.data, ca.data, names, true, now, &err);
}

static void test_names(void)
{
    struct x509_facts facts;

    CU_ASSERT_EQUAL(check_at(NAMES, NOW), ERR_OK);
    CU_ASSERT_EQUAL(check_at("2001:DB8:0::10\nDB1\nshop.example.com\n", NOW), ERR_OK);
    CU_ASSERT(refused(check_at("192.0.2.1\ndb1\ndb2\n", NOW), "lacks IP:192.0.2.1, DNS:db2"));
    CU_ASSERT(x509_describe(server.data, 0, &facts));
    CU_ASSERT_STRING_EQUAL(facts.names, "192.0.2.11 2001:db8::10 db1 *.example.com");
    CU_ASSERT(!x509_describe(server.data, 1, &facts));
}

static void test_dates(void)
{
    struct x509_facts facts, issuer;
    struct text late = {0};

    CU_ASSERT_EQUAL(check_at("", NOW - 29 * X509_DAY_S), ERR_OK);
    CU_ASSERT(refused(check_at("", NOW - 31 * X509_DAY_S), "not valid before 2026-12-16T08:00:00Z"));
    CU_ASSERT_EQUAL(check_at("", NOW + X509_SERVER_S - 1), ERR_OK);
    CU_ASSERT(refused(check_at("", NOW + X509_SERVER_S + 1), "/CN=db1 expired at 2037-"));

    /* From a host whose clock is far ahead, or shortly before the CA ends. */
    CU_ASSERT_EQUAL(
        x509_issue(&x509_for_hosts, ca.data, key.data, "db2", "db2\n", NOW + X509_CA_S - 1, &late, &err),
        ERR_OK);
    CU_ASSERT_EQUAL(x509_check(late.data, ca.data, "db2\n", true, NOW, &err), ERR_OK);
    CU_ASSERT(x509_describe(late.data, 0, &facts) && x509_describe(ca.data, 0, &issuer) &&
              strcmp(facts.until, issuer.until) == 0);
    x509_forget(&late);
}

static void test_only_the_ca_makes_servers(void)
{
    struct text forged = {0}, second = {0};

    CU_ASSERT(
        refused(x509_check(server.data, other_ca.data, "", false, NOW, &err), "not among the cluster's CAs"));
    CU_ASSERT(refused(x509_check(lone.data, ca.data, "", false, NOW, &err), "/CN=garbd, which is not among"));
    CU_ASSERT(
        refused(x509_issue(&x509_for_hosts, ca.data, other_key.data, "db2", "db2\n", NOW, &forged, &err),
                "not the key"));
    /* Neither a server's key nor garbd's, which Galera trusts, can issue. */
    CU_ASSERT_EQUAL(x509_issue(&x509_for_hosts, server.data, server.data, "db2", "db2\n", NOW, &forged, &err),
                    ERR_OK);
    CU_ASSERT_EQUAL(x509_check(forged.data, ca.data, "", false, NOW, &err), ERR_REFUSED);
    CU_ASSERT_EQUAL(x509_issue(&x509_for_hosts, lone.data, lone.data, "db2", "db2\n", NOW, &second, &err),
                    ERR_OK);
    CU_ASSERT_EQUAL(x509_check(second.data, lone.data, "", false, NOW, &err), ERR_REFUSED);
    x509_forget(&forged);
    x509_forget(&second);
}

static void test_two_cas(void)
{
    struct text both = {0}, keys = {0}, next = {0}, needed = {0};

    text_add(&both, "%s%s", other_ca.data, ca.data);
    text_add(&keys, "%s%s", key.data, other_key.data);
    CU_ASSERT_EQUAL(x509_add_certificates(ca.data, X509_ALL, &both, &err), ERR_OK);
    CU_ASSERT_EQUAL(both.size, ca.size + other_ca.size);
    CU_ASSERT_EQUAL(x509_issue(&x509_for_hosts, both.data, keys.data, "db1", NAMES, NOW, &next, &err),
                    ERR_OK);
    CU_ASSERT(x509_is_signed_by(next.data, other_key.data) && !x509_is_signed_by(next.data, key.data));
    CU_ASSERT_EQUAL(x509_add_issuers(server.data, both.data, NOW, &needed, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(needed.data, ca.data);
    text_free(&both);
    text_free(&needed);
    x509_forget(&keys);
    x509_forget(&next);
}

static X509 *read_certificate(const char *pem)
{
    BIO *in = BIO_new_mem_buf(pem, -1);
    X509 *certificate = PEM_read_bio_X509(in, NULL, NULL, NULL);

    BIO_free(in);
    return certificate;
}

static EVP_PKEY *read_key(const char *pem)
{
    BIO *in = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *found = PEM_read_bio_PrivateKey(in, NULL, NULL, NULL);

    BIO_free(in);
    return found;
}

/* The server's certificate, signed again with another usage or digest. */
static enum error_code check_variant(const char *usage, const EVP_MD *digest, bool also_client)
{
    X509 *certificate = read_certificate(server.data);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, NID_ext_key_usage, usage);
    EVP_PKEY *signer = read_key(key.data);
    BIO *out = BIO_new(BIO_s_mem());
    enum error_code code;
    char *pem;

    X509_EXTENSION_free(
        X509_delete_ext(certificate, X509_get_ext_by_NID(certificate, NID_ext_key_usage, -1)));
    CU_ASSERT(X509_add_ext(certificate, extension, -1) && X509_sign(certificate, signer, digest) &&
              PEM_write_bio_X509(out, certificate) && BIO_write(out, "", 1));
    BIO_get_mem_data(out, &pem);
    code = x509_check(pem, ca.data, "", also_client, NOW, &err);
    BIO_free(out);
    EVP_PKEY_free(signer);
    X509_EXTENSION_free(extension);
    X509_free(certificate);
    return code;
}

static void test_usage_and_strength(void)
{
    CU_ASSERT_EQUAL(check_variant("serverAuth", EVP_sha256(), false), ERR_OK);
    CU_ASSERT(refused(check_variant("serverAuth", EVP_sha256(), true), "clientAuth, which Galera needs"));
    CU_ASSERT(refused(check_variant("clientAuth", EVP_sha256(), false), "does not include serverAuth"));
    CU_ASSERT(refused(check_variant("serverAuth", EVP_sha1(), false), "too weak"));
}

static void test_files_as_people_save_them(void)
{
    struct text saved = {0}, out = {0};
    EVP_PKEY *own = read_key(server.data);
    BIO *locked = BIO_new(BIO_s_mem());
    char *pem;

    text_add(&saved, "\xef\xbb\xbf%sBag Attributes\n", server.data);
    text_replace(&saved, "\n", " \r\n");
    CU_ASSERT_EQUAL(x509_add_certificates(saved.data, X509_ALL, &out, &err), ERR_OK);
    CU_ASSERT_EQUAL(x509_add_keys(saved.data, saved.data, 1, &out, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(out.data, server.data);

    saved.data[200] = '\0';
    CU_ASSERT(refused(x509_add_certificates(saved.data, X509_ALL, &out, &err), "damaged or cut off"));
    CU_ASSERT(refused(x509_add_certificates("\x30\x82\x03", X509_ALL, &out, &err), "no certificate in PEM"));
    CU_ASSERT(refused(x509_add_keys(ca.data, server.data, 1, &out, &err), "no private key"));
    CU_ASSERT(refused(x509_add_keys(key.data, server.data, 1, &out, &err), "does not belong"));
    CU_ASSERT(PEM_write_bio_PrivateKey(locked, own, EVP_aes_128_cbc(), NULL, 0, NULL, (char *)"secret") &&
              BIO_write(locked, "", 1));
    BIO_get_mem_data(locked, &pem);
    CU_ASSERT(refused(x509_add_keys(pem, server.data, 1, &out, &err), "passphrase"));
    BIO_free(locked);
    EVP_PKEY_free(own);
    x509_forget(&saved);
    x509_forget(&out);
}

static void test_galeras_file_has_no_key_of_the_ca(void)
{
    char first[GALERA_CERTIFICATE_BYTES], second[GALERA_CERTIFICATE_BYTES];

    CU_ASSERT_EQUAL(tls_bundle_galera(lone.data, SPRINTF("%s%s", ca.data, key.data), first, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(first, SPRINTF("%s%s", lone.data, ca.data));
    CU_ASSERT_EQUAL(tls_bundle_galera(first, other_ca.data, second, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(second, SPRINTF("%s%s", lone.data, other_ca.data));
}

static void test_a_host_is_named_as_it_is_dialled(void)
{
    static struct setup_spec spec = {.node = "db2",
                                     .node_count = 2,
                                     .nodes = {{"db1", "192.0.2.11:7420"}, {"db2", "db2.lan:7420"}},
                                     .vip_count = 2,
                                     .vips = {{"192.0.2.10"}, {"2001:db8::20", .reader = true}}};
    const struct setup_host host = {.address = "192.0.2.12", .server = &db_mysql};
    struct tls_options options = {.names = {.count = 2, .values = {"shop.example.com", "[2001:DB8:0::20]"}}};
    struct text own_ca = {0}, own_key = {0};
    struct x509_facts facts;

    CU_ASSERT_EQUAL(tls_load_names(&options, &spec.tls, &err), ERR_OK);
    CU_ASSERT_FATAL(x509_make_ca(&x509_for_hosts, "shop", time(NULL), &own_ca, &own_key, &err) == ERR_OK);
    strcpy(spec.tls.ca, own_ca.data);
    CU_ASSERT(refused(tls_issue(&spec, &host, &err), "must name 192.0.2.12 db2.lan 192.0.2.10 2001:db8::20"));
    strcpy(spec.tls.ca_key, own_key.data);
    CU_ASSERT_EQUAL(tls_issue(&spec, &host, &err), ERR_OK);
    CU_ASSERT(x509_describe(spec.tls.server, 0, &facts));
    CU_ASSERT_STRING_EQUAL(facts.names, "192.0.2.12 db2.lan 192.0.2.10 2001:db8::20 shop.example.com db2");
    CU_ASSERT(x509_holds_all(spec.tls.server, own_ca.data));
    options.names.values[1] = "a,IP:192.0.2.11";
    CU_ASSERT_EQUAL(tls_load_names(&options, &spec.tls, &err), ERR_INVALID);
    text_free(&own_ca);
    x509_forget(&own_key);
}

static void test_a_newer_cas_key_is_noticed(void)
{
    struct text both = {0}, keys = {0};

    text_add(&both, "%s%s", other_ca.data, ca.data);
    text_add(&keys, "%s%s", other_key.data, key.data);
    CU_ASSERT(x509_has_newer_key(both.data, keys.data, ca.data));
    CU_ASSERT(x509_has_newer_key(both.data, other_key.data, ca.data)); /* the one in use is the operator's */
    CU_ASSERT(!x509_has_newer_key(both.data, key.data, ca.data));
    CU_ASSERT(!x509_has_newer_key(both.data, "", ca.data));
    CU_ASSERT(!x509_has_newer_key(both.data, keys.data, other_ca.data));
    CU_ASSERT(!x509_has_newer_key(both.data, key.data, other_ca.data));
    text_free(&both);
    x509_forget(&keys);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("setup_x509", make_all, forget_all);
    CU_ADD_TEST(suite, test_names);
    CU_ADD_TEST(suite, test_dates);
    CU_ADD_TEST(suite, test_only_the_ca_makes_servers);
    CU_ADD_TEST(suite, test_two_cas);
    CU_ADD_TEST(suite, test_a_newer_cas_key_is_noticed);
    CU_ADD_TEST(suite, test_usage_and_strength);
    CU_ADD_TEST(suite, test_files_as_people_save_them);
    CU_ADD_TEST(suite, test_galeras_file_has_no_key_of_the_ca);
    CU_ADD_TEST(suite, test_a_host_is_named_as_it_is_dialled);
    CU_basic_run_tests();
    failures = CU_get_number_of_failure_records();
    CU_cleanup_registry();
    return failures != 0;
}
