#include <string.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "common/status/galera.h"
#include "common/status/health_text.h"

#define RATE_MAX_MB 100000
/* The control socket answers questions and tells nothing by itself: so often is asked how far it is. */
#define WATCH_INTERVAL_US 500000

enum rebuild_progress rebuild_progress(const Mha__StatusReply *status, const char *name, char *text,
                                       size_t size)
{
    const Mha__NodeStatus *node = status_find_name(status, name);
    const Mha__Aside *exclusion = NULL;

    snprintf(text, size, "%s is not a member", name);
    if (!node)
        return REBUILD_FAILED;
    for (size_t i = 0; status->state && i < status->state->n_asides; i++)
        if (status->state->asides[i]->node == node->id &&
            status->state->asides[i]->kind == MHA__ASIDE_KIND__ASIDE_REBUILD)
            exclusion = status->state->asides[i];
    rebuild_describe(node, text, size);
    if (text[0])
        return REBUILD_GOES_ON;
    if (exclusion) {
        snprintf(text, size, "%s",
                 !node->self && !node->reachable ? "its agent is unreachable"
                 : node_galera(node) ? (health_is_ok(node->health) ? "its server is running" : node->health)
                 : node->in_sync     ? "waiting for it to leave the sync set"
                                     : "between two steps");
        return REBUILD_GOES_ON;
    }
    if (node->rebuild && node->rebuild->failed[0]) {
        snprintf(text, size, "%s", node->rebuild->failed);
        return REBUILD_FAILED;
    }
    snprintf(text, size, "done");
    return REBUILD_OVER;
}

/* Until it is over, a line for each change; not among the JSON of the answer. */
static enum ctl_exit watch(struct ctl *ctl, const char *name)
{
    char last[256] = "", text[256];
    enum rebuild_progress progress;

    for (;;) {
        Mha__ControlReply *reply;
        enum ctl_exit result = ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &reply);
        if (result != CTL_OK)
            return result;
        progress = rebuild_progress(reply->status, name, text, sizeof text);
        control_client_reply_free(reply);
        if (strcmp(text, last) != 0)
            fprintf(progress == REBUILD_FAILED || ctl->json ? ctl->err : ctl->out, "%s: %s\n", name, text);
        fflush(ctl->out);
        memcpy(last, text, sizeof last);
        if (progress != REBUILD_GOES_ON)
            return progress == REBUILD_OVER ? CTL_OK : CTL_REFUSED;
        usleep(WATCH_INTERVAL_US);
    }
}

enum ctl_exit ctl_rebuild(struct ctl *ctl, int argc, char **argv)
{
    Mha__RebuildRequest rebuild = MHA__REBUILD_REQUEST__INIT;
    const char *node = "", *donor = "", *rate = NULL, *datadir = NULL;
    bool from_backup = false, discard = false;
    bool cancel = false, watched = false, force = false; /* of patronictl: nothing is asked here */
    const struct ctl_option options[] = {
        {.name = "node", .value = &node},       {.name = "donor", .value = &donor},
        {.name = "rate", .value = &rate},       {.name = "from-backup", .flag = &from_backup},
        {.name = "datadir", .value = &datadir}, {.name = "discard", .flag = &discard},
        {.name = "cancel", .flag = &cancel},    {.name = "watch", .flag = &watched},
        {.name = "force", .flag = &force},      {0}};
    enum ctl_exit result;

    if (!ctl_read_options(ctl, argc, argv, options))
        return CTL_USAGE;
    if (rate && !ctl_parse_number(rate, RATE_MAX_MB, &rebuild.rate_mb))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl rebuild: --rate %s: give megabytes per second, from 1 to %d\n", rate,
                        RATE_MAX_MB);
    if (node[0] == '\0')
        return ctl_fail(ctl, CTL_USAGE, "mhactl rebuild: name the node to rebuild: --node NODE\n");
    if (cancel && (donor[0] || rate || watched || from_backup || discard))
        return ctl_fail(ctl, CTL_USAGE, "mhactl rebuild: --cancel can only be combined with --node\n");
    if (from_backup && (donor[0] || rate || ctl->json))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl rebuild: --from-backup cannot be combined with --donor, --rate or -o json\n");
    if (from_backup && discard)
        return ctl_fail(ctl, CTL_USAGE, "mhactl rebuild: --from-backup cannot be combined with --discard\n");
    if (datadir && !from_backup)
        return ctl_fail(ctl, CTL_USAGE, "mhactl rebuild: --datadir is only for --from-backup\n");
    if (from_backup)
        return ctl_backup(ctl, datadir ? 5 : 3,
                          (char **)(const char *[]){"backup", "for-rebuild", node, "--datadir", datadir});
    rebuild.node = (char *)node;
    rebuild.donor = (char *)donor;
    rebuild.discard = discard;
    rebuild.action = cancel ? MHA__REBUILD_ACTION__REBUILD_CANCEL : MHA__REBUILD_ACTION__REBUILD_START;
    result = ctl_command(ctl, &rebuild.base, CTL_COMMAND_TIMEOUT_MS);
    return result == CTL_OK && watched ? watch(ctl, node) : result;
}
