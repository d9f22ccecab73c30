/* Keys, arguments, payloads and output are any bytes. They must neither steer a terminal nor break JSON. */
#include <string.h>

#include "client/ctl/jobs.h"

/* The size of the character at `bytes`; 0: it is not UTF-8. */
static size_t decode_utf8(const uint8_t *bytes, size_t left, uint32_t *code)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    size_t size = bytes[0] < 0x80 ? 1 : bytes[0] < 0xc0 ? 0 : bytes[0] < 0xe0 ? 2 : bytes[0] < 0xf0 ? 3 : 4;

    *code = bytes[0] & (0xffu >> size);
    if (size > left)
        return 0;
    for (size_t i = 1; i < size; i++) {
        if ((bytes[i] & 0xc0) != 0x80)
            return 0;
        *code = *code << 6 | (bytes[i] & 0x3f);
    }
    return *code < least[size] || *code > 0x10ffff || (*code >= 0xd800 && *code <= 0xdfff) ? 0 : size;
}

/* The last two ranges reverse the direction of what follows. */
static bool is_control(uint32_t code)
{
    return code < ' ' || (code >= 0x7f && code <= 0x9f) || (code >= 0x202a && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

bool job_text_add(struct text *out, const char *bytes, size_t size, enum job_text_use use)
{
    bool whole = true;

    text_add_bytes(out, "", 0);
    for (size_t at = 0; at < size;) {
        uint32_t code;
        size_t length = decode_utf8((const uint8_t *)bytes + at, size - at, &code);
        bool ends_line = bytes[at] == '\r' && at + 1 < size && bytes[at + 1] == '\n';

        if (length && (use == JOB_TEXT_JSON || !is_control(code) ||
                       (use == JOB_TEXT_LINES && (code == '\n' || code == '\t' || ends_line)))) {
            text_add_bytes(out, bytes + at, length);
        } else {
            text_add(out, "\ufffd");
            whole = false;
        }
        at += length ? length : 1;
    }
    return whole;
}

void job_text_print(FILE *out, const char *bytes, size_t size, enum job_text_use use)
{
    struct text clean = {0};

    job_text_add(&clean, bytes, size, use);
    fputs(clean.failed ? "(out of memory)" : clean.data, out);
    text_free(&clean);
}

void job_print_line(FILE *out, const char *before, const char *text)
{
    fputs(before, out);
    job_text_print(out, text, strlen(text), JOB_TEXT_LINE);
    fputc('\n', out);
}

void job_set_cell(struct table *table, unsigned column, unsigned most, const char *text)
{
    struct text clean = {0};
    size_t size = 0;
    uint32_t code;

    job_text_add(&clean, text, strlen(text), JOB_TEXT_LINE);
    for (; most > 0 && size < clean.size && size < TABLE_CELL_BYTES - 8; most--)
        size += decode_utf8((const uint8_t *)clean.data + size, clean.size - size, &code);
    table_set(table, column, CTL_PLAIN, "%.*s%s", (int)size, size ? clean.data : "",
              size == 0           ? "-"
              : size < clean.size ? "..."
                                  : "");
    text_free(&clean);
}
