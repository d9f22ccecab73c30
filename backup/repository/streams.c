/* A copy's streams. They go to part_writer.h, or are stored as they come:
 * this process | zstd | age | a job that stores the parts, and the same way back.
 * A skippable frame with the signature comes before what zstd writes. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/part_writer.h"
#include "backup/repository/trust.h"
#include "common/base/io.h"

#define BUFFER_BYTES (256 << 10)

struct pipeline {
    struct repository *repository;
    struct path folder;
    struct copy_stream stream;
    bool is_unsigned;
    int plain; /* our end, which does not block */
    struct run zstd, age;
    struct storage_job job;
};

struct stream_writer {
    struct pipeline pipeline;
    struct manifest *manifest;
    size_t buffered; /* so that small additions do not each wake zstd */
    char buffer[BUFFER_BYTES];
};

static struct path begin_part(const struct pipeline *pipeline, unsigned part)
{
    struct path path = path_join(pipeline->folder.text, name_of_part(pipeline->stream.name, part).text);

    job_set_subject(path_join(pipeline->repository->storage.root.text, path.text).text);
    return path;
}

static enum error_code put_parts(const void *context, int in, struct error *err)
{
    const struct pipeline *pipeline = context;
    const struct storage *storage = &pipeline->repository->storage;

    for (unsigned part = 0;; part++) {
        struct pollfd more = {.fd = in, .events = POLLIN};

        TRY(task_poll(&more, 1, TASK_FOR_EVER, err));
        if (!(more.revents & POLLIN))
            return ERR_OK;
        TRY(storage->kind->put(storage, begin_part(pipeline, part).text, in, pipeline->repository->part_bytes,
                               err));
    }
}

static enum error_code get_parts(const void *context, int out, struct error *err)
{
    const struct pipeline *pipeline = context;
    enum error_code code = ERR_OK;

    for (unsigned part = 0; code == ERR_OK && part < pipeline->stream.parts; part++)
        code = storage_get(&pipeline->repository->storage, begin_part(pipeline, part).text, out, err);
    /* If age has stopped reading, it knows the cause. */
    return poll(&(struct pollfd){.fd = out}, 1, 0) > 0 ? ERR_OK : code;
}

static void stop_pipeline(struct pipeline *pipeline)
{
    job_stop(&pipeline->job);
    run_stop(&pipeline->age);
    run_stop(&pipeline->zstd);
    io_close(&pipeline->plain);
}

static enum error_code blame_parts(const struct pipeline *pipeline, enum error_code code, struct error *err)
{
    struct path parts = path_format("%s/%s.%s", pipeline->folder.text, pipeline->stream.name,
                                    pipeline->stream.parts == 1 ? "0000" : "*");

    return repository_blame(pipeline->repository, parts.text, code, err);
}

/* One failure brings down the rest; the cause is the one nearest to the storage. */
static enum error_code finish_pipeline(struct pipeline *pipeline, struct error *err)
{
    const struct pack_key *key = &pipeline->repository->key;

    io_close(&pipeline->plain);
    TRY(job_finish(&pipeline->job, &pipeline->stream.stored_bytes, err));
    TRY(blame_parts(pipeline, pack_finish(&pipeline->age, key, err), err));
    return pipeline->zstd.child.pid ? blame_parts(pipeline, pack_finish(&pipeline->zstd, key, err), err)
                                    : ERR_OK;
}

/* ---- the signature ---- */

/* As signature_add. */
static char *sign_stream(const struct pipeline *pipeline)
{
    return signature_add(&pipeline->repository->signer,
                         path_join(pipeline->folder.text, pipeline->stream.name).text, "stream\n");
}

/* `in` comes from age, and is left at zstd's first frame. */
static enum error_code check_signed(struct pipeline *pipeline, int in, struct error *err)
{
    struct {
        struct pack_frame frame;
        char text[128];
    } given;
    char *text = sign_stream(pipeline);
    size_t size = text ? strlen(text) : 0, got = 0;
    struct pack_frame frame = pack_frame_of(size);
    enum error_code code = text ? task_read(in, &given, sizeof frame + size, &got, err)
                                : error_set(err, ERR_NO_MEMORY, "out of memory");

    if (code == ERR_OK && (got != sizeof frame + size || memcmp(&given.frame, &frame, sizeof frame) != 0 ||
                           CRYPTO_memcmp(given.text, text, size) != 0))
        code = trust_check_signature(SIGNATURE_WRONG, err);
    free(text);
    return blame_parts(pipeline, code, err);
}

static enum error_code check_listed(struct pipeline *pipeline, struct error *err)
{
    struct path first = path_join(pipeline->folder.text, name_of_part(pipeline->stream.name, 0).text);
    struct hash_text hash = signature_hash(job_opening(&pipeline->job), JOB_OPENING_BYTES);

    TRY(trust_prepare(pipeline->repository, first.text, err));
    return blame_parts(pipeline, trust_admit(pipeline->repository, first.text, hash, err), err);
}

/* Age writes whole chunks, so once there is anything to read, there is enough. */
static enum error_code check_origin(struct pipeline *pipeline, int in, struct error *err)
{
    struct pollfd output = {.fd = in, .events = POLLIN};

    TRY(job_wait(&pipeline->job, in, POLLIN, err));
    TRY(task_poll(&output, 1, TASK_FOR_EVER, err));
    if (output.revents & POLLIN)
        return pipeline->is_unsigned ? check_listed(pipeline, err) : check_signed(pipeline, in, err);
    TRY(finish_pipeline(pipeline, err));
    return blame_parts(pipeline, error_set(err, ERR_CORRUPT, "damaged: it holds nothing"), err);
}

/* ---- both ways ---- */

static enum error_code start_pipeline(struct pipeline *pipeline, bool writes, struct error *err)
{
    const struct pack_key *key = &pipeline->repository->key;
    int plain[2] = {-1, -1}, between[2] = {-1, -1}, packed[2] = {-1, -1};
    struct storage_job_order order = {.work = writes ? put_parts : get_parts, .context = pipeline};
    enum error_code code = tool_pipe(plain, err);

    if (code == ERR_OK)
        code = tool_pipe(between, err);
    if (code == ERR_OK)
        code = tool_pipe(packed, err);
    order.file = packed[!writes];
    pipeline->zstd = pipeline->age = (struct run){0};
    pipeline->plain = plain[writes];
    fcntl(pipeline->plain, F_SETFL, O_NONBLOCK);
    if (writes) {
        if (code == ERR_OK)
            code = pack_write_frame(between[1], sign_stream(pipeline), err);
        if (code == ERR_OK)
            code = pack_start(&pipeline->zstd, PACK_COMPRESS_IN_PARALLEL, key, plain[0], between[1], err);
        if (code == ERR_OK)
            code = pack_start(&pipeline->age, PACK_ENCRYPT, key, between[0], packed[1], err);
    } else if (code == ERR_OK) {
        code = pack_start(&pipeline->age, PACK_DECRYPT, key, packed[0], between[1], err);
    }
    if (code == ERR_OK)
        code =
            storage_start(&pipeline->repository->storage, pipeline->folder.text, order, &pipeline->job, err);
    io_close(&packed[0]);
    io_close(&packed[1]);
    io_close(&between[1]);
    if (code == ERR_OK && !writes)
        code = check_origin(pipeline, between[0], err);
    if (code == ERR_OK && !writes)
        code = pack_start(&pipeline->zstd, PACK_EXPAND, key, between[0], plain[1], err);
    io_close(&between[0]);
    io_close(&plain[!writes]);
    return code;
}

enum error_code stream_writer_open(struct repository *repository, struct line_name line,
                                   struct manifest *manifest, const char *stream, struct stream_writer **out,
                                   struct error *err)
{
    struct stream_writer *writer;
    enum error_code code;

    *out = NULL;
    if (!name_is_stream(stream))
        return error_set(err, ERR_INVALID, "\"%s\" is not a valid name for a stream", stream);
    writer = calloc(1, sizeof *writer);
    if (!writer)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    writer->manifest = manifest;
    writer->pipeline.repository = repository;
    writer->pipeline.folder = path_in_copy(line, manifest->name, "");
    strcpy(writer->pipeline.stream.name, stream);
    writer->pipeline.plain = -1;
    if (repository->part_writer)
        part_writer_begin_stream(repository->part_writer, writer->pipeline.stream.name);
    code = repository->part_writer ? ERR_OK : start_pipeline(&writer->pipeline, true, err);
    if (code != ERR_OK) {
        stream_writer_free(writer);
        return code;
    }
    *out = writer;
    return ERR_OK;
}

static enum error_code send_bytes(struct pipeline *pipeline, const char *data, size_t size, struct error *err)
{
    enum error_code code =
        pipeline->plain < 0 ? error_set(err, ERR_INTERNAL, "the stream has ended") : ERR_OK;

    while (code == ERR_OK && size > 0 && !(code = job_wait(&pipeline->job, pipeline->plain, POLLOUT, err))) {
        ssize_t sent = write(pipeline->plain, data, size);

        if (sent >= 0) {
            data += sent;
            size -= (size_t)sent;
        } else if (errno != EAGAIN && errno != EINTR) {
            code = finish_pipeline(pipeline, err);
            if (code == ERR_OK)
                code = error_set(err, ERR_IO, "zstd stopped reading");
        }
    }
    if (code != ERR_OK)
        stop_pipeline(pipeline);
    return code;
}

static enum error_code flush_writer(struct stream_writer *writer, struct error *err)
{
    size_t size = writer->buffered;

    writer->buffered = 0;
    return send_bytes(&writer->pipeline, writer->buffer, size, err);
}

enum error_code stream_writer_add(struct stream_writer *writer, const void *data, size_t size,
                                  struct error *err)
{
    const struct repository *repository = writer->pipeline.repository;
    bool large = size >= BUFFER_BYTES / 4;

    if (repository->pace)
        TRY(repository->pace(repository->pace_context, size, err));
    writer->pipeline.stream.bytes += size;
    task_advance(size);
    if (repository->part_writer)
        return part_writer_add(repository->part_writer, data, size, err);
    if (large || writer->buffered + size > BUFFER_BYTES)
        TRY(flush_writer(writer, err));
    if (large || size == 0)
        return send_bytes(&writer->pipeline, data, size, err);
    memcpy(writer->buffer + writer->buffered, data, size);
    writer->buffered += size;
    return ERR_OK;
}

enum error_code stream_writer_finish(struct stream_writer *writer, struct error *err)
{
    struct copy_stream *stream = &writer->pipeline.stream;
    struct manifest *manifest = writer->manifest;

    if (manifest->stream_count == COPY_STREAMS_MAX)
        return error_set(err, ERR_REFUSED, "a copy can have at most %d streams", COPY_STREAMS_MAX);
    if (writer->pipeline.repository->part_writer) {
        TRY(part_writer_end_stream(writer->pipeline.repository->part_writer, err));
    } else {
        TRY(flush_writer(writer, err));
        TRY(finish_pipeline(&writer->pipeline, err));
        stream->parts = (unsigned)((stream->stored_bytes - 1) / writer->pipeline.repository->part_bytes + 1);
    }
    manifest->streams[manifest->stream_count++] = *stream;
    return ERR_OK;
}

void stream_writer_free(struct stream_writer *writer)
{
    if (writer)
        stop_pipeline(&writer->pipeline);
    free(writer);
}

/* Moves what the readable pipe `in` has; *moved is 0 at its end. */
static enum error_code relay_pipe(int in, int out, ssize_t *moved, struct error *err)
{
    char buffer[64 << 10];

    while ((*moved = splice(in, NULL, out, NULL, 1 << 20, SPLICE_F_NONBLOCK)) < 0 && errno == EAGAIN)
        TRY(task_wait(out, POLLOUT, TASK_FOR_EVER, err));
    if (*moved >= 0)
        return ERR_OK;
    *moved = read(in, buffer, sizeof buffer);
    return *moved < 0 ? error_set(err, ERR_IO, "%s", strerror(errno))
                      : task_write(out, buffer, (size_t)*moved, err);
}

enum error_code repository_get_stream(struct repository *repository, struct line_name line,
                                      const struct manifest *manifest, unsigned stream, int out,
                                      struct error *err)
{
    struct pipeline pipeline = {.repository = repository,
                                .folder = path_in_copy(line, manifest->name, ""),
                                .stream = manifest->streams[stream],
                                .is_unsigned = manifest->is_unsigned};
    enum error_code code = start_pipeline(&pipeline, false, err);
    uint64_t bytes = 0;
    ssize_t moved;

    while (code == ERR_OK && !(code = job_wait(&pipeline.job, pipeline.plain, POLLIN, err))) {
        code = relay_pipe(pipeline.plain, out, &moved, err);
        if (code == ERR_IO)
            error_prefix(err, "cannot write the unpacked copy");
        if (code != ERR_OK || moved == 0)
            break;
        bytes += (uint64_t)moved;
        task_advance((uint64_t)moved);
    }
    if (code == ERR_OK)
        code = finish_pipeline(&pipeline, err);
    if (code == ERR_OK && bytes != pipeline.stream.bytes)
        code =
            blame_parts(&pipeline,
                        error_set(err, ERR_CORRUPT, "damaged: it holds %" PRIu64 " bytes instead of %" PRIu64,
                                  bytes, pipeline.stream.bytes),
                        err);
    stop_pipeline(&pipeline);
    return code;
}
