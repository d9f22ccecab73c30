#include "common/base/distribution.h"

#include <stdio.h>
#include <string.h>

#include "common/base/file.h"
#include "common/base/text.h"

static const struct {
    const char *id, *install, *locales, *search;
    bool has_rpm;
} distributions[] = {
    [DISTRIBUTION_DEBIAN] = {"debian", "apt install", "dpkg-reconfigure locales", "apt-file search", false},
    [DISTRIBUTION_RED_HAT] = {"rhel", "dnf install", "dnf install glibc-all-langpacks", "dnf provides", true},
    [DISTRIBUTION_FEDORA] = {"fedora", "dnf install", "dnf install glibc-all-langpacks", "dnf provides",
                             true},
    [DISTRIBUTION_OTHER] = {NULL, "install the equivalent of Debian's", "localedef", NULL, false},
};

#define EPEL "from the repository EPEL"
#define OWN "in MariaDB's own repository: "

/* Only those that differ. Red Hat 9's default servers are too old. */
static const struct package {
    const char *name, *deb, *rpm;
    const char *red_hat_note;
} differing[] = {
    {"age", "age", "age", EPEL},
    {"galera-4", "galera-4", "galera", OWN "galera-4"},
    {"galera-arbitrator-4", "galera-arbitrator-4", "galera", OWN "galera-4"},
    {"mariadb-backup", "mariadb-backup", "mariadb-backup", OWN "MariaDB-backup"},
    {"mariadb-server", "mariadb-server", "mariadb-server", "after: dnf module enable mariadb:10.11"},
    {"mariadb-server-galera", "mariadb-server", "mariadb-server-galera", OWN "MariaDB-server"},
    {"postgresql", "postgresql", "postgresql-server postgresql-contrib",
     "after: dnf module enable postgresql:16"},
    {"rclone", "rclone", "rclone", EPEL},
};

static enum distribution find_distribution(const char *os_release, const char *key)
{
    char value[256] = "", *rest = value;

    text_find_value(os_release, key, '=', value, sizeof value);
    for (const char *id; (id = strsep(&rest, " \t\r\"'"));)
        for (enum distribution each = 0; each < DISTRIBUTION_OTHER; each++)
            if (strcmp(id, distributions[each].id) == 0)
                return each;
    return DISTRIBUTION_OTHER;
}

enum distribution distribution_read(const char *os_release)
{
    const char *text = os_release + text_mark_size(os_release);
    enum distribution found = find_distribution(text, "ID");

    if (found == DISTRIBUTION_OTHER)
        found = find_distribution(text, "ID_LIKE");
    /* Oracle Linux says only that it is like Fedora. */
    return found == DISTRIBUTION_FEDORA && strstr(text, "platform:el") ? DISTRIBUTION_RED_HAT : found;
}

enum distribution distribution_own(void)
{
    char text[4096];

    if (!file_read_small("/etc/os-release", text, sizeof text))
        file_read_small("/usr/lib/os-release", text, sizeof text);
    return distribution_read(text);
}

static struct package find_package(const char *name)
{
    for (size_t i = 0; i < sizeof differing / sizeof differing[0]; i++)
        if (strcmp(name, differing[i].name) == 0)
            return differing[i];
    return (struct package){name, name, name, NULL};
}

const char *distribution_word_install(enum distribution distribution, const char *packages,
                                      char out[DISTRIBUTION_COMMAND_BYTES])
{
    char *rest = SPRINTF("%s", packages), names[DISTRIBUTION_COMMAND_BYTES] = "";
    const char *note = NULL;

    for (const char *name; (name = strtok_r(rest, " ", &rest));) {
        struct package package = find_package(name);

        text_append(names, sizeof names, " %s",
                    distributions[distribution].has_rpm ? package.rpm : package.deb);
        if (!note && distribution == DISTRIBUTION_RED_HAT)
            note = package.red_hat_note;
    }
    snprintf(out, DISTRIBUTION_COMMAND_BYTES, "%s%s%s%s", distributions[distribution].install, names,
             note ? "   # " : "", note ? note : "");
    return out;
}

const char *distribution_word_locales(enum distribution distribution)
{
    return distributions[distribution].locales;
}

const char *distribution_word_search(enum distribution distribution)
{
    return distributions[distribution].search;
}
