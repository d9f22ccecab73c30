/* A piece is a sealed file (sealed.h) whose content is the log. */
#include "backup/repository/piece.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/repository/room.h"
#include "backup/repository/sealed.h"
#include "backup/repository/trust.h"
#include "common/base/io.h"

#define IN_MEMORY_BYTES (1 << 20)

enum error_code repository_pack_piece(struct repository *repository, struct line_name line,
                                      const struct piece_name *name, const struct piece_head *head, int plain,
                                      int packed, struct error *err)
{
    char *text = codec_format_head(head);
    enum error_code code = sealed_pack(repository, path_of_piece(line, name).text, text, plain, packed, err);

    free(text);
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

struct unpacking {
    struct repository *repository;
    const char *path;
    int packed;
    struct piece_head *head;
    int *plain;
};

static enum error_code admit_unsigned(const struct unpacking *work, struct error *err)
{
    uint8_t opening[JOB_OPENING_BYTES] = {0};

    if (pread(work->packed, opening, sizeof opening, 0) < 0)
        return error_set(err, ERR_IO, "cannot read it again");
    TRY(trust_prepare(work->repository, work->path, err));
    return trust_admit(work->repository, work->path, signature_hash(opening, sizeof opening), err);
}

static enum error_code take_head(void *context, char *text, bool is_signed, int *plain, struct error *err)
{
    const struct unpacking *work = context;
    const struct backup_settings *settings = work->repository->storage.settings;

    if (!is_signed)
        TRY(admit_unsigned(work, err));
    work->head->is_unsigned = !is_signed;
    TRY(codec_parse_head(text, work->head, err));
    if (!work->plain)
        return ERR_OK;
    if (!is_signed || work->head->bytes > IN_MEMORY_BYTES || (*plain = io_memory_file("piece", "")) < 0) {
        TRY(room_check(settings, pack_scratch_folder(settings), work->head->bytes, err));
        TRY(pack_scratch_file(settings, plain, err));
    }
    *work->plain = *plain;
    return ERR_OK;
}

enum error_code piece_unpack(struct repository *repository, const char *path, int packed,
                             struct piece_head *head, int *plain, struct error *err)
{
    struct unpacking work = {repository, path, packed, head, plain};

    return repository_blame(repository, path, sealed_unpack(repository, path, packed, take_head, &work, err),
                            err);
}

enum error_code repository_read_head(struct repository *repository, struct line_name line,
                                     const struct piece_name *name, struct piece_head *out, struct error *err)
{
    struct path path = path_of_piece(line, name);
    int packed = -1;
    enum error_code code = storage_fetch(&repository->storage, path.text, &packed, err);

    if (code == ERR_OK)
        code = piece_unpack(repository, path.text, packed, out, NULL, err);
    io_close(&packed);
    return code;
}
