#include "common/base/error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/secret.h"

enum error_code error_set(struct error *err, enum error_code code, const char *format, ...)
{
    if (err) {
        va_list args;
        int length, cause = errno;
        va_start(args, format);
        length = vsnprintf(err->text, sizeof err->text, format, args);
        va_end(args);
        secret_hide(err->text, length >= (int)sizeof err->text);
        err->code = code;
        err->no_room = false;
        errno = cause;
    }
    return code;
}

enum error_code error_prefix(struct error *err, const char *format, ...)
{
    char context[ERROR_TEXT_BYTES];
    char text[ERROR_TEXT_BYTES];
    va_list args;

    if (!err)
        return ERR_INTERNAL;
    va_start(args, format);
    vsnprintf(context, sizeof context, format, args);
    va_end(args);
    memcpy(text, err->text, sizeof text);
    if (snprintf(err->text, sizeof err->text, "%s: %s", context, text) >= (int)sizeof err->text)
        err->text[sizeof err->text - 1] = '\0';
    return err->code;
}
