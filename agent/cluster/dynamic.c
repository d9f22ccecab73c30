#include "agent/cluster/dynamic.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/settings.h"

#define POLICY(member) SETTING_FIELD(struct policy_settings, member)
static const struct {
    const char *name;
    size_t offset, size; /* a bool, or microseconds */
} rows[DYNAMIC_COUNT] = {
    [DYNAMIC_DURABILITY] = {"durability", POLICY(durability_available)},
    [DYNAMIC_LAG_MAX_MS] = {"lag_most_ms", POLICY(lag_most_us)},
    [DYNAMIC_REJOIN] = {"rejoin", POLICY(rejoin_auto)},
    [DYNAMIC_SWITCHOVER_TIMEOUT_MS] = {"switchover_timeout_ms", POLICY(switchover_timeout_us)},
    [DYNAMIC_PAUSE_LENGTH_MS] = {"pause_length_ms", POLICY(pause_length_us)},
    [DYNAMIC_PROBE_TIMEOUT_MS] = {"database.probe_timeout_ms", POLICY(probe_timeout_us)},
    [DYNAMIC_STANDSTILL_TIMEOUT_MS] = {"database.standstill_timeout_ms", POLICY(standstill_timeout_us)},
};

static struct setting_entry entry_of(enum dynamic_setting which)
{
    return settings_find(agent_setting_rows, rows[which].name);
}

const char *dynamic_name(enum dynamic_setting which)
{
    return rows[which].name;
}

bool dynamic_is_valid(uint32_t which, uint32_t value)
{
    const struct setting *row = which < DYNAMIC_COUNT ? entry_of(which).row : NULL;

    return row && (row->type == SETTING_CHOICE ? value <= 1 : value >= row->min && value <= row->max);
}

void dynamic_text(enum dynamic_setting which, uint32_t value, char text[DYNAMIC_TEXT_BYTES])
{
    const struct setting *row = entry_of(which).row;

    if (row->type == SETTING_CHOICE)
        snprintf(text, DYNAMIC_TEXT_BYTES, "%s", row->words[value != 0]);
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

static bool parse_value(const struct setting *row, const char *typed, uint32_t *value)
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
    if (row->type == SETTING_CHOICE) {
        *value = strcasecmp(text, row->words[1]) == 0;
        return *value || strcasecmp(text, row->words[0]) == 0;
    }
    if (!parse_ms(text, &ms) || (long long)ms < row->min || (long long)ms > row->max)
        return false;
    *value = (uint32_t)ms;
    return true;
}

bool dynamic_parse(struct dynamic_change *change, const char *name, const char *value, char *error,
                   size_t error_size)
{
    int which = find_name(name);
    const struct setting *row;

    if (which < 0) {
        explain_name(name, error, error_size);
        return false;
    }
    row = entry_of(which).row;
    if (dynamic_has(change->to.set | change->unset, (enum dynamic_setting)which))
        return text_refuse(error, error_size, "%s is named twice", rows[which].name);
    if (value && !parse_value(row, value, &change->to.values[which])) {
        if (row->type == SETTING_CHOICE)
            snprintf(error, error_size, "%s is \"%s\" or \"%s\", not \"%.40s\"", rows[which].name,
                     row->words[0], row->words[1], value);
        else
            snprintf(error, error_size,
                     "%s is a whole number of milliseconds from %lld to %lld, not \"%.40s\"",
                     rows[which].name, row->min, row->max, value);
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

uint32_t dynamic_value(const struct policy_settings *settings, enum dynamic_setting which)
{
    const void *field = (const char *)settings + rows[which].offset;

    return rows[which].size == sizeof(bool) ? *(const bool *)field
                                            : (uint32_t)(*(const uint64_t *)field / 1000);
}

static void set_value(struct policy_settings *settings, enum dynamic_setting which, uint32_t value)
{
    void *field = (char *)settings + rows[which].offset;

    if (rows[which].size == sizeof(bool))
        *(bool *)field = value;
    else
        *(uint64_t *)field = value * UINT64_C(1000);
}

void dynamic_from_file(const struct agent_settings *file, struct policy_settings *out)
{
    for (unsigned i = 0; i < DYNAMIC_COUNT; i++) {
        struct setting_entry entry = entry_of(i);

        set_value(out, i, (uint32_t)setting_get(&entry, file));
    }
}

void dynamic_to_file(const struct policy_settings *settings, struct agent_settings *out)
{
    for (unsigned i = 0; i < DYNAMIC_COUNT; i++) {
        struct setting_entry entry = entry_of(i);

        setting_set(&entry, out, dynamic_value(settings, i));
    }
}

void dynamic_override(const struct dynamic_settings *dynamic, struct policy_settings *settings)
{
    /* As in the file: the one timeout, given alone, is for every kind of hang. */
    if (dynamic_has(dynamic->set, DYNAMIC_PROBE_TIMEOUT_MS))
        set_value(settings, DYNAMIC_STANDSTILL_TIMEOUT_MS, dynamic->values[DYNAMIC_PROBE_TIMEOUT_MS]);
    for (unsigned which = 0; which < DYNAMIC_COUNT; which++)
        if (dynamic_has(dynamic->set, which))
            set_value(settings, which, dynamic->values[which]);
    if (settings->standstill_timeout_us > settings->probe_timeout_us)
        settings->standstill_timeout_us = settings->probe_timeout_us;
}
