#include <string.h>

#include "client/ctl/ctl.h"
#include "client/ctl/table.h"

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

static enum ctl_exit show(struct ctl *ctl, int argc, char **argv)
{
    Mha__ControlReply *reply;
    enum ctl_exit result;

    if (!ctl_read_options(ctl, argc, argv, NULL))
        return CTL_USAGE;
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

/* NAME=VALUE, NAME = VALUE and NAME VALUE; `words` are changed. Returns how many of them it took, 0: the
 * value is missing. */
static int read_change(char **words, int count, Mha__ConfigChange *change)
{
    char *equals = strchr(words[0], '=');
    int used = 1;

    change->name = words[0];
    if (change->unset)
        return used;
    if (equals) {
        change->value = equals + 1;
        change->name[strcspn(change->name, "= \t")] = '\0';
    } else if (used < count && words[used][0] == '=') {
        change->value = words[used++] + 1;
    }
    if (change->value[0] == '\0' && used < count && strncmp(words[used], "--", 2) != 0)
        change->value = words[used++];
    return change->value[0] ? used : 0;
}

/* argv[0] is "set" or "unset"; the options come behind the settings. */
static enum ctl_exit change(struct ctl *ctl, int argc, char **argv)
{
    Mha__ConfigChange changes[CHANGES_MAX], *pointers[CHANGES_MAX];
    Mha__ConfigRequest config = MHA__CONFIG_REQUEST__INIT;
    bool unset = strcmp(argv[0], "unset") == 0, accept = false;
    const struct ctl_option options[] = {{.name = "accept-data-loss", .flag = &accept}, {0}};
    int at = 1, used = 1;

    for (; at < argc && argv[at][0] != '-' && used > 0 && config.n_changes < CHANGES_MAX; at += used) {
        Mha__ConfigChange *one = pointers[config.n_changes] = &changes[config.n_changes];

        config.n_changes++;
        mha__config_change__init(one);
        one->unset = unset;
        used = read_change(argv + at, argc - at, one);
    }
    if (config.n_changes == 0 || used == 0)
        return ctl_fail(
            ctl, CTL_USAGE, "mhactl config: use `mhactl config %s`%s; `mhactl config` lists the names\n",
            unset ? "unset NAME" : "set NAME=VALUE", used > 0 && at < argc ? ", with the options last" : "");
    argv[at - 1] = (char *)"config";
    if (!ctl_read_options(ctl, argc - at + 1, argv + at - 1, options))
        return CTL_USAGE;
    config.changes = pointers;
    config.accept_data_loss = accept;
    return ctl_command(ctl, &config.base, CTL_COMMAND_TIMEOUT_MS);
}

enum ctl_exit ctl_config(struct ctl *ctl, int argc, char **argv)
{
    if (argc > 1 && (strcmp(argv[1], "set") == 0 || strcmp(argv[1], "unset") == 0))
        return change(ctl, argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "show") == 0) {
        argv[1] = argv[0];
        return show(ctl, argc - 1, argv + 1);
    }
    return show(ctl, argc, argv);
}
