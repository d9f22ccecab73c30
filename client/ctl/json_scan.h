/* json_scan.h - JSON as people save it, read piece by piece, with its lines and with numbers as they are
 * written. Trailing commas are allowed. Pure.
 *
 * A function that returns false has put the mistake and its line into `err`. */
#ifndef MHA_CLIENT_CTL_JSON_SCAN_H
#define MHA_CLIENT_CTL_JSON_SCAN_H

#include "common/base/error.h"
#include "common/base/text.h"

struct json_scan {
    const char *at, *end;
    unsigned line;
    struct text converted; /* from UTF-16; the caller frees it */
    struct error *err;
};

/* `bytes` are UTF-8 or UTF-16, with or without a byte-order mark. */
bool json_scan_start(struct json_scan *scan, const char *bytes, size_t size, struct error *err);
bool json_scan_fail(struct json_scan *scan, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Fails with what stands there instead of `expected`. */
bool json_scan_expected(struct json_scan *scan, const char *expected);
/* Skips white space. Returns the next byte; -1: the end. */
int json_scan_peek(struct json_scan *scan);
/* Skips `c` if it is next; no mistake if it is not. */
bool json_scan_take(struct json_scan *scan, char c);
/* After an element: its comma, or else `closer` must be next. */
bool json_scan_comma(struct json_scan *scan, char closer);
/* These two append to `out`: a string's text, which may have zero bytes; any value, as compact JSON. */
bool json_scan_string(struct json_scan *scan, struct text *out);
bool json_scan_value(struct json_scan *scan, struct text *out);

#endif
