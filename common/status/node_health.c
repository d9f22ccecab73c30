#include "common/status/node_health.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define ROW(id, name, level, text) {name, text, HEALTH_LEVEL_##level},
static const struct {
    const char *name, *text;
    enum health_level level;
} rows[] = {HEALTH_CAUSES(ROW)};

enum health_level health_level_of(enum health_cause cause)
{
    return rows[cause].level;
}

struct node_health health_of(enum health_cause cause)
{
    return health_with_text(cause, rows[cause].text);
}

struct node_health health_with_text(enum health_cause cause, const char *text)
{
    struct node_health health = {.cause = cause};

    assert(text);
    snprintf(health.text, sizeof health.text, "%s", text);
    return health;
}

void node_set_health(Mha__NodeStatus *node, enum health_cause cause, const char *text)
{
    node->health_cause = (char *)rows[cause].name;
    node->health = (char *)(text ? text : rows[cause].text);
    assert(node->health);
}

enum health_cause health_cause_of_text(const char *text)
{
    if (strcmp(text, rows[HEALTH_OK].text) == 0)
        return HEALTH_OK;
    return strcmp(text, rows[HEALTH_MAINTENANCE].text) == 0 ? HEALTH_MAINTENANCE : HEALTH_UNKNOWN;
}

static enum health_cause cause_from_older_agent(const Mha__NodeStatus *node)
{
    const Mha__DbObservation *db = node->database;

    if (db && db->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING &&
        node_health_reads(node, db->trouble))
        return HEALTH_HOUSEKEEPING;
    return health_cause_of_text(node->health);
}

enum health_cause node_health_cause(const Mha__NodeStatus *node)
{
    if (!node->health_cause[0])
        return cause_from_older_agent(node);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (strcmp(node->health_cause, rows[i].name) == 0)
            return (enum health_cause)i;
    return HEALTH_UNKNOWN;
}

bool node_health_reads(const Mha__NodeStatus *node, const char *text)
{
    return strcmp(node->health, text) == 0;
}

bool node_health_mentions(const Mha__NodeStatus *node, const char *text)
{
    return strstr(node->health, text) != NULL;
}
