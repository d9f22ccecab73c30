#include "backup/mysql/plugins.h"

#include "common/base/quote.h"

#define WORD " plugin="

enum error_code plugins_note(struct query *own, struct piece_head *head, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;

    if (!head->transactions)
        return ERR_OK;
    TRY(query_ask(own, false, &result, err, "%s", "SELECT PLUGIN_NAME, PLUGIN_LIBRARY" PLUGINS_NEEDED));
    while ((row = mysql_fetch_row(result)))
        text_append(head->detail, sizeof head->detail, WORD "%s:%s", row[0], row[1]);
    mysql_free_result(result);
    return ERR_OK;
}

void plugins_collect(struct text *list, const struct piece_head *head)
{
    for (const char *at = head->detail; (at = strstr(at, WORD)); at++) {
        char word[256];

        snprintf(word, sizeof word, " %.*s ", (int)strcspn(at + 1, " "), at + 1);
        if (!list->size || !strstr(list->data, word))
            text_add(list, "%s", word);
    }
}

enum error_code plugins_install(struct query *sql, const struct text *list, struct error *err)
{
    for (const char *at = list->data ?: ""; (at = strstr(at, WORD)); at++) {
        char name[65], library[129];

        if (sscanf(at, WORD "%64[A-Za-z0-9_]:%128[A-Za-z0-9_.-]", name, library) == 2 &&
            query_run(sql, err, "INSTALL PLUGIN %s SONAME %s", QUOTED(MYSQL_NAME, name),
                      QUOTED(MYSQL_STRING, library)) == ERR_IO)
            return ERR_IO;
    }
    return ERR_OK;
}
