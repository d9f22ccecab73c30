#include "kube/pod/option_line.h"

void configure_quoted(const char *name, const char *value, char quote, struct text *out)
{
    text_add(out, "%s = %c", name, quote);
    for (; *value; value++)
        if (*value == '\n' || *value == '\r')
            text_add(out, *value == '\n' ? "\\n" : "\\r");
        else if (*value == '\'' && quote == '\'')
            text_add(out, "''");
        else
            text_add(out, "%s%c", *value == quote || *value == '\\' ? "\\" : "", *value);
    text_add(out, "%c\n", quote);
}

void configure_option(const char *name, const char *value, struct text *out)
{
    configure_quoted(name, value, '"', out);
}
