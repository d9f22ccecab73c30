#include "common/base/shell.h"

#include "common/base/quote.h"

void shell_add_word(struct text *text, const char *before, const char *word)
{
    text_add(text, "%s", before);
    quote_add_pasted(text, QUOTE_SHELL, word);
}
