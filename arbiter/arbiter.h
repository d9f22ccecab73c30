/* arbiter.h - one voter for thousands of clusters: one listening port, one loop, one control socket.
 *
 * Each cluster has its own key, log and identity (data_dir/CLUSTER/). The arbiter applies nothing and never
 * hosts a database; common/raft gives it the manner of an arbiter by its kind in the membership. Clusters
 * come and go with a reload of the file, and one that fails is closed and tried again: the others never
 * notice. Only an arbiter that has nothing else to serve exits. */
#ifndef MHA_ARBITER_ARBITER_H
#define MHA_ARBITER_ARBITER_H

#include <event2/event.h>
#include <sys/queue.h>

#include "arbiter/settings.h"
#include "common/net/control.h"
#include "common/net/service_call.h"
#include "control.pb-c.h"

struct arbiter;
struct reload;

/* One cluster that it serves. */
struct arbiter_cluster {
    struct group_settings settings; /* first: arbiter_compare_names */
    struct arbiter *arbiter;
    TAILQ_ENTRY(arbiter_cluster) entry, turn;
    bool queued;                    /* to be closed, and opened again unless it is `unwanted` */
    bool unwanted;                  /* a reload has removed it */
    struct raft_group *group;       /* NULL: not running */
    char trouble[ERROR_TEXT_BYTES]; /* why not; "": its turn has not come yet */
    uint64_t leader;                /* as logged last */
    uint64_t term;
};
TAILQ_HEAD(arbiter_clusters, arbiter_cluster);

struct arbiter {
    struct event_base *base;
    /* The last sound reading of the file. Its clusters may be ahead of those that run. */
    struct arbiter_settings *settings;
    struct error trouble;            /* why the latest reading was refused; ERR_OK: it was not */
    char outdated[GROUP_NAME_BYTES]; /* a cluster that the latest reading would add or restart; "": none */
    struct reload *reload;
    struct net *net;
    struct control *control;
    struct service_calls service_calls;
    struct trace *trace;                     /* every input and output of raft, of all clusters; NULL: none */
    struct arbiter_clusters clusters, queue; /* the former in the order of the file */
    void *by_name;                           /* tsearch(3) */
    unsigned cluster_count, running_count;
    struct event *work, *retry;
    uint64_t paused_us; /* when work on the queue was last interrupted */
    bool started;       /* each cluster has had its first turn */
    bool failed;        /* the loop was ended because of a failure */
};

/* ---- arbiter.c ---- */

/* Listens, and begins to open the clusters. `settings` must outlive it; readings of the file replace their
 * content. On an error nothing is left open. */
enum error_code arbiter_open(struct arbiter *arbiter, struct event_base *base,
                             struct arbiter_settings *settings, struct error *err);
void arbiter_close(struct arbiter *arbiter);
/* The queue has become empty. */
void arbiter_on_settled(struct arbiter *arbiter);
/* RLIMIT_NOFILE. */
uint64_t arbiter_descriptors_max(void);

/* ---- clusters.c ---- */

/* false: no memory. */
bool clusters_open(struct arbiter *arbiter);
void clusters_close(struct arbiter *arbiter);
struct arbiter_cluster *clusters_find(const struct arbiter *arbiter, const char *name); /* NULL: none */
/* Would a reload of the latest reading add, remove or restart a cluster? Returns the name of one; NULL: no. */
const char *clusters_find_outdated(const struct arbiter *arbiter);
/* Compares one cluster of a reading with what runs, and notes it in `outdated` if they differ. ERR_REFUSED:
 * it would cut a connected cluster off, with a key that its members do not have. */
enum error_code clusters_compare(struct arbiter *arbiter, const struct group_settings *wanted,
                                 struct error *err);
/* To be called for each cluster of arbiter->settings, in order. Queues it if it differs or has failed, and
 * after the last one, those that are no longer listed. The loop works through the queue a few milliseconds at
 * a time. ERR_NO_MEMORY: it was not added; do not go on. */
enum error_code clusters_follow(struct arbiter *arbiter, unsigned index, struct error *err);

/* ---- reload.c ---- */

/* Someone who waits for a reading. */
struct arbiter_question {
    bool reloads; /* put it into force; otherwise only look */
    /* Called exactly once, at the latest by reload_close; NULL: nobody waits. */
    void (*answer)(struct arbiter *arbiter, const struct arbiter_question *question);
    struct error refusal;            /* for `answer`: why it was not carried out; ERR_OK: it was */
    struct control_request *request; /* on the control socket, or else from an agent: */
    char cluster[GROUP_NAME_BYTES];
    uint64_t member, id, asked_us;
    bool regular;
    STAILQ_ENTRY(arbiter_question) entry;
};

/* SIGHUP reloads from now on. false: no memory, or no descriptor. */
bool reload_open(struct arbiter *arbiter);
void reload_close(struct arbiter *arbiter);
/* Answers after a reading that begins no earlier than now. */
void reload_ask(struct arbiter *arbiter, struct arbiter_question question);
/* May the file have changed since it was last read? */
bool reload_file_changed(const struct arbiter *arbiter);
/* Answers those whose reload is now complete. */
void reload_finish(struct arbiter *arbiter);

/* ---- status.c, check.c ---- */

/* Answers a ControlRequest. */
void arbiter_on_request(void *context, struct control_request *request, const uint8_t *data, size_t size);
/* Answers a check or a reload on the control socket. */
void arbiter_answer_request(struct arbiter *arbiter, const struct arbiter_question *question);
/* Answers an agent's question (group_callbacks.message of one cluster). */
void arbiter_on_message(void *context, uint64_t from, const void *data, size_t size);
void arbiter_send_answer(const struct arbiter_cluster *cluster, uint64_t to, uint64_t id,
                         Mha__ControlReply *reply);

/* ---- services.c ---- */

/* Answers later. `offer` NULL: not at all. */
void arbiter_take_offer(const struct arbiter_cluster *cluster, uint64_t from, uint64_t id,
                        Mha__ServiceOffer *offer);

#endif
