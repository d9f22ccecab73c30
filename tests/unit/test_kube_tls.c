/* The operator's certificates over the years, the user's Secret, and the stages of TLS. */
#include "common/net/x509.h"
#include "kube/operator/certificates.h"
#include "kube/operator/encryption.h"
#include "kube/pod/tls_options.h"
#include "kube_fixture.h"

#define START 1800000000
#define MEMBERS "*.shop-members.db.svc\n"

static json_t *authority, *served, *given;
static json_t *copies[3]; /* what each pod has loaded */
static time_t now;

static void report_copy(int pod)
{
    json_t *tls = json_object();

    object_put(tls, "certificate", kube_tls_certificate_mark(object_text(copies[pod], "server")));
    object_put(tls, "trusted", kube_tls_trust_mark(object_text(served, "trusted")));
    object_put(object_at(reports, names[pod]), "tls", tls);
}

/* As the kubelet and kube/pod/certificate.c do. */
static void sync_pod(int pod)
{
    json_t *copy = json_deep_copy(served);

    if (object_at(served, "hold"))
        object_put(copy, "server", json_incref(object_at(copies[pod], "server")));
    json_decref(copies[pod]);
    copies[pod] = copy;
    report_copy(pod);
}

static void renew(void)
{
    write_reports();
    cluster_read(&cluster);
    object_put(cluster.memory, "tls",
               certificates_renew(&cluster,
                                  &(struct certificates){authority, served, given,
                                                         object_text(cluster.memory, "tls.published"),
                                                         "corp.example"},
                                  now));
    cluster_free(&cluster);
}

static bool verifies(const json_t *server, const char *trusted, const char *name)
{
    return x509_check(object_text(server, "server"), trusted, name, true, now, NULL) == ERR_OK;
}

/* Also a pod that starts now. */
static void check_all_pairs(bool with_new_pod)
{
    const json_t *all[] = {copies[0], copies[1], copies[2], served};

    for (int i = 0; i < 3 + with_new_pod; i++)
        for (int j = 0; j < 3 + with_new_pod; j++)
            if (!json_equal(all[i], all[j]) || i + j == 0)
                CU_ASSERT(verifies(all[i], object_text(all[j], "trusted"), "shop-6.shop-members.db.svc\n"));
}

/* One pod at a time, until nothing changes. */
static void settle(bool with_new_pod)
{
    for (int pod = 0;
         renew(), !json_equal(copies[pod], served) || !json_equal(copies[(pod + 1) % 3], served) ||
                      !json_equal(copies[(pod + 2) % 3], served);
         pod = (pod + 1) % 3) {
        sync_pod(pod);
        check_all_pairs(with_new_pod);
    }
}

static void begin_with_tls(void)
{
    begin(3);
    json_object_del(object_at(cluster.resource, "spec"), "tls");
    authority = json_object();
    served = json_object();
    now = START;
    renew();
    for (int pod = 0; pod < 3; pod++) {
        json_object_set_new(object_at(stored("Pod", names[pod]), "metadata.annotations"), KUBE_TLS_ANNOTATION,
                            json_string("verified"));
        sync_pod(pod);
    }
}

static void end_with_tls(void)
{
    json_t **all[] = {&authority, &served, &given, &copies[0], &copies[1], &copies[2]};

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        json_decrefp(all[i]);
    end();
}

static unsigned count_trusted(void)
{
    unsigned count = 0;

    while (x509_describe(object_text(served, "trusted"), count, &(struct x509_facts){0}))
        count++;
    return count;
}

/* An application that takes the ConfigMap's CAs half a year late never fails. */
static void test_twenty_years(void)
{
    json_auto_t *published = json_array();
    json_auto_t *authorities = json_object();

    begin_with_tls();
    for (size_t quarter = 0; quarter < 80; quarter++, now += 91 * X509_DAY_S) {
        struct x509_facts facts;

        settle(true);
        json_array_append(published, object_at(cluster.memory, "tls.published"));
        CU_ASSERT(verifies(served,
                           json_string_value(json_array_get(published, quarter < 2 ? 0 : quarter - 2)),
                           "shop-primary.db.svc.corp.example\nshop-replicas\n"));
        CU_ASSERT(x509_describe(object_text(served, "server"), 0, &facts) &&
                  facts.until_s > now + 100 * X509_DAY_S);
        CU_ASSERT(count_trusted() <= 2 && !object_at(cluster.memory, "tls.trouble"));
        json_object_set_new(authorities, facts.issuer, json_true());
    }
    CU_ASSERT(json_object_size(authorities) == 3 && !strstr(object_text(served, "trusted"), "KEY"));
}

static void test_the_operator_was_down_for_years(void)
{
    begin_with_tls();
    now += 11 * 365 * X509_DAY_S;
    for (int round = 0; round < 3; round++) {
        renew();
        for (int pod = 0; pod < 3; pod++)
            sync_pod(pod);
    }
    check_all_pairs(true);
    CU_ASSERT(count_trusted() == 1);
}

static void test_lost_secrets(void)
{
    json_auto_t *before = NULL;

    begin_with_tls();
    before = json_deep_copy(served);
    json_object_clear(served);
    settle(true);
    CU_ASSERT(object_is(served, "trusted", object_text(before, "trusted")));

    json_object_update(before, served);
    json_object_clear(authority);
    settle(true);
    CU_ASSERT(object_is(served, "server", object_text(before, "server")) && count_trusted() == 2);

    json_object_clear(authority);
    json_object_clear(served);
    settle(false);
    CU_ASSERT(count_trusted() == 1 && !object_at(served, "hold") &&
              !verifies(served, object_text(before, "trusted"), ""));
}

static void give(const char *names_in_it, long long life_s)
{
    const struct x509_terms terms = {1000 * X509_DAY_S, life_s, true};
    struct text ca = {0}, key = {0}, pem = {0}, certificate = {0};

    x509_make_ca(&terms, "theirs", now, &ca, &key, NULL);
    x509_issue(&terms, ca.data, key.data, "db", names_in_it, now, &pem, NULL);
    x509_add_certificates(pem.data, 1, &certificate, NULL);
    json_decref(given);
    given = json_pack("{s:s s:s s:s}", "tls.crt", certificate.data, "tls.key",
                      strstr(pem.data, "-----BEGIN PRIVATE"), "ca.crt", ca.data);
    text_free(&ca), text_free(&key), text_free(&pem), text_free(&certificate);
}

static bool is_refused(const char *words)
{
    json_auto_t *before = json_deep_copy(served);

    renew();
    return object_is(served, "server", object_text(before, "server")) &&
           strstr(object_text(cluster.memory, "tls.trouble.message"), words);
}

static void test_the_users_secret(void)
{
    json_auto_t *root = NULL;

    begin_with_tls();
    set(cluster.resource, "spec.tls.secretName", "'theirs'");
    CU_ASSERT(is_refused("the Secret theirs: it does not exist; the pods keep their certificate"));
    give("shop-primary\n", 90 * X509_DAY_S);
    CU_ASSERT(is_refused("add *.shop-members.db.svc to"));
    give(MEMBERS, -1);
    CU_ASSERT(is_refused("expired at"));
    give(MEMBERS, 90 * X509_DAY_S);
    root = json_incref(json_object_get(given, "ca.crt"));
    json_object_del(given, "ca.crt");
    CU_ASSERT(is_refused("put the root CA into ca.crt"));
    json_object_set_new(
        given, "tls.crt",
        json_sprintf("%s%s", json_string_value(json_object_get(given, "tls.crt")), json_string_value(root)));
    settle(true);
    CU_ASSERT(!object_at(cluster.memory, "tls.trouble") &&
              object_is(served, "trusted", json_string_value(root)));

    json_object_set(given, "tls.key", object_at(authority, "key"));
    CU_ASSERT(is_refused("tls.key: the key does not belong"));
    json_object_set_new(given, "tls.crt", json_string("garbage"));
    CU_ASSERT(is_refused("tls.crt: it holds no certificate"));
    give(MEMBERS, 90 * X509_DAY_S);
    settle(true);
    now += 70 * X509_DAY_S;
    CU_ASSERT(is_refused("expires at") &&
              object_is(cluster.memory, "tls.trouble.reason", "CertificateExpires"));

    json_object_del(object_at(cluster.resource, "spec.tls"), "secretName");
    settle(true);
    CU_ASSERT(verifies(served, object_text(authority, "certificate"), "shop-primary\n"));
}

/* ---- stages ---- */

static enum tls_stage stage_of(int pod)
{
    return kube_tls_stage(object_annotation(stored("Pod", names[pod]), KUBE_TLS_ANNOTATION));
}

/* Plays Kubernetes and the agents for five minutes. Returns the number of restarts. */
static unsigned follow_operator(void)
{
    unsigned restarts = 0;

    for (int second = 0; second < 300; second++) {
        turn();
        if (object_is(plan, "order.verb", "switchover"))
            primary = (primary + 1) % 3;
        for (int pod = 0; pod < 3; pod++) {
            if (object_find(changes, "name", SPRINTF("%s/eviction", names[pod]))) {
                CU_ASSERT(pod != primary);
                start_pod(pod);
                restarts++;
            }
            CU_ASSERT(abs((int)stage_of(pod) - (int)stage_of((pod + 1) % 3)) <= 1);
        }
    }
    return restarts;
}

static void test_stages_are_never_skipped(void)
{
    begin(3);
    set(cluster.resource, "spec.tls", "{'required': true}");
    CU_ASSERT(follow_operator() == 0 &&
              says("UpToDate", "ProgramsTooOld", "set spec.programsImage to mha4rdb:1"));
    for (int pod = 0; pod < 3; pod++)
        set(object_at(reports, names[pod]), "tls", "{'certificate': 'c'}");
    CU_ASSERT(follow_operator() == 0 && !says("UpToDate", "UpToDate", "")); /* there is no certificate */
    set(cluster.memory, "tls", "{'certificate': 'c'}");
    CU_ASSERT(follow_operator() == 9 && stage_of(primary) == TLS_REQUIRED &&
              says("UpToDate", "UpToDate", ""));
    set(cluster.memory, "tls", "{'certificate': 'd'}");
    CU_ASSERT(follow_operator() == 0 && says("UpToDate", "RenewingCertificate", "shop-0 to load"));
    set(cluster.resource, "spec.tls", "{'enabled': false}");
    CU_ASSERT(follow_operator() == 9 && stage_of(primary) == TLS_OFF && says("UpToDate", "UpToDate", ""));
}

static void test_galera_keeps_tls(void)
{
    begin(3);
    set(cluster.resource, "spec.engine", "'galera'");
    set(cluster.resource, "spec.tls", "{'enabled': true}");
    set(cluster.memory, "tls", "{'certificate': 'c'}");
    for (int pod = 0; pod < 3; pod++)
        set(object_at(reports, names[pod]), "tls", "{'certificate': 'c'}");
    CU_ASSERT(follow_operator() == 6);
    set(cluster.resource, "spec.tls", "{'enabled': false}");
    CU_ASSERT(follow_operator() == 0 && says("Stalled", "TlsStaysOn", "delete the resource"));
}

static void test_the_default(void)
{
    json_auto_t *old = parse("{}"), *new = parse("{'defaults': 2}");

    begin(3);
    set(cluster.resource, "spec.tls", "{'required': false}");
    CU_ASSERT(encryption_wanted(&cluster, old) == TLS_OFF &&
              encryption_wanted(&cluster, new) == TLS_VERIFIED);
    CU_ASSERT(encryption_wanted(&cluster, plan) == TLS_VERIFIED);
    set(cluster.resource, "spec.settings", "{'Require-Secure-Transport': 'on', 'loose-ssl-ca': '/x'}");
    CU_ASSERT(encryption_wanted(&cluster, old) == TLS_OFF &&
              encryption_wanted(&cluster, new) == TLS_REQUIRED);
    CU_ASSERT_STRING_EQUAL(kube_tls_clashing_setting(cluster.spec) ?: "", "loose-ssl-ca");
}

static void test_the_setting_waits_for_the_replicas(void)
{
    json_auto_t *spec =
        parse("{'engine': 'mariadb', 'tlsStage': 'verified', 'settings': {'require_secure_transport': 1}}");
    struct text text = {0};

    tls_options_for_server(spec, TLS_REQUIRED, &text);
    CU_ASSERT(strstr(text.data, "require_secure_transport = OFF") != NULL);
    text_free(&text);
}

static bool has_option(const char *engine, enum tls_stage own, enum tls_stage planned, const char *line)
{
    json_auto_t *spec = json_pack("{s:s s:s}", "engine", engine, KUBE_TLS_STAGE, kube_tls_stage_name(own));
    struct text text = {0};
    bool found;

    tls_options_for_server(spec, planned, &text);
    found = strstr(text.data, line) != NULL;
    text_free(&text);
    return found;
}

static void test_what_follows_the_plan(void)
{
    CU_ASSERT(has_option("postgresql", TLS_OFFERED, TLS_OFF, "\nssl = off\n"));
    CU_ASSERT(has_option("postgresql", TLS_OFFERED, TLS_OFFERED, "\nssl = on\n"));
    CU_ASSERT(has_option("postgresql", TLS_REQUIRED, TLS_OFF, "\nssl = on\n"));
    CU_ASSERT(has_option("galera", TLS_OFFERED, TLS_VERIFIED, "[sst]") &&
              !has_option("galera", TLS_VERIFIED, TLS_OFFERED, "[sst]"));
    CU_ASSERT(has_option("mysql", TLS_VERIFIED, TLS_VERIFIED, "ssl_ca") &&
              !has_option("mariadb", TLS_VERIFIED, TLS_VERIFIED, "ssl_ca"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("kube: TLS", NULL, NULL, NULL, end_with_tls);
    CU_ADD_TEST(suite, test_twenty_years);
    CU_ADD_TEST(suite, test_the_operator_was_down_for_years);
    CU_ADD_TEST(suite, test_lost_secrets);
    CU_ADD_TEST(suite, test_the_users_secret);
    CU_ADD_TEST(suite, test_stages_are_never_skipped);
    CU_ADD_TEST(suite, test_galera_keeps_tls);
    CU_ADD_TEST(suite, test_the_default);
    CU_ADD_TEST(suite, test_the_setting_waits_for_the_replicas);
    CU_ADD_TEST(suite, test_what_follows_the_plan);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
