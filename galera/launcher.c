#include "galera/launcher.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/private.h"
#include "galera/datadir.h"

#define BUSY_TURN_MS 20
#define IDLE_TURN_MS 250
#define CLOSE_US 3000000
#define ABORT_US 15000000
#define MEASURE_TRANSFER_US 500000
#define MEASURE_DATA_US 60000000
#define MEASURE_PAUSE_FACTOR 20 /* with many tables, measuring takes long */

enum error_code launcher_open(struct launcher *launcher, char *const *command, struct error *err)
{
    memset(launcher, 0, sizeof *launcher);
    launcher->command = command;
    launcher->datadir_fd = launcher->greeting_fd = launcher->run.program.out = -1;
    launcher->run.program.child = CHILD_NONE;
    launcher_recover(launcher);
    TRY(server_run_read_options(command, &launcher->options, err));
    return datadir_lock(&launcher->options, &launcher->datadir_fd, err);
}

static uint64_t reported_seqno(const struct launcher *launcher)
{
    return launcher->position.uuid[0] ? (uint64_t)launcher->position.seqno : 0;
}

static void start_failed(struct launcher *launcher, const char *why)
{
    launcher->failed_starts++;
    snprintf(launcher->start_error, sizeof launcher->start_error, "%s", why);
    log_error("the server failed to start: %s", why);
    launcher_recover(launcher);
}

/* ---- the order ---- */

static enum error_code check_order(struct launcher *launcher, const Mha__LauncherRequest *request,
                                   struct error *err)
{
    const Mha__GaleraOrder *order = request->order;

    if (!order || (unsigned)order->action > MHA__GALERA_ACTION__GALERA_BOOTSTRAP || !request->node[0] ||
        order->segment > UINT8_MAX)
        return error_set(err, ERR_INVALID, "the order is malformed");
    if (clock_now_us() > request->deadline_us)
        return error_set(err, ERR_TIMEOUT, "the order has expired");
    if (launcher->phase == MHA__GALERA_PHASE__GALERA_WAITING)
        launcher_find_position(launcher);
    if (launcher->phase != MHA__GALERA_PHASE__GALERA_WAITING)
        return error_set(err, ERR_BUSY, "the launcher is not waiting for an order");
    if (strcmp(order->uuid, launcher->position.uuid) != 0 || order->seqno != reported_seqno(launcher))
        return error_set(err, ERR_REFUSED,
                         "the order is for position %s:%" PRIu64 ", but the data are at %s:%" PRIu64,
                         order->uuid, order->seqno, launcher->position.uuid, reported_seqno(launcher));
    if (launcher->unreadable && (order->action == MHA__GALERA_ACTION__GALERA_BOOTSTRAP || !order->afresh))
        return error_set(err, ERR_REFUSED, "%s", launcher->trouble);
    return ERR_OK;
}

static enum error_code choose_options(const struct server_options *options,
                                      const Mha__LauncherRequest *request,
                                      const struct wsrep_position *position, struct extra_options *extra,
                                      struct error *err)
{
    bool bootstrap = request->order->action == MHA__GALERA_ACTION__GALERA_BOOTSTRAP;
    char address[OPTION_BYTES], provider[OPTION_BYTES], host[OPTION_BYTES] = "";
    enum error_code code = server_options_join_address(options, request->order->peers, address, err);

    if (code != ERR_OK && !bootstrap)
        return code;
    extra_options_add(extra, "--read-only");
    /* 11.8 loads it by itself, and then refuses SET GLOBAL wsrep_provider_options: an eviction, new certificates. */
    extra_options_add(extra, "--loose-plugin-wsrep-provider=OFF");
    extra_options_add(extra, "--wsrep-new-cluster=%d", bootstrap);
    extra_options_add(extra, "--wsrep-cluster-address=%s", address);
    extra_options_add(extra, "--wsrep-start-position=%s:%" PRId64 "%s",
                      position->uuid[0] ? position->uuid : WSREP_ZERO_UUID, position->seqno, position->gtid);
    extra_options_add(extra, "--wsrep-node-name=%s", request->node);
    server_options_append_host(host, request->host);
    if (!options->node_address[0] && host[0])
        extra_options_add(extra, "--wsrep-node-address=%s", host);
    if (server_options_for_provider(options, host, request->order->segment, provider))
        extra_options_add(extra, "--wsrep-provider-options=%s", provider);
    if (request->order->donors[0])
        extra_options_add(extra, "--wsrep-sst-donor=%s", request->order->donors);
    return ERR_OK;
}

static enum run_stage stage_of_join(enum datadir_verdict verdict)
{
    if (verdict == DATADIR_REMAINS)
        return RUN_INCOMPLETE;
    return verdict == DATADIR_CLEAN ? RUN_JOINING_CLEAN : RUN_JOINING;
}

/* Only an agent of an older release orders a join that needs a whole copy without saying so. */
static enum error_code check_data(const struct launcher *launcher, const Mha__LauncherRequest *request,
                                  struct error *err)
{
    const Mha__GaleraOrder *order = request->order;

    if (order->action == MHA__GALERA_ACTION__GALERA_BOOTSTRAP)
        return launcher->verdict != DATADIR_EMPTY && launcher->verdict != DATADIR_REMAINS
                   ? ERR_OK
                   : error_set(err, ERR_REFUSED, "%s holds no complete database, so this node can only join",
                               launcher->options.datadir);
    if (order->afresh || launcher->standing == STANDING_SOUND)
        return ERR_OK;
    if (launcher->standing == STANDING_UNSAFE && !order->keep_data && !launcher->facts.own_table[0])
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "%s, and a whole copy could destroy rows that only it has; save what you need, then run: "
        "mhactl rebuild --node %s",
        launcher->standing == STANDING_UNSAFE ? "it cannot rejoin incrementally"
                                              : "Galera found its data inconsistent",
        request->node);
}

static enum error_code start_server(struct launcher *launcher, const Mha__LauncherRequest *request,
                                    struct error *err)
{
    const struct server_options *options = &launcher->options;
    bool bootstrap = request->order->action == MHA__GALERA_ACTION__GALERA_BOOTSTRAP;
    bool afresh = request->order->afresh || (!bootstrap && launcher->standing != STANDING_SOUND);
    bool barred = !bootstrap && !afresh && (request->order->keep_data || launcher->facts.own_table[0]);
    struct wsrep_position position = afresh ? WSREP_NO_POSITION : launcher->position;
    /* For a start that ends before it has changed anything. Without its position it has lost its cache. */
    enum datadir_standing standing =
        afresh && launcher->standing == STANDING_SOUND ? STANDING_UNSAFE : launcher->standing;
    struct extra_options extra = {0};

    TRY(check_data(launcher, request, err));
    TRY(launcher_renew_options(launcher, err));
    TRY(choose_options(options, request, &position, &extra, err));
    TRY(datadir_bar_copies(options, barred, err));
    TRY(datadir_note(options, bootstrap ? RUN_STARTED : stage_of_join(launcher->verdict), position.seqno,
                     standing, err));
    TRY(datadir_prepare(options, &position, bootstrap, err));
    log_notice("starting the server to %s, %s its position", bootstrap ? "bootstrap" : "join",
               position.uuid[0] ? "with" : "without");
    launcher->started = time(NULL);
    launcher->awaits_transfer = !bootstrap;
    launcher->full_transfer = !bootstrap && !position.uuid[0];
    launcher->measure_us = launcher->aborting_us = 0;
    launcher->synced = launcher->copy_refused = false;
    launcher->told_when_synced = request->tells_synced;
    return server_run_start(&launcher->run, launcher->command, &extra,
                            options->logs_to_file ? options->log_error : "", request->node, err);
}

enum error_code launcher_order(struct launcher *launcher, const Mha__LauncherRequest *request,
                               struct error *err)
{
    enum error_code code;

    TRY(check_order(launcher, request, err));
    launcher->donor[0] = '\0';
    code = start_server(launcher, request, err);
    if (code != ERR_OK) {
        start_failed(launcher, err->text);
        return code;
    }
    launcher->phase = MHA__GALERA_PHASE__GALERA_STARTING;
    launcher->trouble[0] = '\0';
    launcher->unreadable = false;
    launcher->failed_recoveries = 0;
    return ERR_OK;
}

/* ---- the server ---- */

static void note_stage(const struct launcher *launcher, enum run_stage stage)
{
    struct error err;

    if (datadir_note(&launcher->options, stage, -1, STANDING_UNKNOWN, &err) != ERR_OK)
        log_warning("%s", err.text);
}

/* The server listens some time before it accepts. */
static bool server_greets(struct launcher *launcher)
{
    ssize_t got;
    char byte;

    if (launcher->greeting_fd < 0)
        launcher->greeting_fd = io_connect(launcher->options.socket, SOCK_STREAM);
    if (launcher->greeting_fd < 0)
        return false;
    got = read(launcher->greeting_fd, &byte, 1);
    if (got >= 0 || errno != EAGAIN)
        io_close(&launcher->greeting_fd);
    return got == 1;
}

static void measure_datadir(struct launcher *launcher, bool receiving)
{
    uint64_t began_us = clock_now_us(), bytes;

    if (began_us < launcher->measure_us)
        return;
    bytes = datadir_bytes(&launcher->options, receiving ? launcher->started : 0);
    if (!receiving)
        launcher->data_bytes = bytes;
    else if (bytes > launcher->transfer_bytes)
        launcher->transfer_bytes = bytes;
    launcher->measure_us = began_us + (receiving ? MEASURE_TRANSFER_US : MEASURE_DATA_US) +
                           MEASURE_PAUSE_FACTOR * (clock_now_us() - began_us);
}

/* Before the server is reported as running, so that it cannot become the writer on files that are only in memory. */
static void end_transfer(struct launcher *launcher)
{
    struct server_log *log = &launcher->run.log;
    struct error err;

    launcher->awaits_transfer = false;
    launcher->measure_us = 0;
    if ((!launcher->full_transfer || datadir_flush(&launcher->options, &err) == ERR_OK) &&
        datadir_note(&launcher->options, RUN_STARTED, -1, STANDING_UNSAFE, &err) == ERR_OK &&
        datadir_bar_copies(&launcher->options, false, &err) == ERR_OK)
        return;
    snprintf(log->error, sizeof log->error, "%s", err.text);
    log->aborts = true;
    child_kill(&launcher->run.program.child);
}

static void see_transfer(struct launcher *launcher, bool files_changed)
{
    if (launcher->run.log.engines_started || server_greets(launcher)) {
        end_transfer(launcher);
    } else if (files_changed) {
        launcher->full_transfer = true;
        measure_datadir(launcher, true);
    }
}

void launcher_see_synced(struct launcher *launcher)
{
    struct error err;

    if (launcher->phase != MHA__GALERA_PHASE__GALERA_RUNNING)
        return;
    launcher->synced = true;
    launcher->failed_starts = 0;
    launcher->start_error[0] = '\0';
    if (launcher->facts.disowned && datadir_own_history(&launcher->options, &err) != ERR_OK)
        log_warning("%s", err.text);
    launcher->facts.disowned = false;
}

/* A server that hangs on its way out would look like a long transfer. */
static void see_abort(struct launcher *launcher)
{
    if (!launcher->aborting_us)
        launcher->aborting_us = clock_now_us();
    else if (clock_now_us() >= launcher->aborting_us + ABORT_US)
        child_kill(&launcher->run.program.child);
}

static void server_ended(struct launcher *launcher, const char *how, bool well)
{
    const struct server_log *log = &launcher->run.log;
    char text[96];

    io_close(&launcher->greeting_fd);
    snprintf(text, sizeof text, "the server %s", how);
    if (!launcher->told_to_stop && !launcher->synced && !(well && log->shuts_down && !log->error[0])) {
        launcher->copy_refused = log->copy_barred;
        start_failed(launcher, log->copy_barred ? "the donor could not send what it lacks incrementally"
                               : log->error[0]  ? PRIVATE_LOG(log->error)
                                                : text);
        return;
    }
    log_notice("%s", text);
    if (well && log->shuts_down && !launcher->awaits_transfer)
        note_stage(launcher, RUN_NONE);
    launcher->exit_status = !well && !launcher->told_to_stop;
    launcher->phase = MHA__GALERA_PHASE__GALERA_STOPPING;
}

/* From now on, only Galera's own files say what the data are worth. */
static void begin_running(struct launcher *launcher)
{
    note_stage(launcher, RUN_STARTED);
    launcher->phase = MHA__GALERA_PHASE__GALERA_RUNNING;
    if (launcher->run.log.synced_early)
        launcher_see_synced(launcher);
}

/* A client can put that line into the log, but cannot make the server remove its socket. */
static bool is_shutting_down(const struct launcher *launcher)
{
    return launcher->run.log.shuts_down && access(launcher->options.socket, F_OK) != 0;
}

/* A server that greets a new client is not shutting down, whatever its log says, unless we stopped it. */
static void doubt_shutdown(struct launcher *launcher)
{
    if (launcher->told_to_stop || !server_greets(launcher))
        return;
    launcher->run.log.shuts_down = false;
    launcher->phase = MHA__GALERA_PHASE__GALERA_RUNNING;
}

static void see_server(struct launcher *launcher)
{
    const struct server_log *log = &launcher->run.log;
    /* Before the log is read, which then shows whether the engines made the change. */
    bool changed =
        launcher->awaits_transfer && launcher->fingerprint != datadir_fingerprint(&launcher->options);
    bool ended;

    server_run_read(&launcher->run);
    ended = server_run_reap(&launcher->run);
    memcpy(launcher->donor, log->donor, sizeof launcher->donor);
    if (launcher->awaits_transfer)
        see_transfer(launcher, changed);
    if (log->synced && !launcher->told_when_synced)
        launcher_see_synced(launcher);
    if (ended)
        server_ended(launcher, launcher->run.program.result.how, launcher->run.program.result.status == 0);
    else if (log->aborts && launcher->phase == MHA__GALERA_PHASE__GALERA_STARTING)
        see_abort(launcher);
    else if (launcher->phase == MHA__GALERA_PHASE__GALERA_RUNNING && is_shutting_down(launcher))
        launcher->phase = MHA__GALERA_PHASE__GALERA_STOPPING;
    else if (launcher->phase == MHA__GALERA_PHASE__GALERA_STOPPING)
        doubt_shutdown(launcher);
    else if (launcher->phase == MHA__GALERA_PHASE__GALERA_RUNNING)
        measure_datadir(launcher, false);
    else if (launcher->phase == MHA__GALERA_PHASE__GALERA_STARTING && !launcher->awaits_transfer &&
             server_greets(launcher))
        begin_running(launcher);
}

static bool before_start(const struct launcher *launcher)
{
    return launcher->phase == MHA__GALERA_PHASE__GALERA_RECOVERING ||
           launcher->phase == MHA__GALERA_PHASE__GALERA_WAITING;
}

void launcher_begin_shutdown(struct launcher *launcher)
{
    if (launcher->shutdown_us && launcher->run.program.child.pid)
        kill(launcher->run.program.child.pid, SIGTERM);
    launcher->shutdown_us = 0;
}

int launcher_turn(struct launcher *launcher)
{
    if (clock_now_us() >= launcher->shutdown_us)
        launcher_begin_shutdown(launcher);
    if (before_start(launcher))
        launcher_find_position(launcher);
    else if (launcher->run.program.child.pid)
        see_server(launcher);
    if (launcher->phase == MHA__GALERA_PHASE__GALERA_STOPPING && !launcher->run.program.child.pid &&
        server_run_sweep(launcher->datadir_fd))
        launcher->phase = MHA__GALERA_PHASE__GALERA_STOPPED;
    if (launcher->phase == MHA__GALERA_PHASE__GALERA_WAITING ||
        launcher->phase == MHA__GALERA_PHASE__GALERA_RUNNING)
        return IDLE_TURN_MS;
    return BUSY_TURN_MS;
}

void launcher_stop(struct launcher *launcher)
{
    if (before_start(launcher)) {
        launcher->awaits_transfer = false;
        child_kill(&launcher->run.program.child);
    } else if (launcher->phase == MHA__GALERA_PHASE__GALERA_STARTING) {
        child_kill(&launcher->run.program.child); /* it may not heed SIGTERM until its transfer is over */
    } else if (launcher->phase == MHA__GALERA_PHASE__GALERA_RUNNING) {
        launcher->shutdown_us = clock_now_us() + CLOSE_US;
    }
    launcher->told_to_stop = true;
    launcher->phase = MHA__GALERA_PHASE__GALERA_STOPPING;
}

void launcher_state(struct launcher *launcher, Mha__GaleraState *out)
{
    mha__galera_state__init(out);
    out->phase = launcher->phase;
    if (out->phase == MHA__GALERA_PHASE__GALERA_WAITING || out->phase == MHA__GALERA_PHASE__GALERA_STARTING ||
        out->phase == MHA__GALERA_PHASE__GALERA_RUNNING) {
        out->uuid = launcher->position.uuid;
        out->seqno = reported_seqno(launcher);
        out->unreadable = launcher->unreadable;
        out->has_data = datadir_has_data(&launcher->facts);
        out->clean = launcher->verdict == DATADIR_CLEAN;
    }
    if (out->phase == MHA__GALERA_PHASE__GALERA_WAITING) {
        out->unsafe = launcher->standing != STANDING_SOUND;
        out->inconsistent = launcher->standing == STANDING_INCONSISTENT;
        out->own_table = launcher->facts.own_table;
        out->copy_refused = launcher->copy_refused;
    }
    out->full_transfer = launcher->full_transfer;
    out->transfer_bytes = launcher->transfer_bytes;
    out->donor = launcher->donor;
    out->data_bytes = launcher->data_bytes;
    out->failed_starts = launcher->failed_starts;
    out->error = launcher->trouble[0] ? launcher->trouble : launcher->start_error;
    out->donor_error = (char *)private_mark_log(launcher->donor_error, launcher->run.log.donor_error);
}
