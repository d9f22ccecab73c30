/* Replacing and removing files, with links, mount points and failures half way. Each test has a folder of its own. */
#include <CUnit/Basic.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "client/setup/host/files.h"
#include "common/base/file.h"
#include "common/base/note.h"
#include "mounts.h"

#define FAILS(call, cause) CU_ASSERT(!(call) && errno == (cause))
#define STRANGER 4321

static char top[] = "/tmp/mha-test-file-XXXXXX";
static bool has_mounts, has_users;
static struct error err;

/* What was synced, in order: "file" or "folder", each with the size that "a" had just then. */
static char syncs[256];
static struct {
    int file, folder; /* an errno, or 0 */
} sync_failure;

static struct stat facts_of(const char *path)
{
    struct stat facts = {0};

    lstat(path, &facts);
    return facts;
}

/* In place of the C library's. */
int fsync(int fd)
{
    struct stat facts;
    bool folder = fstat(fd, &facts) == 0 && S_ISDIR(facts.st_mode);

    text_append(syncs, sizeof syncs, "%s %d;", folder ? "folder" : "file", (int)facts_of("a").st_size);
    errno = folder ? sync_failure.folder : sync_failure.file;
    return errno ? -1 : 0;
}

static void begin(void)
{
    char name[] = "XXXXXX";

    CU_ASSERT_FATAL(chdir(top) == 0 && mkdtemp(name) && chdir(name) == 0);
    sync_failure.file = sync_failure.folder = 0;
    syncs[0] = '\0';
}

static bool exists(const char *path)
{
    return facts_of(path).st_nlink > 0;
}

static bool holds(const char *path, const char *expected)
{
    struct text text = {0};
    bool same = file_read(path, &text, NULL) == ERR_OK && strcmp(text.data, expected) == 0;

    text_free(&text);
    return same;
}

static bool replace(const char *path, const char *text)
{
    return file_replace(path, &(struct file_order){.data = text, .size = strlen(text), .mode = 0644}, &err) ==
           ERR_OK;
}

/* Paths with spaces between them. One that ends with a slash is a folder; a file holds "data". */
static void make(const char *paths)
{
    char path[64];

    for (int used; sscanf(paths, "%63s%n", path, &used) == 1; paths += used) {
        if (path[strlen(path) - 1] == '/')
            mkdir(path, 0755);
        else
            write_file(path, "data");
        CU_ASSERT_FATAL(exists(path));
    }
}

/* ---- files ---- */

static void test_read(void)
{
    static char bytes[10000];
    struct text text = {0};

    begin();
    bytes[sizeof bytes - 1] = 'z';
    CU_ASSERT_EQUAL(
        file_replace("a", &(struct file_order){.data = bytes, .size = sizeof bytes, .mode = 0600}, &err),
        ERR_OK);
    CU_ASSERT(symlink("a", "link") == 0 && file_read("link", &text, &err) == ERR_OK);
    CU_ASSERT(text.size == sizeof bytes && memcmp(text.data, bytes, sizeof bytes) == 0);
    FAILS(file_read("missing", &text, &err) == ERR_OK, ENOENT);
    CU_ASSERT_STRING_EQUAL(err.text, "missing cannot be read: No such file or directory");
    FAILS(file_read(".", &text, &err) == ERR_OK, EISDIR);
    CU_ASSERT_EQUAL(text.size, sizeof bytes);
    CU_ASSERT(replace("a", "") && holds("a", ""));
    text_free(&text);
}

static void test_replace_syncs_before_and_after_the_rename(void)
{
    begin();
    make("a");
    CU_ASSERT(replace("a", "x") && holds("a", "x") && !exists("a.new"));
    CU_ASSERT_STRING_EQUAL(syncs, "file 4;folder 1;");
    CU_ASSERT_EQUAL(facts_of("a").st_mode & 07777, 0644);
    syncs[0] = '\0';
    CU_ASSERT_EQUAL(file_replace("a", &(struct file_order){"y", 1, 0600, .unsynced = true}, &err), ERR_OK);
    CU_ASSERT(holds("a", "y") && !syncs[0] && (facts_of("a").st_mode & 07777) == 0600);
}

static void test_replace_writes_through_no_link(void)
{
    begin();
    make("other");
    CU_ASSERT(symlink("other", "a") == 0 && symlink("other", "a.new") == 0);
    CU_ASSERT(link("other", "b") == 0 && link("other", "b.new") == 0);
    CU_ASSERT(replace("a", "x") && replace("b", "y"));
    CU_ASSERT(holds("a", "x") && holds("b", "y") && holds("other", "data"));
}

static void test_a_failed_replace_leaves_the_old_file(void)
{
    char name[PATH_MAX] = "";
    struct rlimit usual;
    bool replaced;
    int cause;

    begin();
    make("a folder/ folder/b");
    sync_failure.file = EIO;
    FAILS(replace("a", "x"), EIO);
    CU_ASSERT_STRING_EQUAL(err.text, "a cannot be written: Input/output error");
    CU_ASSERT(holds("a", "data") && !exists("a.new"));
    sync_failure.file = 0;

    /* Half of it fits. */
    getrlimit(RLIMIT_FSIZE, &usual);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){2, usual.rlim_max});
    replaced = replace("a", "1234");
    cause = errno;
    setrlimit(RLIMIT_FSIZE, &usual);
    CU_ASSERT(!replaced && cause == EFBIG && holds("a", "data") && !exists("a.new"));

    FAILS(replace("folder", "x"), EISDIR);
    CU_ASSERT(holds("folder/b", "data") && !exists("folder.new"));

    /* With ".new" it would be cut back to the file's own name. */
    while (strlen(name) < sizeof name - 2)
        strcat(name, "./");
    FAILS(replace(strcat(name, "a"), "x"), ENAMETOOLONG);
    CU_ASSERT(holds("a", "data"));
}

static void test_a_folder_that_cannot_be_synced(void)
{
    begin();
    sync_failure.folder = EIO;
    FAILS(replace("a", "x"), EIO);
    FAILS(file_rename("a", "b"), EIO);
    FAILS(file_remove("b"), EIO);
    FAILS(file_remove("b"), EIO);
    FAILS(file_make_folder("c", 0700, NULL), EIO);
    sync_failure.folder = EINVAL; /* as on some shares */
    CU_ASSERT(replace("a", "x"));
}

static void test_rename_and_remove(void)
{
    begin();
    make("b folder/");
    CU_ASSERT(file_rename("b", "a") && file_rename("a", "folder/c") && holds("folder/c", "data"));
    CU_ASSERT_STRING_EQUAL(syncs, "folder 4;folder 4;folder 0;folder 0;");
    FAILS(file_rename("missing", "folder/c"), ENOENT);
    CU_ASSERT(symlink("folder/c", "link") == 0 && file_remove("link") && !exists("link") &&
              exists("folder/c"));
    CU_ASSERT(file_remove("missing") && file_remove("missing/too"));
    CU_ASSERT(!file_remove("folder") && exists("folder/c"));
}

static void test_remove_if_present(void)
{
    begin();
    make("b c");
    CU_ASSERT(file_remove_if_present("missing") && file_remove_if_present("missing/too"));
    CU_ASSERT_STRING_EQUAL(syncs, "");
    CU_ASSERT(file_remove_if_present("b") && !exists("b"));
    CU_ASSERT_STRING_EQUAL(syncs, "folder 0;");
    sync_failure.folder = EIO;
    FAILS(file_remove_if_present("c"), EIO);
}

static void test_a_marker_is_written_once_and_always_synced(void)
{
    begin();
    CU_ASSERT(note_mark("a", "x", 0600) && note_mark("a", "other", 0644));
    CU_ASSERT(holds("a", "x") && (facts_of("a").st_mode & 0777) == 0600);
    CU_ASSERT_STRING_EQUAL(syncs, "file 0;folder 1;folder 1;");
    sync_failure.folder = EIO;
    FAILS(note_mark("a", "x", 0600), EIO);
}

static void test_a_scratch_file_has_no_name(void)
{
    int fd;

    begin();
    make("folder/");
    fd = file_open_scratch("folder");
    CU_ASSERT(fd >= 0 && write(fd, "x", 1) == 1 && rmdir("folder") == 0);
    close(fd);
    FAILS(file_open_scratch("folder") >= 0, ENOENT);
}

static void test_an_operators_file_stays_a_link(void)
{
    begin();
    make("real");
    CU_ASSERT(chmod("real", 0604) == 0 && symlink("real", "a") == 0);
    CU_ASSERT_EQUAL(file_write("a", "x", FILE_PUBLIC, &err), ERR_OK);
    CU_ASSERT(S_ISLNK(facts_of("a").st_mode) && holds("real", "x") &&
              (facts_of("real").st_mode & 07777) == 0604);
    CU_ASSERT_EQUAL(file_write("folder/b", "y", FILE_PUBLIC, &err), ERR_OK);
    CU_ASSERT((facts_of("folder").st_mode & 0777) == 0755 && (facts_of("folder/b").st_mode & 0777) == 0644);
    if (!has_users)
        return;
    CU_ASSERT_EQUAL(chmod(".", 0711), 0); /* a link is followed with its owner's rights */
    CU_ASSERT(lchown("a", STRANGER, STRANGER) == 0 && file_write("a", "z", FILE_PUBLIC, &err) == ERR_REFUSED);
    CU_ASSERT(chown("real", STRANGER, STRANGER + 1) == 0 &&
              file_write("a", "z", FILE_PUBLIC, &err) == ERR_OK);
    CU_ASSERT(facts_of("real").st_uid == STRANGER && facts_of("real").st_gid == STRANGER + 1);
}

/* ---- folders ---- */

static void test_make_folders(void)
{
    begin();
    CU_ASSERT(file_make_folder("one", 0755, NULL) && (facts_of("one").st_mode & 0777) == 0755);
    CU_ASSERT_STRING_EQUAL(syncs, "folder 0;");
    CU_ASSERT(file_make_folder("one", 0700, NULL) && (facts_of("one").st_mode & 0777) == 0755);
    CU_ASSERT(mkdir("two", 0700) == 0 && symlink("two", "link") == 0 && file_make_folder("link", 0755, NULL));
    CU_ASSERT_EQUAL(facts_of("two").st_mode & 0777, 0700);
    FAILS(file_make_folder("x/y", 0700, NULL), ENOENT);
    CU_ASSERT(file_make_folders("link/x/y", 0700) && S_ISDIR(facts_of("two/x/y").st_mode));
    make("file");
    FAILS(file_make_folders("file/x/y", 0700), ENOTDIR);
    FAILS(file_make_folders("", 0700), ENOENT);
}

static void test_owners(void)
{
    const struct file_owner stranger = {STRANGER, STRANGER + 1};
    const struct file_order order = {"x", 1, 0640, .owner = &stranger};

    begin();
    CU_ASSERT(file_replace("a", &order, &err) == ERR_OK && file_make_folder("one", 0700, &stranger));
    CU_ASSERT(facts_of("a").st_uid == STRANGER && facts_of("a").st_gid == STRANGER + 1);
    CU_ASSERT(facts_of("one").st_uid == STRANGER && facts_of("one").st_gid == STRANGER + 1);

    CU_ASSERT_FATAL(chmod(".", 0777) == 0 && seteuid(STRANGER + 2) == 0);
    FAILS(file_replace("b", &order, &err) == ERR_OK, EPERM);
    FAILS(file_make_folder("two", 0700, &stranger), EPERM);
    CU_ASSERT(!exists("b") && !exists("b.new") && !exists("two"));
    CU_ASSERT_FATAL(seteuid(0) == 0);
}

/* ---- trees ---- */

static void test_a_tree_goes_but_not_what_its_links_lead_to(void)
{
    begin();
    make("outside/ outside/a tree/ tree/.hidden tree/empty/ tree/b/ tree/b/c/ tree/b/c/d file");
    CU_ASSERT(symlink("../../outside", "tree/b/link") == 0 && symlink("nowhere", "tree/dangling") == 0);
    CU_ASSERT(link("outside/a", "tree/hard") == 0 && mkfifo("tree/pipe", 0600) == 0);
    CU_ASSERT(file_remove_tree("tree") && !exists("tree") && file_remove_tree("tree"));
    CU_ASSERT(file_remove_tree("file") && !exists("file"));

    CU_ASSERT_EQUAL(symlink("outside", "link"), 0);
    CU_ASSERT(!file_empty_folder("link", "") && !file_empty_folder("link//", ""));
    CU_ASSERT(file_remove_tree("link/") && !exists("link"));
    CU_ASSERT(!file_remove_tree("outside/.") && file_remove_tree("") && file_empty_folder("", ""));
    CU_ASSERT(holds("outside/a", "data"));
}

static void test_a_folder_is_emptied(void)
{
    begin();
    make("tree/ tree/a tree/kept/ tree/kept/b tree/kept2 tree/c/ tree/c/kept");
    CU_ASSERT(file_empty_folder("tree", "kept") && holds("tree/kept/b", "data"));
    CU_ASSERT(!exists("tree/a") && !exists("tree/kept2") && !exists("tree/c"));
    CU_ASSERT(file_empty_folder("missing", "kept"));
}

static void test_no_mount_point_is_entered(void)
{
    begin();
    make("outside/ outside/a tree/ tree/b tree/deep/ tree/deep/bound/ tree/deep/c tree/disk/ tree/d");
    CU_ASSERT_FATAL(mount("outside", "tree/deep/bound", NULL, MS_BIND, NULL) == 0 &&
                    mount_empty("tree/disk"));
    make("tree/disk/e");
    FAILS(file_remove_tree("tree/disk"), EBUSY);
    FAILS(file_remove_tree("tree"), EBUSY);
    FAILS(file_empty_folder("tree", ""), EBUSY);
    CU_ASSERT(holds("outside/a", "data") && holds("tree/disk/e", "data"));
    CU_ASSERT(!exists("tree/b") && !exists("tree/deep/c") && !exists("tree/d"));

    CU_ASSERT(file_empty_folder("tree/disk", "") && !exists("tree/disk/e"));
    CU_ASSERT(mount(NULL, "tree/disk", NULL, MS_REMOUNT | MS_RDONLY, NULL) == 0 &&
              file_remove_tree("tree/disk/missing"));
    CU_ASSERT(umount("tree/disk") == 0 && umount("tree/deep/bound") == 0 && file_remove_tree("tree"));
}

static void test_a_removal_that_fails_half_way(void)
{
    begin();
    make("tree/ tree/a tree/closed/ tree/closed/b tree/c tree/empty/");
    CU_ASSERT_FATAL(chmod(".", 0777) == 0 && chmod("tree", 0777) == 0 && seteuid(STRANGER) == 0);
    FAILS(file_remove_tree("tree"), EACCES);
    CU_ASSERT_FATAL(seteuid(0) == 0);
    CU_ASSERT(holds("tree/closed/b", "data") && !exists("tree/a") && !exists("tree/c") &&
              !exists("tree/empty"));
    CU_ASSERT(file_remove_tree("tree") && !exists("tree"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    has_mounts = mounts_make_private();
    has_users = geteuid() == 0 && seteuid(STRANGER) == 0 && seteuid(0) == 0;
    umask(077);
    signal(SIGXFSZ, SIG_IGN);
    if (!mkdtemp(top))
        return 1;
    CU_initialize_registry();
    suite = CU_add_suite("files", NULL, NULL);
    CU_ADD_TEST(suite, test_read);
    CU_ADD_TEST(suite, test_replace_syncs_before_and_after_the_rename);
    CU_ADD_TEST(suite, test_replace_writes_through_no_link);
    CU_ADD_TEST(suite, test_a_failed_replace_leaves_the_old_file);
    CU_ADD_TEST(suite, test_a_folder_that_cannot_be_synced);
    CU_ADD_TEST(suite, test_rename_and_remove);
    CU_ADD_TEST(suite, test_remove_if_present);
    CU_ADD_TEST(suite, test_a_marker_is_written_once_and_always_synced);
    CU_ADD_TEST(suite, test_a_scratch_file_has_no_name);
    CU_ADD_TEST(suite, test_make_folders);
    CU_ADD_TEST(suite, test_a_tree_goes_but_not_what_its_links_lead_to);
    CU_ADD_TEST(suite, test_a_folder_is_emptied);
    if (has_mounts) {
        CU_ADD_TEST(suite, test_an_operators_file_stays_a_link);
        CU_ADD_TEST(suite, test_no_mount_point_is_entered);
    } else {
        puts("skipped: mount points, which need root or user namespaces");
    }
    if (has_users) {
        CU_ADD_TEST(suite, test_owners);
        CU_ADD_TEST(suite, test_a_removal_that_fails_half_way);
    } else {
        puts("skipped: owners, which need root");
    }
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return file_remove_tree(top) && !failures ? 0 : 1;
}
