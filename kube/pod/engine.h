/* engine.h - a pod's server, by its profile. */
#ifndef MHA_KUBE_POD_ENGINE_H
#define MHA_KUBE_POD_ENGINE_H

#include "db/profile.h"
#include "kube/pod/pod.h"

/* NULL: the spec names none, as an arbiter's does. */
const struct db_profile *engine_of(const json_t *spec);
const char *engine_socket(const struct db_profile *engine);
/* Pure. The programs that the image needs, separated by spaces. The spec must name an engine. */
void engine_list_tools(const json_t *spec, char *names, size_t size);
/* Pure. From what `SERVER --version` printed, as db_profile_number. ERR_REFUSED: it is another server, or
 * too old. */
enum error_code engine_read_version(const struct db_profile *engine, const char *printed, unsigned *version,
                                    struct error *err);
/* PATH gets our programs, our scripts and the server's programs. MYSQL_HOME and MARIADB_PLUGIN_DIR, or PGDATA,
 * PGHOST and PGUSER, lead them to this pod's server. `engine` may be NULL. */
void engine_set_environment(const struct db_profile *engine);
/* kube_pod_read, engine_of and engine_set_environment. NULL: this is no database pod, which is logged. */
const struct db_profile *engine_enter(struct kube_pod *pod);

#endif
