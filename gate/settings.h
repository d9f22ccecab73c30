/* settings.h - gate.conf, read whole before anything is opened; mha4rdb.conf(5) documents every key. */
#ifndef MHA_GATE_SETTINGS_H
#define MHA_GATE_SETTINGS_H

#include <stdbool.h>

#include "common/base/error.h"
#include "common/base/log.h"
#include "common/net/certificate.h"
#include "common/net/client_key.h"

#define GATE_USER "mha4rdb-gate"
#define GATE_LISTENERS_MAX 16 /* agent checks included */
#define GATE_TAGS_MAX 32
#define GATE_PATH_BYTES 256
#define GATE_TAG_BYTES 256
#define GATE_REVOKED_MAX 256

struct gate_listener_settings {
    char listen[64];              /* as in the file */
    char host[64];                /* a numeric address; "": all */
    unsigned port;                /* 1 .. 65535 */
    bool codes_only;              /* routes = "health" */
    char route[128];              /* answers every request, whatever its path; "": none */
    struct certificate_files tls; /* none: plain HTTP */
    char agent_check[64];         /* the health route of an agent check; "": HTTP */
};

struct gate_settings {
    char observe_socket[GATE_PATH_BYTES];
    char hooks_state[GATE_PATH_BYTES];
    struct gate_listener_settings remote; /* listen "": nobody asks from other machines */
    char client_key_file[GATE_PATH_BYTES];
    char remote_socket[GATE_PATH_BYTES];
    unsigned revoked_count;
    char revoked[GATE_REVOKED_MAX][CLIENT_NAME_BYTES];
    enum log_level log_level;
    unsigned listener_count;
    struct gate_listener_settings listeners[GATE_LISTENERS_MAX];
    char tag_texts[GATE_TAGS_MAX][GATE_TAG_BYTES];
    const char *tags[GATE_TAGS_MAX + 1]; /* "KEY=VALUE", NULL at the end */
};

/* ERR_INVALID or ERR_IO with "file:line: problem; remedy". */
enum error_code gate_settings_read(const char *path, struct gate_settings *out, struct error *err);

#endif
