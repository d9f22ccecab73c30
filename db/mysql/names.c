#include "db/mysql/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A user's name can have an @, a host's cannot. `quotes`: so many stand on either side of each part. */
static struct account_name split_account(const char *text, size_t quotes)
{
    const char *at = strrchr(text, '@') ?: strchr(text, '\0'), *host = at + (*at == '@');
    size_t user = (size_t)(at - text);
    struct account_name account = {0};

    if (user >= 2 * quotes)
        snprintf(account.user, sizeof account.user, "%.*s", (int)(user - 2 * quotes), text + quotes);
    if (strlen(host) >= 2 * quotes)
        snprintf(account.host, sizeof account.host, "%.*s", (int)(strlen(host) - 2 * quotes), host + quotes);
    return account;
}

struct account_name names_read_grantee(const char *grantee)
{
    return split_account(grantee, 1);
}

struct account_name names_read_definer(const char *definer)
{
    return split_account(definer, 0);
}

const char *names_print_account(char out[SPRINTF_BYTES],
                                void (*add)(struct text *, enum quoting, const char *),
                                struct account_name account)
{
    char part[QUOTE_BYTES];

    text_print(out, "%s", quote_print(part, add, QUOTE_MYSQL_ACCOUNT, account.user));
    if (account.host[0])
        text_append(out, SPRINTF_BYTES, "@%s", quote_print(part, add, QUOTE_MYSQL_ACCOUNT, account.host));
    return out;
}

static char *put_utf8(char *out, unsigned point)
{
    if (point >= 0x800)
        *out++ = (char)(0xe0 | point >> 12);
    if (point >= 0x80)
        *out++ = (char)(point >= 0x800 ? 0x80 | (point >> 6 & 0x3f) : 0xc0 | point >> 6);
    *out++ = (char)(point >= 0x80 ? 0x80 | (point & 0x3f) : point);
    return out;
}

bool names_decode_innodb(char *name)
{
    char *out = name;
    bool whole = true;

    while (*name) {
        unsigned point = 0;

        if (*name == '@' && strspn(name + 1, "0123456789abcdef") >= 4)
            point = (unsigned)strtoul((char[5]){name[1], name[2], name[3], name[4]}, NULL, 16);
        if (point) {
            out = put_utf8(out, point);
            name += 5;
        } else if (text_after(name, "@@@")) { /* follows a name that Windows reserves, such as con */
            name += 3;
        } else {
            whole = whole && *name != '@';
            *out++ = *name++;
        }
    }
    *out = '\0';
    return whole;
}
