/* spread - reads from the replicas in turn, and from the primary while there is none.
 *
 *     cc spread.c -o spread $(pkg-config --cflags --libs mha4rdb) $(mysql_config --cflags --libs)
 *     ./spread LOGIN SECONDS [ENDPOINTS [KEY]]
 *
 * ENDPOINTS and KEY: on another machine, the database hosts (db1,db2) and a file of `mhactl key derive`.
 * LOGIN: an option file with user and password below [client]. A program with a loop: the library's
 * descriptor is one of those that it waits for. Another one would be in its event library, and need nothing
 * else. */
#include <mha4rdb.h>
#include <mysql.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define LAG_MAX_MS 1000
#define READ_EVERY_MS 50

#define SERVERS_MAX 16

static const char *login;
static struct server {
    char name[256]; /* "": this place is free */
    MYSQL *db;      /* NULL: not connected */
} servers[SERVERS_MAX];

static void close_connection(struct server *server)
{
    if (server->db)
        mysql_close(server->db);
    server->db = NULL;
}

static void on_change(struct mha4rdb *cluster, const struct mha4rdb_view *before,
                      const struct mha4rdb_view *now, void *unused)
{
    (void)cluster;
    (void)before;
    (void)unused;
    printf("the primary is %s\n", now->primary ? now->primary->name : "not known");
    for (size_t i = 0; i < now->nodes; i++) {
        const struct mha4rdb_node *node = mha4rdb_node_at(now, i);
        printf("  %s %s\n", node->name, node->usable ? "is usable" : "is not");
    }
}

static void connect_to_node(struct server *server, const struct mha4rdb_node *node)
{
    unsigned timeout_s = 2;

    server->db = mysql_init(NULL);
    if (!server->db)
        exit(1);
    mysql_options(server->db, MYSQL_READ_DEFAULT_FILE, login);
    mysql_options(server->db, MYSQL_OPT_CONNECT_TIMEOUT, &timeout_s);
    mysql_options(server->db, MYSQL_OPT_READ_TIMEOUT, &timeout_s);
    if (mysql_real_connect(server->db, node->host, NULL, NULL, NULL, node->port, NULL, 0))
        return;
    printf("%s: %s\n", node->name, mysql_error(server->db));
    close_connection(server);
}

/* Its place, with a connection if one can be had. */
static struct server *find_server(const struct mha4rdb_node *node)
{
    for (int i = 0; i < SERVERS_MAX; i++) {
        struct server *server = &servers[i];
        if (!server->name[0])
            snprintf(server->name, sizeof server->name, "%s", node->name);
        if (strcmp(server->name, node->name) != 0)
            continue;
        if (!server->db)
            connect_to_node(server, node);
        return server;
    }
    return NULL;
}

static void run_query(struct mha4rdb *cluster)
{
    const struct mha4rdb_view *view = mha4rdb_now(cluster);
    const struct mha4rdb_node *node = view ? mha4rdb_pick(view, "prefer-standby", LAG_MAX_MS) : NULL;
    struct server *server = node ? find_server(node) : NULL;
    MYSQL_RES *result;

    mha4rdb_view_free(view); /* and `node` with it */
    if (!server || !server->db)
        return;
    if (mysql_query(server->db, "SELECT COUNT(*) FROM information_schema.schemata") == 0 &&
        (result = mysql_store_result(server->db))) {
        printf("read from %s: %s schemas\n", server->name, mysql_fetch_row(result)[0]);
        mysql_free_result(result);
    } else {
        printf("%s: %s\n", server->name, mysql_error(server->db));
        close_connection(server);
    }
}

int main(int argc, char **argv)
{
    struct mha4rdb *cluster;
    struct pollfd ready = {.events = POLLIN};
    time_t end = time(NULL) + (argc > 2 ? atol(argv[2]) : 0);

    if (argc < 3 || argc > 5) {
        fprintf(stderr, "usage: spread LOGIN SECONDS [ENDPOINTS [KEY]]\n");
        return 2;
    }
    setlinebuf(stdout);
    login = argv[1];
    if (mha4rdb_open(argv[3], argc > 4 ? argv[4] : NULL, &cluster) != 0) {
        fprintf(stderr, "%s\n", mha4rdb_why(cluster));
        mha4rdb_close(cluster);
        return 2;
    }
    mha4rdb_on_change(cluster, on_change, NULL);
    ready.fd = mha4rdb_fd(cluster);
    while (time(NULL) < end) {
        if (poll(&ready, 1, READ_EVERY_MS) > 0)
            mha4rdb_dispatch(cluster);
        else
            run_query(cluster);
    }
    for (int i = 0; i < SERVERS_MAX; i++)
        close_connection(&servers[i]);
    mha4rdb_close(cluster);
    return 0;
}
