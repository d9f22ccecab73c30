#include "common/status/json.h"
#include "common/status/tries.h"

/* The names are part of mhactl's interface, as those of status_json.c. */

static json_t *try_to_json(const Mha__TryResult *result)
{
    return json_pack("{s:o s:o s:o s:o s:o s:s s:o s:o s:o s:o s:o}", "name", text_to_json(result->name),
                     "promise", text_to_json(try_promise_of(result)), "node", text_or_null(result->node),
                     "subject", text_or_null(result->subject), "by", text_to_json(result->tried_by), "state",
                     try_state_name(try_judge(result)), "interval_ms", number_or_null(result->interval_ms),
                     "passed_ms_ago",
                     result->has_passed ? json_integer((json_int_t)result->unproven_ms) : json_null(),
                     "outcome", text_or_null(result->outcome), "failure", text_or_null(result->failure),
                     "remedy", text_or_null(result->remedy));
}

json_t *tries_to_json(const Mha__StatusReply *status)
{
    json_t *array = json_array();

    for (size_t i = 0; i < status->n_tries; i++)
        json_array_append_new(array, try_to_json(status->tries[i]));
    return array;
}
