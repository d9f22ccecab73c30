/* codec.h - records as text. Pure. Parsers return ERR_CORRUPT or ERR_NEWER, and ignore keys that they do not know.
 * The caller frees a text; NULL: no memory, or a string is not UTF-8. */
#ifndef MHA_BACKUP_REPOSITORY_CODEC_H
#define MHA_BACKUP_REPOSITORY_CODEC_H

#include "backup/repository/repository.h"

#define REPOSITORY_FORMAT 1
#define LAYERS_FORMAT 2 /* of a manifest that has layers */
#define HEAD_BYTES_MAX (128 << 10)
#define KEY_BYTES 80
#define KEY_SIGNED_ONLY "# signed-only"

/* A line "key value" for each field. */
char *codec_format_head(const struct piece_head *head);
/* Overwrites `text`. */
enum error_code codec_parse_head(char *text, struct piece_head *out, struct error *err);

/* JSON with each key on a line of its own, on which the script relies. The name is the folder's, and not stored. */
char *codec_format_manifest(const struct manifest *manifest);
enum error_code codec_parse_manifest(const char *text, struct manifest *out, struct error *err);

char *codec_format_gap(const struct gap *gap);
enum error_code codec_parse_gap(const char *text, struct gap *out, struct error *err);

char *codec_format_owner(const struct repository_owner *owner, const char *public_key);
enum error_code codec_parse_owner(const char *text, struct repository_owner *out, char public_key[KEY_BYTES],
                                  struct error *err);

/* Finds the age identity in a file as an editor may have saved it. Overwrites `file`, which has room for one more
 * byte. *signed_only: it has the line KEY_SIGNED_ONLY. ERR_INVALID. */
enum error_code codec_parse_key(char *file, size_t size, char key[KEY_BYTES], bool *signed_only,
                                struct error *err);

#endif
