/* follow - writes numbered rows to the primary, wherever that is.
 *
 *     cc follow.c -o follow $(pkg-config --cflags --libs mha4rdb) $(mysql_config --cflags --libs)
 *     ./follow LOGIN ROWS [ENDPOINTS [KEY]]
 *
 * ENDPOINTS and KEY: on another machine, the database hosts (db1,db2) and a file of `mhactl key derive`.
 * LOGIN: an option file with user, password and database below [client]. The database has the table
 *     CREATE TABLE followed (number BIGINT PRIMARY KEY, host VARCHAR(255));
 *
 * Connections go to the primary's own address, not to the virtual one. Each row has a key that was chosen
 * before the first attempt, so that a repetition writes nothing twice. */
#include <mha4rdb.h>
#include <mysql.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define DUPLICATE_KEY 1062

static const char *login;

static MYSQL *connect_to_node(const struct mha4rdb_node *node)
{
    unsigned connect_s = 2, answer_s = 5;
    MYSQL *db = mysql_init(NULL);

    if (!db)
        exit(1);
    mysql_options(db, MYSQL_READ_DEFAULT_FILE, login);
    mysql_options(db, MYSQL_OPT_CONNECT_TIMEOUT, &connect_s);
    mysql_options(db, MYSQL_OPT_READ_TIMEOUT, &answer_s); /* a host without power says nothing */
    if (mysql_real_connect(db, node->host, NULL, NULL, NULL, node->port, NULL, 0)) {
        printf("connected to %s\n", node->name);
        return db;
    }
    printf("%s: %s\n", node->name, mysql_error(db));
    mysql_close(db);
    return NULL;
}

/* Waits as long as there is none. */
static MYSQL *dial_primary(struct mha4rdb *cluster)
{
    const struct mha4rdb_view *view = NULL;
    MYSQL *db = NULL;

    while (!db) {
        /* At first: what is so now. Then: something else, or the same once more after half a second. */
        int error = mha4rdb_wait(cluster, view, 500);
        if (error && error != MHA4RDB_ETIMEOUT)
            fprintf(stderr, "%s\n", mha4rdb_why(cluster));
        mha4rdb_view_free(view);
        view = mha4rdb_now(cluster);
        if (view && view->primary)
            db = connect_to_node(view->primary);
    }
    mha4rdb_view_free(view);
    return db;
}

/* The client library's number of the error; 0: done. */
static unsigned write_row(MYSQL *db, long number)
{
    char statement[100];

    snprintf(statement, sizeof statement, "INSERT INTO followed VALUES (%ld, @@hostname)", number);
    return mysql_query(db, statement) ? mysql_errno(db) : 0;
}

int main(int argc, char **argv)
{
    struct mha4rdb *cluster;
    long number = 1, rows = argc > 2 ? atol(argv[2]) : 0;
    MYSQL *db;

    if (rows <= 0 || argc > 5) {
        fprintf(stderr, "usage: follow LOGIN ROWS [ENDPOINTS [KEY]]\n");
        return 2;
    }
    setlinebuf(stdout);
    login = argv[1];
    if (mha4rdb_open(argv[3], argc > 4 ? argv[4] : NULL, &cluster) != 0) {
        fprintf(stderr, "%s\n", mha4rdb_why(cluster));
        mha4rdb_close(cluster);
        return 2;
    }
    db = dial_primary(cluster);
    while (number <= rows) {
        unsigned error = write_row(db, number);
        if (error == 0 ||
            error == DUPLICATE_KEY) { /* an earlier attempt was committed, and its answer lost */
            number++;
            usleep(5000);
        } else if (mha4rdb_moved(error)) {
            printf("row %ld: %s\n", number, mysql_error(db));
            mysql_close(db);
            db = dial_primary(cluster);
        } else {
            fprintf(stderr, "row %ld: %s\n", number, mysql_error(db));
            break;
        }
    }
    mysql_close(db);
    mha4rdb_close(cluster);
    return number <= rows;
}
