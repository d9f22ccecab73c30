/* mha4rdb.h - libmha4rdb: knows where the primary of a cluster of mha4rdb is, and follows it.
 *
 * No threads, no global state, no signal touched, nothing printed. Different handles may be used by different
 * threads at once; one handle by one thread at a time. A view never changes and may be handed to other
 * threads. Functions return 0 or a negative MHA4RDB_E...
 *
 * Structures are made only by the library; later versions add fields at their end only. */
#ifndef MHA4RDB_H
#define MHA4RDB_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif
#ifdef __GNUC__
#pragma GCC visibility push(default)
#endif

#define MHA4RDB_VERSION 10000 /* major * 10000 + minor * 100 + patch, of this interface */

#define MHA4RDB_LOCAL "unix:/run/mha4rdb-observe/observe.sock" /* the agent on this host */

enum {
    MHA4RDB_EINVAL = -1,   /* an argument; mha4rdb_why says which */
    MHA4RDB_EIO = -2,      /* no endpoint answers */
    MHA4RDB_EAUTH = -3,    /* the key is not accepted */
    MHA4RDB_ETIMEOUT = -4, /* endpoints answer, and nothing has changed */
    MHA4RDB_ENOMEM = -5
};

enum mha4rdb_role { MHA4RDB_UNKNOWN, MHA4RDB_PRIMARY, MHA4RDB_REPLICA, MHA4RDB_ARBITER };

struct mha4rdb;

struct mha4rdb_node {
    const char *name;
    const char *host; /* of its database; NULL: not known yet, or an arbiter */
    uint32_t port;    /* 0: as above */
    enum mha4rdb_role role;
    int usable;     /* a primary: takes writes; a replica: up, replicates, not in maintenance */
    int in_sync;    /* a member of the sync set, for which commits wait */
    int64_t lag_ms; /* -1: not known */
};

struct mha4rdb_view {
    const char *cluster;
    uint64_t epoch; /* of the primary: another one after each promotion, and larger */
    int fresh;      /* 0: no endpoint has answered for 5 seconds; this is how it was */
    int paused;
    const struct mha4rdb_node *primary; /* NULL: nobody is known to take writes now */
    const char *vip;                    /* NULL: none */
    size_t nodes;                       /* see mha4rdb_node_at */
};

/* `endpoints`: where to ask, in turn, with commas between them: database hosts, as in "db1,db2:7422", or
 * "unix:" and the path of an agent's socket; NULL: MHA4RDB_LOCAL. `key_file`: for hosts a key of `mhactl key
 * derive`, else NULL. Names are resolved here, once, so that nothing waits for DNS later. No connection is
 * waited for.
 *
 * After an error *out is a handle only for mha4rdb_why and mha4rdb_close; NULL: no memory. */
int mha4rdb_open(const char *endpoints, const char *key_file, struct mha4rdb **out);
void mha4rdb_close(struct mha4rdb *h); /* also from its own callback; NULL is allowed */

/* What is wrong, why, and what to do; "" while all is well. Valid until the next call with this handle. */
const char *mha4rdb_why(const struct mha4rdb *h);

/* For a program with a loop of its own: one descriptor for the whole life of the handle, timers included.
 * Readable: call mha4rdb_dispatch, which never blocks and calls the callback. Call it once at the start, too.
 */
int mha4rdb_fd(const struct mha4rdb *h);
int mha4rdb_dispatch(struct mha4rdb *h);

/* For any other: waits until the view differs from `after` (NULL: until there is one). A change in lag does
 * not count. `timeout_ms` -1: no limit. Calls the callback, too; not to be called from there.
 */
int mha4rdb_wait(struct mha4rdb *h, const struct mha4rdb_view *after, int timeout_ms);

/* Called with the newest state, never with a queue of old ones; stays set; NULL: none. Both views are valid
 * during the call; `before` is NULL the first time. */
typedef void mha4rdb_change_fn(struct mha4rdb *h, const struct mha4rdb_view *before,
                               const struct mha4rdb_view *now, void *arg);
void mha4rdb_on_change(struct mha4rdb *h, mha4rdb_change_fn *fn, void *arg);

/* What is known, at once; the caller's, until mha4rdb_view_free. NULL: nothing was heard yet. */
const struct mha4rdb_view *mha4rdb_now(struct mha4rdb *h);
void mha4rdb_view_free(const struct mha4rdb_view *view);                               /* NULL is allowed */
const struct mha4rdb_node *mha4rdb_node_at(const struct mha4rdb_view *view, size_t i); /* NULL: no such one */

/* A usable node; valid as long as the view. `target` as in libpq's target_session_attrs: "primary" or
 * "read-write", "standby" or "read-only", "prefer-standby", "any". Replicas in turn, none that lags by more
 * than `lag_most_ms` (-1: any). NULL: there is none. */
const struct mha4rdb_node *mha4rdb_pick(const struct mha4rdb_view *view, const char *target,
                                        int64_t lag_most_ms);

/* Asks the endpoints for their leader, and returns once a majority has confirmed its status, which becomes
 * the view: for callers that must not act on an old one. Blocks. MHA4RDB_EIO: none of them leads, or reaches
 * a majority. */
int mha4rdb_confirm(struct mha4rdb *h, int timeout_ms);

/* Whether an error of the MySQL client means that this connection must be closed and the primary looked up
 * again: 1290, 1792, 1836 (read-only), 1053, 1927, 2006, 2013, 2055 (gone), 2002, 2003 (not reached). */
int mha4rdb_moved(unsigned mysql_errno);

uint32_t mha4rdb_version(void); /* MHA4RDB_VERSION of the library that runs */

#ifdef __GNUC__
#pragma GCC visibility pop
#endif
#ifdef __cplusplus
}
#endif
#endif
