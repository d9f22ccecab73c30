#include "client/setup/changes.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/base/text.h"

static struct text notes;

void changes_note(const char *format, ...)
{
    char line[1024];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    text_make_printable(line, ' ');
    text_add(&notes, "%s\n", line);
}

bool changes_exist(void)
{
    return notes.size > 0 || notes.failed;
}

const char *changes_lines(void)
{
    return notes.data ? notes.data : "";
}
