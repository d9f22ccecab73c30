#include "agent/api/compare/compare_catalogue.h"

#include <stdio.h>
#include <string.h>

#include "agent/vip/settings.h"
#include "common/base/quote.h"
#include "db/profile.h"

#define NAME_BYTES 64

struct server_setting {
    char name[NAME_BYTES], value[CATALOGUE_VALUE_BYTES];
};

static const Mha__CheckFacts *facts_of(const struct compare_node *node)
{
    const Mha__CheckFacts *facts = node->reply ? node->reply->facts : NULL;

    return facts && facts->server_settings[0] && db_profile_find(facts->server_kind) ? facts : NULL;
}

/* Reads the next "name=value" line at *at that fits. false: there is none. */
static bool next_setting(const char **at, struct server_setting *out)
{
    while (**at) {
        const char *line = *at;
        size_t length = strcspn(line, "\n"), name = strcspn(line, "=\n");
        *at += length + (line[length] == '\n');
        if (name == length || name >= sizeof out->name || length - name > sizeof out->value)
            continue;
        snprintf(out->name, sizeof out->name, "%.*s", (int)name, line);
        snprintf(out->value, sizeof out->value, "%.*s", (int)(length - name - 1), line + name + 1);
        return true;
    }
    return false;
}

static bool find_setting(const char *report, const char *name, struct server_setting *out)
{
    while (next_setting(&report, out))
        if (strcmp(out->name, name) == 0)
            return true;
    return false;
}

/* Whose values the others are to take: the primary's, which clients have now; else the first one's. */
static const struct compare_node *reference_of(const struct compare_input *input)
{
    const struct compare_node *found = NULL;

    for (unsigned i = 0; i < input->count; i++)
        if (facts_of(&input->nodes[i]) && (!found || strcmp(input->nodes[i].name, input->primary) == 0))
            found = &input->nodes[i];
    return found;
}

static void word_remedy(enum catalogue_server server, const struct server_setting *wanted,
                        char out[REMEDY_BYTES])
{
    if (strpbrk(wanted->value, "'\"\\"))
        snprintf(out, REMEDY_BYTES, "give %s the same value on all members", wanted->name);
    else if (server == CATALOGUE_POSTGRESQL)
        snprintf(out, REMEDY_BYTES,
                 "ALTER SYSTEM SET %s = %s; SELECT pg_reload_conf();   (and a restart, if pg_settings then "
                 "shows pending_restart for it)",
                 wanted->name, PASTED(PG_STRING, wanted->value));
    else
        snprintf(out, REMEDY_BYTES, "[mysqld] %s = %s   (and a restart%s)", wanted->name,
                 PASTED(MYSQL_OPTION, wanted->value),
                 server == CATALOGUE_MYSQL ? "; a value from SET PERSIST needs RESET PERSIST first" : "");
}

static const char *value_or_empty(const char *value)
{
    return value[0] ? value : "empty";
}

static void compare_equal(const struct compare_input *input, const struct compare_node *node,
                          const struct compare_node *reference, const struct server_setting *mine,
                          const struct catalogue_group *group, struct findings *out)
{
    const Mha__CheckFacts *facts = facts_of(node), *theirs = facts_of(reference);
    char remedy[REMEDY_BYTES];
    struct server_setting wanted;
    bool fatal;

    if (strcmp(facts->server_kind, theirs->server_kind) != 0 ||
        !find_setting(theirs->server_settings, mine->name, &wanted) || strcmp(mine->value, wanted.value) == 0)
        return;
    word_remedy(db_profile_find(facts->server_kind)->catalogue, &wanted, remedy);
    fatal = (group->classes & CATALOGUE_VITAL) && !input->switchover && strcmp(wanted.value, "off") != 0 &&
            strcmp(reference->name, input->primary) == 0;
    finding_add(out,
                FOUND(FINDING_SETTINGS_DIFFER, .node = node->name, .subject = mine->name, .fatal = fatal),
                group->remedy ? group->remedy : remedy, "it is %s, and %s on %s: %s",
                value_or_empty(mine->value), value_or_empty(wanted.value), reference->name, group->why);
}

/* Whether a list of addresses may include a virtual IP. A host's name is not looked up, so it may. Only MySQL
 * takes "::" for both families. */
static bool may_include_vip(const char *addresses, enum catalogue_server server, const char *vip)
{
    char list[CATALOGUE_VALUE_BYTES], *rest;
    struct ip_address wanted, given;

    ip_address_parse(vip, &wanted);
    snprintf(list, sizeof list, "%s", addresses);
    for (char *one = strtok_r(list, ", ", &rest); one; one = strtok_r(NULL, ", ", &rest)) {
        if (!ip_address_parse(one, &given)) {
            if (strcmp(one, "localhost") != 0)
                return true;
        } else if (ip_address_is_any(&given)) {
            if (given.family == wanted.family || (given.family == AF_INET6 && (server & CATALOGUE_MYSQL)))
                return true;
        } else if (ip_address_equal(&given, &wanted)) {
            return true;
        }
    }
    return false;
}

/* The first of `vips` at which it does not; NULL: none. */
static const char *first_unheard(const char *addresses, enum catalogue_server server,
                                 const struct vip_list *vips)
{
    for (unsigned i = 0; i < vips->count; i++)
        if (!may_include_vip(addresses, server, vips->addresses[i]))
            return vips->addresses[i];
    return NULL;
}

static void check_listens(const struct compare_node *node, enum catalogue_server server,
                          const struct server_setting *mine, const struct compare_input *input,
                          struct findings *out)
{
    bool postgresql = server == CATALOGUE_POSTGRESQL;
    const char *vip = may_include_vip(mine->value, server, input->vip) ? NULL : input->vip;
    const char *role = "is the primary";

    if (!vip && input->vips)
        vip = first_unheard(mine->value, server, &input->vips->additional);
    /* The tries of writing and of reading tell of the addresses that it serves now. */
    const bool fatal = vip && !input->switchover && strcmp(node->name, input->primary) != 0;
    if (!vip && input->vips && (vip = first_unheard(mine->value, server, &input->vips->readers)))
        role = "serves readers";
    /* MariaDB shows its default, all addresses, as no value. */
    if (!vip || (!postgresql && !mine->value[0]))
        return;
    finding_add(out, FOUND(FINDING_SETTING, .node = node->name, .subject = mine->name, .fatal = fatal),
                postgresql ? "ALTER SYSTEM SET listen_addresses = '*';   (and a restart)"
                           : "[mysqld] bind_address = *   (and a restart)",
                "it is %s: while this node %s, its server does not listen at %s", value_or_empty(mine->value),
                role, vip);
}

static enum catalogue_server server_of(const Mha__CheckFacts *facts)
{
    enum catalogue_server server = db_profile_find(facts->server_kind)->catalogue;

    return strstr(facts->settings, "kind=\"galera\"") ? server | CATALOGUE_GALERA : server;
}

void compare_catalogue(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *reference = reference_of(input);

    for (unsigned i = 0; i < input->count; i++) {
        const struct compare_node *node = &input->nodes[i];
        const Mha__CheckFacts *facts = facts_of(node);
        struct server_setting mine;
        for (const char *at = facts ? facts->server_settings : ""; next_setting(&at, &mine);) {
            enum catalogue_server server = server_of(facts);
            const struct catalogue_group *group = catalogue_find(server, mine.name);
            if (!group || (!input->vip[0] && (group->classes & (CATALOGUE_WITH_VIP | CATALOGUE_LISTENS))))
                continue;
            if (group->classes & CATALOGUE_LISTENS)
                check_listens(node, server, &mine, input, out);
            else if (group->classes & CATALOGUE_EQUAL)
                compare_equal(input, node, reference, &mine, group, out);
        }
    }
}
