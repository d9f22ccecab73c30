#include "hooks/settings.h"

#include <string.h>
#include <sys/un.h>

#include "common/base/setting.h"

static unsigned find_name(const char *const *names, unsigned count, const char *name)
{
    for (unsigned i = 1; i < count; i++)
        if (strcmp(names[i], name) == 0)
            return i;
    return 0;
}

static void take_event(const struct setting_reading *at)
{
    struct hook_settings *out = at->record;

    out->on = find_name(hook_names, HOOK_KINDS, at->text);
    if (!out->on)
        setting_fail(at,
                     "\"%s\" is not an event; write \"before_switchover\", \"failover_begun\", \"promoted\", "
                     "\"demoted\", \"fenced\" or \"failover_failed\"",
                     at->text);
}

static void take_style(const struct setting_reading *at)
{
    struct hook_settings *out = at->record;

    out->style = find_name(hook_style_names, HOOK_STYLES, at->text);
    if (!out->style && at->text[0])
        setting_fail(at,
                     "\"%s\" is not a style; write \"patroni\", \"keepalived\", \"mha\", \"mha-stop\" or "
                     "\"mha-report\", or leave it out: the environment has all the details",
                     at->text);
    else if (!hook_event_has_words(out->on, out->style))
        setting_fail(
            at,
            "the style \"%s\" does not support \"%s\"; remove the style: the environment has all the details",
            at->text, hook_names[out->on]);
}

static void check_program(const struct setting_reading *at)
{
    if (at->text[0] != '/')
        setting_fail(at, "\"%s\" is not an absolute path; give a program's full path, without arguments",
                     at->text);
}

#define HOOK(member) SETTING_FIELD(struct hook_settings, member)
static const struct setting hook_rows[] = {
    {"on", SETTING_WORD, .size = 32, .flags = SETTING_REQUIRED, .check = take_event},
    {"run", SETTING_TEXT, HOOK(run), .flags = SETTING_REQUIRED, .check = check_program},
    {"style", SETTING_WORD, .size = 32, .check = take_style},
    {"timeout_ms", SETTING_NUMBER, HOOK(timeout_ms), .fallback = 10000, .min = 100, .max = 600000},
    {0},
};

static void read_hook(const struct setting_reading *at, const config_setting_t *group)
{
    struct hooks_settings *out = at->record;

    if (!config_setting_is_group(group))
        config_fail(at->file, group,
                    "each entry of \"hooks\" must be a group; write { on = \"promoted\"; run = "
                    "\"/path/to/it\"; }");
    else if (out->count == HOOKS_MAX)
        config_fail(at->file, group, "there are more than %d hooks; let one program call others", HOOKS_MAX);
    else
        settings_read(at->file, group, hook_rows, &out->list[out->count++]);
}

static void check_time_before_switchover(const struct setting_reading *at)
{
    unsigned ms = hooks_settings_time(at->record, HOOK_BEFORE_SWITCHOVER);

    if (ms > HOOKS_BEFORE_MS_MAX)
        setting_fail(at,
                     "the hooks for \"before_switchover\" may take %u ms in total, but the limit is %u; "
                     "reduce their \"timeout_ms\"",
                     ms, HOOKS_BEFORE_MS_MAX);
}

static void check_socket(const struct setting_reading *at)
{
    if (at->text[0] != '/' || strlen(at->text) >= sizeof((struct sockaddr_un *)NULL)->sun_path)
        setting_fail(at, "\"%s\" is not a valid socket path; use the \"%s\" of agent.conf", at->text,
                     at->row->key);
}

#define AT(member) SETTING_FIELD(struct hooks_settings, member)
static const struct setting rows[] = {
    {"observe_socket", SETTING_TEXT, AT(observe_socket), .text = "/run/mha4rdb-observe/observe.sock",
     .check = check_socket},
    {"hooks_socket", SETTING_TEXT, AT(hooks_socket), .text = "/run/mha4rdb-hooks/hooks.sock",
     .check = check_socket},
    {"hooks_state", SETTING_TEXT, AT(hooks_state), .text = HOOK_STATE_FILE},
    SETTING_LOG_LEVEL(struct hooks_settings),
    {"hooks", SETTING_LIST, .each = read_hook, .check = check_time_before_switchover},
    {.flags = SETTING_STRAYS_FIRST},
};

enum error_code hooks_settings_read(const char *path, struct hooks_settings *out, struct error *err)
{
    memset(out, 0, sizeof *out);
    return settings_read_file(path, rows, out, err);
}

unsigned hooks_settings_time(const struct hooks_settings *settings, enum hook_kind kind)
{
    unsigned ms = 0;

    for (unsigned i = 0; i < settings->count; i++)
        ms += settings->list[i].on == kind ? settings->list[i].timeout_ms : 0;
    return ms;
}
