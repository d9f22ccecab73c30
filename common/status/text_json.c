#include <stdlib.h>
#include <string.h>

#include "common/status/json.h"

/* JSON takes nothing but UTF-8, and a database's message may be in any character set: what is not becomes
 * "?". */
json_t *text_to_json(const char *text)
{
    json_t *json = json_string(text);
    char *copy;

    if (json)
        return json;
    copy = strdup(text);
    if (!copy)
        return NULL;
    for (char *c = copy; *c; c++) {
        if ((unsigned char)*c >= 0x80)
            *c = '?';
    }
    json = json_string(copy);
    free(copy);
    return json;
}
