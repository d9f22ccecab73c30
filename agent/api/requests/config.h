/* config.h - `mhactl config`: requests to change the replicated settings (agent/cluster/dynamic.h), what
 * becomes of them, and the settings as the status lists them. */
#ifndef MHA_API_REQUESTS_CONFIG_H
#define MHA_API_REQUESTS_CONFIG_H

#include "agent/agent.h"

/* settings_describe of what is in force, with `nodes` as the file has them now: they count at the next start,
 * and `mhactl member save` writes them while the agent runs. */
void api_config_describe(const struct agent *agent, struct text *out);

/* What StatusReply.settings points to. */
struct config_status {
    Mha__SettingStatus settings[DYNAMIC_COUNT], *pointers[DYNAMIC_COUNT];
    char texts[DYNAMIC_COUNT][2][DYNAMIC_TEXT_BYTES];
};
void api_config_status(const struct agent *agent, struct config_status *storage, Mha__StatusReply *out);

#endif
