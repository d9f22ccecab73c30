/* config.h - reading libconfig files so that every mistake is named with file, line and remedy.
 *
 * The keys are read by tables (setting.h). The first problem sticks, and config_file_close returns it. */
#ifndef MHA_BASE_CONFIG_H
#define MHA_BASE_CONFIG_H

#include <libconfig.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "common/base/error.h"
#include "common/base/log.h"
#include "common/base/text.h"

struct config_file {
    config_t config;
    const char *path;
    struct error *err; /* the first problem */
    bool failed;
    bool shows;        /* config_show was called */
    struct text shown; /* what it is to print */
    int indent;        /* of the next line of that */
    bool strict;       /* see config_flag */
    bool warned;
    const config_setting_t *stray; /* the first unknown setting; NULL: none */
    struct text places;            /* "\nkey group;" for the keys that config_find_stray was given */
};

/* From now on files are opened `strict`: for -t. */
void config_be_strict(void);

/* From now on each file that is closed without a problem is printed to `out` with the settings in force, as a
 * file that sets them, the defaults marked. Of a password or a key that is the path of its file. */
void config_show(FILE *out);

/* ERR_IO: cannot be read; ERR_INVALID: syntax. Closed with config_file_close in every case. */
enum error_code config_file_open(struct config_file *file, const char *path, struct error *err);
/* The same for a file that may be larger than 1 MB. */
enum error_code config_file_open_large(struct config_file *file, const char *path, unsigned mb_max,
                                       struct error *err);
/* Returns the code of the first problem, also one of config_file_open. */
enum error_code config_file_close(struct config_file *file);

/* For scripts: prints the value that the file gives `key` ("data_dir", "database.kind") as one line, and
 * judges no other setting. A string is also found in a file with a syntax error, where it can be made out: a
 * server must be stopped safely while the file is being edited. Returns whether a value was printed;
 * err->code says what is wrong with the file either way. */
bool config_print_value(const char *path, const char *key, FILE *out, struct error *err);

/* For config_fail: the setting `key`, or the group if it has none. */
const config_setting_t *config_place(const config_setting_t *group, const char *key);
/* Records "path:line: problem; remedy" unless a problem is there already. `at` NULL: the whole file. */
void config_fail(struct config_file *file, const config_setting_t *at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* For what is probably a mistake, but can work. Logged only by the first reading that has any: programs read
 * their file again for each check. */
void config_warn(struct config_file *file, const config_setting_t *at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* For a mistake that a release accepted, and that must not keep its successor from starting: config_fail for
 * a `strict` file, otherwise config_warn. */
#define config_flag(file, ...) ((file)->strict ? config_fail : config_warn)(file, __VA_ARGS__)

/* `known` is a NULL-terminated list of the keys that this group may have. Any other is reported by
 * config_file_close, in place of a later problem. */
void config_find_stray(struct config_file *file, const config_setting_t *group, const char *const *known);

/* "a.b.c.d:port" or "[v6]:port" or "name:port". */
bool config_parse_address(const char *text, char *host, size_t host_size, unsigned *port);

/* Flags an address whose host is neither a name nor a plainly written number. config_address.c */
void config_check_address(struct config_file *file, const config_setting_t *at, const char *address);

#endif
