#include "jobs/run/restart.h"

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/message.h"
#include "common/base/private.h"
#include "common/base/run.h"
#include "common/net/control_client.h"
#include "common/status/drained.h"
#include "common/status/finding.h"
#include "common/status/galera.h"
#include "common/status/node_health.h"
#include "common/status/node_site.h"
#include "common/status/status.h"

#define REASON "rolling restart"
#define WATCH_MS 5000
#define COMMAND_MS 120000
#define AGAIN_MS 200
#define BEFORE_US 60000000u    /* for the cluster to be fit for it, and for commands to be accepted */
#define NO_START_US 600000000u /* for the server to answer again */
#define CATCH_UP_US 600000000u
#define CAUGHT_UP_MS 1000
#define GALERA_STARTS_MAX 3
#define LEVEL_WITH_NOTES 5 /* from this feature level on, a maintenance keeps its reason */
#define WHY_BYTES STATUS_WHY_BYTES

struct restart {
    const struct jobs_settings *settings;
    Mha__ControlReply *reply; /* with the last status; NULL: the agent has not answered */
    const Mha__NodeStatus *self;
    uint64_t incarnation; /* of the server that was stopped */
    char said[WHY_BYTES];
};

enum verdict { WAIT, READY, FAILED };

static volatile sig_atomic_t stopped;

static void on_signal(int number)
{
    (void)number;
    stopped = true;
}

/* Returns false, for a failure. */
__attribute__((format(printf, 2, 3))) static bool print_line(struct restart *restart, const char *format, ...)
{
    char line[WHY_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    if (strcmp(line, restart->said) != 0)
        dprintf(STDOUT_FILENO, "%s\n", strcpy(restart->said, line));
    return false;
}

/* NULL: `why` has the reason. */
static Mha__ControlReply *ask_agent(const struct restart *restart, const ProtobufCMessage *body,
                                    uint32_t timeout_ms, char why[WHY_BYTES])
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__ControlReply *reply;
    struct error err;

    message_set_body(&request.base, body);
    request.reason = (char *)REASON;
    if (control_client_ask_once(restart->settings->agent_socket, &request, timeout_ms, &reply, &err) !=
        ERR_OK) {
        snprintf(why, WHY_BYTES, "%s", err.text);
        return NULL;
    }
    if (!reply->error[0])
        return reply;
    snprintf(why, WHY_BYTES, "%s", reply->error);
    for (size_t i = 0; i < reply->n_findings; i++)
        if (reply->findings[i]->fatal)
            text_append(why, WHY_BYTES, "; %s", reply->findings[i]->problem);
    control_client_reply_free(reply);
    return NULL;
}

static bool command_agent(const struct restart *restart, const ProtobufCMessage *body, char why[WHY_BYTES])
{
    Mha__ControlReply *reply = ask_agent(restart, body, COMMAND_MS, why);

    control_client_reply_free(reply);
    return reply != NULL;
}

/* Waits for the agent's next status. */
static bool await_status(struct restart *restart, char why[WHY_BYTES])
{
    Mha__WatchRequest watch = MHA__WATCH_REQUEST__INIT;

    watch.after = restart->reply ? restart->reply->status->snapshot : 0;
    control_client_reply_free(restart->reply);
    restart->reply = ask_agent(restart, &watch.base, WATCH_MS, why);
    if (restart->reply && restart->reply->status &&
        (restart->self = status_find_name(restart->reply->status, restart->settings->group.node)))
        return true;
    control_client_reply_free(restart->reply);
    restart->reply = NULL;
    poll(NULL, 0, AGAIN_MS);
    return false;
}

/* `judge` may also act. `limit_us` 0: until the job's time limit. */
static bool wait_until(struct restart *restart, const char *what, uint64_t limit_us,
                       enum verdict (*judge)(struct restart *restart, char why[WHY_BYTES]))
{
    uint64_t until_us = limit_us ? clock_now_us() + limit_us : UINT64_MAX;

    while (!stopped) {
        char why[WHY_BYTES] = "the agent has no status";
        enum verdict verdict = await_status(restart, why) ? judge(restart, why) : WAIT;

        if (verdict == READY)
            return true;
        if (verdict == FAILED || clock_now_us() >= until_us)
            return print_line(restart, "gave up waiting for %s: %s", what, why);
        print_line(restart, "waiting for %s: %s", what, why);
    }
    return false;
}

/* ---- what the status means ---- */

static bool is_primary(const struct restart *restart)
{
    return restart->self == status_primary(restart->reply->status);
}

/* Far replicas could not take over. */
static bool is_alone(const struct restart *restart)
{
    const Mha__StatusReply *status = restart->reply->status;

    for (size_t i = 0; i < status->n_nodes; i++)
        if (!status->nodes[i]->self && status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER &&
            !node_is_far(status, status->nodes[i]))
            return false;
    return true;
}

static bool is_in_own_maintenance(const struct restart *restart)
{
    const Mha__ClusterState *state = restart->reply->status->state;

    for (size_t i = 0; state && i < state->n_asides; i++)
        if (state->asides[i]->node == restart->self->id && !state->asides[i]->cancelled &&
            strcmp(state->asides[i]->note, REASON) == 0)
            return true;
    return false;
}

/* A PostgreSQL standby must have replayed the primary's last start before it can take lower limits. */
static bool follows_primary(const Mha__StatusReply *status, const Mha__DbObservation *database)
{
    return database && database->state == MHA__DB_STATE__DB_UP && database->receiving && database->applying &&
           (database->written_epoch >= status_epoch(status) || database->applier_delay_s);
}

/* Stricter than redundancy: three hosts are still redundant with one server down. */
static enum verdict all_is_well(struct restart *restart, char why[WHY_BYTES])
{
    const Mha__StatusReply *status = restart->reply->status;

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        bool replicates = node->kind != MHA__MEMBER_KIND__MEMBER_ARBITER && node != status_primary(status);

        if (!node->self && node_is_far(status, node))
            continue;
        snprintf(why, WHY_BYTES, "%s: %s", node->name,
                 node_is_drained(status, node)          ? "out of service"
                 : node_health_cause(node) == HEALTH_OK ? "it is catching up"
                                                        : node->health);
        if ((!node->self && !node->reachable) ||
            (replicates && (node_is_drained(status, node) || !follows_primary(status, node->database) ||
                            galera_not_ready(status, node, false))))
            return WAIT;
    }
    snprintf(why, WHY_BYTES, "%s", status->summary);
    if (!status_takes_writes(status) || status_switchover(status))
        return WAIT;
    return is_alone(restart) || node_is_far(status, restart->self) ||
                   status_bears_a_failure(status, why, WHY_BYTES)
               ? READY
               : WAIT;
}

static enum verdict may_begin(struct restart *restart, char why[WHY_BYTES])
{
    const Mha__StatusReply *status = restart->reply->status;

    snprintf(why, WHY_BYTES, "an upgrade of mha4rdb is not complete. %s", status->upgrade);
    if (status->feature_level < LEVEL_WITH_NOTES && !is_alone(restart))
        return WAIT;
    return is_in_own_maintenance(restart) ? READY : all_is_well(restart, why);
}

static enum verdict has_caught_up(struct restart *restart, char why[WHY_BYTES])
{
    const Mha__DbObservation *database = restart->self->database;

    snprintf(why, WHY_BYTES, "it lags");
    return is_primary(restart) ||
                   (database && (database->lag_ms <= CAUGHT_UP_MS || database->applier_delay_s))
               ? READY
               : WAIT;
}

static enum verdict server_is_back(struct restart *restart, char why[WHY_BYTES])
{
    const Mha__DbObservation *database = restart->self->database;
    bool up = database && database->state == MHA__DB_STATE__DB_UP;

    if (up && database->incarnation != restart->incarnation)
        return READY;
    snprintf(why, WHY_BYTES, "%s%s", up ? "the old server is still running" : restart->self->health,
             !up && restart->self->failing[0] ? "; see the server's own log there" : "");
    if (node_galera(restart->self) &&
        (node_galera(restart->self)->unreadable || node_galera(restart->self)->inconsistent ||
         node_galera(restart->self)->failed_starts >= GALERA_STARTS_MAX))
        return FAILED;
    return !up && restart->self->failing[0] ? FAILED : WAIT;
}

static enum verdict is_open_here(struct restart *restart, char why[WHY_BYTES])
{
    const Mha__StatusReply *status = restart->reply->status;

    snprintf(why, WHY_BYTES, "%s", status->summary);
    return !status_takes_writes(status) ? WAIT : is_primary(restart) ? READY : FAILED;
}

/* ---- actions, which are tried again until they are accepted ---- */

static enum verdict move_primary(struct restart *restart, char why[WHY_BYTES])
{
    Mha__SwitchoverRequest switchover = MHA__SWITCHOVER_REQUEST__INIT;
    Mha__ControlReply *checked;
    bool clear = true;

    if (!is_primary(restart))
        return READY;
    /* Only the check is repeated, since a switchover that fails may stop writes. */
    switchover.check = true;
    if (!(checked = ask_agent(restart, &switchover.base, COMMAND_MS, why)))
        return WAIT;
    for (size_t i = 0; clear && i < checked->n_findings; i++) {
        clear = !checked->findings[i]->fatal;
        snprintf(why, WHY_BYTES, "%s", checked->findings[i]->problem);
    }
    control_client_reply_free(checked);
    switchover.check = false;
    return !clear ? WAIT : command_agent(restart, &switchover.base, why) ? READY : FAILED;
}

static bool set_maintenance(const struct restart *restart, bool on, char why[WHY_BYTES])
{
    Mha__MaintenanceRequest maintenance = MHA__MAINTENANCE_REQUEST__INIT;

    maintenance.node = (char *)restart->settings->group.node;
    maintenance.over = !on;
    return command_agent(restart, &maintenance.base, why);
}

static enum verdict begin_maintenance(struct restart *restart, char why[WHY_BYTES])
{
    if (is_in_own_maintenance(restart)) {
        snprintf(why, WHY_BYTES, "it is still in the sync set");
        return restart->self->in_sync && !node_galera(restart->self) ? WAIT : READY;
    }
    return set_maintenance(restart, true, why) ? READY : is_primary(restart) ? FAILED : WAIT;
}

static enum verdict end_maintenance(struct restart *restart, char why[WHY_BYTES])
{
    return !is_in_own_maintenance(restart) || set_maintenance(restart, false, why) ? READY : WAIT;
}

/* On any host, so that a mistake in the settings stops the restart before its first server. */
static bool servers_would_start(struct restart *restart)
{
    Mha__CheckRequest check = MHA__CHECK_REQUEST__INIT;
    char why[WHY_BYTES];
    Mha__ControlReply *reply = ask_agent(restart, &check.base, COMMAND_MS, why);
    bool would = reply || print_line(restart, "the servers' settings cannot be checked: %s", why);

    for (size_t i = 0; would && i < reply->n_findings; i++)
        if (reply->findings[i]->fatal && finding_is(reply->findings[i]->name, FINDING_CONFIGURATION_ERROR))
            would = print_line(restart, "this host was not restarted. %s: %s; see mhactl check",
                               reply->findings[i]->node, reply->findings[i]->problem);
    control_client_reply_free(reply);
    return would;
}

static bool stop_server(struct restart *restart)
{
    const struct run_order order = {.argv = ARGV_SHELL(restart->settings->stop_command),
                                    .err = RUN_KEPT,
                                    .shares_session = true,
                                    .outlives = true};
    struct run run;
    struct error err;

    restart->incarnation = restart->self->database ? restart->self->database->incarnation : 0;
    print_line(restart, "stopping the server");
    if (run_start(&run, &order, &err) != ERR_OK)
        return print_line(restart, "%s", err.text);
    run_poll(&run, -1); /* until its end, or SIGTERM */
    run_stop(&run);
    return run.result.status == 0 ||
           print_line(restart, "the server cannot be stopped: database.stop %s%s%s", run.result.how,
                      run.result.cause[0] ? ": " : "", PRIVATE(run.result.cause));
}

/* ---- the two ways ---- */

static bool restart_under_pause(struct restart *restart)
{
    Mha__PauseRequest pause = MHA__PAUSE_REQUEST__INIT;
    Mha__ResumeRequest resume = MHA__RESUME_REQUEST__INIT;
    bool pauses = !is_alone(restart), back;
    char why[WHY_BYTES];

    pause.length_ms = NO_START_US / 1000;
    if (pauses && !command_agent(restart, &pause.base, why))
        return print_line(restart, "failover cannot be paused: %s", why);
    back = stop_server(restart) && wait_until(restart, "the server to start", NO_START_US, server_is_back) &&
           wait_until(restart, "the server to be the primary again", NO_START_US, is_open_here);
    if (pauses)
        command_agent(restart, &resume.base, why); /* otherwise the pause ends by itself */
    return back;
}

static bool restart_under_maintenance(struct restart *restart)
{
    char why[WHY_BYTES], failure[WHY_BYTES];
    bool down;

    if (is_primary(restart) &&
        !(wait_until(restart, "a switchover", BEFORE_US, move_primary) &&
          wait_until(restart, "this server to follow the new primary", NO_START_US, all_is_well)))
        return false;
    down =
        wait_until(restart, "the maintenance to begin", BEFORE_US, begin_maintenance) && stop_server(restart);
    strcpy(failure, restart->said);
    if (stopped && await_status(restart, why))
        end_maintenance(restart, why); /* one try, as time is short */
    if (!wait_until(restart, "the maintenance to end", BEFORE_US, end_maintenance))
        return false;
    return down ? wait_until(restart, "the server to start", NO_START_US, server_is_back)
                : print_line(restart, "%s", failure);
}

int restart_server(const struct jobs_settings *settings, bool in_place)
{
    struct restart restart = {.settings = settings};
    bool done;

    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_signal}, NULL);
    done = wait_until(&restart, "all hosts to be well", BEFORE_US, may_begin) &&
           (is_in_own_maintenance(&restart) || servers_would_start(&restart)) &&
           (is_primary(&restart) && (in_place || is_alone(&restart)) ? restart_under_pause(&restart)
                                                                     : restart_under_maintenance(&restart)) &&
           wait_until(&restart, "the server to be back in service", 0, all_is_well);
    if (done) /* or the switchover would be refused. Some replicas always lag, so this is no failure. */
        wait_until(&restart, "the server to catch up", CATCH_UP_US, has_caught_up);
    if (done)
        print_line(&restart, "the server on %s has been restarted", settings->group.node);
    control_client_reply_free(restart.reply);
    return !done;
}
