/* ids.h - lists of transactions as they are typed: "0-11-7,0-11-9". Pure. NULL is the empty list. */
#ifndef MHA_BACKUP_BASE_IDS_H
#define MHA_BACKUP_BASE_IDS_H

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define ID_BYTES 96

/* Moves the first of *list to `id`. false: there is none. */
static inline bool ids_next(const char **list, char id[ID_BYTES])
{
    const char *end;

    if (!*list)
        return false;
    end = strchrnul(*list, ',');
    snprintf(id, ID_BYTES, "%.*s", (int)(end - *list), *list);
    *list = *end ? end + 1 : NULL;
    return true;
}

static inline bool ids_have(const char *list, const char *wanted)
{
    char id[ID_BYTES];

    while (ids_next(&list, id))
        if (strcasecmp(id, wanted) == 0)
            return true;
    return false;
}

#endif
