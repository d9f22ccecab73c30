/* What an application asks of a view. */
#include <string.h>

#include "client/lib/view.h"

const struct mha4rdb_node *mha4rdb_node_at(const struct mha4rdb_view *shown, size_t i)
{
    const struct view *view = (const struct view *)shown;

    return i < shown->nodes ? &view->nodes[i] : NULL;
}

static bool is_eligible(const struct view *view, const struct mha4rdb_node *node, int64_t lag_most_ms,
                        bool or_primary)
{
    if (node == view->shown.primary)
        return or_primary;
    return node->role == MHA4RDB_REPLICA && node->usable && (lag_most_ms < 0 || node->lag_ms <= lag_most_ms);
}

/* Round robin over the suitable nodes. */
static const struct mha4rdb_node *pick_in_turn(struct view *view, int64_t lag_most_ms, bool or_primary)
{
    const struct mha4rdb_node *node = view->nodes, *end = node + view->shown.nodes;
    unsigned count = 0, turn;

    for (; node < end; node++)
        count += is_eligible(view, node, lag_most_ms, or_primary);
    if (count == 0)
        return NULL;
    turn = __atomic_fetch_add(&view->turn, 1, __ATOMIC_RELAXED) % count;
    for (node = view->nodes; !is_eligible(view, node, lag_most_ms, or_primary) || turn-- > 0; node++)
        ;
    return node;
}

const struct mha4rdb_node *mha4rdb_pick(const struct mha4rdb_view *shown, const char *target,
                                        int64_t lag_most_ms)
{
    struct view *view = (struct view *)shown; /* whose turn it is changes, and nothing that is shown */
    const struct mha4rdb_node *replica;

    if (strcmp(target, "primary") == 0 || strcmp(target, "read-write") == 0)
        return shown->primary;
    if (strcmp(target, "any") == 0)
        return pick_in_turn(view, lag_most_ms, true);
    if (strcmp(target, "standby") == 0 || strcmp(target, "read-only") == 0)
        return pick_in_turn(view, lag_most_ms, false);
    if (strcmp(target, "prefer-standby") != 0)
        return NULL;
    replica = pick_in_turn(view, lag_most_ms, false);
    return replica ? replica : shown->primary;
}

int mha4rdb_moved(unsigned mysql_errno)
{
    switch (mysql_errno) {
    case 1053: /* ER_SERVER_SHUTDOWN */
    case 1290: /* ER_OPTION_PREVENTS_STATEMENT: read_only */
    case 1792: /* ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION */
    case 1836: /* ER_READ_ONLY_MODE */
    case 1927: /* ER_CONNECTION_KILLED, of MariaDB */
    case 2002: /* CR_CONNECTION_ERROR */
    case 2003: /* CR_CONN_HOST_ERROR */
    case 2006: /* CR_SERVER_GONE_ERROR */
    case 2013: /* CR_SERVER_LOST */
    case 2055: /* CR_SERVER_LOST_EXTENDED */
        return 1;
    default:
        return 0;
    }
}

uint32_t mha4rdb_version(void)
{
    return MHA4RDB_VERSION;
}
