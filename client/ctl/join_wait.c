/* Follows a joining host from its admission until it is ready. */
#include <string.h>
#include <unistd.h>

#include "client/ctl/joining.h"
#include "client/ctl/outcome.h"
#include "client/setup/changes.h"
#include "client/setup/galera/garbd.h"
#include "client/setup/vip/vips.h"
#include "common/base/clock.h"
#include "common/status/finding.h"
#include "common/status/node_site.h"

#define REPLICATES_US (600 * 1000000ull) /* not counting a copy of the data that is advancing */
#define REFUSED_US (30 * 1000000ull)     /* the agents have created its account long before */
#define SITE_US 15000000u                /* the feature level rises ten seconds after the first start */
#define REMIND_US (300 * 1000000ull)
#define ACCOUNT_US (60 * 1000000ull)
#define CHECK_TIMEOUT_MS 30000

static enum ctl_exit ask_for_copy(struct ctl *ctl, const char *node)
{
    Mha__RebuildRequest rebuild = MHA__REBUILD_REQUEST__INIT;
    Mha__ControlReply *reply;
    enum ctl_exit result;

    rebuild.node = (char *)node;
    result = ctl_ask(ctl, &rebuild.base, CTL_COMMAND_TIMEOUT_MS, &reply);
    if (result != CTL_OK)
        return result;
    changes_note(JOIN_NOTE_COPY);
    control_client_reply_free(reply);
    return CTL_OK;
}

/* NULL: this host's check has logged in to the primary with its replication account, and has found that
 * account on its own server too. */
static const Mha__Finding *account_finding(const Mha__ControlReply *check)
{
    static const enum finding_id names[] = {FINDING_REPLICATION_ACCOUNT_MISSING, FINDING_REPLICATION_LOGIN,
                                            FINDING_SERVER_NOT_CHECKED};

    for (size_t i = 0; i < check->n_findings; i++)
        for (size_t k = 0; k < sizeof names / sizeof names[0]; k++)
            if (finding_is(check->findings[i]->name, names[k]))
                return check->findings[i];
    return NULL;
}

/* The agent of 0.2.0, the oldest that invites, creates a node's account only when the node needs it. */
static bool primary_defers_accounts(const struct joining *joining)
{
    Mha__ControlReply *reply = ctl_try_status(joining->ctl, joining->spec.cluster);
    const Mha__NodeStatus *primary = reply ? status_primary(reply->status) : NULL;
    bool defers = primary && strcmp(primary->program_version, "0.2.0") == 0;

    control_client_reply_free(reply);
    return defers;
}

/* A host that stands by replicates by a shared account. It needs its own, which the agents make, on the day
 * when it must replace the replica in the sync set. */
static enum ctl_exit wait_for_account(struct ctl *ctl)
{
    uint64_t deadline_us = clock_now_us() + ACCOUNT_US;
    Mha__CheckRequest check = MHA__CHECK_REQUEST__INIT;

    check.local = true;
    for (;;) {
        Mha__ControlReply *reply;
        enum ctl_exit result = ctl_ask(ctl, &check.base, CHECK_TIMEOUT_MS, &reply);
        bool late = clock_now_us() >= deadline_us;

        if (result != CTL_OK)
            return result;
        const Mha__Finding *finding = account_finding(reply);
        if (finding && late)
            fprintf(ctl->err,
                    "mhactl join: this host is a member, but its replication account is not known to work: "
                    "%s\n    %s\n",
                    finding->problem, finding->remedy);
        result = finding ? CTL_REFUSED : CTL_OK;
        control_client_reply_free(reply);
        if (result == CTL_OK || late)
            return result;
        sleep(1); /* each check costs its server some dozens of statements */
    }
}

static void print_end(const struct joining *joining, const Mha__StatusReply *status, const char *text)
{
    struct ctl *ctl = joining->ctl;

    if (!changes_exist())
        fputs(JOIN_UNCHANGED, ctl->out);
    if (ctl->json) {
        outcome_add(ctl, json_pack("{s:o s:o s:o s:o}", "cluster", text_to_json(status->cluster), "message",
                                   text_to_json(text), "changing", text_or_null(status->changing), "replaced",
                                   text_or_null(joining->replaces)));
        return;
    }
    fprintf(ctl->out, "%s\n", text);
    if (status->changing[0])
        fprintf(ctl->out, "%s\n", status->changing);
    if (joining->replaces[0])
        fprintf(ctl->out,
                "This host has replaced %s. If the old host still exists, run `mhactl leave` there.\n",
                joining->replaces);
}

/* What the wait for this host remembers from one status to the next. */
struct waiting {
    uint64_t deadline_us;
    uint64_t site_us;     /* until then it waits for its site to be recorded; 0: it has none */
    uint64_t accepted_us; /* when its account was last seen not to be refused */
    bool copies;          /* it has asked for a copy, or seen one under way */
    bool no_failure;      /* the status before showed no copy that had failed */
    enum join_progress progress;
    char text[1024];
};

static enum ctl_exit give_up_waiting(struct ctl *ctl, const char *what, const char *why)
{
    return ctl_fail(
        ctl, CTL_REFUSED,
        "mhactl join: this host is a member, but %s: %s\nCorrect that, then run the same command again.\n",
        what, why);
}

static enum ctl_exit take_status(struct ctl *ctl, const Mha__StatusReply *status, struct waiting *waiting)
{
    const Mha__NodeStatus *node = status_find_name(status, status->self);
    const char *failed = node && node->rebuild ? node->rebuild->failed : "";
    uint64_t now_us = clock_now_us();
    char text[sizeof waiting->text], ignored[8];

    waiting->progress = join_progress(status, text, sizeof text);
    /* A new cluster records sites only after some seconds, and misjudges this host until then. */
    if (waiting->progress == JOIN_DONE && now_us < waiting->site_us && !node_site(status, node).name[0]) {
        snprintf(text, sizeof text, "%s is waiting for the cluster to record its site", status->self);
        waiting->progress = JOIN_GOES_ON;
    }
    if (waiting->progress != JOIN_DONE && waiting->copies && failed[0] &&
        rebuild_progress(status, status->self, ignored, sizeof ignored) == REBUILD_FAILED)
        return give_up_waiting(ctl, "the copy of the data failed", failed);
    /* The agent retries a copy that it began itself. A failure from before this command may be corrected. */
    if (waiting->progress != JOIN_DONE && waiting->progress != JOIN_COPIES && failed[0] &&
        waiting->no_failure)
        return give_up_waiting(ctl, "the copy of the data failed", failed);
    waiting->no_failure = !failed[0] || waiting->progress == JOIN_COPIES;
    if (waiting->progress != JOIN_IS_REFUSED)
        waiting->accepted_us = now_us;
    else if (now_us >= waiting->accepted_us + REFUSED_US)
        return give_up_waiting(ctl, "its server cannot replicate", text);
    if (strcmp(text, waiting->text) != 0) {
        if (waiting->progress == JOIN_COPIES && node && (!node->rebuild || node->rebuild->done_bytes))
            waiting->deadline_us = now_us + REPLICATES_US;
        if (waiting->progress == JOIN_GOES_ON || waiting->progress == JOIN_COPIES ||
            (waiting->progress == JOIN_WANTS_COPY && !waiting->copies))
            fprintf(ctl->err, "%s\n", text);
    }
    memcpy(waiting->text, text, sizeof text);
    if (!waiting->copies)
        waiting->copies = waiting->progress == JOIN_COPIES ||
                          (waiting->progress == JOIN_WANTS_COPY && ask_for_copy(ctl, status->self) == CTL_OK);
    return CTL_OK;
}

/* `last`: the result is printed. */
static enum ctl_exit wait_until_ready(const struct joining *joining, bool last)
{
    struct ctl *ctl = joining->ctl;
    uint64_t reminded_us = clock_now_us();
    struct waiting waiting = {
        .site_us = joining->spec.site.name[0] && !joining->arbiter ? clock_now_us() + SITE_US : 0,
        .deadline_us = reminded_us + REPLICATES_US,
        .accepted_us = reminded_us,
        .progress = JOIN_GOES_ON};

    for (;;) {
        bool late = clock_now_us() >= waiting.deadline_us;
        Mha__ControlReply *reply = ctl_try_status(ctl, joining->spec.cluster);
        if (late && !reply)
            ctl_ask_status(ctl, joining->spec.cluster, STATUS_AS_KNOWN,
                           &reply); /* which says why there is none */
        enum ctl_exit result = reply ? take_status(ctl, reply->status, &waiting) : CTL_OK;
        if (reply && waiting.progress == JOIN_DONE && last)
            print_end(joining, reply->status, waiting.text);
        control_client_reply_free(reply);
        if (result != CTL_OK || waiting.progress == JOIN_DONE)
            return result;
        if (late)
            return ctl_fail(ctl, CTL_REFUSED,
                            "mhactl join: this host is a member, but is not ready yet; see mhactl status, "
                            "then run the same command again\n");
        if (joining->replaces[0] && clock_now_us() >= reminded_us + REMIND_US) {
            join_remind(joining);
            reminded_us = clock_now_us();
        }
        usleep(JOIN_POLL_US);
    }
}

/* A server's refusal does not say that the address is the reason. */
static void mention_subnet(const struct joining *joining)
{
    const struct setup_host *here = &joining->here;
    struct ip_address own, other;

    if (!joining->spec.no_vip && !vip_is_routed(&joining->spec.vips[0]) &&
        ip_address_parse(here->address, &own) && ip_address_parse(joining->listener.ip, &other) &&
        !ip_address_in_network(&other, &own, here->prefix))
        fprintf(joining->ctl->err,
                "This host (%s/%u) is in another subnet than %s, and setup without --site allows replication "
                "only "
                "within one; to change that, see join in mhactl(1).\n",
                here->address, here->prefix, joining->listener.ip);
}

enum ctl_exit join_become_member(const struct joining *joining)
{
    enum ctl_exit result = wait_until_ready(joining, false);
    bool has_account = !joining->arbiter && setup_profile(&joining->spec, &joining->here)->replication_user;
    struct error err;

    if (result == CTL_OK && joining->runs_garbd && garbd_wait(&joining->spec, &err) != ERR_OK)
        return join_fail(joining, &err);
    if (result == CTL_OK && has_account && !primary_defers_accounts(joining))
        result = wait_for_account(joining->ctl);
    if (result != CTL_OK && has_account && !joining->is_member)
        mention_subnet(joining);
    /* Before a take-over, which may make this host the primary. */
    if (result == CTL_OK)
        result = join_bring_services(joining, true);
    if (result == CTL_OK && joining->replaces[0])
        result = join_take_over(joining);
    if (result == CTL_OK)
        result = join_note_close(joining);
    /* Its part may have changed meanwhile. */
    return result == CTL_OK ? wait_until_ready(joining, true) : result;
}
