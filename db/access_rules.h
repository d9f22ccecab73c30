/* access_rules.h - pg_hba.conf and pg_ident.conf in the form in which hosts compare and show them. Pure.
 *
 * That form has one line for each rule, with single spaces and no comments. Options can hold passwords, so a
 * rule ends before the first option that is not known to be harmless, with " ... #" and a 16-bit checksum of
 * the rest. */
#ifndef MHA_DB_ACCESS_RULES_H
#define MHA_DB_ACCESS_RULES_H

#include "common/base/text.h"

/* Later rules are folded into a last line that has only their checksum. */
#define ACCESS_RULES_BYTES_MAX 8192

/* Sets `out` from the file's text. Rules whose third field is one of `own_roles` (NULL at the end; or NULL)
 * are left out: they may differ between hosts, and every check tries those logins. */
void access_rules_read(const char *file, const char *const *own_roles, struct text *out);
/* The first line at or after `rules` that `others` lacks; NULL: none. */
const char *access_rules_missing(const char *rules, const char *others);
/* The first of those by which a client gets in over the network. A mapping of pg_ident.conf counts if such a
 * rule in `hba` uses it. NULL: none. */
const char *access_rules_lost(const char *rules, const char *others, const char *hba);
/* The first of those that rejects clients from the network; NULL: none. */
const char *access_rules_rejecting(const char *rules, const char *others);
/* The length of what may be shown of a line: all but its checksum. */
int access_rules_shown(const char *rule);

#endif
