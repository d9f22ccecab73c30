/* slowdisk.so - LD_PRELOAD: the call that SLOWDISK_CALL names (unlink or sync) takes SLOWDISK_US for
 * each file of the database `shop` and of a clone, as with files of a terabyte. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void delay(const char *call, const char *path)
{
    if (strcmp(getenv("SLOWDISK_CALL"), call) == 0 && (strstr(path, "/shop/") || strstr(path, "#clone")))
        usleep((useconds_t)strtoul(getenv("SLOWDISK_US"), NULL, 10));
}

int unlink(const char *path)
{
    int (*next)(const char *);

    *(void **)&next = dlsym(RTLD_NEXT, "unlink");
    delay("unlink", path);
    return next(path);
}

static int slow_sync(const char *name, int fd)
{
    char link[64], path[4096];
    ssize_t size;
    int (*next)(int);

    *(void **)&next = dlsym(RTLD_NEXT, name);
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    size = readlink(link, path, sizeof path - 1);
    path[size < 0 ? 0 : size] = '\0';
    delay("sync", path);
    return next(fd);
}

int fdatasync(int fd)
{
    return slow_sync("fdatasync", fd);
}

/* What MySQL 8.0 calls by default. */
int fsync(int fd)
{
    return slow_sync("fsync", fd);
}
