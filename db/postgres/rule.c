#include "db/postgres/rule.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/quote.h"
#include "common/base/text.h"

#define BLANKS " \t\r\n"

/* PostgreSQL manual, "synchronous_standby_names": [FIRST | ANY] k ( name, ... ), or the names alone. */
static const char *take_number(const char *text, unsigned *acks)
{
    const char *at = text;
    char *end;
    unsigned long number;

    if (strncasecmp(at, "any", 3) == 0 || strncasecmp(at, "first", 5) == 0)
        at += tolower((unsigned char)*at) == 'a' ? 3 : 5;
    number = strtoul(at, &end, 10);
    *acks = 1;
    if (end == at || end[strspn(end, BLANKS)] != '(')
        return text;
    *acks = (unsigned)number;
    return end + strspn(end, BLANKS) + 1;
}

static const char *take_name(const char *text, char name[DB_NODE_BYTES])
{
    bool quoted = *text == '"';
    size_t length = 0;

    for (text += quoted; *text && (quoted || !strchr(BLANKS ",)", *text)); text++) {
        if (quoted && *text == '"' && *++text != '"')
            break;
        if (length < DB_NODE_BYTES - 1)
            name[length++] = *text;
    }
    name[length] = '\0';
    return text;
}

void pg_rule_parse(const char *text, struct pg_rule *out)
{
    memset(out, 0, sizeof *out);
    text += strspn(text, BLANKS);
    if (*text == '\0')
        return;
    text = take_number(text, &out->acks);
    while (*(text += strspn(text, BLANKS ",)")) && out->count < RULE_NAMES_MAX)
        text = take_name(text, out->names[out->count++]);
}

void pg_rule_format(const struct pg_rule *rule, char *text, size_t size)
{
    text[0] = '\0';
    if (rule->acks == 0)
        return;
    snprintf(text, size, "ANY %u (%s", rule->acks, rule->count ? "" : RULE_NOBODY);
    for (unsigned i = 0; i < rule->count; i++)
        text_append(text, size, "%s%s", i ? ", " : "", QUOTED(PG_NAME, rule->names[i]));
    text_append(text, size, ")");
}

void pg_rule_of_order(const struct db_order *order, struct pg_rule *out)
{
    memset(out, 0, sizeof *out);
    out->acks = order->acks;
    for (; order->acks > 0 && out->count < order->name_count; out->count++)
        memcpy(out->names[out->count], order->names[out->count], DB_NODE_BYTES);
}

bool pg_rule_is_closed(const char *text)
{
    return strcmp(text, RULE_CLOSED) == 0;
}

bool pg_rule_needs_proof(const struct pg_rule *present, bool proven, const struct pg_rule *wanted)
{
    return wanted->acks > 0 && (!proven || wanted->acks > present->acks);
}

/* A slot's name has small letters, digits and underscores only. Where that changes a node's name, a hash
 * (FNV-1a) keeps it apart from others. */
void pg_slot_name(const char *node, char name[DB_NODE_BYTES])
{
    size_t length = (size_t)snprintf(name, DB_NODE_BYTES - 9, "mha4rdb_%s", node);
    bool changed = length >= DB_NODE_BYTES - 9;
    uint32_t hash = 2166136261u;

    for (char *at = name; *at; at++)
        if (!islower((unsigned char)*at) && !isdigit((unsigned char)*at) && *at != '_') {
            *at = isupper((unsigned char)*at) ? (char)tolower((unsigned char)*at) : '_';
            changed = true;
        }
    for (; *node; node++)
        hash = (hash ^ (uint8_t)*node) * 16777619u;
    if (changed)
        snprintf(strchr(name, '\0'), 10, "_%08x", hash);
}
