#include "client/setup/mysql/settings.h"

#include <stdlib.h>
#include <string.h>

#include "client/setup/vip/vips.h"
#include "common/base/edit.h"
#include "common/base/quote.h"

static const struct known {
    const char *name;
    const char *restart; /* why it cannot be done without; NULL: it is set while the server runs */
} known[] = {
    {"log_bin", "it has no binary log"},
    {"log_slave_updates", "it does not log what it replicates"},
    {"log_replica_updates", "it does not log what it replicates"},
    {"gtid_mode", "it has no GTIDs"},
    {"enforce_gtid_consistency", "it accepts statements without GTIDs"},
    {"server_id", NULL},
    {"sync_binlog", NULL},
    {"innodb_flush_log_at_trx_commit", NULL},
    {"binlog_format", NULL},
    {"gtid_strict_mode", NULL},
    {"binlog_expire_logs_seconds", NULL},
    {"max_binlog_size", NULL},
    {"max_relay_log_size", NULL},
    {"slave_connections_needed_for_purge", NULL},
    {"binlog_transaction_compression", NULL},
};

/* 128M is 134217728, 1 is ON. */
static unsigned long long parse_number(const char *value, bool *is_number)
{
    char *end;
    unsigned long long result = strtoull(value, &end, 10);

    *is_number = end != value && strlen(end) <= 1;
    if (*end == 'K' || *end == 'k')
        return result << 10;
    if (*end == 'M' || *end == 'm')
        return result << 20;
    if (*end == 'G' || *end == 'g')
        return result << 30;
    *is_number = *is_number && !*end;
    return result;
}

static const char *switch_as_number(const char *value)
{
    return strcasecmp(value, "ON") == 0 ? "1" : strcasecmp(value, "OFF") == 0 ? "0" : value;
}

static bool values_equal(const char *a, const char *b)
{
    bool numbers[2];
    unsigned long long x = parse_number(switch_as_number(a), &numbers[0]),
                       y = parse_number(switch_as_number(b), &numbers[1]);

    return numbers[0] && numbers[1] ? x == y : strcasecmp(a, b) == 0;
}

static void need_restart(struct text *restart, const char *reason)
{
    text_add(restart, "%s%s", restart->size ? ", " : "", reason);
}

void settings_check_families(const struct setup_spec *spec, struct server_facts *facts)
{
    if (!facts->listens_everywhere)
        return;
    if (!facts->wildcard_ipv6 && (spec->ipv6 || vips_have_family(spec, AF_INET6)))
        facts->deaf_to = "IPv6";
    /* MySQL's listener on "::" takes both families, and so does systemd's. */
    else if (!facts->wildcard_ipv4 && spec->server == &db_mariadb &&
             server_variable_is(facts, "bind_address", "::") &&
             (!spec->ipv6 || vips_have_family(spec, AF_INET)))
        facts->deaf_to = "IPv4";
    facts->listens_everywhere = !facts->deaf_to;
}

/* Clients come by the virtual address, and other nodes by this host's. */
static void compare_address(const struct server_facts *facts, struct text *restart)
{
    char value[256];

    if (facts->listens_everywhere)
        return;
    if (facts->deaf_to) {
        need_restart(restart, "it does not listen on ");
        text_add(restart, "%s", facts->deaf_to);
        return;
    }
    if (server_variable_is(facts, "skip_networking", "ON")) {
        need_restart(restart, "it does not listen on the network");
        return;
    }
    server_variable(facts, "bind_address", value, sizeof value);
    if (value[0] && !strchr(value, '*') && !strstr(value, "0.0.0.0") && !strstr(value, "::"))
        need_restart(restart, "it listens on only one address");
    else if (strcmp(value, "::1") == 0)
        need_restart(restart, "it accepts only local connections");
}

enum error_code settings_check_plugins(const struct db_profile *server, const struct server_facts *facts,
                                       struct error *err)
{
    bool master = server_has_value(facts, "rpl_semi_sync_master_enabled");
    bool slave = server_has_value(facts, "rpl_semi_sync_slave_enabled");

    if (server != &db_mysql || (!master && !slave))
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "this server has the old semi-sync plugins, which keep rpl_semi_sync_source and "
        "rpl_semi_sync_replica from loading. Remove them and their options from its option files and SET "
        "PERSIST; then run this (if it is a replica, first stop its receiver and turn super_read_only "
        "off):%s%s",
        master ? " UNINSTALL PLUGIN rpl_semi_sync_master;" : "",
        slave ? " UNINSTALL PLUGIN rpl_semi_sync_slave;" : "");
}

/* The option file loads them at the next start. A server that nobody uses yet is restarted; elsewhere they
 * are installed while it serves: not logged, for no server may have a transaction that another one lacks, and
 * on a closed server, too. */
static void compare_plugins(const struct server_facts *facts, struct text *now, struct text *restart)
{
    static const struct {
        const char *variable, *name, *library;
    } plugins[] = {
        {"rpl_semi_sync_source_enabled", "rpl_semi_sync_source", "semisync_source.so"},
        {"rpl_semi_sync_replica_enabled", "rpl_semi_sync_replica", "semisync_replica.so"},
        {"clone_max_concurrency", "clone", "mysql_clone.so"},
    };
    struct text missing = {0};

    for (unsigned i = 0; i < sizeof plugins / sizeof plugins[0]; i++)
        if (!server_has_value(facts, plugins[i].variable))
            text_add(&missing, "INSTALL PLUGIN %s SONAME %s;\n", plugins[i].name,
                     QUOTED(MYSQL_STRING, plugins[i].library));
    if (missing.size && !facts->databases)
        need_restart(restart, "it has not loaded the plugins for semi-synchronous replication and cloning");
    else if (missing.size)
        text_add(now,
                 "SET @closed = @@GLOBAL.super_read_only;\nSET GLOBAL super_read_only = OFF;\n"
                 "SET SESSION sql_log_bin = 0;\n%sSET SESSION sql_log_bin = 1;\n"
                 "SET GLOBAL super_read_only = @closed;\n",
                 missing.data);
    now->failed = now->failed || missing.failed;
    text_free(&missing);
}

/* Likewise MariaDB's guard. A server that cannot load it is
 * set up all the same, and `mhactl check` says why. mysql.plugin is not to name it after `mhactl leave`. */
static void load_guard(struct text *now)
{
    text_add(now,
             "DELIMITER //\n"
             "BEGIN NOT ATOMIC\n"
             "DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN END;\n"
             "INSTALL SONAME 'mha4rdb_guard.so';\n"
             "SET STATEMENT sql_log_bin = 0 FOR DELETE FROM mysql.plugin WHERE dl = 'mha4rdb_guard.so';\n"
             "END//\n"
             "DELIMITER ;\n");
}

/* Many a replica is open, and its clients read only. In a cluster that would be a second writer. */
static void close_replica(const struct db_profile *server, const struct server_facts *facts, struct text *now)
{
    const char *name = server == &db_mariadb ? "read_only" : "super_read_only";

    if (facts->replicates && server_variable_is(facts, name, "OFF"))
        text_add(now, "SET GLOBAL %s = 1;\n", name);
}

/* NULL: it is set while the server runs. */
static const char *reason_to_restart(const struct known *setting, const struct db_profile *server,
                                     const struct server_facts *facts)
{
    if (server == &db_mysql && facts->replicates && strcmp(setting->name, "binlog_format") == 0)
        return "its binlog_format cannot be changed while it replicates";
    return setting->restart;
}

void settings_compare(const char *options, const struct db_profile *server, const struct server_facts *facts,
                      struct text *now, struct text *restart)
{
    for (unsigned i = 0; i < sizeof known / sizeof known[0]; i++) {
        const struct known *setting = &known[i];
        const char *reason = reason_to_restart(setting, server, facts);
        char wanted[SETUP_PATH_BYTES], value[SETUP_PATH_BYTES];
        bool is_number;

        if (!option_get(options, setting->name, wanted, sizeof wanted))
            continue;
        if (strcmp(setting->name, "log_bin") == 0)
            snprintf(wanted, sizeof wanted, "ON");
        server_variable(facts, setting->name, value, sizeof value);
        if (!value[0] || values_equal(value, wanted))
            continue;
        if (reason) {
            need_restart(restart, reason);
            continue;
        }
        parse_number(switch_as_number(wanted), &is_number);
        if (is_number)
            text_add(now, "SET GLOBAL %s = %llu;\n", setting->name,
                     parse_number(switch_as_number(wanted), &is_number));
        else
            text_add(now, "SET GLOBAL %s = %s;\n", setting->name, QUOTED(MYSQL_STRING, wanted));
    }
    compare_address(facts, restart);
    if (server == &db_mysql)
        compare_plugins(facts, now, restart);
    else if (facts->lacks_guard && strstr(options, "mha4rdb_guard"))
        load_guard(now);
    close_replica(server, facts, now);
}
