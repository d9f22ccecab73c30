#include "gate/head.h"

#include <stdio.h>

static const char *reason_phrase(int code)
{
    switch (code) {
    case 200:
        return "OK";
    case 400:
        return "Bad Request";
    case 404:
        return "Not Found";
    case 405:
        return "Method Not Allowed";
    case 431:
        return "Request Header Fields Too Large";
    case 500:
        return "Internal Server Error";
    case 503:
        return "Service Unavailable";
    case 505:
        return "HTTP Version Not Supported";
    default:
        return "Other";
    }
}

size_t head_write(const struct gate_answer *answer, bool stays, time_t now, char out[HEAD_BYTES_MAX])
{
    char date[64] = "", length[48] = "", type[128] = "";
    struct tm utc;
    int size;

    if (gmtime_r(&now, &utc))
        strftime(date, sizeof date, "%a, %d %b %Y %H:%M:%S GMT", &utc);
    if (!answer->goes_on)
        snprintf(length, sizeof length, "Content-Length: %zu\r\n", answer->size);
    if (answer->type)
        snprintf(type, sizeof type, "Content-Type: %s\r\nX-Content-Type-Options: nosniff\r\n", answer->type);
    size =
        snprintf(out, HEAD_BYTES_MAX,
                 "HTTP/1.1 %d %s\r\nDate: %s\r\nCache-Control: no-store\r\n%s%s%s%sConnection: %s\r\n\r\n",
                 answer->code, reason_phrase(answer->code), date, length, type,
                 answer->type && answer->headers ? answer->headers : "",
                 answer->code == 405 ? "Allow: GET, HEAD, OPTIONS\r\n" : "", stays ? "keep-alive" : "close");
    return size > 0 && size < HEAD_BYTES_MAX ? (size_t)size : 0;
}
