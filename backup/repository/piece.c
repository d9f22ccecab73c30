/* A piece is age(a skippable zstd frame with the signed head, then zstd(the log)). */
#include "backup/repository/piece.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/room.h"
#include "backup/repository/trust.h"
#include "common/base/clock.h"
#include "common/base/io.h"

#define LOOK_MS 250

struct unpacked {
    struct piece_head head;
    bool needs_list; /* it is unsigned, and the job could not tell whether it counts */
};

static enum error_code write_head(const struct repository *repository, const char *path,
                                  const struct piece_head *head, int out, struct error *err)
{
    char *text = codec_format_head(head);
    enum error_code code =
        pack_write_frame(out, text ? signature_add(&repository->signer, path, text) : NULL, err);

    free(text);
    return code;
}

enum error_code repository_pack_piece(struct repository *repository, struct line_name line,
                                      const struct piece_name *name, const struct piece_head *head, int plain,
                                      int packed, struct error *err)
{
    const struct pack_key *key = &repository->key;
    struct run zstd = {0}, age = {0};
    bool empty = lseek(plain, 0, SEEK_END) == 0;
    int ends[2] = {-1, -1};
    enum error_code code = tool_pipe(ends, err);

    lseek(plain, 0, SEEK_SET);
    lseek(packed, 0, SEEK_SET);
    if (code == ERR_OK)
        code = pack_start(&age, PACK_ENCRYPT, key, ends[0], packed, err);
    io_close(&ends[0]);
    if (code == ERR_OK)
        code = write_head(repository, path_of_piece(line, name).text, head, ends[1], err);
    if (code == ERR_OK && !empty)
        code = pack_start(&zstd, PACK_COMPRESS, key, plain, ends[1], err);
    io_close(&ends[1]);
    if (age.child.pid && pack_finish(&age, key, err))
        code = err->code;
    if (code == ERR_OK && !empty)
        code = pack_finish(&zstd, key, err);
    run_stop(&zstd);
    return code ? error_prefix(err, "cannot pack a piece of the log") : ERR_OK;
}

struct sought {
    const char *name;
    uint64_t bytes;
    bool found;
};

static void see_file(void *context, const char *name, uint64_t bytes)
{
    struct sought *sought = context;

    sought->found |= bytes == sought->bytes && strcmp(name, sought->name) == 0;
}

enum error_code repository_put_piece(struct repository *repository, struct line_name line,
                                     const struct piece_name *name, int packed, struct error *err)
{
    struct path path = path_of_piece(line, name);
    char *slash = strrchr(path.text, '/');
    struct sought sought = {.name = slash + 1, .bytes = (uint64_t)lseek(packed, 0, SEEK_END)};
    enum error_code code = storage_put_file(&repository->storage, path.text, packed, err);
    struct error ignored;

    /* A locked bucket refuses a piece for ever if only the answer to an earlier attempt was lost. */
    if (code == ERR_IO && repository->storage.kind == &storage_rclone) {
        *slash = '\0';
        storage_list(&repository->storage, path.text, 1, see_file, &sought, &ignored);
    }
    return sought.found ? ERR_OK : code;
}

/* ---- inside the job, whose end frees everything ---- */

static enum error_code decrypt_piece(const struct unpacking *order, int out, struct error *err)
{
    struct run age = {0};
    enum error_code code;
    int ends[2];

    TRY(tool_pipe(ends, err));
    TRY(pack_start(&age, PACK_DECRYPT, &order->repository->key, ends[0], out, err));
    close(ends[0]);
    code = storage_get(order->source, order->path.text, ends[1], err);
    if (code != ERR_OK &&
        poll(&(struct pollfd){.fd = ends[1]}, 1, 0) == 0) { /* age still reads, so it is not the cause */
        run_stop(&age);
        return code;
    }
    close(ends[1]);
    TRY(pack_finish(&age, &order->repository->key, err));
    return code;
}

static enum error_code read_head(const struct unpacking *order, int in, struct error *err)
{
    static char text[HEAD_BYTES_MAX + 1];
    struct pack_frame frame;
    enum signature signature;

    if (read(in, &frame, sizeof frame) != sizeof frame || frame.magic != pack_frame_of(0).magic ||
        le32toh(frame.bytes) > HEAD_BYTES_MAX ||
        read(in, text, le32toh(frame.bytes)) != (ssize_t)le32toh(frame.bytes))
        return error_set(err, ERR_CORRUPT, "damaged: it has no head");
    signature = signature_take(&order->repository->signer, order->path.text, text);
    TRY(trust_check_signature(signature, err));
    order->result->head.is_unsigned = signature == SIGNATURE_MISSING;
    if (signature == SIGNATURE_MISSING) {
        order->result->needs_list = !trust_is_prepared(order->repository, order->path.text);
        TRY(trust_admit(order->repository, order->path.text,
                        signature_hash(job_opening(NULL), JOB_OPENING_BYTES), err));
    }
    return codec_parse_head(text, &order->result->head, err);
}

static enum error_code expand_piece(const struct unpacking *order, int in, int plain, struct error *err)
{
    struct run zstd = {0};
    off_t written = 0;

    TRY(room_check(order->source->settings, pack_scratch_folder(order->source->settings),
                   order->result->head.bytes, err));
    TRY(pack_start(&zstd, PACK_EXPAND, &order->repository->key, in, plain, err));
    while (task_wait(zstd.child.pidfd, POLLIN, clock_now_us() + MS_TO_US(LOOK_MS), err) == ERR_TIMEOUT) {
        off_t before = written;

        if ((written = lseek(plain, 0, SEEK_CUR)) != before)
            job_advance(0);
    }
    if (pack_finish(&zstd, &order->repository->key, err))
        return error_prefix(err, "cannot unpack it in %s", pack_scratch_folder(order->source->settings));
    return ERR_OK;
}

/* All of it is decrypted even for the head, so that nobody continues the chain after a truncated piece. */
static enum error_code unpack_piece(const void *context, int plain, struct error *err)
{
    const struct unpacking *order = context;
    int frames;
    off_t size;

    TRY(pack_scratch_file(order->source->settings, &frames, err));
    TRY(decrypt_piece(order, frames, err));
    size = lseek(frames, 0, SEEK_END);
    lseek(frames, 0, SEEK_SET);
    TRY(read_head(order, frames, err));
    return order->head_only || lseek(frames, 0, SEEK_CUR) == size ? ERR_OK
                                                                  : expand_piece(order, frames, plain, err);
}

/* ---- outside ---- */

static enum error_code start_job(struct unpacking *unpacking, struct error *err)
{
    return storage_start(&unpacking->repository->storage, unpacking->path.text,
                         (struct storage_job_order){.work = unpack_piece,
                                                    .context = unpacking,
                                                    .file = unpacking->head_only ? 0 : unpacking->plain},
                         &unpacking->job, err);
}

enum error_code unpacking_start(struct unpacking *unpacking, struct repository *repository,
                                const struct storage *source, const char *path, bool head_only,
                                struct error *err)
{
    struct unpacked *result =
        mmap(NULL, sizeof *result, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    enum error_code code;

    if (result == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    *unpacking = (struct unpacking){repository, source,           path_format("%s", path),
                                    head_only,  .result = result, .plain = -1};
    code = head_only ? ERR_OK : pack_scratch_file(source->settings, &unpacking->plain, err);
    if (code == ERR_OK)
        code = start_job(unpacking, err);
    if (code != ERR_OK)
        unpacking_stop(unpacking);
    return code;
}

/* Later jobs inherit the list, so this happens only a few times in each folder. */
static enum error_code repeat_with_list(struct unpacking *unpacking, struct error *err)
{
    TRY(trust_prepare(unpacking->repository, unpacking->path.text, err));
    TRY(start_job(unpacking, err));
    return job_finish(&unpacking->job, NULL, err);
}

enum error_code unpacking_finish(struct unpacking *unpacking, struct piece_head *head, int *plain,
                                 struct error *err)
{
    enum error_code code = job_finish(&unpacking->job, NULL, err);

    if (code == ERR_CORRUPT && unpacking->result->needs_list)
        code = repeat_with_list(unpacking, err);
    if (code == ERR_OK)
        *head = unpacking->result->head;
    if (code == ERR_OK && plain) {
        lseek(unpacking->plain, 0, SEEK_SET);
        *plain = unpacking->plain;
        unpacking->plain = -1;
    }
    unpacking_stop(unpacking);
    return code;
}

void unpacking_stop(struct unpacking *unpacking)
{
    if (!unpacking->result)
        return;
    job_stop(&unpacking->job);
    io_close(&unpacking->plain);
    munmap(unpacking->result, sizeof *unpacking->result);
    unpacking->result = NULL;
}

enum error_code repository_read_head(struct repository *repository, struct line_name line,
                                     const struct piece_name *name, struct piece_head *out, struct error *err)
{
    struct unpacking unpacking;

    TRY(unpacking_start(&unpacking, repository, &repository->storage, path_of_piece(line, name).text, true,
                        err));
    return unpacking_finish(&unpacking, out, NULL, err);
}
