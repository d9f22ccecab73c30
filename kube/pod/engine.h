/* engine.h - what differs between the servers in a pod. */
#ifndef MHA_KUBE_POD_ENGINE_H
#define MHA_KUBE_POD_ENGINE_H

#include "db/catalogue.h"
#include "kube/pod/pod.h"

struct engine {
    const char *name; /* spec.engine */
    enum catalogue_server id;
    bool galera;
    const char *server, *client;
    const char *tools;        /* what else the image needs, separated by spaces; a|b is either */
    const char *backup_tools; /* and with spec.backup or spec.restore */
    const char *socket;
    const char *telltale; /* a file that only this server's data directory has */
    const char *settings_sample, *accounts_sample;
    const char *rebuild; /* that group of agent.conf; NULL: none */
    unsigned oldest;     /* as engine_read_version */
    int stop_signal;
};

extern const struct engine engines[]; /* the last has no name */

/* NULL: the spec names none, as an arbiter's does. */
const struct engine *engine_of(const json_t *spec);
/* Pure. The programs that the image needs, separated by spaces. The spec must name an engine. */
void engine_list_tools(const json_t *spec, char *names, size_t size);
/* Pure. From what `SERVER --version` printed: 8.4.3 is 80403, 17.2 is 170200. ERR_REFUSED: it is another
 * server, or too old. */
enum error_code engine_read_version(const struct engine *engine, const char *printed, unsigned *version,
                                    struct error *err);
/* PATH gets our programs, our scripts and the server's programs. MYSQL_HOME and MARIADB_PLUGIN_DIR, or PGDATA,
 * PGHOST and PGUSER, lead them to this pod's server. `engine` may be NULL. */
void engine_set_environment(const struct engine *engine);
/* kube_pod_read, engine_of and engine_set_environment. NULL: this is no database pod, which is logged. */
const struct engine *engine_enter(struct kube_pod *pod);

#endif
