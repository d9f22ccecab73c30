#include "backup/repository/pack.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/names.h"
#include "common/base/file.h"
#include "common/base/io.h"

#define SKIPPABLE_FRAME 0x184d2a50u

static enum error_code derive_public(struct pack_key *key, struct error *err)
{
    static const char *const argv[] = {"age-keygen", "-y", NULL};
    int in = io_memory_file("key", key->secret), out = io_memory_file("public", "");
    struct run tool = {0};
    enum error_code code = in < 0 || out < 0 ? error_set(err, ERR_IO, "%s", strerror(errno)) : ERR_OK;

    if (code == ERR_OK)
        code = tool_start(&tool, &(struct run_order){.argv = argv, .in = in, .out = out}, err);
    if (code == ERR_OK)
        code = pack_finish(&tool, key, err);
    if (code == ERR_OK && pread(out, key->public, sizeof key->public - 1, 0) <= 0)
        code = error_set(err, ERR_IO, "age-keygen printed no public key");
    key->public[strcspn(key->public, "\n")] = '\0';
    io_close(&in);
    io_close(&out);
    return code;
}

enum error_code pack_read_key(const char *path, struct pack_key *out, struct error *err)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    enum error_code code;
    char text[8192];
    size_t size;

    *out = (struct pack_key){0};
    if (file < 0)
        return error_set(err, ERR_IO, "cannot read the key %s: %s", path, strerror(errno));
    code = task_read(file, text, sizeof text - 1, &size, err);
    if (code == ERR_OK)
        code = codec_parse_key(text, size, out->secret, &out->signed_only, err);
    if (code == ERR_OK)
        code = derive_public(out, err);
    if (code == ERR_OK && !age_parse_identity(out->secret, &out->identity))
        code = error_set(err, ERR_INVALID, "the key is mistyped or damaged");
    explicit_bzero(text, sizeof text);
    close(file);
    return code ? error_prefix(err, "%s", path) : ERR_OK;
}

enum error_code pack_start(struct run *tool, enum pack_step step, const struct pack_key *key, int in, int out,
                           struct error *err)
{
    const char *const commands[][5] = {
        [PACK_COMPRESS] = {"zstd", "-qc", "-1", "--single-thread"},
        [PACK_COMPRESS_IN_PARALLEL] = {"zstd", "-qc", "-1", SPRINTF("-T%u", key->threads)},
        [PACK_ENCRYPT] = {"age", "-r", key->public},
        [PACK_DECRYPT] = {"age", "-d", "-i", "/dev/fd/3"},
        [PACK_EXPAND] = {"zstd", "-qcd"},
    };
    struct run_order order = {.argv = commands[step], .in = in, .out = out};
    enum error_code code;

    if (step == PACK_DECRYPT && (order.third = io_memory_file("key", key->secret)) < 0)
        return error_set(err, ERR_IO, "cannot pass the key to age: %s", strerror(errno));
    code = tool_start(tool, &order, err);
    if (order.third)
        close(order.third);
    return code;
}

enum error_code pack_finish(struct run *tool, const struct pack_key *key, struct error *err)
{
    static const char *const signs[] = {"header",
                                        "nonce",
                                        "chunk",
                                        "EOF",
                                        "trailing data",
                                        "recipient block",
                                        "X25519 recipient",
                                        "no identity matched"};
    bool is_age = strncmp(tool->name, "age", 3) == 0;
    char said[256] = "";
    enum error_code code;

    if (task_wait(tool->child.pidfd, POLLIN, TASK_FOR_EVER, err) ||
        pread(tool->kept, said, sizeof said - 1, 0) <= 0)
        is_age = false;
    code = tool_finish(tool, TASK_FOR_EVER, err);
    if (code != ERR_IO || !is_age)
        return code;
    said[strcspn(said, "\n")] = '\0'; /* the rest asks for bug reports */
    if (strstr(said, "malformed secret key"))
        return error_set(err, ERR_INVALID, "the key is mistyped or damaged");
    if (strstr(said, "no identity matched") && !key->proven)
        return error_set(err, ERR_REFUSED, "it was encrypted with another key");
    for (size_t i = 0; i < sizeof signs / sizeof *signs && !strstr(said, "write "); i++)
        if (strstr(said, signs[i]))
            return error_set(err, ERR_CORRUPT, "damaged (%s)", said);
    return error_set(err, ERR_IO, "%s", said);
}

struct pack_frame pack_frame_of(size_t bytes)
{
    return (struct pack_frame){htole32(SKIPPABLE_FRAME), htole32((uint32_t)bytes)};
}

enum error_code pack_write_frame(int out, char *text, struct error *err)
{
    struct pack_frame frame;
    enum error_code code;

    if (!text)
        return error_set(err, ERR_INTERNAL, "cannot encode the head");
    frame = pack_frame_of(strlen(text));
    code = task_write(out, &frame, sizeof frame, err);
    if (code == ERR_OK)
        code = task_write(out, text, strlen(text), err);
    free(text);
    return code;
}

const char *pack_scratch_folder(const struct backup_settings *settings)
{
    const char *chosen = getenv("TMPDIR");

    if (access(settings->state_dir, W_OK | X_OK) == 0)
        return settings->state_dir;
    return chosen && *chosen == '/' && access(chosen, W_OK | X_OK) == 0 ? chosen : "/var/tmp";
}

enum error_code pack_scratch_file(const struct backup_settings *settings, int *file, struct error *err)
{
    const char *folder = pack_scratch_folder(settings);

    *file = file_open_scratch(folder);
    return *file >= 0 ? ERR_OK
                      : error_set(err, ERR_IO, "cannot create a file in %s: %s", folder, strerror(errno));
}
