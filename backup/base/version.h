/* version.h - servers' versions, as numbers that compare. Pure. 0: not known. */
#ifndef MHA_BACKUP_BASE_VERSION_H
#define MHA_BACKUP_BASE_VERSION_H

#include <stdio.h>
#include <string.h>

/* From "10.11.19-MariaDB-log", or "PostgreSQL 15.20". The last two digits of the result are the minor release. */
static inline unsigned long version_number(const char *text)
{
    unsigned major = 0, second = 0, third = 0;

    if (text && sscanf(text + strcspn(text, "0123456789"), "%3u.%2u.%2u", &major, &second, &third) == 3)
        return major * 10000ul + second * 100 + third;
    return major * 10000ul + second;
}

/* A server reads only the files of its own series, and the log of no later one. */
static inline unsigned long version_series(const char *text)
{
    return version_number(text) / 100;
}

#endif
