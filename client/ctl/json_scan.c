#include "client/ctl/json_scan.h"

#include <ctype.h>
#include <jansson.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define DEPTH_MAX 512
#define MARK "\xef\xbb\xbf"

bool json_scan_fail(struct json_scan *scan, const char *format, ...)
{
    char text[ERROR_TEXT_BYTES];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    error_set(scan->err, ERR_INVALID, "line %u: %s", scan->line, text);
    return false;
}

static void add_utf8(struct text *text, uint32_t code)
{
    unsigned more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    char bytes[4];

    for (unsigned i = more; i > 0; i--, code >>= 6)
        bytes[i] = (char)(0x80 | (code & 0x3f));
    bytes[0] = (char)("\x00\xc0\xe0\xf0"[more] | (char)code);
    text_add_bytes(text, bytes, more + 1);
}

/* Half a surrogate pair becomes invalid UTF-8, and is reported with its line later. */
static void add_utf16(struct text *text, const uint8_t *bytes, size_t size, bool big_endian)
{
    for (size_t i = 0; i < size; i += 2) {
        uint32_t code = bytes[i + !big_endian] << 8 | bytes[i + big_endian];
        uint32_t next = i + 2 < size ? bytes[i + 2 + !big_endian] << 8 | bytes[i + 2 + big_endian] : 0;

        if (code >> 10 == 0xd800 >> 10 && next >> 10 == 0xdc00 >> 10) {
            code = 0x10000 + ((code & 0x3ff) << 10 | (next & 0x3ff));
            i += 2;
        }
        add_utf8(text, code);
    }
}

bool json_scan_start(struct json_scan *scan, const char *bytes, size_t size, struct error *err)
{
    bool big_endian = size >= 2 && (memcmp(bytes, "\xfe\xff", 2) == 0 || (!bytes[0] && bytes[1]));
    bool little_endian = size >= 2 && (memcmp(bytes, "\xff\xfe", 2) == 0 || (bytes[0] && !bytes[1]));

    *scan = (struct json_scan){bytes, bytes + size, 1, .err = err};
    if (!big_endian && !little_endian)
        return true;
    if (size % 2)
        return json_scan_fail(scan, "the file begins as UTF-16 but has an odd size; save it as UTF-8");
    add_utf16(&scan->converted, (const uint8_t *)bytes, size, big_endian);
    if (scan->converted.failed)
        return json_scan_fail(scan, "out of memory");
    scan->at = scan->converted.data;
    scan->end = scan->at + scan->converted.size;
    return true;
}

static bool has_prefix(const struct json_scan *scan, const char *text)
{
    return (size_t)(scan->end - scan->at) >= strlen(text) && memcmp(scan->at, text, strlen(text)) == 0;
}

int json_scan_peek(struct json_scan *scan)
{
    for (; scan->at < scan->end; scan->at++) {
        if (*scan->at == '\n' || (*scan->at == '\r' && !has_prefix(scan, "\r\n")))
            scan->line++;
        else if (*scan->at == MARK[0] && has_prefix(scan, MARK)) /* also where files were joined */
            scan->at += TEXT_MARK_BYTES - 1;
        else if (*scan->at != ' ' && *scan->at != '\t' && *scan->at != '\r')
            return (uint8_t)*scan->at;
    }
    return -1;
}

bool json_scan_take(struct json_scan *scan, char c)
{
    bool found = json_scan_peek(scan) == c;

    scan->at += found;
    return found;
}

bool json_scan_expected(struct json_scan *scan, const char *expected)
{
    static const char *const causes[][2] = {
        {"'", "a single quote; JSON has double quotes"},
        {"\u201c", "a typographic quote; JSON has straight ones"},
        {"\u201d", "a typographic quote; JSON has straight ones"},
        {"\u00a0", "a no-break space"},
        {"#", "a comment; JSON has none"},
        {"//", "a comment; JSON has none"},
        {"/*", "a comment; JSON has none"},
        {"\x1f\x8b", "gzip's data; unpack it first"},
    };
    int next = json_scan_peek(scan), length = 0;

    if (next < 0)
        return json_scan_fail(scan, "expected %s, but the file ends; is it cut off?", expected);
    for (unsigned i = 0; i < sizeof causes / sizeof causes[0]; i++)
        if (has_prefix(scan, causes[i][0]))
            return json_scan_fail(scan, "expected %s, but found %s", expected, causes[i][1]);
    while (length < 24 && scan->at + length < scan->end && isprint((uint8_t)scan->at[length]))
        length++;
    if (length == 0)
        return json_scan_fail(scan,
                              "expected %s, but found the byte 0x%02x; is this JSON, in UTF-8 or UTF-16?",
                              expected, next);
    return json_scan_fail(scan, "expected %s, but found: %.*s", expected, length, scan->at);
}

bool json_scan_comma(struct json_scan *scan, char closer)
{
    return json_scan_take(scan, ',') || json_scan_peek(scan) == closer ||
           json_scan_expected(scan, closer == '}' ? "a comma or }" : "a comma or ]");
}

static json_t *read_string(struct json_scan *scan)
{
    const char *end;
    json_error_t error;
    json_t *string;

    if (json_scan_peek(scan) != '"') {
        json_scan_expected(scan, "a name in double quotes");
        return NULL;
    }
    for (end = scan->at + 1; end < scan->end && *end != '"' && *end != '\n' && *end != '\r'; end++)
        end += *end == '\\' && end + 1 < scan->end;
    if (end == scan->end || *end != '"') {
        json_scan_fail(scan, "a string has no closing quote; write a line break in it as \\n");
        return NULL;
    }
    string = json_loadb(scan->at, (size_t)(end + 1 - scan->at), JSON_DECODE_ANY | JSON_ALLOW_NUL, &error);
    scan->at = end + 1;
    if (!string && json_error_code(&error) == json_error_invalid_utf8)
        json_scan_fail(scan, "a string is not valid UTF-8; save the file as UTF-8");
    else if (!string)
        json_scan_fail(scan, "a string is wrong: %s", error.text);
    return string;
}

bool json_scan_string(struct json_scan *scan, struct text *out)
{
    json_t *string = read_string(scan);

    if (!string)
        return false;
    text_add_bytes(out, json_string_value(string), json_string_length(string));
    json_decref(string);
    return !out->failed || json_scan_fail(scan, "out of memory");
}

static int add_dumped(const char *bytes, size_t size, void *out)
{
    text_add_bytes(out, bytes, size);
    return 0;
}

/* With no more escapes than it needs, so that it does not matter which program wrote the file. */
static bool copy_string(struct json_scan *scan, struct text *out)
{
    json_t *string = read_string(scan);

    if (!string)
        return false;
    out->failed |= json_dump_callback(string, add_dumped, out, JSON_ENCODE_ANY) != 0;
    json_decref(string);
    return true;
}

static bool skip_one_of(const char **at, const char *end, const char *set)
{
    bool found = *at < end && **at && strchr(set, **at);

    *at += found;
    return found;
}

static bool skip_digits(const char **at, const char *end)
{
    const char *start = *at;

    while (*at < end && isdigit((uint8_t) * *at))
        ++*at;
    return *at > start;
}

/* Of the number, true, false or null that is next; 0: there is none. */
static size_t literal_size(const struct json_scan *scan)
{
    const char *at = scan->at, *end = scan->end;

    if (has_prefix(scan, "true") || has_prefix(scan, "null"))
        return 4;
    if (has_prefix(scan, "false"))
        return 5;
    skip_one_of(&at, end, "-");
    if (!skip_one_of(&at, end, "0") && !skip_digits(&at, end))
        return 0;
    if (skip_one_of(&at, end, ".") && !skip_digits(&at, end))
        return 0;
    if (skip_one_of(&at, end, "eE")) {
        skip_one_of(&at, end, "+-");
        if (!skip_digits(&at, end))
            return 0;
    }
    return at < end && isalnum((uint8_t)*at) ? 0 : (size_t)(at - scan->at);
}

static bool copy_value(struct json_scan *scan, struct text *out, unsigned depth)
{
    int next = json_scan_peek(scan);
    char closer = next == '{' ? '}' : ']';

    if (next == '"')
        return copy_string(scan, out);
    if (next != '{' && next != '[') {
        size_t size = literal_size(scan);

        text_add_bytes(out, scan->at, size);
        scan->at += size;
        return size > 0 || json_scan_expected(scan, "a JSON value");
    }
    if (depth == DEPTH_MAX)
        return json_scan_fail(scan, "a value is nested more than %d deep", DEPTH_MAX);
    text_add_bytes(out, scan->at++, 1);
    for (bool first = true; !json_scan_take(scan, closer); first = false) {
        text_add_bytes(out, ",", !first);
        if (next == '{' &&
            !(copy_string(scan, out) && (json_scan_take(scan, ':') || json_scan_expected(scan, "a colon"))))
            return false;
        text_add_bytes(out, ":", next == '{');
        if (!copy_value(scan, out, depth + 1) || !json_scan_comma(scan, closer))
            return false;
    }
    text_add_bytes(out, &closer, 1);
    return true;
}

bool json_scan_value(struct json_scan *scan, struct text *out)
{
    return copy_value(scan, out, 0) && (!out->failed || json_scan_fail(scan, "out of memory"));
}
