#include "gate/page.h"

#include <jansson.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/digest.h"
#include "common/status/json.h"
#include "common/status/last_check.h"
#include "common/status/since.h"
#include "common/status/status.h"

/* made from page/ */
static const char page_text[] = {
#embed "gate/whole_page.html" suffix(, )
    0};

/* ---- the page ---- */

#define SOURCE_BYTES 64

/* 'sha256-...' of what stands between <name> and </name>. */
static void name_source(const char *name, char out[SOURCE_BYTES])
{
    unsigned char hash[EVP_MAX_MD_SIZE];
    char tag[16];
    const char *begin, *end;
    int length;

    out[0] = '\0';
    snprintf(tag, sizeof tag, "<%s>", name);
    begin = strstr(page_text, tag);
    snprintf(tag, sizeof tag, "</%s>", name);
    end = begin ? strstr(begin, tag) : NULL;
    if (!end)
        return;
    begin += strlen(name) + 2;
    if (EVP_Digest(begin, (size_t)(end - begin), hash, NULL, EVP_sha256(), NULL) != 1)
        return;
    length = snprintf(out, SOURCE_BYTES, "'sha256-");
    length += EVP_EncodeBlock((unsigned char *)out + length, hash, 32);
    snprintf(out + length, SOURCE_BYTES - (size_t)length, "'");
}

static const char *page_headers(void)
{
    static char headers[640];
    char style[SOURCE_BYTES], script[SOURCE_BYTES];

    if (headers[0])
        return headers;
    name_source("style", style);
    name_source("script", script);
    snprintf(headers, sizeof headers,
             "Content-Security-Policy: default-src 'none'; style-src %s; script-src %s; connect-src 'self'; "
             "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
             "X-Frame-Options: DENY\r\nReferrer-Policy: no-referrer\r\nVary: Accept\r\n",
             style, script);
    return headers;
}

void page_answer(int code, struct gate_answer *out)
{
    out->body = strdup(page_text);
    out->code = out->body ? code : 500;
    if (!out->body)
        return;
    out->size = sizeof page_text - 1;
    out->type = "text/html; charset=utf-8";
    out->headers = page_headers();
}

/* ---- its events ---- */

static json_t *milliseconds_json(uint64_t us)
{
    return json_integer((json_int_t)(us / 1000));
}

static json_t *since_to_json(const struct status_view *view, const struct since_item *item)
{
    if (!item || !item->from_us || item->from_us > view->now_us)
        return json_null();
    return json_pack("{s:o s:b}", "ms", milliseconds_json(view->now_us - item->from_us), "at_least",
                     !item->seen_before);
}

static json_t *since_members_to_json(const struct status_view *view)
{
    json_t *members = json_object();

    for (size_t i = 0; view->since && i < view->status->n_nodes; i++) {
        const Mha__NodeStatus *node = view->status->nodes[i];
        json_t *name = text_to_json(node->name); /* its bytes may be any */

        json_object_set_new(members, name ? json_string_value(name) : "",
                            since_to_json(view, since_member(view->since, node->id)));
        json_decref(name);
    }
    return members;
}

static json_t *findings_to_json(const struct status_view *view)
{
    json_t *check;

    /* An older one is left over from an earlier visitor. */
    if (!view->check || view->now_us - view->checked_us > MS_TO_US(FINDINGS_PACE_MS + FINDINGS_WAIT_MS))
        return json_null();
    check = check_to_json(view->check);
    json_object_set_new(check, "ms_ago", milliseconds_json(view->now_us - view->checked_us));
    json_object_set_new(check, "error", text_or_null(view->check->error));
    return check;
}

static json_t *event_to_json(const struct status_view *view)
{
    json_t *event = view->status ? status_to_json(view->status) : json_object();

    if (event)
        json_object_set_new(
            event, "page",
            json_pack(
                "{s:o s:o s:o s:o s:o}", "now_ms", milliseconds_json(view->wall_us), "silent_ms",
                status_view_is_fresh(view) ? json_null() : milliseconds_json(view->now_us - view->heard_us),
                "service", view->since ? since_to_json(view, &view->since->service) : json_null(), "members",
                view->status ? since_members_to_json(view) : json_object(), "check", findings_to_json(view)));
    return event;
}

char *page_event(const struct status_view *view, size_t *size)
{
    json_t *json = event_to_json(view);
    char *data = json ? json_dumps(json, JSON_COMPACT) : NULL; /* one line: JSON escapes ends of lines */
    char *event = NULL;
    int length = -1;

    json_decref(json);
    if (data)
        length = asprintf(&event, "id: %llu\ndata: %s\n\n",
                          (unsigned long long)(view->status ? view->status->snapshot : 0), data);
    free(data);
    *size = length < 0 ? 0 : (size_t)length;
    return length < 0 ? NULL : event;
}

void page_answer_event(const struct status_view *view, struct gate_answer *out)
{
    static const char again[] = "retry: 2000\n";
    size_t size;
    char *event = page_event(view, &size);

    out->body = event ? malloc(sizeof again + size) : NULL;
    out->code = out->body ? 200 : 500;
    if (out->body) {
        memcpy(out->body, again, sizeof again - 1);
        memcpy(out->body + sizeof again - 1, event, size + 1);
        out->size = sizeof again - 1 + size;
        out->type = "text/event-stream";
        out->headers = "X-Accel-Buffering: no\r\n"; /* nginx would hold events back */
        out->goes_on = true;
    }
    free(event);
}

uint64_t page_digest(const struct status_view *view)
{
    const Mha__StatusReply *status = view->status;
    uint64_t digest = digest_number(DIGEST_BEGIN, status_view_is_fresh(view));

    if (!status)
        return digest;
    digest = digest_number(digest, status_is_serving(status));
    digest = digest_number(digest, status->applied_index);
    digest = digest_text(digest, status->leader);
    digest = digest_text(digest, status->vip);
    digest = digest_text(digest, status->vip_holder);
    for (size_t i = 0; i < status->n_nodes; i++) {
        digest = digest_text(digest, status->nodes[i]->role);
        digest = digest_text(digest, status->nodes[i]->health);
    }
    return digest_number(digest, view->checked_us);
}
