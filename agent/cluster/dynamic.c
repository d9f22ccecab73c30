#include "agent/cluster/dynamic.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/cluster/policy.h"
#include "common/base/text.h"

static const struct row {
    const char *name;
    const char *words[2]; /* for 0 and 1; NULL: milliseconds */
    uint32_t least, most;
} rows[DYNAMIC_COUNT] = {
    [DYNAMIC_DURABILITY] = {"durability", {"quorum", "available"}, 0, 1},
    [DYNAMIC_LAG_MAX_MS] = {"lag_most_ms", {NULL}, 0, 3600000},
    [DYNAMIC_REJOIN] = {"rejoin", {"manual", "auto"}, 0, 1},
    [DYNAMIC_SWITCHOVER_TIMEOUT_MS] = {"switchover_timeout_ms", {NULL}, 100, 600000},
    [DYNAMIC_PAUSE_LENGTH_MS] = {"pause_length_ms", {NULL}, 1000, 600000},
    [DYNAMIC_PROBE_TIMEOUT_MS] = {"database.probe_timeout_ms", {NULL}, 100, 600000},
    [DYNAMIC_STANDSTILL_TIMEOUT_MS] = {"database.standstill_timeout_ms", {NULL}, 100, 600000},
};

const char *dynamic_name(enum dynamic_setting which)
{
    return rows[which].name;
}

bool dynamic_is_valid(uint32_t which, uint32_t value)
{
    return which < DYNAMIC_COUNT && value >= rows[which].least && value <= rows[which].most;
}

void dynamic_text(enum dynamic_setting which, uint32_t value, char text[DYNAMIC_TEXT_BYTES])
{
    if (rows[which].words[0])
        snprintf(text, DYNAMIC_TEXT_BYTES, "%s", rows[which].words[value != 0]);
    else
        snprintf(text, DYNAMIC_TEXT_BYTES, "%u", value);
}

/* ---- what people type ---- */

static int find_name(const char *name)
{
    for (int i = 0; i < DYNAMIC_COUNT; i++) {
        const char *dot = strchr(rows[i].name, '.');
        if (strcasecmp(name, rows[i].name) == 0 || (dot && strcasecmp(name, dot + 1) == 0))
            return i;
    }
    return -1;
}

static void explain_name(const char *name, char *error, size_t size)
{
    size_t used = (size_t)snprintf(
        error, size, "\"%.40s\" is not a setting that can be changed while the cluster runs; those are",
        name);

    for (unsigned i = 0; i < DYNAMIC_COUNT && used < size; i++)
        used += (size_t)snprintf(error + used, size - used, "%s %s", i ? "," : "", rows[i].name);
}

static bool parse_ms(const char *text, uint64_t *ms)
{
    static const struct {
        const char *name;
        unsigned ms;
    } units[] = {{"", 1}, {"ms", 1}, {"s", 1000}, {"min", 60000}};
    size_t digits = strspn(text, "0123456789");
    const char *unit = text + digits + strspn(text + digits, " ");

    for (unsigned i = 0; digits > 0 && digits <= 12 && i < sizeof units / sizeof units[0]; i++)
        if (strcasecmp(unit, units[i].name) == 0) {
            *ms = strtoull(text, NULL, 10) * units[i].ms;
            return true;
        }
    return false;
}

static bool parse_value(const struct row *row, const char *typed, uint32_t *value)
{
    static const char around[] = " \t\r\n\"';"; /* as copied from a line of agent.conf */
    char text[32];
    size_t length;
    uint64_t ms;

    typed += strspn(typed, around);
    for (length = strlen(typed); length > 0 && strchr(around, typed[length - 1]);)
        length--;
    if (length >= sizeof text)
        return false;
    snprintf(text, sizeof text, "%.*s", (int)length, typed);
    if (row->words[0]) {
        *value = strcasecmp(text, row->words[1]) == 0;
        return *value || strcasecmp(text, row->words[0]) == 0;
    }
    if (!parse_ms(text, &ms) || ms < row->least || ms > row->most)
        return false;
    *value = (uint32_t)ms;
    return true;
}

bool dynamic_parse(struct dynamic_change *change, const char *name, const char *value, char *error,
                   size_t error_size)
{
    int which = find_name(name);
    const struct row *row;

    if (which < 0) {
        explain_name(name, error, error_size);
        return false;
    }
    row = &rows[which];
    if (dynamic_has(change->to.set | change->unset, (enum dynamic_setting)which)) {
        snprintf(error, error_size, "%s is named twice", row->name);
        return false;
    }
    if (value && !parse_value(row, value, &change->to.values[which])) {
        if (row->words[0])
            snprintf(error, error_size, "%s is \"%s\" or \"%s\", not \"%.40s\"", row->name, row->words[0],
                     row->words[1], value);
        else
            snprintf(error, error_size, "%s is a whole number of milliseconds from %u to %u, not \"%.40s\"",
                     row->name, row->least, row->most, value);
        return false;
    }
    *(value ? &change->to.set : &change->unset) |= 1u << which;
    return true;
}

/* ---- changes ---- */

void dynamic_apply(struct dynamic_settings *settings, const struct dynamic_change *change)
{
    for (unsigned i = 0; i < DYNAMIC_COUNT; i++)
        if (dynamic_has(change->to.set | change->unset, i))
            settings->values[i] = change->to.values[i];
    settings->set = (settings->set & ~change->unset) | change->to.set;
}

bool dynamic_is_applied(const struct dynamic_settings *settings, const struct dynamic_change *change)
{
    struct dynamic_settings after = *settings;

    dynamic_apply(&after, change);
    return memcmp(&after, settings, sizeof after) == 0;
}

void dynamic_describe(const struct dynamic_change *change, char *text, size_t size)
{
    text[0] = '\0';
    for (unsigned i = 0; i < DYNAMIC_COUNT; i++) {
        char value[DYNAMIC_TEXT_BYTES];

        dynamic_text(i, change->to.values[i], value);
        if (dynamic_has(change->to.set, i))
            text_append(text, size, "%s%s = %s", text[0] ? ", " : "", rows[i].name, value);
        else if (dynamic_has(change->unset, i))
            text_append(text, size, "%s%s as in agent.conf", text[0] ? ", " : "", rows[i].name);
    }
}

/* ---- in force ---- */

static void override_us(const struct dynamic_settings *dynamic, enum dynamic_setting which, uint64_t *us)
{
    if (dynamic_has(dynamic->set, which))
        *us = dynamic->values[which] * UINT64_C(1000);
}

void dynamic_override(const struct dynamic_settings *dynamic, struct policy_settings *settings)
{
    if (dynamic_has(dynamic->set, DYNAMIC_DURABILITY))
        settings->durability_available = dynamic->values[DYNAMIC_DURABILITY];
    if (dynamic_has(dynamic->set, DYNAMIC_REJOIN))
        settings->rejoin_auto = dynamic->values[DYNAMIC_REJOIN];
    override_us(dynamic, DYNAMIC_LAG_MAX_MS, &settings->lag_most_us);
    override_us(dynamic, DYNAMIC_SWITCHOVER_TIMEOUT_MS, &settings->switchover_timeout_us);
    override_us(dynamic, DYNAMIC_PAUSE_LENGTH_MS, &settings->pause_length_us);
    override_us(dynamic, DYNAMIC_PROBE_TIMEOUT_MS, &settings->probe_timeout_us);
    /* As in the file: the one timeout, given alone, is for every kind of hang. */
    override_us(dynamic, DYNAMIC_PROBE_TIMEOUT_MS, &settings->standstill_timeout_us);
    override_us(dynamic, DYNAMIC_STANDSTILL_TIMEOUT_MS, &settings->standstill_timeout_us);
    if (settings->standstill_timeout_us > settings->probe_timeout_us)
        settings->standstill_timeout_us = settings->probe_timeout_us;
}

uint32_t dynamic_value(const struct policy_settings *settings, enum dynamic_setting which)
{
    const uint64_t values[DYNAMIC_COUNT] = {
        [DYNAMIC_DURABILITY] = settings->durability_available,
        [DYNAMIC_LAG_MAX_MS] = settings->lag_most_us / 1000,
        [DYNAMIC_REJOIN] = settings->rejoin_auto,
        [DYNAMIC_SWITCHOVER_TIMEOUT_MS] = settings->switchover_timeout_us / 1000,
        [DYNAMIC_PAUSE_LENGTH_MS] = settings->pause_length_us / 1000,
        [DYNAMIC_PROBE_TIMEOUT_MS] = settings->probe_timeout_us / 1000,
        [DYNAMIC_STANDSTILL_TIMEOUT_MS] = settings->standstill_timeout_us / 1000,
    };

    return (uint32_t)values[which];
}
