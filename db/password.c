#include "db/password.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/quote.h"
#include "common/base/secret.h"
#include "common/base/text.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static enum error_code read_line(int fd, const char *path, char *out, size_t size, struct error *err)
{
    char text[TEXT_MARK_BYTES + DB_TEXT_BYTES + 2], *line = text;
    struct stat st;
    ssize_t n;

    if (fstat(fd, &st) != 0)
        return error_set(err, ERR_IO, "%s cannot be read: %s", path, strerror(errno));
    if (!S_ISREG(st.st_mode) || (st.st_mode & (S_IRWXO | S_IWGRP)) != 0)
        return error_set(err, ERR_INVALID, "%s is %s; run: chmod 0640 %s", path,
                         S_ISREG(st.st_mode) ? "accessible to users other than its owner and group"
                                             : "not a file",
                         PASTED(SHELL, path));
    n = read(fd, text, sizeof text - 1);
    if (n < 0)
        return error_set(err, ERR_IO, "%s cannot be read: %s", path, strerror(errno));
    text[n] = '\0';
    if (n >= 2 && (memcmp(text, "\xff\xfe", 2) == 0 || memcmp(text, "\xfe\xff", 2) == 0)) {
        explicit_bzero(text, sizeof text);
        return error_set(err, ERR_INVALID,
                         "%s is in UTF-16, as Notepad and PowerShell save files; save it as UTF-8", path);
    }
    line += text_mark_size(text);
    line[strcspn(line, "\r\n")] = '\0';
    if (line[0] == '\0' || strlen(line) >= size) {
        explicit_bzero(text, sizeof text);
        return error_set(err, ERR_INVALID, "%s holds no password of 1 to %zu characters on its first line",
                         path, size - 1);
    }
    memcpy(out, line, strlen(line) + 1);
    secret_keep(out);
    explicit_bzero(text, sizeof text);
    return ERR_OK;
}

enum error_code password_read(const char *path, char *out, size_t size, struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    enum error_code code;

    if (fd < 0)
        return error_set(
            err, ERR_IO,
            "%s cannot be read: %s; put the password into it, on one line, readable by the agent's user",
            path, strerror(errno));
    code = read_line(fd, path, out, size, err);
    close(fd);
    return code;
}

static void copy_password(char out[DB_TEXT_BYTES], const char *text)
{
    pthread_mutex_lock(&lock);
    memcpy(out, text, DB_TEXT_BYTES);
    pthread_mutex_unlock(&lock);
}

void password_get(const struct db_settings *settings, char out[DB_TEXT_BYTES])
{
    copy_password(out, settings->password);
}

void password_get_replication(const struct db_settings *settings, char out[DB_TEXT_BYTES])
{
    copy_password(out, settings->replication_password);
}

void password_renew(struct db_settings *settings, const char *own, const char *replication)
{
    pthread_mutex_lock(&lock);
    if (own)
        snprintf(settings->password, sizeof settings->password, "%s", own);
    if (replication)
        snprintf(settings->replication_password, sizeof settings->replication_password, "%s", replication);
    pthread_mutex_unlock(&lock);
}
