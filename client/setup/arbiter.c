#include "client/setup/arbiter.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/host/files.h"
#include "client/setup/render.h"

#define LIST_BEGIN "clusters = ("
#define NEW_ENTRY \
    "{\n        cluster = \"\";\n        node = \"\";\n        key_file = \"\";\n        nodes = ();\n    }"

bool arbiter_conf_next(const char *text, struct arbiter_entry *entry)
{
    if (!conf_next_element(text, "clusters", &entry->element))
        return false;
    text += entry->element.begin + 1;
    entry->cluster[0] = entry->node[0] = entry->key_file[0] = '\0';
    conf_get(text, "cluster", entry->cluster, sizeof entry->cluster);
    conf_get(text, "node", entry->node, sizeof entry->node);
    conf_get(text, "key_file", entry->key_file, sizeof entry->key_file);
    return true;
}

bool arbiter_conf_find(const char *text, const char *cluster, struct arbiter_entry *entry)
{
    *entry = (struct arbiter_entry){0};
    while (arbiter_conf_next(text, entry))
        if (strcmp(entry->cluster, cluster) == 0)
            return true;
    return false;
}

/* As a file of its own, so that no edit copies the other clusters. */
static void render_alone(const char *entry, size_t size, bool is_new, const struct setup_spec *spec,
                         struct text *out)
{
    struct text alone = {0};

    text_add(&alone, LIST_BEGIN "%.*s)", (int)size, entry);
    render_arbiter(&(struct rendering){.spec = spec}, is_new, &alone);
    if (alone.failed)
        out->failed = true;
    else
        text_add_bytes(out, alone.data + strlen(LIST_BEGIN), alone.size - strlen(LIST_BEGIN ")"));
    text_free(&alone);
}

void arbiter_conf_render(const char *text, const struct arbiter_entry *entry, const struct setup_spec *spec,
                         struct text *out)
{
    render_alone(text + entry->element.begin, entry->element.end - entry->element.begin, false, spec, out);
}

bool arbiter_conf_set(struct text *text, const struct setup_spec *spec)
{
    struct arbiter_entry entry;
    struct text value = {0};

    if (arbiter_conf_find(text->data, spec->cluster, &entry)) {
        arbiter_conf_render(text->data, &entry, spec, &value);
    } else if (entry.element.end) {
        entry.element.begin = entry.element.end;
        text_add(&value, ",\n    ");
        render_alone(NEW_ENTRY, strlen(NEW_ENTRY), true, spec, &value);
    } else {
        return false;
    }
    if (value.failed)
        text->failed = true;
    else
        conf_set_element(text, &entry.element, value.data);
    text_free(&value);
    return true;
}

/* ---- by this host's files ---- */

static unsigned port_of(const char *address)
{
    const char *colon = strrchr(address, ':');

    return colon ? (unsigned)strtoul(colon + 1, NULL, 10) : SETUP_PORT;
}

unsigned setup_own_port(const struct setup_spec *spec)
{
    for (unsigned i = 0; i < spec->node_count; i++)
        if (strcmp(spec->nodes[i].name, spec->node) == 0)
            return port_of(spec->nodes[i].address);
    return SETUP_PORT;
}

unsigned setup_arbiter_port(void)
{
    unsigned port = access(FILES_AGENT, F_OK) == 0 ? SETUP_ARBITER_SECOND_PORT : SETUP_PORT;
    char listen[SETUP_ADDRESS_BYTES];
    struct text text = {0};

    if (file_read(FILES_ARBITER, &text, NULL) == ERR_OK &&
        conf_get(text.data, "listen", listen, sizeof listen))
        port = port_of(listen);
    text_free(&text);
    return port;
}

bool setup_arbiter_uses(const char *path, const char *except)
{
    bool uses = strcmp(path, FILES_ARBITER) == 0;
    struct arbiter_entry entry = {0};
    struct text text = {0};

    if (access(path, F_OK) == 0 && file_read(FILES_ARBITER, &text, NULL) == ERR_OK)
        while (!uses && arbiter_conf_next(text.data, &entry))
            uses = strcmp(entry.cluster, except) != 0 && file_is_same(entry.key_file, path);
    text_free(&text);
    return uses;
}

enum error_code setup_arbiter_check_beside(const struct setup_spec *spec, struct error *err)
{
    char listen[SETUP_ADDRESS_BYTES] = "";
    enum error_code code = ERR_OK;
    struct arbiter_entry entry;
    struct text text = {0};

    if (file_read(FILES_ARBITER, &text, NULL) == ERR_OK) {
        conf_get(text.data, "listen", listen, sizeof listen);
        if (arbiter_conf_find(text.data, spec->cluster, &entry))
            code = error_set(
                err, ERR_REFUSED,
                "this host is the arbiter of a cluster named \"%s\"; first run: mhactl leave --cluster %s",
                spec->cluster, spec->cluster);
        else if (port_of(listen) == setup_own_port(spec) &&
                 (strncmp(listen, "0.0.0.0:", 8) == 0 || strncmp(listen, "[::]:", 5) == 0 ||
                  listen[0] == '*'))
            code = error_set(
                err, ERR_REFUSED,
                "this host's arbiter listens on %s, so an agent needs another port: %smhactl join ... "
                "--address ADDRESS:%d",
                listen,
                spec->role == SETUP_FIRST ? "start the cluster on another host, and add this one with " : "",
                SETUP_ARBITER_SECOND_PORT);
    }
    text_free(&text);
    return code;
}
