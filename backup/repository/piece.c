/* A piece is age(a skippable zstd frame with the head, then zstd(the log)); see RFC 8878, section 3.1.2. */
#include "backup/repository/piece.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/room.h"
#include "common/base/clock.h"
#include "common/base/io.h"

#define SKIPPABLE_FRAME 0x184d2a50u
#define LOOK_MS 250

static enum error_code write_head(const struct piece_head *head, int out, struct error *err)
{
    char *text = codec_format_head(head);
    uint32_t frame[2] = {htole32(SKIPPABLE_FRAME)};
    enum error_code code;

    if (!text)
        return error_set(err, ERR_INTERNAL, "cannot encode the head");
    frame[1] = htole32((uint32_t)strlen(text));
    code = task_write(out, frame, sizeof frame, err);
    if (code == ERR_OK)
        code = task_write(out, text, strlen(text), err);
    free(text);
    return code;
}

enum error_code repository_pack_piece(struct repository *repository, const struct piece_head *head, int plain,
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
        code = write_head(head, ends[1], err);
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

struct order {
    const struct pack_key *key;
    const struct storage *source;
    const char *path;
    bool head_only;
    struct piece_head *head;
};

static enum error_code decrypt_piece(const struct order *order, int out, struct error *err)
{
    struct run age = {0};
    enum error_code code;
    int ends[2];

    TRY(tool_pipe(ends, err));
    TRY(pack_start(&age, PACK_DECRYPT, order->key, ends[0], out, err));
    close(ends[0]);
    code = storage_get(order->source, order->path, ends[1], err);
    if (code != ERR_OK &&
        poll(&(struct pollfd){.fd = ends[1]}, 1, 0) == 0) { /* age still reads, so it is not the cause */
        run_stop(&age);
        return code;
    }
    close(ends[1]);
    TRY(pack_finish(&age, order->key, err));
    return code;
}

static enum error_code read_head(int in, struct piece_head *head, struct error *err)
{
    static char text[HEAD_BYTES_MAX + 1];
    uint32_t frame[2];

    if (read(in, frame, sizeof frame) != sizeof frame || le32toh(frame[0]) != SKIPPABLE_FRAME ||
        le32toh(frame[1]) > HEAD_BYTES_MAX || read(in, text, le32toh(frame[1])) != (ssize_t)le32toh(frame[1]))
        return error_set(err, ERR_CORRUPT, "damaged: it has no head");
    return codec_parse_head(text, head, err);
}

static enum error_code expand_piece(const struct order *order, int in, int plain, struct error *err)
{
    struct run zstd = {0};
    off_t written = 0;

    TRY(room_check(order->source->settings, pack_scratch_folder(order->source->settings), order->head->bytes,
                   err));
    TRY(pack_start(&zstd, PACK_EXPAND, order->key, in, plain, err));
    while (task_wait(zstd.child.pidfd, POLLIN, clock_now_us() + MS_TO_US(LOOK_MS), err) == ERR_TIMEOUT) {
        off_t before = written;

        if ((written = lseek(plain, 0, SEEK_CUR)) != before)
            job_advance(0);
    }
    if (pack_finish(&zstd, order->key, err))
        return error_prefix(err, "cannot unpack it in %s", pack_scratch_folder(order->source->settings));
    return ERR_OK;
}

/* All of it is decrypted even for the head, so that nobody continues the chain after a truncated piece. */
static enum error_code unpack_piece(const void *context, int plain, struct error *err)
{
    const struct order *order = context;
    int frames;
    off_t size;

    TRY(pack_scratch_file(order->source->settings, &frames, err));
    TRY(decrypt_piece(order, frames, err));
    size = lseek(frames, 0, SEEK_END);
    lseek(frames, 0, SEEK_SET);
    TRY(read_head(frames, order->head, err));
    return order->head_only || lseek(frames, 0, SEEK_CUR) == size ? ERR_OK
                                                                  : expand_piece(order, frames, plain, err);
}

/* ---- outside ---- */

enum error_code unpacking_start(struct unpacking *unpacking, const struct repository *repository,
                                const struct storage *source, const char *path, bool head_only,
                                struct error *err)
{
    struct piece_head *head =
        mmap(NULL, sizeof *head, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct order order = {&repository->key, source, path, head_only, head};
    enum error_code code;

    if (head == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    *unpacking = (struct unpacking){.head = head, .plain = -1};
    code = head_only ? ERR_OK : pack_scratch_file(source->settings, &unpacking->plain, err);
    if (code == ERR_OK)
        code = storage_start(&repository->storage, path,
                             (struct storage_job_order){.work = unpack_piece,
                                                        .context = &order,
                                                        .file = head_only ? 0 : unpacking->plain},
                             &unpacking->job, err);
    if (code != ERR_OK)
        unpacking_stop(unpacking);
    return code;
}

enum error_code unpacking_finish(struct unpacking *unpacking, struct piece_head *head, int *plain,
                                 struct error *err)
{
    enum error_code code = job_finish(&unpacking->job, NULL, err);

    if (code == ERR_OK)
        *head = *unpacking->head;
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
    if (!unpacking->head)
        return;
    job_stop(&unpacking->job);
    io_close(&unpacking->plain);
    munmap(unpacking->head, sizeof *unpacking->head);
    unpacking->head = NULL;
}

enum error_code repository_read_head(struct repository *repository, struct line_name line,
                                     const struct piece_name *name, struct piece_head *out, struct error *err)
{
    struct unpacking unpacking;

    TRY(unpacking_start(&unpacking, repository, &repository->storage, path_of_piece(line, name).text, true,
                        err));
    return unpacking_finish(&unpacking, out, NULL, err);
}
