#include "backup/repository/sealed.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include <zstd.h>

#include "backup/base/task.h"
#include "backup/repository/trust.h"
#include "common/base/io.h"

#define EXPANDED_BYTES (256 << 10)

enum error_code sealed_pack(const struct repository *repository, const char *path, const char *head,
                            int plain, int packed, struct error *err)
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
        code = pack_write_frame(ends[1], head ? signature_add(&repository->signer, path, head) : NULL, err);
    if (code == ERR_OK && !empty)
        code = pack_start(&zstd, PACK_COMPRESS, key, plain, ends[1], err);
    io_close(&ends[1]);
    if (age.child.pid && pack_finish(&age, key, err))
        code = err->code;
    if (code == ERR_OK && !empty)
        code = pack_finish(&zstd, key, err);
    run_stop(&zstd);
    return code;
}

struct unsealing {
    struct age_reader *age;
    struct span rest; /* decrypted, and not yet used */
    ZSTD_DStream *zstd;
    char head[HEAD_BYTES_MAX + 1];
    char expanded[EXPANDED_BYTES];
};

static enum error_code refill_rest(struct unsealing *work, struct error *err)
{
    task_advance(0);
    TRY(task_check(err));
    return work->rest.size ? ERR_OK : age_read(work->age, &work->rest, err);
}

static enum error_code take_head_bytes(struct unsealing *work, void *out, size_t size, struct error *err)
{
    for (size_t done = 0; done < size;) {
        struct span some;

        TRY(refill_rest(work, err));
        some = span_take(&work->rest, MIN(size - done, work->rest.size));
        if (some.size == 0)
            return error_set(err, ERR_CORRUPT, "damaged: it has no head");
        memcpy((char *)out + done, some.data, some.size);
        done += some.size;
    }
    return ERR_OK;
}

static enum error_code read_head(struct unsealing *work, struct error *err)
{
    struct pack_frame frame;

    TRY(take_head_bytes(work, &frame, sizeof frame, err));
    if (frame.magic != pack_frame_of(0).magic || le32toh(frame.bytes) > HEAD_BYTES_MAX)
        return error_set(err, ERR_CORRUPT, "damaged: it has no head");
    work->head[le32toh(frame.bytes)] = '\0';
    return take_head_bytes(work, work->head, le32toh(frame.bytes), err);
}

/* *in_frame: zstd expects more. */
static enum error_code expand_rest(struct unsealing *work, int plain, bool *in_frame, struct error *err)
{
    ZSTD_inBuffer in = {work->rest.data, work->rest.size, 0};
    ZSTD_outBuffer out = {work->expanded, sizeof work->expanded, 0};

    if (!work->zstd && !(work->zstd = ZSTD_createDStream()))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    while (in.pos < in.size || (*in_frame && out.pos == out.size)) {
        size_t result;

        out.pos = 0;
        result = ZSTD_decompressStream(work->zstd, &out, &in);
        if (ZSTD_isError(result))
            return error_set(err, ERR_CORRUPT, "damaged (zstd: %s)", ZSTD_getErrorName(result));
        *in_frame = result != 0;
        if (task_write(plain, work->expanded, out.pos, err) != ERR_OK)
            return error_prefix(err, "cannot unpack it");
    }
    return ERR_OK;
}

/* All of it is decrypted even for the head, so that nobody continues the chain after a truncated piece. */
static enum error_code read_content(struct unsealing *work, int plain, struct error *err)
{
    bool in_frame = false;

    for (;; work->rest.size = 0) {
        TRY(refill_rest(work, err));
        if (work->rest.size == 0)
            return in_frame ? error_set(err, ERR_CORRUPT, "damaged: its content is cut short") : ERR_OK;
        if (plain >= 0)
            TRY(expand_rest(work, plain, &in_frame, err));
    }
}

static enum error_code unseal_file(struct unsealing *work, const struct repository *repository,
                                   const char *path, int packed, sealed_take *take, void *context,
                                   struct error *err)
{
    enum error_code code = age_open(&repository->key.identity, 1, packed, &work->age, err);
    enum signature signature;
    int plain = -1;

    if (code == ERR_REFUSED && repository->key.proven)
        return error_set(err, ERR_CORRUPT, "damaged: the key does not open it");
    TRY(code);
    TRY(read_head(work, err));
    signature = signature_take(&repository->signer, path, work->head);
    TRY(trust_check_signature(signature, err));
    TRY(take(context, work->head, signature == SIGNATURE_GOOD, &plain, err));
    TRY(read_content(work, plain, err));
    if (plain >= 0)
        lseek(plain, 0, SEEK_SET);
    return ERR_OK;
}

enum error_code sealed_unpack(const struct repository *repository, const char *path, int packed,
                              sealed_take *take, void *context, struct error *err)
{
    struct unsealing *work;
    enum error_code code;

    if (packed < 0 || lseek(packed, 0, SEEK_END) == 0)
        return error_set(err, ERR_CORRUPT, "the file is missing or empty");
    if (!(work = malloc(sizeof *work)))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    memset(work, 0, offsetof(struct unsealing, head));
    code = unseal_file(work, repository, path, packed, take, context, err);
    age_free(work->age);
    ZSTD_freeDStream(work->zstd);
    free(work);
    return code;
}

static enum error_code take_bare_head(void *context, char *head, bool is_signed, int *plain,
                                      struct error *err)
{
    *plain = *(const int *)context;
    return trust_check_signature(
        is_signed && strcmp(head, SEALED_BARE_HEAD) == 0 ? SIGNATURE_GOOD : SIGNATURE_WRONG, err);
}

enum error_code sealed_unpack_bare(const struct repository *repository, const char *path, int packed,
                                   int plain, struct error *err)
{
    return sealed_unpack(repository, path, packed, take_bare_head, &plain, err);
}
