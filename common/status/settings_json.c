/* The settings that can be changed while the cluster runs, as JSON: for mhactl and the gate. */
#include <stdlib.h>
#include <string.h>

#include "common/status/json.h"

json_t *setting_value_json(const char *value)
{
    size_t digits = strspn(value, "0123456789");

    return digits > 0 && value[digits] == '\0' ? json_integer(strtoll(value, NULL, 10)) : text_to_json(value);
}

json_t *settings_to_json(const Mha__StatusReply *status)
{
    json_t *list = json_array();

    for (size_t i = 0; i < status->n_settings; i++) {
        const Mha__SettingStatus *setting = status->settings[i];
        json_array_append_new(list,
                              json_pack("{s:o s:o s:b s:o}", "name", text_to_json(setting->name), "value",
                                        setting_value_json(setting->value), "replicated", setting->replicated,
                                        "file_value", setting_value_json(setting->file_value)));
    }
    return list;
}
