/* request.h - as much of HTTP/1 as the gate speaks: requests without a body, read from their bytes. Pure.
 *
 * Nothing is guessed: what is not a request line and header lines by RFC 9112 is refused, and the connection
 * ends after a refusal, as it does after a request that announces a body. */
#ifndef MHA_GATE_REQUEST_H
#define MHA_GATE_REQUEST_H

#include <stdbool.h>
#include <stddef.h>

#define REQUEST_HEAD_BYTES_MAX 8192 /* request line and header together */

struct request {
    int refused;                         /* 400, 405, 431, 505; 0: it is to be answered */
    bool head;                           /* HEAD: no body goes back */
    bool wants_page;                     /* it accepts text/html, as browsers say and programs do not */
    bool stays;                          /* the connection takes another request after this one */
    char target[REQUEST_HEAD_BYTES_MAX]; /* as sent: path and query, percent-encoded */
};

/* The bytes that the first request in `data` takes; 0: its end has not come yet. `out` is filled in when it
 * is not 0. */
size_t request_read(const char *data, size_t size, struct request *out);

#endif
