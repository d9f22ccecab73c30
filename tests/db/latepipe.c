/* latepipe.so - LD_PRELOAD: a thread that has closed the reading end of a pipe gets no processor until another
 * has made the next pipe. That happens once, when the file LATEPIPE_FILE is there, which is then removed. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define AHEAD_US 100000 /* for the maker to note its pipe */

static atomic_bool closed, made;

static bool is_armed(void)
{
    return access(getenv("LATEPIPE_FILE"), F_OK) == 0;
}

static void wait_until(atomic_bool *flag)
{
    while (!atomic_load(flag))
        usleep(1000);
}

int pipe(int ends[2])
{
    bool armed = is_armed();
    int result;

    if (armed)
        wait_until(&closed);
    result = pipe2(ends, 0);
    atomic_store(&made, armed);
    return result;
}

int close(int fd)
{
    int (*next)(int);
    struct stat status;
    bool late = fstat(fd, &status) == 0 && S_ISFIFO(status.st_mode) &&
                (fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY && is_armed();
    int result;

    *(void **)&next = dlsym(RTLD_NEXT, "close");
    result = next(fd);
    if (late) {
        atomic_store(&closed, true);
        wait_until(&made);
        usleep(AHEAD_US);
        unlink(getenv("LATEPIPE_FILE"));
    }
    return result;
}
