/* Which servers need a certificate, the certificate itself, and what setup announces. */
#include <CUnit/Basic.h>
#include <openssl/ssl.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/encryption.h"
#include "client/setup/host/certificate.h"
#include "client/setup/notice.h"

#define NONE "ssl-cert   (No default value)\nssl-key   (No default value)\n"
#define OWN "ssl-cert   /etc/own.pem\n"
#define ON "ssl   TRUE\n"
#define OFF "ssl   FALSE\n"

static void test_states(void)
{
    static const struct {
        const struct db_profile *server;
        const char *version, *help, *variables; /* no variables: it is stopped */
        enum encryption_state state;
    } cases[] = {
        {&db_mariadb, "10.11.6", OFF NONE, NULL, ENCRYPTION_NO_CERTIFICATE},
        {&db_mariadb, "10.11.6", OFF NONE, "have_ssl\tDISABLED\n", ENCRYPTION_NO_CERTIFICATE},
        {&db_mariadb, "11.2.1", ON NONE, "have_ssl\tYES\nssl_cert\t\n", ENCRYPTION_NO_CERTIFICATE},
        {&db_mariadb, "10.11.6", ON OWN, NULL, ENCRYPTION_OFFERED},
        {&db_mariadb, "10.11.6", OFF NONE, "have_ssl\tYES\nssl_cert\t/from/unit\n", ENCRYPTION_OFFERED},
        {&db_mariadb, "10.11.6", ON OWN, "have_ssl\tDISABLED\n", ENCRYPTION_AFTER_RESTART},
        {&db_mariadb, "10.11.6", OFF OWN, NULL, ENCRYPTION_TURNED_OFF},
        {&db_mariadb, "10.6.1", ON OWN, "have_ssl\tDISABLED\nssl_cert\t/bad\n", ENCRYPTION_TURNED_OFF},
        {&db_mariadb, "11.4.2", ON NONE, "have_ssl\tYES\nssl_cert\t\n", ENCRYPTION_OFFERED},
        {&db_mariadb, "12.0.1", ON NONE, NULL, ENCRYPTION_OFFERED},
        {&db_mariadb, "11.8.1", OFF NONE, NULL, ENCRYPTION_TURNED_OFF},
        {&db_mysql, "8.0.36", ON NONE, NULL, ENCRYPTION_OFFERED},
        {&db_mysql, "8.0.36", ON NONE, "have_ssl\tDISABLED\n", ENCRYPTION_TURNED_OFF},
        {&db_mysql, "8.4.0", NONE, "ssl_cert\ta.pem\ntls_version\tTLSv1.3\n", ENCRYPTION_OFFERED},
        {&db_mysql, "8.4.0", NONE, "ssl_cert\ta.pem\ntls_version\t\n", ENCRYPTION_TURNED_OFF},
        {&db_mysql, "8.4.0", "tls-version   \n" NONE, NULL, ENCRYPTION_TURNED_OFF},
    };
    const struct setup_spec joining = {
        .role = SETUP_DATABASE, .setting_count = 1, .settings = {{"database.replication_tls", "true"}}};

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct setup_host host = {.server = cases[i].server};
        const struct server_facts facts = {.asked = cases[i].variables != NULL,
                                           .variables.data = (char *)cases[i].variables};
        const struct rendering rendering = {&joining, &host, &facts};
        struct setup_plan *plan = calloc(1, sizeof *plan);
        struct text options = {0};

        snprintf(host.version, sizeof host.version, "%s", cases[i].version);
        encryption_read_options(cases[i].help, &host);
        snprintf(host.tls.user, sizeof host.tls.user, "root");
        if (encryption_state(&host, &facts) != cases[i].state)
            fprintf(stderr, "\ncase %u\n", i);
        CU_ASSERT_EQUAL(encryption_state(&host, &facts), cases[i].state);
        CU_ASSERT_EQUAL(encryption_plan(plan, &rendering, NULL),
                        cases[i].state == ENCRYPTION_TURNED_OFF ? ERR_REFUSED : ERR_OK);
        text_add(&options, "[mariadb]\nread_only = 1");
        encryption_render(&rendering, &options);
        CU_ASSERT_EQUAL(strstr(options.data, "\nssl_key = ") != NULL,
                        cases[i].state == ENCRYPTION_NO_CERTIFICATE);
        text_free(&options);
        setup_plan_free(plan);
    }
}

static void test_certificate(void)
{
    char folder[] = "/tmp/mha-certificate-XXXXXX", path[64], user[64];
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    struct setup_plan *plan = calloc(1, sizeof *plan);
    struct stat facts;

    CU_ASSERT_FATAL(plan && mkdtemp(folder));
    snprintf(path, sizeof path, "%s/server.pem", folder);
    snprintf(user, sizeof user, "%s", getpwuid(getuid())->pw_name);
    CU_ASSERT_EQUAL(plan_certificate(plan, path, "no such user", NULL), ERR_REFUSED);
    CU_ASSERT_EQUAL(certificate_create(path, user, "db1", NULL), ERR_OK);
    CU_ASSERT(stat(path, &facts) == 0 && (facts.st_mode & 07777) == 0600);
    SSL_CTX_set_security_level(context, 2);
    CU_ASSERT_EQUAL(SSL_CTX_use_certificate_chain_file(context, path), 1);
    CU_ASSERT_EQUAL(SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM), 1);
    CU_ASSERT_EQUAL(SSL_CTX_check_private_key(context), 1);
    CU_ASSERT(plan_certificate(plan, path, user, NULL) == ERR_OK && plan->count == 0);
    CU_ASSERT(unlink(path) == 0 && rmdir(folder) == 0);
    CU_ASSERT_EQUAL(certificate_create(path, user, "db1", NULL), ERR_IO);
    SSL_CTX_free(context);
    setup_plan_free(plan);
}

static bool announces(const char *variables, const char *words)
{
    const struct server_facts facts = {
        .asked = true, .listens_everywhere = true, .variables.data = (char *)variables};
    struct setup_plan *plan = calloc(1, sizeof *plan);
    struct text options = {0};
    bool found;

    CU_ASSERT_FATAL(plan && file_read("packaging/samples/mysql.cnf", &options, NULL) == ERR_OK);
    notice_options(plan, options.data, &facts);
    found = plan->notices.size && strstr(plan->notices.data, words);
    text_free(&options);
    setup_plan_free(plan);
    return found;
}

static void test_only_changes_are_announced(void)
{
    CU_ASSERT(announces("log_bin\tOFF\n", "1419"));
    CU_ASSERT(!announces("log_bin\tOFF\nlog_bin_trust_function_creators\tON\n", "1419"));
    CU_ASSERT(announces("log_bin\tON\nbinlog_format\tMIXED\n", "rows"));
    CU_ASSERT(announces("enforce_gtid_consistency\tWARN\n", "1785"));
    CU_ASSERT(announces("mysqlx_port\t33060\n", "X Protocol"));
    CU_ASSERT(!announces("log_bin\tON\nbinlog_format\tROW\nenforce_gtid_consistency\tON\nsync_binlog\t1\n"
                         "skip_name_resolve\tON\ninnodb_flush_log_at_trx_commit\t1\n",
                         ""));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("setup_encryption", NULL, NULL);
    CU_ADD_TEST(suite, test_states);
    CU_ADD_TEST(suite, test_certificate);
    CU_ADD_TEST(suite, test_only_changes_are_announced);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
