#include <string.h>
#include <unistd.h>

#include "client/ctl/verbs.h"
#include "common/status/galera.h"
#include "common/status/node_health.h"

#define RATE_MAX_MB 100000
#define PROGRESS_BYTES (ERROR_TEXT_BYTES + 128) /* a failure may end with its remedy */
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
                 : node_galera(node)
                     ? (node_health_cause(node) == HEALTH_OK ? "its server is running" : node->health)
                 : node->in_sync ? "waiting for it to leave the sync set"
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
static enum ctl_exit watch_rebuild(struct ctl *ctl, const char *name)
{
    char last[PROGRESS_BYTES] = "", text[PROGRESS_BYTES];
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

static enum ctl_exit rebuild_node(struct ctl *ctl, const struct command_line *line)
{
    Mha__RebuildRequest rebuild = MHA__REBUILD_REQUEST__INIT;
    const char *node = line->word_count ? line->words[0] : option_text(line, "node");
    const char *donor = option_text(line, "donor"), *rate = option_value(line, "rate");
    char *datadir = option_value(line, "datadir");
    bool from_backup = option_is_given(line, "from-backup"), discard = option_is_given(line, "discard");
    bool cancel = option_is_given(line, "cancel"), watched = option_is_given(line, "watch");
    enum ctl_exit result;

    if (rate && !ctl_parse_number(rate, RATE_MAX_MB, &rebuild.rate_mb))
        return ctl_fail(ctl, CTL_USAGE,
                        "mhactl rebuild: --rate %s: give megabytes per second, from 1 to %d\n", rate,
                        RATE_MAX_MB);
    if (option_is_given(line, "node") && strcmp(option_value(line, "node"), node) != 0)
        return ctl_fail(ctl, CTL_USAGE, "mhactl reinit: both %s and %s are named; give one node\n", node,
                        option_value(line, "node"));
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
        return ctl_hand_over(ctl, "for-rebuild", datadir ? 3 : 1,
                             (char *[]){(char *)node, (char *)"--datadir", datadir});
    rebuild.node = (char *)node;
    rebuild.donor = (char *)donor;
    rebuild.discard = discard;
    rebuild.action = cancel ? MHA__REBUILD_ACTION__REBUILD_CANCEL : MHA__REBUILD_ACTION__REBUILD_START;
    result = ctl_command(ctl, &rebuild.base, CTL_COMMAND_TIMEOUT_MS);
    return result == CTL_OK && watched ? watch_rebuild(ctl, node) : result;
}

static const struct usage_option shared_options[] = {
    {"donor", "NODE", .help = "copy from this node; default: a replica, if there is one",
     .offers = OFFER_NODES},
    {"rate", "MB", .help = "copy at most this many megabytes a second"},
    {"discard", .help = "give up data that cannot be saved, such as a database that the donor lacks"},
    {"watch", .help = "show the progress until it ends"},
    {"cancel", .help = "cancel a rebuild or a drain instead"},
    {"from-backup", .help = "copy from the latest backup; run this as root on that node"},
    {"datadir", "DIRECTORY", .help = "with --from-backup: the server's data directory, if it is down",
     .offers = OFFER_FILES},
    {"force", .help = "has no effect, as nothing is asked; for users of patronictl"},
    {0}};

static const struct usage_option options[] = {
    {"node", "NODE", .help = "the node to rebuild; its errant transactions are saved first", .needed = true,
     .offers = OFFER_NODES},
    {0}};

static const struct usage usage = {
    .name = "rebuild",
    .purpose = "replace a node's database with a copy of another's",
    .options = options,
    .shared = shared_options,
    .examples = {"rebuild --node db2 --rate 100 --watch"},
};
const struct ctl_verb ctl_rebuild = {&usage, VERB_ASKS, .run = rebuild_node};

/* As `patronictl reinit` is typed: the node without an option. */
static const struct usage_option reinit_options[] = {
    {"node", "NODE", .help = "as for rebuild; it must name the same node", .offers = OFFER_NODES}, {0}};

static const struct usage reinit_usage = {
    .name = "reinit",
    .purpose = "the same as rebuild --node NODE",
    .words = {{.value = "NODE", .offers = OFFER_NODES}},
    .lacking = "name the node whose database is to be rebuilt: mhactl reinit NODE",
    .options = reinit_options,
    .shared = shared_options,
    .examples = {"reinit db2 --watch"},
};
const struct ctl_verb ctl_reinit = {&reinit_usage, VERB_ASKS, .run = rebuild_node};
