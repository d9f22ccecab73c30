/* option_line.h - one setting in a server's configuration file, with its value quoted. */
#ifndef MHA_KUBE_POD_OPTION_LINE_H
#define MHA_KUBE_POD_OPTION_LINE_H

#include "common/base/text.h"

/* MySQL's and PostgreSQL's files have the same escapes. */
void configure_quoted(const char *name, const char *value, char quote, struct text *out);
/* A line of a MySQL option file. */
void configure_option(const char *name, const char *value, struct text *out);

#endif
