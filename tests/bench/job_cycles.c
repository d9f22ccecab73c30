/* job_cycles SECONDS CONNECTIONS PORT ADDRESS... - load for a server of beanstalkd's protocol.
 *
 * Each connection puts a job of 100 bytes, reserves one and deletes it, and waits for each reply, as client
 * libraries do. Prints the cycles per second and their times; the first tenth of the run is not counted. */
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#define BODY_BYTES 100
#define CONNECTIONS_MAX 1000
#define CYCLES_MAX 20000000

struct connection {
    int fd;
    double began;
    size_t size;
    char input[256];
};

static double *times, counted_from;
static size_t count;

static double now(void)
{
    struct timespec time;

    clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static void say(const struct connection *connection, const char *text)
{
    if (send(connection->fd, text, strlen(text), MSG_NOSIGNAL) != (ssize_t)strlen(text))
        err(1, "send");
}

static void begin_cycle(struct connection *connection)
{
    char text[256];

    snprintf(text, sizeof text, "put 0 0 600 %d\r\n%0*d\r\n", BODY_BYTES, BODY_BYTES, 0);
    connection->began = now();
    say(connection, text);
}

static void take_reply(struct connection *connection)
{
    ssize_t got = recv(connection->fd, connection->input + connection->size,
                       sizeof connection->input - 1 - connection->size, 0);
    const char *reply = connection->input, *end;
    char text[64];

    if (got <= 0)
        errx(1, "the server has closed a connection");
    connection->input[connection->size += (size_t)got] = '\0';
    if (!(end = strchr(reply, '\n')) || (reply[0] == 'R' && !strchr(end + 1, '\n')))
        return;
    connection->size = 0;
    if (strncmp(reply, "INSERTED ", 9) == 0) {
        say(connection, "reserve\r\n");
    } else if (strncmp(reply, "RESERVED ", 9) == 0) {
        snprintf(text, sizeof text, "delete %llu\r\n", strtoull(reply + 9, NULL, 10));
        say(connection, text);
    } else if (strcmp(reply, "DELETED\r\n") == 0) {
        if (now() >= counted_from && count < CYCLES_MAX)
            times[count++] = now() - connection->began;
        begin_cycle(connection);
    } else {
        errx(1, "the server says %s", reply);
    }
}

static int dial(const char *host, int port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    inet_pton(AF_INET, host, &address.sin_addr);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) != 0)
        err(1, "%s", host);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return fd;
}

static int by_value(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

int main(int argc, char **argv)
{
    static struct connection connections[CONNECTIONS_MAX];
    static struct epoll_event events[CONNECTIONS_MAX];
    int poller = epoll_create1(0);
    double until;

    if (argc < 5 || atoi(argv[2]) > CONNECTIONS_MAX || !(times = malloc(CYCLES_MAX * sizeof *times)))
        errx(2, "usage: job_cycles SECONDS CONNECTIONS PORT ADDRESS...");
    counted_from = now() + atof(argv[1]) / 10;
    until = now() + atof(argv[1]);
    for (int i = 0; i < atoi(argv[2]); i++) {
        connections[i].fd = dial(argv[4 + i % (argc - 4)], atoi(argv[3]));
        epoll_ctl(poller, EPOLL_CTL_ADD, connections[i].fd,
                  &(struct epoll_event){EPOLLIN, {.ptr = &connections[i]}});
        begin_cycle(&connections[i]);
    }
    while (now() < until)
        for (int ready = epoll_wait(poller, events, CONNECTIONS_MAX, 100); ready-- > 0;)
            take_reply(events[ready].data.ptr);
    if (!count)
        errx(1, "no job was finished");
    qsort(times, count, sizeof *times, by_value);
    printf("per_second=%.0f p50_ms=%.2f p99_ms=%.2f max_ms=%.2f\n", (double)count / (until - counted_from),
           times[count / 2] * 1e3, times[count * 99 / 100] * 1e3, times[count - 1] * 1e3);
    return 0;
}
