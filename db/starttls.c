#include "db/starttls.h"

#include <string.h>
#include <sys/socket.h>

#include "common/base/span.h"

/* MySQL's manual, "Connection Phase" */
#define PROTOCOL_VERSION 10
#define CAN_TLS 0x0800
#define HEADER_BYTES 4
#define OPTIONS_BYTES 32
#define PACKET_BYTES_MAX 1024
#define REPLY_OK 0x00
#define REPLY_ERROR 0xff
#define REPLIES_MAX 3
/* Stands in the server's log. After it: no password, and the plugin. */
#define NOBODY "mha4rdb-reads-certificate\0\0mysql_native_password"

enum starttls_protocol starttls_protocol_of(const struct db_kind *kind)
{
    return kind->socket_prefix ? STARTTLS_POSTGRESQL : STARTTLS_MYSQL;
}

static bool send_all(int fd, const void *bytes, size_t size)
{
    return send(fd, bytes, size, MSG_NOSIGNAL) == (ssize_t)size;
}

static bool receive_all(int fd, void *bytes, size_t size)
{
    return recv(fd, bytes, size, MSG_WAITALL) == (ssize_t)size;
}

enum starttls_answer starttls_read_greeting(const uint8_t *packet, size_t size)
{
    struct span rest = {.data = packet, .size = size};
    uint64_t abilities;

    if (span_number(&rest, 1) != PROTOCOL_VERSION)
        return STARTTLS_NO_ANSWER;
    while (span_number(&rest, 1)) /* the server's version */
        ;
    span_take(&rest, 4 + 8 + 1); /* the connection's number, the salt, a filler */
    abilities = span_number(&rest, 2);
    if (rest.overrun)
        return STARTTLS_NO_ANSWER;
    return abilities & CAN_TLS ? STARTTLS_GO_ON : STARTTLS_NOT_OFFERED;
}

/* An SSLRequest, with which a login begins too: protocol 4.1 with TLS and plugins, packets of 16 MB, utf8mb4. */
static void write_options(uint8_t *packet, uint8_t size, uint8_t number)
{
    const uint8_t begin[HEADER_BYTES + OPTIONS_BYTES] = {size, 0, 0, number, 0x01, 0x8a, 0x08,
                                                         0,    0, 0, 0,      1,    45};

    memcpy(packet, begin, sizeof begin);
}

static enum starttls_answer ask_mysql(int fd)
{
    uint8_t packet[PACKET_BYTES_MAX];
    enum starttls_answer answer;
    size_t size;

    if (!receive_all(fd, packet, HEADER_BYTES))
        return STARTTLS_NO_ANSWER;
    size = span_number(&(struct span){.data = packet, .size = HEADER_BYTES}, 3);
    if (size > sizeof packet || !receive_all(fd, packet, size))
        return STARTTLS_NO_ANSWER;
    answer = starttls_read_greeting(packet, size);
    write_options(packet, OPTIONS_BYTES, 1);
    if (answer == STARTTLS_GO_ON && !send_all(fd, packet, HEADER_BYTES + OPTIONS_BYTES))
        return STARTTLS_NO_ANSWER;
    return answer;
}

/* PostgreSQL's manual, "Message Formats": SSLRequest. */
static enum starttls_answer ask_postgresql(int fd)
{
    static const uint8_t request[] = {0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f};
    char answer;

    if (!send_all(fd, request, sizeof request) || !receive_all(fd, &answer, 1))
        return STARTTLS_NO_ANSWER;
    if (answer == 'S')
        return STARTTLS_GO_ON;
    return answer == 'N' ? STARTTLS_NOT_OFFERED : STARTTLS_NO_ANSWER;
}

enum starttls_answer starttls_begin(enum starttls_protocol protocol, int fd)
{
    if (protocol == STARTTLS_GALERA)
        return STARTTLS_GO_ON;
    return protocol == STARTTLS_POSTGRESQL ? ask_postgresql(fd) : ask_mysql(fd);
}

/* A server shuts out a host whose logins break off (max_connect_errors), but not one whose logins it refuses.
 * Each reply comes in one record. */
static void get_refused(SSL *ssl)
{
    uint8_t packet[PACKET_BYTES_MAX];
    int size = HEADER_BYTES + OPTIONS_BYTES + sizeof NOBODY;

    write_options(packet, OPTIONS_BYTES + sizeof NOBODY, 2);
    memcpy(packet + HEADER_BYTES + OPTIONS_BYTES, NOBODY, sizeof NOBODY);
    for (int i = 0; i < REPLIES_MAX; i++) {
        if (SSL_write(ssl, packet, size) != size || SSL_read(ssl, packet, sizeof packet) <= HEADER_BYTES ||
            packet[HEADER_BYTES] == REPLY_OK || packet[HEADER_BYTES] == REPLY_ERROR)
            return;
        memset(packet, 0, 3); /* whatever it asks for, the answer is empty */
        packet[3]++;
        size = HEADER_BYTES;
    }
}

void starttls_end(enum starttls_protocol protocol, SSL *ssl)
{
    char byte;

    if (protocol == STARTTLS_MYSQL)
        get_refused(ssl);
    else if (SSL_shutdown(ssl) == 0) /* with its session tickets unread, closing would reset the connection */
        SSL_read(ssl, &byte, 1);
}
