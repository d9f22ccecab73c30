#include "db/restore_socket.h"

#include <sys/socket.h>

bool restore_socket_send(int fd, const struct rebuild_line *line)
{
    struct text text = {0};
    bool sent;

    rebuild_line_write(&text, line);
    sent = !text.failed && send(fd, text.data, text.size - 1, MSG_NOSIGNAL) > 0;
    text_free(&text);
    return sent;
}

void restore_socket_read(int fd, struct rebuild_line *line, struct words *words)
{
    char text[REBUILD_LINE_BYTES_MAX];
    ssize_t got = recv(fd, text, sizeof text - 1, MSG_DONTWAIT);

    text[got > 0 ? got : 0] = '\0';
    rebuild_line_read(line, words, text);
}
