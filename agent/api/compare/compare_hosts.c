/* What one database host has and another lacks, besides settings: access rules, and enabled services. All
 * findings are warnings. What a member does not report, as older ones do not, is not compared. */
#include <stdio.h>

#include "agent/api/compare/compare_parts.h"
#include "db/access_rules.h"
#include "db/configuration.h"

static void compare_file(const char *node, const char *mine, const char *primary, const char *theirs,
                         const char *file, struct findings *out)
{
    const char *lacking = access_rules_missing(theirs, mine), *extra = access_rules_missing(mine, theirs);
    char remedy[REMEDY_BYTES];

    snprintf(remedy, sizeof remedy,
             "make %s the same on %s and %s   (then, where it has changed: SELECT pg_reload_conf();)", file,
             primary, node);
    if (lacking)
        finding_add(out, FOUND(FINDING_ACCESS_RULES_DIFFER, .node = node, .subject = file), remedy,
                    "it lacks a rule that %s has, so clients might be refused after a change of the "
                    "primary: %.*s",
                    primary, access_rules_shown(lacking), lacking);
    else if (extra)
        finding_add(out, FOUND(FINDING_ACCESS_RULES_DIFFER, .node = node, .subject = file), remedy,
                    "it has a rule that %s lacks, so who can log in depends on which node is the "
                    "primary: %.*s",
                    primary, access_rules_shown(extra), extra);
    else if (strcmp(file, "pg_hba.conf") == 0 && strcmp(mine, theirs) != 0)
        finding_add(out, FOUND(FINDING_ACCESS_RULES_DIFFER, .node = node, .subject = file), remedy,
                    "its rules are not in the same order as on %s, and the first that matches counts",
                    primary);
}

static void compare_rules(const struct compare_node *node, const struct compare_node *primary,
                          struct findings *out)
{
    static const char *const files[] = {CONFIGURATION_HBA, CONFIGURATION_IDENT};
    struct words mine = {0}, theirs = {0};
    bool read = words_read(&mine, facts_of(node)->access_rules) &&
                words_read(&theirs, facts_of(primary)->access_rules);

    for (size_t i = 0; read && i < sizeof files / sizeof files[0]; i++)
        if (words_find(&mine, files[i]) && words_find(&theirs, files[i]))
            compare_file(node->name, words_find(&mine, files[i]), primary->name,
                         words_find(&theirs, files[i]), strchr(files[i], ':') + 1, out);
    words_free(&mine);
    words_free(&theirs);
}

static const struct service {
    const char *unit, *files, *why; /* files NULL: the host has them */
} services[] = {
    {"mha4rdb-agent", NULL, "neither the agent nor its server starts when this host boots"},
    {"mha4rdb-gate", "gate.conf", "load balancers and monitoring get no answer from this host"},
    {"mha4rdb-hooks", "hooks.conf and the hooks' programs", "no hooks run on this host"},
    {"mha4rdb-remote", "client.key and gate.conf",
     "mhactl and applications on other machines cannot ask this host"},
};

static bool reports_unit_state(const struct compare_node *node, const char *unit, const char *state)
{
    return facts_of(node) && strstr(facts_of(node)->services, SPRINTF("%s=%s\n", unit, state));
}

static void compare_service(const struct compare_input *input, const struct service *service,
                            struct findings *out)
{
    const char *other = NULL;
    char remedy[REMEDY_BYTES];

    for (unsigned i = 0; i < input->count && !other; i++)
        if (reports_unit_state(&input->nodes[i], service->unit, "enabled"))
            other = input->nodes[i].name;
    if (!other)
        return;
    snprintf(remedy, sizeof remedy, "systemctl enable --now %s", service->unit);
    if (service->files)
        text_append(remedy, sizeof remedy, "   (first copy %s from %s, with the same owners and modes)",
                    service->files, other);
    for (unsigned i = 0; i < input->count; i++)
        if (reports_unit_state(&input->nodes[i], service->unit, "disabled"))
            finding_add(
                out, FOUND(FINDING_SERVICE_MISSING, .node = input->nodes[i].name, .subject = service->unit),
                remedy, "it is enabled on %s, but not here: %s", other, service->why);
}

void compare_hosts(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *primary = node_named(input, input->primary);

    for (unsigned i = 0; primary && facts_of(primary) && i < input->count; i++)
        if (facts_of(&input->nodes[i]) && &input->nodes[i] != primary)
            compare_rules(&input->nodes[i], primary, out);
    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++)
        compare_service(input, &services[i], out);
}
