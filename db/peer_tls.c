#include "db/peer_tls.h"

#include <stdio.h>
#include <string.h>

#include "common/base/quote.h"

struct peer_tls_libpq peer_tls_for_libpq(bool tls, const char *ca_file)
{
    if (ca_file[0])
        return (struct peer_tls_libpq){{"sslmode", "sslrootcert"}, {"verify-full", ca_file}};
    return (struct peer_tls_libpq){{"sslmode"}, {tls ? "require" : "prefer"}};
}

/* In front of an absolute path it changes nothing, but tells our CA from an operator's. */
#define OURS "/."

static bool has_our_ca(const struct receiver_tls *now)
{
    return text_after(now->ca_file, OURS "/") != NULL;
}

bool receiver_tls_fits(const struct db_settings *settings, const struct receiver_tls *now)
{
    if (now->on != settings->replication_tls)
        return false;
    if (!peer_tls_verifies(settings))
        return !has_our_ca(now);
    return now->verifies && has_our_ca(now) &&
           strcmp(now->ca_file + strlen(OURS), settings->replication_ca_file) == 0;
}

/* What is not named stays as it is, even if a server without a source does not show it. */
const char *peer_tls_for_receiver(const struct db_settings *settings, const struct receiver_tls *now,
                                  char out[RECEIVER_TLS_BYTES])
{
    const bool mariadb = settings->kind->mariadb;
    const char *word = mariadb ? "MASTER" : "SOURCE";
    bool verifies = peer_tls_verifies(settings), sets_ca = verifies || has_our_ca(now);
    char ca_file[sizeof now->ca_file];

    snprintf(ca_file, sizeof ca_file, "%s%s", verifies ? OURS : "", settings->replication_ca_file);
    snprintf(out, RECEIVER_TLS_BYTES, "%s_SSL = %d", word, settings->replication_tls);
    if (sets_ca || mariadb) /* which verifies by default from 11.4 on */
        text_append(out, RECEIVER_TLS_BYTES, ", %s_SSL_VERIFY_SERVER_CERT = %d", word, verifies);
    if (sets_ca)
        text_append(out, RECEIVER_TLS_BYTES, ", %s_SSL_CA = %s", word, QUOTED(MYSQL_STRING, ca_file));
    return out;
}

void peer_tls_for_program(const struct db_settings *settings, bool mariadb, struct text *out)
{
    if (peer_tls_verifies(settings))
        text_add(out, "%sssl-ca=%s\n",
                 mariadb ? "ssl\nssl-verify-server-cert\n" : "ssl-mode=VERIFY_IDENTITY\n",
                 QUOTED(MYSQL_OPTION, settings->replication_ca_file));
    else if (mariadb)
        text_add(out, "%sloose-disable-ssl-verify-server-cert\n", settings->replication_tls ? "ssl\n" : "");
    else
        text_add(out, "%s",
                 settings->replication_tls ? "ssl-mode=REQUIRED\n"
                                           : "ssl-mode=PREFERRED\nget-server-public-key\n");
}

const char *peer_tls_for_clone(const struct db_settings *settings, struct text *before)
{
    if (peer_tls_verifies(settings))
        text_add(before, "SET GLOBAL clone_ssl_ca = %s", QUOTED(MYSQL_STRING, settings->replication_ca_file));
    return settings->replication_tls ? " REQUIRE SSL" : "";
}
