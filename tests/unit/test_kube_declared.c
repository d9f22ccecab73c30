/* spec.databases, spec.accounts and spec.initSQL: the SQL that is due, its input, and the operator's part. */
#include "common/base/run.h"
#include "golden.h"
#include "kube/api/sieve.h"
#include "kube/declared/dialect.h"
#include "kube/declared/input.h"
#include "kube/declared/steps.h"
#include "kube/pod/engine.h"
#include "kube_fixture.h"

#define S_TO_US 1000000ull
#define MARK "'0123456789abcdef7983542ede570e44e3095969771c503a'" /* of "secret", by Python's pbkdf2_hmac */
#define READER "{'accounts': [{'name': 'ro', 'grants': [{'database': 'app', 'access': 'read'}]}]}"
#define ACCOUNT_ROW(name, found) \
    "{'kind': 'account', 'account': '" name "', 'database': '', 'access': '', 'found': " found "}"
#define GRANT_ROW(name, access, found) \
    "{'kind': 'grant', 'account': '" name "', 'database': 'app', 'access': '" access "', 'found': " found "}"

#define HELD_ROW(pattern, found) \
    "{'kind': 'held', 'account': 'ro', 'database': '" pattern "', 'found': '" found "'}"

static struct text out;

static json_t *make_spec(const char *engine)
{
    return json_pack("{s:s s:{s:s s:s}}", "engine", engine, "application", "user", "app", "database", "app");
}

/* Leaves their SQL, or why they are refused, in `out`. */
static const char *list_steps(const char *engine, const char *declared_text, const char *rows_text)
{
    static char whats[1024];
    json_auto_t *spec = make_spec(engine);
    json_auto_t *declared = parse(declared_text);
    json_auto_t *rows = parse(rows_text);
    json_auto_t *passwords = parse("{'ro': {'password': 'secret'}}");
    json_auto_t *steps = declared_steps(&(struct declarations){spec, declared, passwords, "unknown"}, rows);
    json_t *step;
    size_t i;

    CU_ASSERT_FATAL(declared && rows);
    text_clear(&out);
    text_add(&out, "%s", "");
    whats[0] = '\0';
    json_array_foreach (steps, i, step) {
        text_append(whats, sizeof whats, "%s%s", i ? "; " : "", object_text(step, "what"));
        text_add(&out, "%s%s", object_text(step, "sql"), object_text(step, "refusal"));
    }
    return whats;
}

static void compare_dialect(const char *engine)
{
    const char *account = "O'b\"`-%", *database = "My_\"'`%?{account}";
    json_auto_t *spec = make_spec(engine);
    json_auto_t *declared = json_pack("{s:[{s:s s:[{s:s s:s}]}] s:[{s:s s:s s:[s]}]}", "accounts", "name",
                                      account, "grants", "database", "app", "access", "write", "databases",
                                      "name", database, "owner", account, "extensions", "uuid-ossp");
    json_auto_t *passwords = json_pack("{s:{s:s}}", account, "password", "it's \"a\\b\" ^{account}");
    json_auto_t *rows = parse("[" ACCOUNT_ROW("old", "''") ", " GRANT_ROW(
        "old", "read", "'SELECT'") ", " GRANT_ROW("old", "owner", "'DROP'") "]");
    json_auto_t *steps = declared_steps(&(struct declarations){spec, declared, passwords, "unknown"}, rows);
    json_t *step;
    size_t i;

    text_clear(&out);
    dialect_begin(engine_of(spec), &out);
    json_array_foreach (steps, i, step)
        text_add(&out, "\n==== %s [%s]\n%s", object_text(step, "what"), object_text(step, "database"),
                 object_text(step, "sql"));
    golden_compare("tests/unit/rendered_golden", SPRINTF("declared_%s.txt", engine), out.data);
    CU_ASSERT_FALSE(text_has_any(
        out.data, ARGV("DROP DATABASE", "DROP EXTENSION", "DROP OWNED", "DROP USER", "DROP ROLE")));
}

static void test_each_servers_sql(void)
{
    compare_dialect("mariadb");
    compare_dialect("mysql");
    compare_dialect("postgresql");
}

static void test_only_what_differs_is_due(void)
{
    CU_ASSERT_STRING_EQUAL(list_steps("mysql", "{}", "[]"), "");
    CU_ASSERT_STRING_EQUAL(
        list_steps("mysql", READER, "[]"),
        "create the ledger of declarations; create the account ro; set the password of ro; "
        "give ro read access to the database app");
    CU_ASSERT_STRING_EQUAL(
        list_steps("mysql", READER,
                   "[" ACCOUNT_ROW("ro", MARK) ", " GRANT_ROW("ro", "read", "'INSERT,SHOW VIEW,SELECT'") "]"),
        "");
    CU_ASSERT_STRING_EQUAL(
        list_steps("mysql", READER,
                   "[" ACCOUNT_ROW("ro", "'p0'") ", " GRANT_ROW("ro", "read", "'SELECT'") "]"),
        "set the password of ro; give ro read access to the database app");
    CU_ASSERT_PTR_NOT_NULL(strstr(out.data, "'GRANT ', 'SHOW VIEW',"));
    /* Its Secret cannot be read. */
    CU_ASSERT_STRING_EQUAL(
        list_steps("mysql", "{'accounts': [{'name': 'etl'}]}", "[" ACCOUNT_ROW("etl", "'p0'") "]"), "");
}

/* A server with a history of passwords would refuse it. */
static void test_a_password_is_not_set_twice(void)
{
    static const char declared[] = "{'accounts': [{'name': 'ro'}]}";
    char mark[65] = "";

    list_steps("mysql", declared, "[" ACCOUNT_ROW("ro", "''") "]");
    CU_ASSERT_FATAL(strstr(out.data, "mark = '") &&
                    sscanf(strstr(out.data, "mark = '"), "mark = '%64[^']", mark) == 1);
    CU_ASSERT_STRING_EQUAL(list_steps("mysql", declared, SPRINTF("[" ACCOUNT_ROW("ro", "'%s'") "]", mark)),
                           "");
    mark[0] = 'x';
    CU_ASSERT_STRING_EQUAL(list_steps("mysql", declared, SPRINTF("[" ACCOUNT_ROW("ro", "'%s'") "]", mark)),
                           "set the password of ro");
}

static void test_only_what_was_declared_is_taken_back(void)
{
    list_steps("mysql", READER, "[" GRANT_ROW("ro", "write", "'SELECT,SHOW VIEW,INSERT,CREATE,DELETE'") "]");
    CU_ASSERT_PTR_NOT_NULL(strstr(out.data, "'REVOKE ', 'INSERT,DELETE',"));
    list_steps("mysql", "{}", "[" ACCOUNT_ROW("ro", "null") ", " GRANT_ROW("ro", "read", "'INSERT'") "]");
    CU_ASSERT_FALSE(text_has_any(out.data, ARGV("REVOKE", "LOCK")));
}

static bool is_refused(const char *rows)
{
    list_steps("mysql", "{'accounts': [{'name': 'ro', 'grants': [{'database': 'a_b', 'access': 'read'}]}]}",
               rows);
    CU_ASSERT_PTR_NOT_NULL(strstr(out.data, "CREATE TABLE IF NOT EXISTS"));
    return !strstr(out.data, "'GRANT '");
}

static void test_no_grant_hides_another(void)
{
    CU_ASSERT(is_refused("[" HELD_ROW("a_b", "SELECT,INSERT,DROP") "]"));
    CU_ASSERT_PTR_NOT_NULL(strstr(out.data, "GRANT INSERT,DROP ON `a\\_b`.* TO 'ro'@'%'"));
    CU_ASSERT(is_refused("[" HELD_ROW("%", "INSERT") "]") &&
              is_refused("[" HELD_ROW("a\\\\_%", "INSERT") "]"));
    CU_ASSERT(!is_refused("[" HELD_ROW("a\\\\_b", "INSERT") "]") &&
              !is_refused("[" HELD_ROW("a_", "INSERT") "]") && !is_refused("[" HELD_ROW("*_", "INSERT") "]"));
    /* Nothing is lost. */
    CU_ASSERT(!is_refused("[" HELD_ROW("%", "SELECT") "]"));
    CU_ASSERT(!is_refused("[" HELD_ROW("a_b", "INSERT") ", " HELD_ROW("a\\\\_b", "INSERT") "]"));
    /* It was made after ours. */
    list_steps("mysql", READER,
               "[" GRANT_ROW("ro", "read", "'SELECT,SHOW VIEW'") ", " HELD_ROW("a%", "INSERT") "]");
    CU_ASSERT_PTR_NOT_NULL(strstr(out.data, "GRANT INSERT ON `app`.*"));
    CU_ASSERT_STRING_EQUAL(list_steps("mysql", "{}", "[" HELD_ROW("a_b", "INSERT") "]"), "");
}

static void test_an_owner_may_use_all_tables(void)
{
    CU_ASSERT(strstr(list_steps("postgresql", "{'databases': [{'name': 'x', 'owner': 'app'}]}", "[]"),
                     "prepare owner access to the database x") &&
              strstr(out.data, "pg_database_owner"));
    CU_ASSERT(
        strstr(list_steps("postgresql",
                          "{'accounts': [{'name': 'm', 'grants': [{'database': 'app', 'access': 'all'}]}]}",
                          "[]"),
               "prepare owner access to the database app") != NULL);
    CU_ASSERT(!strstr(
        list_steps("postgresql",
                   "{'accounts': [{'name': 'm', 'grants': [{'database': 'x', 'access': 'all'}]}]}", "[]"),
        "owner"));
}

static void test_the_application_is_left_alone(void)
{
    for (const char *const *engine = ARGV("mariadb", "postgresql"); *engine; engine++) {
        CU_ASSERT_STRING_EQUAL(
            list_steps(*engine, "{'accounts': [{'name': 'app'}], 'databases': [{'name': 'app'}]}", "[]"), "");
        list_steps(*engine, "{}",
                   "[" ACCOUNT_ROW("app", "'p1'") ", " GRANT_ROW("app", "owner", "'SELECT'") "]");
        CU_ASSERT_FALSE(text_has_any(out.data, ARGV("REVOKE", "ALTER")));
    }
}

static const char *take_password(const char *coded)
{
    static char password[INPUT_PASSWORD_BYTES];
    static struct error err;
    json_auto_t *secret = json_pack("{s:{s:s}}", "data", "a.key", coded);

    return input_take_password(secret, "a.key", password, &err) == ERR_OK ? password : err.text;
}

static void test_passwords(void)
{
    char longest[345] = "";

    CU_ASSERT_STRING_EQUAL(take_password("YQ=="), "a");
    CU_ASSERT_STRING_EQUAL(take_password("w6kgJw=="), "é '");
    CU_ASSERT_PTR_NOT_NULL(strstr(take_password(""), "nothing under the key a.key"));
    CU_ASSERT_PTR_NOT_NULL(strstr(take_password("YWIK"), "line break"));
    CU_ASSERT_PTR_NOT_NULL(strstr(take_password("77u/YQ=="), "byte order mark"));
    CU_ASSERT_PTR_NOT_NULL(strstr(take_password("YQBiAA=="), "not UTF-8"));
    CU_ASSERT_PTR_NOT_NULL(strstr(take_password("6Q=="), "not UTF-8"));
    while (strlen(longest) < 340)
        strcat(longest, "YWFh");
    CU_ASSERT_EQUAL(strspn(take_password(longest), "a"), 255);
    CU_ASSERT_PTR_NOT_NULL(strstr(take_password(strcat(longest, "YQ==")), "more than 255"));
}

static void test_scripts(void)
{
    json_auto_t *map = parse("{'data': {'b.sql': '\\ufeffB', '10.sql': 'A', 'c': ''}}");
    json_auto_t *wanted =
        parse("[{'name': '10.sql', 'sql': 'A'}, {'name': 'b.sql', 'sql': 'B'}, {'name': 'c', 'sql': ''}]");
    json_auto_t *scripts = json_array();
    struct error err;

    CU_ASSERT(input_take_scripts(NULL, scripts, &err) == ERR_INVALID && strstr(err.text, "is empty"));
    CU_ASSERT(input_take_scripts(map, scripts, &err) == ERR_OK && json_equal(scripts, wanted));
    object_put(map, "data.wide", json_stringn("D\0O\0", 4));
    CU_ASSERT(input_take_scripts(map, scripts, &err) == ERR_INVALID && strstr(err.text, "wide is not UTF-8"));
    set(map, "binaryData.old", "'6Q=='");
    CU_ASSERT(input_take_scripts(map, scripts, &err) == ERR_INVALID && strstr(err.text, "old is not UTF-8"));
}

static void test_the_schedule(void)
{
    struct declared_schedule schedule = {0};
    json_auto_t *good = declared_result(NULL, "a", "");
    json_auto_t *once = declared_result(good, "a", "no");
    json_auto_t *twice = declared_result(once, "a", "no");
    json_auto_t *other = declared_result(good, "b", "no");

    CU_ASSERT(!object_at(once, "trouble") && object_at(twice, "trouble") && object_at(other, "trouble"));
    CU_ASSERT(!declared_is_due(&schedule, false, "", 0) &&
              !declared_is_due(&schedule, false, "", 9 * S_TO_US));
    CU_ASSERT(!declared_is_due(&schedule, true, "", 10 * S_TO_US) &&
              declared_is_due(&schedule, true, "", 12 * S_TO_US));
    declared_ended(&schedule, true, 12 * S_TO_US);
    CU_ASSERT(!declared_is_due(&schedule, true, "", 900 * S_TO_US) &&
              declared_is_due(&schedule, true, "a", 900 * S_TO_US));
    declared_ended(&schedule, false, 900 * S_TO_US);
    CU_ASSERT(!declared_is_due(&schedule, true, "a", 900 * S_TO_US) &&
              declared_is_due(&schedule, true, "a", 901 * S_TO_US));
    declared_ended(&schedule, true, 901 * S_TO_US);
    CU_ASSERT(!declared_is_due(&schedule, true, "a", 920 * S_TO_US) &&
              declared_is_due(&schedule, true, "a", 921 * S_TO_US));
}

static const json_t *find_rule(const char *resource)
{
    return object_find(object_at(stored("Role", "shop-mha4rdb"), "rules"), "resources.0", resource);
}

static void report_applied(void)
{
    char digest[DECLARED_DIGEST_BYTES];

    declared_digest(object_at(plan, "declared"), digest);
    object_put(leader, "declared", declared_result(NULL, digest, ""));
}

static void test_the_operator_passes_it_on(void)
{
    json_auto_t *wanted = parse("['shop-account-my-app', 'vault']");

    begin(3);
    CU_ASSERT(json_is_object(object_at(plan, "declared")) && !find_rule("secrets"));
    set(cluster.resource, "spec.application", "{'user': 'app', 'database': 'app'}");
    set(cluster.resource, "spec.accounts",
        "[{'name': 'My_App%', 'grants': [{'database': 'x'}]}, {'name': 'etl', 'passwordSecretName': "
        "'vault'}, {'name': 'app'}]");
    EXPECT("");
    CU_ASSERT(json_equal(object_at(find_rule("secrets"), "resourceNames"), wanted) &&
              !stored("Secret", "vault"));
    CU_ASSERT(object_is(stored("Secret", "shop-account-my-app"), "stringData.username", "My_App%") &&
              object_is(stored("Secret", "shop-account-my-app"), "stringData.database", "x"));
    CU_ASSERT(says("UpToDate", "ProgramsTooOld", "set spec.programsImage to mha4rdb:1"));
    set(leader, "declared", "{}");
    EXPECT("");
    CU_ASSERT(says("UpToDate", "Declaring", ""));
    report_applied();
    EXPECT("");
    CU_ASSERT(says("UpToDate", "UpToDate", ""));
    set(leader, "declared.trouble", "'no such database'");
    pass_seconds(35);
    CU_ASSERT(says("Stalled", "DeclarationFailed", "no such database"));

    set(cluster.resource, "spec.accounts", "[{'name': 'a_b'}, {'name': 'A-b'}]");
    EXPECT("");
    report_applied();
    EXPECT("");
    CU_ASSERT(says("UpToDate", "DeclarationFailed", "a_b and A-b") && !find_rule("secrets"));
    set(cluster.resource, "spec.accounts", "[]");
    EXPECT("");
    CU_ASSERT(says("UpToDate", "Declaring", ""));
    object_put(leader, "declared", declared_under_way());
    EXPECT("");
    CU_ASSERT(says("UpToDate", "Declaring", ""));
    report_applied();
    EXPECT("");
    CU_ASSERT(says("UpToDate", "UpToDate", ""));
    end();
}

static bool plans_init_sql(void)
{
    EXPECT("");
    return object_at(plan, "initSQL") != NULL;
}

static void test_init_sql_is_for_new_clusters(void)
{
    begin(3);
    set(cluster.resource, "spec.initSQL", "{'configMapName': 'schema'}");
    CU_ASSERT_FALSE(plans_init_sql());

    json_object_clear(cluster.objects);
    json_object_clear(reports);
    json_object_clear(leader);
    CU_ASSERT(plans_init_sql() && !object_flag(plan, "initSQL.due"));
    for (int i = 0; i < 3; i++) {
        CU_ASSERT(plans_init_sql() && !object_flag(plan, "initSQL.due"));
        start_pod(i);
        set(reports, names[i], "{'uid': 'p', 'formation': 1, 'member': false}");
    }
    CU_ASSERT(plans_init_sql() && object_flag(plan, "initSQL.due"));
    set(reports, "shop-0.declared.initSQL", "'a syntax error'");
    pass_seconds(35);
    CU_ASSERT(says("Stalled", "InitSQLFailed", "a syntax error"));

    set(cluster.resource, "spec.restore", "{'cluster': 'old'}");
    turn();
    CU_ASSERT_PTR_NULL(object_at(plan, "initSQL"));
    json_object_del(object_at(cluster.resource, "spec"), "restore");
    set(reports, "shop-2.member", "true"); /* a restored snapshot */
    turn();
    CU_ASSERT_PTR_NULL(object_at(plan, "initSQL"));
    end();
}

/* "": it is accepted. */
static const char *check_spec(void)
{
    static struct error err;
    json_auto_t *bare = NULL;

    turn();
    cluster_read(&cluster);
    bare = plan_make(&cluster);
    if (refusal_check(&cluster, bare, &err) == ERR_OK)
        err.text[0] = '\0';
    cluster_free(&cluster);
    return err.text;
}

static void note_weight(void *weight, json_t *event)
{
    *(long long *)weight = object_number(event, "object." SIEVE_WEIGHT);
}

static void test_every_accepted_plan_can_be_read(void)
{
    long long weight = 0;
    struct sieve sieve = {.paths = "data", .take_document = note_weight, .context = &weight};
    json_auto_t *grants = json_array();
    json_t *accounts = json_array();

    begin(3);
    set(cluster.resource, "spec.application", "{'user': 'app', 'database': 'app'}");
    for (int i = 0; i < 100; i++)
        json_array_append_new(grants,
                              json_pack("{s:o s:s}", "database", json_sprintf("d%d", i), "access", "read"));
    object_put(cluster.resource, "spec.accounts", accounts);
    while (json_array_size(accounts) < 20 && !check_spec()[0]) {
        json_auto_t *event = NULL;
        json_auto_t *text = NULL;

        event = json_pack("{s:O}", "object", stored("ConfigMap", "shop-plan"));
        text = object_dump(event);
        CU_ASSERT(sieve_feed(&sieve, json_string_value(text), json_string_length(text)));
        CU_ASSERT(weight > 0 && weight < SIEVE_FIELD_MAX);
        json_array_append_new(accounts,
                              json_pack("{s:o s:O}", "name", json_sprintf("a%zu", json_array_size(accounts)),
                                        "grants", grants));
    }
    CU_ASSERT(json_array_size(accounts) > 10 && strstr(check_spec(), "declare fewer"));
    end();
}

static void test_too_many_grants_stop_no_repair(void)
{
    json_auto_t *stand_in = NULL;

    begin(3);
    set(cluster.resource, "spec.application", "{'user': 'app', 'database': 'app'}");
    set(cluster.resource, "spec.accounts",
        "[{'name': 'web', 'grants': [{'database': 'd', 'access': 'read'}]}]");
    pass_seconds(3);
    for (int i = 0; i < 3000; i++)
        json_array_append_new(object_at(cluster.resource, "spec.accounts.0.grants"),
                              json_pack("{s:o s:s}", "database", json_sprintf("d%d", i), "access", "read"));
    cluster_read(&cluster);
    CU_ASSERT(refusal_check(&cluster, plan, &(struct error){0}) == ERR_INVALID);
    stand_in = refusal_stand_in(&cluster);
    CU_ASSERT(stand_in &&
              json_equal(object_at(stand_in, "accounts"), object_at(cluster.plan, "declared.accounts")));
    CU_ASSERT_EQUAL(json_array_size(object_at(stand_in, "accounts.0.grants")), 1);
    cluster_free(&cluster);
    end();
}

static void test_init_sql_must_reach_the_replicas(void)
{
    begin(3);
    set(cluster.resource, "spec.application", "{'user': 'app', 'database': 'Test'}");
    set(cluster.resource, "spec.engine", "'mariadb'");
    set(cluster.resource, "spec.initSQL", "{'text': 'DO 0'}");
    CU_ASSERT_STRING_EQUAL(check_spec(), ""); /* it never runs on this one */
    json_object_clear(cluster.objects);
    json_object_clear(reports);
    json_object_clear(leader);
    CU_ASSERT_PTR_NOT_NULL(strstr(check_spec(), "another application.database"));
    set(cluster.resource, "spec.engine", "'galera'");
    CU_ASSERT_PTR_NOT_NULL(strstr(check_spec(), "another application.database"));
    set(cluster.resource, "spec.engine", "'mysql'");
    CU_ASSERT_STRING_EQUAL(check_spec(), "");
    end();
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("declarations", NULL, NULL);
    CU_add_test(suite, "each server's SQL", test_each_servers_sql);
    CU_add_test(suite, "only what differs is due", test_only_what_differs_is_due);
    CU_add_test(suite, "a password is not set twice", test_a_password_is_not_set_twice);
    CU_add_test(suite, "only what was declared is taken back", test_only_what_was_declared_is_taken_back);
    CU_add_test(suite, "the application is left alone", test_the_application_is_left_alone);
    CU_add_test(suite, "no grant hides another", test_no_grant_hides_another);
    CU_add_test(suite, "an owner may use all tables", test_an_owner_may_use_all_tables);
    CU_add_test(suite, "passwords", test_passwords);
    CU_add_test(suite, "scripts", test_scripts);
    CU_add_test(suite, "the schedule", test_the_schedule);
    CU_add_test(suite, "the operator passes it on", test_the_operator_passes_it_on);
    CU_add_test(suite, "initSQL is for new clusters", test_init_sql_is_for_new_clusters);
    CU_add_test(suite, "every accepted plan can be read", test_every_accepted_plan_can_be_read);
    CU_add_test(suite, "too many grants stop no repair", test_too_many_grants_stop_no_repair);
    CU_add_test(suite, "initSQL must reach the replicas", test_init_sql_must_reach_the_replicas);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    text_free(&out);
    return failures ? 1 : 0;
}
