/* The replication password, kept out of the general query log.
 *
 * MariaDB writes CHANGE MASTER to that log as it came (tried on 10.11), and only SUPER may switch the log off
 * for a session. It writes neither answers there, nor what a compound statement runs. So while the log is on,
 * the server makes up a one-time pad, and gets the password masked by that. Before 10.10 it has no random
 * bytes to give. */
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"
#include "db/mysql/mariadb.h"

#define PAD_BYTES 256 /* as STATEMENT_PASSWORD_PAD says */

enum error_code mariadb_mask_password(struct session *session, const char *password, char *masked,
                                      size_t size, struct error *err)
{
    char pad[2 * PAD_BYTES + 1];
    size_t length = strlen(password);
    enum error_code code =
        session_ask_text(session, STATEMENT_PASSWORD_PAD, NO_ARGUMENTS, pad, sizeof pad, err);

    masked[0] = '\0';
    if (code != ERR_OK || 2 * length > strlen(pad) || 2 * length >= size)
        return code;
    for (size_t i = 0; i < length; i++) {
        int byte = text_hex_digit(pad[2 * i]) << 4 | text_hex_digit(pad[2 * i + 1]);
        snprintf(masked + 2 * i, 3, "%02x", (unsigned char)(password[i] ^ byte));
    }
    return ERR_OK;
}
