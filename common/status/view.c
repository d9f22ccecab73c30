#include "common/status/view.h"

#include <string.h>

#include "common/status/drained.h"
#include "common/status/galera.h"

const Mha__NodeStatus *status_view_self(const struct status_view *view)
{
    for (size_t i = 0; view->status && i < view->status->n_nodes; i++)
        if (view->status->nodes[i]->self)
            return view->status->nodes[i];
    return NULL;
}

bool status_view_is_fresh(const struct status_view *view)
{
    return view->status && view->now_us < view->heard_us + STATUS_STALE_US;
}

static const char *state_trouble(const struct status_view *view)
{
    const Mha__NodeStatus *self = status_view_self(view);

    if (self && view->status->no_database)
        return self->database && self->database->state == MHA__DB_STATE__DB_UP ? NULL
                                                                               : "queue does not serve";
    if (!self || !self->database)
        return "no database";
    switch (self->database->state) {
    case MHA__DB_STATE__DB_UP:
        return NULL;
    case MHA__DB_STATE__DB_HUNG:
        return "database hangs";
    case MHA__DB_STATE__DB_REFUSED:
        return "database refuses the agent";
    case MHA__DB_STATE__DB_DOWN:
        return "database is down";
    default:
        return "database is not known yet";
    }
}

const char *status_view_not_up(const struct status_view *view)
{
    return status_view_is_fresh(view) ? state_trouble(view) : "agent does not answer";
}

/* The deadline takes the place of a fresh word: the database stays open until then, though the agent is
 * restarted or hangs, and is closed by then, whatever happens to the agent. */
const char *status_view_not_primary(const struct status_view *view)
{
    const Mha__NodeStatus *self = status_view_self(view);
    const char *trouble = state_trouble(view);

    if (!view->status)
        return "agent does not answer";
    if (view->now_us >= view->status->primary_until_us)
        return self && strcmp(self->role, "replica") == 0 ? "replica" : "not the primary";
    if (trouble)
        return trouble;
    return self->database->open && strcmp(self->role, "primary") == 0 ? NULL : "not open for writes";
}

const char *status_view_not_replica(const struct status_view *view)
{
    const Mha__NodeStatus *self = status_view_self(view);
    const char *trouble = status_view_not_up(view);

    if (trouble)
        return trouble;
    if (strcmp(self->role, "replica") != 0 || self->database->open)
        return strcmp(self->role, "primary") == 0 ? "primary" : "not a replica";
    if (node_is_drained(view->status, self))
        return "taken out of service";
    if (!self->database->receiving)
        return "does not receive";
    return self->database->applying ? galera_not_ready(view->status, self, false) : "does not apply";
}
