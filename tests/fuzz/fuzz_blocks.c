/* Copies that are stored by blocks (backup/repository/container.h, extents.h, file_list.h, layers.h, age.h, sealed.h).
 * fuzz: runs=30000 max_len=6000
 *
 * The first byte picks the reader. Parts and their sums are both extents. No mutation gets past age, so sealed.c
 * is given the input in the place of what age would have decrypted. */
#include <fcntl.h>

#include "backup/repository/age.h"
#include "backup/repository/container.h"
#include "common/base/crc32c.h"
#include "common/base/io.h"
#include "tests/fuzz/fuzz.h"

static enum error_code read_decrypted(struct span *out);

#define age_open(identities, count, file, out, err) ((void)(file), ERR_OK)
#define age_read(reader, out, err) ((void)(err), read_decrypted(out))
#include "backup/repository/sealed.c"
#undef age_open
#undef age_read
#include "backup/repository/layers.c"

#define STREAM_BYTES_MAX (1 << 17) /* a hole can have a terabyte */
#define AGE_CONTENT "a part\n"     /* of the seeds, which are for the identity below */

static const struct age_identity identity = {{8}};

static bool stays_inside(const char *path)
{
    for (const char *at = path; (at = strstr(at, "..")); at++)
        if ((at == path || at[-1] == '/') && (!at[2] || at[2] == '/'))
            return false;
    return path[0] != '/';
}

/* ---- the list of files ---- */

static enum error_code check_list(char *text)
{
    while (*text) {
        struct listed_file file;

        TRY(file_list_parse_line(&text, &file, NULL));
        FUZZ_CHECK(stays_inside(file.path), "a path stays in its folder");
        FUZZ_CHECK(file.size <= INT64_MAX && file.mode <= 0777, "a file can have that size and mode");
    }
    return ERR_OK;
}

/* ---- tar and xbstream ---- */

struct unpacked {
    struct container container;
    uint64_t bytes;
    uint32_t crc;
    struct text list;
};

static enum error_code take_stream_bytes(void *context, const struct extent *extent, bool again,
                                         struct error *err)
{
    struct unpacked *unpacked = context;

    FUZZ_CHECK(again || extent->offset + extent->size == unpacked->container.file->size,
               "new bytes are a file's last");
    FUZZ_CHECK(extent->offset <= unpacked->bytes, "no byte of a file is skipped");
    unpacked->crc = crc32c(unpacked->crc, extent->data, extent->size);
    unpacked->bytes += extent->size;
    return unpacked->bytes > STREAM_BYTES_MAX ? error_set(err, ERR_BUSY, "enough") : ERR_OK;
}

static enum error_code unpack_stream(struct fuzz_input input, size_t step, struct unpacked *out)
{
    struct file_list files = {0};
    enum error_code code = ERR_OK;

    *out = (struct unpacked){.container = {&files, "base", take_stream_bytes, .context = out}};
    for (size_t got; code == ERR_OK && input.left;) {
        const uint8_t *some = fuzz_take(&input, step, &got);

        code = container_add(&out->container, some, got, NULL);
    }
    if (code == ERR_OK)
        code = container_finish(&out->container, NULL);
    text_add(&out->list, "%s", "");
    file_list_format(&files, &out->list);
    file_list_free(&files);
    return code;
}

static void correct_checksums(uint8_t *data, size_t size)
{
    for (; size >= TAR_BLOCK_BYTES; data += TAR_BLOCK_BYTES, size -= TAR_BLOCK_BYTES) {
        struct tar_header *header = (struct tar_header *)data;
        unsigned sum = 0;

        if (memcmp(header->magic, "ustar", 5) != 0)
            continue;
        memset(header->checksum, ' ', sizeof header->checksum);
        for (size_t i = 0; i < TAR_BLOCK_BYTES; i++)
            sum += data[i];
        snprintf(header->checksum, sizeof header->checksum, "%06o", sum);
    }
}

static void check_stream(uint8_t *data, size_t size, size_t step)
{
    static struct unpacked whole, cut;
    enum error_code code;

    correct_checksums(data, size);
    code = unpack_stream((struct fuzz_input){data, size}, SIZE_MAX, &whole);
    FUZZ_CHECK(unpack_stream((struct fuzz_input){data, size}, step, &cut) == code,
               "how a stream is cut does not change the verdict");
    if (code == ERR_OK) {
        FUZZ_CHECK(whole.crc == cut.crc && strcmp(whole.list.data, cut.list.data) == 0, "nor the files");
        FUZZ_CHECK(check_list(whole.list.data) == ERR_OK, "a restore can read the list");
    }
    text_free(&whole.list);
    text_free(&cut.list);
}

/* ---- extents ---- */

static enum error_code add_extent(void *context, const struct extent *extent, struct error *err)
{
    (void)err;
    FUZZ_CHECK(extent->offset <= INT64_MAX - extent->size, "an extent lies where a file can have bytes");
    FUZZ_CHECK(extent->key.text[0] && !strpbrk(extent->key.text, "./"), "its key can name a file of sums");
    FUZZ_CHECK(extents_have_room(context, extent->size), "it lies within the part");
    if (extent->size)
        extents_add(context, extent);
    return ERR_OK;
}

static void check_extents(const uint8_t *data, size_t size)
{
    struct extents first = {malloc(size), .room = size}, second = {malloc(size), .room = size};

    if (extents_parse(data, size, add_extent, &first, NULL) == ERR_OK) {
        extents_close(&first);
        FUZZ_CHECK(extents_parse(first.bytes, first.size, add_extent, &second, NULL) == ERR_OK,
                   "extents can be written and read");
        extents_close(&second);
        FUZZ_CHECK(first.size == second.size && memcmp(first.bytes, second.bytes, first.size) == 0,
                   "they are the same");
    }
    free(first.bytes);
    free(second.bytes);
}

/* ---- layers ---- */

static void check_layers(const char *text)
{
    static struct manifest manifest;
    struct holdings holdings = {0};
    size_t parts, number = strtoul(text, NULL, 10);

    if (number < 20000 || number > LAYER_PARTS_MAX) /* those between only cost time */
        see_numbered(&holdings, text, 1);
    FUZZ_CHECK(!holdings.count || holdings.bytes[number], "a part is counted by its number");
    free(holdings.bytes);
    if (codec_parse_manifest(text, &manifest, NULL) != ERR_OK || !(parts = layers_count_parts(&manifest)))
        return;
    for (size_t i = 0; i < 8; i++)
        FUZZ_CHECK(stays_inside(
                       layers_path((struct line_name){0}, &manifest, LAYER_PARTS, (parts - 1) * i / 7).text),
                   "a part stays in the repository");
}

/* ---- age, and what is inside ---- */

static void check_age(int file)
{
    struct age_reader *reader;
    struct span bytes = {0};
    enum error_code code = age_open(&identity, 1, file, &reader, NULL);

    while (code == ERR_OK && (code = age_read(reader, &bytes, NULL)) == ERR_OK && bytes.size)
        FUZZ_CHECK(bytes.size == strlen(AGE_CONTENT) && memcmp(bytes.data, AGE_CONTENT, bytes.size) == 0,
                   "only what was encrypted comes out");
    FUZZ_CHECK(code == ERR_OK || code == ERR_CORRUPT || code == ERR_REFUSED,
               "the rest is damaged or foreign");
    age_free(reader);
}

static struct fuzz_input decrypted;
static size_t decrypted_step;

static enum error_code read_decrypted(struct span *out)
{
    out->data = fuzz_take(&decrypted, decrypted_step, &out->size);
    return ERR_OK;
}

static enum error_code take_any_head(void *context, char *head, bool is_signed, int *plain, struct error *err)
{
    (void)err;
    FUZZ_CHECK(!is_signed && strlen(head) <= HEAD_BYTES_MAX, "a head is text, and no signature is guessed");
    *plain = *(int *)context;
    return ERR_OK;
}

static void check_sealed(struct fuzz_input input, int file, size_t step)
{
    static const struct repository repository = {.signer = {{"key"}, "shop"}};
    int plain = open("/dev/null", O_WRONLY);
    struct error err;
    enum error_code code;

    decrypted = input;
    decrypted_step = step;
    code = sealed_unpack(&repository, "here", file, take_any_head, &plain, &err);
    FUZZ_CHECK(code == ERR_CORRUPT || (code == ERR_OK && !decrypted.left),
               "it is damaged, or read to its end");
    decrypted = input;
    FUZZ_CHECK(sealed_unpack_bare(&repository, "here", file, plain, &err) == ERR_CORRUPT,
               "a part must be signed");
    close(plain);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { STREAM, LIST, EXTENTS, LAYERS, AGE, SEALED, READERS };
    struct fuzz_input input = {data, size};
    unsigned how = fuzz_u8(&input), reader = how % READERS, step = 1 + how / READERS * 13;
    uint8_t *bytes = malloc(input.left);
    char *text = fuzz_string(input.at, input.left);
    int file = reader >= AGE ? open(fuzz_file(input.at, input.left), O_RDONLY) : -1;

    memcpy(bytes, input.at, input.left);
    if (reader == STREAM)
        check_stream(bytes, input.left, step);
    else if (reader == LIST)
        check_list(text);
    else if (reader == EXTENTS)
        check_extents(bytes, input.left);
    else if (reader == LAYERS)
        check_layers(text);
    else if (reader == AGE)
        check_age(file);
    else
        check_sealed(input, file, step);
    io_close(&file);
    free(bytes);
    free(text);
    return 0;
}
