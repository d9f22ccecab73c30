#include "db/access_rules.h"

#include <stdio.h>
#include <string.h>

#include "common/base/crc32c.h"

#define CUT "..."
#define CHECKSUM CUT " #"

/* One logical line, as the server reads it: a backslash at the end continues even a comment. */
static const char *read_rule(const char *at, struct text *rule)
{
    bool quoted = false, comment = false, space = false;

    text_clear(rule);
    for (; *at && *at != '\n'; at++) {
        size_t to_end = 1 + strspn(at + 1, "\r");
        if (*at == '\\' && at[to_end] == '\n') {
            at += to_end;
        } else if (comment || (*at == '#' && !quoted)) {
            comment = true;
        } else if (!quoted && strchr(" \t\r", *at)) {
            space = rule->size && rule->data[rule->size - 1] != ',';
        } else {
            quoted ^= *at == '"';
            text_add(rule, "%s%c", space ? " " : "", (unsigned char)*at < ' ' ? '?' : *at);
            space = false;
        }
    }
    return at + (*at == '\n');
}

static const char *next_field(const char *at)
{
    at += strcspn(at, " ");
    return at + (*at == ' ');
}

static bool is_one_of(const char *text, size_t length, const char *const *words)
{
    for (; words && *words; words++)
        if (strlen(*words) == length && strncmp(text, *words, length) == 0)
            return true;
    return false;
}

static bool is_for_roles(const char *rule, const char *const *roles)
{
    const char *role = next_field(next_field(rule));
    size_t length = strcspn(role, " ");

    return length > 2 && role[0] == '"' ? is_one_of(role + 1, length - 2, roles)
                                        : is_one_of(role, length, roles);
}

/* Where the part that must not be shown begins. */
static const char *secret_part(const char *at)
{
    static const char *const harmless[] = {"map", "clientcert", "clientname", "pamservice", NULL};

    while (*at) {
        size_t name = strcspn(at, "=, ");
        if (at[name] == '=' && !is_one_of(at, name, harmless))
            break;
        at += strcspn(at, ", ");
        at += *at != '\0';
    }
    return at;
}

void access_rules_read(const char *file, const char *const *own_roles, struct text *out)
{
    struct text rule = {0};
    uint32_t rest = 0;
    bool full = false;

    text_clear(out);
    text_add(out, "%s", "");
    while (*file) {
        file = read_rule(file, &rule);
        out->failed |= rule.failed;
        if (!rule.size || is_for_roles(rule.data, own_roles))
            continue;
        const char *secret = secret_part(rule.data);
        full |= out->size + rule.size > ACCESS_RULES_BYTES_MAX;
        if (full)
            rest = crc32c(rest, rule.data, rule.size + 1);
        else if (*secret)
            text_add(out, "%.*s" CHECKSUM "%04x\n", (int)(secret - rule.data), rule.data,
                     crc32c(0, secret, strlen(secret)) & 0xffff);
        else
            text_add(out, "%s\n", rule.data);
    }
    if (full)
        text_add(out, "(one of the later rules) " CHECKSUM "%04x\n", rest & 0xffff);
    text_free(&rule);
}

const char *access_rules_missing(const char *rules, const char *others)
{
    for (; *rules; rules = text_next_line(rules)) {
        size_t length = strcspn(rules, "\n") + 1;
        const char *other = others;
        while (*other && strncmp(other, rules, length) != 0)
            other = text_next_line(other);
        if (!*other)
            return rules;
    }
    return NULL;
}

/* Whether the line has that word, after its first. */
static bool has_word(const char *rule, const char *word, size_t length)
{
    const char *end = rule + strcspn(rule, "\n");

    for (const char *at = rule; (at = memchr(at, ' ', (size_t)(end - at)));)
        if (strcspn(++at, " \n") == length && strncmp(at, word, length) == 0)
            return true;
    return false;
}

static bool is_for_network(const char *rule)
{
    static const char *const types[] = {"host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc", NULL};
    static const char *const own_host[] = {"127.0.0.1", "::1", "localhost", "samehost", NULL};
    const char *address = next_field(next_field(next_field(rule)));

    return is_one_of(rule, strcspn(rule, " \n"), types) &&
           !is_one_of(address, strcspn(address, "/ \n"), own_host);
}

static bool is_rejection(const char *rule)
{
    return has_word(rule, "reject", strlen("reject"));
}

static bool is_mapping_in_use(const char *mapping, const char *hba)
{
    char option[128];

    snprintf(option, sizeof option, "map=%.*s", (int)strcspn(mapping, " \n"), mapping);
    for (; *hba; hba = text_next_line(hba))
        if (is_for_network(hba) && has_word(hba, option, strlen(option)))
            return true;
    return false;
}

const char *access_rules_lost(const char *rules, const char *others, const char *hba)
{
    for (; (rules = access_rules_missing(rules, others)); rules = text_next_line(rules))
        if (is_for_network(rules) ? !is_rejection(rules) : is_mapping_in_use(rules, hba))
            return rules;
    return NULL;
}

const char *access_rules_rejecting(const char *rules, const char *others)
{
    for (; (rules = access_rules_missing(rules, others)); rules = text_next_line(rules))
        if (is_for_network(rules) && is_rejection(rules))
            return rules;
    return NULL;
}

int access_rules_shown(const char *rule)
{
    size_t length = strcspn(rule, "\n");
    const char *checksum = memmem(rule, length, CHECKSUM, strlen(CHECKSUM));

    return (int)(checksum ? (size_t)(checksum - rule) + strlen(CUT) : length);
}
