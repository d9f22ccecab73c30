/* names.h - accounts and tables as the servers' own lists spell them, which is not how a statement does. Pure. */
#ifndef MHA_DB_MYSQL_NAMES_H
#define MHA_DB_MYSQL_NAMES_H

#include "common/base/quote.h"

#define NAMES_BYTES 1024 /* more than any name takes */

struct account_name {
    char user[NAMES_BYTES], host[NAMES_BYTES]; /* a role has no host */
};

/* From 'user'@'host' of information_schema, where no quote in either part is escaped. */
struct account_name names_read_grantee(const char *grantee);
/* From user@host. */
struct account_name names_read_definer(const char *definer);

/* `add` is quote_add or quote_add_pasted. Returns `out`. */
const char *names_print_account(char out[SPRINTF_BYTES],
                                void (*add)(struct text *, enum quoting, const char *),
                                struct account_name account);
#define QUOTED_ACCOUNT(account) names_print_account((char[SPRINTF_BYTES]){0}, quote_add, account)
#define PASTED_ACCOUNT(account) names_print_account((char[SPRINTF_BYTES]){0}, quote_add_pasted, account)
#define PASTED_GRANTEE(grantee) PASTED_ACCOUNT(names_read_grantee(grantee))

#define QUOTED_TABLE(schema, table) SPRINTF("%s.%s", QUOTED(MYSQL_NAME, schema), QUOTED(MYSQL_NAME, table))
#define PASTED_TABLE(schema, table) SPRINTF("%s.%s", PASTED(MYSQL_NAME, schema), PASTED(MYSQL_NAME, table))

/* In place, from InnoDB's spelling for files: "@0p@002db" becomes "é-b". false: an @ that begins no code has stayed
 * as it was. */
bool names_decode_innodb(char *name);

#endif
