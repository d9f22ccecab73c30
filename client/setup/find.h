/* find.h - the parts of setup_find that read texts, for tests. */
#ifndef MHA_CLIENT_SETUP_FIND_H
#define MHA_CLIENT_SETUP_FIND_H

#include "client/setup/setup.h"

/* The mariadbd or mysqld that a unit starts, through whatever wrapper: the one that its ExecStart names, else
 * its main process, else the one in a usual folder. `unit`: its properties Id, ExecStart and MainPID, as
 * `systemctl show` prints them. Files are looked for below `root` ("" but in tests). false: there is none. */
bool find_program(const char *root, const char *unit, char *program, size_t size);
/* The first word of an option's value in the output of --verbose --help. false: no such option. */
bool find_setting(const char *help, const char *name, char *value, size_t size);

struct find_candidate {
    char unit[SETUP_NAME_BYTES];
    bool runs;
};
/* The server that `wanted` names; with "", the only one, or the only one that runs. Otherwise ERR_REFUSED. */
enum error_code find_choose(const struct find_candidate *candidates, unsigned count, const char *wanted,
                            unsigned *chosen, struct error *err);
/* ERR_REFUSED: too old. */
enum error_code find_check_version(const struct db_profile *server, const char *version, struct error *err);
/* host->options_file and ->options_includer, from what stands below `root` ("" but in tests). ERR_REFUSED:
 * there is no folder for option files, as far as can be seen. */
enum error_code find_options_folder(const char *root, struct setup_host *host, struct error *err);
/* ERR_REFUSED: Debian's my.cnf was rewritten and does not read that folder. Setup does not add it, because the
 * distribution's files there would override the operator's settings. */
enum error_code find_check_includer(const char *root, const struct setup_host *host, struct error *err);
/* The address and interface of this host: `own`; with "", one that lasts (network.h) in the subnet of `toward`,
 * or else where it would send there. ERR_REFUSED: no way there; ERR_INVALID. */
enum error_code find_address(enum setup_role role, const char *toward, const char *own,
                             struct setup_host *host, struct error *err);
/* Whether a server could listen on this TCP port now. */
bool find_port_is_free(unsigned port);

#endif
