/* dynamic.h - the settings that an operator changes for the whole cluster while it runs (`mhactl config`).
 *
 * They are kept in the replicated state, so every data node has the same ones at the same place in the log,
 * and each takes precedence over its namesake in agent.conf. Words and limits are those of its row there
 * (agent/settings.c). Pure. */
#ifndef MHA_CLUSTER_DYNAMIC_H
#define MHA_CLUSTER_DYNAMIC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The numbers are stored (cluster.proto, Setting.number): add at the end, with a feature level. */
enum dynamic_setting {
    DYNAMIC_DURABILITY = 0, /* 0: quorum, 1: available */
    DYNAMIC_LAG_MAX_MS = 1,
    DYNAMIC_REJOIN = 2, /* 0: manual, 1: auto */
    DYNAMIC_SWITCHOVER_TIMEOUT_MS = 3,
    DYNAMIC_PAUSE_LENGTH_MS = 4,
    DYNAMIC_PROBE_TIMEOUT_MS = 5,
    DYNAMIC_STANDSTILL_TIMEOUT_MS = 6,
};
#define DYNAMIC_COUNT (DYNAMIC_STANDSTILL_TIMEOUT_MS + 1)
#define DYNAMIC_TEXT_BYTES 16

struct dynamic_settings {
    uint32_t set;                   /* a bit for each one that has a value; zeroed: none */
    uint32_t values[DYNAMIC_COUNT]; /* 0 where it has none */
};

/* What one command does. */
struct dynamic_change {
    struct dynamic_settings to;
    uint32_t unset; /* bits: these are the files' again */
};

struct agent_settings;
struct policy_settings;

static inline bool dynamic_has(uint32_t bits, enum dynamic_setting which)
{
    return bits >> which & 1;
}

/* As in agent.conf; one of a group has the group's name and a dot before it. */
const char *dynamic_name(enum dynamic_setting which);
/* Whether this program knows that setting, and the value is within its limits. */
bool dynamic_is_valid(uint32_t which, uint32_t value);
/* A word or a number, as in agent.conf but without quotes. */
void dynamic_text(enum dynamic_setting which, uint32_t value, char text[DYNAMIC_TEXT_BYTES]);

/* Adds what an operator has typed to `change`; `value` NULL: unset. A group's name may be left out, a word
 * may be in quotes, and a time may have the unit ms, s or min. false: `error` says what is wrong. */
bool dynamic_parse(struct dynamic_change *change, const char *name, const char *value, char *error,
                   size_t error_size);
void dynamic_apply(struct dynamic_settings *settings, const struct dynamic_change *change);
/* `settings` are as `change` leaves them. */
bool dynamic_is_applied(const struct dynamic_settings *settings, const struct dynamic_change *change);
/* "durability = quorum, rejoin as in agent.conf" */
void dynamic_describe(const struct dynamic_change *change, char *text, size_t size);

/* Copy all of these settings between the file's form and the policy's. */
void dynamic_from_file(const struct agent_settings *file, struct policy_settings *out);
void dynamic_to_file(const struct policy_settings *settings, struct agent_settings *out);
/* Makes the settings in force of those of a file. */
void dynamic_override(const struct dynamic_settings *dynamic, struct policy_settings *settings);
uint32_t dynamic_value(const struct policy_settings *settings, enum dynamic_setting which);

#endif
