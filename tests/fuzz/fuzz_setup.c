/* The files that setup reads and edits, and what servers and their programs tell it (client/setup/,
 * common/base/edit.h, db/access_rules.h). fuzz: runs=3000 max_len=1000 */
#include <string.h>

#include "client/setup/arbiter.h"
#include "client/setup/carry/carry.h"
#include "client/setup/galera/galera.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/postgres/postgresql.h"
#include "client/setup/services/service.h"
#include "client/setup/vip/vips.h"
#include "common/base/edit.h"
#include "db/access_rules.h"
#include "tests/fuzz/fuzz.h"

static struct setup_spec spec;
static struct setup_host host = {.server = &db_postgresql};
static const struct rendering rendering = {&spec, &host, &(struct server_facts){0}};

static void render_hba(struct text *text)
{
    postgresql_render_hba(&rendering, text);
}

static void render_start(struct text *text)
{
    postgresql_render_start("manual", text);
}

static void set_option(struct text *text)
{
    option_set(text, "port", "3307");
}

static void set_setting(struct text *text)
{
    char value[2048];

    if (!conf_get(text->data, "database.socket", value, sizeof value)) /* a broken value has no one end */
        conf_set_string(text, "database.socket", "a\"b");
}

static void check_edit(const char *file, void (*edit)(struct text *))
{
    struct text once = {0}, twice = {0};

    text_add(&once, "%s", file);
    edit(&once);
    text_add(&twice, "%s", once.data ?: "");
    edit(&twice);
    FUZZ_CHECK(strcmp(once.data ?: "", twice.data ?: "") == 0, "to run setup again changes nothing");
    conf_set(&once, "database.socket", "1");
    conf_remove(&once, "database.socket");
    postgresql_remove_marked(&twice);
    text_free(&once);
    text_free(&twice);
}

static void check_rules(const char *file)
{
    struct text rules = {0};

    access_rules_read(file, (const char *const[]){"mha4rdb", NULL}, &rules);
    FUZZ_CHECK(!access_rules_missing(rules.data, rules.data), "a host has its own rules");
    access_rules_lost(rules.data, "", rules.data);
    access_rules_rejecting(rules.data, "");
    access_rules_shown(rules.data);
    text_free(&rules);
}

/* Root writes this unit's file from folders that the server names. */
static void check_unit(const char *folders)
{
    struct text unit = {0};

    postgresql_render_receive(&host, folders, &unit);
    FUZZ_CHECK(!strchr(unit.data, '\r') && !strstr(unit.data, "\nExec"), "a folder adds no line");
    text_free(&unit);
}

static void carry_settings(const char *text)
{
    const enum catalogue_server servers[] = {CATALOGUE_MARIADB, CATALOGUE_MYSQL, CATALOGUE_POSTGRESQL};
    const struct carry_host own = {servers[strlen(text) % 3], text, "", "", .memory_mb = 512};
    struct carry carry = {0};
    struct words primary;
    struct error err;

    if (words_read(&primary, text))
        carry_decide(&primary, &own, &carry, &err);
    carry_free(&carry);
    words_free(&primary);
}

/* libconfig loses a string at a syntax error. */
const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void)
{
    return "leak:libconfig.so\n";
}

static void take_offers(const char *text)
{
    for (const struct service *service = services; service->name; service++) {
        struct text file = {0}, left_out = {0};
        struct error err;

        text_add(&file, "revoked = ( \"ann\" );\nbeanstalk = { };\n");
        service_settings_take(
            text, &(struct service_move){&service->keys, "10.0.0.1", "::2", &file, &left_out}, &err);
        FUZZ_CHECK(!conf_get(file.data, "donate", (char[1024]){0}, 1024), "an offer sets no command");
        text_free(&file);
        text_free(&left_out);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    void (*const edits[])(struct text *) = {render_hba, render_start, postgresql_render_include, set_option,
                                            set_setting};
    char *text = fuzz_string(data, size), value[PROFILE_VERSION_BYTES];

    for (unsigned i = 0; i < sizeof edits / sizeof edits[0]; i++)
        check_edit(text, edits[i]);
    check_rules(text);
    check_unit(text);
    carry_settings(text);
    take_offers(text);
    option_get(text, "ssl_cert", value, sizeof value);
    conf_get(text, "clusters.0.node", value, sizeof value);
    find_setting(text, "socket", value, sizeof value);
    db_profile_identify(text, value);
    arbiter_conf_find(text, "shop", &(struct arbiter_entry){0});
    vips_read_entry(text, 1, &(struct vip_entry){0});
    galera_read_answers(text, &(struct setup_galera_host){0});
    galera_read_description(text, &(struct setup_galera){0});
    free(text);
    return 0;
}
