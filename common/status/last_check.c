#include "common/status/last_check.h"

#include "common/base/clock.h"
#include "common/net/frames.h"
#include "common/status/dial.h"

#define REPLY_BYTES_MAX (1024 * 1024)

/* No answer takes the place of an old one: what was found a while ago is no news of today. */
static void end_request(struct status_findings *findings, Mha__ControlReply *reply)
{
    bufferevent_free(findings->bev);
    findings->bev = NULL;
    mha__control_reply__free_unpacked(findings->reply, NULL);
    findings->reply = reply;
    findings->heard_us = clock_now_us();
}

static void on_readable(struct bufferevent *bev, void *context)
{
    struct status_findings *findings = context;
    const uint8_t *data;
    size_t size;

    switch (frames_next(bev, REPLY_BYTES_MAX, &data, &size)) {
    case FRAMES_NONE:
        return;
    case FRAMES_BAD:
        end_request(findings, NULL);
        return;
    case FRAMES_ONE:
        break;
    }
    end_request(findings, mha__control_reply__unpack(NULL, size, data));
}

/* Its end, or FINDINGS_WAIT_MS without a word. */
static void on_event(struct bufferevent *bev, short what, void *context)
{
    (void)bev;
    (void)what;
    end_request(context, NULL);
}

void status_findings_want(struct status_findings *findings)
{
    static const struct timeval timeout = {.tv_sec = FINDINGS_WAIT_MS / 1000};
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__CheckRequest body = MHA__CHECK_REQUEST__INIT;
    uint64_t now_us = clock_now_us();
    uint8_t bytes[64];
    const char *why;

    if (findings->bev || (findings->asked_us && now_us < findings->asked_us + MS_TO_US(FINDINGS_PACE_MS)))
        return;
    findings->asked_us = now_us;
    findings->bev = status_dial(findings->base, findings->path, &why);
    if (!findings->bev)
        return; /* the watch says so */
    request.body_case = MHA__CONTROL_REQUEST__BODY_CHECK;
    request.check = &body;
    bufferevent_setcb(findings->bev, on_readable, NULL, on_event, findings);
    bufferevent_set_timeouts(findings->bev, &timeout, NULL);
    bufferevent_enable(findings->bev, EV_READ | EV_WRITE);
    if (!frames_send(findings->bev, bytes, mha__control_request__pack(&request, bytes), sizeof bytes * 4))
        end_request(findings, NULL);
}

void status_findings_view(const struct status_findings *findings, struct status_view *out)
{
    out->check = findings->reply;
    out->checked_us = findings->heard_us;
}

void status_findings_end(struct status_findings *findings)
{
    if (findings->bev)
        bufferevent_free(findings->bev);
    mha__control_reply__free_unpacked(findings->reply, NULL);
}
