#include "kube/declared/state.h"

#include <string.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "common/base/text.h"
#include "common/status/json.h"
#include "kube/api/object.h"

#define SETTLE_US MS_TO_US(2000) /* after a failover the clients come first */
#define RETRY_US MS_TO_US(1000)
#define AGAIN_US MS_TO_US(20000)
#define DOUBLINGS_MAX 5

void declared_digest(const json_t *declared, char out[DECLARED_DIGEST_BYTES])
{
    json_auto_t *digest = json_object_size(declared) ? object_digest(declared) : NULL;

    snprintf(out, DECLARED_DIGEST_BYTES, "%s", object_text(digest, ""));
}

void declared_add_trouble(char troubles[DECLARED_TROUBLES_BYTES], const char *trouble)
{
    text_append(troubles, DECLARED_TROUBLES_BYTES, "%s%s", troubles[0] ? "; " : "", trouble);
}

json_t *declared_under_way(void)
{
    return declared_result(NULL, "under way", "");
}

json_t *declared_result(const json_t *before, const char *digest, const char *troubles)
{
    json_t *result = json_pack("{s:s}", "digest", digest);

    if (troubles[0] && json_equal(before, result))
        object_put(result, "failedOnce", json_true());
    else if (troubles[0])
        object_put(result, "trouble", text_to_json(troubles));
    return result;
}

bool declared_is_due(struct declared_schedule *schedule, bool primary, const char *wanted, uint64_t now_us)
{
    if (primary != schedule->primary || strcmp(wanted, schedule->wanted) != 0) {
        *schedule = (struct declared_schedule){.primary = primary,
                                               .due_us = schedule->primary ? 0 : now_us + SETTLE_US};
        snprintf(schedule->wanted, sizeof schedule->wanted, "%s", wanted);
    }
    return primary && now_us >= schedule->due_us;
}

void declared_ended(struct declared_schedule *schedule, bool succeeded, uint64_t now_us)
{
    if (succeeded)
        schedule->due_us = schedule->wanted[0] ? now_us + AGAIN_US : UINT64_MAX;
    else
        schedule->due_us = now_us + MIN(RETRY_US << MIN(schedule->failures, DOUBLINGS_MAX), AGAIN_US);
    schedule->failures = succeeded ? 0 : schedule->failures + 1;
}
