/* mariadb-trim-binlog: cuts off what a MariaDB server that was killed has left of a transaction at the end of
 * its binary log.
 *
 *   mariadb-trim-binlog INDEX
 *
 * Run before the server starts, as its user, in its data directory; INDEX is the log's index file. See
 * binlog_end.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"
#include "db/mysql/trim/binlog_end.h"

#define PROGRAM "mariadb-trim-binlog"

/* Into `path`, which stays empty if the index names none. */
static enum error_code read_last_name(const char *index, char *path, size_t size, struct error *err)
{
    char *line = NULL;
    size_t room = 0;
    FILE *file = fopen(index, "re");

    path[0] = '\0';
    if (!file)
        return error_set(err, ERR_IO, "%s cannot be opened: %s", index, strerror(errno));
    while (getline(&line, &room, file) > 0) {
        line[strcspn(line, "\n")] = '\0';
        if (line[0])
            snprintf(path, size, "%s", line);
    }
    free(line);
    fclose(file);
    return ERR_OK;
}

static enum error_code trim_binlog(int fd, const char *path, struct error *err)
{
    uint64_t end;
    off_t size = lseek(fd, 0, SEEK_END);

    /* To be had only while nobody else has the file open. */
    if (fcntl(fd, F_SETLEASE, F_WRLCK) != 0)
        return error_set(err, ERR_REFUSED, "cannot rule out that a running server is using it: %s",
                         strerror(errno));
    TRY(binlog_end_find(fd, &end, err));
    if (end == (uint64_t)size)
        return ERR_OK;
    if (ftruncate(fd, (off_t)end) != 0 || fsync(fd) != 0)
        return error_set(err, ERR_IO, "it cannot be truncated: %s", strerror(errno));
    log_notice("%s: cut off its last %" PRIu64 " bytes, from %" PRIu64
               ": a transaction that the server was writing when it was killed",
               path, (uint64_t)size - end, end);
    return ERR_OK;
}

int main(int argc, char **argv)
{
    char path[4096];
    struct error err = {0};
    enum error_code code;
    int fd;

    log_open(PROGRAM, LOG_LEVEL_INFO);
    if (argc != 2) {
        fputs("usage: " PROGRAM " INDEX\n", stderr);
        return 2;
    }
    code = read_last_name(argv[1], path, sizeof path, &err);
    if (code == ERR_OK && path[0]) {
        fd = open(path, O_RDWR | O_CLOEXEC);
        code = fd < 0 ? error_set(&err, ERR_IO, "it cannot be opened: %s", strerror(errno))
                      : trim_binlog(fd, path, &err);
        if (code != ERR_OK)
            error_prefix(&err, "%s is left unchanged", path);
        if (fd >= 0)
            close(fd);
    }
    if (code == ERR_OK)
        return 0;
    log_error("%s. If a replica stops or gets stuck there, run: mhactl rebuild --node NODE", err.text);
    return 1;
}
