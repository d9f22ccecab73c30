/* verify.c - the steps and the record of `mhactl verify`. They are too many for the audit trail. */
#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "agent/api/tries/verify_record.h"

static void answer_verify(struct api_parts *parts, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    if (asked->verify->node[0]) {
        reader_link_ask(parts->reader, requester, asked);
        return;
    }
    verify_record_take(parts->agent->verify_record, asked->verify->record);
    verify_record_answer(parts->agent->verify_record, requester);
}

const struct request_kind request_verify = {
    .needs_database = "so there are no tables to compare",
    .role = ROLE_ADMIN,
    .words = "a comparison of the copies",
    .report_refusal = "run mhactl verify as root on a database host, or order it with mhactl job run compare",
    .answer = answer_verify,
    .answer_agent = answer_verify,
};
