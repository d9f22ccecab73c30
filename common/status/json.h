/* json.h - replies as JSON, under the names that mhactl(1) documents.
 *
 * Each function returns a new reference; NULL: no memory. */
#ifndef MHA_STATUS_JSON_H
#define MHA_STATUS_JSON_H

#include <jansson.h>
#include <stdbool.h>

#include "control.pb-c.h"

#define STATUS_JSON_FLAGS JSON_INDENT(2)

json_t *status_to_json(const Mha__StatusReply *status);
json_t *history_to_json(const Mha__StatusReply *status);
json_t *backup_to_json(const Mha__StatusReply *status);
json_t *jobs_summary_to_json(const Mha__JobsSummary *jobs); /* null for NULL */
json_t *tries_to_json(const Mha__StatusReply *status);
json_t *members_to_json(const Mha__StatusReply *status);
json_t *settings_to_json(const Mha__StatusReply *status);
json_t *setting_value_json(const char *value); /* a number where it is one */
json_t *finding_to_json(const Mha__Finding *finding);
json_t *check_to_json(const Mha__ControlReply *reply);
bool check_is_fatal(const Mha__ControlReply *reply);
/* In a cluster without sites these two add nothing. */
void site_add_to_json(const Mha__StatusReply *status, const Mha__NodeStatus *node, json_t *object);
void sites_add_to_json(const Mha__StatusReply *status, json_t *object);
json_t *text_to_json(const char *text); /* a string of any bytes */

static inline json_t *text_or_null(const char *text)
{
    return text[0] ? text_to_json(text) : json_null();
}

static inline json_t *number_or_null(uint64_t value)
{
    return value ? json_integer((json_int_t)value) : json_null();
}

#endif
