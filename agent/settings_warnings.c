#include "agent/settings_warnings.h"

#include <string.h>

#define UNIT_BYTES 256

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0 ||
           strncmp(address, "[::1]", 5) == 0 || strncmp(address, "localhost:", 10) == 0;
}

/* Loopback is right where all nodes share a host, and harmless until there is a second server. */
static void check_host(struct config_file *file, const config_setting_t *database,
                       const struct agent_settings *settings)
{
    static const char problem[] =
        "from which other hosts cannot replicate; give the address at which they reach this server";
    unsigned remote = 0;

    if (!is_loopback(settings->database.host))
        return;
    for (unsigned i = 0; i < settings->group.node_count; i++)
        remote += !settings->group.nodes[i].arbiter && !is_loopback(settings->group.nodes[i].address);
    if (remote > 1)
        config_flag(file, config_place(database, "host"), "\"host\" is %s, %s", settings->database.host,
                    problem);
    else if (remote == 1)
        config_warn(file, config_place(database, "host"), "\"host\" is %s, %s", settings->database.host,
                    problem);
}

/* The last word of the next call of systemctl, without ".service". Returns what follows; NULL: no call. */
static const char *next_unit(const char *command, char unit[UNIT_BYTES])
{
    const char *call = strstr(command, "systemctl "), *end = call ? call + strcspn(call, ";&|>\n") : NULL;
    char *suffix;

    unit[0] = '\0';
    for (const char *word = call; word != end; word += strspn(word, " \t\"'")) {
        size_t length = strcspn(word, " \t\"';&|>\n");

        if (word[0] != '-' && word[length] != '>')
            snprintf(unit, UNIT_BYTES, "%.*s", (int)length, word);
        word += length;
    }
    if ((suffix = strstr(unit, ".service")))
        *suffix = '\0';
    return end;
}

/* A unit may have aliases, but two instances of one template are two servers. */
static void check_unit(struct config_file *file, const config_setting_t *database, const char *start,
                       const char *key, const char *command)
{
    char started[UNIT_BYTES], unit[UNIT_BYTES], problem[ERROR_TEXT_BYTES];
    const char *rest = next_unit(start, started);

    if (!rest || next_unit(rest, unit)) /* which of several is the server's is unknown */
        return;
    while ((command = next_unit(command, unit)) && strcmp(unit, started) == 0)
        continue;
    if (!command)
        return;
    snprintf(problem, sizeof problem,
             "\"%s\" names the unit %.100s, but \"start\" names %.100s; name the server's unit in both, or "
             "it cannot be fenced",
             key, unit, started);
    if (strncmp(unit, started, strcspn(started, "@") + 1) == 0)
        config_flag(file, config_place(database, key), "%s", problem);
    else
        config_warn(file, config_place(database, key), "%s", problem);
}

void agent_settings_warn(struct config_file *file, const struct agent_settings *settings)
{
    const config_setting_t *root = config_root_setting(&file->config);
    const config_setting_t *database = config_place(root, "database");
    const char *cluster = settings->group.cluster;

    if (strcmp(cluster, ".") == 0 || strcmp(cluster, "..") == 0)
        config_warn(
            file, config_place(root, "cluster"),
            "an arbiter cannot have a directory for a cluster named \"%s\"; give a new cluster another name",
            cluster);
    if (config_setting_get_member(root, "listen"))
        config_check_address(file, config_place(root, "listen"), settings->listen);
    check_host(file, database, settings);
    check_unit(file, database, settings->database.start, "stop", settings->database.stop);
    check_unit(file, database, settings->database.start, "kill", settings->database.kill);
}
