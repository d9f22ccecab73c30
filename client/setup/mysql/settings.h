/* settings.h - what of an option file a running server can take over now, and what needs a restart. Pure. */
#ifndef MHA_CLIENT_SETUP_MYSQL_SETTINGS_H
#define MHA_CLIENT_SETUP_MYSQL_SETTINGS_H

#include "client/setup/server.h"
#include "common/base/text.h"

/* `options`: the file that the server will have. `now` gets a statement for each value that counts while it
 * runs, `restart` a reason for each that cannot be changed so and without which there is no cluster. Others
 * wait for the next start. */
void settings_compare(const char *options, const struct db_profile *server, const struct server_facts *facts,
                      struct text *now, struct text *restart);
/* ERR_REFUSED: MySQL has rpl_semi_sync_master or _slave. Replacing them is left to its operator: commits may
 * be relying on them, and option files that are not ours name them. */
enum error_code settings_check_plugins(const struct db_profile *server, const struct server_facts *facts,
                                       struct error *err);
/* Corrects listens_everywhere, and sets deaf_to, for the families of the members and the virtual IPs. */
void settings_check_families(const struct setup_spec *spec, struct server_facts *facts);

#endif
