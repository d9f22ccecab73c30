#include "common/status/json.h"

/* The names are part of mhactl's interface, as those of status_json.c. */

bool check_is_fatal(const Mha__ControlReply *reply)
{
    for (size_t i = 0; i < reply->n_findings; i++) {
        if (reply->findings[i]->fatal)
            return true;
    }
    return false;
}

json_t *finding_to_json(const Mha__Finding *finding)
{
    return json_pack("{s:o s:o s:o s:o s:o s:b}", "name", text_or_null(finding->name), "node",
                     text_or_null(finding->node), "subject", text_to_json(finding->subject), "problem",
                     text_to_json(finding->problem), "remedy", text_to_json(finding->remedy), "fatal",
                     finding->fatal);
}

json_t *check_to_json(const Mha__ControlReply *reply)
{
    json_t *array = json_array(), *advice = json_array();

    for (size_t i = 0; i < reply->n_findings; i++)
        json_array_append_new(array, finding_to_json(reply->findings[i]));
    for (size_t i = 0; i < reply->n_advice; i++)
        json_array_append_new(advice, text_to_json(reply->advice[i]));
    return json_pack("{s:o s:o s:b}", "findings", array, "advice", advice, "fatal", check_is_fatal(reply));
}
