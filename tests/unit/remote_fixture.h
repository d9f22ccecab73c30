/* A database host as another machine sees it: the real mha4rdb-remote on loopback, in a thread, before an
 * agent that does as it is told. */
#ifndef MHA_UNIT_REMOTE_FIXTURE_H
#define MHA_UNIT_REMOTE_FIXTURE_H

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/net/control.h"
#include "common/net/stream.h"
#include "gate/remote.h"
#include "tests/unit/gate_fixture.h"

#define LEASE_US 400000u

enum mood {
    WELL,
    CUT_OFF, /* from the majority */
    HANGS,
    ENDS, /* when it is asked to watch */
};

struct host {
    char endpoint[32];
    _Atomic enum mood mood;
    _Atomic unsigned questions, commands; /* that have reached the agent */
    unsigned on;                          /* 0: db1, the primary and leader; 1: db2 */
    struct gate_settings settings;
    struct event_base *base;
    struct remote *remote;
    struct control *control;
    struct control_request *held[256];
    unsigned held_count;
    struct event *ending;
    int end[2];
    pthread_t thread;
};

static char folder[] = "/tmp/mha-remote-XXXXXX";
static char client_key_path[64], key_path[64];
static pthread_mutex_t fixture_lock = PTHREAD_MUTEX_INITIALIZER;

static inline void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    fputs(text, file);
    fchmod(fileno(file), 0600);
    fclose(file);
}

/* Writes `key_path`. `first_byte`: of the client key, 0 for that of the hosts. */
static inline void give_key(const char *identity, uint8_t first_byte)
{
    uint8_t client_key[NET_KEY_BYTES] = {first_byte}, key[NET_KEY_BYTES];
    char line[CLIENT_KEY_LINE_BYTES];

    client_key_derive(client_key, identity, key);
    client_key_write(identity, key, line);
    write_file(key_path, line);
}

static inline void host_answers(struct host *host, struct control_request *request,
                                const Mha__ControlRequest *asked)
{
    bool confirmed = asked->body_case == MHA__CONTROL_REQUEST__BODY_STATUS && asked->status->confirmed;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    uint8_t bytes[8192];

    pthread_mutex_lock(&fixture_lock);
    stand_beside(host->on);
    it.status.snapshot = 1;
    it.status.has_quorum = host->mood != CUT_OFF;
    it.status.confirmed = confirmed;
    it.status.primary_until_us = host->on == 0 ? clock_now_us() + LEASE_US : 0;
    reply.denied = asked->visitor->revoked;
    if (reply.denied || (confirmed && host->on != 0))
        reply.error = s(reply.denied ? "the key was revoked" : "db1 leads");
    else
        reply.status = &it.status;
    control_reply(request, bytes, mha__control_reply__pack(&reply, bytes));
    pthread_mutex_unlock(&fixture_lock);
}

static inline void host_is_asked(void *context, struct control_request *request, const uint8_t *data,
                                 size_t size)
{
    struct host *host = context;
    Mha__ControlRequest *asked = mha__control_request__unpack(NULL, size, data);
    bool watches = asked->body_case == MHA__CONTROL_REQUEST__BODY_WATCH;

    host->questions++;
    host->commands += asked->body_case == MHA__CONTROL_REQUEST__BODY_PAUSE;
    if (host->mood == HANGS || (watches && (asked->watch->after == 1 || host->mood == ENDS)))
        host->held[host->held_count++] = request;
    else
        host_answers(host, request, asked);
    if (watches && host->mood == ENDS)
        event_active(host->ending, EV_TIMEOUT, 0);
    mha__control_request__free_unpacked(asked, NULL);
}

/* The agent; with something to read, the host. */
static inline void host_on_end(evutil_socket_t fd, short what, void *context)
{
    struct host *host = context;

    (void)fd;
    control_free(host->control);
    host->control = NULL;
    if (what & EV_READ)
        event_base_loopexit(host->base, NULL);
}

static inline void *host_runs(void *context)
{
    event_base_dispatch(((struct host *)context)->base);
    return NULL;
}

static inline struct host *host_begin(unsigned on, enum mood mood)
{
    struct host *host = calloc(1, sizeof *host);
    struct gate_settings *settings = &host->settings;
    struct error err;
    int fd;

    host->on = on;
    host->mood = mood;
    CU_ASSERT_EQUAL_FATAL(net_stream_listen("127.0.0.1:0", &fd, &settings->remote.port, &err), ERR_OK);
    close(fd); /* a port that was free a moment ago */
    snprintf(host->endpoint, sizeof host->endpoint, "127.0.0.1:%u", settings->remote.port);
    strcpy(settings->remote.host, "127.0.0.1");
    strcpy(settings->client_key_file, client_key_path);
    strcpy(settings->revoked[settings->revoked_count++], "joe");
    snprintf(settings->remote_socket, sizeof settings->remote_socket, "%s/%u.sock", folder, on);
    host->base = event_base_new();
    CU_ASSERT_EQUAL_FATAL(pipe(host->end), 0);
    host->ending = event_new(host->base, host->end[0], EV_READ | EV_PERSIST, host_on_end, host);
    event_add(host->ending, NULL);
    CU_ASSERT_EQUAL_FATAL(
        control_new_shared(host->base, settings->remote_socket, host_is_asked, host, &host->control, &err),
        ERR_OK);
    CU_ASSERT_EQUAL_FATAL(remote_open(host->base, settings, &host->remote, &err), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(pthread_create(&host->thread, NULL, host_runs, host), 0);
    return host;
}

static inline void host_end(struct host *host)
{
    CU_ASSERT_EQUAL(write(host->end[1], "", 1), 1);
    pthread_join(host->thread, NULL);
    while (host->held_count)
        control_reply(host->held[--host->held_count], "", 0);
    remote_free(host->remote);
    event_free(host->ending);
    event_base_loop(host->base, EVLOOP_NONBLOCK); /* what was freed is let go of in a turn */
    event_base_free(host->base);
    close(host->end[0]);
    close(host->end[1]);
    free(host);
}

/* Valid until the next call. */
static inline const char *both(const struct host *first, const struct host *second)
{
    static char list[80];

    snprintf(list, sizeof list, "%s, %s", first->endpoint, second->endpoint);
    return list;
}

static inline void expect_words(const char *text, const char *words)
{
    if (!strstr(text, words))
        fprintf(stderr, "\"%s\" instead of \"%s\"\n", text, words);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, words));
}

static inline int run_tests_with_hosts(const char *name, void (*add)(CU_pSuite suite))
{
    int fd, failed;

    if (!mkdtemp(folder))
        return 1;
    snprintf(client_key_path, sizeof client_key_path, "%s/client.key", folder);
    snprintf(key_path, sizeof key_path, "%s/personal.key", folder);
    fd = open(client_key_path, O_WRONLY | O_CREAT, 0600);
    dprintf(fd, "%064d\n", 0);
    close(fd);
    failed = run_tests(name, add);
    unlink(client_key_path);
    unlink(key_path);
    return rmdir(folder) != 0 || failed;
}

#endif
