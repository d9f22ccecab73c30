/* GALERA_STOP: database.stop for as long as the shutdown makes progress, else database.kill. */
#include "common/base/clock.h"
#include "common/base/log.h"
#include "dbworker/standstill.h"
#include "dbworker/worker_galera.h"

#define SAMPLE_US 1000000
/* An idle server's timers use less in one sample. */
#define BUSY_CPU_US 30000
/* Galera itself waits up to 20 s for the others to see it leave (pc.linger). */
#define PATIENCE_US 30000000
#define KILL_AGAIN_US 5000000

static void start_command(struct run *command, const char *line)
{
    struct error err;

    if (run_start(command, &(struct run_order){.argv = ARGV_SHELL(line)}, &err) != ERR_OK)
        log_error("cannot run \"%s\": %s", line, err.text);
}

static void reap_command(struct run *command, const char *line)
{
    if (!command->child.pid || !run_poll(command, 0))
        return;
    if (command->result.status != 0)
        log_warning("\"%s\" %s", line, command->result.how);
    run_stop(command);
}

static void kill_server(struct worker *worker, const char *why)
{
    struct galera_stop *stop = &worker->galera->stop;

    log_warning("the database is being killed: %s", why);
    stop->killed = true;
    stop->deadline_us = clock_now_us() + KILL_AGAIN_US;
    if (stop->kill_command.child.pid)
        child_kill(&stop->kill_command.child); /* the last try hangs */
    else
        start_command(&stop->kill_command, worker->settings.kill);
}

static void extend_deadline(struct worker *worker)
{
    uint64_t limit_us = MS_TO_US(worker->settings.command_timeout_ms);

    worker->galera->stop.deadline_us =
        clock_now_us() + SAMPLE_US + (limit_us < PATIENCE_US ? limit_us : PATIENCE_US);
}

void worker_stop_galera(struct worker *worker, bool kill)
{
    struct galera_stop *stop = &worker->galera->stop;
    const Mha__LauncherReport *report = worker->galera->report;
    Mha__GaleraPhase phase = worker_galera_phase(worker);

    if (stop->under_way)
        return;
    *stop = (struct galera_stop){.under_way = true, .awaits_launcher = worker->galera->event != NULL};
    server_process_init(&stop->server);
    server_process_attach(&stop->server,
                          worker->server.pid || !report ? worker->server.pid : (pid_t)report->server_pid);
    if (kill) {
        kill_server(worker, "it holds up the other nodes");
    } else if (phase == MHA__GALERA_PHASE__GALERA_STARTING) {
        kill_server(worker, "it is to stop, and is still starting");
    } else if (phase == MHA__GALERA_PHASE__GALERA_RUNNING && worker->state == MHA__DB_STATE__DB_HUNG) {
        kill_server(worker, "it is to stop, and hangs");
    } else {
        log_notice("stopping the database");
        extend_deadline(worker);
        start_command(&stop->stop_command, worker->settings.stop);
    }
}

static void see_shutdown_progress(struct worker *worker, uint64_t now_us)
{
    struct galera_stop *stop = &worker->galera->stop;
    uint64_t cpu_us;

    /* One that still answers is busy with something other than its shutdown. */
    if (stop->killed || now_us < stop->sampled_us + SAMPLE_US || worker->state == MHA__DB_STATE__DB_UP ||
        !server_process_lives(&stop->server))
        return;
    cpu_us = standstill_cpu_us(stop->server.pid);
    if (cpu_us >= stop->cpu_us + BUSY_CPU_US || standstill_waits_for_disk(stop->server.pid))
        extend_deadline(worker);
    stop->cpu_us = cpu_us;
    stop->sampled_us = now_us;
}

void worker_see_galera_stop(struct worker *worker)
{
    struct galera_stop *stop = &worker->galera->stop;
    uint64_t now_us = clock_now_us();

    if (!stop->under_way)
        return;
    reap_command(&stop->stop_command, worker->settings.stop);
    reap_command(&stop->kill_command, worker->settings.kill);
    if (stop->awaits_launcher || server_process_lives(&stop->server)) {
        see_shutdown_progress(worker, now_us);
        if (now_us >= stop->deadline_us)
            kill_server(worker, "its shutdown makes no progress");
    } else if (!stop->stop_command.child.pid && !stop->kill_command.child.pid) {
        server_process_detach(&stop->server);
        stop->under_way = false;
    } else if (now_us >= stop->deadline_us) {
        child_kill(&stop->stop_command.child);
        child_kill(&stop->kill_command.child);
    }
}
