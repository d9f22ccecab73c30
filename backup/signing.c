#include "backup/signing.h"

#include <string.h>

#include "common/base/log.h"
#include "common/net/control_client.h"

#define FIRST_SIGNING_LEVEL 6 /* 0.3.0 cannot be a member at this feature level, which never goes back */
#define AGENT_MS 3000

bool signing_is_general(const Mha__StatusReply *status)
{
    return status && status->feature_level >= FIRST_SIGNING_LEVEL;
}

/* NULL: no answer. */
static Mha__ControlReply *ask_status(const struct command *command)
{
    Mha__StatusRequest request = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    struct error ignored;

    command_ask_agent(command, &request.base, AGENT_MS, &reply, &ignored);
    return reply;
}

bool signing_ask_agent(const struct command *command)
{
    Mha__ControlReply *reply = ask_status(command);
    bool general = reply && signing_is_general(reply->status);

    control_client_reply_free(reply);
    return general;
}

/* Then the record of that has been removed, and what is unsigned now may have come since. */
static bool was_concluded(const Mha__StatusReply *status, const char *identity)
{
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__BackupState *state = status->nodes[i]->backup;

        if (state && state->signed_only && strcmp(state->identity, identity) == 0)
            return true;
    }
    return false;
}

enum error_code signing_conclude(const struct command *command, struct repository *repository,
                                 struct error *err)
{
    Mha__ControlReply *reply = ask_status(command);
    bool before = repository_is_signed_only(repository);
    enum error_code code = ERR_OK;

    if (reply && signing_is_general(reply->status))
        code = repository_demand_signatures(repository,
                                            !was_concluded(reply->status, command->settings.identity), err);
    if (code == ERR_OK && !before && repository_is_signed_only(repository))
        log_notice("all hosts sign their backups, so the repository takes no more unsigned files");
    control_client_reply_free(reply);
    return code;
}
