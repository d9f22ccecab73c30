/* setup.h - everything that `mhactl setup`, `mhactl join` and `mhactl leave` do on their own host.
 *
 * In four steps, so that nothing is changed before everything has been checked:
 *
 *     setup_find   examines the host: its server, files and interfaces. Changes nothing.
 *     setup_plan   a list of steps, from the spec and what was found. Every reason to refuse is found
 *                  here.
 *     setup_print  --dry-run: each file, statement and command. Passwords and keys are not shown.
 *     setup_do     carries the steps out.
 *
 * A step that is done already is left out of the plan: after setup_do, the same spec makes an empty plan.
 * Files are the samples of /usr/share/mha4rdb/samples with their values replaced, comments and all, so they
 * are what an operator would write by following the manual. A file that exists is not written again from its
 * sample: only the values that the spec names are changed in it, and what an operator has edited stays.
 *
 * What setup_do replaces is kept in SETUP_UNDO_LOG, for setup_undo.
 *
 * Who does what in a join: client/ctl/ctl_join.c fills a struct setup_spec from the exchange, and does the
 * four steps with it. The plan ends with this host's programs enabled and started; what the cluster does with
 * the new member is the agents' matter. The other hosts' part is to have an account for the new node's
 * replication, mha4rdb_NODE: the agent's own account may make it, on the primary, for it has what the
 * replicas' accounts need WITH GRANT OPTION (samples/accounts*.sql). Its host part and password are those of
 * mha4rdb_standby, which setup has made everywhere. */
#ifndef MHA_CLIENT_SETUP_H
#define MHA_CLIENT_SETUP_H

#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>

#include "common/base/error.h"
#include "common/base/site.h"
#include "common/net/keyring.h"
#include "db/galera_handover.h"
#include "db/profile.h"
#include "db/tls_handover.h"

#define SETUP_NAME_BYTES 64
#define SETUP_ADDRESS_BYTES 280 /* host:port */
#define SETUP_PATH_BYTES 256
#define SETUP_SECRET_BYTES 80
#define SETUP_NODES_MAX 8
#define SETUP_SETTINGS_MAX 24
#define SETUP_PRIMARY_VIPS_MAX 8 /* the agent's limits */
#define SETUP_READER_VIPS_MAX 8
#define SETUP_VIPS_MAX (SETUP_PRIMARY_VIPS_MAX + SETUP_READER_VIPS_MAX)
#define SETUP_PORT 7420
#define SETUP_GATE_PORT 8008
#define SETUP_ANYWHERE "*" /* for setup_find */
#define SETUP_AGENT_FILE "/etc/mha4rdb/agent.conf"
#define SETUP_UNDO_LOG "/var/lib/mha4rdb-setup" /* root's own */

enum setup_role {
    SETUP_FIRST,    /* a database host that begins a cluster */
    SETUP_DATABASE, /* one that joins */
    SETUP_ARBITER,  /* knows neither passwords nor the address */
};

struct setup_node {
    char name[SETUP_NAME_BYTES];
    char address[SETUP_ADDRESS_BYTES]; /* host:port, where the other members dial it */
    bool arbiter;
    bool joins; /* let in by the others; see mha4rdb.conf(5) */
};

/* A setting of agent.conf (of the cluster's entry in arbiter.conf) that is the same on all hosts, beyond
 * those below: {"profile", "\"fast\""}, {"database.replication_tls", "true"}. The value as the file has it.
 */
struct setup_setting {
    char name[SETUP_NAME_BYTES];
    char value[416]; /* the longest is database.poolers, in quotes */
};

/* A virtual IP (vips.h). */
struct setup_vip {
    char address[SETUP_NAME_BYTES];   /* as ip_address_print writes it */
    unsigned prefix;                  /* its length in vipd.conf */
    char interface[SETUP_NAME_BYTES]; /* "": the one of its subnet */
    bool reader;
    bool in_subnet;        /* of this host; from setup_complete */
    bool inherited;        /* from a member: it is the cluster's already */
    bool inherited_routed; /* ... which has it on the loopback */
};

/* A Galera cluster (galera.h). */
struct setup_galera {
    bool on; /* false: the cluster is of another kind */
    /* Its description; zeros if it was set up by hand. */
    char name[SETUP_NAME_BYTES]; /* wsrep_cluster_name */
    unsigned port;
    bool created; /* by setup, so the sample has its settings; else they are its operator's */
    bool encrypted;
    /* What a joining host learns besides. */
    char uuid[SETUP_NAME_BYTES];
    bool has_garbd;
    char certificate[GALERA_CERTIFICATE_BYTES];
};

struct tls_paths {
    char certificate[SETUP_PATH_BYTES], key[SETUP_PATH_BYTES];
    char ca[SETUP_PATH_BYTES]; /* ssl_ca of MariaDB and MySQL */
};

/* The certificates by which the members know each other's servers, in PEM (tls/tls.h). */
struct setup_tls {
    /* The contents of the files of db/tls_handover.h. */
    char ca[TLS_PEM_BYTES]; /* "": nothing is verified, or this host is a member already */
    char ca_key[TLS_PEM_BYTES];
    char names[TLS_NAMES_BYTES];
    char server[TLS_PEM_BYTES]; /* for CERTIFICATE_FILE; "": the server keeps the operator's */
    struct tls_paths paths;     /* what the server is to use */
    bool declined;              /* replication_ca_file goes, if an interrupted setup has left it */
};

/* What is to be. "" and 0 are filled in by setup_complete where the comment says so. */
struct setup_spec {
    enum setup_role role;
    char cluster[SETUP_NAME_BYTES];
    char node[SETUP_NAME_BYTES]; /* this host's name among the nodes; "": its host name up to the first dot */
    struct site site;            /* none: that of this host's file, if it has one */
    /* As they are to appear in this host's file, including this one. None: only this host. */
    unsigned node_count;
    struct setup_node nodes[SETUP_NODES_MAX];
    bool no_vip; /* clients find the primary through a balancer, and the hosts may be in any subnets */
    bool gate_is_offered; /* its inviter says whether and how the gate runs (services/service.h) */
    unsigned vip_count;   /* 0 then, and for an arbiter */
    struct setup_vip vips[SETUP_VIPS_MAX]; /* the first is vip.address */
    bool ipv6;                             /* this host talks to the members by IPv6; from setup_complete */
    const struct db_profile *server;       /* NULL: what is there */
    char key[KEY_LINE_BYTES];              /* the line of its file; "": a new one (SETUP_FIRST only) */
    /* The passwords of "mha4rdb" and "mha4rdb_%n", the same on all database hosts. "": new ones (SETUP_FIRST
     * only), of 32 characters. */
    char agent_password[SETUP_SECRET_BYTES];
    char replication_password[SETUP_SECRET_BYTES];
    unsigned setting_count;
    struct setup_setting settings[SETUP_SETTINGS_MAX];
    const char *configuration; /* of the primary's server, for carry.h; NULL: nothing is carried */
    /* Without a database (queue/queue.h). */
    char allow[1024]; /* beanstalk.allow, as jobs.conf has it; "": not given */
    bool no_balancer; /* with no_vip: none was asked for either, so the gate stays off */
    struct setup_galera galera;
    struct setup_tls tls;
};

/* Where a PostgreSQL server has its files. Debian keeps the configuration outside the data directory, Red Hat
 * inside. */
struct setup_postgresql {
    char owner[SETUP_NAME_BYTES];    /* the system user it runs as */
    char programs[SETUP_PATH_BYTES]; /* the folder of postgres and psql */
    char data[SETUP_PATH_BYTES];
    char config_file[SETUP_PATH_BYTES]; /* postgresql.conf */
    char hba_file[SETUP_PATH_BYTES];
    char ident_file[SETUP_PATH_BYTES];
    char start_file[SETUP_PATH_BYTES]; /* Debian's start.conf; "" elsewhere */
    uid_t uid;                         /* of `owner` */
};

/* What a MariaDB host has of Galera. */
struct setup_galera_host {
    bool member;  /* agent.conf says so */
    bool managed; /* ... and its agent has run */
    enum { GALERA_OPTIONS_NONE, GALERA_OPTIONS_OURS, GALERA_OPTIONS_THEIRS } options; /* that turn it on */
    char datadir[SETUP_PATH_BYTES];
    char provider[SETUP_PATH_BYTES];
    char missing[SETUP_NAME_BYTES];   /* packages that our options need, each after a blank */
    char own_start[SETUP_PATH_BYTES]; /* an operator's drop-in that sets ExecStart; "": none */
    /* From galera_ask. */
    bool runs, ready, encrypted;
    char name[SETUP_NAME_BYTES], uuid[SETUP_NAME_BYTES];
    unsigned port;
};

/* What is there. */
struct setup_host {
    char node[SETUP_NAME_BYTES];         /* the host's name up to the first dot */
    char address[SETUP_NAME_BYTES];      /* `own`, or its address on the way to `toward` */
    char interface[SETUP_NAME_BYTES];    /* and the interface */
    unsigned prefix;                     /* the length of that subnet */
    bool agent_configured;               /* agent.conf exists */
    const struct db_profile *server;     /* NULL: none. A node of Galera has db_mariadb */
    char version[PROFILE_VERSION_BYTES]; /* "10.11.6", as the program says; "": no server */
    char unit[SETUP_NAME_BYTES];         /* "mariadb.service" */
    char unit_user[SETUP_NAME_BYTES];    /* MariaDB, MySQL: its User; "": root starts the server */
    bool runs;
    struct {
        bool configured, turned_off;     /* in its option files: a certificate; skip_ssl or the like */
        char user[SETUP_NAME_BYTES];     /* who must be able to read its key */
        struct tls_paths paths;          /* as its option files have them */
        char datadir[SETUP_PATH_BYTES];  /* where relative ones begin */
    } tls;                               /* of MariaDB and MySQL */
    char socket[SETUP_PATH_BYTES];       /* of the server */
    char options_file[SETUP_PATH_BYTES]; /* where ours belongs: /etc/mysql/mariadb.conf.d/zz-mha4rdb.cnf */
    char options_includer[SETUP_PATH_BYTES]; /* a file that must include that folder first; "": it is read */
    unsigned port;
    struct setup_postgresql postgresql; /* zeros for the other servers */
    struct setup_galera_host galera;
};

/* The cluster's kind, on a database host. */
static inline const struct db_profile *setup_profile(const struct setup_spec *spec,
                                                     const struct setup_host *host)
{
    return spec->galera.on ? &db_galera : host->server;
}

/* Examines this host. `toward`: an address that the cluster uses: the virtual one, or a member's;
 * SETUP_ANYWHERE: none is known yet; "": the network does not matter.
 * `own`: the one of its addresses that the host is to use; "": that on the way there.
 * ERR_INVALID, ERR_REFUSED: something is missing for this role, a package say; the text names the remedy. An
 * arbiter's host needs no server. `unit`: the server's, from --server; "": the one in agent.conf, or the
 * obvious one. */
enum error_code setup_find(enum setup_role role, const char *toward, const char *own, const char *unit,
                           struct setup_host *host, struct error *err);

/* Fills in what a spec left open, from what was found and with new secrets, and checks all of it. Where the
 * cluster is set up here already, its key and passwords are read from its files instead. */
enum error_code setup_complete(struct setup_spec *spec, const struct setup_host *host, struct error *err);

/* For a new host: ERR_REFUSED if another answers for a virtual IP that is not inherited. Takes a moment. Where
 * nobody can be asked, without privilege say, nothing is said against it. */
enum error_code setup_check_free(const struct setup_spec *spec, struct error *err);

struct setup_plan; /* the steps; plan.h */

/* For a database host. ERR_REFUSED, ERR_INVALID: it cannot be done on this host; why and what to do. Reads files and asks the
 * server, as root; changes nothing. *plan is the caller's, NULL on an error. */
enum error_code setup_plan(const struct setup_spec *spec, const struct setup_host *host,
                           struct setup_plan **plan, struct error *err);
void setup_plan_free(struct setup_plan *plan);
unsigned setup_plan_steps(const struct setup_plan *plan); /* 0: all is as specified */

void setup_print(const struct setup_plan *plan, FILE *out);
/* One line for each step on `progress` (NULL: none). Stops at the first that fails, named in the error; the
 * same command again goes on from there. */
enum error_code setup_do(const struct setup_plan *plan, FILE *progress, struct error *err);

/* Fills in spec->nodes from the text of agent.conf. */
void setup_read_nodes(const char *conf, struct setup_spec *spec);
/* Likewise spec->vips. ERR_REFUSED: the spec has others. */
enum error_code setup_read_vips(const char *conf, struct setup_spec *spec, struct error *err);
unsigned setup_count_servers(const struct setup_spec *spec); /* its nodes that are no arbiters */
/* By their names, the arbiter last: so the files of all hosts have them. */
void setup_sort_nodes(struct setup_node *nodes, unsigned count);
/* The members into `nodes` of this host's agent.conf, which is left as it is
 * where it names them already. ERR_IO, ERR_INVALID. */
enum error_code setup_save_members(const struct setup_node *nodes, unsigned count, struct error *err);

/* What setup_do did here, undone: the server is standalone afterwards, open, started by systemd, with its
 * data. `dry_run`: printed only; with `out` NULL it only finds every reason to refuse. Otherwise the cluster
 * has already removed this host (ctl_leave.c sees to that). */
enum error_code setup_undo(bool dry_run, FILE *out, struct error *err);

#endif
