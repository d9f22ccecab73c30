/* Writes the current members to the file that a start without a group goes by. */
#include <stdlib.h>
#include <string.h>

#include "client/setup/host/files.h"
#include "client/setup/render.h"
#include "common/base/io.h"

static int by_place(const void *a, const void *b)
{
    const struct setup_node *left = a, *right = b;

    return left->arbiter != right->arbiter ? left->arbiter - right->arbiter : strcmp(left->name, right->name);
}

void setup_sort_nodes(struct setup_node *nodes, unsigned count)
{
    qsort(nodes, count, sizeof nodes[0], by_place);
}

enum error_code setup_save_members(const struct setup_node *nodes, unsigned count, struct error *err)
{
    const char *path = FILES_AGENT;
    struct setup_spec spec = {.node_count = count};
    const struct rendering rendering = {.spec = &spec};
    struct text text = {0}, old = {0};
    int lock = file_lock(FILES_CONFIGURATION);
    enum error_code code = file_read(path, &text, err);

    if (code == ERR_OK) {
        text_add(&old, "%s", text.data);
        memcpy(spec.nodes, nodes, count * sizeof nodes[0]);
        setup_sort_nodes(spec.nodes, count);
        render_agent(&rendering, false, &text);
        if (text.failed || old.failed)
            code = error_set(err, ERR_NO_MEMORY, "out of memory for %s", path);
        else if (strcmp(old.data, text.data) != 0)
            code = file_write(path, text.data, FILE_PUBLIC, err);
    }
    text_free(&text);
    text_free(&old);
    io_close(&lock);
    return code;
}
