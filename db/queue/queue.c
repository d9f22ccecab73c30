/* The adapter of a cluster without a database: it watches this host's mha4rdb-jobs.
 *
 * The queue has a log of its own, and every member serves it safely at any time. So there is nothing to wait for
 * and nobody to shut out: "open" only marks the host as the primary, under the worker's lease. systemd starts and
 * restarts the process. One that answers but cannot serve applications counts as down. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/net/control_client.h"
#include "db/adapter.h"

struct queue_adapter {
    const struct db_settings *settings;
    struct control_client *connection; /* the probe's; NULL: none */
    pthread_mutex_t lock;
    bool open;
};

static struct queue_adapter *queue_of(struct adapter *adapter)
{
    return (struct queue_adapter *)adapter;
}

static bool open_library(void)
{
    return true;
}

static struct adapter *create_adapter(const struct db_settings *settings)
{
    struct queue_adapter *queue = malloc(sizeof *queue);

    if (queue)
        *queue = (struct queue_adapter){.settings = settings, .lock = PTHREAD_MUTEX_INITIALIZER};
    return (struct adapter *)queue;
}

/* Only the probe blocks, which is neither interrupted nor refused. */
static void interrupt_nothing(struct adapter *adapter, enum adapter_connection conn)
{
    (void)adapter, (void)conn;
}

static void refuse_nothing(struct adapter *adapter, enum adapter_connection conn, bool refused)
{
    (void)adapter, (void)conn, (void)refused;
}

static enum error_code fence_queue(struct adapter *adapter, uint64_t deadline_us, struct error *err)
{
    struct queue_adapter *queue = queue_of(adapter);

    (void)deadline_us, (void)err;
    pthread_mutex_lock(&queue->lock);
    queue->open = false;
    pthread_mutex_unlock(&queue->lock);
    return ERR_OK;
}

/* A fence stops the call before it takes the lock, so no opening outlasts one. */
static enum error_code open_queue(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct queue_adapter *queue = queue_of(adapter);
    bool opened;

    pthread_mutex_lock(&queue->lock);
    opened = queue->open = atomic_load(&call->stop) == STOP_NONE;
    pthread_mutex_unlock(&queue->lock);
    return opened ? ERR_OK : error_set(err, ERR_BUSY, "it was interrupted");
}

/* The worker judges how long an answer may take. */
static enum error_code ask_queue(struct queue_adapter *queue, ProtobufCMessage **reply, struct error *err)
{
    Mha__JobsRequest request = MHA__JOBS_REQUEST__INIT;

    request.probe_port = queue->settings->port;
    if (!queue->connection)
        TRY(control_client_connect(queue->settings->socket, CONTROL_TIMEOUT_MS_MAX, &queue->connection, err));
    return control_client_exchange(queue->connection, &request.base, &mha__jobs_reply__descriptor,
                                   CONTROL_TIMEOUT_MS_MAX, reply, err);
}

static enum error_code probe_queue(struct adapter *adapter, bool write, struct probe_result *probed,
                                   struct error *err)
{
    struct queue_adapter *queue = queue_of(adapter);
    ProtobufCMessage *reply;

    (void)write;
    memset(probed, 0, sizeof *probed);
    if (ask_queue(queue, &reply, NULL) != ERR_OK) {
        control_client_close(queue->connection);
        queue->connection = NULL;
        fence_queue(adapter, 0, NULL); /* the next process begins closed */
        return error_set(err, ERR_IO, "the connection to mha4rdb-jobs is lost");
    }
    probed->not_ready = ((Mha__JobsReply *)reply)->error[0];
    if (probed->not_ready)
        error_set(err, ERR_TIMEOUT, "%s", ((Mha__JobsReply *)reply)->error);
    protobuf_c_message_free_unpacked(reply, NULL);
    if (probed->not_ready)
        return ERR_TIMEOUT;
    pthread_mutex_lock(&queue->lock);
    probed->read_only = !queue->open;
    pthread_mutex_unlock(&queue->lock);
    probed->receiving = probed->applying = probed->drained = true;
    return ERR_OK;
}

/* The queue reports its own faults, through the agent's link to it. */
static enum error_code check_nothing(struct adapter *adapter, struct adapter_call *call,
                                     const struct check_request *request, struct findings *out,
                                     struct error *err)
{
    (void)adapter, (void)call, (void)request, (void)out, (void)err;
    return ERR_OK;
}

const struct adapter_kind adapter_queue = {
    .name = "none",
    .open_library = open_library,
    .create = create_adapter,
    .interrupt = interrupt_nothing,
    .refuse = refuse_nothing,
    .probe = probe_queue,
    .fence = fence_queue,
    .operations = {[DB_OP_OPEN] = open_queue},
    .check = check_nothing,
};
