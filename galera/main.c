/* mha4rdb-galera: see launcher.h. */
#include <getopt.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/program.h"
#include "galera/service.h"

static const char usage[] =
    "usage: mha4rdb-galera [--agent-user USER] -- /usr/sbin/mariadbd [OPTION...]\n"
    "Recovers a Galera server's position, and starts the server when mha4rdb-agent orders it.\n"
    "  --agent-user USER  the name or number of the agent's user (default: mha4rdb)\n"
    "  -V, --version      print the version\n"
    "  -h, --help         print this text\n";

static bool find_user(const char *name, uid_t *out)
{
    const struct passwd *user;

    if (name[0] && !name[strspn(name, "0123456789")]) {
        unsigned long long number = strtoull(name, NULL, 10);

        *out = (uid_t)number;
        return number < (uid_t)-1;
    }
    user = getpwnam(name);
    if (user)
        *out = user->pw_uid;
    return user != NULL;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {{"agent-user", required_argument, NULL, 'u'},
                                            {"version", no_argument, NULL, 'V'},
                                            {"help", no_argument, NULL, 'h'},
                                            {0}};
    static struct launcher launcher;
    const char *user = "mha4rdb";
    struct error err;
    uid_t agent;
    int letter;

    log_open("mha4rdb-galera", LOG_LEVEL_INFO);
    while ((letter = getopt_long(argc, argv, "+Vh", options, NULL)) == 'u')
        user = optarg;
    if (letter == 'V' || letter == 'h') {
        fputs(letter == 'h' ? usage : "mha4rdb-galera " MHA_VERSION "\n", stdout);
        return 0;
    }
    if (letter != -1 || optind == argc) {
        fputs(usage, stderr);
        return PROGRAM_EXIT_USAGE;
    }
    if (!find_user(user, &agent)) {
        log_error("there is no user \"%s\"; name the agent's user with --agent-user", user);
        return PROGRAM_EXIT_USAGE;
    }
    if (launcher_open(&launcher, argv + optind, &err) != ERR_OK ||
        launcher_serve(&launcher, agent, &err) != ERR_OK) {
        log_error("%s", err.text);
        return err.code == ERR_INVALID ? PROGRAM_EXIT_USAGE : PROGRAM_EXIT_FATAL;
    }
    return launcher.exit_status;
}
