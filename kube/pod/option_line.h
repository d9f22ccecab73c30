/* option_line.h - one setting in a server's configuration file, with its value quoted. */
#ifndef MHA_KUBE_POD_OPTION_LINE_H
#define MHA_KUBE_POD_OPTION_LINE_H

#include "common/base/quote.h"

void configure_quoted(const char *name, const char *value, enum quoting language, struct text *out);
/* A line of a MySQL option file. */
void configure_option(const char *name, const char *value, struct text *out);

#endif
