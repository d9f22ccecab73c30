/* apply.h - carries out what is declared on this pod's server, through `mha4rdb-kube sql`. */
#ifndef MHA_KUBE_DECLARED_APPLY_H
#define MHA_KUBE_DECLARED_APPLY_H

#include "common/base/error.h"
#include "common/base/text.h"
#include "db/profile.h"
#include "kube/declared/state.h"

/* `arguments` are the dialect's. `database` "": the server's own. `answer` may be NULL. ERR_REFUSED has the server's message. */
enum error_code declared_run_client(const struct db_profile *engine, const char *const *arguments,
                                    const char *database, const char *sql, struct text *answer,
                                    struct error *err);
/* One statement of the dialect, with the fields of `item`, in a session of its own. */
enum error_code declared_run_statement(const struct db_profile *engine, const char *statement,
                                       const json_t *item, struct text *answer, struct error *err);
/* Tries every step (steps.h), logs those that changed something, and appends the failures to `troubles`. */
void declared_apply(const json_t *spec, const json_t *declared, const json_t *passwords,
                    char troubles[DECLARED_TROUBLES_BYTES]);

#endif
