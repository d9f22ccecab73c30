#include "common/net/hello.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <stdint.h>
#include <sys/socket.h>

#include "common/net/sockets.h"

/* RFC 8446, 5.1 and 4: the record's type, version and length; the message's type and length. */
#define HEADERS_BYTES (SSL3_RT_HEADER_LENGTH + SSL3_HM_HEADER_LENGTH)

/* 0: these are not the headers of a ClientHello that fills its record. */
static size_t announced_size(const uint8_t *data)
{
    size_t record = (size_t)data[3] << 8 | data[4];
    size_t message = (size_t)data[6] << 16 | (size_t)data[7] << 8 | data[8];

    if (data[0] != SSL3_RT_HANDSHAKE || data[5] != SSL3_MT_CLIENT_HELLO ||
        message + SSL3_HM_HEADER_LENGTH != record)
        return 0;
    return SSL3_RT_HEADER_LENGTH + record;
}

enum hello_result hello_peek(int fd, size_t *seen)
{
    uint8_t data[HELLO_BYTES_MAX];
    ssize_t got = recv(fd, data, sizeof data, MSG_PEEK);
    size_t size;

    if (got < 0)
        return errno == EAGAIN || errno == EINTR ? HELLO_COMING : HELLO_ENDED;
    if ((size_t)got <= *seen)
        return HELLO_ENDED;
    *seen = (size_t)got;
    size = *seen < HEADERS_BYTES ? HEADERS_BYTES : announced_size(data);
    if (size > sizeof data)
        size = 0;
    sockets_wake_at(fd, *seen < size ? size : 1);
    if (size == 0)
        return HELLO_FOREIGN;
    return *seen < size ? HELLO_COMING : HELLO_WHOLE;
}
