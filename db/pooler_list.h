/* pooler_list.h - the value of database.poolers: "192.0.2.50:6432, [2001:db8::50]:6432". Pure. */
#ifndef MHA_DB_POOLER_LIST_H
#define MHA_DB_POOLER_LIST_H

#include "common/base/error.h"

#define POOLERS_MAX 16
#define POOLER_HOST_BYTES 128
#define POOLER_USER "mha4rdb_pooler" /* one of PgBouncer's admin_users */

struct pooler_list {
    unsigned count;
    struct pooler_address {
        char host[POOLER_HOST_BYTES];
        unsigned port;
    } addresses[POOLERS_MAX];
};

/* Commas and blanks separate. ERR_INVALID names the entry that is wrong. */
enum error_code pooler_list_parse(const char *text, struct pooler_list *out, struct error *err);

#endif
