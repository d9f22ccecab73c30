/* mha4rdb_guard finds the function for a lock in builds of MariaDB that have it at other places of their table.
 * This program plays those builds; tests/db/test_guard_mariadb.py has the real server. */
#include <CUnit/Basic.h>
#include <stdbool.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "db/mysql/guard/server.h"

#define TABLE_SIZE 192

static instrument_function *table[TABLE_SIZE];
static int lock_place;
static unsigned locks, waits, complaints;

/* ---- what the server exports ---- */

#pragma GCC visibility push(default)
extern struct plugin _maria_plugin_declarations_[];

instrument_function **PSI_server = table;
/* The guard checks their size, to which clang's ASan would add in an ordinary section. */
__attribute__((section("unpadded"))) struct server_mutex LOCK_after_binlog_sync, LOCK_commit_ordered;
struct semi_sync {
    int unused;
} repl_semisync_master;
volatile char rpl_semi_sync_master_enabled = 1, rpl_semi_sync_master_wait_no_slave = 1,
              rpl_semi_sync_master_status, opt_readonly, abort_loop;
volatile unsigned long rpl_semi_sync_master_timeout = -1UL, rpl_semi_sync_master_off_times,
                       rpl_semi_sync_master_wait_sessions, rpl_semi_sync_master_yes_transactions,
                       rpl_semi_sync_master_no_transactions;
void (*my_sleep_for_space)(unsigned seconds);
const char mysql_bin_log[1];

int psi_mutex_lock(struct server_mutex *mutex, const char *file, unsigned line)
{
    (void)file, (void)line;
    PSI_server[lock_place](NULL, mutex->instrument, NULL, NULL, NULL, NULL);
    return pthread_mutex_lock(&mutex->mutex);
}

void semi_sync_lock(struct semi_sync *semi_sync)
{
    (void)semi_sync;
}

void semi_sync_unlock(struct semi_sync *semi_sync)
{
    (void)semi_sync;
}

void semi_sync_note_status(struct semi_sync *semi_sync)
{
    (void)semi_sync;
}

void semi_sync_wait_for_all(struct semi_sync *semi_sync, const char *log_line)
{
    (void)semi_sync, (void)log_line;
    waits++;
}

struct server_thread *_my_thread_var(void)
{
    return NULL;
}

struct server_session *_current_thd(void)
{
    return (struct server_session *)table;
}

/* Every session has been killed. */
int thd_kill_level(const struct server_session *session)
{
    return session != NULL;
}

const char *set_thd_proc_info(struct server_session *session, const char *state, const char *function,
                              const char *file, unsigned line)
{
    (void)session, (void)function, (void)file, (void)line;
    return state;
}

void server_log_error(const char *format, ...)
{
    complaints += strstr(format, "is not supported") != NULL;
}
#pragma GCC visibility pop

/* ---- the tests ---- */

static void *count_lock(void *a, void *b, void *c, void *d, void *e, void *f)
{
    (void)a, (void)b, (void)c, (void)d, (void)e, (void)f;
    locks++;
    return NULL;
}

/* All other places are empty, and must be so again after the load. */
static bool load(void)
{
    bool loaded;

    table[lock_place] = count_lock;
    loaded = _maria_plugin_declarations_[0].load(NULL) == 0;
    for (int place = 0; place < TABLE_SIZE; place++)
        if (place != lock_place && PSI_server[place])
            _exit(2);
    return loaded;
}

static bool holds_a_killed_commit(void)
{
    if (!load())
        return false;
    locks = 0;
    psi_mutex_lock(&LOCK_after_binlog_sync, __FILE__, __LINE__);
    psi_mutex_lock(&LOCK_commit_ordered, __FILE__, __LINE__);
    return waits == 1 && locks == 2 && complaints == 0;
}

static bool is_refused(void)
{
    return !load() && complaints == 1;
}

/* A process loads the guard only once. */
static bool in_a_build(int place, bool (*check)(void))
{
    pid_t child = fork();
    int status;

    if (child == 0) {
        lock_place = place;
        _exit(!check());
    }
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

static void test_each_place_that_it_tries(void)
{
    for (int place = 47; place <= 54; place++)
        CU_ASSERT(in_a_build(place, holds_a_killed_commit));
}

static void test_other_places(void)
{
    CU_ASSERT(in_a_build(46, is_refused));
    CU_ASSERT(in_a_build(55, is_refused));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("guard", NULL, NULL);
    CU_ADD_TEST(suite, test_each_place_that_it_tries);
    CU_ADD_TEST(suite, test_other_places);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
