#include "client/setup/galera/garbd.h"

#include <errno.h>
#include <glob.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/changes.h"
#include "client/setup/find.h"
#include "client/setup/galera/galera.h"
#include "client/setup/host/units.h"
#include "common/base/clock.h"
#include "common/base/distribution.h"
#include "common/base/quote.h"
#include "common/base/run.h"

#define FILE_FORMAT FILES_CONFIGURATION "/%s.garbd"
#define UNIT_FORMAT "mha4rdb-garbd@%s.service"
#define FURTHER_PORTS 4570 /* above those of a Galera server on this host */
#define PORTS_MAX 1000
#define UNIT_MS 60000
#define VOTES_US MS_TO_US(90000)
#define POLL_US 200000

struct names {
    char file[SETUP_PATH_BYTES], key[SETUP_PATH_BYTES], unit[SETUP_PATH_BYTES];
};

static struct names names_of(const char *cluster)
{
    struct names names;

    snprintf(names.file, sizeof names.file, FILE_FORMAT, cluster);
    snprintf(names.key, sizeof names.key, FILE_FORMAT ".pem", cluster);
    snprintf(names.unit, sizeof names.unit, UNIT_FORMAT, cluster);
    return names;
}

enum error_code garbd_decide(const struct setup_galera *galera, const struct garbd_host *host, bool *wanted,
                             struct error *err)
{
    bool possible = galera->name[0] && (galera->created || !galera->encrypted);

    *wanted = galera->on && (host->ours || !galera->has_garbd || (host->replaces && galera->created));
    if (*wanted && !possible)
        return error_set(
            err, ERR_REFUSED,
            "Galera needs garbd beside the arbiter, but this cluster %s: start garbd here yourself "
            "(see garbd(8)), and run this again",
            galera->name[0] ? "has its operator's own certificates" : "was set up by hand");
    if (*wanted && !host->installed)
        return error_set(err, ERR_REFUSED,
                         "Galera needs garbd beside the arbiter, and this host lacks it: %s",
                         INSTALL_COMMAND("galera-arbitrator-4"));
    return ERR_OK;
}

void garbd_render(const struct setup_spec *spec, unsigned port, struct text *out)
{
    const struct names names = names_of(spec->cluster);

    text_add(out, "# For %s; see mha4rdb-arbiter(8).\nGROUP=", names.unit);
    quote_add(out, QUOTE_ENVIRONMENT, spec->galera.name);
    text_add(out, "\nSERVER_PORT=%u\nLISTEN_PORT=%u\nOPTIONS=\"", spec->galera.port, port);
    if (spec->galera.encrypted)
        text_add(out, "socket.ssl=yes;socket.ssl_cert=%s;socket.ssl_key=%s;socket.ssl_ca=%s", names.key,
                 names.key, names.key);
    text_add(out, "\"\n");
}

enum error_code garbd_check(const struct setup_spec *spec, bool replaces, bool *wanted, struct error *err)
{
    const struct names names = names_of(spec->cluster);
    const struct garbd_host host = {.installed = access("/usr/bin/garbd", X_OK) == 0 ||
                                                 access("/usr/sbin/garbd", X_OK) == 0,
                                    .ours = access(names.file, F_OK) == 0,
                                    .replaces = replaces};

    return garbd_decide(&spec->galera, &host, wanted, err);
}

/* Another cluster's garbd, or a server on this host, need not be running now. 0: there is none. */
static unsigned choose_port(void)
{
    unsigned port = access(FILES_AGENT, F_OK) == 0 ? FURTHER_PORTS : GALERA_PORT;
    struct text others = {0};
    glob_t files = {0};

    if (glob(FILES_CONFIGURATION "/*.garbd", 0, NULL, &files) == 0)
        for (size_t i = 0; i < files.gl_pathc; i++)
            file_read(files.gl_pathv[i], &others, NULL);
    globfree(&files);
    for (; port < FURTHER_PORTS + PORTS_MAX; port = port == GALERA_PORT ? FURTHER_PORTS : port + 1) {
        char line[32];
        snprintf(line, sizeof line, "LISTEN_PORT=%u\n", port);
        if (!(others.data && strstr(others.data, line)) && find_port_is_free(port))
            break;
    }
    text_free(&others);
    return port < FURTHER_PORTS + PORTS_MAX ? port : 0;
}

/* Returns whether to carry it out. */
static bool announce_step(bool dry_run, FILE *out, const char *subject, const char *what)
{
    changes_note("%s: %s", subject, what);
    fprintf(out, "%s%s: %s\n", dry_run ? "# " : "", subject, what);
    fflush(out);
    return !dry_run;
}

static enum error_code write_files(const struct setup_spec *spec, bool dry_run, FILE *out, struct error *err)
{
    const struct names names = names_of(spec->cluster);
    unsigned port = choose_port();
    struct text text = {0};
    enum error_code code = ERR_OK;
    char what[128];

    if (!port)
        return error_set(err, ERR_REFUSED, "no port from %d on is free for garbd", FURTHER_PORTS);
    garbd_render(spec, port, &text);
    snprintf(what, sizeof what, "garbd listens on port %u; it receives every write, and stores none", port);
    if (text.failed)
        code = error_set(err, ERR_NO_MEMORY, "out of memory for %s", names.file);
    if (code == ERR_OK && spec->galera.encrypted &&
        announce_step(dry_run, out, names.key, "write Galera's key"))
        code = file_write(names.key, spec->galera.certificate, FILE_SECRET, err);
    if (code == ERR_OK && announce_step(dry_run, out, names.file, what))
        code = file_write(names.file, text.data, FILE_PUBLIC, err);
    text_free(&text);
    return code;
}

enum error_code garbd_add(const struct setup_spec *spec, bool dry_run, FILE *out, struct error *err)
{
    const struct names names = names_of(spec->cluster);

    if (access(names.file, F_OK) != 0)
        TRY(write_files(spec, dry_run, out, err));
    else if (unit_is(names.unit, "UnitFileState", "enabled") &&
             (unit_is(names.unit, "ActiveState", "active") ||
              unit_is(names.unit, "ActiveState", "activating")))
        return ERR_OK;
    if (!announce_step(dry_run, out, names.unit, "start, now and at each boot"))
        return ERR_OK;
    return run_capture(ARGV("systemctl", "enable", "--now", names.unit), NULL, UNIT_MS, NULL, err);
}

enum error_code garbd_remove(const char *cluster, bool dry_run, FILE *out, struct error *err)
{
    const struct names names = names_of(cluster);
    const char *const files[] = {names.key, names.file};

    if (access(names.file, F_OK) == 0 && announce_step(dry_run, out, names.unit, "stop and disable"))
        TRY(run_capture(ARGV("systemctl", "disable", "--now", names.unit), NULL, UNIT_MS, NULL, err));
    for (unsigned i = 0; i < sizeof files / sizeof files[0]; i++)
        if (access(files[i], F_OK) == 0 && announce_step(dry_run, out, files[i], "delete") &&
            unlink(files[i]) != 0)
            return error_set(err, ERR_IO, "%s cannot be removed: %s", files[i], strerror(errno));
    return ERR_OK;
}

enum error_code garbd_wait(const struct setup_spec *spec, struct error *err)
{
    uint64_t deadline_us = clock_now_us() + VOTES_US;
    char sign[SETUP_PATH_BYTES];

    snprintf(sign, sizeof sign, "/run/mha4rdb-garbd/%s/votes", spec->cluster);
    while (setup_count_servers(spec) >= 2 && access(sign, F_OK) != 0) {
        if (clock_now_us() >= deadline_us)
            return error_set(
                err, ERR_REFUSED,
                "the arbiter is a member, but garbd has not joined Galera. It must reach port %u "
                "of the database hosts; see journalctl -u " UNIT_FORMAT,
                spec->galera.port, spec->cluster);
        usleep(POLL_US);
    }
    return ERR_OK;
}
