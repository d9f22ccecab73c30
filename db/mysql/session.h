/* session.h - one connection to the own server, used by one thread; and the list of all of them.
 *
 * The calls of the client library block. What bounds them: the library's timeouts (whole seconds, a
 * backstop), limits inside the statements, and session_interrupt, with which the main thread shuts a
 * session's socket down so that its thread returns at once. The statement may go on at the server: the next
 * session that is opened ends it there first (sessions of our own account that are not in the list are
 * foreign; adapter.h: "no late statements").
 *
 * The list (struct sessions) is shared by the threads and locked; a struct session belongs to its thread. */
#ifndef MHA_DB_MYSQL_SESSION_H
#define MHA_DB_MYSQL_SESSION_H

#include <mysql.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/error.h"
#include "db/adapter.h"
#include "db/mysql/dialect.h"
#include "db/mysql/round.h"
#include "db/settings.h"

/* Error numbers that only the one or the other client library has in its header. */
enum session_errno {
    SESSION_ERRNO_DISK_FULL = 1021,
    SESSION_ERRNO_AUTH_PLUGIN = 2061,
    SESSION_ERRNO_KILLED_MARIADB = 1927,
    SESSION_ERRNO_STATEMENT_TIMEOUT_MARIADB = 1969,
    SESSION_ERRNO_STATEMENT_TIMEOUT_MYSQL = 3024,
    SESSION_ERRNO_NO_RELAY_LOG_MYSQL = 1872, /* the applier's place in it cannot be found */
    SESSION_ERRNO_OFFLINE_MYSQL = 3032,
    SESSION_ERRNO_KILLED_MYSQL = 3169,
    SESSION_ERRNO_ACL_LOCK_MYSQL = 3547,    /* any wait for the privilege cache that was cut short */
    SESSION_ERRNO_BACKUP_LOCK_MYSQL = 3857, /* STOP REPLICA, under LOCK INSTANCE FOR BACKUP */
    SESSION_ERRNO_IDLE_MYSQL = 4031,        /* closed by the server after wait_timeout */
};

struct session_entry {
    bool connecting;
    unsigned long id; /* the server's connection id; 0: none */
    int fd;           /* -1: none */
};

struct session;

/* How the sessions of a kind differ from those of its plain server. */
struct session_variant {
    const char *(*text)(enum statement statement);                        /* NULL from it: the dialect's */
    enum error_code (*setup)(struct session *session, struct error *err); /* after each login */
};

struct sessions {
    const struct session_variant *variant; /* NULL: none */
    pthread_mutex_t lock;
    struct session_entry entries[CONN_COUNT];
    unsigned refused;              /* bit per connection: it may not connect now (a fence is under way) */
    atomic_uint logins;            /* see sessions_renew */
    atomic_bool processlist_moved; /* the server has no DIALECT_PROCESSLIST any more */
    /* session_reserve.c */
    pthread_mutex_t reserve_lock; /* of the next two; taken before `lock` */
    struct session *reserve;      /* that of CONN_RESERVE; NULL: there is none */
    uint64_t reserve_again_us;    /* it could not connect, and does not try before */
};

struct session {
    const struct db_settings *settings;
    struct sessions *list;
    enum adapter_connection conn;
    const char *password;   /* NULL: that of the settings */
    unsigned logins;        /* of the list, when it connected */
    MYSQL *mysql;           /* NULL: not connected */
    struct round *round;    /* NULL: it has none */
    struct dialect dialect; /* of the server, once connected */
    char refusal[128];      /* the server's words, when a login last failed */
    unsigned last_errno; /* the server's or the library's (2000 and up) number of the last failure; 0: it was
                            none of theirs */
};

/* adapter_kind.open_library */
bool session_open_library(void);

void sessions_init(struct sessions *list);
/* From any thread: the thread that waits on this session's socket returns at once, with an error. */
void sessions_interrupt(struct sessions *list, enum adapter_connection conn);
/* The account has been repaired, and global privileges take effect at the next login: each session_connect
 * from now on reconnects once. */
void sessions_renew(struct sessions *list);
/* While refused, session_connect of that connection fails. */
void sessions_refuse(struct sessions *list, enum adapter_connection conn, bool refused);
/* Copies the ids, 0 for a connection that is not connected any more; false: one is just connecting, so that
 * an unknown id may be ours. */
bool sessions_ids(struct sessions *list, unsigned long ids[CONN_COUNT]);

void session_init(struct session *session, const struct db_settings *settings, struct sessions *list,
                  enum adapter_connection conn);
/* What a login that failed with error `number` means. ERR_REFUSED: the server refuses the account, whatever
 * the reason (a password, an expiry, a lock, a plugin, TLS); ERR_BUSY: it is up, but has no connection free;
 * ERR_IO: anything else. */
enum error_code session_answer_to_login(unsigned number);
/* Connects unless it is connected. ERR_IO: nothing listens or it broke; ERR_REFUSED: the account is refused,
 * or the server is too old; ERR_BUSY: too many connections (the server is up); ERR_TIMEOUT. */
enum error_code session_connect(struct session *session, struct error *err);
/* Like session_connect, but gives up where the server has no connection free (session_reserve.c). */
enum error_code session_try_connect(struct session *session, struct error *err);
void session_close(struct session *session);
bool session_connected(const struct session *session);
/* Its login is from before the last sessions_renew. */
bool session_is_outdated(const struct session *session);
/* The last failure was that its account may not do that. */
bool session_lacks_privilege(const struct session *session);
/* The last failure was that the server gave up waiting. */
bool session_timed_out(const struct session *session);

/* Sends `statement` with `arguments` (NULL-terminated; NULL for none). ERR_IO: the connection is lost and
 * closed; ERR_TIMEOUT: the server gave the statement up (its limits); ERR_REFUSED: any other error of the
 * server. `last_errno` says which. */
enum error_code session_run(struct session *session, enum statement statement, const char *const *arguments,
                            struct error *err);
/* What was asked since the last call is asked again now, in one go (round.h); its answers are those of this
 * moment. Connected, and with a round. */
void session_begin_round(struct session *session);
/* Runs a statement that has a result, which the caller frees with mysql_free_result. */
enum error_code session_ask(struct session *session, enum statement statement, const char *const *arguments,
                            MYSQL_RES **out, struct error *err);
/* session_ask, with the first row; the result is the caller's only with ERR_OK. ERR_IO: no row, and the server
 * is said not to have returned `what`. */
enum error_code session_ask_row(struct session *session, enum statement statement, const char *what,
                                MYSQL_RES **result, MYSQL_ROW *row, struct error *err);
/* session_ask, with each row given to `visit`. */
typedef void (*session_visit)(void *context, MYSQL_ROW row);
enum error_code session_ask_rows(struct session *session, enum statement statement,
                                 const char *const *arguments, session_visit visit, void *context,
                                 struct error *err);
/* One row, one column, copied; "" for NULL. ERR_INVALID: no row. */
enum error_code session_ask_text(struct session *session, enum statement statement,
                                 const char *const *arguments, char *out, size_t size, struct error *err);
enum error_code session_ask_number(struct session *session, enum statement statement,
                                   const char *const *arguments, uint64_t *out, struct error *err);

/* A query in two halves: send it, then take its answer, which blocks until it is there. In between, with
 * nothing else done on the session, session_answered waits for it until `until_us`; true: there is an answer,
 * or the connection is lost or interrupted. */
enum error_code session_send(struct session *session, enum statement statement, const char *const *arguments,
                             struct error *err);
bool session_answered(struct session *session, uint64_t until_us);
enum error_code session_finish(struct session *session, enum statement statement, struct error *err);
/* The same, with the first column of the first row; 0 if there is none. */
enum error_code session_finish_number(struct session *session, enum statement statement, uint64_t *out,
                                      struct error *err);

/* Whether a STATE of the process list is a wait for a lock. */
bool session_state_is_lock_wait(const char *state);
/* Whether it is a commit's wait for its acknowledgement or, on MySQL, that of a commit which may be behind one. */
bool session_state_is_commit_wait(const char *state);
/* session_run, of a statement whose own limit on lock waits is a second or more. The reserve watches it and
 * cancels it once it waits for a lock while commits wait, or on a closed server: ERR_TIMEOUT, with its state.
 * An interrupted one is cancelled too. One that is merely slow is left alone (session_reserve.c). */
enum error_code session_run_giving_way(struct session *session, enum statement statement,
                                       const char *const *arguments, struct error *err);

#define ARGUMENTS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define NO_ARGUMENTS NULL

#endif
