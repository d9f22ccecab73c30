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

struct receiver_tls peer_tls_for_receiver(const struct db_settings *settings, const struct receiver_tls *now)
{
    struct receiver_tls wanted = {.on = settings->replication_tls, .verifies = peer_tls_verifies(settings)};

    snprintf(wanted.ca_file, sizeof wanted.ca_file, "%s",
             wanted.verifies || now->verifies ? settings->replication_ca_file : now->ca_file);
    return wanted;
}

bool receiver_tls_equal(const struct receiver_tls *one, const struct receiver_tls *other)
{
    return one->on == other->on && one->verifies == other->verifies &&
           strcmp(one->ca_file, other->ca_file) == 0;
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
