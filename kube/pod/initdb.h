/* initdb.h - a new PostgreSQL data directory, made without huge pages.
 *
 * On a node that has them, a pod that has requested none can map them, and dies of SIGBUS at the first touch. */
#ifndef MHA_KUBE_POD_INITDB_H
#define MHA_KUBE_POD_INITDB_H

#include "common/base/error.h"

/* `version` as db_profile_number. `scratch` is a folder that may be made and written. ERR_REFUSED: a program
 * failed. ERR_IO. */
enum error_code initdb_run(unsigned version, const char *datadir, const char *scratch, struct error *err);

#endif
