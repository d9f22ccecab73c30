/* server.h - this host's database server, asked as root by its own client program, which is there where a
 * server is: mhactl itself links no client library. The client reads root's ~/.my.cnf, if there is one. */
#ifndef MHA_CLIENT_SETUP_SERVER_H
#define MHA_CLIENT_SETUP_SERVER_H

#include "client/setup/setup.h"
#include "common/base/text.h"

/* Our accounts on MariaDB and MySQL. An operator's may begin with the same word, but ours replicate. */
#define SERVER_OUR_ACCOUNTS \
    "mysql.user WHERE User = 'mha4rdb' OR User LIKE 'mha4rdb!_%' ESCAPE '!' AND Repl_slave_priv = 'Y'"

struct server_facts {
    bool asked;            /* false: it does not run, and nothing below is known */
    struct text variables; /* "name\tvalue\n", as SHOW GLOBAL VARIABLES has them */
    struct text accounts;  /* "user\thost\n", those of mha4rdb */
    struct text named;     /* "user\thost\n", those whose host part only a name server makes sense of */
    bool wildcard_ipv4, wildcard_ipv6; /* it has a listener on 0.0.0.0, on :: */
    const char *deaf_to; /* "IPv6": a family that the cluster needs, and its wildcard leaves out; or NULL */
    bool listens_everywhere; /* at its port, whatever its options say: systemd may have opened that */
    unsigned databases;      /* of users */
    unsigned replicas;       /* that are connected */
    bool lacks_guard;        /* it has not loaded MariaDB's guard */
    bool replicates;         /* it is a replica itself */
};

/* Rows as lines, columns with tabs between them. ERR_REFUSED: the server or the client refused. Statements go
 * in by standard input, where no other user sees them. PostgreSQL is asked as its system user, in the database
 * postgres; psql does not escape tabs and newlines in values. */
enum error_code server_ask(const struct setup_host *host, const char *statements, struct text *rows,
                           struct error *err);

/* How a PostgreSQL host reaches its cluster's primary: as the replication role, at the virtual IP or
 * else at its own address. */
struct server_login {
    char address[SETUP_ADDRESS_BYTES];
    unsigned port;
    char user[SETUP_NAME_BYTES];
    char password[SETUP_SECRET_BYTES];
    char ca[TLS_PEM_BYTES]; /* to verify the server with, before the password is sent; "": it is not */
    char name[SETUP_ADDRESS_BYTES]; /* what its certificate must name; "": `address` */
};
/* After a change of the virtual IP, the primary's certificate may still name only its host. Then this sets `name` to
 * that, if it is one of the spec's database hosts. */
void server_name_primary(const struct setup_spec *spec, struct server_login *login);
/* Without a virtual IP: asks the spec's other database hosts, and sets `address` to the one that is no standby.
 * It goes on for `retry_ms` while some server lets it in, as during a failover. ERR_REFUSED: what each said. */
enum error_code server_find_primary(const struct setup_host *host, const struct setup_spec *spec,
                                    unsigned retry_ms, struct server_login *login, struct error *err);
/* As server_ask, and takes replication commands too. */
enum error_code server_ask_primary(const struct setup_host *host, const struct server_login *login,
                                   const char *statements, struct text *rows, struct error *err);

enum error_code setup_server_probe(const struct setup_host *host, struct server_facts *facts,
                                   struct error *err);
void server_facts_free(struct server_facts *facts);
/* false and "" where the server has no such variable. */
bool server_variable(const struct server_facts *facts, const char *name, char *value, size_t size);
/* In whatever case, and with 1 for "ON". */
bool server_variable_is(const struct server_facts *facts, const char *name, const char *expected);
/* Whether it has that variable, and a value for it. */
bool server_has_value(const struct server_facts *facts, const char *name);
bool server_has_account(const struct server_facts *facts, const char *user);
/* ERR_REFUSED: it uses a thread pool. */
enum error_code server_check_threads(const struct server_facts *facts, struct error *err);

/* A line of server_facts.accounts, as a statement names it. */
void server_add_account(struct text *out, const char *line);

#endif
