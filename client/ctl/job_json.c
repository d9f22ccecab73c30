/* Jobs and schedules under the names that mhactl(1) documents. */
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#include "client/ctl/jobs.h"

/* If `exact`, bytes that are not UTF-8 give null. */
static json_t *bytes_to_json(const char *bytes, size_t size, bool exact)
{
    struct text clean = {0};
    bool whole = job_text_add(&clean, bytes, size, JOB_TEXT_JSON);
    json_t *json = clean.failed ? NULL : whole || !exact ? json_stringn(clean.data, clean.size) : json_null();

    text_free(&clean);
    return json;
}

static json_t *clean_or_null(const char *text)
{
    return text[0] ? bytes_to_json(text, strlen(text), false) : json_null();
}

static json_t *time_or_null(uint64_t ms)
{
    char text[STATUS_TIME_BYTES];

    status_wall_time(ms * 1000, text);
    return clean_or_null(text);
}

static json_t *texts_to_json(char *const *texts, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, bytes_to_json(texts[i], strlen(texts[i]), false));
    return list;
}

static void set_payload(json_t *json, ProtobufCBinaryData payload)
{
    json_t *text = payload.len ? bytes_to_json((const char *)payload.data, payload.len, true) : json_null();
    char *encoded = payload.len && json_is_null(text) ? malloc(payload.len / 3 * 4 + 5) : NULL;

    if (encoded)
        EVP_EncodeBlock((uint8_t *)encoded, payload.data, (int)payload.len);
    json_object_set_new(json, "payload", text);
    json_object_set_new(json, "payload_base64", clean_or_null(encoded ? encoded : ""));
    free(encoded);
}

static void set_order(json_t *json, const Mha__JobOrder *order)
{
    if (!order)
        return;
    json_object_set_new(json, "verb", clean_or_null(order->verb));
    json_object_set_new(json, "args", texts_to_json(order->args, order->n_args));
    json_object_set_new(json, "on", clean_or_null(order->on));
    json_object_set_new(json, "tube", clean_or_null(order->tube));
    json_object_set_new(json, "key", clean_or_null(order->key));
    json_object_set_new(json, "priority", json_integer(order->priority));
    json_object_set_new(json, "tries", json_integer(order->tries));
    json_object_set_new(json, "time_limit_s", json_integer(order->timeout_s));
    set_payload(json, order->payload);
}

json_t *job_to_json(const Mha__JobInfo *job)
{
    json_t *json = json_object();

    json_object_set_new(json, "id", number_or_null(job->id));
    json_object_set_new(json, "state", clean_or_null(job->state));
    json_object_set_new(json, "open", json_boolean(job->open));
    set_order(json, job->order);
    json_object_set_new(json, "payload_bytes", json_integer(job->payload_bytes));
    json_object_set_new(json, "by", clean_or_null(job->by));
    json_object_set_new(json, "schedule", clean_or_null(job->schedule));
    json_object_set_new(json, "scheduled_at", time_or_null(job->instant_ms));
    json_object_set_new(json, "created_at", time_or_null(job->created_ms));
    json_object_set_new(json, "due_at", time_or_null(job->due_ms));
    json_object_set_new(json, "started_at", time_or_null(job->started_ms));
    json_object_set_new(json, "ended_at", time_or_null(job->ended_ms));
    json_object_set_new(json, "failures", json_integer(job->failures));
    json_object_set_new(json, "host", clean_or_null(job->host));
    json_object_set_new(json, "hosts_done", texts_to_json(job->hosts_done, job->n_hosts_done));
    json_object_set_new(json, "hosts_left", texts_to_json(job->hosts_left, job->n_hosts_left));
    json_object_set_new(json, "waiting_for", clean_or_null(job->waiting_for));
    json_object_set_new(json, "cancelling", json_boolean(job->cancelling));
    json_object_set_new(json, "outcome", clean_or_null(job->outcome));
    json_object_set_new(json, "exit_status",
                        job->exit_status < 0 ? json_null() : json_integer(job->exit_status));
    json_object_set_new(json, "output", clean_or_null(job->output));
    return json;
}

json_t *job_list_to_json(Mha__JobInfo *const *jobs, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, job_to_json(jobs[i]));
    return list;
}

json_t *job_added_to_json(const Mha__JobsReply *reply)
{
    return json_pack("{s:I, s:I, s:o}", "added", (json_int_t)reply->added, "duplicates",
                     (json_int_t)reply->duplicates, "jobs", job_list_to_json(reply->jobs, reply->n_jobs));
}

static json_t *drops_to_json(const Mha__Schedule *schedule)
{
    json_t *list = json_array();

    for (size_t i = 0; i < schedule->n_drops; i++) {
        const Mha__ScheduleDrop *drop = schedule->drops[i];

        json_array_append_new(list, json_pack("{s:o s:o s:I s:b s:o}", "first_at",
                                              time_or_null(drop->first_ms), "until",
                                              time_or_null(drop->until_ms), "count", (json_int_t)drop->count,
                                              "at_least", drop->at_least, "why", clean_or_null(drop->why)));
    }
    return list;
}

json_t *job_schedule_to_json(const Mha__Schedule *schedule)
{
    json_t *json = json_object(), *order = json_object();

    set_order(order, schedule->order);
    json_object_set_new(json, "name", clean_or_null(schedule->name));
    json_object_set_new(json, "cron", clean_or_null(schedule->cron));
    json_object_set_new(json, "zone", clean_or_null(schedule->zone));
    json_object_set_new(json, "missed", clean_or_null(schedule->missed));
    json_object_set_new(json, "overlap", clean_or_null(schedule->overlap));
    json_object_set_new(json, "job", order);
    json_object_set_new(json, "paused", json_boolean(schedule->paused));
    json_object_set_new(json, "by", clean_or_null(schedule->by));
    json_object_set_new(json, "created_at", time_or_null(schedule->created_ms));
    json_object_set_new(json, "next_at", time_or_null(schedule->paused ? 0 : schedule->next_ms));
    json_object_set_new(json, "last_success_at", time_or_null(schedule->last_success_ms));
    json_object_set_new(json, "trouble", clean_or_null(schedule->trouble));
    json_object_set_new(json, "failing_since", time_or_null(schedule->failing_since_ms));
    json_object_set_new(json, "dropped", json_integer((json_int_t)schedule->dropped));
    json_object_set_new(json, "drops", drops_to_json(schedule));
    json_object_set_new(json, "results", job_list_to_json(schedule->results, schedule->n_results));
    return json;
}
