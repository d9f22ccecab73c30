/* distribution.h - the commands that install things on this host, for messages. Pure but for distribution_own. */
#ifndef MHA_BASE_DISTRIBUTION_H
#define MHA_BASE_DISTRIBUTION_H

enum distribution {
    DISTRIBUTION_DEBIAN,  /* and Ubuntu */
    DISTRIBUTION_RED_HAT, /* and its rebuilds */
    DISTRIBUTION_FEDORA,  /* and others with dnf, but without EPEL */
    DISTRIBUTION_OTHER,
};

#define DISTRIBUTION_COMMAND_BYTES 256

/* By ID, then by ID_LIKE, in the text of os-release(5). */
enum distribution distribution_read(const char *os_release);
enum distribution distribution_own(void);

/* The command that installs `packages`, which are Debian's names with blanks between them; but MariaDB's
 * wsrep_sst scripts are "mariadb-server-galera". On Red Hat a comment may follow, and on an unknown
 * distribution it is a sentence. Returns `out`. */
const char *distribution_word_install(enum distribution distribution, const char *packages,
                                      char out[DISTRIBUTION_COMMAND_BYTES]);
/* For this host. It lasts until the end of the enclosing block. */
#define INSTALL_COMMAND(packages) \
    distribution_word_install(distribution_own(), packages, (char[DISTRIBUTION_COMMAND_BYTES]){0})

/* The command that adds locales, or asks which. */
const char *distribution_word_locales(enum distribution distribution);
/* The command that names the package with the file whose path follows. NULL: none is known. */
const char *distribution_word_search(enum distribution distribution);

#endif
