/* gate.conf: what is in force, and what a mistake is answered with. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gate/settings.h"

static struct gate_settings settings;
static struct error err;

static enum error_code take(const char *text)
{
    char path[] = "/tmp/mha-test-gate-XXXXXX";
    int fd = mkstemp(path);
    enum error_code code;

    CU_ASSERT_FATAL(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
    close(fd);
    err.text[0] = '\0';
    code = gate_settings_read(path, &settings, &err);
    unlink(path);
    return code;
}

static void what_is_in_force(void)
{
    CU_ASSERT_EQUAL_FATAL(
        take("listeners = ( { listen = \":8008\"; },\n"
             "  { listen = \"[::1]:8443\"; certificate = \"/c\"; key = \"/k\"; routes = \"all\"; } );\n"
             "agent_checks = ( { listen = \"192.0.2.11:8010\"; } );\n"
             "tags = { zone = \"a b\"; noloadbalance = true; rack = 7; };\n"),
        ERR_OK);
    CU_ASSERT_EQUAL(settings.listener_count, 3);
    CU_ASSERT_STRING_EQUAL(settings.listeners[0].host, "");
    CU_ASSERT_EQUAL(settings.listeners[0].port, 8008);
    CU_ASSERT_TRUE(settings.listeners[0].codes_only); /* nothing more, unless it is asked for */
    CU_ASSERT_STRING_EQUAL(settings.listeners[1].host, "::1");
    CU_ASSERT_FALSE(settings.listeners[1].codes_only);
    CU_ASSERT_STRING_EQUAL(settings.listeners[2].agent_check, "/primary");
    CU_ASSERT_STRING_EQUAL(settings.tags[0], "zone=a b");
    CU_ASSERT_STRING_EQUAL(settings.tags[1], "noloadbalance=true");
    CU_ASSERT_STRING_EQUAL(settings.tags[2], "rack=7");
    CU_ASSERT_PTR_NULL(settings.tags[3]);
    CU_ASSERT_STRING_EQUAL(settings.observe_socket, "/run/mha4rdb-observe/observe.sock");
}

static void those_from_other_machines(void)
{
    CU_ASSERT_EQUAL_FATAL(take("remote = { listen = \":7422\"; };\nrevoked = ( \"jane\", \"shop-app\" );\n"),
                          ERR_OK);
    CU_ASSERT_EQUAL(settings.listener_count, 0);
    CU_ASSERT_EQUAL(settings.remote.port, 7422);
    CU_ASSERT_STRING_EQUAL(settings.client_key_file, "/etc/mha4rdb/client.key");
    CU_ASSERT_STRING_EQUAL(settings.remote_socket, "/run/mha4rdb-remote/remote.sock");
    CU_ASSERT_EQUAL_FATAL(settings.revoked_count, 2);
    CU_ASSERT_STRING_EQUAL(settings.revoked[1], "shop-app");
}

static void mistakes(void)
{
    static const struct {
        const char *text, *said;
    } cases[] = {
        {"", "there is nothing to listen on"},
        {"listeners = ( { listen = \"8008\"; } );", "\"8008\" is not a listen address"},
        {"listeners = ( { listen = \":0\"; } );", "not a listen address"},
        {"listeners = ( { listen = \"db1:8008\"; } );", "a numeric address"},
        {"listeners = ( { listen = \":8008\"; routes = \"some\"; } );", "write \"health\""},
        {"listeners = ( { listen = \":8008\"; key = \"/k\"; } );", "\"key\" is set without \"certificate\""},
        {"listeners = ( { listen = \":8008\"; client_ca = \"/ca\"; } );", "needs HTTPS"},
        {"listeners = ( { listen = \":8008\"; }, { listen = \":8008\"; } );", "is listed twice"},
        {"listeners = ( \":8008\" );", "each entry of \"listeners\" must be a group"},
        {"agent_checks = ( { listen = \":8010\"; route = \"primary\"; } );", "is not a route"},
        {"agent_checks = ( { listen = \":8010\"; route = \"/primry\"; } );", "is not a route"},
        {"listener = ();", "listener"},
        {"remote = { listen = \"7422\"; };", "not a listen address"},
        {"remote = { listen = \":7422\"; socket = \"\"; };", "use the \"remote_socket\" of agent.conf"},
        {"remote = { listen = \":7422\"; }; revoked = ( \"a b\" );", "key names"},
        {"remote = { listen = \":7422\"; }; revoked = \"jane\";", "revoked = ( \"jane\" );"},
        {"observe_socket = \"\"; listeners = ( { listen = \":8008\"; } );", "is not a valid socket path"},
        {"listeners = ( { listen = \":8008\"; } ); tags = { a = { }; };", "\"a\""},
    };

    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        CU_ASSERT_EQUAL(take(cases[i].text), ERR_INVALID);
        CU_ASSERT_PTR_NOT_NULL(strstr(err.text, cases[i].said));
        if (!strstr(err.text, cases[i].said))
            printf("\n%s\n  -> %s\n", cases[i].text, err.text);
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("gate.conf", NULL, NULL);
    CU_ADD_TEST(suite, what_is_in_force);
    CU_ADD_TEST(suite, those_from_other_machines);
    CU_ADD_TEST(suite, mistakes);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
