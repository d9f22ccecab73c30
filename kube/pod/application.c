#include "kube/pod/application.h"

#include <stdio.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "common/base/text.h"

#define SETTLE_US MS_TO_US(2000) /* after a failover the clients come first */
#define RETRY_US MS_TO_US(250)
#define DOUBLINGS_MAX 7
#define RECHECK_US MS_TO_US(10000)

const char *application_next(struct application *state, enum application_role role, uint64_t password,
                             uint64_t now_us)
{
    if (role != state->role || password != state->password)
        *state =
            (struct application){.pending = state->pending,
                                 .role = role,
                                 .password = password,
                                 .due_us = role == state->role || state->pending ? 0 : now_us + SETTLE_US};
    if (now_us < state->due_us)
        return NULL;
    if (role == APPLICATION_PRIMARY)
        return "ensure";
    return role == APPLICATION_REPLICA ? "check" : NULL;
}

void application_ended(struct application *state, const char *failure, uint64_t now_us)
{
    state->pending = state->pending && failure;
    state->due_us = now_us + (failure ? RETRY_US << MIN(state->failures, DOUBLINGS_MAX) : RECHECK_US);
    state->failures = failure ? state->failures + 1 : 0;
    snprintf(state->failure, sizeof state->failure, "%s", failure ?: "");
}

const char *application_note(const struct application *state, enum application_role role)
{
    /* A single failure may be a switchover's doing. */
    if (role == state->role && role != APPLICATION_NONE && state->failures > 1)
        return state->failure;
    /* Also before it has a role, so that a new primary never reports without it. */
    return state->pending && role != APPLICATION_REPLICA
               ? "the application's database and account are not set up yet"
               : "";
}

/* psql prints no code for a failed login. */
enum application_trouble application_trouble(const char *message)
{
    static const char *const database[] = {"ERROR 1044", "ERROR 1049", "does not exist",
                                           "permission denied for database", NULL};
    static const char *const locked[] = {"ERROR 3118", "ERROR 4151", "not permitted to log in", NULL};
    static const char *const full[] = {"Too many connections", "ERROR 1203", "ERROR 1226", "too many ",
                                       "connection slots",     NULL};

    if (text_has_any(message, locked) || text_has_any(message, full))
        return APPLICATION_BARRED;
    return text_has_any(message, database) ? APPLICATION_DATABASE : APPLICATION_PASSWORD;
}

bool application_may_be_behind(const char *message)
{
    /* MySQL 8.4 may answer an unknown account with 1524, a plugin that is not loaded. */
    static const char *const refused[] = {"ERROR 1045", "ERROR 1698", "ERROR 1524",
                                          "password authentication failed", NULL};

    return text_has_any(message, refused) || application_trouble(message) == APPLICATION_DATABASE;
}
