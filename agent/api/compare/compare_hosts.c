/* What one database host has and another lacks, besides settings: access rules, and enabled services. What a
 * member does not report, as older ones do not, is not compared. */
#include <stdio.h>

#include "agent/api/compare/compare_parts.h"
#include "db/access_rules.h"
#include "db/configuration.h"

/* One file of a replica, and the primary's. */
struct rules_pair {
    const char *node, *primary, *file;
    const char *mine, *theirs;
    const char *their_hba;
    bool may_be_fatal;
};

/* Fatal where a client that comes over the network would be refused; the first such rule is the one to name. */
static void compare_file(const struct rules_pair *pair, struct findings *out)
{
    const char *lacking = access_rules_lost(pair->theirs, pair->mine, pair->their_hba);
    const char *extra = lacking ? NULL : access_rules_rejecting(pair->mine, pair->theirs);
    struct finding found = {FINDING_ACCESS_RULES_DIFFER, pair->node, pair->file,
                            pair->may_be_fatal && (lacking || extra)};
    char remedy[REMEDY_BYTES];

    if (!lacking && !extra) {
        lacking = access_rules_missing(pair->theirs, pair->mine);
        extra = access_rules_missing(pair->mine, pair->theirs);
    }
    snprintf(remedy, sizeof remedy,
             "make %s the same on %s and %s   (then, where it has changed: SELECT pg_reload_conf();)",
             pair->file, pair->primary, pair->node);
    if (lacking) {
        finding_add(out, &found, remedy,
                    "it lacks a rule that %s has, so clients might be refused after a change of the "
                    "primary: %.*s",
                    pair->primary, access_rules_shown(lacking), lacking);
    } else if (extra) {
        finding_add(out, &found, remedy,
                    "it has a rule that %s lacks, so who can log in depends on which node is the "
                    "primary: %.*s",
                    pair->primary, access_rules_shown(extra), extra);
    } else if (strcmp(pair->file, "pg_hba.conf") == 0 && strcmp(pair->mine, pair->theirs) != 0) {
        found.fatal = pair->may_be_fatal && access_rules_rejecting(pair->mine, "");
        finding_add(out, &found, remedy,
                    "its rules are not in the same order as on %s, and the first that matches counts",
                    pair->primary);
    }
}

static void compare_rules(const struct compare_input *input, const struct compare_node *node,
                          const struct compare_node *primary, struct findings *out)
{
    static const char *const files[] = {CONFIGURATION_HBA, CONFIGURATION_IDENT};
    struct words mine = {0}, theirs = {0};
    bool read = words_read(&mine, facts_of(node)->access_rules) &&
                words_read(&theirs, facts_of(primary)->access_rules);

    for (size_t i = 0; read && i < sizeof files / sizeof files[0]; i++) {
        const char *hba = words_find(&theirs, CONFIGURATION_HBA);
        const struct rules_pair pair = {.node = node->name,
                                        .primary = primary->name,
                                        .file = strchr(files[i], ':') + 1,
                                        .mine = words_find(&mine, files[i]),
                                        .theirs = words_find(&theirs, files[i]),
                                        .their_hba = hba ? hba : "",
                                        .may_be_fatal = !input->switchover};
        if (pair.mine && pair.theirs)
            compare_file(&pair, out);
    }
    words_free(&mine);
    words_free(&theirs);
}

static const struct service {
    const char *unit, *files, *why; /* files NULL: the host has them */
    enum { NEVER, WITHOUT_VIP, ALWAYS } fatal;
} services[] = {
    {"mha4rdb-agent", NULL, "neither the agent nor its server starts when this host boots", ALWAYS},
    {"mha4rdb-gate", "gate.conf", "load balancers and monitoring get no answer from this host", WITHOUT_VIP},
    {"mha4rdb-hooks", "hooks.conf and the hooks' programs", "no hooks run on this host", NEVER},
    {"mha4rdb-remote", "client.key and gate.conf",
     "mhactl and applications on other machines cannot ask this host", NEVER},
};

static bool reports_unit_state(const struct compare_node *node, const char *unit, const char *state)
{
    return facts_of(node) && strstr(facts_of(node)->services, SPRINTF("%s=%s\n", unit, state));
}

static void compare_service(const struct compare_input *input, const struct service *service,
                            struct findings *out)
{
    /* Without a virtual IP, clients would not find that host after a failover. */
    bool leads_clients = service->fatal == WITHOUT_VIP && !input->vip[0];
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
    for (unsigned i = 0; i < input->count; i++) {
        bool stopped = reports_unit_state(&input->nodes[i], service->unit, "stopped");
        /* One that was never enabled there may serve only monitoring, so it refuses no switchover. */
        bool fatal = input->switchover
                         ? leads_clients && stopped && strcmp(input->nodes[i].name, input->primary) != 0
                         : leads_clients || service->fatal == ALWAYS;
        const struct finding found = {FINDING_SERVICE_MISSING, input->nodes[i].name, service->unit, fatal};

        if (reports_unit_state(&input->nodes[i], service->unit, "disabled"))
            finding_add(out, &found, remedy, "it is enabled on %s, but not here: %s", other, service->why);
        else if (stopped)
            finding_add(out, &found,
                        SPRINTF("systemctl restart %s   (if it does not start, journalctl -u %s says why)",
                                service->unit, service->unit),
                        "it is enabled, but does not run: %s", service->why);
    }
}

void compare_hosts(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *primary = node_named(input, input->primary);

    for (unsigned i = 0; primary && facts_of(primary) && i < input->count; i++)
        if (facts_of(&input->nodes[i]) && &input->nodes[i] != primary)
            compare_rules(input, &input->nodes[i], primary, out);
    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++)
        compare_service(input, &services[i], out);
}
