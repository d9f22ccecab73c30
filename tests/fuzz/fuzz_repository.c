/* The names and records of a backup repository (backup/repository/names.h, codec.h, chain.h, signature.h).
 * fuzz: runs=20000 max_len=1200
 *
 * Every parser gets the input. A record survives being written again, and no name leads out of its folder. */
#include <string.h>

#include "backup/repository/chain.h"
#include "backup/repository/codec.h"
#include "backup/repository/names.h"
#include "backup/repository/signature.h"
#include "tests/fuzz/fuzz.h"

static void check_names(const char *text)
{
    struct piece_name piece;
    struct line_name line;
    enum verdict verdict;
    uint64_t time_us;

    if (name_parse_line(text, &line) || name_parse_piece(text, &piece) || name_parse_copy(text, &time_us) ||
        name_parse_verdict(text, &verdict, &time_us) || name_parse_owner(text, &time_us) ||
        name_parse_claim(text, &(struct claim){0}))
        FUZZ_CHECK(!strstr(text, "../"), "a name stays in its folder");
}

static void check_head(char *text)
{
    static struct piece_head head, again;

    if (codec_parse_head(text, &head, NULL) != ERR_OK)
        return;
    text = codec_format_head(&head);
    FUZZ_CHECK(text && codec_parse_head(text, &again, NULL) == ERR_OK, "a head can be written and read");
    FUZZ_CHECK(position_compare(&head.to, &again.to) == POSITION_EQUAL && head.mark == again.mark &&
                   strcmp(head.detail, again.detail) == 0,
               "it is the same");
    free(text);
}

static void check_manifest(const char *text)
{
    static struct manifest manifest, again;
    char *written;

    if (codec_parse_manifest(text, &manifest, NULL) != ERR_OK)
        return;
    for (unsigned i = 0; i < manifest.stream_count; i++)
        FUZZ_CHECK(!strchr(manifest.streams[i].name, '/'), "a stream stays in its folder");
    written = codec_format_manifest(&manifest);
    FUZZ_CHECK(written && codec_parse_manifest(written, &again, NULL) == ERR_OK,
               "a manifest can be written and read");
    FUZZ_CHECK(position_compare(&manifest.to, &again.to) == POSITION_EQUAL &&
                   memcmp(manifest.streams, again.streams, sizeof again.streams) == 0,
               "it is the same");
    free(written);
}

static void check_signature(const char *text)
{
    static const struct signer signer = {{"key"}, "shop"};
    char *given = strdup(text), *ours = signature_add(&signer, "here", text),
         *moved = ours ? strdup(ours) : NULL;

    FUZZ_CHECK(signature_take(&signer, "here", given) != SIGNATURE_GOOD, "a signature cannot be guessed");
    if (ours) {
        FUZZ_CHECK(signature_take(&signer, "here", ours) == SIGNATURE_GOOD && strcmp(ours, text) == 0,
                   "a signed text comes back as it was");
        FUZZ_CHECK(signature_take(&signer, "there", moved) == SIGNATURE_WRONG, "it is bound to its place");
    }
    free(given);
    free(ours);
    free(moved);
}

static void check_chain(const uint8_t *data, size_t size)
{
    struct piece_name pieces[16];
    size_t count = 0;

    for (; count < size && count < 16; count++)
        pieces[count] = (struct piece_name){data[count] >> 4, data[count] >> 2 & 3, data[count] & 3, 0, 0};
    count = chain_select(pieces, count);
    for (size_t i = 1; i < count; i++) {
        FUZZ_CHECK(pieces[i - 1].number < pieces[i].number, "the chain ascends");
        FUZZ_CHECK(pieces[i - 1].number + 1 < pieces[i].number ||
                       pieces[i - 1].epoch == pieces[i].previous_epoch,
                   "consecutive pieces follow each other");
        FUZZ_CHECK(chain_find(pieces, count, &pieces[i]) == i, "each is found");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = memcpy(calloc(1, size + 1), data, size), key[KEY_BYTES];
    struct repository_owner owner;

    check_chain(data, size);
    check_names(text);
    check_manifest(text);
    check_signature(text);
    codec_parse_gap(text, &(struct gap){0}, NULL);
    codec_parse_owner(text, &owner, key, NULL);
    check_head(text);
    codec_parse_key(memcpy(text, data, size), size, key, &owner.signed_only, NULL);
    free(text);
    return 0;
}
