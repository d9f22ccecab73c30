/* hello.h - whether a whole ClientHello waits in a socket, seen without taking it. OpenSSL would allocate as
 * much memory as its first bytes announce, for as long as the rest does not come. */
#ifndef MHA_NET_HELLO_H
#define MHA_NET_HELLO_H

#include <stddef.h>

#define HELLO_BYTES_MAX 4096 /* ours have some 400, a browser's 2,000 */

enum hello_result {
    HELLO_WHOLE,
    HELLO_COMING, /* call again when `fd` is readable, which is when the rest has come */
    HELLO_ENDED,
    HELLO_FOREIGN /* no ClientHello that fills one record of at most HELLO_BYTES_MAX */
};

/* `fd` is readable. `seen` is 0 at first, and kept by the caller between calls. */
enum hello_result hello_peek(int fd, size_t *seen);

#endif
