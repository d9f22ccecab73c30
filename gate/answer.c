#include "gate/answer.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/remedy.h"
#include "common/status/json.h"
#include "gate/health.h"
#include "gate/metrics.h"
#include "gate/orchestrator.h"
#include "gate/page.h"
#include "gate/patroni.h"

#define TYPE_JSON "application/json"
#define TYPE_TEXT "text/plain; charset=utf-8"

static void answer_text(struct gate_answer *out, int code, const char *text)
{
    int size = asprintf(&out->body, "%s\n", text);

    out->code = code;
    if (size < 0) {
        out->body = NULL;
        return;
    }
    out->type = TYPE_TEXT;
    out->size = (size_t)size;
}

/* Takes `json`; NULL: there was no memory for it. The text is what mhactl prints. */
static void answer_json(struct gate_answer *out, int code, json_t *json)
{
    char *text = json ? json_dumps(json, STATUS_JSON_FLAGS | JSON_ENCODE_ANY) : NULL;

    json_decref(json);
    if (text)
        answer_text(out, code, text);
    else
        out->code = 500;
    free(text);
    if (out->body)
        out->type = TYPE_JSON;
}

static void answer_metrics(const struct status_view *view, struct gate_answer *out)
{
    out->body = metrics_write(view, &out->size);
    out->code = out->body ? 200 : 500;
    out->type = out->body ? METRICS_TYPE : NULL;
}

static void answer_orchestrator(const struct status_view *view, const char *target, struct gate_answer *out)
{
    json_t *json = orchestrator_answer(view, target, &out->code);

    answer_json(out, out->code, json);
}

static json_t *status_of(const struct status_view *view)
{
    return status_to_json(view->status);
}

static const struct {
    const char *path;
    json_t *(*make)(const struct status_view *view);
} documents[] = {
    {"/cluster", patroni_cluster},
    {"/history", patroni_history},
    {"/config", patroni_config},
    {"/status", status_of},
};

/* Old news is none: a graph that goes on with the last values hides that the agent is gone. */
static bool refuse_stale(const struct status_view *view, struct gate_answer *out)
{
    char text[256];

    if (status_view_is_fresh(view))
        return false;
    snprintf(text, sizeof text, "the agent does not respond: %s",
             REMEDY(REMEDY_READ_LOG, "systemctl status mha4rdb-agent"));
    answer_text(out, 503, text);
    return true;
}

static void answer_information(const struct status_view *view, const char *path, struct gate_answer *out)
{
    if (strcmp(path, "/patroni") == 0) {
        answer_json(out, 200, patroni_node(view));
        return;
    }
    if (strcmp(path, "/ui") == 0) {
        page_answer(200, out);
        return;
    }
    if (strcmp(path, "/events") == 0) {
        page_answer_event(view, out);
        return;
    }
    if (strcmp(path, "/metrics") == 0) {
        if (!refuse_stale(view, out))
            answer_metrics(view, out);
        return;
    }
    for (unsigned i = 0; i < sizeof documents / sizeof documents[0]; i++)
        if (strcmp(documents[i].path, path) == 0) {
            if (!refuse_stale(view, out))
                answer_json(out, 200, documents[i].make(view));
            return;
        }
    answer_text(out, 404, "there is no such page; mha4rdb-gate(8) lists them");
}

void gate_answer(const struct status_view *view, const char *target, struct gate_answer *out)
{
    struct query query;
    struct health health = {0};
    const char *wrong = query_parse(target, &query);

    *out = (struct gate_answer){.code = 400};
    if (!wrong) {
        health_judge(view, &query, &health);
        out->code = health.code;
        wrong = health.why;
    }
    /* The text says no more than the code, and some proxies look for it. */
    if (out->code != 400 && strcmp(query.path, HEALTH_CLUSTERCHECK) == 0)
        answer_text(out, out->code,
                    out->code == 200 ? "Galera Cluster Node is synced."
                                     : "Galera Cluster Node is not synced.");
    if (view->codes_only)
        return;
    if (orchestrator_is_asked(target))
        answer_orchestrator(view, target, out);
    else if (out->code == 400)
        answer_text(out, 400, wrong);
    else if (out->code == 404)
        answer_information(view, query.path, out);
    else if (view->wants_page && strcmp(query.path, "/") == 0)
        page_answer(out->code, out);
    else if (health.with_body)
        answer_json(out, health.code, patroni_node(view));
}
