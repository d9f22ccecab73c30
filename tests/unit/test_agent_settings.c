/* Each mistake in agent.conf is named with file, line and remedy, before anything is touched. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/settings.h"
#include "capture.h"
#include "client/setup/setup.h"

static char dir[] = "/tmp/mha-agent-settings-XXXXXX";
static char conf[128], key_path[128], password_path[128];

static const char *good[] = {
    "cluster = \"shop\";",                                                      /* 1 */
    "node = \"db1\";",                                                          /* 2 */
    "key_file = \"%K\";",                                                       /* 3 */
    "data_dir = \"/tmp/x\";",                                                   /* 4 */
    "control_socket = \"/tmp/x.sock\";",                                        /* 5 */
    "log_level = \"info\";",                                                    /* 6 */
    "profile = \"lan\";",                                                       /* 7 */
    "nodes = (",                                                                /* 8 */
    "  { name = \"db1\"; address = \"192.0.2.11:7420\"; },",                    /* 9 */
    "  { name = \"db2\"; address = \"192.0.2.12:7420\"; },",                    /* 10 */
    "  { name = \"arb\"; address = \"192.0.2.13:7420\"; arbiter = true; });",   /* 11 */
    "vip = { address = \"192.0.2.10\"; socket = \"/tmp/v.sock\"; };",           /* 12 */
    "switchover_timeout_ms = 5000;",                                            /* 13 */
    "database = { kind = \"mariadb\"; socket = \"/tmp/m.sock\";",               /* 14 */
    "  host = \"192.0.2.11\"; port = 3306; user = \"mha4rdb\";",                /* 15 */
    "  password_file = \"%P\"; replication_user = \"r\";",                      /* 16 */
    "  replication_password_file = \"%P\";",                                    /* 17 */
    "  start = \"a\"; start_to_follow = \"b\"; stop = \"c\"; kill = \"d\"; };", /* 18 */
};
#define LINES (sizeof good / sizeof good[0])

static void write_file(const char *path, const char *text, mode_t mode)
{
    FILE *file = fopen(path, "w");

    fputs(text, file);
    fclose(file);
    chmod(path, mode);
}

/* The good file with line `number` replaced (0: none). "%K" and "%P" are the key's and the password's paths,
 * "@" becomes "%n". */
static enum error_code read_with(unsigned number, const char *line, struct agent_settings *out,
                                 struct error *err)
{
    FILE *file = fopen(conf, "w");

    for (unsigned i = 0; i < LINES; i++) {
        const char *text = i + 1 == number ? line : good[i];
        for (; *text; text++) {
            if (*text == '@') /* not ours to replace */
                fputs("%n", file);
            else if (*text == '%')
                fputs(*++text == 'K' ? key_path : password_path, file);
            else
                fputc(*text, file);
        }
        fputc('\n', file);
    }
    fclose(file);
    return agent_settings_read(conf, out, err);
}

static void test_good_file(void)
{
    struct agent_settings settings;
    struct error err = {0};

    CU_ASSERT_EQUAL_FATAL(read_with(0, NULL, &settings, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(settings.group.cluster, "shop");
    CU_ASSERT_STRING_EQUAL(settings.listen, "192.0.2.11:7420"); /* the own address */
    CU_ASSERT_STRING_EQUAL(settings.vip_address, "192.0.2.10");
    CU_ASSERT_EQUAL(settings.switchover_timeout_ms, 5000);
    CU_ASSERT_EQUAL(settings.pause_length_ms, 60000);
    CU_ASSERT_EQUAL(settings.group.election_us, 1000000);
    CU_ASSERT_STRING_EQUAL(settings.trace.path, "");
    CU_ASSERT_EQUAL(settings.trace.bytes_max, 256u << 20);
    CU_ASSERT_STRING_EQUAL(settings.database.password, "secret");
    CU_ASSERT_STRING_EQUAL(settings.database.node, "db1");
    CU_ASSERT_FALSE(settings.durability_available);
    CU_ASSERT_FALSE(settings.rejoin_auto);
    CU_ASSERT_EQUAL(settings.lag_most_ms, 10000);
    CU_ASSERT_EQUAL(settings.rebuild.port, 7421);
    CU_ASSERT_EQUAL(settings.rebuild.rate_mb, 0);
    CU_ASSERT_STRING_EQUAL(settings.rebuild.mysqlbinlog, "");
    CU_ASSERT_EQUAL(settings.rebuild.timeout_s, 300);
}

static void test_several_addresses(void)
{
    const char *vip = good[11];
    struct agent_settings settings;
    struct error err = {0};

    CU_ASSERT_EQUAL_FATAL(read_with(12,
                                    "vip = { address = \"2001:DB8:0::10\"; additional = \"192.0.2.10\"; "
                                    "readers = (\"[2001:db8::20]\", \"192.0.2.20\"); };",
                                    &settings, &err),
                          ERR_OK);
    CU_ASSERT_STRING_EQUAL(settings.vip_address, "2001:db8::10");
    CU_ASSERT_EQUAL(settings.vips.additional.count, 1);
    CU_ASSERT_EQUAL(settings.vips.readers.count, 2);
    CU_ASSERT_STRING_EQUAL(settings.vips.readers.addresses[0], "2001:db8::20");
    CU_ASSERT_EQUAL(settings.vips.reader_lag_most_ms, 5000);
    CU_ASSERT_TRUE(settings.vips.readers_fall_back);

    good[11] = "vip = { address = \"192.0.2.10\"; readers = \"192.0.2.20\"; };";
    CU_ASSERT_EQUAL(read_with(15, "host = \"192.0.2.20\"; port = 3306; user = \"mha4rdb\";", &settings, &err),
                    ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "192.0.2.20 is a virtual IP"));
    good[11] = vip;
}

static void test_a_site(void)
{
    struct agent_settings settings;
    struct error err = {0};

    CU_ASSERT_EQUAL(read_with(13, "site = \"\";", &settings, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(settings.group.site.name, "");
    CU_ASSERT_EQUAL(read_with(13, "site = \"eu-west-1a\";", &settings, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(settings.group.site.name, "eu-west-1a");
    CU_ASSERT_FALSE(settings.group.site.distant);
    CU_ASSERT_EQUAL(read_with(13, "distant = true; site = \"south\";", &settings, &err), ERR_OK);
    CU_ASSERT_TRUE(settings.group.site.distant);
    CU_ASSERT_EQUAL(read_with(13, "distant = true;", &settings, &err), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "name it with site ="));
    CU_ASSERT_EQUAL(read_with(13, "site = \"room 1\";", &settings, &err), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "room 1"));
}

/* What may stand there beside: `line` in the place of the timeout's. */
static void test_choices(void)
{
    struct agent_settings settings;
    struct error err = {0};

    CU_ASSERT_EQUAL(read_with(13, "durability = \"available\"; lag_most_ms = 0;", &settings, &err), ERR_OK);
    CU_ASSERT_TRUE(settings.durability_available);
    CU_ASSERT_EQUAL(settings.lag_most_ms, 0);
    CU_ASSERT_EQUAL(read_with(13, "durability = \"quorum\"; rejoin = \"manual\";", &settings, &err), ERR_OK);
    CU_ASSERT_FALSE(settings.durability_available);
    CU_ASSERT_EQUAL(
        read_with(13,
                  "rejoin = \"auto\"; rebuild = { donate = \"d\"; receive = \"r\"; port = 7777; "
                  "rate_mb = 50; timeout_s = 20; mysqlbinlog = \"/opt/mysql/bin/mysqlbinlog\"; };",
                  &settings, &err),
        ERR_OK);
    CU_ASSERT_TRUE(settings.rejoin_auto);
    CU_ASSERT_STRING_EQUAL(settings.rebuild.donate, "d");
    CU_ASSERT_STRING_EQUAL(settings.rebuild.receive, "r");
    CU_ASSERT_EQUAL(settings.rebuild.port, 7777);
    CU_ASSERT_EQUAL(settings.rebuild.rate_mb, 50);
    CU_ASSERT_STRING_EQUAL(settings.rebuild.mysqlbinlog, "/opt/mysql/bin/mysqlbinlog");
    CU_ASSERT_EQUAL(settings.rebuild.timeout_s, 20);
}

/* Other releases compare these lines with their own, as text. */
static void test_what_members_compare(void)
{
    struct agent_settings settings;
    struct error err = {0};
    struct text text = {0};

    CU_ASSERT_EQUAL_FATAL(read_with(13, "durability = \"available\";", &settings, &err), ERR_OK);
    settings_describe(agent_setting_rows, &settings, &text);
    CU_ASSERT_STRING_EQUAL(text.data,
                           "heartbeat_ms=100\nelection_ms=1000\n"
                           "nodes=(arb 192.0.2.13:7420 arbiter, db1 192.0.2.11:7420, db2 192.0.2.12:7420)\n"
                           "vip={ address = \"192.0.2.10\"; }\ntakeover_most_ms=0\n"
                           "durability=\"available\"\nlag_most_ms=10000\nrejoin=\"manual\"\n"
                           "kind=\"mariadb\"\nreplication_user=\"r\"\nreplication_tls=false\n");
    text_free(&text);
}

static void test_a_joining_host_has_room_for_all_it_inherits(void)
{
    struct setting_entry entries[SETTINGS_MAX];
    unsigned inherited = 2; /* the two times */

    for (unsigned i = 0, count = settings_list(agent_setting_rows, entries); i < count; i++)
        inherited += (entries[i].row->flags & SETTING_INHERITED) != 0;
    CU_ASSERT(inherited > 2 && inherited <= SETUP_SETTINGS_MAX);
}

/* Only of the packaged scripts it is known what they need, and where they search. */
static void test_who_copies(void)
{
    static const struct {
        bool known;
        const char *donate, *receive;
    } cases[] = {
        {false, "", ""},
        {true, "mha4rdb-rebuild connect /run/mha4rdb-donate.sock",
         "mha4rdb-rebuild connect /run/mha4rdb-receive.sock"},
        {true, "sudo -u mysql /usr/libexec/mha4rdb/mariadb-donate --user=mysql",
         "sudo -u mysql /usr/libexec/mha4rdb/mariadb-receive"},
        {false, "/usr/local/bin/my-donate", "/usr/local/bin/my-receive"},
        {false, "env PATH=/opt/mariadb/bin:/bin /usr/libexec/mha4rdb/mariadb-donate",
         "env PATH=/opt/mariadb/bin:/bin /usr/libexec/mha4rdb/mariadb-receive"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct agent_settings settings = {0};
        snprintf(settings.rebuild.donate, sizeof settings.rebuild.donate, "%s", cases[i].donate);
        snprintf(settings.rebuild.receive, sizeof settings.rebuild.receive, "%s", cases[i].receive);
        CU_ASSERT_EQUAL(agent_settings_copies(&settings), cases[i].known);
    }
}

/* Three data nodes, each with an account; and MySQL, which starts one way and copies itself. */
static void test_three_data_nodes(void)
{
    static const char *const third = "  { name = \"db3\"; address = \"192.0.2.13:7420\"; });";
    static const char *const accounts = "  password_file = \"%P\"; replication_user = \"r_@\";";
    const char *saved = good[10], *start = good[17], *kind = good[13];
    struct agent_settings settings;
    struct error err = {0};

    good[10] = third;
    CU_ASSERT_EQUAL(read_with(16, accounts, &settings, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(settings.database.replication_user, "r_%n");
    CU_ASSERT_EQUAL(settings.group.node_count, 3);
    good[13] = "database = { kind = \"mysql\"; socket = \"/tmp/m.sock\";";
    good[17] = "  start = \"a\"; stop = \"c\"; kill = \"d\"; }; rejoin = \"auto\";";
    CU_ASSERT_EQUAL(read_with(16, accounts, &settings, &err), ERR_OK);
    CU_ASSERT_STRING_EQUAL(settings.database.start_to_follow, "a");
    good[10] = saved;
    good[13] = kind;
    good[17] = start;
}

static void test_mistakes(void)
{
    static const struct {
        unsigned line;
        const char *text, *says;
    } table[] = {
        {1, "cluster = 5;", "must be a string"},
        {1, "clustre = \"shop\";", "\"clustre\" is not a known setting"},
        {2, "node = \"db9\";", "db9"},
        {2, "node = \"arb\";", "runs mha4rdb-arbiter"},
        {3, "key_file = \"/nowhere/key\";", "/nowhere/key"},
        {6, "log_level = \"loud\";", "one of error, warning"},
        {7, "profile = \"warp\";", "warp"},
        {7, "trace = \"trace\";", "begin it with /"},
        {7, "trace_mb = 0;", "from 1 to 65536"},
        {11, "  { name = \"db3\"; address = \"192.0.2.13:7420\"; });", "3 data nodes"},
        {11, "  { name = \"db2\"; address = \"192.0.2.13:7420\"; arbiter = true; });", "db2"},
        {9, "  { name = \"db1\"; address = \"192.0.2.11\"; },", "192.0.2.11"},
        {12, "vip = { address = \"192.0.2.10/24\"; };", "without a prefix length"},
        {12, "vip = { address = \"fe80::10\"; };", "cannot be a virtual IP"},
        {12, "vip = { address = \"192.0.2.10\"; readers = [\"192.0.2.10\"]; };", "named twice"},
        {12, "vip = { address = \"fd00::a\"; additional = \"FD00:0::A\"; };", "named twice"},
        {12, "vip = { address = \"192.0.2.10\"; readers = [1]; };", "must be a list of strings"},
        {12, "vip = { address = \"192.0.2.10\"; readers = [\"192.0.2.11\"]; };", "db1's own host"},
        {12, "vip = \"192.0.2.10\";", "must be a group"},
        {12, "vip = { address = \"192.0.2.11\"; };", "the address of db1's own host"},
        {12, "vip = { address = \"192.0.2.13\"; };", "the address of arb's own host"},
        {13, "switchover_timeout_ms = 5;", "from 100 to 600000"},
        {13, "switchover_timeout_ms = \"5 s\";", "whole number"},
        {14, "database = { kind = \"oracle\"; socket = \"/tmp/m.sock\";", "oracle"},
        {16, "  password_file = \"/nowhere/p\"; replication_user = \"r\";", "/nowhere/p"},
        {5, "control_socket = = 3;", "syntax error"},
        {10, "  { name = \"standby\"; address = \"192.0.2.12:7420\"; },", "no node may be named \"standby\""},
        {13, "durability = \"none\";", "write \"quorum\" or \"available\""},
        {13, "durability = true;", "must be a string"},
        {13, "rejoin = \"never\";", "write \"manual\" or \"auto\""},
        {13, "rejoin = \"auto\";", "needs the commands \"donate\" and \"receive\""},
        {13, "lag_most_ms = -1;", "from 0 to 3600000"},
        {13, "rebuild = { donate = \"d\"; };", "\"donate\" without \"receive\""},
        {13, "rebuild = { receive = \"d\"; };", "\"receive\" without \"donate\""},
        {13, "rebuild = { donate = \"d\"; receive = \"r\"; port = 0; };", "from 1 to 65535"},
        {13, "rebuild = { donate = \"d\"; receive = \"r\"; port = 7420; };", "which this agent uses"},
        {13, "rebuild = { donate = \"d\"; receive = \"r\"; port = 3306; };", "which the database uses"},
        {13, "rebuild = { rate_mb = 100001; };", "from 0 to 100000"},
        {13, "rebuild = { timeout_s = 9; };", "from 10 to 86400"},
        {13, "rebuild = { speed = 9; };", "\"speed\" is not a known setting"},
        {13, "rebuild = ( 9 );", "must be a group"},
        {15, "  host = \"192.0.2.11:3306\"; user = \"mha4rdb\";", "host = \"192.0.2.11\"; port = 3306;"},
        {15, "  host = \"0.0.0.0\"; user = \"mha4rdb\";", "clients cannot connect to"},
        {16, "  password_file = \"%P\"; replication_user = \"r_@_@\";", "may appear once"},
        {16, "  password_file = \"%P\"; replication_user = \"@\";", "\"%n\" alone"},
        {16, "  password_file = \"%P\"; replication_user = \"mha4rdb\";", "same account"},
    };

    for (unsigned i = 0; i < sizeof table / sizeof table[0]; i++) {
        struct agent_settings settings;
        struct error err = {0};
        enum error_code code = read_with(table[i].line, table[i].text, &settings, &err);
        bool named = code == ERR_INVALID && strncmp(err.text, conf, strlen(conf)) == 0 &&
                     strstr(err.text, table[i].says);
        if (!named)
            printf("\n  %s\n  -> %s\n", table[i].text, code == ERR_OK ? "accepted" : err.text);
        CU_ASSERT_TRUE(named);
    }
}

/* No reason not to start for a member that has run with it: -t refuses it, the start says it. */
static void test_another_nodes_server(void)
{
    static const struct {
        const char *text, *says;
    } rows[] = {
        {"  host = \"192.0.2.12\"; user = \"mha4rdb\";",
         ":15: db1 gives 192.0.2.12 as the address of its own server, and that is db2's"},
        {"  host = \"192.0.2.10\"; user = \"mha4rdb\";", ":15: db1 gives the virtual IP, 192.0.2.10,"},
        {"  host = \"192.0.2.11\"; user = \"mha4rdb\";", ""},
        {"  host = \"198.51.100.7\"; user = \"mha4rdb\";", ""},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct agent_settings settings;
        struct error err = {0};
        CU_ASSERT_EQUAL(read_with(15, rows[i].text, &settings, &err), ERR_OK);
        CU_ASSERT_PTR_NOT_NULL(strstr(settings.trouble, rows[i].says));
        CU_ASSERT_EQUAL(settings.trouble[0] == '\0', rows[i].says[0] == '\0');
        CU_ASSERT_TRUE(!settings.trouble[0] || strstr(settings.trouble, "write host = \"192.0.2.11\""));
    }
}

static void expect(unsigned line, const char *text, const char *says)
{
    struct agent_settings settings;
    struct error err = {0};
    enum error_code code = read_with(line, text, &settings, &err);

    if (code != ERR_INVALID || !strstr(err.text, says)) {
        printf("\n  %s\n  -> %s\n", text, code == ERR_OK ? "accepted" : err.text);
        CU_FAIL("the mistake is not named");
    }
}

static void test_long_accounts(void)
{
    char line[512], name[140] = "";

    memset(name, 'x', 125);
    snprintf(line, sizeof line, "  password_file = \"%%P\"; replication_user = \"%s@\";", name);
    /* "db1" fits the 128 characters, "standby" does not */
    expect(16, line, "of \"standby\" would be");
    memset(name, 'x', 129);
    snprintf(line, sizeof line, "  password_file = \"%%P\"; replication_user = \"%s\";", name);
    expect(16, line, "has 129 characters; the server accepts at most 128");
}

static void test_account_of_the_agent(void)
{
    const char *user = good[14];

    good[14] = "  host = \"192.0.2.11\"; port = 3306; user = \"r_db2\";";
    expect(16, "  password_file = \"%P\"; replication_user = \"r_@\";", "the agent's own");
    good[14] = user;
}

static void test_mysql_mistakes(void)
{
    const char *kind = good[13];

    good[13] = "database = { kind = \"mysql\"; socket = \"/tmp/m.sock\";";
    expect(13, "rebuild = { donate = \"d\"; receive = \"r\"; };", "CLONE");
    expect(16, "  password_file = \"%P\"; replication_user = \"account_of_mha4rdb_that_is@\";",
           "the server allows 32");
    good[13] = kind;
}

static void test_takeover_bound(void)
{
    struct agent_settings settings;
    struct error err = {0};

    CU_ASSERT_EQUAL(read_with(0, NULL, &settings, &err), ERR_OK);
    CU_ASSERT_EQUAL(settings.takeover_most_ms, 0);
    CU_ASSERT_EQUAL(read_with(13, "takeover_most_ms = 1000;", &settings, &err), ERR_OK);
    CU_ASSERT_EQUAL(settings.takeover_most_ms, 1000);
    expect(13, "takeover_most_ms = 5;", "write 1000 or more, or 0 for no bound");
}

static void test_rebuilds_of_postgresql(void)
{
    const char *kind = good[13], *place = good[14], *start = good[17];
    struct agent_settings settings;
    struct error err = {0};

    good[13] = "database = { kind = \"postgresql\"; socket = \"/tmp/.s.PGSQL.5432\";";
    good[14] = "  host = \"192.0.2.11\"; user = \"mha4rdb\";";
    good[17] = "  start = \"a\"; stop = \"c\"; kill = \"d\"; };";
    CU_ASSERT_EQUAL(read_with(13, "rejoin = \"auto\"; rebuild = { receive = \"r\"; };", &settings, &err),
                    ERR_OK);
    expect(13, "rejoin = \"auto\";", "needs the command \"receive\"");
    expect(13, "takeover_most_ms = 2000;", "remote_apply keeps the backlog short at all times; remove it");
    CU_ASSERT_EQUAL(read_with(13, "takeover_most_ms = 0;", &settings, &err), ERR_OK);
    expect(13, "rebuild = { donate = \"d\"; receive = \"r\"; };", "remove \"donate\"");
    good[13] = kind;
    good[14] = place;
    good[17] = start;
}

static void test_files_around_it(void)
{
    struct agent_settings settings;
    struct error err = {0};

    chmod(key_path, 0644);
    CU_ASSERT_EQUAL(read_with(0, NULL, &settings, &err), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, key_path));
    chmod(key_path, 0640);
    chmod(password_path, 0644);
    CU_ASSERT_EQUAL(read_with(0, NULL, &settings, &err), ERR_INVALID);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, password_path));
    chmod(password_path, 0600);
    CU_ASSERT_EQUAL(agent_settings_read("/nowhere/agent.conf", &settings, &err), ERR_IO);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "-c"));
}

#define NODE_AT(host) "{ name = \"db2\"; address = \"" host ":7420\"; },"
#define COMMANDS(start, stop, kill)                                                                 \
    "start = \"systemctl start " start "\"; start_to_follow = \"b\"; stop = \"systemctl stop " stop \
    "\"; kill = \"systemctl kill -s KILL " kill "; systemctl stop " stop "\"; };"

static const struct {
    unsigned number;
    const char *line, *says; /* NULL: nothing */
    enum { PASSES, FAILS_CHECK, NEVER_LOADS } verdict;
} typed[] = {
    {10, NODE_AT("192.0.2.312"), "0 to 255", FAILS_CHECK},
    {10, NODE_AT("192.0.212"), "read as 192.0.0.212", FAILS_CHECK},
    {10, NODE_AT("192.0.2.012"), "read as 192.0.2.10", FAILS_CHECK},
    {10, NODE_AT("192.0.2.007"), "read as 192.0.2.7", PASSES},
    {10, NODE_AT("192.0.2.12 "), "remove spaces", FAILS_CHECK},
    {10, NODE_AT("192.0.2.12/24"), "stray", FAILS_CHECK},
    {10, NODE_AT("[2001:db8:::2]"), "IPv6", FAILS_CHECK},
    {10, NODE_AT("2nd_db.example."), NULL, PASSES},
    {13, "listen = \"192.0.2.011:7420\";", "read as 192.0.2.9", FAILS_CHECK},
    {1, "cluster = \"..\";", "another name", PASSES},
    {4, "data_dir = \"/tmp/x \";", "remove the space", PASSES},
    {15, "host = \"127.0.0.1\"; user = \"mha4rdb\";", "cannot replicate", FAILS_CHECK},
    {18, COMMANDS("pg\\x4015-main", "pg\\x4016-main", "pg\\x4016-main"), "\"stop\" names the unit pg@16-main",
     FAILS_CHECK},
    {18, COMMANDS("mariadb", "mariadb", "mysql"), "\"kill\" names the unit mysql", PASSES},
    {18, COMMANDS("mariadb.service", "'mariadb' --quiet", "mariadb 2>/dev/null"), NULL, PASSES},
    {13, "probe_timeout_ms = 500;", "it belongs in \"database\"", NEVER_LOADS},
    {17, "replication_password_file = \"%P\"; rejoin = \"auto\";", "it belongs at the top level",
     NEVER_LOADS},
    {13, "profile = \"wan\";", "\"profile\": line 7 sets it too", NEVER_LOADS},
};
static unsigned typed_now;

/* As a start and then as -t, in a process of its own: a warning is logged once, and strictness lasts. */
static void read_typed(void)
{
    struct agent_settings settings;
    struct error err;
    int refusals = 0, status;

    if (fork() == 0) {
        if (read_with(typed[typed_now].number, typed[typed_now].line, &settings, &err) && ++refusals)
            fputs(err.text, stderr);
        config_be_strict();
        _exit(refusals + (agent_settings_read(conf, &settings, &err) != ERR_OK));
    }
    wait(&status);
    CU_ASSERT(WIFEXITED(status) && WEXITSTATUS(status) == (int)typed[typed_now].verdict);
}

static void test_typed_by_hand(void)
{
    for (typed_now = 0; typed_now < sizeof typed / sizeof typed[0]; typed_now++) {
        const char *said = capture(read_typed), *says = typed[typed_now].says;
        char place[32];

        snprintf(place, sizeof place, "agent.conf:%u: ", typed[typed_now].number);
        if (says ? strstr(said, says) && strstr(said, place) : !said[0])
            continue;
        printf("\n%s: %s", typed[typed_now].line, said);
        CU_FAIL("another message");
    }
}

int main(void)
{
    char key[66];

    if (!mkdtemp(dir))
        return 1;
    snprintf(conf, sizeof conf, "%s/agent.conf", dir);
    snprintf(key_path, sizeof key_path, "%s/key", dir);
    snprintf(password_path, sizeof password_path, "%s/password", dir);
    memset(key, 'a', 64);
    memcpy(key + 64, "\n", 2);
    write_file(key_path, key, 0640);
    write_file(password_path, "secret\n", 0600);

    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite("agent settings", NULL, NULL);
    CU_add_test(suite, "a good file", test_good_file);
    CU_add_test(suite, "several addresses", test_several_addresses);
    CU_add_test(suite, "typed by hand", test_typed_by_hand);
    CU_add_test(suite, "a site", test_a_site);
    CU_add_test(suite, "choices", test_choices);
    CU_add_test(suite, "what members compare", test_what_members_compare);
    CU_add_test(suite, "what a host inherits", test_a_joining_host_has_room_for_all_it_inherits);
    CU_add_test(suite, "who copies MariaDB", test_who_copies);
    CU_add_test(suite, "three data nodes, MySQL", test_three_data_nodes);
    CU_add_test(suite, "mistakes are named", test_mistakes);
    CU_add_test(suite, "another node's server", test_another_nodes_server);
    CU_add_test(suite, "names of accounts that are too long", test_long_accounts);
    CU_add_test(suite, "a node's account that is the agent's", test_account_of_the_agent);
    CU_add_test(suite, "MySQL copies itself", test_mysql_mistakes);
    CU_add_test(suite, "the bound on a takeover", test_takeover_bound);
    CU_add_test(suite, "rebuilds of PostgreSQL", test_rebuilds_of_postgresql);
    CU_add_test(suite, "the files that it names", test_files_around_it);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    unlink(conf);
    unlink(key_path);
    unlink(password_path);
    rmdir(dir);
    return failures != 0;
}
