/* error.h - errors as values: a small code for the program, a sentence for the person.
 *
 * A function that can fail for a reason of the world (a file, a peer, a setting) takes a `struct error *`
 * as its last argument and returns an enum error_code. It fills the error where the facts are known: what,
 * where, why, and the remedy. The caller that handles the failure logs it, once. */
#ifndef MHA_BASE_ERROR_H
#define MHA_BASE_ERROR_H

#include <stdbool.h>

enum error_code {
    ERR_OK = 0,
    ERR_INVALID,    /* the input is wrong: a setting, an argument, a message */
    ERR_IO,         /* a file or a socket failed */
    ERR_CORRUPT,    /* stored data is damaged */
    ERR_NOT_LEADER, /* only the leader can do this */
    ERR_BUSY,       /* not now; the text says what is in the way */
    ERR_REFUSED,    /* against a rule; the text says which */
    ERR_NEWER,      /* a newer program wrote it, and this one does not know what it means */
    ERR_TIMEOUT,
    ERR_NO_MEMORY,
    ERR_INTERNAL,
};

#define ERROR_TEXT_BYTES 512

struct error {
    enum error_code code;
    char text[ERROR_TEXT_BYTES]; /* NUL-terminated, cut to fit */
    bool no_room;                /* with ERR_IO from a backup's storage: it is full; error_set clears it */
};

/* Fill `err` (NULL is allowed) and return `code`, so that `return error_set(...)` reads well. errno stays. */
enum error_code error_set(struct error *err, enum error_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Put "context: " before the text that is there, and return its code. The rest stays. */
enum error_code error_prefix(struct error *err, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The way to pass a failure up: returns the call's code from the calling function, unless it is ERR_OK.
 * A function that has something to release writes `if (code == ERR_OK) code = ...` before its clean-up.
 * Codes are not chained with `?:`, and a call's code is its result, not err->code: `err` may be NULL.
 * TRY is a block, so a compound literal among the call's arguments ends with it. */
#define TRY(call)                           \
    do {                                    \
        enum error_code try_code_ = (call); \
        if (try_code_ != ERR_OK)            \
            return try_code_;               \
    } while (0)

#endif
