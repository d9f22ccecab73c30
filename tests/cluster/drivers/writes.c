/* writes - ordinary clients on a C client library (sql.h), with its default settings: no timeouts.
 *
 *     writes HOST PORT USER PASSWORD DATABASE FILE FIRST WRITERS SHORT WAITERS PACE_MS
 *
 * WRITERS keep their connection, SHORT connect for each row, WAITERS sit in a long query. They are numbered
 * from FIRST on, in this order, and try again 5 ms after an error. bed/ordinary.py says what stands in FILE.
 * With $BED_READS they read where they would write.
 */
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "sql.h"

#define AGAIN_MS 5
#define CLIENTS_MAX 1000

enum kind { WRITER, SHORT, WAITER };

struct client {
    pthread_t thread;
    unsigned number;
    enum kind kind;
};

static char **arguments;
static int notes;

static unsigned long long now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (unsigned long long)now.tv_sec * 1000000000 + (unsigned long long)now.tv_nsec;
}

static void pause_ms(long ms)
{
    nanosleep(&(struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000}, NULL);
}

static sql_session *broken(const struct client *client, sql_session *session)
{
    dprintf(notes, "E %u %llu %.*s\n", client->number, now_ns(), SQL_ERROR_LINE(session));
    sql_close(session);
    pause_ms(AGAIN_MS);
    return NULL;
}

/* NULL: it did not work, and the next attempt is due. */
static sql_session *connect_to_server(const struct client *client)
{
    sql_session *session;

    dprintf(notes, "C %u %llu\n", client->number, now_ns());
    if (!sql_connect(&session, arguments + 1))
        return broken(client, session);
    return session;
}

static void write_rows(const struct client *client)
{
    sql_session *session = NULL;
    bool reads = getenv("BED_READS");
    char text[200];

    for (unsigned row = 1;;) {
        if (session == NULL)
            session = connect_to_server(client);
        if (session == NULL)
            continue;
        unsigned long long sent = now_ns();
        snprintf(text, sizeof text,
                 "INSERT INTO ordinary (client, n, server) VALUES (%u, %u, " SQL_SERVER_ID ")",
                 client->number, row++);
        if (!sql_run(session, reads ? "SELECT MAX(k) FROM writes" : text)) {
            session = broken(client, session);
            continue;
        }
        dprintf(notes, "A %u %u %llu %llu\n", client->number, row - 1, sent, now_ns());
        if (client->kind == SHORT) {
            sql_close(session);
            session = NULL;
        }
        pause_ms(atol(arguments[11]));
    }
}

static void wait_for_answer(const struct client *client)
{
    sql_session *session;

    do
        session = connect_to_server(client);
    while (session == NULL);
    dprintf(notes, "S %u %llu\n", client->number, now_ns());
    sql_run(session, SQL_LONG_QUERY);
    dprintf(notes, "H %u %llu %.*s\n", client->number, now_ns(), SQL_ERROR_LINE(session));
    sql_close(session);
}

static void *run_client(void *argument)
{
    const struct client *client = argument;

    if (client->kind == WAITER)
        wait_for_answer(client);
    else
        write_rows(client);
    return NULL;
}

int main(int argc, char **argv)
{
    static struct client clients[CLIENTS_MAX];
    unsigned count = 0;

    if (argc != 12) {
        fprintf(stderr,
                "usage: writes HOST PORT USER PASSWORD DATABASE FILE FIRST WRITERS SHORT WAITERS PACE_MS\n");
        return 2;
    }
    arguments = argv;
    notes = open(argv[6], O_WRONLY | O_CREAT | O_APPEND, 0644);
    if (notes < 0 || !sql_begin())
        return 1;
    for (enum kind kind = WRITER; kind <= WAITER; kind++)
        for (int i = 0; i < atoi(argv[8 + kind]) && count < CLIENTS_MAX; i++, count++) {
            clients[count] = (struct client){.number = (unsigned)atoi(argv[7]) + count, .kind = kind};
            if (pthread_create(&clients[count].thread, NULL, run_client, &clients[count]) != 0)
                return 1;
        }
    for (unsigned i = 0; i < count; i++)
        pthread_join(clients[i].thread, NULL);
    return 0;
}
