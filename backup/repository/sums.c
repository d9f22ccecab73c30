#include "backup/repository/sums.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/fetcher.h"
#include "backup/repository/layers.h"
#include "backup/repository/room.h"
#include "backup/repository/sealed.h"
#include "common/base/file.h"
#include "common/base/io.h"

#define WINDOW_SUMS 1024
#define FILE_BYTES (PART_CONTENT_BYTES / SUM_BLOCK_BYTES * sizeof(struct block_sum))

struct sums {
    struct line_name line;
    const struct manifest *manifest;
    struct path folder; /* a file for each key; "": there are no layers */
    EVP_CIPHER_CTX *gmac;

    struct file_key key;
    uint64_t first; /* the block with which the window on that file begins */
    struct block_sum window[WINDOW_SUMS];
};

static enum error_code folder_error(const struct sums *sums, struct error *err)
{
    return error_set(err, ERR_IO, "cannot keep the earlier copy's sums in %s: %s", sums->folder.text,
                     strerror(errno));
}

static enum error_code write_sums(void *context, const struct extent *extent, struct error *err)
{
    const struct sums *sums = context;
    int file =
        open(path_join(sums->folder.text, extent->key.text).text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool written;

    if (file >= 0)
        errno = ENOSPC; /* if the write is short */
    written =
        file >= 0 && pwrite(file, extent->data, extent->size, (off_t)extent->offset) == (ssize_t)extent->size;
    io_close(&file);
    return written ? ERR_OK : folder_error(sums, err);
}

static struct path name_sums(const void *context, size_t index, uint64_t *bytes)
{
    const struct sums *sums = context;

    *bytes = FILE_BYTES;
    return layers_path(sums->line, sums->manifest, LAYER_SUMS, index);
}

static enum error_code load_next(struct sums *sums, const struct repository *repository,
                                 struct fetcher *fetcher, struct error *err)
{
    struct path path = layers_path(sums->line, sums->manifest, LAYER_SUMS, fetcher->next);
    int packed = -1, plain = io_memory_file("sums", "");
    enum error_code code = plain < 0 ? error_set(err, ERR_NO_MEMORY, "out of memory")
                                     : room_check(repository->storage.settings, sums->folder.text, 0, err);

    if (code == ERR_OK)
        code = fetcher_next(fetcher, &packed, err);
    if (code == ERR_OK)
        code = repository_blame(repository, path.text,
                                sealed_unpack_bare(repository, path.text, packed, plain, err), err);
    if (code == ERR_OK)
        code = extents_read(plain, write_sums, sums, err);
    io_close(&packed);
    io_close(&plain);
    return code;
}

enum error_code sums_load(struct repository *repository, struct line_name line,
                          const struct manifest *manifest, struct sums **out, struct error *err)
{
    struct sums *sums = *out = calloc(1, sizeof *sums);
    struct hash_text secret = signature_of(&repository->signer, "", "sums of blocks");
    struct path folder = path_join(repository->storage.settings->state_dir, "sums");
    struct fetcher fetcher = {&repository->storage, path_in_line(line, "copy"), name_sums, sums,
                              .count = layers_count_parts(manifest)};
    enum error_code code = ERR_OK;

    /* The key is the first 32 digits, which hold 128 bits. */
    if (!sums || !secret.text[0] || !(sums->gmac = EVP_CIPHER_CTX_new()) ||
        !EVP_EncryptInit_ex(sums->gmac, EVP_aes_256_gcm(), NULL, (const uint8_t *)secret.text, NULL))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    sums->line = line;
    sums->manifest = manifest;
    if (fetcher.count)
        sums->folder = folder;
    /* Those of a copy that was killed describe other layers. */
    if ((!file_remove_tree(folder.text) || mkdir(sums->folder.text, 0700) != 0) && fetcher.count)
        return folder_error(sums, err);
    while (code == ERR_OK && fetcher.next < fetcher.count)
        code = load_next(sums, repository, &fetcher, err);
    fetcher_stop(&fetcher);
    return code;
}

/* What cannot be read is not known, and is stored again. */
static void move_window(struct sums *sums, const struct file_key *key, uint64_t first)
{
    int file = open(path_join(sums->folder.text, key->text).text, O_RDONLY | O_CLOEXEC);
    ssize_t got =
        file < 0 ? 0 : pread(file, sums->window, sizeof sums->window, (off_t)(first * sizeof *sums->window));
    size_t filled = got < 0 ? 0 : (size_t)got;

    memset((char *)sums->window + filled, 0, sizeof sums->window - filled);
    sums->key = *key;
    sums->first = first;
    io_close(&file);
}

enum error_code sums_compare(struct sums *sums, const struct extent *block, struct block_sum *sum,
                             bool *stored, struct error *err)
{
    static const uint8_t nonce[12];
    uint64_t number = block->offset / SUM_BLOCK_BYTES, first = number - number % WINDOW_SUMS;
    int done;

    if (!EVP_EncryptInit_ex(sums->gmac, NULL, NULL, NULL, nonce) ||
        !EVP_EncryptUpdate(sums->gmac, NULL, &done, block->data, (int)block->size) ||
        !EVP_EncryptFinal_ex(sums->gmac, sum->bytes, &done) ||
        !EVP_CIPHER_CTX_ctrl(sums->gmac, EVP_CTRL_AEAD_GET_TAG, sizeof sum->bytes, sum->bytes))
        return error_set(err, ERR_IO, "OpenSSL cannot compute AES-GMAC");
    if (sums->folder.text[0] && (first != sums->first || strcmp(block->key.text, sums->key.text) != 0))
        move_window(sums, &block->key, first);
    *stored = memcmp(sum, &sums->window[number - first], sizeof *sum) == 0;
    return ERR_OK;
}

void sums_free(struct sums *sums)
{
    if (!sums)
        return;
    if (sums->folder.text[0])
        file_remove_tree(sums->folder.text);
    EVP_CIPHER_CTX_free(sums->gmac);
    free(sums);
}
