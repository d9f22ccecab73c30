#include "backup/archive/report.h"

#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/digest.h"
#include "common/base/log.h"
#include "common/net/control.h"
#include "common/net/frames.h"
#include "common/status/dial.h"

#define AGAIN_US 2000000u

static void log_report_failure(struct report *report, const char *why)
{
    if (repeat_is_due(&report->complaint, clock_now_us(), why))
        log_warning("%s: cannot report to the agent: %s", report->socket_path, why);
}

static void on_readable(struct bufferevent *bev, void *context)
{
    struct report *report = context;
    Mha__ControlReply *reply;
    const uint8_t *data;
    size_t size;
    enum frames_result result = frames_next(bev, CONTROL_REPLY_BYTES_MAX, &data, &size);

    if (result == FRAMES_NONE)
        return;
    report->awaits_reply = false;
    if (result == FRAMES_BAD) {
        if (size == 0) /* an empty reply */
            frames_drain(bev, 0);
        else
            report_close(report);
        return;
    }
    reply = mha__control_reply__unpack(NULL, size, data);
    frames_drain(bev, size);
    if (reply && reply->error[0])
        log_report_failure(report, reply->error);
    mha__control_reply__free_unpacked(reply, NULL);
}

static void on_event(struct bufferevent *bev, short what, void *context)
{
    (void)bev;
    (void)what;
    report_close(context);
}

static bool dial_agent(struct report *report)
{
    const char *why;

    report->bev = status_dial(report->base, report->socket_path, &why);
    if (!report->bev) {
        log_report_failure(report, why);
        return false;
    }
    bufferevent_setcb(report->bev, on_readable, NULL, on_event, report);
    bufferevent_enable(report->bev, EV_READ | EV_WRITE);
    return true;
}

void report_offer(struct report *report, Mha__BackupState *state, uint64_t now_us)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    uint64_t digest;
    uint8_t *bytes;
    size_t size;

    request.body_case = MHA__CONTROL_REQUEST__BODY_BACKUP;
    request.backup = state;
    if (report->awaits_reply || (!report->bev && !dial_agent(report)) ||
        !(bytes = malloc(mha__control_request__get_packed_size(&request))))
        return;
    size = mha__control_request__pack(&request, bytes);
    digest = digest_bytes(DIGEST_BEGIN, bytes, size);
    if (digest != report->digest || now_us >= report->sent_us + AGAIN_US) {
        report->awaits_reply = frames_send(report->bev, bytes, size, CONTROL_REQUEST_BYTES_MAX);
        report->digest = digest;
        report->sent_us = now_us;
    }
    free(bytes);
}

void report_close(struct report *report)
{
    if (report->bev)
        bufferevent_free(report->bev);
    report->bev = NULL;
    report->awaits_reply = false;
    report->digest = 0;
}
