#include "backup/restore/feed.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/clock.h"
#include "common/base/io.h"

#define STEP_BYTES (32u << 20)
#define SIGN_OF_LIFE_US 100000u
#define REST_MAX_US 5000000u

struct feed_request {
    enum { FEED_STREAM, FEED_FILES, FEED_PART, FEED_PIECE } what;
    size_t index;
};

struct answer {
    bool final;        /* first, for a peek; without it only `advanced` is sent */
    uint64_t advanced; /* bytes of progress */
    struct error result;
    struct piece_head head;
};

union descriptor_room {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

static int progress_socket = -1;
static struct feed_pace disk_pace = {.file = -1};

/* A failure also shows at the next receive. */
static bool send_message(int socket, void *data, size_t size, int fd)
{
    union descriptor_room room = {
        .header = {.cmsg_len = CMSG_LEN(sizeof fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
    struct msghdr message = {.msg_iov = &(struct iovec){data, size},
                             .msg_iovlen = 1,
                             .msg_control = &room,
                             .msg_controllen = fd < 0 ? 0 : sizeof room};

    memcpy(CMSG_DATA(&room.header), &fd, sizeof fd);
    if (sendmsg(socket, &message, MSG_NOSIGNAL) >= 0)
        return true;
    shutdown(socket, SHUT_RDWR);
    return false;
}

static enum error_code receive_message(int socket, void *data, size_t size, int *fd, struct error *err)
{
    union descriptor_room room;
    struct msghdr message = {.msg_iov = &(struct iovec){data, size},
                             .msg_iovlen = 1,
                             .msg_control = &room,
                             .msg_controllen = sizeof room};
    enum error_code code = task_wait(socket, POLLIN, TASK_FOR_EVER, err);

    *fd = -1;
    if (code != ERR_OK)
        return code;
    if (recvmsg(socket, &message, MSG_CMSG_CLOEXEC) <= 0 || (message.msg_flags & MSG_CTRUNC))
        return error_set(err, ERR_IO, "reading from the repository was interrupted");
    if (CMSG_FIRSTHDR(&message))
        memcpy(fd, CMSG_DATA(&room.header), sizeof *fd);
    return ERR_OK;
}

static enum error_code receive_answer(const struct feed *feed, bool counts_bytes, int *fd,
                                      struct answer *answer, struct error *err)
{
    enum error_code code;

    while ((code = receive_message(feed->socket, answer, sizeof *answer, fd, err)) == ERR_OK &&
           !answer->final)
        task_advance(counts_bytes ? answer->advanced : 0);
    if (code != ERR_OK || answer->result.code == ERR_OK)
        return code;
    return error_set(err, answer->result.code, "%s", answer->result.text);
}

static enum error_code ask_feeder(const struct feed *feed, struct feed_request request, int *fd,
                                  struct answer *answer, struct error *err)
{
    send_message(feed->socket, &request, sizeof request, *fd);
    return receive_answer(feed, request.what == FEED_STREAM, fd, answer, err);
}

enum error_code feed_stream(struct feed *feed, unsigned stream, int out, struct error *err)
{
    struct answer answer;

    return ask_feeder(feed, (struct feed_request){FEED_STREAM, stream}, &out, &answer, err);
}

enum error_code feed_files(struct feed *feed, int *plain, struct error *err)
{
    struct answer answer;

    *plain = -1;
    return ask_feeder(feed, (struct feed_request){FEED_FILES, 0}, plain, &answer, err);
}

enum error_code feed_part(struct feed *feed, size_t index, int *plain, struct error *err)
{
    struct answer answer;

    *plain = -1;
    return ask_feeder(feed, (struct feed_request){FEED_PART, index}, plain, &answer, err);
}

/* Until the final answer can be received. Signs of life are taken on the way. */
static enum error_code await_piece(const struct feed *feed, feed_meanwhile *meanwhile, void *context,
                                   struct error *err)
{
    for (;;) {
        enum error_code code = task_wait(feed->socket, POLLIN, clock_now_us() + SIGN_OF_LIFE_US, err);
        bool final;

        if (code != ERR_TIMEOUT) {
            if (code != ERR_OK || recv(feed->socket, &final, sizeof final, MSG_PEEK) <= 0 || final)
                return code;
            recv(feed->socket, &final, sizeof final, 0);
            task_advance(0);
        }
        TRY(meanwhile(context, err));
    }
}

enum error_code feed_piece(struct feed *feed, struct piece_head *head, int *plain, feed_meanwhile *meanwhile,
                           void *context, struct error *err)
{
    struct answer answer;
    enum error_code code;

    *plain = -1;
    send_message(feed->socket, &(struct feed_request){FEED_PIECE, 0}, sizeof(struct feed_request), -1);
    code = await_piece(feed, meanwhile, context, err);
    if (code == ERR_OK)
        code = receive_answer(feed, false, plain, &answer, err);
    else
        shutdown(feed->socket, SHUT_RDWR);
    if (*plain >= 0)
        *head = answer.head;
    return code;
}

static void keep_pace(uint64_t bytes)
{
    static uint64_t unsynced_bytes;
    uint64_t began_us = clock_now_us(), took_us;

    if (disk_pace.file < 0 || (unsynced_bytes += bytes) < STEP_BYTES)
        return;
    unsynced_bytes = 0;
    syncfs(disk_pace.file);
    took_us = clock_now_us() - began_us;
    if (disk_pace.rests)
        task_pause(MIN(took_us, REST_MAX_US), NULL);
}

static void pass_progress(uint64_t bytes)
{
    static struct answer answer;
    static uint64_t sent_us;

    if (bytes == 0 && clock_now_us() < sent_us + SIGN_OF_LIFE_US)
        return;
    sent_us = clock_now_us();
    answer.advanced = bytes;
    send_message(progress_socket, &answer, offsetof(struct answer, result), -1);
    keep_pace(bytes);
}

/* ERR_BUSY, since it says nothing about the backup. */
static enum error_code check_signed(const struct restore_plan *plan, bool is_unsigned, struct error *err)
{
    if (is_unsigned && plan->signed_only)
        return error_set(err, ERR_BUSY, "an unsigned file has appeared in the repository");
    if (is_unsigned)
        restore_warn_unsigned();
    return ERR_OK;
}

/* Parts are asked for in order, from any index on. */
static enum error_code serve_copy(struct repository *repository, const struct restore_plan *plan,
                                  struct feed_request request, struct part_reader **parts, int out,
                                  int *plain, struct error *err)
{
    const struct manifest *manifest = &plan->manifest;

    TRY(check_signed(plan, manifest->is_unsigned, err));
    if (request.what == FEED_STREAM && request.index < manifest->stream_count)
        return repository_get_stream(repository, plan->line.name, manifest, (unsigned)request.index, out,
                                     err);
    if (request.what == FEED_FILES)
        return repository_get_files(repository, plan->line.name, manifest, plain, err);
    if (!*parts && !(*parts = part_reader_new(repository, plan->line.name, manifest, request.index)))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    keep_pace(STEP_BYTES);
    return part_reader_next(*parts, plain, err);
}

void feed_serve(int socket, struct repository *repository, const struct restore_plan *plan,
                struct feed_pace pace, struct feed_damage *damage)
{
    struct piece_reader *reader =
        piece_reader_new(repository, &plan->line, plan->first_piece, plan->piece_count);
    struct answer answer = {.final = true};
    struct error *result = &answer.result;
    struct part_reader *parts = NULL;
    struct feed_request request;
    int out;

    progress_socket = socket;
    disk_pace = pace;
    task_divert_progress(pass_progress);
    while (reader && receive_message(socket, &request, sizeof request, &out, NULL) == ERR_OK) {
        int plain = -1;

        if (request.what != FEED_PIECE) {
            result->code = serve_copy(repository, plan, request, &parts, out, &plain, result);
            damage->in_copy |= result->code == ERR_CORRUPT;
        } else {
            result->code = piece_reader_next(reader, &answer.head, &plain, result);
            if (plain >= 0 && (result->code = check_signed(plan, answer.head.is_unsigned, result)))
                io_close(&plain);
            keep_pace(plain >= 0 ? answer.head.bytes : 0);
            if (plain >= 0 && position_contains(&answer.head.to, &plan->manifest.to))
                damage->whole_until_us = answer.head.time_us;
        }
        io_close(&out);
        /* A replay that has stopped meanwhile has its own cause, and an earlier last target. */
        if (send_message(socket, &answer, sizeof answer, plain) && request.what == FEED_PIECE)
            damage->in_log |= result->code == ERR_CORRUPT;
        io_close(&plain);
    }
    task_divert_progress(NULL);
    part_reader_free(parts);
    piece_reader_free(reader);
}
