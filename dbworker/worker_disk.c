/* Whether the disk of a closed server writes.
 *
 * A disk that stalls hangs a primary, and where two hosts share it (a SAN, a hypervisor) another server is no
 * better, though it answers all queries: a replica that receives nothing writes nothing. The decision to kill
 * a hung primary needs to know that. So a closed server is made to write as an open one is by its probe: by
 * default four syncs of nearly nothing a second. */
#include <stdlib.h>

#include "common/base/clock.h"
#include "dbworker/task.h"
#include "dbworker/worker.h"

/* A write that takes longer than this part of a standstill_timeout is a stall, ... */
#define STALL 4
/* ... and is begun at least so often in a probe_timeout: so it is known before a primary that the same disk
 * holds up counts as hung. */
#define PROBES_PER_TIMEOUT 8

struct worker_disk {
    struct task task;
    struct timer *timer;
    uint64_t asked_us; /* when the write under way began, or the last one */
    uint64_t well_us;  /* it has written since then; 0: not known */
    enum error_code code;
    struct error error;
};

static uint64_t disk_stall_us(const struct worker *worker)
{
    return MS_TO_US(worker->settings.standstill_timeout_ms) / STALL;
}

static uint64_t disk_interval_us(const struct worker *worker)
{
    uint64_t max_us = MS_TO_US(worker->settings.probe_timeout_ms) / PROBES_PER_TIMEOUT;

    return disk_stall_us(worker) < max_us ? disk_stall_us(worker) : max_us;
}

static void disk_job(void *context)
{
    struct worker *worker = context;

    worker->disk->code = worker->kind->write_closed(worker->adapter, &worker->disk->error);
}

static void on_disk_done(void *context)
{
    struct worker *worker = context;
    struct worker_disk *disk = worker->disk;
    uint64_t now_us = clock_now_us();

    if (disk->code != ERR_OK || worker->server.pidfd < 0)
        disk->well_us = 0;
    else if (disk->well_us == 0)
        disk->well_us = disk->asked_us;
    else if (now_us >= disk->asked_us + disk_stall_us(worker))
        disk->well_us = now_us;
}

static void on_disk_timer(void *arg)
{
    struct worker *worker = arg;
    struct worker_disk *disk = worker->disk;
    uint64_t now_us = clock_now_us();

    timer_set(disk->timer, now_us + disk_interval_us(worker));
    if (task_busy(&disk->task))
        return;
    if (worker->state != MHA__DB_STATE__DB_UP || !worker->has_probed || !worker->probed.read_only ||
        worker->probed.foreign || worker->permit.fencing) {
        disk->well_us = 0;
        return;
    }
    disk->asked_us = now_us;
    task_run(&disk->task, disk_job, worker);
}

static uint64_t disk_well_ms(const struct worker *worker, uint64_t now_us)
{
    const struct worker_disk *disk = worker->disk;

    if (task_busy(&disk->task) && now_us >= disk->asked_us + disk_stall_us(worker))
        return 1;
    return now_us > disk->well_us ? (now_us - disk->well_us) / 1000 + 1 : 1;
}

void worker_report_disk(const struct worker *worker, Mha__DbObservation *out)
{
    if (worker->state == MHA__DB_STATE__DB_UP && worker->disk->well_us)
        out->disk_well_ms = disk_well_ms(worker, clock_now_us());
}

bool worker_disk_start(struct worker *worker)
{
    struct worker_disk *disk = worker->disk = calloc(1, sizeof *disk);

    if (!disk)
        return false;
    disk->timer = timer_new(worker->base, on_disk_timer, worker);
    if (!disk->timer || !task_start(&disk->task, "dbw-disk", worker->base, on_disk_done, worker))
        return false;
    if (worker->kind->write_closed)
        timer_set(disk->timer, clock_now_us() + disk_interval_us(worker));
    return true;
}
