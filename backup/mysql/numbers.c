#include "backup/mysql/numbers.h"

#include <string.h>
#include <sys/param.h>

static const struct position_item *last_of(const struct position *state, uint32_t domain)
{
    static const struct position_item none;
    const struct position_item *last = &none;

    for (unsigned i = 0; i < state->count; i++)
        if (state->items[i].domain == domain && state->items[i].sequence > last->sequence)
            last = &state->items[i];
    return last;
}

static bool is_last(const struct position *state, unsigned i)
{
    return last_of(state, state->items[i].domain) == &state->items[i];
}

void numbers_newest(const struct position *state, struct position *out)
{
    *out = (struct position){0};
    for (unsigned i = 0; i < state->count; i++)
        if (is_last(state, i))
            out->items[out->count++] = state->items[i];
}

void numbers_held(const struct position *copied, const struct position *until, struct position *out)
{
    *out = (struct position){0};
    for (unsigned i = 0; i < until->count; i++) {
        struct position_item item = until->items[i];

        item.sequence = MIN(item.sequence, last_of(copied, item.domain)->sequence);
        if (item.sequence)
            out->items[out->count++] = item;
    }
}

static bool jump_past_position(struct position *state, const struct position *end)
{
    struct position beyond;

    if (end->kind != POSITION_GTID_LIST)
        return true;
    numbers_newest(end, &beyond);
    for (unsigned i = 0; i < beyond.count; i++) {
        if (beyond.items[i].sequence > UINT64_MAX - 2 * NUMBERS_JUMP)
            return false;
        beyond.items[i].server = NUMBERS_JUMP_SERVER;
        beyond.items[i].sequence += NUMBERS_JUMP;
    }
    return position_merge(state, &beyond);
}

bool numbers_jump(struct position *state, const struct position *ends, size_t end_count)
{
    bool fits = jump_past_position(state, state);

    for (size_t i = 0; fits && i < end_count; i++)
        fits = jump_past_position(state, &ends[i]);
    return fits;
}

void numbers_write_state(const struct position *state, struct text *out)
{
    char list[POSITION_ITEMS_MAX * sizeof "4294967295-4294967295-18446744073709551615"], *rest;

    position_format_state(state, list, sizeof list);
    for (char *item = strtok_r(list, ",", &rest); item; item = strtok_r(NULL, ",", &rest))
        text_add(out, "%s\n", item);
}

uint32_t numbers_unused_server(const struct position *state)
{
    for (uint32_t server = 4000000000u;; server++) {
        bool used = false;

        for (unsigned i = 0; state->kind == POSITION_GTID_LIST && i < state->count; i++)
            used |= state->items[i].server == server;
        if (!used)
            return server;
    }
}
