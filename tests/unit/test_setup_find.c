/* What `mhactl setup` finds on a host: the server's program and version, and where its options go. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/find.h"
#include "client/setup/host/files.h"
#include "client/setup/mysql/mysql.h"

static void test_versions(void)
{
    char version[PROFILE_VERSION_BYTES];
    struct error err;

    CU_ASSERT_PTR_EQUAL(
        db_profile_identify("mariadbd  Ver 10.11.6-MariaDB-0+deb12u1 for debian-linux-gnu", version),
        &db_mariadb);
    CU_ASSERT_STRING_EQUAL(version, "10.11.6");
    CU_ASSERT_PTR_EQUAL(
        db_profile_identify("/usr/sbin/mysqld  Ver 8.0.36 for Linux on x86_64 (MySQL)", version), &db_mysql);
    CU_ASSERT_PTR_EQUAL(db_profile_identify("nothing", version), NULL);
    CU_ASSERT_EQUAL(find_check_version(&db_mariadb, "10.5.20", &err), ERR_REFUSED);
    CU_ASSERT_EQUAL(find_check_version(&db_mariadb, "10.6.1", &err), ERR_OK);
    CU_ASSERT_EQUAL(find_check_version(&db_mariadb, "11.4.2", &err), ERR_OK);
    CU_ASSERT_EQUAL(find_check_version(&db_mysql, "8.0.26", &err), ERR_REFUSED);
    CU_ASSERT_EQUAL(find_check_version(&db_mysql, "8.0.27", &err), ERR_OK);
    CU_ASSERT_EQUAL(find_check_version(&db_mysql, "9.7.0", &err), ERR_OK);
}

static void put(const char *root, const char *path, const char *content)
{
    char full[256];
    FILE *file;

    snprintf(full, sizeof full, "%s%s", root, path);
    if (!content) {
        CU_ASSERT_EQUAL(mkdir(full, 0700), 0);
        return;
    }
    file = fopen(full, "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    fputs(content, file);
    fclose(file);
}

static void test_first_line(void)
{
    char path[] = "/tmp/mha-setup-XXXXXX", line[16];
    int fd = mkstemp(path);

    CU_ASSERT_FATAL(fd >= 0);
    close(fd);
    put("", path, "\xef\xbb\xbfsecret\r\nmore\n");
    CU_ASSERT_EQUAL(file_read_line(path, line, sizeof line, NULL), ERR_OK);
    CU_ASSERT_STRING_EQUAL(line, "secret");
    unlink(path);
    CU_ASSERT_EQUAL(file_read_line(path, line, sizeof line, NULL), ERR_IO);
}

/* The server behind each kind of wrapper, and never the wrapper itself. */
static void test_program_of_a_unit(void)
{
    static const char *const folders[] = {"/usr",        "/usr/sbin", "/opt",    "/run",
                                          "/run/mysqld", "/proc",     "/proc/7", "/proc/8"};
    static const char *const programs[] = {"/usr/sbin/mariadbd", "/opt/mariadbd", "/opt/mysqld",
                                           "/opt/mysqld_safe", "/opt/start"};
    static const struct {
        const char *id, *command, *expected;
        unsigned pid;
    } units[] = {
        {"mariadb", "path=/opt/mariadbd ; argv[]=/opt/mariadbd $MYSQLD_OPTS", "/opt/mariadbd", 0},
        {"mariadb",
         "path=/bin/sh ; argv[]=/bin/sh -c set -f; cd /run/mysqld && exec /opt/mariadbd $MYSQLD_OPTS",
         "/opt/mariadbd", 0},
        {"mysql", "path=/usr/bin/numactl ; argv[]=/usr/bin/numactl --interleave=all \"/opt/mysqld\"",
         "/opt/mysqld", 0},
        {"mysql", "path=/opt/start ; argv[]=/opt/start", "/opt/mysqld", 7},
        {"mariadb", "path=/opt/mysqld_safe ; argv[]=/opt/mysqld_safe", "/usr/sbin/mariadbd", 8},
        {"mariadb", "path=/opt/start ; argv[]=/opt/start", "/usr/sbin/mariadbd", 0},
        {"mysql", "path=/opt/start ; argv[]=/opt/start", NULL, 0},
    };
    char root[] = "/tmp/mha-setup-XXXXXX", text[512], program[SETUP_PATH_BYTES];

    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(root));
    for (unsigned i = 0; i < sizeof folders / sizeof folders[0]; i++)
        put(root, folders[i], NULL);
    for (unsigned i = 0; i < sizeof programs / sizeof programs[0]; i++) {
        put(root, programs[i], "");
        snprintf(text, sizeof text, "%s%s", root, programs[i]);
        CU_ASSERT_EQUAL(chmod(text, 0700), 0);
    }
    snprintf(text, sizeof text, "%s/proc/7/exe", root);
    CU_ASSERT_EQUAL(symlink("/opt/mysqld (deleted)", text), 0);
    snprintf(text, sizeof text, "%s/proc/8/exe", root);
    CU_ASSERT_EQUAL(symlink("/opt/start", text), 0);
    for (unsigned i = 0; i < sizeof units / sizeof units[0]; i++) {
        snprintf(text, sizeof text, "MainPID=%u\nExecStart={ %s ; ignore_errors=no }\nId=%s.service\n",
                 units[i].pid, units[i].command, units[i].id);
        CU_ASSERT_EQUAL(find_program(root, text, program, sizeof program), units[i].expected != NULL);
        if (units[i].expected)
            CU_ASSERT_STRING_EQUAL(program, units[i].expected);
    }
    snprintf(text, sizeof text, "rm -r %s", root);
    CU_ASSERT_EQUAL(system(text), 0);
}

/* Debian's and Red Hat's layouts, and that of MySQL's own RPM, which reads no folder. */
static void test_option_folders(void)
{
    static const struct {
        const struct db_profile *server;
        const char *folders[3], *file, *content, *expected, *includer, *refusal;
    } layouts[] = {
        {&db_mariadb,
         {"/etc/mysql", "/etc/mysql/mariadb.conf.d"},
         "/etc/mysql/my.cnf",
         "!includedir /etc/mysql/conf.d/\n!includedir /etc/mysql/mariadb.conf.d/\n",
         "/etc/mysql/mariadb.conf.d/zz-mha4rdb.cnf",
         "",
         NULL},
        {&db_mysql,
         {"/etc/mysql", "/etc/mysql/mysql.conf.d"},
         "/etc/mysql/my.cnf",
         "!includedir /etc/mysql/mariadb.conf.d/\n",
         "/etc/mysql/mysql.conf.d/zz-mha4rdb.cnf",
         "/etc/mysql/my.cnf",
         NULL},
        {&db_mariadb,
         {"/etc/my.cnf.d"},
         "/etc/my.cnf",
         "!includedir /etc/my.cnf.d\n",
         "/etc/my.cnf.d/zz-mha4rdb.cnf",
         "",
         NULL},
        {&db_mysql, {0}, "/etc/my.cnf", "[mysqld]\n", "/etc/my.cnf.d/zz-mha4rdb.cnf", "/etc/my.cnf", NULL},
        /* written by hand, or by a configuration manager */
        {&db_mariadb,
         {"/etc/mysql", "/etc/mysql/mariadb.conf.d"},
         "/etc/mysql/my.cnf",
         "[mysqld]\n!includedir /etc/mysql/conf.d/\n",
         "/etc/mysql/mariadb.conf.d/zz-mha4rdb.cnf",
         "/etc/mysql/my.cnf",
         "!includedir /etc/mysql/mariadb.conf.d"},
        {&db_mysql,
         {"/etc/mysql", "/etc/mysql/mysql.conf.d"},
         "/etc/mysql/my.cnf",
         "[mysqld]\n",
         "/etc/mysql/mysql.conf.d/zz-mha4rdb.cnf",
         "/etc/mysql/my.cnf",
         "!includedir /etc/mysql/mysql.conf.d"},
    };

    for (unsigned i = 0; i < sizeof layouts / sizeof layouts[0]; i++) {
        char root[] = "/tmp/mha-setup-XXXXXX", command[64];
        struct setup_host host = {.server = layouts[i].server};
        struct error err;

        CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(root));
        CU_ASSERT_EQUAL(find_options_folder(root, &host, &err), ERR_REFUSED);
        put(root, "/etc", NULL);
        for (unsigned k = 0; layouts[i].folders[k]; k++)
            put(root, layouts[i].folders[k], NULL);
        put(root, layouts[i].file, layouts[i].content);
        CU_ASSERT_EQUAL(find_options_folder(root, &host, &err), ERR_OK);
        CU_ASSERT_STRING_EQUAL(host.options_file, layouts[i].expected);
        CU_ASSERT_STRING_EQUAL(host.options_includer, layouts[i].includer);
        CU_ASSERT_EQUAL(find_check_includer(root, &host, &err), layouts[i].refusal ? ERR_REFUSED : ERR_OK);
        CU_ASSERT(!layouts[i].refusal || strstr(err.text, layouts[i].refusal));
        snprintf(command, sizeof command, "rm -r %s", root);
        CU_ASSERT_EQUAL(system(command), 0);
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("setup_find", NULL, NULL);
    CU_ADD_TEST(suite, test_program_of_a_unit);
    CU_ADD_TEST(suite, test_versions);
    CU_ADD_TEST(suite, test_first_line);
    CU_ADD_TEST(suite, test_option_folders);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
