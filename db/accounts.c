#include "db/accounts.h"

#include <string.h>

#include "common/base/quote.h"

#define FIRST_NODE "'mha4rdb_db1'"
#define SECOND_NODE "'mha4rdb_db2'"
#define CREATE_ROLE "CREATE ROLE "

/* In one pass, so that no value is taken for a hole. */
static void fill_holes(const struct db_accounts *accounts, const char *node_account, const char *at,
                       const char *end, struct text *out)
{
    const struct {
        const char *example, *value;
    } holes[] = {{"'password one'", accounts->agent_password},
                 {"'password two'", accounts->replication_password},
                 {"'192.0.2.%'", accounts->hosts},
                 {ACCOUNTS_SYSTEM_USER, accounts->system_user},
                 {FIRST_NODE, node_account},
                 {0}},
      *hole;

    while (at < end) {
        for (hole = holes; hole->example && !(hole->value && text_after(at, hole->example));)
            hole++;
        if (hole->example)
            quote_add(out, accounts->quoting, hole->value);
        else
            text_add_bytes(out, at, 1);
        at += hole->example ? strlen(hole->example) : 1;
    }
}

static bool line_has(const char *line, const char *word)
{
    return memmem(line, strcspn(line, "\n"), word, strlen(word)) != NULL;
}

void db_accounts_render(const struct db_accounts *accounts, const char *sample, size_t size, struct text *out)
{
    for (const char *line = sample, *next; line < sample + size; line = next) {
        next = text_next_line(line);
        if (line_has(line, FIRST_NODE)) {
            while (next < sample + size && line_has(next, FIRST_NODE))
                next = text_next_line(next);
            for (const char *const *node = accounts->nodes; *node; node++)
                fill_holes(accounts, SPRINTF("mha4rdb_%s", *node), line, next, out);
        } else if (text_after(line, CREATE_ROLE)) {
            text_add(out, "ALTER ROLE ");
            fill_holes(accounts, NULL, line + strlen(CREATE_ROLE), next, out);
        } else if (!line_has(line, SECOND_NODE)) {
            fill_holes(accounts, NULL, line, next, out);
        }
    }
}
