#include "db/mysql/connection.h"

#include <errmsg.h>
#include <mysqld_error.h>
#include <stdlib.h>
#include <string.h>
#ifdef MARIADB_BASE_VERSION
#include <mysql/plugin_auth.h>
#endif

#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "db/password.h"
#include "db/peer_tls.h"

/* Error numbers that only the one or the other client library has in its header. */
#define LOCKED_MYSQL 3118
#define INSECURE_TRANSPORT 3159
#define LOCKED_MARIADB 4151

MYSQL *connection_new(unsigned connect_s, unsigned read_s)
{
    const unsigned off = 0;
    MYSQL *mysql = mysql_init(NULL);

    if (!mysql)
        return NULL;
    mysql_options(mysql, MYSQL_OPT_LOCAL_INFILE, &off); /* a server could ask for one of our files */
#ifdef MARIADB_BASE_VERSION
    /* Otherwise, some builds of Connector/C 3.4 demand TLS and a valid certificate even on a Unix socket. */
    mysql_options(mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &(my_bool){0});
#endif
    mysql_options(mysql, MYSQL_OPT_CONNECT_TIMEOUT, &connect_s);
    mysql_options(mysql, MYSQL_OPT_WRITE_TIMEOUT, &connect_s);
    if (read_s)
        mysql_options(mysql, MYSQL_OPT_READ_TIMEOUT, &read_s);
    return mysql;
}

bool connection_to_own(MYSQL *mysql, const struct db_settings *settings, const char *password)
{
    char current[DB_TEXT_BYTES];

    password_get(settings, current);
    return mysql_real_connect(mysql, "localhost", settings->user, password ? password : current, NULL, 0,
                              settings->socket, 0) != NULL;
}

#ifdef MARIADB_BASE_VERSION
/* MariaDB's library takes a connection for secure as soon as TLS is asked for: without this a server that has
 * none gets the password in clear text if it asks for it, as MySQL's does after a start. So each login begins
 * with a plugin of our own, which knows what the server offers and no password; with TLS the server then says
 * which plugin it wants.
 *
 * The library's header for plugins includes one that is not installed. */
struct login_plugin {
    int type;
    unsigned interface_version;
    const char *name, *author, *description;
    unsigned version[3];
    const char *licence;
    void *unused;
    int (*init)(char *, size_t, int, va_list);
    int (*deinit)(void);
    int (*options)(const char *, const void *);
    int (*authenticate)(MYSQL_PLUGIN_VIO *, MYSQL *);
};
struct st_mysql_client_plugin;
extern struct st_mysql_client_plugin *mysql_client_register_plugin(MYSQL *, struct st_mysql_client_plugin *);

#define REPLIES_MAX 3 /* "another plugin" and "access denied" are two */

static int only_by_tls(MYSQL_PLUGIN_VIO *vio, MYSQL *mysql)
{
    unsigned char *packet;

    if (mysql->server_capabilities & CLIENT_SSL)
        return vio->write_packet(vio, NULL, 0) == 0 ? CR_OK : CR_ERROR;
    /* It is refused for want of a password: a server shuts out a host whose logins break off
     * (max_connect_errors). Each call sends an empty packet and reads the reply. */
    for (int i = 0; i < REPLIES_MAX && vio->read_packet(vio, &packet) < 0 && !mysql_errno(mysql); i++)
        ;
    if (mysql->net.buff)
        mysql->net.read_pos[0] = 0; /* or the library would go on with the plugin that is asked for */
    mysql->net.last_errno = CR_SSL_CONNECTION_ERROR;
    return CR_ERROR;
}

static void demand_tls(MYSQL *mysql, bool demanded, bool verified)
{
    static struct login_plugin plugin = {.type = 2, /* for authentication */
                                         .interface_version = 0x0100,
                                         .name = "mha4rdb_only_by_tls",
                                         .authenticate = only_by_tls};
    my_bool yes = 1, verify = verified;

    mysql_options(mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verify);
    if (!demanded)
        return;
    mysql_options(mysql, MYSQL_OPT_SSL_ENFORCE, &yes);
    mysql_client_register_plugin(mysql, (struct st_mysql_client_plugin *)&plugin);
    mysql_options(mysql, MYSQL_DEFAULT_AUTH, plugin.name);
}
#else
static void demand_tls(MYSQL *mysql, bool demanded, bool verified)
{
    /* preferred: connection_as_replica looks whether it came to that */
    unsigned mode = verified ? SSL_MODE_VERIFY_IDENTITY : demanded ? SSL_MODE_PREFERRED : SSL_MODE_DISABLED;
    bool yes = true;

    mysql_options(mysql, MYSQL_OPT_SSL_MODE, &mode);
    /* without TLS a password that the server does not know yet needs it */
    mysql_options(mysql, MYSQL_OPT_GET_SERVER_PUBLIC_KEY, &yes);
}
#endif

static bool dial_server(MYSQL *mysql, const struct db_settings *settings, const char *host, unsigned port,
                        const char *user, bool tls)
{
    char password[DB_TEXT_BYTES];

    password_get_replication(settings, password);
    demand_tls(mysql, tls, peer_tls_verifies(settings));
    if (peer_tls_verifies(settings))
        mysql_options(mysql, MYSQL_OPT_SSL_CA, settings->replication_ca_file);
    return mysql_real_connect(mysql, host, user, password, NULL, port, NULL, 0) != NULL;
}

bool connection_is_unverified(MYSQL *mysql, const struct db_settings *settings)
{
    return peer_tls_verifies(settings) && mysql_errno(mysql) == CR_SSL_CONNECTION_ERROR;
}

bool connection_is_locked_out(unsigned number)
{
    return number == LOCKED_MYSQL || number == LOCKED_MARIADB;
}

const char *connection_tls_note(MYSQL *mysql)
{
    unsigned number = mysql_errno(mysql);

    if (mysql->server_capabilities & CLIENT_SSL ||
        (number != ER_ACCESS_DENIED_ERROR && number != INSECURE_TRANSPORT))
        return "";
    return "; that server offers no TLS, so it also gives this error if require_secure_transport is on or "
           "the account has REQUIRE SSL";
}

bool connection_needs_tls(const struct db_settings *settings, const char *host, unsigned port,
                          const char *user, unsigned timeout_s)
{
    MYSQL *mysql = settings->replication_tls ? NULL : connection_new(timeout_s, timeout_s);
    /* an account that is locked has got further than without TLS */
    bool taken = mysql && (dial_server(mysql, settings, host, port, user, true)
                               ? mysql_get_ssl_cipher(mysql) != NULL
                               : connection_is_locked_out(mysql_errno(mysql)));

    if (mysql)
        mysql_close(mysql);
    return taken;
}

enum error_code connection_as_replica(MYSQL *mysql, const struct db_settings *settings, const char *host,
                                      unsigned port, const char *user, struct error *err)
{
    bool connected = dial_server(mysql, settings, host, port, user, settings->replication_tls);
    bool without_tls = connected ? !mysql_get_ssl_cipher(mysql)
                                 : mysql_errno(mysql) == CR_SSL_CONNECTION_ERROR &&
                                       !(mysql->server_capabilities & CLIENT_SSL);

    if (settings->replication_tls && without_tls)
        return error_set(err, ERR_REFUSED, "%s offers no TLS, which replication_tls requires",
                         IP_HOST_PORT(host, port));
    return connected ? ERR_OK : error_set(err, ERR_IO, "%s", mysql_error(mysql));
}

int connection_fd(MYSQL *mysql)
{
#ifdef MARIADB_BASE_VERSION
    return (int)mysql_get_socket(mysql);
#else
    return (int)mysql->net.fd;
#endif
}

/* Some say 5.5.5-10.11.4-MariaDB, for the sake of old replicas: then what follows counts. */
struct dialect connection_server(MYSQL *mysql)
{
    const char *info = mysql_get_server_info(mysql), *text = info ? info : "";
    struct dialect server = {.kind = strstr(text, "MariaDB") ? DIALECT_MARIADB : DIALECT_MYSQL};
    unsigned long parts[3] = {0};

    if (server.kind == DIALECT_MARIADB && strncmp(text, "5.5.5-", 6) == 0)
        text += 6;
    for (int i = 0; i < 3; i++) {
        char *end;
        parts[i] = strtoul(text, &end, 10);
        text = *end == '.' ? end + 1 : "";
    }
    server.version = parts[0] * 10000 + parts[1] * 100 + parts[2];
    return server;
}

/* By SQLSTATE: bad data, a broken constraint, and what a trigger or function signals. */
const char *connection_error(char out[PRIVATE_BYTES], MYSQL *mysql)
{
    const char *state = mysql_sqlstate(mysql);
    unsigned number = mysql_errno(mysql);
    bool quotes = text_after(state, "22") || text_after(state, "23") || text_after(state, "45") ||
                  number == ER_PARSE_ERROR || number == ER_SIGNAL_EXCEPTION ||
                  number == ER_INVALID_CHARACTER_STRING || number == ER_TRUNCATED_WRONG_VALUE_FOR_FIELD ||
                  number == ER_WRONG_VALUE;

    return quotes ? private_mark(out, mysql_error(mysql)) : mysql_error(mysql);
}
