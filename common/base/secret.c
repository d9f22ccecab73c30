#include "common/base/secret.h"

#include <ctype.h>
#include <pthread.h>
#include <stddef.h>
#include <string.h>

#define SECRETS_MAX 24 /* the newest: passwords are renewed */
#define SECRET_BYTES 512
#define MASK "***"
/* What is shorter is a word of any text. */
#define SECRET_MIN 4
/* So much of its beginning is enough to hide the rest that is there: MariaDB's errors quote 70 characters. */
#define BEGINNING_MIN 16

static char secrets[SECRETS_MAX][SECRET_BYTES];
static unsigned secret_count; /* so many were ever kept */
static pthread_rwlock_t lock = PTHREAD_RWLOCK_INITIALIZER;

static void keep_secret(const char *text)
{
    bool known = strlen(text) < SECRET_MIN || strlen(text) >= SECRET_BYTES;

    pthread_rwlock_wrlock(&lock);
    for (unsigned i = 0; i < SECRETS_MAX; i++)
        known = known || strcmp(secrets[i], text) == 0;
    if (!known)
        strcpy(secrets[secret_count++ % SECRETS_MAX], text);
    pthread_rwlock_unlock(&lock);
}

/* With a backslash before each of `escaped`, and each of `doubled` twice. */
static void keep_spelling(const char *text, const char *escaped, const char *doubled)
{
    char spelt[SECRET_BYTES];
    size_t used = 0;

    for (; *text && used + 3 < sizeof spelt; text++) {
        if (strchr(escaped, *text))
            spelt[used++] = '\\';
        else if (strchr(doubled, *text))
            spelt[used++] = *text;
        spelt[used++] = *text;
    }
    spelt[used] = '\0';
    keep_secret(spelt);
}

void secret_keep(const char *text)
{
    keep_secret(text);
    keep_spelling(text, "'\"\\", ""); /* as MySQL's library quotes it */
    keep_spelling(text, "", "'\\");   /* as libpq and quote.h do */
}

static bool is_of_word(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '-';
}

/* How much of `at` is the secret, or its beginning; 0: nothing. A password that is a part of some longer word
 * there, "mha4rdb" say, is none. */
static size_t match_length(const char *at, const char *secret, bool cut)
{
    size_t same = 0;

    while (secret[same] && at[same] == secret[same])
        same++;
    if (secret[same] == '\0')
        return is_of_word(secret[same - 1]) && is_of_word(at[same]) ? 0 : same;
    return same >= BEGINNING_MIN || (cut && at[same] == '\0' && same >= SECRET_MIN) ? same : 0;
}

void secret_hide(char *text, bool cut)
{
    size_t left = strlen(text);

    pthread_rwlock_rdlock(&lock);
    for (char *at = text; *at; at++, left--) {
        size_t longest = 0;
        for (unsigned i = 0; i < SECRETS_MAX && secrets[i][0]; i++) {
            size_t length =
                at > text && is_of_word(at[-1]) && is_of_word(at[0]) ? 0 : match_length(at, secrets[i], cut);
            longest = length > longest ? length : longest;
        }
        if (longest < strlen(MASK))
            continue;
        memcpy(at, MASK, strlen(MASK));
        memmove(at + strlen(MASK), at + longest, left - longest + 1);
        at += strlen(MASK) - 1;
        left -= longest - 1; /* of which the loop takes one more */
    }
    pthread_rwlock_unlock(&lock);
}
