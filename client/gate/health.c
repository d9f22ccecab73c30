#include "client/gate/health.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "client/ctl.h"
#include "client/lib/drained.h"

/* ---- what the node is ---- */

const Mha__NodeStatus *health_self(const struct gate_view *view)
{
    for (size_t i = 0; view->status && i < view->status->n_nodes; i++)
        if (view->status->nodes[i]->self)
            return view->status->nodes[i];
    return NULL;
}

bool health_is_fresh(const struct gate_view *view)
{
    return view->status && view->now_us < view->heard_us + GATE_STALE_US;
}

static const char *state_trouble(const Mha__NodeStatus *self)
{
    if (!self || !self->database)
        return "no database";
    switch (self->database->state) {
    case MHA__DB_STATE__DB_UP:
        return NULL;
    case MHA__DB_STATE__DB_HUNG:
        return "database hangs";
    case MHA__DB_STATE__DB_REFUSED:
        return "database refuses the agent";
    case MHA__DB_STATE__DB_DOWN:
        return "database is down";
    default:
        return "database is not known yet";
    }
}

const char *health_not_up(const struct gate_view *view)
{
    return health_is_fresh(view) ? state_trouble(health_self(view)) : "agent does not answer";
}

/* The deadline takes the place of a fresh word: the database stays open until then, though the agent is
 * restarted or hangs, and is closed by then, whatever happens to the agent. */
const char *health_not_primary(const struct gate_view *view)
{
    const Mha__NodeStatus *self = health_self(view);
    const char *trouble = state_trouble(self);

    if (!view->status)
        return "agent does not answer";
    if (view->now_us >= view->status->primary_until_us)
        return self && strcmp(self->role, "replica") == 0 ? "replica" : "not the primary";
    if (trouble)
        return trouble;
    return self->database->open && strcmp(self->role, "primary") == 0 ? NULL : "not open for writes";
}

const char *health_not_replica(const struct gate_view *view)
{
    const Mha__NodeStatus *self = health_self(view);
    const char *trouble = health_not_up(view);

    if (trouble)
        return trouble;
    if (strcmp(self->role, "replica") != 0 || self->database->open)
        return strcmp(self->role, "primary") == 0 ? "primary" : "not a replica";
    if (node_is_drained(view->status, self))
        return "taken out of service";
    if (!self->database->receiving)
        return "does not receive";
    return self->database->applying ? NULL : "does not apply";
}

const char *health_tag(const struct gate_view *view, const char *name)
{
    size_t length = strlen(name);

    for (const char *const *tag = view->tags; tag && *tag; tag++)
        if (strncmp(*tag, name, length) == 0 && (*tag)[length] == '=')
            return *tag + length + 1;
    return NULL;
}

/* ---- parameters ---- */

/* What a replica must be besides: each parameter adds a condition. */
struct wanted {
    uint64_t lag_ms;
    const char *wrong; /* a parameter that cannot be answered; NULL: none */
    bool tags_differ;
};

static const char *read_lag(const char *text, uint64_t *ms)
{
    char *end;
    unsigned long value;

    if (!isdigit((unsigned char)text[0]))
        return "lag wants a time, such as 5s or 500ms";
    value = strtoul(text, &end, 10);
    if (end - text > 9)
        return "lag is too long a time";
    if (strcmp(end, "s") == 0)
        *ms = (uint64_t)value * 1000;
    else if (strcmp(end, "ms") == 0)
        *ms = value;
    else
        return "lag wants a time, such as 5s or 500ms: how many bytes a replica lacks is not known";
    return NULL;
}

static void read_wanted(const struct gate_view *view, const struct query *query, struct wanted *out)
{
    for (unsigned i = 0; i < query->count && !out->wrong; i++) {
        const char *name = query->parameters[i].name, *value = query->parameters[i].value;
        if (strcmp(name, "lag") == 0) {
            out->wrong = read_lag(value, &out->lag_ms);
        } else if (strcmp(name, "replication_state") == 0) {
            if (strcmp(value, "streaming") != 0)
                out->wrong = "replication_state can only be streaming";
        } else if (strncmp(name, "tag_", 4) == 0) {
            const char *tag = health_tag(view, name + 4);
            out->tags_differ |= !tag || strcmp(tag, value) != 0;
        }
    }
}

/* ---- the routes ---- */

enum asks { ASKS_PRIMARY = 1, ASKS_SYNC = 2, ASKS_ASYNC = 4, ASKS_REPLICA = ASKS_SYNC | ASKS_ASYNC };

#define READY_LAG_MS 10000u

static const struct route {
    const char *path;
    unsigned asks; /* any of these will do */
    bool code_only;
} routes[] = {
    {"/", ASKS_PRIMARY, false},
    {"/primary", ASKS_PRIMARY, false},
    {"/read-write", ASKS_PRIMARY, false},
    {"/master", ASKS_PRIMARY, false},
    {"/leader", ASKS_PRIMARY, false},
    {"/replica", ASKS_REPLICA, false},
    {"/read-only", ASKS_PRIMARY | ASKS_REPLICA, false},
    {"/sync", ASKS_SYNC, false},
    {"/synchronous", ASKS_SYNC, false},
    {"/quorum", ASKS_SYNC, false},
    {"/async", ASKS_ASYNC, false},
    {"/asynchronous", ASKS_ASYNC, false},
    {"/read-only-sync", ASKS_PRIMARY | ASKS_SYNC, false},
    {"/read-only-synchronous", ASKS_PRIMARY | ASKS_SYNC, false},
    {"/read-only-quorum", ASKS_PRIMARY | ASKS_SYNC, false},
    {"/standby-leader", 0, false},
    {"/standby_leader", 0, false},
    {"/readiness", ASKS_PRIMARY | ASKS_REPLICA, true},
    {"/ready", ASKS_PRIMARY | ASKS_REPLICA, true},
};

static const char *not_wanted(const struct gate_view *view, unsigned asks, const struct wanted *wanted)
{
    const char *why = health_not_replica(view);
    const char *no_balance = health_tag(view, "noloadbalance");

    if (why)
        return why;
    if (no_balance && strcmp(no_balance, "true") == 0)
        return "tag noloadbalance";
    if (!(asks & (health_self(view)->in_sync ? ASKS_SYNC : ASKS_ASYNC)))
        return health_self(view)->in_sync ? "in the sync set" : "not in the sync set";
    if (wanted->tags_differ)
        return "other tags";
    return view->lag_most_ms > wanted->lag_ms || health_self(view)->database->lag_ms > wanted->lag_ms ? "lags"
                                                                                                      : NULL;
}

static const char *judge_role(const struct gate_view *view, unsigned asks, const struct wanted *wanted)
{
    const char *why = health_not_primary(view);

    if (!asks)
        return "no standby cluster";
    if (asks == ASKS_PRIMARY || ((asks & ASKS_PRIMARY) && !why))
        return why;
    return not_wanted(view, asks, wanted);
}

static const struct route *find_route(const char *path)
{
    for (unsigned i = 0; i < sizeof routes / sizeof routes[0]; i++)
        if (strcmp(routes[i].path, path) == 0)
            return &routes[i];
    return NULL;
}

void health_judge(const struct gate_view *view, const struct query *query, struct health *out)
{
    const struct route *route = find_route(query->path);
    struct wanted wanted = {.lag_ms = route && route->code_only ? READY_LAG_MS : UINT64_MAX};
    const char *why;

    read_wanted(view, query, &wanted);
    if (route)
        why = judge_role(view, route->asks, &wanted);
    else if (strcmp(query->path, "/health") == 0)
        why = health_not_up(view);
    else if (strcmp(query->path, "/liveness") == 0 || strcmp(query->path, "/live") == 0)
        why = view->now_us < view->loop_us + GATE_STALE_US ? NULL : "agent does not answer";
    else {
        *out = (struct health){.code = 404, .why = "no such route"};
        return;
    }
    if (wanted.wrong)
        *out = (struct health){.code = 400, .why = wanted.wrong};
    else
        *out =
            (struct health){.code = why ? 503 : 200,
                            .why = why ? why : "",
                            .with_body = strcmp(query->path, "/health") == 0 || (route && !route->code_only)};
}
