#include "common/base/config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/config_text.h"
#include "common/base/io.h"
#include "common/base/quote.h"
#include "common/base/text.h"

#define MB (1024 * 1024)

static FILE *show_on;
static bool all_strict;
static _Atomic bool has_warned;

void config_be_strict(void)
{
    all_strict = true;
}

void config_show(FILE *out)
{
    show_on = out;
}

/* All of it, NUL-terminated, from malloc; NULL with errno. libconfig itself would end the process where a
 * read fails. */
static char *read_text(const char *path, size_t most, size_t *size)
{
    char *text = malloc(most + 1);
    int fd = text ? open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK) : -1;
    ssize_t count = fd < 0 ? -1 : 1;
    int problem;

    *size = 0;
    while (count > 0 && *size <= most) {
        count = read(fd, text + *size, most + 1 - *size);
        if (count > 0)
            *size += (size_t)count;
    }
    problem = count < 0 ? errno : *size > most ? EFBIG : 0;
    io_close(&fd);
    if (problem) {
        free(text);
        errno = problem;
        return NULL;
    }
    text[*size] = '\0';
    return text;
}

/* libconfig's @include, which its scanner finds at the start of a line: it ends the process where the file
 * cannot be read, and names the wrong file for a mistake in it. The line, or 0: there is none. */
static int include_line(const char *text)
{
    for (int line = 1;; line++) {
        text += strspn(text, " \t\r");
        if (strncmp(text, "@include", 8) == 0)
            return line;
        text = strchr(text, '\n');
        if (!text)
            return 0;
        text++;
    }
}

static enum error_code refuse_file(struct config_file *file, int line, const char *why)
{
    file->failed = true;
    if (line)
        return error_set(file->err, ERR_INVALID, "%s:%d: %s", file->path, line, why);
    return error_set(file->err, ERR_INVALID, "%s: %s", file->path, why);
}

static enum error_code parse_file(struct config_file *file, const char *text)
{
    struct config_trouble trouble;
    char why[sizeof trouble.text + 64];
    int line = include_line(text);

    if (line)
        return refuse_file(file, line, "@include is not supported; put all settings into this file");
    if (config_read_string(&file->config, text))
        return ERR_OK;
    if (strstr(config_error_text(&file->config), "duplicate") && config_text_find_duplicate(text, &trouble))
        return refuse_file(file, trouble.line, trouble.text);
    if (config_text_explain(text, &trouble)) {
        snprintf(why, sizeof why, "syntax error: %s", trouble.text);
        return refuse_file(file, trouble.line, why);
    }
    snprintf(why, sizeof why, "%s; see mha4rdb.conf(5) for the syntax", config_error_text(&file->config));
    return refuse_file(file, config_error_line(&file->config), why);
}

enum error_code config_file_open(struct config_file *file, const char *path, struct error *err)
{
    return config_file_open_large(file, path, 1, err);
}

enum error_code config_file_open_large(struct config_file *file, const char *path, unsigned mb_max,
                                       struct error *err)
{
    struct config_trouble trouble;
    enum error_code code;
    size_t size;
    char *text, *normalised;

    *file = (struct config_file){.path = path, .err = err, .shows = show_on, .strict = all_strict};
    config_init(&file->config);
    text = read_text(path, (size_t)mb_max * MB, &size);
    if (!text) {
        file->failed = true;
        if (errno == EFBIG)
            return error_set(err, ERR_IO, "%s: cannot be read: it is too large; the limit is %u MB", path,
                             mb_max);
        if (errno == EACCES)
            return error_set(err, ERR_IO,
                             "%s: cannot be read: %s; let the user of this program read it: chmod 0644 %s",
                             path, strerror(errno), PASTED(SHELL, path));
        return error_set(
            err, ERR_IO,
            "%s: cannot be read: %s; create it (see the samples in /usr/share/mha4rdb/samples) or "
            "name another file with -c",
            path, strerror(errno));
    }
    if (config_text_check_encoding(text, size, &trouble)) {
        code = refuse_file(file, trouble.line, trouble.text);
    } else {
        normalised = config_text_normalise(text);
        code = normalised ? parse_file(file, normalised)
                          : refuse_file(file, 0, "out of memory while reading it");
        free(normalised);
    }
    free(text);
    return code;
}

/* It replaces any later problem, which it may have caused. */
static void report_stray(struct config_file *file)
{
    const char *name = config_setting_name(file->stray), *at = file->places.data;
    char start[128], places[256] = "";

    snprintf(start, sizeof start, "\n%s ", name ? name : "");
    while (at && (at = strstr(at, start))) {
        int length;

        at += strlen(start);
        length = (int)strcspn(at, ";");
        text_append(places, sizeof places, length ? "%sin \"%.*s\"" : "%sat the top level%.*s",
                    places[0] ? " or " : "", length, at);
    }
    file->failed = false;
    if (places[0])
        config_fail(file, file->stray, "\"%s\" is not a known setting here; it belongs %s", name, places);
    else
        config_fail(file, file->stray,
                    "\"%s\" is not a known setting; remove it or correct its spelling, see mha4rdb.conf(5)",
                    name ? name : "(unnamed)");
}

enum error_code config_file_close(struct config_file *file)
{
    if (file->stray)
        report_stray(file);
    text_free(&file->places);
    if (file->warned)
        has_warned = true;
    if (file->shows && !file->failed)
        fprintf(show_on, "# %s\n%s%s", file->path, file->shown.data ?: "",
                file->shown.failed ? "# incomplete: out of memory\n" : "");
    text_free(&file->shown);
    config_destroy(&file->config);
    return !file->failed ? ERR_OK : file->err ? file->err->code : ERR_INVALID;
}

static bool print_setting(const config_setting_t *setting, FILE *out)
{
    int type = setting ? config_setting_type(setting) : CONFIG_TYPE_NONE;

    if (type == CONFIG_TYPE_STRING)
        return fprintf(out, "%s\n", config_setting_get_string(setting)) > 0;
    if (type == CONFIG_TYPE_BOOL)
        return fprintf(out, "%s\n", config_setting_get_bool(setting) ? "true" : "false") > 0;
    return (type == CONFIG_TYPE_INT || type == CONFIG_TYPE_INT64) &&
           fprintf(out, "%lld\n", config_setting_get_int64(setting)) > 0;
}

static bool print_despite_troubles(const char *path, const char *key, FILE *out)
{
    const char *dot = strchr(key, '.'), *value;
    struct text alone = {0};
    size_t size, length;
    char group[64], *text = read_text(path, MB, &size);
    config_t config;
    bool printed;

    snprintf(group, sizeof group, "%.*s", dot ? (int)(dot - key) : 0, key);
    value = text ? config_text_find_string(text, group, dot ? dot + 1 : key, &length) : NULL;
    if (value)
        text_add(&alone, "value = %.*s;\n", (int)length, value);
    config_init(&config);
    printed = value && !alone.failed && !include_line(alone.data) &&
              config_read_string(&config, alone.data) && print_setting(config_lookup(&config, "value"), out);
    config_destroy(&config);
    text_free(&alone);
    free(text);
    return printed;
}

bool config_print_value(const char *path, const char *key, FILE *out, struct error *err)
{
    struct config_file file;
    bool printed;

    *err = (struct error){0};
    if (config_file_open(&file, path, err) == ERR_OK)
        printed = print_setting(config_lookup(&file.config, key), out);
    else
        printed = print_despite_troubles(path, key, out);
    config_file_close(&file);
    return printed;
}

const config_setting_t *config_place(const config_setting_t *group, const char *key)
{
    const config_setting_t *setting = config_setting_get_member(group, key);

    return setting ? setting : group;
}

void config_fail(struct config_file *file, const config_setting_t *at, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list args;

    if (file->failed)
        return;
    file->failed = true;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (at && config_setting_source_line(at) > 0)
        error_set(file->err, ERR_INVALID, "%s:%d: %s", file->path, (int)config_setting_source_line(at), text);
    else
        error_set(file->err, ERR_INVALID, "%s: %s", file->path, text);
}

void config_warn(struct config_file *file, const config_setting_t *at, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list args;

    if (file->failed || has_warned)
        return;
    file->warned = true;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    log_warning("%s:%d: %s", file->path, (int)config_setting_source_line(at), text);
}

static void note_places(struct config_file *file, const config_setting_t *group, const char *const *known)
{
    const config_setting_t *parent = config_setting_parent(group);
    const char *name = config_setting_name(parent && config_setting_is_list(parent) ? parent : group);
    char end[128];

    snprintf(end, sizeof end, " %s;", name ? name : "");
    if (file->places.data && strstr(file->places.data, end))
        return;
    for (; *known; known++)
        text_add(&file->places, "\n%s%s", *known, end);
}

void config_find_stray(struct config_file *file, const config_setting_t *group, const char *const *known)
{
    note_places(file, group, known);
    for (int i = 0; !file->failed && !file->stray && i < config_setting_length(group); i++) {
        const config_setting_t *setting = config_setting_get_elem(group, (unsigned)i);
        const char *name = config_setting_name(setting);
        unsigned k = 0;
        while (known[k] && (!name || strcmp(known[k], name) != 0))
            k++;
        if (!known[k])
            file->stray = setting;
    }
}

bool config_parse_address(const char *text, char *host, size_t host_size, unsigned *port)
{
    const char *colon = strrchr(text, ':');
    const char *start = text;
    size_t length;
    char *end;
    unsigned long value;

    if (!colon || colon == text || colon[1] < '0' || colon[1] > '9')
        return false;
    length = (size_t)(colon - text);
    if (text[0] == '[') {
        if (colon[-1] != ']' || length < 3)
            return false;
        start = text + 1;
        length -= 2;
    } else if (memchr(text, ':', length)) {
        return false;
    }
    value = strtoul(colon + 1, &end, 10);
    if (*end != '\0' || value > 65535 || length >= host_size)
        return false;
    memcpy(host, start, length);
    host[length] = '\0';
    *port = (unsigned)value;
    return true;
}
