/* The fence's ladder and its thread, with a played adapter and without the worker's other parts. */
#include <CUnit/Basic.h>
#include <poll.h>
#include <semaphore.h>
#include <unistd.h>

#include "dbworker/worker_fence.c"

static struct worker worker;
static unsigned kills;
static sem_t may_fail;
static bool fails_in_refuse;

/* ---- the worker's other parts ---- */

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
/* clang-format off */
void worker_run_kill_command(struct worker *of) { kills++; }
bool worker_kill_command_runs(const struct worker *of) { return false; }
void worker_end_kill_command(const struct worker *of) {}
bool worker_server_start(struct worker *of, void (*gone)(struct worker *)) { return true; }
bool worker_locate(struct worker *of) { return true; }
void worker_expect_death(struct worker *of) {}
void worker_forget_server(struct worker *of, const char *reason) { of->state = MHA__DB_STATE__DB_DOWN; }
void worker_note_expelled(struct worker *of, const char *sessions) {}
void worker_note_open(struct worker *of, uint64_t epoch) {}
bool worker_log_is_off(const struct worker *of) { return false; }
bool worker_disk_is_stalled(const struct worker *of) { return false; }
const char *worker_hang_text(const struct worker *of) { return ""; }
Mha__GaleraPhase worker_galera_phase(const struct worker *of) { return 0; }
void worker_report(struct worker *of, uint64_t observed_us) {}
void worker_answer_after_fence(struct worker *of, uint64_t id) {}
void worker_refuse_fence(struct worker *of, const char *why) {}
static void ignore_timer(void *context) {}
/* clang-format on */

/* ---- the adapter ---- */

static enum error_code fail_late(struct adapter *adapter, uint64_t deadline_us, struct error *err)
{
    sem_wait(&may_fail);
    return error_set(err, ERR_IO, "the connection is lost");
}

/* The job ends, but the loop does not hear of it yet. */
static void let_job_fail(void)
{
    sem_post(&may_fail);
    CU_ASSERT_EQUAL(poll(&(struct pollfd){.fd = worker.fence->task.done_fd, .events = POLLIN}, 1, 60000), 1);
}

/* Called in the middle of a fence's beginning. */
static void refuse_connection(struct adapter *adapter, enum adapter_connection conn, bool refused)
{
    if (fails_in_refuse)
        let_job_fail();
}
#pragma GCC diagnostic pop

static void fence_new_server(void)
{
    worker.state = MHA__DB_STATE__DB_UP;
    worker.server.incarnation++;
    worker_fence(&worker, "", 0);
}

static void test_a_late_job_does_not_fail_the_next_fence(void)
{
    static const struct adapter_kind adapter = {.fence = fail_late, .refuse = refuse_connection};

    worker.base = event_base_new();
    worker.kind = &adapter;
    worker.settings.kind = db_kind_find("mariadb");
    worker.server.pidfd = worker.remains.pidfd = -1;
    worker.starts.ours = true;
    worker.schedule.timer = timer_new(worker.base, ignore_timer, NULL);
    CU_ASSERT_FATAL(sem_init(&may_fail, 0, 0) == 0 && worker_fence_start(&worker, ignore_timer));

    fence_new_server();
    worker_server_gone(&worker);
    CU_ASSERT_FALSE(worker.permit.fencing);
    fails_in_refuse = true;
    fence_new_server();
    fails_in_refuse = false;
    CU_ASSERT(worker.permit.fencing && kills == 0);

    /* The failure of its own job does count, without the ladder's timer. */
    timer_set(worker.fence->timer, 0);
    event_base_loop(worker.base, EVLOOP_NONBLOCK);
    CU_ASSERT_EQUAL(kills, 0);
    let_job_fail();
    event_base_loop(worker.base, EVLOOP_NONBLOCK);
    CU_ASSERT_EQUAL(kills, 1);
    CU_ASSERT_STRING_EQUAL(worker.fence->error.text, "the connection is lost");
}

int main(void)
{
    unsigned failures;

    CU_initialize_registry();
    CU_ADD_TEST(CU_add_suite("dbworker: fence", NULL, NULL), test_a_late_job_does_not_fail_the_next_fence);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
