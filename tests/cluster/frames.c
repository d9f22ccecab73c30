/* frames - one side of the connections between members, with nothing but a key file; bed/peer.py says what is sent.
 *
 *     frames KEY_FILE CLUSTER IDENTITY LISTEN DIAL
 *
 * Prints `up`, `down`, and `link HEX` or `conn HEX` for a frame on the connection that it dialled or
 * accepted last from that host. Such a line on standard input sends one. */
#include <event2/buffer.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/text.h"
#include "common/net/net.h"

static struct net_link *dialled;
static struct net_conn *accepted;
static struct evbuffer *input;

static void print_frame(const char *where, const uint8_t *data, size_t size)
{
    printf("%s ", where);
    for (size_t i = 0; i < size; i++)
        printf("%02x", data[i]);
    putchar('\n');
}

static void on_accepted(void *context, struct net_conn *conn)
{
    const char *to = context;

    if (strncmp(net_conn_peer_address(conn), to, (size_t)(strrchr(to, ':') + 1 - to)) != 0)
        net_conn_close(conn);
}

static void on_frame(void *context, struct net_conn *conn, const uint8_t *data, size_t size)
{
    (void)context;
    accepted = conn;
    print_frame("conn", data, size);
}

static void on_closed(void *context, struct net_conn *conn, const char *why)
{
    (void)context, (void)why;
    if (accepted == conn)
        accepted = NULL;
}

static void on_link_up(void *context, struct net_link *link)
{
    (void)context, (void)link;
    puts("up");
}

static void on_link_frame(void *context, struct net_link *link, const uint8_t *data, size_t size)
{
    (void)context, (void)link;
    print_frame("link", data, size);
}

static void on_link_down(void *context, struct net_link *link, const char *why)
{
    (void)context, (void)link, (void)why;
    puts("down");
}

static void send_line(char *line)
{
    bool on_link = line[0] == 'l';
    size_t size = 0;

    for (const char *hex = strchr(line, ' ') + 1; *hex; hex += 2)
        line[size++] = (char)(text_hex_digit(hex[0]) << 4 | text_hex_digit(hex[1]));
    if (on_link)
        net_link_send(dialled, line, size);
    else if (accepted)
        net_conn_send(accepted, line, size);
}

static void on_input(evutil_socket_t fd, short what, void *base)
{
    (void)what;
    if (evbuffer_read(input, fd, -1) <= 0)
        event_base_loopbreak(base);
    for (char *line; (line = evbuffer_readln(input, NULL, EVBUFFER_EOL_LF)); free(line))
        send_line(line);
}

int main(int argc, char **argv)
{
    static const struct net_callbacks callbacks = {on_accepted, on_frame,      on_closed,
                                                   on_link_up,  on_link_frame, on_link_down};
    struct event_base *base = event_base_new();
    struct event *reader = event_new(base, 0, EV_READ | EV_PERSIST, on_input, base);
    struct error err = {.text = "usage: frames KEY_FILE CLUSTER IDENTITY LISTEN DIAL"};
    struct keyring keyring;
    struct net_group *group;
    struct net *net = NULL;
    bool failed;

    input = evbuffer_new();
    setlinebuf(stdout);
    log_open("frames", LOG_LEVEL_INFO);
    failed = argc != 6 || keyring_read(argv[1], argv[2], &keyring, &err) || net_new(base, &net, &err) ||
             net_listen(net, argv[4], &err) ||
             net_group_new(net, argv[3], keyring.keys[0], &callbacks, argv[5], &group, &err) ||
             net_group_set_keys(group, &keyring, &err) || net_link_new(group, argv[5], NULL, &dialled, &err);
    if (failed)
        fprintf(stderr, "frames: %s\n", err.text);
    else if (event_add(reader, NULL) == 0)
        event_base_dispatch(base);
    net_free(net);
    evbuffer_free(input);
    event_free(reader);
    event_base_free(base);
    return failed;
}
