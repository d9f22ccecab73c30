#include "rebuild/donate.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/config.h"
#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/base/log.h"
#include "common/base/private.h"
#include "rebuild/chunks.h"
#include "rebuild/kind.h"

#define OFFER_US 60000000u
#define UNAUTHENTICATED_US 5000000u
#define READ_BYTES 65536u

/* A stream's timeout: `until_us` for who has not shown the token yet, the run's own limits afterwards. */
struct timeout {
    struct rebuild_run *run;
    uint64_t until_us;
};

static enum error_code wait_with_timeout(void *context, int fd, short events, struct error *err)
{
    const struct timeout *timeout = context;
    bool ready;

    TRY(rebuild_run_wait_until(timeout->run, fd, events, timeout->until_us, &ready, err));
    if (!ready)
        return error_set(err, ERR_TIMEOUT, "timed out waiting for data");
    return ERR_OK;
}

static enum error_code make_token(char token[REBUILD_TOKEN_BYTES], struct error *err)
{
    unsigned char bytes[(REBUILD_TOKEN_BYTES - 1) / 2];

    if (getrandom(bytes, sizeof bytes, 0) != (ssize_t)sizeof bytes)
        return error_set(err, ERR_IO, "no random numbers: %s", strerror(errno));
    text_to_hex(token, bytes, sizeof bytes);
    return ERR_OK;
}

/* Where the members reach this node, with the port for copies. */
static enum error_code own_place(const struct rebuild_run *run, char *out, size_t size, struct error *err)
{
    const struct group_settings *group = &run->settings->group;
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    for (unsigned i = 0; i < group->node_count; i++)
        if (strcmp(group->nodes[i].name, group->node) == 0 &&
            config_parse_address(group->nodes[i].address, host, sizeof host, &port)) {
            ip_host_print_port(host, run->settings->rebuild.port, out, size);
            return ERR_OK;
        }
    return error_set(err, ERR_INVALID, "this node has no address in \"nodes\"");
}

/* The first one who knows the token. */
static enum error_code accept_recipient(struct rebuild_run *run, int listener, const char *token,
                                        struct timeout *timeout, const struct net_stream_waiter *waiter,
                                        struct net_stream **out, struct error *err)
{
    const struct group_settings *group = &run->settings->group;
    uint64_t end_us = clock_now_us() + OFFER_US;

    for (;;) {
        struct net_stream *stream = NULL;
        bool ready;
        enum error_code code;

        TRY(rebuild_run_wait_until(run, listener, POLLIN, end_us, &ready, err));
        if (!ready)
            return error_set(err, ERR_TIMEOUT, "%s did not connect for its copy in time", run->order.donor);
        timeout->until_us = clock_now_us() + UNAUTHENTICATED_US;
        code = net_stream_accept(listener, group->cluster, &group->keyring, waiter, &stream, err);
        if (code == ERR_OK)
            code = chunks_hear(stream, token, err);
        if (code == ERR_OK) {
            timeout->until_us = UINT64_MAX;
            *out = stream;
            return ERR_OK;
        }
        net_stream_free(stream);
        if (code == ERR_BUSY || run->cancelled)
            return code;
        log_warning("refused: %s", err->text);
    }
}

/* No more than the rate, from the beginning on. */
static enum error_code keep_rate(struct rebuild_run *run, uint64_t began_us, uint64_t sent, struct error *err)
{
    uint64_t due_us, now_us = clock_now_us();

    if (run->rate_mb == 0)
        return rebuild_run_check(run, err);
    due_us = began_us + sent / run->rate_mb; /* a megabyte is a million, a second too */
    return due_us > now_us ? rebuild_run_pause(run, due_us - now_us, err) : ERR_OK;
}

static enum error_code pump_copy(struct rebuild_run *run, const struct run *command,
                                 struct net_stream *stream, struct census *census, uint64_t total_bytes,
                                 struct error *err)
{
    char *bytes = malloc(READ_BYTES);
    uint64_t began_us = clock_now_us(), sent = 0;
    enum error_code code = bytes ? ERR_OK : error_set(err, ERR_NO_MEMORY, "no memory for the copy");

    while (code == ERR_OK) {
        ssize_t got = read(command->out, bytes, READ_BYTES);
        if (got == 0)
            break;
        if (got < 0) {
            code = errno == EAGAIN  ? rebuild_run_wait(run, command->out, POLLIN, err)
                   : errno == EINTR ? ERR_OK
                                    : error_set(err, ERR_IO, "rebuild.donate: %s", strerror(errno));
            continue;
        }
        if (census)
            run->kind->stream_see(census, bytes, (size_t)got);
        code = chunks_write(stream, bytes, (size_t)got, err);
        sent += (uint64_t)got;
        rebuild_run_progress(run, sent, total_bytes);
        if (code == ERR_OK)
            code = keep_rate(run, began_us, sent, err);
    }
    free(bytes);
    return code;
}

static enum error_code serve_copy(struct rebuild_run *run, struct net_stream *stream, struct error *err)
{
    const struct db_settings *database = &run->settings->database;
    uint64_t total_bytes = 0;
    struct census *census = run->kind->stream_begin ? run->kind->stream_begin(database, &total_bytes) : NULL;
    struct error unchecked = {0};
    struct run command = {0};
    struct run_order order = {.argv = ARGV_SHELL(run->settings->rebuild.donate),
                              .in = RUN_NULL,
                              .out = RUN_PIPE,
                              .err = RUN_KEPT,
                              .kept_file = rebuild_run_open_log(run, DONATE_LOG_FILE, NULL)};
    enum error_code code = chunks_begin(stream, total_bytes, err);

    if (code == ERR_OK) {
        rebuild_run_phase(run, "copying");
        code = run_start(&command, &order, err);
    }
    io_close(&order.kept_file);
    if (code == ERR_OK)
        code = pump_copy(run, &command, stream, census, total_bytes, err);
    if (code == ERR_OK)
        code = rebuild_run_wait_for_child(run, &command, UINT64_MAX, err);
    run_stop(&command);
    if (code == ERR_OK && command.result.status != 0)
        code = error_set(err, ERR_IO, "rebuild.donate %s: %s", command.result.how,
                         PRIVATE(command.result.cause));
    if (code == ERR_OK && census) /* the recipient replaces nothing before it hears of the end */
        code = run->kind->stream_check(census, database, &unchecked, err);
    if (census)
        run->kind->stream_free(census);
    rebuild_run_lives(run);
    if (code == ERR_OK && unchecked.code) {
        log_warning("cannot check that the copy has every table: %s", unchecked.text);
        return chunks_end_unchecked(stream, unchecked.text, err);
    }
    if (code == ERR_OK)
        return chunks_end(stream, NULL, err);
    if (!run->cancelled) { /* it says why to the recipient, as far as that still listens */
        struct error ignored;
        chunks_end(stream, err->text, &ignored);
    }
    return code;
}

enum error_code donate_run(struct rebuild_run *run, struct error *err)
{
    struct timeout timeout = {.run = run, .until_us = UINT64_MAX};
    struct net_stream_waiter waiter = {.wait = wait_with_timeout, .context = &timeout};
    struct net_stream *stream = NULL;
    char address[REBUILD_ADDRESS_BYTES], token[REBUILD_TOKEN_BYTES];
    struct rebuild_line offer = {.verb = REBUILD_OFFER, .address = address, .token = token};
    unsigned port = 0;
    int listener = -1;
    enum error_code code;

    if (!run->settings->rebuild.donate[0])
        return error_set(err, ERR_INVALID,
                         "rebuild.donate is not set in this node's agent.conf, so it cannot be a donor; see "
                         "mha4rdb.conf(5)");
    TRY(make_token(token, err));
    TRY(own_place(run, address, sizeof address, err));
    TRY(net_stream_listen(address, &listener, &port, err));
    rebuild_run_report(&offer);
    code = accept_recipient(run, listener, token, &timeout, &waiter, &stream, err);
    close(listener);
    if (code == ERR_OK)
        code = serve_copy(run, stream, err);
    net_stream_free(stream);
    return code;
}
