/* sql_check_settings.h - the preflight: variables that are harmless by default, and for which some legal
 * values are not. Pure. */
#ifndef MHA_DB_MYSQL_SQL_CHECK_SETTINGS_H
#define MHA_DB_MYSQL_SQL_CHECK_SETTINGS_H

#include "db/adapter.h"

/* Adds a finding if the value does harm. */
void sql_check_setting(enum catalogue_server server, const char *name, const char *value,
                       struct findings *out);

#endif
