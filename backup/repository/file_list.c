#include "backup/repository/file_list.h"

#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/repository/signature.h"

static int by_path(const void *left, const void *right)
{
    return strcmp(((const struct listed_file *)left)->path, ((const struct listed_file *)right)->path);
}

static bool leads_out(const char *path)
{
    return path[0] == '/' || strstr(SPRINTF("/%s/", path), "/../");
}

enum error_code file_list_enter(struct file_list *list, const char *stream, const char *path,
                                struct listed_file **out, struct error *err)
{
    char *whole = SPRINTF("%s", stream);
    struct listed_file *file, **found;

    for (size_t length; *path; path += length + (path[length] == '/'))
        if ((length = strcspn(path, "/")) > (size_t)(path[0] == '.')) /* neither "" nor "." */
            text_append(whole, SPRINTF_BYTES, "/%.*s", (int)length, path);
    if (leads_out(whole))
        return error_set(err, ERR_INVALID, "it has the path %.200s", whole);
    if (!(file = calloc(1, sizeof *file + strlen(whole) + 1)))
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    file->path = strcpy((char *)(file + 1), whole);
    found = tsearch(file, &list->tree, by_path);
    if (!found || *found != file)
        free(file);
    if (!found)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    *out = *found;
    return ERR_OK;
}

enum error_code file_list_begin(struct listed_file *file, unsigned mode, struct error *err)
{
    const char *name = SPRINTF("%u %s", file->arrivals++, file->path);
    struct hash_text hash = signature_hash(name, strlen(name));

    snprintf(file->key.text, sizeof file->key.text, "%.*s", FILE_KEY_DIGITS, hash.text);
    file->type = LISTED_FILE;
    file->size = 0;
    file->mode = mode;
    return hash.text[0] ? ERR_OK : error_set(err, ERR_NO_MEMORY, "out of memory");
}

void file_list_move(struct listed_file *from, struct listed_file *to)
{
    if (from == to || from->type == LISTED_NOTHING)
        return;
    *to = (struct listed_file){to->path, from->type, from->key, from->size, from->mode, false, to->arrivals};
    from->type = LISTED_NOTHING;
}

static void format_file(const void *node, VISIT visit, void *out)
{
    const struct listed_file *file = *(struct listed_file *const *)node;

    if ((visit != postorder && visit != leaf) || file->type == LISTED_NOTHING)
        return;
    text_add(out, "%c %s %" PRIu64 " %o ", file->type, file->type == LISTED_FILE ? file->key.text : "0",
             file->size, file->mode & 0777);
    for (const unsigned char *at = (const unsigned char *)file->path; *at; at++)
        if (*at > ' ' && *at <= '~' && *at != '\\')
            text_add_bytes(out, (const char *)at, 1);
        else
            text_add(out, "\\x%02x", *at);
    text_add(out, "\n");
}

void file_list_format(const struct file_list *list, struct text *out)
{
    twalk_r(list->tree, format_file, out);
}

void file_list_free(struct file_list *list)
{
    tdestroy(list->tree, free);
    list->tree = NULL;
}

static bool unescape_path(char *path)
{
    char *to = path;

    for (const char *from = path; *from; to++) {
        if (*from != '\\') {
            *to = *from++;
            continue;
        }
        if (from[1] != 'x' || text_hex_digit(from[2]) < 0 || text_hex_digit(from[3]) < 0)
            return false;
        *to = (char)(16 * text_hex_digit(from[2]) + text_hex_digit(from[3]));
        from += 4;
    }
    *to = '\0';
    return true;
}

enum error_code file_list_parse_line(char **text, struct listed_file *out, struct error *err)
{
    char *line = strsep(text, "\n"), type = 0;
    int at = 0;

    *out = (struct listed_file){0};
    sscanf(line, "%c %32[0-9a-f] %18" SCNu64 " %3o %n", &type, out->key.text, &out->size, &out->mode, &at);
    out->path = line + at;
    if (!*text || !at || (type != LISTED_FILE && type != LISTED_FOLDER) || !unescape_path(out->path) ||
        leads_out(out->path) || out->size > INT64_MAX || out->mode > 0777)
        return error_set(err, ERR_CORRUPT, "the copy's list of files has a line that is not understood");
    out->type = type == LISTED_FILE ? LISTED_FILE : LISTED_FOLDER;
    return ERR_OK;
}
