#include "client/setup/arbiter.h"

#include "client/setup/units.h"

enum error_code plan_arbiter(struct setup_plan *plan, const struct rendering *rendering, struct error *err)
{
    static const char *const programs[] = {"mha4rdb-arbiter.service", "mha4rdb-nodes.path", NULL};
    unsigned files = plan->count;
    enum error_code code = plan_file(plan, rendering, FILES_ARBITER, "arbiter.conf", render_arbiter,
                                     "the arbiter's configuration", NULL, err);

    if (code == ERR_OK && plan->count > files)
        plan_add_command(plan, STEP_COMMAND, "check the arbiter's configuration",
                         "runuser -u mha4rdb -- mha4rdb-arbiter -t");
    if (code == ERR_OK && plan->count > files && unit_is("mha4rdb-arbiter.service", "ActiveState", "active"))
        plan_add_command(plan, STEP_COMMAND, "it reads its file only at startup; no cluster is affected",
                         "systemctl restart mha4rdb-arbiter.service");
    if (code == ERR_OK)
        plan_enable(plan, programs, "start the service, now and at each boot");
    return code;
}
