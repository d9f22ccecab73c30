/* configuration.h - a server's settings and access rules, on their way from the primary to a joining host.
 *
 * It is one line of words (common/base/text.h). `name=value` is a setting that somebody has set, and
 * `default:name=value` one that members compare and that has its default. The keys
 * below are no settings; readers ignore those that they do not know.
 *
 * It can hold passwords: it goes only to members and to an invited database host, and into no log. */
#ifndef MHA_DB_CONFIGURATION_H
#define MHA_DB_CONFIGURATION_H

#include "common/base/text.h"
#include "db/catalogue.h"

#define CONFIGURATION_DEFAULT "default:"
#define CONFIGURATION_MEMORY "host:memory_mb"
#define CONFIGURATION_LOCALES "data:locales" /* of the databases, separated by commas */
/* With the files that they include written out. Absent: they could not be read. */
#define CONFIGURATION_HBA "file:pg_hba.conf"
#define CONFIGURATION_IDENT "file:pg_ident.conf"

#define CONFIGURATION_BYTES_MAX 60000 /* it must fit into one message of the dbworker */

void configuration_add(struct text *configuration, const char *key, const char *value);
/* Leaves out what a joining host has no use for. `chosen`: it is not the server's default. */
void configuration_add_setting(struct text *configuration, enum catalogue_server server, const char *name,
                               const char *value, bool chosen);
/* This host's memory, from /proc/meminfo; 0: not known. */
uint64_t configuration_memory_mb(void);

#endif
