/* The operator's certificates over the years, the user's Secret, and the stages of TLS. */
#include <openssl/pem.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "common/net/x509.h"
#include "kube/operator/certificates.h"
#include "kube/operator/encryption.h"
#include "kube/pod/certificate.h"
#include "kube/pod/output.h"
#include "kube/pod/tls_options.h"
#include "kube_fixture.h"
#include "mounts.h"
#include "pod_pretend.h"

#define START 1800000000
#define YEAR_S (365 * X509_DAY_S)
#define MEMBERS "*.shop-members.db.svc\n"

static json_t *authority, *served, *given;
static json_t *copies[3]; /* what each pod has loaded */
static time_t now;
static bool publishes; /* the operator gets as far as the ConfigMap */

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

    if (object_at(served, "hold") && !kube_tls_is_urgent(object_text(copies[pod], "server"), now))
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
    if (publishes)
        store("ConfigMap", "shop-ca",
              json_pack("{s:{s:O*}}", "data", "ca.crt", object_at(cluster.memory, "tls.published")));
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
    publishes = true;
    renew();
    CU_ASSERT(!object_at(served, "hold"));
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

/* An application that takes the ConfigMap's CAs half a year late never fails, and the operator may go at any time. */
static void test_forty_years(void)
{
    json_auto_t *published = json_array();
    json_auto_t *authorities = json_object(), *certificates = json_object();

    begin_with_tls();
    for (size_t half = 0; half < 80; half++, now += 183 * X509_DAY_S) {
        struct x509_facts facts;

        settle(true);
        json_array_append(published, object_at(cluster.memory, "tls.published"));
        CU_ASSERT(verifies(served, json_string_value(json_array_get(published, half ? half - 1 : 0)),
                           "shop-primary.db.svc.corp.example\nshop-replicas\n"));
        CU_ASSERT(x509_describe(object_text(served, "server"), 0, &facts) &&
                  facts.until_s > now + 8 * YEAR_S);
        CU_ASSERT(count_trusted() <= 2 && !object_at(cluster.memory, "tls.trouble"));
        json_object_set_new(authorities, facts.issuer, json_true());
        json_object_set_new(certificates, facts.fingerprint, json_true());
    }
    CU_ASSERT(json_object_size(certificates) == 40);
    CU_ASSERT(json_object_size(authorities) == 3 && !strstr(object_text(served, "trusted"), "KEY"));
}

static void test_the_operator_was_down_for_years(void)
{
    begin_with_tls();
    now += 31 * YEAR_S;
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

static void change_to_ed25519(struct text *ca, struct text *key)
{
    BIO *in = BIO_new_mem_buf(ca->data, -1), *out = BIO_new(BIO_s_mem());
    X509 *certificate = PEM_read_bio_X509(in, NULL, NULL, NULL);
    EVP_PKEY *own = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    char *both;

    CU_ASSERT_FATAL(X509_set_pubkey(certificate, own) && X509_sign(certificate, own, NULL) &&
                    PEM_write_bio_X509(out, certificate) &&
                    PEM_write_bio_PrivateKey(out, own, NULL, NULL, 0, NULL, NULL) && BIO_write(out, "", 1));
    BIO_get_mem_data(out, &both);
    text_clear(ca), text_clear(key);
    x509_add_certificates(both, 1, ca, NULL);
    x509_add_keys(both, both, 1, key, NULL);
    BIO_free(in), BIO_free(out), X509_free(certificate), EVP_PKEY_free(own);
}

static void give_signed(const char *names_in_it, long long life_s, bool ed25519)
{
    const struct x509_terms terms = {1000 * X509_DAY_S, life_s, true};
    struct text ca = {0}, key = {0}, pem = {0}, certificate = {0};

    x509_make_ca(&terms, "theirs", now, &ca, &key, NULL);
    if (ed25519)
        change_to_ed25519(&ca, &key);
    x509_issue(&terms, ca.data, key.data, "db", names_in_it, now, &pem, NULL);
    x509_add_certificates(pem.data, 1, &certificate, NULL);
    json_decref(given);
    given = json_pack("{s:s s:s s:s}", "tls.crt", certificate.data, "tls.key",
                      strstr(pem.data, "-----BEGIN PRIVATE"), "ca.crt", ca.data);
    text_free(&ca), text_free(&key), text_free(&pem), text_free(&certificate);
}

static void give(const char *names_in_it, long long life_s)
{
    give_signed(names_in_it, life_s, false);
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
    now += 84 * X509_DAY_S;
    CU_ASSERT(is_refused("expires at") &&
              object_is(cluster.memory, "tls.trouble.reason", "CertificateExpires"));

    json_object_del(object_at(cluster.resource, "spec.tls"), "secretName");
    settle(true);
    CU_ASSERT(verifies(served, object_text(authority, "certificate"), "shop-primary\n"));
}

static void begin_with_theirs(void)
{
    begin_with_tls();
    set(cluster.resource, "spec.tls.secretName", "'theirs'");
    give(MEMBERS, 90 * X509_DAY_S);
}

static void test_postgresql_needs_a_digest(void)
{
    begin_with_theirs();
    set(cluster.resource, "spec.engine", "'postgresql'");
    settle(true);
    CU_ASSERT(!object_at(cluster.memory, "tls.trouble"));
    give_signed(MEMBERS, 90 * X509_DAY_S, true);
    CU_ASSERT(is_refused("signed with Ed25519"));
    set(cluster.resource, "spec.engine", "'mariadb'");
    settle(true);
    CU_ASSERT(!object_at(cluster.memory, "tls.trouble"));
}

static bool serves_theirs(void)
{
    return text_after(object_text(served, "server"), json_string_value(json_object_get(given, "tls.crt"))) !=
           NULL;
}

static void sync_pods(int count)
{
    for (int round = 0; round < 4; round++) {
        renew();
        for (int pod = 0; pod < count; pod++)
            sync_pod(pod);
    }
}

static void test_a_pod_that_cannot_start_holds_up_nobody(void)
{
    begin_with_theirs();
    set(stored("Pod", names[2]), "status.containerStatuses",
        "[{'name': 'database', 'state': {'waiting': {'reason': 'ImagePullBackOff'}}}]");
    json_object_del(reports, names[2]);
    sync_pods(2);
    CU_ASSERT(serves_theirs() && !object_at(served, "hold") && count_trusted() == 1);
}

static void test_a_silent_pod_is_waited_for_until_it_is_urgent(void)
{
    begin_with_theirs();
    settle(true);
    now += 90 * X509_DAY_S - KUBE_TLS_URGENT_S;
    give(MEMBERS, 90 * X509_DAY_S);
    sync_pods(2);
    CU_ASSERT(!serves_theirs());
    now++;
    sync_pods(2);
    CU_ASSERT(serves_theirs() && !object_at(served, "hold") && json_equal(copies[0], served));
}

/* Without its Secret, the operator cannot know when the pods' certificate ends. */
static void test_a_hold_ends_with_the_certificate(void)
{
    begin_with_theirs();
    settle(true);
    json_object_clear(served);
    give(MEMBERS, 200 * X509_DAY_S);
    sync_pods(2);
    CU_ASSERT(object_at(served, "hold") && !object_is(copies[0], "server", object_text(served, "server")));
    now += 90 * X509_DAY_S - 60;
    sync_pods(2);
    CU_ASSERT(object_is(copies[0], "server", object_text(served, "server")));
}

static void test_applications_get_a_new_ca_first(void)
{
    begin_with_theirs();
    publishes = false;
    sync_pods(3);
    CU_ASSERT(!serves_theirs());
    publishes = true;
    sync_pods(3);
    CU_ASSERT(serves_theirs());
}

static void test_a_recovering_server_has_not_failed(void)
{
    json_auto_t *spec = parse("{'engine': 'postgresql'}");
    struct output output = {0};

    output_note_line(&output,
                     "psql: error: connection to server on socket \"/run/.s.PGSQL.5432\" failed: FATAL:  the "
                     "database system is not yet accepting connections",
                     1);
    output_note_line(&output, "DETAIL:  Consistent recovery state has not been yet reached.", 2);
    CU_ASSERT(tls_options_is_unready(spec, output_cause(&output, 3)));
    CU_ASSERT(tls_options_is_unready(spec, "FATAL:  the database system is starting up"));
    CU_ASSERT(!tls_options_is_unready(spec, "FATAL:  role \"postgres\" does not exist"));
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

/* Of a minute's turns. */
static unsigned count_warnings(void)
{
    unsigned count = 0;

    renew();
    for (int second = 0; second < 60; second++) {
        json_auto_t *before = json_deep_copy(cluster.resource), *events = NULL;
        struct cluster former;

        turn();
        former = cluster;
        former.resource = before;
        cluster_read(&former);
        events = conditions_events(&former, object_at(cluster.resource, "status"));
        cluster_free(&former);
        count += object_is(object_find(events, "reason", "CertificateExpires"), "type", "Warning");
    }
    return count;
}

static void test_an_early_warning_stalls_nothing(void)
{
    begin_with_theirs();
    for (int pod = 0; pod < 3; pod++)
        start_pod(pod);
    renew();
    follow_operator();
    settle(true);
    CU_ASSERT(count_warnings() == 0 && holds("UpToDate"));
    now += 70 * X509_DAY_S;
    CU_ASSERT(count_warnings() == 1 && says("UpToDate", "UpToDate", "expires at") && !holds("Stalled"));
    set(cluster.resource, "spec.image", "'other'");
    CU_ASSERT(count_warnings() == 0 && says("UpToDate", "Updating", "expires at"));
    follow_operator();
    now += 14 * X509_DAY_S;
    CU_ASSERT(count_warnings() == 1 && says("Stalled", "CertificateExpires", "expires at") &&
              holds("Stalled"));

    give(MEMBERS, 90 * X509_DAY_S);
    publishes = false;
    sync_pods(3);
    turn();
    CU_ASSERT(says("UpToDate", "RenewingCertificate", "the ConfigMap shop-ca"));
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

/* `mha4rdb-kube certificate`, with /mnt as its root. */
static pid_t follow_certificates(void)
{
    pid_t child = fork();

    if (child != 0)
        return child;
    pod_pretend("shop-0");
    setenv("MHA4RDB_CLUSTER", "shop", 1);
    setenv("MHA4RDB_POD_UID", "1", 1);
    setenv("MHA4RDB_POD_IP", "192.0.2.1", 1);
    setenv("MHA4RDB_NODE", "n1", 1);
    alarm(60);
    _exit(chroot("/mnt") == 0 ? certificate_main() : 1);
}

static bool pod_comes_to_report(const char *field)
{
    for (int i = 0; i < 1000; i++, usleep(20000)) {
        json_t *tls = json_load_file("/mnt" KUBE_TLS_REPORT_FILE, 0, NULL);

        object_put(object_at(reports, names[0]), "tls", tls);
        if (object_at(tls, field))
            return true;
    }
    return false;
}

static void test_a_pod_cannot_store_its_certificate(void)
{
    static const char *const folders[] = {KUBE_INPUT, KUBE_TLS_INPUT, "/run", KUBE_RUN, "/etc"};
    pid_t child;

    if (!mounts_make_private() || !mount_empty("/mnt")) {
        printf("skipped, as nothing can be mounted here ");
        return;
    }
    begin_with_tls();
    for (int pod = 0; pod < 3; pod++)
        start_pod(pod);
    renew();
    follow_operator();
    CU_ASSERT(holds("UpToDate"));
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
        mkdir(SPRINTF("/mnt%s", folders[i]), 0700);
    write_file("/mnt" KUBE_SPEC_FILE, "{\"engine\": \"mariadb\"}");
    write_file("/mnt" KUBE_PLAN_FILE, "{}");
    write_file("/mnt" KUBE_TLS_INPUT "/server", object_text(served, "server"));
    write_file("/mnt" KUBE_TLS_INPUT "/trusted", object_text(served, "trusted"));
    CU_ASSERT_FATAL((child = follow_certificates()) > 0);

    CU_ASSERT(pod_comes_to_report("failure"));
    turn();
    CU_ASSERT(says("UpToDate", "CertificateNotLoaded",
                   "shop-0 has not loaded the new certificate: cannot write " KUBE_ETC));
    mkdir("/mnt" KUBE_ETC, 0700);
    CU_ASSERT(pod_comes_to_report("certificate"));
    turn();
    CU_ASSERT(holds("UpToDate"));
    kill(child, SIGKILL);
    waitpid(child, NULL, 0);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("kube: TLS", NULL, NULL, NULL, end_with_tls);
    CU_ADD_TEST(suite, test_forty_years);
    CU_ADD_TEST(suite, test_the_operator_was_down_for_years);
    CU_ADD_TEST(suite, test_lost_secrets);
    CU_ADD_TEST(suite, test_the_users_secret);
    CU_ADD_TEST(suite, test_postgresql_needs_a_digest);
    CU_ADD_TEST(suite, test_a_pod_that_cannot_start_holds_up_nobody);
    CU_ADD_TEST(suite, test_a_silent_pod_is_waited_for_until_it_is_urgent);
    CU_ADD_TEST(suite, test_a_hold_ends_with_the_certificate);
    CU_ADD_TEST(suite, test_applications_get_a_new_ca_first);
    CU_ADD_TEST(suite, test_a_recovering_server_has_not_failed);
    CU_ADD_TEST(suite, test_an_early_warning_stalls_nothing);
    CU_ADD_TEST(suite, test_stages_are_never_skipped);
    CU_ADD_TEST(suite, test_galera_keeps_tls);
    CU_ADD_TEST(suite, test_the_default);
    CU_ADD_TEST(suite, test_the_setting_waits_for_the_replicas);
    CU_ADD_TEST(suite, test_what_follows_the_plan);
    CU_ADD_TEST(suite, test_a_pod_cannot_store_its_certificate);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
