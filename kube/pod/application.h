/* application.h - when a pod looks after the application's account. Pure.
 *
 * The primary does so when it opens, when the password changes, and every 10 s. A replica only checks, as
 * often, which tells whether a new spec works there. */
#ifndef MHA_KUBE_POD_APPLICATION_H
#define MHA_KUBE_POD_APPLICATION_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"

#define APPLICATION_EXIT_BEHIND 3 /* of `check`: see application_may_be_behind */

enum application_role { APPLICATION_NONE, APPLICATION_REPLICA, APPLICATION_PRIMARY };

/* Zeroed at first, but for `pending`. */
struct application {
    bool pending; /* it has never logged in to this volume's server */
    enum application_role role;
    uint64_t password, due_us;
    unsigned failures;
    char failure[ERROR_TEXT_BYTES];
};

/* The argument with which `mha4rdb-kube application` is to run now, or NULL. Not while one runs. `password` is a
 * digest. */
const char *application_next(struct application *state, enum application_role role, uint64_t password,
                             uint64_t now_us);
/* `failure` NULL: it succeeded. "": it is too early to say. */
void application_ended(struct application *state, const char *failure, uint64_t now_us);
/* `role` is the present one: what was found in another does not count. */
const char *application_note(const struct application *state, enum application_role role);

enum application_trouble {
    APPLICATION_PASSWORD, /* or a missing account, or a message that we do not know */
    APPLICATION_DATABASE, /* it is missing, or the account may not use it */
    APPLICATION_BARRED,   /* the account is locked, or no connection is free */
};

/* From the client's message about a failed login. */
enum application_trouble application_trouble(const char *message);
/* A replica says the same while it, or its copy of the Secret, is behind the primary. */
bool application_may_be_behind(const char *message);

#endif
