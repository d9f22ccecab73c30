#include "common/base/shell.h"

#include <string.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+:=,@"

void shell_add_word(struct text *text, const char *before, const char *word)
{
    const char *quote = word[0] && !word[strspn(word, PLAIN)] ? "" : "'";

    text_add(text, "%s%s", before, quote);
    for (; *word; word++)
        text_add(text, "%c%s", *word, *word == '\'' ? "\\''" : "");
    text_add(text, "%s", quote);
}
