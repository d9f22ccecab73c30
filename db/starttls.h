/* starttls.h - what is said before and after a TLS handshake with a database server, by a client that has no
 * account there. It blocks for as long as the socket's timeouts allow. */
#ifndef MHA_DB_STARTTLS_H
#define MHA_DB_STARTTLS_H

#include <openssl/ssl.h>

#include "db/kind.h"

enum starttls_protocol { STARTTLS_MYSQL, STARTTLS_POSTGRESQL, STARTTLS_GALERA /* nothing is said */ };

enum starttls_answer {
    STARTTLS_GO_ON,
    STARTTLS_NOT_OFFERED,
    STARTTLS_NO_ANSWER, /* or an error: it is full, say */
};

enum starttls_protocol starttls_protocol_of(const struct db_kind *kind); /* at its port for clients */
enum starttls_answer starttls_begin(enum starttls_protocol protocol, int fd);
/* After the handshake: ends the conversation so that the server does not hold it against this host. */
void starttls_end(enum starttls_protocol protocol, SSL *ssl);
/* Pure: the first packet of MariaDB or MySQL, without its header. */
enum starttls_answer starttls_read_greeting(const uint8_t *packet, size_t size);

#endif
