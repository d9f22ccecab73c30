/* Kept PostgreSQL data is whole, and gets a control file of its own, in place of one that may be the only one. */
#include <CUnit/Basic.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/kind.h"
#include "backup/postgres/kept.h"
#include "backup/restore/links.h"
#include "common/base/file.h"
#include "common/base/note.h"

#define CONTROL "global/pg_control"
#define CONTENTS "the only control file"

/* As pg_controldata and as postgres, which ends at once. */
static const char program[] =
    "#!/bin/sh\n"
    "echo 'postgres (PostgreSQL) 15.1'\n"
    "printf '%s setting: 1\\n' max_connections max_worker_processes max_wal_senders max_prepared_xacts "
    "max_locks_per_xact wal_level wal_log_hints track_commit_timestamp\n"
    "[ \"$1\" = --version ] || [ \"$1\" = . ]\n";

static bool syncs_fail;
static ino_t synced_file, synced_name; /* the second: what CONTROL was when its folder was last synced */

static ino_t inode_of(const char *path)
{
    struct stat facts;

    return stat(path, &facts) == 0 ? facts.st_ino : 0;
}

/* In place of the C library's. */
int fsync(int fd)
{
    struct stat facts;

    if (syncs_fail || fstat(fd, &facts) != 0) {
        errno = EIO;
        return -1;
    }
    if (facts.st_ino == inode_of("global"))
        synced_name = inode_of(CONTROL);
    else if (facts.st_size == sizeof CONTENTS - 1 && facts.st_ino != inode_of(CONTROL))
        synced_file = facts.st_ino;
    return 0;
}

static void write_file(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0700);

    CU_ASSERT_FATAL(fd >= 0 && dprintf(fd, "%s", text) > 0);
    close(fd);
}

static void test_a_whole_control_file_at_every_moment(void)
{
    static struct backup_settings settings;
    static struct manifest manifest;
    char directory[] = "/tmp/mha-test-kept-XXXXXX", found[64];
    struct restore_order order = {.settings = &settings, .manifest = &manifest, .directory = directory};
    struct error err = {0};

    CU_ASSERT_FATAL(mkdtemp(directory) && chdir(directory) == 0 && mkdir("global", 0700) == 0);
    strcpy(settings.server_programs, directory);
    write_file("postgres", program);
    write_file("pg_controldata", program);
    write_file("PG_VERSION", "15\n");
    write_file(CONTROL, CONTENTS);
    CU_ASSERT_FATAL(link(CONTROL, "shared") == 0);

    syncs_fail = true;
    CU_ASSERT_EQUAL(pg_prove(&order, &err), ERR_IO);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, CONTROL));
    CU_ASSERT_EQUAL(inode_of(CONTROL), inode_of("shared"));

    syncs_fail = false;
    pg_prove(&order, &err);
    CU_ASSERT_NOT_EQUAL(inode_of(CONTROL), inode_of("shared"));
    CU_ASSERT_EQUAL(inode_of(CONTROL), synced_file);
    CU_ASSERT_EQUAL(inode_of(CONTROL), synced_name);
    note_read(CONTROL, found, sizeof found);
    CU_ASSERT_STRING_EQUAL(found, CONTENTS);
    CU_ASSERT(file_remove_tree(directory));
}

static void test_nothing_is_kept_without_a_tablespace(void)
{
    static const struct local_kind kind = {.keep = pg_keep};
    const struct links_order order = {&kind, "data", "kept", "/.mha4rdb-kept/1"};
    char directory[] = "/tmp/mha-test-kept-XXXXXX";
    struct error err = {0};
    uint64_t bytes;

    CU_ASSERT_FATAL(mkdtemp(directory) && chdir(directory) == 0 && file_make_folders("data/pg_tblspc", 0700));
    CU_ASSERT(symlink("../../unmounted", "data/pg_tblspc/16384") == 0);
    CU_ASSERT_EQUAL(links_keep(&order, &bytes, &err), ERR_IO);
    CU_ASSERT_STRING_EQUAL(err.text, "cannot find data/pg_tblspc/16384: No such file or directory");
    CU_ASSERT(file_remove_tree(directory));
}

int main(void)
{
    unsigned failures;
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("kept data", NULL, NULL);
    CU_add_test(suite, "a whole control file at every moment", test_a_whole_control_file_at_every_moment);
    CU_add_test(suite, "nothing is kept without a tablespace", test_nothing_is_kept_without_a_tablespace);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
