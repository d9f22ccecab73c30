/* mha4rdb-systemctl: installed as `systemctl`, in the folder that comes first in the agent's PATH, so that the
 * commands in agent.conf are the same for the agent, for root and for earlier releases.
 *
 * It passes what request.h describes to mha4rdb-server.socket, and everything else to the real systemctl. With
 * --serve it is root's end of that socket. A request is one packet with the arguments. The reply is one packet:
 * a byte with the exit status or FORBIDDEN, then what was printed. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/systemctl/request.h"
#include "common/base/io.h"
#include "common/base/program_path.h"
#include "common/base/run.h"

#define SOCKET_PATH "/run/mha4rdb-server.sock"
#define PACKET_BYTES 4096
#define FORBIDDEN 255

/* ---- root's end, on standard input ---- */

static int send_reply(int status, const char *said)
{
    char packet[PACKET_BYTES] = {(char)status};

    snprintf(packet + 1, sizeof packet - 1, "%s", said);
    return send(STDIN_FILENO, packet, 1 + strlen(packet + 1), MSG_NOSIGNAL) > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* systemd is asked, because the generators' files are away while it reloads. */
static enum error_code check_request(const struct systemctl_request *request, bool *allowed,
                                     struct error *err)
{
    struct text drop_ins = {0};
    enum error_code code = ERR_OK;

    if (!systemctl_is_allowed(request, ""))
        code = run_capture(ARGV("systemctl", "show", "--property=DropInPaths", "--value", request->unit),
                           NULL, RUN_QUERY_MS, &drop_ins, err);
    *allowed = systemctl_is_allowed(request, drop_ins.data ? drop_ins.data : "");
    text_free(&drop_ins);
    return code;
}

/* A caller that has given up must not have its server started or killed later, nor keep a connection in use. */
static int run_request(const struct systemctl_request *request)
{
    const char *argv[SYSTEMCTL_ARGUMENTS_MAX];
    const struct run_order order = {.argv = argv, .in = RUN_NULL, .out = RUN_KEPT, .err = RUN_KEPT};
    struct pollfd ends[] = {{.fd = STDIN_FILENO}, {.events = POLLIN}};
    struct text said = {0};
    struct error err;
    struct run run;
    int status = EXIT_SUCCESS;

    systemctl_word_request(request, argv);
    if (poll(ends, 1, 0) > 0)
        return status;
    if (run_start(&run, &order, &err) != ERR_OK)
        return send_reply(EXIT_FAILURE, err.text);
    ends[1].fd = run.child.pidfd;
    while (!ends[0].revents && !run_poll(&run, 0))
        poll(ends, 2, -1);
    run_add_file(run.kept, PACKET_BYTES, &said);
    run_stop(&run);
    if (!ends[0].revents)
        status = send_reply(run.result.status >= 0 && run.result.status < FORBIDDEN ? run.result.status : 1,
                            said.data ? said.data : "");
    text_free(&said);
    return status;
}

static int serve_request(void)
{
    char line[PACKET_BYTES] = "";
    struct systemctl_request request;
    struct error err;
    bool allowed = false;

    if (recv(STDIN_FILENO, line, sizeof line - 1, 0) <= 0) {
        fputs("systemctl --serve: no request received; only " SYSTEMCTL_SOCKET_UNIT " runs this\n", stderr);
        return EXIT_FAILURE;
    }
    if (systemctl_read_request(line, &request) && check_request(&request, &allowed, &err) != ERR_OK)
        return send_reply(EXIT_FAILURE, err.text);
    return allowed ? run_request(&request) : send_reply(FORBIDDEN, "");
}

/* ---- the caller's end ---- */

/* Returns the exit status; -1: it is left to polkit. */
static int pass_request(const char *line, const char *unit)
{
    const struct sockaddr_un address = {AF_UNIX, SOCKET_PATH};
    unsigned char reply[PACKET_BYTES];
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    ssize_t size = -1;

    if (fd >= 0 && connect(fd, (const struct sockaddr *)&address, sizeof address) == 0 &&
        send(fd, line, strlen(line), MSG_NOSIGNAL) > 0)
        size = recv(fd, reply, sizeof reply, 0);
    if (size <= 0)
        fprintf(stderr, SYSTEMCTL_SILENT " (%s); asking polkit\n", size ? strerror(errno) : "no reply");
    else if (reply[0] == FORBIDDEN)
        fprintf(stderr, SYSTEMCTL_FORBIDDEN " %s; asking polkit\n", unit);
    else
        fwrite(reply + 1, 1, (size_t)size - 1, stderr);
    io_close(&fd);
    return size <= 0 || reply[0] == FORBIDDEN ? -1 : reply[0];
}

int main(int argc, char **argv)
{
    struct systemctl_request request;
    char line[PACKET_BYTES] = "";
    int status = -1;

    setenv("PATH", PROGRAM_PATH_SERVICES, 1); /* without this program's folder */
    if (argc == 2 && strcmp(argv[1], "--serve") == 0)
        return serve_request();
    for (int i = 1; i < argc; i++)
        text_append(line, sizeof line, "%s ", argv[i]);
    if (systemctl_read_request(line, &request))
        status = pass_request(line, request.unit);
    if (status >= 0)
        return status;
    execvp("systemctl", argv);
    perror("systemctl");
    return 127;
}
