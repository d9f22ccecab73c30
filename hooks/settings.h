/* settings.h - hooks.conf, read whole before anything is run; mha4rdb.conf(5) documents every key. */
#ifndef MHA_HOOKS_SETTINGS_H
#define MHA_HOOKS_SETTINGS_H

#include "common/base/error.h"
#include "common/base/log.h"
#include "hooks/event.h"

#define HOOKS_MAX 64
#define HOOKS_PATH_BYTES 256
/* All that run before one switchover: an operator waits, and so does mhactl. */
#define HOOKS_BEFORE_MS_MAX 30000u

struct hook_settings {
    enum hook_kind on;
    enum hook_style style;
    char run[HOOKS_PATH_BYTES];
    unsigned timeout_ms;
};

struct hooks_settings {
    char observe_socket[HOOKS_PATH_BYTES];
    char hooks_socket[HOOKS_PATH_BYTES];
    char hooks_state[HOOKS_PATH_BYTES];
    enum log_level log_level;
    unsigned count; /* 0: nothing is to be run */
    struct hook_settings list[HOOKS_MAX];
};

/* ERR_INVALID or ERR_IO with "file:line: problem; remedy". */
enum error_code hooks_settings_read(const char *path, struct hooks_settings *out, struct error *err);

/* How long all hooks of one kind may take together; 0: there is none. */
unsigned hooks_settings_time(const struct hooks_settings *settings, enum hook_kind kind);

#endif
