#include "backup/repository/part_writer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/container.h"
#include "backup/repository/layers.h"
#include "backup/repository/sealed.h"
#include "backup/repository/sums.h"
#include "common/base/io.h"

#define SUMS_BYTES (1 << 20)

/* Zeroed: not used yet. The memory is used again, since new pages cost more than filling them. */
struct slot {
    int file;
    uint8_t *bytes; /* the same, mapped */
    struct storage_job job;
};

struct stored {
    uint64_t part_bytes, other_bytes;
};

struct part_writer {
    struct repository *repository;
    struct line_name line;
    struct manifest *manifest;
    struct sums *sums;
    struct file_list files;
    struct container container;

    /* The beginning of a block whose rest may follow. */
    struct extent begun;
    bool begun_again;
    uint8_t begun_bytes[SUM_BLOCK_BYTES];

    size_t number; /* of the part that is being filled */
    struct extents part, part_sums;
    uint8_t sums_bytes[SUMS_BYTES];
    struct slot slots[BACKUP_THREADS_MAX + 1];
    struct stored *stored; /* shared with the jobs, which add to it */
};

/* ---- inside a job ---- */

static enum error_code store_sealed(const struct part_writer *writer, const char *path, int plain,
                                    bool is_part, struct error *err)
{
    const struct storage *storage = &writer->repository->storage;
    int packed = io_memory_file("packed", "");
    uint64_t size;

    job_set_subject(path_join(storage->root.text, path).text);
    if (plain < 0 || packed < 0)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    TRY(sealed_pack(writer->repository, path, SEALED_BARE_HEAD, plain, packed, err));
    job_advance(0);
    size = (uint64_t)lseek(packed, 0, SEEK_END);
    lseek(packed, 0, SEEK_SET);
    /* Nobody reads a part before its sums are there, so it may appear while it grows. */
    TRY(storage->kind->put(storage, path, packed, is_part ? size : JOB_ALL, err));
    __atomic_fetch_add(is_part ? &writer->stored->part_bytes : &writer->stored->other_bytes, size,
                       __ATOMIC_SEQ_CST);
    close(packed);
    return ERR_OK;
}

static enum error_code store_bytes(const struct part_writer *writer, const char *path, const void *data,
                                   size_t size, struct error *err)
{
    int plain = io_memory_file("plain", "");

    if (plain >= 0)
        TRY(task_write(plain, data, size, err));
    return store_sealed(writer, path, plain, false, err);
}

static enum error_code store_part(const void *context, int plain, struct error *err)
{
    const struct part_writer *writer = context;
    const char *copy = writer->manifest->name;

    TRY(store_sealed(writer, layer_path(writer->line, copy, LAYER_PARTS, writer->number).text, plain, true,
                     err));
    return store_bytes(writer, layer_path(writer->line, copy, LAYER_SUMS, writer->number).text,
                       writer->part_sums.bytes, writer->part_sums.size, err);
}

static enum error_code store_files(const void *context, int file, struct error *err)
{
    const struct part_writer *writer = context;
    struct text text = {0};

    (void)file;
    file_list_format(&writer->files, &text);
    if (text.failed)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    return store_bytes(writer, path_in_copy(writer->line, writer->manifest->name, LAYER_FILES).text,
                       text.data, text.size, err);
}

/* ---- parts ---- */

static struct slot *slot_of(struct part_writer *writer, size_t number)
{
    return &writer->slots[number % (writer->repository->storage.settings->threads + 1)];
}

static enum error_code await_slot(struct slot *slot, struct error *err)
{
    return slot->job.shared ? job_finish(&slot->job, NULL, err) : ERR_OK;
}

static enum error_code begin_part(struct part_writer *writer, struct error *err)
{
    struct slot *slot = slot_of(writer, writer->number);
    size_t room = writer->repository->part_content_bytes;

    if (!slot->bytes && (slot->file = io_memory_file("part", "")) >= 0) {
        slot->bytes = mmap(NULL, room, PROT_READ | PROT_WRITE, MAP_SHARED, slot->file, 0);
        if (slot->bytes == MAP_FAILED) {
            slot->bytes = NULL;
            io_close(&slot->file);
        }
    }
    if (!slot->bytes || ftruncate(slot->file, (off_t)room) != 0)
        return error_set(err, ERR_NO_MEMORY, "no memory for a part of the copy: %s", strerror(errno));
    writer->part = (struct extents){slot->bytes, .room = room};
    writer->part_sums = (struct extents){writer->sums_bytes, .room = sizeof writer->sums_bytes};
    return ERR_OK;
}

/* It first waits for the job that has the next part's slot. */
static enum error_code send_part(struct part_writer *writer, struct error *err)
{
    struct slot *slot = slot_of(writer, writer->number);

    extents_close(&writer->part);
    extents_close(&writer->part_sums);
    if (ftruncate(slot->file, (off_t)writer->part.size) != 0)
        return error_set(err, ERR_IO, "cannot end a part of the copy: %s", strerror(errno));
    TRY(await_slot(slot_of(writer, writer->number + 1), err));
    TRY(storage_start(&writer->repository->storage,
                      path_in_copy(writer->line, writer->manifest->name, "").text,
                      (struct storage_job_order){.work = store_part, .context = writer, .file = slot->file},
                      &slot->job, err));
    writer->number++;
    return begin_part(writer, err);
}

/* ---- blocks ---- */

/* `block` lies within one. Only the first bytes that a copy has for a block can be compared with earlier layers. */
static enum error_code take_block(struct part_writer *writer, const struct extent *block, bool again,
                                  struct error *err)
{
    struct block_sum sum = {0};
    bool stored = false;

    if (block->offset % SUM_BLOCK_BYTES == 0)
        TRY(sums_compare(writer->sums, block, &sum, &stored, err));
    if (stored && !again)
        return ERR_OK;
    if (!extents_have_room(&writer->part, block->size) || !extents_have_room(&writer->part_sums, sizeof sum))
        TRY(send_part(writer, err));
    extents_add(&writer->part, block);
    extents_add(&writer->part_sums, &(struct extent){block->key, block->offset / SUM_BLOCK_BYTES * sizeof sum,
                                                     sum.bytes, sizeof sum});
    return ERR_OK;
}

static enum error_code take_begun(struct part_writer *writer, struct error *err)
{
    struct extent block = writer->begun;

    writer->begun.size = 0;
    return block.size ? take_block(writer, &block, writer->begun_again, err) : ERR_OK;
}

static enum error_code take_extent(void *context, const struct extent *extent, bool again, struct error *err)
{
    struct part_writer *writer = context;
    struct extent *begun = &writer->begun, some = *extent;

    if (begun->offset + begun->size != extent->offset || strcmp(begun->key.text, extent->key.text) != 0)
        TRY(take_begun(writer, err));
    for (size_t left = extent->size; left > 0;
         left -= some.size, some.offset += some.size, some.data += some.size) {
        some.size = MIN(left, SUM_BLOCK_BYTES - some.offset % SUM_BLOCK_BYTES);
        if (some.size == SUM_BLOCK_BYTES) {
            TRY(take_block(writer, &some, again, err));
            continue;
        }
        if (begun->size == 0) {
            *begun = (struct extent){some.key, some.offset, writer->begun_bytes, 0};
            writer->begun_again = again;
        }
        memcpy(writer->begun_bytes + begun->size, some.data, some.size);
        begun->size += some.size;
        if ((some.offset + some.size) % SUM_BLOCK_BYTES == 0)
            TRY(take_begun(writer, err));
    }
    return ERR_OK;
}

/* ---- streams ---- */

static enum error_code explain_refusal(enum error_code code, struct error *err)
{
    if (code != ERR_INVALID)
        return code;
    error_prefix(err, "the server's stream cannot be stored by blocks");
    text_append(err->text, sizeof err->text, "; to store it as it is, set full_days = 0 in backup.conf");
    return err->code = ERR_REFUSED;
}

void part_writer_begin_stream(struct part_writer *writer, const char *stream)
{
    writer->container = (struct container){&writer->files, stream, take_extent, .context = writer};
}

enum error_code part_writer_add(struct part_writer *writer, const void *data, size_t size, struct error *err)
{
    TRY(task_check(err));
    return explain_refusal(container_add(&writer->container, data, size, err), err);
}

enum error_code part_writer_end_stream(struct part_writer *writer, struct error *err)
{
    TRY(explain_refusal(container_finish(&writer->container, err), err));
    return take_begun(writer, err);
}

/* ---- the copy ---- */

static void free_writer(struct part_writer *writer)
{
    if (!writer)
        return;
    for (struct slot *slot = writer->slots; slot < writer->slots + BACKUP_THREADS_MAX + 1; slot++) {
        job_stop(&slot->job);
        if (slot->bytes) {
            munmap(slot->bytes, writer->repository->part_content_bytes);
            close(slot->file);
        }
    }
    if (writer->stored != MAP_FAILED)
        munmap(writer->stored, sizeof *writer->stored);
    sums_free(writer->sums);
    file_list_free(&writer->files);
    free(writer);
}

enum error_code repository_begin_blocks(struct repository *repository, struct line_name line,
                                        struct manifest *manifest, struct error *err)
{
    struct part_writer *writer;

    free_writer(repository->part_writer);
    if (!(writer = repository->part_writer = calloc(1, sizeof *writer)))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    writer->repository = repository;
    writer->line = line;
    writer->manifest = manifest;
    writer->stored =
        mmap(NULL, sizeof *writer->stored, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (writer->stored == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    TRY(sums_load(repository, line, manifest, &writer->sums, err));
    return begin_part(writer, err);
}

static enum error_code finish_copy(struct part_writer *writer, struct error *err)
{
    struct manifest *manifest = writer->manifest;
    struct copy_layer *own = &manifest->layers[manifest->layer_count];
    uint64_t sums_bytes;

    if (writer->part.size)
        TRY(send_part(writer, err));
    for (size_t i = 0; i < sizeof writer->slots / sizeof *writer->slots; i++)
        TRY(await_slot(&writer->slots[i], err));
    sums_bytes = writer->stored->other_bytes;
    TRY(storage_run(&writer->repository->storage, path_in_copy(writer->line, manifest->name, "").text,
                    (struct storage_job_order){.work = store_files, .context = writer}, err));
    *own = (struct copy_layer){.parts = (unsigned)writer->number, .stored_bytes = writer->stored->part_bytes};
    strcpy(own->copy, manifest->name);
    manifest->layer_count++;
    manifest->files_bytes = writer->stored->other_bytes - sums_bytes;
    manifest->streams[0].stored_bytes = own->stored_bytes + writer->stored->other_bytes;
    if (!manifest->base[0])
        manifest->full_bytes = layers_stored_bytes(manifest);
    return ERR_OK;
}

enum error_code repository_finish_blocks(struct repository *repository, enum error_code code,
                                         struct error *err)
{
    if (code == ERR_OK && repository->part_writer)
        code = finish_copy(repository->part_writer, err);
    free_writer(repository->part_writer);
    repository->part_writer = NULL;
    return code;
}
