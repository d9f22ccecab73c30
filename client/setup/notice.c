#include "client/setup/notice.h"

#include <stdarg.h>
#include <string.h>

#include "common/base/edit.h"

#define COLUMNS 100

void plan_notice(struct setup_plan *plan, const char *format, ...)
{
    char item[1024];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(item, sizeof item, format, arguments);
    va_end(arguments);
    text_add(&plan->notices, "%s\n", item);
    plan->failed = plan->failed || plan->notices.failed;
}

static bool variable_becomes(const char *options, const struct server_facts *facts, const char *name,
                             const char *expected)
{
    char value[64];

    return option_get(options, name, value, sizeof value) &&
           strcasecmp(strcmp(value, "1") == 0 ? "ON" : value, expected) == 0 &&
           !server_variable_is(facts, name, expected);
}

void notice_options(struct setup_plan *plan, const char *options, const struct server_facts *facts)
{
    bool logs = server_variable_is(facts, "log_bin", "ON");

    if (!facts->listens_everywhere)
        plan_notice(plan,
                    "The server will listen on all of this host's addresses, on port %u. Check your "
                    "firewall, and the accounts that may log in from any host.",
                    plan->carried_port ? plan->carried_port : plan->host.port);
    if (!logs && !server_variable_is(facts, "log_bin_trust_function_creators", "ON"))
        plan_notice(plan, "The binary log will be on, so creating a trigger or a function without SUPER will "
                          "fail with error 1419 (or 1418). Existing ones keep working. To allow it, set "
                          "log_bin_trust_function_creators=1 in the server's options on every database host; "
                          "do not grant SUPER.");
    if (logs && variable_becomes(options, facts, "binlog_format", "ROW"))
        plan_notice(plan, "The binary log will record rows instead of statements, and may grow faster.");
    if (variable_becomes(options, facts, "enforce_gtid_consistency", "ON"))
        plan_notice(plan, "GTIDs will be enforced: a transaction that changes both InnoDB and "
                          "non-transactional tables can fail with error 1785.");
    if (variable_becomes(options, facts, "skip_name_resolve", "ON"))
        plan_notice(plan,
                    "From its next start the server will not resolve host names (skip_name_resolve). "
                    "Accounts must name addresses, and those at localhost work only through the socket.");
    if ((server_has_value(facts, "mysqlx_port") || !facts->asked) &&
        variable_becomes(options, facts, "mysqlx", "OFF"))
        plan_notice(plan, "From its next start the server will not accept X Protocol connections.");
    if (!logs || variable_becomes(options, facts, "sync_binlog", "ON") ||
        variable_becomes(options, facts, "innodb_flush_log_at_trx_commit", "ON"))
        plan_notice(plan, "Each commit will be synced to disk in two logs, which takes longer.");
}

/* Up to the end of its line, wrapped between words. */
static void print_item(const char *item, FILE *out)
{
    int column = fprintf(out, "  -");

    while (*item && *item != '\n') {
        int length = (int)strcspn(item, " \n");
        if (column + 1 + length > COLUMNS)
            column = fprintf(out, "\n   ") - 1;
        column += fprintf(out, " %.*s", length, item);
        item += length + (item[length] == ' ');
    }
    fputc('\n', out);
}

bool notice_print(const struct setup_plan *plan, FILE *out)
{
    const struct step *restart = NULL;

    for (unsigned i = 0; i < plan->count && plan->host.runs && !restart; i++)
        if (plan->steps[i].kind == STEP_RESTART)
            restart = &plan->steps[i];
    if (!restart && !plan->notices.size)
        return false;
    fprintf(out, "What changes for applications:\n");
    if (restart) {
        const char *reason = strstr(restart->why, ": ");
        char item[sizeof restart->why + 80];
        snprintf(item, sizeof item, "The server will be restarted, which closes all connections%s.",
                 reason ? reason : "");
        print_item(item, out);
    }
    for (const char *item = plan->notices.data; item && *item; item += strcspn(item, "\n") + 1)
        print_item(item, out);
    fputc('\n', out);
    fflush(out);
    return true;
}

void notice_print_poolers(const struct setup_spec *spec, const char *inviter, FILE *out)
{
    for (unsigned i = 0; spec->role == SETUP_DATABASE && i < spec->setting_count; i++)
        if (strcmp(spec->settings[i].name, "database.poolers") == 0)
            fprintf(out,
                    "Not brought along: the poolers' password, without which this host cannot pause or "
                    "resume them.\n"
                    "    Copy pooler_password_file (by default /etc/mha4rdb/pooler.password) from %s, as "
                    "root:mha4rdb with mode 0640.\n",
                    inviter);
}
