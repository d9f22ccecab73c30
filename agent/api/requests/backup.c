/* backup.c - the report of this host's mha4rdb-backup. */
#include "agent/api/links/backups.h"
#include "agent/api/parts.h"
#include "agent/api/requests/table.h"

static void answer_backup(struct api_parts *parts, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    backups_take_own(parts->agent->backups, asked->backup);
    requester_reply_text(parts->agent, requester, "", "noted");
}

const struct request_kind request_backup = {
    .role = ROLE_ADMIN,
    .words = "an update of the backup status",
    .report_refusal = "backups are reported only on the agent's control_socket",
    .answer = answer_backup,
};
