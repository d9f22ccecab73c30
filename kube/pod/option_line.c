#include "kube/pod/option_line.h"

#include "common/base/quote.h"

void configure_quoted(const char *name, const char *value, enum quoting language, struct text *out)
{
    text_add(out, "%s = ", name);
    quote_add(out, language, value);
    text_add(out, "\n");
}

void configure_option(const char *name, const char *value, struct text *out)
{
    configure_quoted(name, value, QUOTE_MYSQL_OPTION, out);
}
