/* What one host's offer of a service can put into another's files. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/services/gate.h"
#include "client/setup/services/service.h"
#include "common/base/edit.h"

#define ASSERT_HAS(text, part) CU_ASSERT_PTR_NOT_NULL(strstr((text).data ?: "", part))
#define ASSERT_LACKS(text, part) CU_ASSERT_PTR_NULL(strstr((text).data ?: "", part))

static struct text file, left_out;

static enum error_code take_offer(const char *name, const char *own, const char *offered)
{
    const struct service_move move = {&service_named(name)->keys, "10.1.0.2", "2001:db8::2", &file,
                                      &left_out};
    struct error err;

    text_free(&file);
    text_free(&left_out);
    text_add(&file, "# mine\n%s", own);
    return service_settings_take(offered, &move, &err);
}

static void test_listeners_move_to_the_takers_address(void)
{
    CU_ASSERT_EQUAL(
        take_offer("gate", "",
                   "listeners = ({listen = \"10.1.0.2:8008\"; routes = \"all\"}, {listen = \":9200\"},"
                   "{listen = \"127.0.0.1:80\"}, {listen = \"10.9.9.9:81\"}); tags = {zone = \"a\"};"),
        ERR_OK);
    ASSERT_HAS(file, "({ listen = \"[2001:db8::2]:8008\"; routes = \"all\"; }, { listen = \":9200\"; }, "
                     "{ listen = \"127.0.0.1:80\"; });");
    ASSERT_LACKS(file, "zone");
    CU_ASSERT_STRING_EQUAL(left_out.data, "some listeners");
}

static void test_a_port_does_not_come_without_its_protection(void)
{
    take_offer("jobs", "", "port = 7500; beanstalk = {allow = [\"0.0.0.0/0\"]; client_ca = \"/etc/ca\";};");
    ASSERT_HAS(file, "port = 7500;");
    ASSERT_LACKS(file, "beanstalk");
    CU_ASSERT_STRING_EQUAL(left_out.data, "beanstalk");

    take_offer("jobs", "max_jobs = 5;\nbeanstalk = { client_ca = \"/mine\"; allow = [\"10.0.0.1\"]; };\n",
               "max_jobs = 9; beanstalk = {listen = \"*:1\"; allow = [\"10.0.0.2\"];};");
    ASSERT_HAS(file, "max_jobs = 5;\nbeanstalk = { client_ca = \"/mine\"; allow = [\"10.0.0.2\"]; };");
}

static void test_nobody_is_unrevoked(void)
{
    take_offer("remote", "revoked = ( \"ann\" );\n", "revoked = (\"bob\", \"ann\");");
    ASSERT_HAS(file, "revoked = (\"bob\",  \"ann\" );");
    take_offer("remote", "revoked = ( );\n", "revoked = (\"bob\");");
    ASSERT_HAS(file, "revoked = (\"bob\" );");
    take_offer("remote", "revoked = (\n# \"bob\"\n);\n", "revoked = (\"bob\");");
    ASSERT_HAS(file, "revoked = (\"bob\"\n# \"bob\"\n);");
    take_offer("remote", "revoked = [ \"ann\" /* , \"bob\" */ ];\n", "revoked = (\"bob\");");
    ASSERT_HAS(file, "revoked = [\"bob\",  \"ann\"");
}

static void test_a_port_that_was_set_aside_lapses(void)
{
    static const char old[] = "port = 7999;\nmax_jobs = 5;\n";
    char aside[] = "/tmp/jobs-XXXXXX.off";
    int fd = mkstemps(aside, 4);
    Mha__ServiceOffer offer = MHA__SERVICE_OFFER__INIT;
    struct service_host host = {0};

    CU_ASSERT_FATAL(fd >= 0 && write(fd, old, strlen(old)) > 0 && close(fd) == 0);
    memcpy(host.member.file, aside, strlen(aside) - 4);
    text_free(&file);
    CU_ASSERT_EQUAL(service_foresee(service_named("jobs"), &offer, &host, &file, &(struct error){0}), ERR_OK);
    ASSERT_HAS(file, "max_jobs = 5;");
    ASSERT_LACKS(file, "7999");
    unlink(aside);
}

static void test_a_gate_needs_a_listener(void)
{
    struct error err;

    take_offer("gate", "", "listeners = ({listen = \":8443\"; certificate = \"/c\"; key = \"/k\"});");
    CU_ASSERT(gate_check_ports(file.data, &err) == ERR_REFUSED && strstr(err.text, "first write"));
}

static void test_no_path_or_command_passes(void)
{
    for (const struct service *service = services; service->name; service++) {
        take_offer(service->name, "",
                   "donate = \"/x\"; server_programs = \"/x\"; key_file = \"/x\"; verify_dir = \"/x\"; "
                   "data_dir = \"/x\";"
                   "script_socket = \"/x\"; repository = \"/x\"; remote = {listen = \":1\"; socket = \"/x\"};"
                   "listeners = ({listen = \":1\"; key = \"/x\"}); hooks = ({run = \"/x\"});");
        CU_ASSERT_STRING_EQUAL(file.data, "# mine\n");
    }
    take_offer("backups", "", "copy_at = \"02:00\\\";\\ndonate = \\\"/x\";");
    CU_ASSERT(conf_get(file.data, "copy_at", (char[64]){0}, 64) &&
              !conf_get(file.data, "donate", (char[64]){0}, 64));
    CU_ASSERT_EQUAL(take_offer("backups", "", "@include \"/dev/null\"\n"), ERR_INVALID);
    CU_ASSERT_EQUAL(take_offer("backups", "", "keep_days = ;"), ERR_INVALID);
}

static void test_what_a_host_does_not_take(void)
{
    static const char *const cases[][2] = {{"backups", "an arbiter"},
                                           {"remote", "an arbiter"},
                                           {"hooks", "no programs"},
                                           {"sshd", "does not know"}};
    const struct service_host arbiter = {.member.arbiter = true};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        Mha__ServiceOffer offer = MHA__SERVICE_OFFER__INIT;
        struct error err;
        bool changed;

        offer.name = (char *)cases[i][0];
        CU_ASSERT_EQUAL(service_take(&offer, &arbiter, &changed, &err), ERR_REFUSED);
        CU_ASSERT(!changed && strstr(err.text, cases[i][1]));
    }
    for (const struct service *service = services; service->name; service++)
        CU_ASSERT_FALSE(service->on_arbiter && service->add_secrets);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("a host's services", NULL, NULL);
    CU_ADD_TEST(suite, test_listeners_move_to_the_takers_address);
    CU_ADD_TEST(suite, test_a_port_does_not_come_without_its_protection);
    CU_ADD_TEST(suite, test_nobody_is_unrevoked);
    CU_ADD_TEST(suite, test_a_port_that_was_set_aside_lapses);
    CU_ADD_TEST(suite, test_a_gate_needs_a_listener);
    CU_ADD_TEST(suite, test_no_path_or_command_passes);
    CU_ADD_TEST(suite, test_what_a_host_does_not_take);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    text_free(&file);
    text_free(&left_out);
    return failures != 0;
}
