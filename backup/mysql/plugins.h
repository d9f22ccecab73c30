/* plugins.h - plugins that were installed after a copy. The log does not say so, but its statements may need them.
 * So each piece's detail lists those of the server, as plugin=NAME:LIBRARY. */
#ifndef MHA_BACKUP_MYSQL_PLUGINS_H
#define MHA_BACKUP_MYSQL_PLUGINS_H

#include "backup/repository/records.h"
#include "common/base/text.h"
#include "db/mysql/query.h"

/* The end of a query. Plugins that replicate, audit or check passwords would only be in the way. */
#define PLUGINS_ACTIVE " FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE' AND "
#define PLUGINS_NEEDED                                                                              \
    PLUGINS_ACTIVE "PLUGIN_LIBRARY IS NOT NULL AND (PLUGIN_TYPE IN ('STORAGE ENGINE', 'FTPARSER', " \
                   "'AUTHENTICATION', 'DATA TYPE', 'FUNCTION') OR PLUGIN_NAME LIKE 'provider%')"

/* Appends them to the detail of a piece that has transactions. */
enum error_code plugins_note(struct query *own, struct piece_head *head, struct error *err);
/* Adds those of a piece to `list`, unless they are there. */
void plugins_collect(struct text *list, const struct piece_head *head);
/* One that is refused is passed over: it is there already, or the replay shows whether it is needed. */
enum error_code plugins_install(struct query *sql, const struct text *list, struct error *err);

#endif
