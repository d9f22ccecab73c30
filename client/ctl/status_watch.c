/* status --watch: the agent answers a WatchRequest when there is something new. */
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/ctl/ctl.h"
#include "common/status/node_health.h"

#define AGAIN_US 500000 /* after an answer that did not come */
#define CLEAR "\033[H\033[2J"

static bool same_node(const Mha__NodeStatus *a, const Mha__NodeStatus *b)
{
    return a->id == b->id && strcmp(a->name, b->name) == 0 && strcmp(a->role, b->role) == 0 &&
           node_health_reads(a, b->health) && a->in_sync == b->in_sync && a->reachable == b->reachable &&
           a->leader == b->leader && a->voter == b->voter;
}

bool status_is_news(const Mha__StatusReply *before, const Mha__StatusReply *now)
{
    if (!before || status_is_serving(before) != status_is_serving(now) ||
        status_epoch(before) != status_epoch(now) || strcmp(before->vip, now->vip) != 0 ||
        strcmp(before->vip_holder, now->vip_holder) != 0 || strcmp(before->leader, now->leader) != 0 ||
        before->has_quorum != now->has_quorum || !status_pause(before) != !status_pause(now) ||
        !status_switchover(before) != !status_switchover(now) || before->n_nodes != now->n_nodes)
        return true;
    for (size_t i = 0; i < now->n_nodes; i++)
        if (!same_node(before->nodes[i], now->nodes[i]))
            return true;
    return false;
}

static void print_line(const struct ctl *ctl, const Mha__StatusReply *status, char **said)
{
    char at[32];
    time_t now = time(NULL);
    struct tm utc;

    gmtime_r(&now, &utc);
    strftime(at, sizeof at, "%Y-%m-%dT%H:%M:%SZ", &utc);
    fprintf(ctl->out, "%s %s\n", at, status->summary);
    free(*said);
    *said = strdup(status->summary);
}

static void print_json_line(const struct ctl *ctl, const Mha__StatusReply *status)
{
    json_t *json = status_to_json(status);

    if (json && json_dumpf(json, ctl->out, JSON_COMPACT) == 0)
        fputc('\n', ctl->out);
    json_decref(json);
}

/* In one piece, or it would flicker. */
static void redraw_status(const struct ctl *ctl, const Mha__StatusReply *status)
{
    struct ctl other = *ctl;
    char *text = NULL;
    size_t size = 0;

    other.out = open_memstream(&text, &size);
    if (!other.out)
        return;
    status_print(&other, status);
    fclose(other.out);
    fprintf(ctl->out, CLEAR "%s", text);
    free(text);
}

void status_show_news(const struct ctl *ctl, const Mha__StatusReply *before, const Mha__StatusReply *now,
                      char **said)
{
    if (ctl->screen && !ctl->json)
        redraw_status(ctl, now);
    else if (status_is_news(before, now) && ctl->json)
        print_json_line(ctl, now);
    else if (status_is_news(before, now) && (!before || !*said || strcmp(*said, now->summary) != 0))
        print_line(ctl, now, said);
}

enum ctl_exit ctl_watch_status(struct ctl *ctl)
{
    Mha__WatchRequest watch = MHA__WATCH_REQUEST__INIT;
    Mha__ControlReply *last = NULL, *reply;
    struct ctl quiet = *ctl;
    bool complained = false; /* once for each time that nobody answers */
    char *said = NULL;
    enum ctl_exit result;

    quiet.err = fopen("/dev/null", "we");
    do {
        result = ctl_ask(complained && quiet.err ? &quiet : ctl, &watch.base, CTL_TIMEOUT_MS, &reply);
        if (result == CTL_OK && reply->status) {
            /* The end of a silence is news, too. */
            status_show_news(ctl, last && !complained ? last->status : NULL, reply->status, &said);
            watch.after = reply->status->snapshot;
            control_client_reply_free(last);
            last = reply;
        } else if (!last || result != CTL_UNREACHABLE) { /* it has never answered, or never will */
            control_client_reply_free(reply);
            break;
        } else {
            usleep(AGAIN_US);
        }
        complained = result != CTL_OK;
    } while (fflush(ctl->out) == 0 && !ferror(ctl->out));
    control_client_reply_free(last);
    free(said);
    if (quiet.err)
        fclose(quiet.err);
    return result;
}
