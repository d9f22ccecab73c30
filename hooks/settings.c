#include "hooks/settings.h"

#include <string.h>
#include <sys/un.h>

#include "common/base/config.h"

static unsigned find(const char *const *names, unsigned count, const char *name)
{
    for (unsigned i = 1; i < count; i++)
        if (strcmp(names[i], name) == 0)
            return i;
    return 0;
}

static void read_hook(struct config_file *file, const config_setting_t *group, struct hook_settings *out)
{
    static const char *const keys[] = {"on", "run", "style", "timeout_ms", NULL};
    char on[32] = "", style[32] = "";

    config_get_string(file, group, "on", NULL, on, sizeof on);
    config_get_string(file, group, "run", NULL, out->run, sizeof out->run);
    config_get_string(file, group, "style", "", style, sizeof style);
    out->timeout_ms = config_get_unsigned(file, group, "timeout_ms", 10000, 100, 600000);
    config_finish_group(file, group, keys);
    if (file->failed)
        return;
    out->on = find(hook_names, HOOK_KINDS, on);
    out->style = find(hook_style_names, HOOK_STYLES, style);
    if (!out->on)
        config_fail(file, config_place(group, "on"),
                    "\"%s\" is not an event; write \"before_switchover\", \"failover_begun\", \"promoted\", "
                    "\"demoted\", \"fenced\" or \"failover_failed\"",
                    on);
    else if (!out->style && style[0])
        config_fail(file, config_place(group, "style"),
                    "\"%s\" is not a style; write \"patroni\", \"keepalived\", \"mha\", \"mha-stop\" or "
                    "\"mha-report\", or leave it out: the environment has all the details",
                    style);
    else if (!hook_event_has_words(out->on, out->style))
        config_fail(
            file, config_place(group, "style"),
            "the style \"%s\" does not support \"%s\"; remove the style: the environment has all the details",
            style, on);
    else if (out->run[0] != '/')
        config_fail(file, config_place(group, "run"),
                    "\"%s\" is not an absolute path; give a program's full path, without arguments",
                    out->run);
}

static void read_hooks(struct config_file *file, const config_setting_t *root, struct hooks_settings *out)
{
    const config_setting_t *list = config_get_list(file, root, "hooks", false);

    for (int i = 0; list && i < config_setting_length(list) && !file->failed; i++) {
        const config_setting_t *group = config_setting_get_elem(list, (unsigned)i);

        if (!config_setting_is_group(group))
            config_fail(file, group,
                        "each entry of \"hooks\" must be a group; write { on = \"promoted\"; run = "
                        "\"/path/to/it\"; }");
        else if (out->count == HOOKS_MAX)
            config_fail(file, group, "there are more than %d hooks; let one program call others", HOOKS_MAX);
        else
            read_hook(file, group, &out->list[out->count++]);
    }
    if (!file->failed && hooks_settings_time(out, HOOK_BEFORE_SWITCHOVER) > HOOKS_BEFORE_MS_MAX)
        config_fail(file, list,
                    "the hooks for \"before_switchover\" may take %u ms in total, but the limit is %u; "
                    "reduce their \"timeout_ms\"",
                    hooks_settings_time(out, HOOK_BEFORE_SWITCHOVER), HOOKS_BEFORE_MS_MAX);
}

static void read_socket(struct config_file *file, const config_setting_t *root, const char *key,
                        const char *fallback, char out[HOOKS_PATH_BYTES])
{
    config_get_string(file, root, key, fallback, out, HOOKS_PATH_BYTES);
    if (!file->failed && (out[0] != '/' || strlen(out) >= sizeof((struct sockaddr_un *)NULL)->sun_path))
        config_fail(file, config_place(root, key),
                    "\"%s\" is not a valid socket path; use the \"%s\" of agent.conf", out, key);
}

static void read_all(struct config_file *file, struct hooks_settings *out)
{
    static const char *const keys[] = {"hooks",       "observe_socket", "hooks_socket",
                                       "hooks_state", "log_level",      NULL};
    const config_setting_t *root = config_root_setting(&file->config);

    config_finish_group(file, root, keys);
    read_socket(file, root, "observe_socket", "/run/mha4rdb-observe/observe.sock", out->observe_socket);
    read_socket(file, root, "hooks_socket", "/run/mha4rdb-hooks/hooks.sock", out->hooks_socket);
    config_get_string(file, root, "hooks_state", HOOK_STATE_FILE, out->hooks_state, sizeof out->hooks_state);
    config_get_log_level(file, root, &out->log_level);
    read_hooks(file, root, out);
}

enum error_code hooks_settings_read(const char *path, struct hooks_settings *out, struct error *err)
{
    struct config_file file;

    memset(out, 0, sizeof *out);
    if (config_file_open(&file, path, err) == ERR_OK)
        read_all(&file, out);
    return config_file_close(&file);
}

unsigned hooks_settings_time(const struct hooks_settings *settings, enum hook_kind kind)
{
    unsigned ms = 0;

    for (unsigned i = 0; i < settings->count; i++)
        ms += settings->list[i].on == kind ? settings->list[i].timeout_ms : 0;
    return ms;
}
