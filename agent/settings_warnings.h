/* settings_warnings.h - mistakes in agent.conf that releases accepted: config_warn and config_flag. */
#ifndef MHA_AGENT_SETTINGS_WARNINGS_H
#define MHA_AGENT_SETTINGS_WARNINGS_H

#include "agent/settings.h"

/* `settings` were read from `file` without a problem. */
void agent_settings_warn(struct config_file *file, const struct agent_settings *settings);

#endif
