#include "gate/health.h"
#include "common/status/drained.h"
#include "common/status/galera.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* The value of a tag; NULL: there is none. */
static const char *health_tag(const struct status_view *view, const char *name)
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
    bool when_donor, only_writable; /* clustercheck's options */
};

static const char *read_lag(const char *text, uint64_t *ms)
{
    char *end;
    unsigned long value;

    if (!isdigit((unsigned char)text[0]))
        return "lag must be a time, such as 5s or 500ms";
    value = strtoul(text, &end, 10);
    if (end - text > 9)
        return "lag is too large";
    if (strcmp(end, "s") == 0)
        *ms = (uint64_t)value * 1000;
    else if (strcmp(end, "ms") == 0)
        *ms = value;
    else
        return "lag must be a time, such as 5s or 500ms: a replica's lag in bytes is not known";
    return NULL;
}

static bool read_switch(const char *text, struct wanted *out)
{
    if (strcmp(text, "0") != 0 && strcmp(text, "1") != 0)
        out->wrong = "available_when_donor and available_when_readonly must be 0 or 1";
    return text[0] == '1';
}

static void read_wanted(const struct status_view *view, const struct query *query, struct wanted *out)
{
    for (unsigned i = 0; i < query->count && !out->wrong; i++) {
        const char *name = query->parameters[i].name, *value = query->parameters[i].value;
        if (strcmp(name, "lag") == 0) {
            out->wrong = read_lag(value, &out->lag_ms);
        } else if (strcmp(name, "replication_state") == 0) {
            if (strcmp(value, "streaming") != 0)
                out->wrong = "replication_state can only be streaming";
        } else if (strcmp(name, "available_when_donor") == 0) {
            out->when_donor = read_switch(value, out);
        } else if (strcmp(name, "available_when_readonly") == 0) {
            out->only_writable = !read_switch(value, out);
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

static const char *not_wanted(const struct status_view *view, unsigned asks, const struct wanted *wanted)
{
    const char *why = status_view_not_replica(view);
    const char *no_balance = health_tag(view, "noloadbalance");

    if (why)
        return why;
    if (no_balance && strcmp(no_balance, "true") == 0)
        return "tag noloadbalance";
    if (!(asks & (status_view_self(view)->in_sync ? ASKS_SYNC : ASKS_ASYNC)))
        return status_view_self(view)->in_sync ? "in the sync set" : "not in the sync set";
    if (wanted->tags_differ)
        return "other tags";
    return view->lag_peak_ms > wanted->lag_ms || status_view_self(view)->database->lag_ms > wanted->lag_ms
               ? "lags"
               : NULL;
}

static const char *judge_role(const struct status_view *view, unsigned asks, const struct wanted *wanted)
{
    const char *why = status_view_not_primary(view);

    if (!asks)
        return "no standby cluster";
    if (asks == ASKS_PRIMARY || ((asks & ASKS_PRIMARY) && !why))
        return why;
    return not_wanted(view, asks, wanted);
}

/* The writer stays available while it donates: no other node could take its clients. */
static const char *judge_clustercheck(const struct status_view *view, const struct wanted *wanted)
{
    const Mha__NodeStatus *self = status_view_self(view);
    const char *not_writer = status_view_not_primary(view), *why = status_view_not_up(view);

    if (!node_galera(self))
        return why ? why : "not a Galera server";
    if (!not_writer)
        return self->in_sync ? NULL : galera_not_ready(view->status, self, true);
    if (why)
        return why;
    if (node_is_drained(view->status, self))
        return "taken out of service";
    if (wanted->only_writable && !node_galera(self)->several_writers)
        return "read-only";
    return galera_not_ready(view->status, self, wanted->when_donor);
}

static const struct route *find_route(const char *path)
{
    for (unsigned i = 0; i < sizeof routes / sizeof routes[0]; i++)
        if (strcmp(routes[i].path, path) == 0)
            return &routes[i];
    return NULL;
}

void health_judge(const struct status_view *view, const struct query *query, struct health *out)
{
    const struct route *route = find_route(query->path);
    struct wanted wanted = {.lag_ms = route && route->code_only ? READY_LAG_MS : UINT64_MAX};
    const char *why;

    read_wanted(view, query, &wanted);
    if (route)
        why = judge_role(view, route->asks, &wanted);
    else if (strcmp(query->path, HEALTH_CLUSTERCHECK) == 0)
        why = judge_clustercheck(view, &wanted);
    else if (strcmp(query->path, "/health") == 0)
        why = status_view_not_up(view);
    else if (strcmp(query->path, "/liveness") == 0 || strcmp(query->path, "/live") == 0)
        why = view->now_us < view->loop_us + STATUS_STALE_US ? NULL : "agent does not answer";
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
