#include "backup/archive/writer.h"

#include "backup/archive/next.h"
#include "common/base/clock.h"
#include "common/base/quote.h"
#include "common/net/control_client.h"
#include "common/status/status.h"

#define CONFIRM_MS 5000

static bool is_within(uint64_t time_us, uint64_t span_us)
{
    return time_us && clock_wall_us() < time_us + span_us;
}

enum error_code writer_withdraw(const struct command *command, struct repository *repository,
                                const Mha__StatusReply *status, struct error *err)
{
    struct standing standing = rival_judge(repository_claims(repository), status);

    standing.own.refused = true;
    if (!is_within(standing.refused_us, next_survey_period_us(&command->settings)))
        TRY(repository_put_claim(repository, standing.own, err));
    return error_set(
        err, ERR_REFUSED,
        "the repository has a second writer, with this cluster's identity but another history, so "
        "nothing is stored from here. If this is a clone, run: mhactl backup off. If the other is "
        "the clone, or is gone, run: mhactl backup init %s --take-over",
        PASTED(SHELL, command->settings.repository));
}

/* A primary that has been replaced, and does not know it yet, would take its successor for a rival. And a clone that
 * has just started leads in a new term, but is still the primary of the epoch that it shares with the original. */
static enum error_code confirm_primary(const struct command *command, uint64_t epoch, struct error *err)
{
    Mha__StatusRequest request = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;
    enum error_code code;

    request.confirmed = true;
    code = command_ask_agent(command, &request.base, CONFIRM_MS, &reply, err);
    if (code == ERR_OK && (!reply->status || !reply->status->confirmed ||
                           status_epoch(reply->status) != epoch || reply->status->term != epoch))
        code = error_set(err, ERR_NOT_LEADER, "this node is no longer the primary");
    control_client_reply_free(reply);
    return code;
}

static enum error_code check_claims(const struct command *command, struct repository *repository,
                                    const Mha__StatusReply *status, struct standing *standing,
                                    struct error *err)
{
    TRY(repository_check_owner(repository, err));
    *standing = rival_judge(repository_claims(repository), status);
    if (!standing->refused && !standing->rival.epoch)
        return ERR_OK;
    if (!standing->refused)
        TRY(confirm_primary(command, standing->own.epoch, err));
    if (standing->refused || !standing->own.time_us)
        return writer_withdraw(command, repository, status, err);
    TRY(repository_lock_out(repository, standing->rival, err));
    return error_set(err, ERR_BUSY,
                     "a clone of this cluster began to write to the repository, and was locked out");
}

enum error_code writer_check(const struct command *command, struct repository *repository,
                             const Mha__StatusReply *status, bool claims, struct error *err)
{
    struct standing standing = {0};

    TRY(check_claims(command, repository, status, &standing, err));
    if (!claims || is_within(standing.own.time_us, DAY_US))
        return ERR_OK;
    /* Of two that claim at the same moment, at least one then sees the other. */
    TRY(repository_put_claim(repository, standing.own, err));
    return check_claims(command, repository, status, &standing, err);
}
