/* The addresses of `mhactl setup` and `join`: the host's own, the virtual ones, and what follows from them. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "client/ctl/endpoints.h"
#include "client/ctl/join_exchange.h"
#include "client/setup/host/files.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/mysql/settings.h"
#include "client/setup/postgres/postgresql.h"
#include "client/setup/render.h"
#include "client/setup/site.h"
#include "client/setup/vip/vips.h"
#include "common/base/edit.h"

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#define NONE ((const char *const[]){NULL})

static struct own_address addresses[16];
static struct network network = {.addresses = addresses};
static struct setup_spec spec;
static struct setup_host host;
static struct error err;

static void has(const char *address, const char *interface, enum own_kind kind)
{
    struct own_address *own = &addresses[network.count++];

    CU_ASSERT(ip_address_parse_prefix(address, &own->address, &own->prefix));
    snprintf(own->interface, sizeof own->interface, "%s", interface);
    own->kind = kind;
}

static const char *chosen(const char *toward, const char *source)
{
    static char text[IP_ADDRESS_TEXT_BYTES];
    struct ip_address to, from;
    const struct own_address *own;

    ip_address_parse(toward, &to);
    ip_address_parse(source, &from);
    own = network_choose(&network, &to, &from);
    return own ? ip_address_print(&own->address, text) : "none";
}

static void test_own_address(void)
{
    network.count = 0;
    has("::1", "lo", OWN_STATIC);
    has("fe80::1/64", "eth0", OWN_PASSING);
    has("2001:db8::beef/64", "eth0", OWN_PASSING);
    has("2001:db8::20/64", "eth0", OWN_VIRTUAL);
    CU_ASSERT_STRING_EQUAL(chosen("2001:db8::10", "2001:db8::beef"), "none");
    has("fd00::11/64", "eth0", OWN_STATIC);
    has("2001:db8::aa:bb/64", "eth0", OWN_AUTOMATIC);
    CU_ASSERT_STRING_EQUAL(chosen("2001:db8::10", "2001:db8::beef"), "2001:db8::aa:bb");
    CU_ASSERT_STRING_EQUAL(chosen("2001:db8:9::1", "2001:db8::beef"), "2001:db8::aa:bb");
    has("2001:db8::11/64", "eth0", OWN_STATIC);
    CU_ASSERT_STRING_EQUAL(chosen("2001:db8::10", "2001:db8::beef"), "2001:db8::11");
    CU_ASSERT_STRING_EQUAL(chosen("2001:db8:9::1", "2001:db8::20"), "2001:db8::11");
    CU_ASSERT_STRING_EQUAL(chosen("2001:db8:9::1", ""), "none");
    CU_ASSERT_STRING_EQUAL(chosen("192.0.2.10", ""), "none");
    has("192.0.2.10/24", "eth0", OWN_STATIC);
    CU_ASSERT_STRING_EQUAL(chosen("192.0.2.10", "192.0.2.10"), "none");
    has("192.0.2.11/24", "eth0", OWN_STATIC);
    CU_ASSERT_STRING_EQUAL(chosen("192.0.2.10", "192.0.2.10"), "192.0.2.11");
    CU_ASSERT_STRING_EQUAL(chosen("203.0.113.1", "192.0.2.11"), "192.0.2.11");
}

static void test_own_address_without_a_vip(void)
{
    char several[200];

    network.count = 0;
    has("127.0.0.1/8", "lo", OWN_STATIC);
    has("fe80::1/64", "eth0", OWN_PASSING);
    CU_ASSERT(!network_choose_only(&network, several, sizeof several) && !several[0]);
    CU_ASSERT(network_choose_alone(&network) == &addresses[0]);
    has("2001:db8::11/64", "eth0", OWN_AUTOMATIC);
    CU_ASSERT(network_choose_only(&network, several, sizeof several) == &addresses[2]);
    has("10.0.1.5/32", "eth0", OWN_STATIC);
    CU_ASSERT(network_choose_only(&network, several, sizeof several) == &addresses[3]);
    CU_ASSERT(network_choose_alone(&network) == &addresses[3]);
    has("203.0.113.5/24", "eth1", OWN_STATIC);
    CU_ASSERT(!network_choose_only(&network, several, sizeof several));
    CU_ASSERT_STRING_EQUAL(several, "10.0.1.5 on eth0, 203.0.113.5 on eth1");
    CU_ASSERT(network_choose_alone(&network) == &addresses[0]);
}

/* As `mhactl setup` on a host with two interfaces and both families. */
static enum error_code set_up(const char *const *vips, const char *const *readers,
                              const char *const *interfaces)
{
    unsigned count = 0;

    network.count = 0;
    has("192.0.2.11/24", "eth0", OWN_STATIC);
    has("2001:db8::11/64", "eth0", OWN_STATIC);
    has("198.51.100.11/25", "bond0.7", OWN_STATIC);
    host = (struct setup_host){
        .address = "192.0.2.11", .prefix = 24, .interface = "eth0", .server = &db_mariadb};
    spec = (struct setup_spec){.node_count = 2,
                               .nodes = {{"one", "192.0.2.11:7420"}, {"arb", "[2001:db8::13]:7420", true}}};
    err = (struct error){0};
    for (; *vips; vips++)
        if (vips_add(&spec, *vips, false, &err))
            return err.code;
    for (; *readers; readers++)
        if (vips_add(&spec, *readers, true, &err))
            return err.code;
    while (interfaces[count])
        count++;
    return vips_name_interfaces(&spec, interfaces, count, &err) ?: vips_place(&spec, &host, &network, &err);
}

static struct text sample(const char *name)
{
    struct text text = {0};
    char path[128];

    snprintf(path, sizeof path, "packaging/samples/%s", name);
    CU_ASSERT_EQUAL_FATAL(file_read(path, &text, NULL), ERR_OK);
    return text;
}

static void test_files(void)
{
    const struct rendering rendering = {&spec, &host, &(struct server_facts){0}};
    struct text agent = sample("agent.conf"), vipd = sample("vipd.conf"), untouched = sample("vipd.conf");

    CU_ASSERT_EQUAL(set_up(LIST("192.0.2.10"), NONE, NONE), ERR_OK);
    render_vipd(&rendering, &vipd);
    CU_ASSERT_STRING_EQUAL(vipd.data, untouched.data);
    CU_ASSERT_EQUAL(set_up(LIST("192.0.2.10/24", "[2001:DB8:0::10]", "203.0.113.1"), LIST("198.51.100.20/25"),
                           LIST("203.0.113.1=lo")),
                    ERR_OK);
    render_vipd(&rendering, &vipd);
    render_agent(&rendering, true, &agent);
    CU_ASSERT_PTR_NOT_NULL(strstr(vipd.data,
                                  "addresses = (\n"
                                  "    { address = \"192.0.2.10/32\"; interface = \"eth0\"; },\n"
                                  "    { address = \"2001:db8::10/128\"; interface = \"eth0\"; },\n"
                                  "    { address = \"203.0.113.1/32\"; interface = \"lo\"; },\n"
                                  "    { address = \"198.51.100.20/32\"; interface = \"bond0.7\"; }\n);"));
    CU_ASSERT_PTR_NOT_NULL(strstr(agent.data, "\n    additional = [\"2001:db8::10\", \"203.0.113.1\"];\n"
                                              "    readers = [\"198.51.100.20\"];\n};"));

    /* Run again, with less said. */
    CU_ASSERT_EQUAL(set_up(LIST("192.0.2.10", "2001:db8::10"), NONE, NONE), ERR_OK);
    CU_ASSERT_EQUAL(vips_take_own(&spec, agent.data, vipd.data, &err), ERR_OK);
    CU_ASSERT(spec.vip_count == 4 && vip_is_routed(&spec.vips[2]) && spec.vips[3].reader);
    CU_ASSERT_EQUAL(set_up(LIST("192.0.2.10", "198.51.100.20"), NONE, NONE), ERR_OK);
    CU_ASSERT_EQUAL(vips_take_own(&spec, agent.data, vipd.data, &err), ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "without 198.51.100.20 in vip.additional"));
    text_free(&agent);
    text_free(&vipd);
    text_free(&untouched);
}

static void test_mistakes(void)
{
    const struct {
        const char *const *more, *const *interfaces;
        const char *refusal;
    } cases[] = {
        {LIST("192.0.2.10"), NONE, "named twice"},
        {LIST("2001:db8::20", "2001:db8:0::20"), NONE, "named twice"},
        {LIST("192.0.2.20,192.0.2.21"), NONE, "repeat --reader-vip"},
        {LIST("2001:db8::20%eth0"), NONE, "has a zone"},
        {LIST("db.example.com"), NONE, "is not an IP address"},
        {LIST("fe80::20"), NONE, "a global or a unique local"},
        {LIST("224.0.0.1"), NONE, "cannot be a virtual IP"},
        {LIST("198.51.100.11"), NONE, "own address"},
        {LIST("2001:db8::11"), NONE, "own address"},
        {LIST("2001:db8::13"), NONE, "the member arb"},
        {LIST("198.51.100.127"), NONE, "whole subnet 198.51.100.11/25"},
        {LIST("2001:db8::"), NONE, "whole subnet 2001:db8::11/64"},
        {LIST("2001:db8::20/48"), NONE, "without /48, as --reader-vip 2001:db8::20"},
        {LIST("198.51.100.200"), NONE, "--interface 198.51.100.200=NAME"},
        {LIST("192.0.2.20"), LIST("eth0", "eth1"), "--interface 192.0.2.20=eth1"},
        {LIST("192.0.2.20"), LIST("192.0.2.21=eth0"), "does not name one of the virtual IPs"},
        {LIST("10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5", "10.0.0.6", "10.0.0.7", "10.0.0.8",
              "10.0.0.9"),
         NONE, "10.0.0.9 is one too many"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        CU_ASSERT_NOT_EQUAL(set_up(LIST("192.0.2.10"), cases[i].more, cases[i].interfaces), ERR_OK);
        if (!strstr(err.text, cases[i].refusal))
            CU_ASSERT_STRING_EQUAL(err.text, cases[i].refusal);
    }
}

static void move_host(const char *address, unsigned prefix)
{
    snprintf(host.address, sizeof host.address, "%s", address);
    host.prefix = prefix;
    ip_host_print_port(address, SETUP_PORT, spec.nodes[0].address, sizeof spec.nodes[0].address);
}

static bool accounts_allow(const char *pattern)
{
    struct text text = sample("accounts.sql");
    char account[128];
    bool found;

    render_accounts(&(struct rendering){&spec, &host, &(struct server_facts){0}}, &text);
    snprintf(account, sizeof account, "'mha4rdb_one'@'%s'", pattern);
    found = strstr(text.data, account) != NULL;
    text_free(&text);
    return found;
}

static bool hba_allows(const char *word)
{
    struct text text = {0};
    bool found;

    postgresql_render_hba(&(struct rendering){.spec = &spec, .host = &host}, &text);
    found = strstr(text.data, word) != NULL;
    text_free(&text);
    return found;
}

static void test_who_may_replicate(void)
{
    static const struct {
        const char *address;
        unsigned prefix;
        const char *pattern;
    } cases[] = {
        {"2001:db8:1:2::11", 64, "2001:db8:1:2:%"},
        {"2001:db8:0:2::11", 64, "2001:db8:0:2:%"},
        {"2001:db8:1::11", 64, "2001:db8:1:%"},
        {"2001:db8::11", 64, "2001:db8:%"},
        {"2001:db8:1:2::11", 56, "2001:db8:1:%"},
        {"2001:db8:1:2::11", 128, "%"},
        {"10.1.2.3", 8, "10.%"},
        {"10.1.2.3", 16, "10.1.%"},
        {"10.1.2.3", 32, "%"},
        {"10.1.2.3", 7, "%"},
    };

    CU_ASSERT_EQUAL(set_up(LIST("2001:db8::10"), NONE, NONE), ERR_OK);
    CU_ASSERT(accounts_allow("192.0.2.%") && hba_allows(" samenet "));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        move_host(cases[i].address, cases[i].prefix);
        CU_ASSERT(accounts_allow(cases[i].pattern));
    }
    move_host("2001:db8::11", 64);
    CU_ASSERT(hba_allows(" samenet "));
    spec.nodes[1] = (struct setup_node){.name = "two", .address = "192.0.2.12:7420"};
    CU_ASSERT(accounts_allow("%"));
    CU_ASSERT_EQUAL(set_up(LIST("203.0.113.1"), NONE, LIST("lo")), ERR_OK);
    CU_ASSERT(accounts_allow("%") && hba_allows(" all "));
    spec = (struct setup_spec){.no_vip = true, .node_count = 1, .nodes = {{"one", "192.0.2.11:7420"}}};
    CU_ASSERT(accounts_allow("%") && hba_allows(" all "));
}

static unsigned long server_id(const char *address, unsigned prefix)
{
    struct text text = sample("mariadb.cnf");
    char value[32];

    move_host(address, prefix);
    render_options(&(struct rendering){&spec, &host, &(struct server_facts){0}}, &text);
    option_get(text.data, "server_id", value, sizeof value);
    text_free(&text);
    return strtoul(value, NULL, 10);
}

static void test_server_ids(void)
{
    static const char *const hosts[] = {"2001:db8::11", "2001:db8::12", "2001:db8::1:11", "2001:db8:1::11",
                                        "2001:db8::11:0"};

    CU_ASSERT_EQUAL(set_up(LIST("2001:db8::10"), NONE, NONE), ERR_OK);
    for (size_t i = 0; i < sizeof hosts / sizeof hosts[0]; i++) {
        CU_ASSERT(server_id(hosts[i], 64) > 1 && server_id(hosts[i], 64) <= 131071);
        for (size_t k = 0; k < i; k++)
            CU_ASSERT_NOT_EQUAL(server_id(hosts[i], 64), server_id(hosts[k], 64));
    }
    CU_ASSERT_EQUAL(server_id("10.0.1.2", 24), 2);
    CU_ASSERT_EQUAL(set_up(LIST("203.0.113.1"), NONE, LIST("lo")), ERR_OK);
    CU_ASSERT_NOT_EQUAL(server_id("10.0.1.2", 24), server_id("10.0.2.2", 24));
    spec = (struct setup_spec){.no_vip = true};
    CU_ASSERT_NOT_EQUAL(server_id("10.128.0.2", 32), server_id("10.132.0.2", 32));
}

static bool restarts(const char *bound, bool ipv4, bool ipv6, const char *reason)
{
    struct server_facts facts = {.wildcard_ipv4 = ipv4, .wildcard_ipv6 = ipv6, .listens_everywhere = true};
    struct text now = {0}, restart = {0};
    bool same;

    text_add(&facts.variables, "bind_address\t%s\n", bound);
    spec.server = &db_mariadb;
    settings_check_families(&spec, &facts);
    settings_compare("", &db_mariadb, &facts, &now, &restart);
    same = strcmp(restart.data ?: "", reason) == 0;
    text_free(&now);
    text_free(&restart);
    server_facts_free(&facts);
    return same;
}

static void test_the_server_listens_on_each_family(void)
{
    CU_ASSERT_EQUAL(set_up(LIST("192.0.2.10"), NONE, NONE), ERR_OK);
    CU_ASSERT(restarts("0.0.0.0", true, false, ""));
    CU_ASSERT(restarts("127.0.0.1", false, true, "")); /* systemd's socket */
    CU_ASSERT(restarts("::", false, true, "it does not listen on IPv4"));
    CU_ASSERT_EQUAL(set_up(LIST("192.0.2.10"), LIST("2001:db8::20"), NONE), ERR_OK);
    CU_ASSERT(restarts("0.0.0.0", true, false, "it does not listen on IPv6"));
    CU_ASSERT(restarts("*", true, true, ""));
}

static void test_hosts_as_they_are_typed(void)
{
    static const char *const cases[][2] = {
        {"2001:db8::11", "[2001:db8::11]:7422"},
        {"[2001:DB8:0::11]", "[2001:db8::11]:7422"},
        {"[2001:db8::11]:9", "[2001:db8::11]:9"},
        {"192.0.2.11", "192.0.2.11:7422"},
        {"192.0.2.11:9", "192.0.2.11:9"},
        {"db1", "db1:7422"},
        {"db1:9", "db1:9"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *list = cases[i][0];
        char text[ENDPOINT_BYTES];

        join_add_port(cases[i][0], 7422, text, sizeof text);
        CU_ASSERT_STRING_EQUAL(text, cases[i][1]);
        CU_ASSERT(endpoints_next(&list, text));
        CU_ASSERT_STRING_EQUAL(text, cases[i][1]);
    }
}

/* https://github.com/EnterpriseDB/repmgr/issues/357, https://github.com/patroni/patroni/issues/894: the rules allowed
 * replication only from where the first hosts were. */
static void test_with_a_site_hosts_may_be_in_any_subnet(void)
{
    CU_ASSERT_EQUAL(set_up(LIST("192.0.2.10"), NONE, NONE), ERR_OK);
    CU_ASSERT_EQUAL(setup_site_read("east", false, &spec.site, &err), ERR_OK);
    CU_ASSERT(accounts_allow("%") && hba_allows(" all "));
}

/* https://github.com/acassen/keepalived/issues/2505: an address does not work in another subnet. */
static void test_a_site_in_another_subnet_needs_its_own_address(void)
{
    CU_ASSERT_EQUAL(set_up(LIST("203.0.113.10"), NONE, NONE), ERR_OK);
    spec.role = SETUP_DATABASE;
    spec.site = (struct site){"west", false};
    spec.vips[0].interface[0] = '\0';
    CU_ASSERT(vips_place(&spec, &host, &network, &err) && strstr(err.text, "name the interface"));
    spec.vips[0].inherited = true;
    CU_ASSERT(vips_place(&spec, &host, &network, &err) && strstr(err.text, "of its own with --vip"));
    spec.site = (struct site){0};
    CU_ASSERT_EQUAL(vips_place(&spec, &host, &network, &err), ERR_OK);
}

static void test_a_site_is_written_once(void)
{
    const char *const bad[] = {"",          "a b",    "west\n",         "a\";",
                               "--distant", "zürich", SITE_PLACEHOLDER, SPRINTF("%064d", 0)};
    const struct rendering rendering = {&spec, &host, &(struct server_facts){0}};
    struct text agent = sample("agent.conf"), arbiter = sample("arbiter.conf");
    struct site site = {"west", false};
    char value[SITE_NAME_BYTES];

    CU_ASSERT(setup_site_take_own(&site, agent.data, false, &err) && strstr(err.text, "without a site"));
    CU_ASSERT_EQUAL(set_up(LIST("192.0.2.10"), NONE, NONE), ERR_OK);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        CU_ASSERT_EQUAL(setup_site_read(bad[i], false, &spec.site, &err), ERR_INVALID);
    CU_ASSERT_EQUAL(setup_site_read(NULL, true, &spec.site, &err), ERR_INVALID);
    CU_ASSERT_EQUAL(setup_site_read("eu-west-1a", true, &spec.site, &err), ERR_OK);
    render_agent(&rendering, true, &agent);
    CU_ASSERT(setup_site_take_own(&site, agent.data, false, &err) &&
              strstr(err.text, "in the site eu-west-1a"));
    site = (struct site){0};
    CU_ASSERT(setup_site_take_own(&site, agent.data, false, &err) == ERR_OK &&
              site_equals(&site, &spec.site));
    spec.site.distant = false;
    render_arbiter(&rendering, true, &arbiter);
    CU_ASSERT(conf_get(arbiter.data, "clusters.0.site", value, sizeof value) &&
              strcmp(value, "eu-west-1a") == 0);
    CU_ASSERT(!conf_get(arbiter.data, "clusters.0.distant", value, sizeof value));
    text_free(&agent);
    text_free(&arbiter);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("addresses in setup", NULL, NULL);
    CU_ADD_TEST(suite, test_own_address);
    CU_ADD_TEST(suite, test_own_address_without_a_vip);
    CU_ADD_TEST(suite, test_files);
    CU_ADD_TEST(suite, test_mistakes);
    CU_ADD_TEST(suite, test_who_may_replicate);
    CU_ADD_TEST(suite, test_server_ids);
    CU_ADD_TEST(suite, test_the_server_listens_on_each_family);
    CU_ADD_TEST(suite, test_hosts_as_they_are_typed);
    CU_ADD_TEST(suite, test_with_a_site_hosts_may_be_in_any_subnet);
    CU_ADD_TEST(suite, test_a_site_in_another_subnet_needs_its_own_address);
    CU_ADD_TEST(suite, test_a_site_is_written_once);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
