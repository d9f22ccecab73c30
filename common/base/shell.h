/* shell.h - commands that are printed for a person to paste. */
#ifndef MHA_BASE_SHELL_H
#define MHA_BASE_SHELL_H

#include "common/base/text.h"

/* Adds `before` as it is, and then `word`, as quote_add_pasted spells it. */
void shell_add_word(struct text *text, const char *before, const char *word);

#endif
