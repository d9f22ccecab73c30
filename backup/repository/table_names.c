#include "backup/repository/table_names.h"

#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/sealed.h"
#include "common/base/io.h"

#define NAMES_FILE "names"

enum error_code table_names_put(struct repository *repository, struct line_name line, const char *copy,
                                const struct text *names, struct error *err)
{
    struct path path = path_in_copy(line, copy, NAMES_FILE);
    int plain = io_memory_file("plain", ""), packed = io_memory_file("packed", "");
    enum error_code code = plain < 0 || packed < 0 || names->failed
                               ? error_set(err, ERR_NO_MEMORY, "no memory for the names of the tables")
                               : task_write(plain, names->data, names->size, err);

    if (code == ERR_OK)
        code = sealed_pack(repository, path.text, SEALED_BARE_HEAD, plain, packed, err);
    if (code == ERR_OK) {
        lseek(packed, 0, SEEK_SET);
        code = storage_put_file(&repository->storage, path.text, packed, err);
    }
    io_close(&plain);
    io_close(&packed);
    return code;
}

enum error_code table_names_get(struct repository *repository, struct line_name line, const char *copy,
                                struct text *names, struct error *err)
{
    struct path path = path_in_copy(line, copy, NAMES_FILE);
    int plain = io_memory_file("plain", ""), packed = -1;
    char buffer[64 << 10];
    enum error_code code = plain < 0 ? error_set(err, ERR_NO_MEMORY, "no memory for the names of the tables")
                                     : storage_fetch(&repository->storage, path.text, &packed, err);

    if (code == ERR_OK)
        code = sealed_unpack_bare(repository, path.text, packed, plain, err);
    for (size_t got = sizeof buffer; code == ERR_OK && got == sizeof buffer;)
        if ((code = task_read(plain, buffer, sizeof buffer, &got, err)) == ERR_OK)
            text_add_bytes(names, buffer, got);
    io_close(&plain);
    io_close(&packed);
    return code;
}
