/* mha4rdb_guard - a plugin for MariaDB: under the commit rule no kill makes a commit succeed that no replica
 * has acknowledged.
 *
 * A session that is killed stops waiting for its acknowledgement and commits, and with it all others of its
 * group (commit_trx in semisync_master.cc). Holding kills back cannot close that: they have many sources, and
 * one that lands just before the wait ends it too. So the guard stands behind the wait, at the mutex that
 * every group must take to commit. If the session has been killed by then, however and whenever, it waits
 * again, in a way that ignores kills. A kill that comes later finds the wait over.
 *
 * That second wait is for all that is logged. It cannot starve: the next group keeps the log locked until
 * this one has passed. The kill itself is never delayed, and ends whatever the statement has left to do.
 *
 * It also keeps a kill from breaking off a write to the binary log that waits for disk space.
 *
 * It shares no code with the rest of mha4rdb. It is never unmapped, so its functions may stay in the server's
 * table after UNINSTALL. */
#include <dlfcn.h>
#include <link.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "db/mysql/guard/server.h"

#define RULE_TIMEOUT_MS_MIN 4000000000UL /* as in db/mysql/sql.h */
#define WATCH_US 200000

static atomic_bool loaded, holding;
/* Under LOCK_after_binlog_sync. The server counts a killed wait as unacknowledged before the guard can put
 * that right; `unacknowledged` is the same count without those moments. */
static unsigned long unacknowledged, killed_commits;

/* ---- the second wait ---- */

/* A closed server has no commits of ordinary accounts, and there the agent must be able to end its own. It
 * cannot be closed while a commit waits. */
static bool rule_is_in_force(void)
{
    return rpl_semi_sync_master_enabled && rpl_semi_sync_master_wait_no_slave &&
           rpl_semi_sync_master_timeout >= RULE_TIMEOUT_MS_MIN && !opt_readonly;
}

/* A shutdown kills all sessions, reads no more acknowledgements, and would wait for this one for ever. After
 * a crash no client gets an answer, and the next start can cut the commit off. */
static void end_if_shutting_down(void)
{
    if (!abort_loop)
        return;
    server_log_error(
        "mha4rdb_guard: the server ends at once: commits are waiting for a replica or for disk space, "
        "and a clean shutdown would break them off");
    _exit(EXIT_FAILURE);
}

static void *watch_for_shutdown(void *unused)
{
    for (;; usleep(WATCH_US))
        if (holding)
            end_if_shutting_down();
    return unused;
}

/* It shows as the server's own wait does. Unless semi-sync was switched off since it had been so `off_times`,
 * the group has its acknowledgement afterwards. */
static void wait_again(struct server_session *session, unsigned long off_times)
{
    struct semi_sync *semi_sync = &repl_semisync_master;
    const char *state =
        set_thd_proc_info(session, "Waiting for semi-sync ACK from slave", __func__, __FILE__, __LINE__);

    semi_sync_lock(semi_sync);
    rpl_semi_sync_master_wait_sessions++;
    semi_sync_unlock(semi_sync);
    killed_commits++;

    holding = true;
    semi_sync_wait_for_all(semi_sync, NULL);
    holding = false;
    end_if_shutting_down(); /* SHUTDOWN WAIT FOR ALL SLAVES waits for the same signal, which only one gets */

    semi_sync_note_status(semi_sync);
    semi_sync_lock(semi_sync);
    if (rule_is_in_force() && rpl_semi_sync_master_status && rpl_semi_sync_master_off_times == off_times &&
        rpl_semi_sync_master_no_transactions > unacknowledged) {
        rpl_semi_sync_master_yes_transactions += rpl_semi_sync_master_no_transactions - unacknowledged;
        rpl_semi_sync_master_no_transactions = unacknowledged;
    }
    /* First: once nobody waits, the agent may begin a new rule, to which this commit does not belong. */
    __atomic_store_n(&unacknowledged, rpl_semi_sync_master_no_transactions, __ATOMIC_SEQ_CST);
    if (rpl_semi_sync_master_wait_sessions > 0) /* FLUSH STATUS clears it */
        rpl_semi_sync_master_wait_sessions--;
    semi_sync_unlock(semi_sync);
    set_thd_proc_info(session, state, __func__, __FILE__, __LINE__);
}

/* Others take LOCK_commit_ordered too, but without the first mutex. */
static void before_lock(const void *instrument)
{
    static __thread bool has_logged;
    static __thread unsigned long off_times;
    struct server_session *session;

    if (instrument == LOCK_after_binlog_sync.instrument) {
        has_logged = true;
        off_times = rpl_semi_sync_master_off_times;
    } else if (instrument == LOCK_commit_ordered.instrument && has_logged) {
        has_logged = false;
        if (loaded && rule_is_in_force() && (session = _current_thd()) && thd_kill_level(session))
            wait_again(session, off_times);
        unacknowledged = rpl_semi_sync_master_no_transactions;
    }
}

/* ---- a full disk ---- */

static void (*servers_sleep)(unsigned seconds);

/* 0: unknown. */
static size_t size_of(const void *variable)
{
    ElfW(Sym) *symbol = NULL;
    Dl_info info;

    return dladdr1(variable, &info, (void **)&symbol, RTLD_DL_SYMENT) && symbol ? symbol->st_size : 0;
}

static bool writes_binary_log(void)
{
    size_t size = size_of(mysql_bin_log);
    long self = syscall(SYS_gettid);

    for (size_t at = 0; at + sizeof(pthread_mutex_t) <= size; at += _Alignof(pthread_mutex_t)) {
        const pthread_mutex_t *mutex = (const void *)(mysql_bin_log + at);

        if (mutex->__data.__owner == self && mutex->__data.__lock && mutex->__data.__nusers == 1)
            return true;
    }
    return false;
}

/* A kill would leave half a transaction in the middle of the log, which no replica gets past. So that write
 * goes on waiting, and the session ends its statement afterwards. Others can be killed, which frees space. */
static void sleep_for_space(unsigned seconds)
{
    struct server_session *session = _current_thd();
    struct server_thread *thread = _my_thread_var();
    const char *state;

    servers_sleep(seconds); /* not at all if it is killed */
    if (!loaded || opt_readonly || !session || !thd_kill_level(session) ||
        !pthread_equal(thread->self, pthread_self()) || !writes_binary_log())
        return;
    end_if_shutting_down();
    state = set_thd_proc_info(session, "Waiting for someone to free space", __func__, __FILE__, __LINE__);
    sleep(1);
    set_thd_proc_info(session, state, __func__, __FILE__, __LINE__);
    thread->abort = 0;
}

/* ---- how it gets called ---- */

/* The place of the table's function for a lock differs: 49 in 10.11, 50 in 11.8. */
#define FIRST_PLACE 47
#define PLACES 8
#define TABLE_ROOM 192 /* it has 133 functions in 11.8 */

/* For a mutex that the performance schema does not watch. To that, zeros are an instrument that is off. */
static long blank_instruments[3][128];
static struct server_mutex *const mutexes[] = {&LOCK_after_binlog_sync, &LOCK_commit_ordered};
static struct server_mutex trial_mutex = {PTHREAD_MUTEX_INITIALIZER, blank_instruments[2]};

static instrument_function *table[TABLE_ROOM], **servers_table;
static atomic_int lock_place;

static void *call_table_entry(int place, void *a, void *instrument, void *c, void *d, void *e, void *f)
{
    if (!lock_place && instrument == trial_mutex.instrument)
        lock_place = place;
    if (place == lock_place) {
        if (!instrument) /* just taken away by unload */
            return NULL;
        before_lock(instrument);
    }
    return servers_table[place](a, instrument, c, d, e, f);
}

#define STAND_IN(n)                                                                 \
    static void *stand_in_##n(void *a, void *b, void *c, void *d, void *e, void *f) \
    {                                                                               \
        return call_table_entry(FIRST_PLACE + n, a, b, c, d, e, f);                 \
    }
/* clang-format off */
STAND_IN(0) STAND_IN(1) STAND_IN(2) STAND_IN(3) STAND_IN(4) STAND_IN(5) STAND_IN(6) STAND_IN(7)
static instrument_function *const stand_ins[PLACES] = {
    stand_in_0, stand_in_1, stand_in_2, stand_in_3, stand_in_4, stand_in_5, stand_in_6, stand_in_7};
/* clang-format on */

/* The server gets a copy of its table. A lock of our own shows which of the stand-ins has to stay. */
static void enter_table(void)
{
    servers_table = PSI_server;
    for (int place = 0; place < TABLE_ROOM; place++)
        table[place] = servers_table[place];
    memcpy(table + FIRST_PLACE, stand_ins, sizeof stand_ins);
    __atomic_store_n(&PSI_server, table, __ATOMIC_SEQ_CST);
    psi_mutex_lock(&trial_mutex, __FILE__, __LINE__);
    pthread_mutex_unlock(&trial_mutex.mutex);
    for (int place = FIRST_PLACE; place < FIRST_PLACE + PLACES; place++)
        if (place != lock_place)
            __atomic_store_n(&table[place], servers_table[place], __ATOMIC_SEQ_CST);
}

/* The server's signals are for a thread of its own. */
static bool start_watching(void)
{
    sigset_t all, before;
    pthread_t thread;
    bool started;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    started = pthread_create(&thread, NULL, watch_for_shutdown, NULL) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return started;
}

static int load_plugin(void *plugin)
{
    static bool watching;

    (void)plugin;
    if (!servers_table &&
        size_of(&LOCK_commit_ordered) == sizeof LOCK_commit_ordered) /* not in a debug build */
        enter_table();
    if (!lock_place) {
        server_log_error(
            "mha4rdb_guard: this build of MariaDB is not supported: its mutexes cannot be watched");
        return 1;
    }
    if (!watching && !(watching = start_watching())) {
        server_log_error("mha4rdb_guard: a thread cannot be started");
        return 1;
    }
    if (!servers_sleep) {
        servers_sleep = my_sleep_for_space;
        __atomic_store_n(&my_sleep_for_space, sleep_for_space, __ATOMIC_SEQ_CST);
    }
    unacknowledged = rpl_semi_sync_master_no_transactions;
    loaded = true;
    for (int i = 1; i >= 0; i--) /* whoever is seen at the first mutex must be seen at the second */
        if (!mutexes[i]->instrument)
            __atomic_store_n(&mutexes[i]->instrument, blank_instruments[i], __ATOMIC_SEQ_CST);
    return 0;
}

/* The performance schema must not be asked to destroy what it has not made. */
static int unload_plugin(void *plugin)
{
    (void)plugin;
    loaded = false;
    for (int i = 0; i < 2; i++)
        if (mutexes[i]->instrument == blank_instruments[i])
            __atomic_store_n(&mutexes[i]->instrument, NULL, __ATOMIC_SEQ_CST);
    return 0;
}

/* ---- what the server looks for ---- */

static const int interface = PLUGIN_REPLICATION_INTERFACE;
static struct plugin_status status[] = {{"killed_commits", &killed_commits, STATUS_UNSIGNED_LONG},
                                        {"no_tx", &unacknowledged, STATUS_UNSIGNED_LONG},
                                        {0}};

const int _maria_plugin_interface_version_ = PLUGIN_INTERFACE;
const int _maria_sizeof_struct_st_plugin_ = sizeof(struct plugin);
struct plugin _maria_plugin_declarations_[] = {
    {.type = PLUGIN_REPLICATION,
     .interface = &interface,
     .name = "rpl_semi_sync_guard", /* so that one query shows its status with that of semi-sync */
     .author = "mha4rdb",
     .description = "A killed commit keeps waiting for its acknowledgement",
     .licence = PLUGIN_LICENCE_BSD,
     .load = load_plugin,
     .unload = unload_plugin,
     .version = 0x0100,
     .status = status,
     .version_text = "1.0",
     .maturity = PLUGIN_STABLE},
    {0}};
