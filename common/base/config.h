/* config.h - reading libconfig files so that every mistake is named with file, line and remedy.
 *
 * A reader walks its own settings one by one; config_finish_group then reports the first setting in the group
 * that was not read (a wrong key). The first problem sticks: later calls do nothing, so a reader can ask for
 * everything and check the error once. */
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
    struct config_shown *shown; /* config_show; NULL: not asked for */
    bool strict;                /* see config_flag */
    bool warned;
    const config_setting_t *stray; /* the first unknown setting; NULL: none */
    struct text places;            /* "\nkey group;" for the keys that config_finish_group was given */
};

/* From now on files are opened `strict`: for -t. */
void config_be_strict(void);

/* From now on each file that is closed without a problem is printed to `out` with the settings in force, as a
 * file that sets them, the defaults marked. Of a password or a key that is the path of its file. */
void config_show(FILE *out);
/* What is in force where a reader takes another default than it has named: "listen = VALUE". */
void config_show_default(struct config_file *file, const config_setting_t *group, const char *key,
                         const char *value);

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

/* Required when `fallback` is NULL (strings) or `required`. The text is copied into `out`; too long is an
 * error. */
void config_get_string(struct config_file *file, const config_setting_t *group, const char *key,
                       const char *fallback, char *out, size_t size);
void config_get_int(struct config_file *file, const config_setting_t *group, const char *key, bool required,
                    long long fallback, long long least, long long most, long long *out);
/* One that is not required; `fallback` after a problem, too. */
unsigned config_get_unsigned(struct config_file *file, const config_setting_t *group, const char *key,
                             unsigned fallback, unsigned least, unsigned most);
void config_get_bool(struct config_file *file, const config_setting_t *group, const char *key, bool fallback,
                     bool *out);
/* The key "log_level" of every program; "info" when it is absent. */
void config_get_log_level(struct config_file *file, const config_setting_t *group, enum log_level *out);
/* A `{...}` group or a `(...)` list; NULL when absent (an error if required) or of another type (an error).
 */
config_setting_t *config_get_group(struct config_file *file, const config_setting_t *group, const char *key,
                                   bool required);
config_setting_t *config_get_list(struct config_file *file, const config_setting_t *group, const char *key,
                                  bool required);
/* An optional `[...]` or `(...)` of strings, or a single one; NULL when absent or of another type (an error). */
const config_setting_t *config_get_strings(struct config_file *file, const config_setting_t *group,
                                           const char *key);
unsigned config_strings_count(const config_setting_t *strings); /* 0 for NULL */
const char *config_strings_at(const config_setting_t *strings, unsigned i);

/* `known` is a NULL-terminated list of the keys that this group may have. Reading goes on after an unknown one, so that config_file_close can say where it belongs. */
void config_finish_group(struct config_file *file, const config_setting_t *group, const char *const *known);

/* "a.b.c.d:port" or "[v6]:port" or "name:port". */
bool config_parse_address(const char *text, char *host, size_t host_size, unsigned *port);

/* Flags an address whose host is neither a name nor a plainly written number. config_address.c */
void config_check_address(struct config_file *file, const config_setting_t *at, const char *address);

#endif
