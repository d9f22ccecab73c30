#include "backup/mysql/needs.h"

#include <stdio.h>
#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,:;"

void needs_note(struct text *detail, const char *name, const char *value)
{
    char plain[4096] = "";

    while (*value) {
        size_t length = strcspn(value, "/;");

        length += value[length] != '\0';
        if (value[length - 1] != '/')
            text_append(plain, sizeof plain, "%.*s", (int)length, value);
        value += length;
    }
    text_add(detail, "%s%s=", detail->size ? " " : "", name);
    text_add_value(detail, plain);
}

static bool is_plain(const char *text)
{
    return text && text[strspn(text, PLAIN)] == '\0';
}

enum error_code needs_write_options(const char *detail, struct text *options, struct error *err)
{
    struct words words = {0};
    enum error_code code = words_read(&words, detail)
                               ? ERR_OK
                               : error_set(err, ERR_CORRUPT, "the copy's settings cannot be read");

    for (unsigned i = 0; code == ERR_OK && i < words.count; i++) {
        const struct word *word = &words.list[i];
        char quoted[80];

        snprintf(quoted, sizeof quoted, "'%.64s'", word->key);
        if (!is_plain(word->key) || !strstr(NEEDS_VARIABLES ", 'plugin_load_add'", quoted))
            continue;
        if (is_plain(word->value))
            text_add(options, "loose_%s=%s\n", word->key, word->value);
        else
            code = error_set(err, ERR_CORRUPT, "the copy's value of %s is not supported", word->key);
    }
    words_free(&words);
    return code;
}

enum error_code needs_check_version(const char *copied, bool mariadb, const char *program,
                                    const char *printed, struct error *err)
{
    const char *name = mariadb ? "MariaDB" : "MySQL", *found = strstr(printed, " Ver ");
    size_t series = strcspn(copied, ".");

    if (copied[series])
        series += 1 + strcspn(copied + series + 1, ".");
    found = found ? found + strlen(" Ver ") : "unknown";
    if (strncmp(found, copied, series + 1) == 0 && mariadb == (strstr(found, "MariaDB") != NULL))
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "the copy was made by %s %.*s, but the version of %s is %.*s; install %s %.*s, or name its folder "
        "with server_programs in backup.conf",
        name, (int)strcspn(copied, "-"), copied, program, (int)strcspn(found, " \n"), found, name,
        (int)series, copied);
}
