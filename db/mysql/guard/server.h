/* server.h - what mha4rdb_guard uses of the MariaDB server that loads it.
 *
 * Names that the server exports, and the few shapes of its plugin interface; nothing that depends on the layout
 * of its classes. So one file serves all versions, and builds without their headers. A server that lacks one
 * of the names (before 10.6.18, 10.11.8 and 11.4.2) refuses the file, says which, and runs without it. */
#ifndef MHA_DB_MYSQL_GUARD_SERVER_H
#define MHA_DB_MYSQL_GUARD_SERVER_H

#include <pthread.h>

/* ---- plugins ---- */

enum {
    PLUGIN_INTERFACE = 0x010f, /* only its first byte must match */
    PLUGIN_REPLICATION = 6,    /* a type of which the server asks nothing, and whose version stands still */
    PLUGIN_REPLICATION_INTERFACE = 0x0200,
    PLUGIN_LICENCE_BSD = 2,
    PLUGIN_STABLE = 5,
    STATUS_UNSIGNED_LONG = 3,
};

struct plugin_status {
    const char *name; /* the server puts the plugin's before it */
    void *value;
    int type;
};

struct plugin {
    int type;
    const int *interface;
    const char *name, *author, *description;
    int licence;
    int (*load)(void *); /* 0: done */
    int (*unload)(void *);
    unsigned version;
    struct plugin_status *status;
    void *variables;
    const char *version_text;
    unsigned maturity;
};

/* ---- mutexes ---- */

/* Whoever locks one that has an instrument first calls a function of the table PSI_server with it. */
struct server_mutex {
    pthread_mutex_t mutex;
    void *instrument;
};

/* No function of the table that is called through this type takes more, or anything but words. */
typedef void *instrument_function(void *, void *, void *, void *, void *, void *);

extern instrument_function **PSI_server;
int psi_mutex_lock(struct server_mutex *mutex, const char *file, unsigned line);

/* Whoever has written to the binary log, for itself or a group, waits for the acknowledgement under the
 * first. It then takes the second to commit in the engines, and only after that is any client answered. */
extern struct server_mutex LOCK_after_binlog_sync, LOCK_commit_ordered;

/* ---- semi-synchronous replication ---- */

extern struct semi_sync repl_semisync_master;

void semi_sync_lock(struct semi_sync *) __asm__("_ZN21Repl_semi_sync_master4lockEv");
void semi_sync_unlock(struct semi_sync *) __asm__("_ZN21Repl_semi_sync_master6unlockEv");
/* Sets rpl_semi_sync_master_status. */
void semi_sync_note_status(struct semi_sync *) __asm__("_ZN21Repl_semi_sync_master16set_export_statsEv");
/* Until all that is logged is acknowledged, semi-sync is off, or its timeout comes. No kill ends it. */
void semi_sync_wait_for_all(struct semi_sync *, const char *log_line) __asm__(
    "_ZN21Repl_semi_sync_master23await_all_slave_repliesEPKc");

extern volatile char rpl_semi_sync_master_enabled, rpl_semi_sync_master_wait_no_slave,
    rpl_semi_sync_master_status;
extern volatile unsigned long rpl_semi_sync_master_timeout, rpl_semi_sync_master_off_times,
    rpl_semi_sync_master_wait_sessions, rpl_semi_sync_master_yes_transactions,
    rpl_semi_sync_master_no_transactions;

/* ---- a full disk ---- */

/* A write that finds no space calls this and tries again, unless its thread's `abort` is set. */
extern void (*my_sleep_for_space)(unsigned seconds);

struct server_thread {
    int error;
    pthread_cond_t suspend;
    void *suspend_instrument;
    struct server_mutex mutex;
    void *others[8];
    pthread_t self; /* shows that this shape is right */
    unsigned long long ids[2];
    volatile int abort; /* set by a kill, beside the session's own flag */
};
struct server_thread *_my_thread_var(void);

/* An object that has, somewhere, the mutex under which the binary log is written. */
extern const char mysql_bin_log[];

/* ---- sessions, and the server itself ---- */

struct server_session *_current_thd(void);
int thd_kill_level(const struct server_session *); /* 0: not killed */
/* Its state in the process list; returns the one before. */
const char *set_thd_proc_info(struct server_session *, const char *state, const char *function,
                              const char *file, unsigned line);

extern volatile char opt_readonly;
extern volatile char abort_loop; /* set before a shutdown kills the sessions */

void server_log_error(const char *format, ...) __asm__("_Z15sql_print_errorPKcz");

#endif
