/* request.h - which calls of systemctl root makes for the agent's user, through mha4rdb-server.socket. Pure.
 *
 * polkit cannot grant this everywhere: before 0.106 it cannot tell one unit from another, and under SELinux its
 * rules cannot see which unit is the server's. main.c is both ends of the socket. */
#ifndef MHA_AGENT_SYSTEMCTL_REQUEST_H
#define MHA_AGENT_SYSTEMCTL_REQUEST_H

#include <stdbool.h>
#include <stddef.h>

#define SYSTEMCTL_SOCKET_UNIT "mha4rdb-server.socket"
/* What the caller's end prints before it leaves a request to polkit. */
#define SYSTEMCTL_SILENT SYSTEMCTL_SOCKET_UNIT " does not respond"
#define SYSTEMCTL_FORBIDDEN SYSTEMCTL_SOCKET_UNIT " does not allow"
/* A drop-in of this name, whatever it holds, allows a further unit. */
#define SYSTEMCTL_ALLOWING_DROP_IN "60-mha4rdb-allow.conf"

#define SYSTEMCTL_ARGUMENTS_MAX 12

struct systemctl_request {
    const char *verb;   /* "start", "stop" or "kill" */
    char unit[256];     /* ends with ".service" */
    char signal[32];    /* the whole option; "": none */
    const char *whom;   /* likewise; NULL: none */
    const char *mode;   /* only one that systemd refuses for the verb: see agent/api/tries/commands.h */
    bool does_not_wait; /* --no-block */
};

/* `line` has systemctl's arguments, with blanks between them. false: that is not one verb for one service, or it
 * has an option that is not known to be harmless. `out` does not point into `line`. */
bool systemctl_read_request(const char *line, struct systemctl_request *out);
/* The command that carries it out. It points into `request`. */
void systemctl_word_request(const struct systemctl_request *request,
                            const char *argv[SYSTEMCTL_ARGUMENTS_MAX]);
/* `drop_ins` is the unit's property DropInPaths. With "" only the units that are known by name are allowed. */
bool systemctl_is_allowed(const struct systemctl_request *request, const char *drop_ins);

#endif
