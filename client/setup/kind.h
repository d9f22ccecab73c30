/* kind.h - the parts of a plan that each kind of server makes in its own way. ERR_REFUSED: the text says why,
 * and what to do. */
#ifndef MHA_CLIENT_SETUP_KIND_H
#define MHA_CLIENT_SETUP_KIND_H

#include "client/setup/plan.h"
#include "client/setup/render.h"

struct setup_kind {
    /* Setup and join. */
    enum error_code (*check)(const struct rendering *rendering, struct error *err); /* NULL: `prepare` does */
    enum error_code (*prepare)(struct setup_plan *plan, const struct rendering *rendering, struct error *err);
    /* Leaving: while the agent still runs; once it has stopped, with the text of its agent.conf; and once our
     * files are gone. `close` may fill in `facts` for `open`, which may be NULL. */
    enum error_code (*close)(struct setup_plan *plan, struct server_facts *facts, struct error *err);
    enum error_code (*release)(struct setup_plan *plan, const char *agent_conf, struct error *err);
    void (*open)(struct setup_plan *plan, const struct server_facts *facts);
    /* Why this cluster cannot verify certificates; NULL: it can. */
    const char *(*why_no_ca)(const struct setup_spec *spec);
    /* Setup and join, once the agent has been started. Either this or `prepare` may be NULL. */
    enum error_code (*finish)(struct setup_plan *plan, const struct rendering *rendering, struct error *err);
};

const struct setup_kind *setup_kind_of(const struct db_profile *profile);

#endif
