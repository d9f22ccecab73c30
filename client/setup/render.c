#include "client/setup/render.h"

#include <stdarg.h>
#include <string.h>

#include "client/setup/carry/carry.h"
#include "client/setup/tls/tls.h"
#include "client/setup/vip/vips.h"
#include "common/base/edit.h"

static void __attribute__((format(printf, 3, 4)))
set_format(struct text *text, const char *name, const char *format, ...)
{
    char value[2 * SETUP_PATH_BYTES];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(value, sizeof value, format, arguments);
    va_end(arguments);
    conf_set_string(text, name, value);
}

/* ---- agent.conf and arbiter.conf ---- */

/* The list `nodes`, laid out as in the samples. */
static void set_nodes(const struct setup_spec *spec, const char *name, const char *indent, struct text *text)
{
    struct text list = {0};

    if (spec->node_count == 0)
        return;
    text_add(&list, "(\n");
    for (unsigned i = 0; i < spec->node_count; i++) {
        const struct setup_node *node = &spec->nodes[i];
        text_add(&list, "%s    { name = \"%s\"; address = \"%s\";%s%s }%s\n", indent, node->name,
                 node->address, node->arbiter ? " arbiter = true;" : "", node->joins ? " joins = true;" : "",
                 i + 1 < spec->node_count ? "," : "");
    }
    text_add(&list, "%s)", indent);
    text->failed = text->failed || list.failed;
    if (!list.failed)
        conf_set(text, name, list.data);
    text_free(&list);
}

static void set_settings(const struct setup_spec *spec, const char *prefix, struct text *text)
{
    char name[2 * SETUP_NAME_BYTES];

    for (unsigned i = 0; i < spec->setting_count; i++) {
        snprintf(name, sizeof name, "%s%s", prefix, spec->settings[i].name);
        conf_set(text, name, spec->settings[i].value);
    }
}

/* In the place of the sample's comments, if there are any. */
static void set_site(const struct site *site, const char *prefix, struct text *text)
{
    if (site->name[0]) {
        text_replace(text, "# site = ", "site = ");
        conf_set_string(text, SPRINTF("%ssite", prefix), site->name);
    }
    if (site->distant) {
        text_replace(text, "# distant = ", "distant = ");
        conf_set(text, SPRINTF("%sdistant", prefix), "true");
    }
}

/* The sample follows MariaDB's commands with MySQL's, as a comment. */
static void drop_other_commands(struct text *text)
{
    char *kill = text->data ? strstr(text->data, "\n    kill = ") : NULL;
    char *begin = kill ? strchrnul(kill + 1, '\n') : NULL, *end = begin;

    while (end && strncmp(end, "\n    #", 6) == 0)
        end = strchrnul(end + 1, '\n');
    if (begin) {
        memmove(begin, end, strlen(end) + 1);
        text->size = strlen(text->data);
    }
}

static void set_port(const struct setup_host *host, unsigned number, struct text *text)
{
    char port[16];

    snprintf(port, sizeof port, "%u", number);
    conf_set(text, "database.port", port);
    if (host->server == &db_postgresql && number != host->port) /* .s.PGSQL.5432 */
        set_format(text, "database.socket", "%.*s.%u", (int)(strrchr(host->socket, '.') - host->socket),
                   host->socket, number);
}

static void set_database(const struct setup_host *host, unsigned number, struct text *text)
{
    if (host->server == &db_mysql) /* the other kinds have samples of their own */
        conf_set_string(text, "database.kind", db_mysql.name);
    conf_set_string(text, "database.host", host->address);
    if (host->server->queue_only)
        return;
    conf_set_string(text, "database.socket", host->socket);
    set_port(host, number, text);
    set_format(text, "database.start", "systemctl start %s", host->unit);
    set_format(text, "database.stop", "systemctl stop %s", host->unit);
    set_format(text, "database.kill", "systemctl kill --signal=KILL %s; systemctl stop %s", host->unit,
               host->unit);
    if (host->server == &db_mysql) {
        conf_remove(text, "database.start_to_follow");
        drop_other_commands(text);
        conf_remove(text, "rebuild.donate");
        conf_remove(text, "rebuild.receive");
    }
}

/* One of the lists beside vip.address, unless it is empty. */
static void set_vip_list(const struct setup_spec *spec, const char *name, bool readers, struct text *text)
{
    char list[SETUP_VIPS_MAX * SETUP_NAME_BYTES] = "";

    for (unsigned i = 1; i < spec->vip_count; i++)
        if (spec->vips[i].reader == readers)
            text_append(list, sizeof list, "%s\"%s\"", list[0] ? ", " : "[", spec->vips[i].address);
    if (!list[0])
        return;
    text_append(list, sizeof list, "]");
    conf_set(text, name, list);
}

static void set_vips(const struct setup_spec *spec, struct text *text)
{
    if (spec->no_vip) {
        conf_remove(text, "vip");
        return;
    }
    conf_set_string(text, "vip.address", spec->vips[0].address);
    set_vip_list(spec, "vip.additional", false, text);
    set_vip_list(spec, "vip.readers", true, text);
    /* Hosts that join inherit it. */
    if (spec->role == SETUP_FIRST && vip_is_routed(&spec->vips[0]))
        conf_set(text, "vip.bgp", "true");
}

void render_agent(const struct rendering *rendering, bool sample, struct text *text)
{
    const struct setup_spec *spec = rendering->spec;

    if (sample) {
        conf_set_string(text, "cluster", spec->cluster);
        conf_set_string(text, "node", spec->node);
        set_site(&spec->site, "", text);
        set_format(text, "key_file", "/etc/mha4rdb/%s.key", spec->cluster);
        set_vips(spec, text);
        set_database(rendering->host, carry_port(spec, rendering->host), text);
    } else if (spec->configuration) {
        set_port(rendering->host, carry_port(spec, rendering->host), text);
    }
    set_nodes(spec, "nodes", "", text);
    set_settings(spec, "", text);
    if (spec->tls.declined)
        conf_remove(text, TLS_CA_SETTING);
}

void render_arbiter(const struct rendering *rendering, bool sample, struct text *text)
{
    const struct setup_spec *spec = rendering->spec;

    if (sample) {
        conf_set_string(text, "clusters.0.cluster", spec->cluster);
        conf_set_string(text, "clusters.0.node", spec->node);
        set_site(&spec->site, "clusters.0.", text);
        set_format(text, "clusters.0.key_file", "/etc/mha4rdb/%s.key", spec->cluster);
    }
    set_nodes(spec, "clusters.0.nodes", "        ", text);
    set_settings(spec, "clusters.0.", text);
}

void render_vipd(const struct rendering *rendering, struct text *text)
{
    const struct setup_spec *spec = rendering->spec;
    char list[SETUP_VIPS_MAX * 3 * SETUP_NAME_BYTES] = "(\n";

    for (unsigned i = 0; i < spec->vip_count; i++) {
        const struct setup_vip *vip = &spec->vips[i];
        text_append(list, sizeof list, "    { address = \"%s/%u\"; interface = \"\"; }%s", vip->address,
                    vip->prefix, i + 1 < spec->vip_count ? ",\n" : "\n)");
    }
    conf_set(text, "addresses", list);
    for (unsigned i = 0; i < spec->vip_count; i++) { /* a name may need escapes */
        char key[32];
        snprintf(key, sizeof key, "addresses.%u.interface", i);
        conf_set_string(text, key, spec->vips[i].interface);
    }
}
