/* usage.h - the description of one command of mhactl: its words and options, and what each is for.
 *
 * Reading a command line (command_line.h), the help and the shells' completion all come from it. */
#ifndef MHA_USAGE_USAGE_H
#define MHA_USAGE_USAGE_H

#include <stdbool.h>
#include <stdio.h>

#include "common/base/error.h"

#define USAGE_COLUMNS 100 /* no line of help is longer */
#define USAGE_WORDS_MAX 4
#define USAGE_OPTIONS_MAX 32
#define USAGE_EXAMPLES_MAX 3

/* What a shell offers for a value, beside its `choices`. */
enum usage_offer { OFFER_NOTHING, OFFER_FILES, OFFER_NODES, OFFER_INTERFACES };

/* An option; without a name, a word of the command. */
struct usage_option {
    const char *name;  /* without the dashes */
    const char *value; /* what the help calls it; NULL: the option is a flag */
    const char *help;  /* a word that the purpose explains needs none */
    const char *alias; /* a second name; NULL: none */
    char letter;       /* 0: none */
    bool needed;       /* shown without brackets; the command itself says why it cannot do without */
    bool repeats;      /* every value counts, not only the last */
    bool spelled_out;  /* it has no abbreviation, which could make one that was released ambiguous */
    enum usage_offer offers;
    const char *choices; /* separated by spaces; NULL: none */
    /* Judges each value as it is read; NULL: the command does. */
    enum error_code (*check)(const char *name, const char *value, struct error *err);
};

/* Where a command's words stand. */
enum usage_words {
    WORDS_FIRST,    /* all of `words`, before the options */
    WORDS_ANYWHERE, /* any number, among the options and after "--" */
    WORD_OPTIONAL,  /* at most one, among the options; it may be "-" */
};

struct usage {
    const char *name; /* what follows "mhactl": "status", "job run" */
    const char *purpose;
    struct usage_option words[USAGE_WORDS_MAX];
    enum usage_words place;
    /* For WORDS_FIRST: the complaint if one is missing, and, where their number varies, how many of the
     * arguments are words. */
    const char *lacking;
    int (*count_words)(int argc, char **argv);
    /* Its own, and those that other commands have too. Each list ends with name NULL, or is NULL. */
    const struct usage_option *options, *shared;
    const char *examples[USAGE_EXAMPLES_MAX]; /* as typed after "mhactl" */
};

/* "run" of "job run". */
const char *usage_last_word(const struct usage *usage);
int usage_word_count(const struct usage *usage);
/* Counts through both lists; NULL after the last. */
const struct usage_option *usage_option_at(const struct usage *usage, unsigned index);

/* `lead`, then "mhactl NAME WORDS OPTIONS". */
void usage_print_synopsis(FILE *out, const char *lead, const struct usage *usage);
/* The option and its help. */
void usage_print_option(FILE *out, const struct usage_option *option);
/* `label`, and beside it `text`, folded. */
void usage_print_entry(FILE *out, const char *label, const char *text);
/* The synopsis, the purpose, each word and option, and the examples. */
void usage_print(FILE *out, const struct usage *usage);

#endif
