#include <string.h>

#include "client/ctl/table.h"
#include "client/ctl/verbs.h"

#define CHANGES_MAX 16

static void print_settings(const struct ctl *ctl, const Mha__StatusReply *status)
{
    static const char *const headings[] = {"SETTING", "IN FORCE", "SET BY", "AGENT.CONF"};
    static struct table table;

    table_start(&table, 4, headings);
    for (size_t i = 0; i < status->n_settings; i++) {
        const Mha__SettingStatus *setting = status->settings[i];
        /* One timeout follows the other. */
        bool replicated = setting->replicated || strcmp(setting->value, setting->file_value) != 0;

        table_add_row(&table);
        table_set(&table, 0, CTL_PLAIN, "%s", setting->name);
        table_set(&table, 1, CTL_BOLD, "%s", setting->value);
        table_set(&table, 2, replicated ? CTL_YELLOW : CTL_PLAIN, "%s",
                  replicated ? "mhactl config" : "agent.conf");
        table_set(&table, 3, CTL_PLAIN, "%s", setting->file_value);
    }
    table_print(&table, ctl);
}

static enum ctl_exit show_settings(struct ctl *ctl, const struct command_line *line)
{
    Mha__ControlReply *reply;
    enum ctl_exit result;

    (void)line;
    result = ctl_ask_status(ctl, "", STATUS_AS_KNOWN, &reply);
    if (result != CTL_OK)
        return result;
    if (reply->status->n_settings == 0) {
        fprintf(ctl->err, "mhactl config: %s\n",
                status_is_arbiters(reply->status) ? "an arbiter has no such settings; ask a database host"
                                                  : "the agent is running an older version; restart it");
        result = CTL_REFUSED;
    } else if (ctl->json) {
        result = ctl_print_json(ctl, settings_to_json(reply->status));
    } else {
        print_settings(ctl, reply->status);
    }
    control_client_reply_free(reply);
    return result;
}

/* NAME=VALUE, NAME = VALUE and NAME VALUE. Returns how many of `words` it took, 0: the value is missing. */
static int read_assignment(char **words, int count, char **value)
{
    char *equals = strchr(words[0], '=');
    int used = 1;

    *value = (char *)"";
    if (equals)
        *value = equals + 1;
    else if (used < count && words[used][0] == '=')
        *value = words[used++] + 1;
    if (**value == '\0' && used < count && strncmp(words[used], "--", 2) != 0)
        *value = words[used++];
    return **value ? used : 0;
}

/* A value may begin with a dash. 0 if one is missing. */
static int count_assignments(int argc, char **argv)
{
    int at = 0, used;
    char *value;

    for (unsigned i = 0; i < CHANGES_MAX && at < argc && argv[at][0] != '-'; i++, at += used)
        if ((used = read_assignment(argv + at, argc - at, &value)) == 0)
            return 0;
    return at;
}

static int count_names(int argc, char **argv)
{
    int at = 0;

    while (at < CHANGES_MAX && at < argc && argv[at][0] != '-')
        at++;
    return at;
}

static enum ctl_exit change_settings(struct ctl *ctl, const struct command_line *line, bool unset)
{
    Mha__ConfigChange changes[CHANGES_MAX], *pointers[CHANGES_MAX];
    Mha__ConfigRequest config = MHA__CONFIG_REQUEST__INIT;

    for (int at = 0; at < line->word_count; config.n_changes++) {
        Mha__ConfigChange *one = pointers[config.n_changes] = &changes[config.n_changes];

        mha__config_change__init(one);
        one->name = line->words[at];
        one->unset = unset;
        at += unset ? 1 : read_assignment(line->words + at, line->word_count - at, &one->value);
        if (!unset && strchr(one->name, '='))
            one->name[strcspn(one->name, "= \t")] = '\0';
    }
    config.changes = pointers;
    config.accept_data_loss = option_is_given(line, "accept-data-loss");
    return ctl_command(ctl, &config.base, CTL_COMMAND_TIMEOUT_MS);
}

static enum ctl_exit set_settings(struct ctl *ctl, const struct command_line *line)
{
    return change_settings(ctl, line, false);
}

static enum ctl_exit unset_settings(struct ctl *ctl, const struct command_line *line)
{
    return change_settings(ctl, line, true);
}

static const struct usage show_usage = {
    .name = "config show",
    .purpose = "list the settings that can change while the cluster runs; the default",
    .examples = {"config show"},
};
static const struct ctl_verb config_show = {&show_usage, VERB_ASKS, .run = show_settings};

static const struct usage_option change_options[] = {
    {"accept-data-loss", .help = "needed if durability may become \"available\""}, {0}};

static const struct usage set_usage = {
    .name = "config set",
    .purpose = "change settings on all database hosts; this overrides agent.conf",
    .words = {{.value = "NAME=VALUE...",
               .help = "`mhactl config` lists the names; a time may end in ms, s or min"}},
    .lacking = "use `mhactl config set NAME=VALUE`, with the options last; `mhactl config` lists the names",
    .count_words = count_assignments,
    .options = change_options,
    .examples = {"config set rejoin=auto switchover_timeout_ms=20s"},
};
static const struct ctl_verb config_set = {&set_usage, VERB_ASKS, .run = set_settings};

static const struct usage unset_usage = {
    .name = "config unset",
    .purpose = "return to the values in each host's agent.conf",
    .words = {{.value = "NAME..."}},
    .lacking = "use `mhactl config unset NAME`, with the options last; `mhactl config` lists the names",
    .count_words = count_names,
    .options = change_options,
    .examples = {"config unset rejoin"},
};
static const struct ctl_verb config_unset = {&unset_usage, VERB_ASKS, .run = unset_settings};

static const struct ctl_verb *const commands[] = {&config_show, &config_set, &config_unset, NULL};
static const struct usage usage = {.name = "config",
                                   .purpose = "show or change the settings of the running cluster"};
const struct ctl_verb ctl_config = {&usage, VERB_ASKS, .run = show_settings, .commands = commands};
