#include "agent/api/tries/verify_record.h"

#include <errno.h>

#include "agent/api/forward.h"
#include "agent/api/links/jobs.h"
#include "common/base/clock.h"
#include "common/base/data_dir.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/message.h"
#include "common/base/note.h"
#include "common/status/jobs.h"
#include "common/status/public_text.h"
#include "db/tuple.h"
#include "verify.pb-c.h"

#define REPEAT_US 5000000u

struct verify_record {
    struct agent *agent;
    struct text packed;
    Mha__VerifyRecord *kept; /* NULL: nobody has ever asked */
    uint64_t sent_us;
    uint64_t due_ms; /* the schedule's first instant since the last pass */
};

static bool keep_record(struct verify_record *record, const void *packed, size_t size)
{
    Mha__VerifyRecord *given = mha__verify_record__unpack(NULL, size, packed);

    if (!given || given->serial <= (record->kept ? record->kept->serial : 0)) {
        mha__verify_record__free_unpacked(given, NULL);
        return false;
    }
    mha__verify_record__free_unpacked(record->kept, NULL);
    record->kept = given;
    text_clear(&record->packed);
    text_add_bytes(&record->packed, packed, size);
    record->sent_us = 0;
    return true;
}

void verify_record_take(struct verify_record *record, ProtobufCBinaryData packed)
{
    const char *path = SPRINTF("%s/" VERIFY_RECORD_FILE, record->agent->settings->data_dir);
    struct text line = {0};

    if (!keep_record(record, packed.data, packed.len))
        return;
    tuple_add(&line, packed.data, packed.len);
    if (line.failed || !note_write(path, line.data))
        log_warning("cannot update %s: %s", path, strerror(errno));
    text_free(&line);
    agent_wake(record->agent);
}

void verify_record_answer(const struct verify_record *record, const struct requester *requester)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    Mha__VerifyReply verify = MHA__VERIFY_REPLY__INIT;

    verify.answer = (ProtobufCBinaryData){record->packed.size, (uint8_t *)record->packed.data};
    reply.verify = &verify;
    requester_reply(record->agent, requester, &reply);
}

void verify_record_step(struct verify_record *record)
{
    const struct policy_input *input = &record->agent->step.input;
    Mha__AgentMessage message = MHA__AGENT_MESSAGE__INIT;

    if (!record->kept || (record->sent_us && clock_now_us() < record->sent_us + REPEAT_US))
        return;
    record->sent_us = clock_now_us();
    message.body_case = MHA__AGENT_MESSAGE__BODY_VERIFY_RECORD;
    message.verify_record = (ProtobufCBinaryData){record->packed.size, (uint8_t *)record->packed.data};
    for (unsigned i = 0; i < input->node_count; i++)
        if (input->nodes[i].id && !input->nodes[i].self && !input->nodes[i].arbiter)
            forward_message(record->agent, input->nodes[i].id, &message);
}

/* ---- the try ---- */

/* Of several, the one that has fired last. NULL: none is active. */
static const Mha__Schedule *find_schedule(const Mha__JobsSummary *jobs)
{
    const Mha__Schedule *found = NULL;

    for (size_t i = 0; jobs && i < jobs->n_schedules; i++) {
        const Mha__Schedule *schedule = jobs->schedules[i];
        if (schedule->order && jobs_verb_of(schedule->order->verb) == JOBS_COMPARE && !schedule->paused &&
            (!found || schedule->fired_ms > found->fired_ms))
            found = schedule;
    }
    return found;
}

static bool has_replicas(const struct policy_input *input)
{
    unsigned count = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        count += !input->nodes[i].arbiter;
    return count > 1;
}

static uint64_t ms_between(uint64_t earlier_ms, uint64_t later_ms)
{
    return later_ms > earlier_ms ? later_ms - earlier_ms : 0;
}

void verify_record_report(struct verify_record *record, struct tries *out)
{
    static const Mha__VerifyRecord none = MHA__VERIFY_RECORD__INIT;
    const Mha__VerifyRecord *kept = record->kept ?: &none;
    const Mha__Schedule *schedule = find_schedule(jobs_link_summary(record->agent->jobs));
    Mha__TryResult result = try_result_of(TRIED(TRY_VERIFY));
    uint64_t now_ms = clock_wall_us() / 1000;
    uint64_t since_ms = kept->passed_ms ?: schedule ? schedule->created_ms : now_ms;
    bool is_owed = schedule && schedule->fired_ms > kept->passed_ms;
    char failure[TRY_TEXT_BYTES];

    if ((!record->kept && !schedule) || !has_replicas(&record->agent->step.input))
        return;
    if (!is_owed)
        record->due_ms = schedule ? schedule->next_ms : 0;
    else if (record->due_ms <= kept->passed_ms || record->due_ms > schedule->fired_ms)
        record->due_ms = schedule->fired_ms;
    /* A run may fail before it can record anything. */
    public_text(!kept->failure[0] && is_owed ? schedule->trouble : kept->failure, failure, sizeof failure);
    result.interval_ms = ms_between(since_ms, record->due_ms);
    result.has_passed = kept->passed_ms != 0;
    result.unproven_ms = ms_between(since_ms, now_ms);
    result.failure = failure;
    result.failing_ms = kept->failure[0] ? ms_between(kept->failing_ms, now_ms) : 0;
    result.remedy =
        (char *)"mhactl verify   (once the cause is gone, and any node in doubt has been rebuilt)";
    result.outcome = (char *)(!kept->passed_ms ? "" : kept->partly ? "partly" : "equal");
    tries_take(out, "", &result);
}

struct verify_record *verify_record_new(struct agent *agent)
{
    struct verify_record *record = calloc(1, sizeof *record);
    struct text line = {0}, packed = {0};

    if (!record)
        return NULL;
    record->agent = agent;
    if (file_read(SPRINTF("%s/" VERIFY_RECORD_FILE, agent->settings->data_dir), &line, NULL) == ERR_OK &&
        tuple_take(&(const char *){line.data ?: ""}, &packed))
        keep_record(record, packed.data, packed.size);
    text_free(&line);
    text_free(&packed);
    return record;
}

void verify_record_free(struct verify_record *record)
{
    if (!record)
        return;
    mha__verify_record__free_unpacked(record->kept, NULL);
    text_free(&record->packed);
    free(record);
}
