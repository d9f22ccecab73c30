/* Root in other users' folders. */
#include <CUnit/Basic.h>
#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "backup/restore/swap.h"
#include "client/setup/host/files.h"
#include "common/base/io.h"
#include "common/base/run.h"
#include "mounts.h"

enum { SERVER = 64001, OTHER = 64002 };

static struct error err;

static void shell(const char *line)
{
    CU_ASSERT_EQUAL_FATAL(run_capture(ARGV_SHELL(line), NULL, RUN_QUERY_MS, NULL, &err), ERR_OK);
}

static void lay_out(const char *more)
{
    shell("rm -rf /mnt/*; umask 022; mkdir root server other; echo secret >root/private; chmod 600 "
          "root/private;"
          "echo public >root/public; mkdir root/empty; chown 64001:64001 server; chown 64002:64002 other");
    shell(more);
}

static bool has_text(const char *path, const char *expected)
{
    struct text text = {0};
    bool same = file_read(path, &text, NULL) == ERR_OK && strcmp(text.data, expected) == 0;

    text_free(&text);
    return same;
}

static bool has_access(const char *path, uid_t uid, gid_t gid, mode_t mode)
{
    struct stat facts;

    return stat(path, &facts) == 0 && facts.st_uid == uid && facts.st_gid == gid &&
           (facts.st_mode & 07777) == mode;
}

static enum error_code read_file(const char *path, uid_t named_by)
{
    struct text text = {0};
    enum error_code code = foreign_read(path, named_by, &text, &err);

    CU_ASSERT(code == ERR_OK || text.size == 0);
    text_free(&text);
    return code;
}

/* The check before the first step agrees with the step. */
static enum error_code replace_file(const char *path, uid_t named_by)
{
    enum error_code foreseen = foreign_check(path, named_by, &err);
    enum error_code code = file_write_named(path, named_by, "new\n", FILE_PUBLIC, NULL, &err);

    CU_ASSERT_EQUAL(code, foreseen);
    return code;
}

static void test_a_user_cannot_lead_root_to_its_files(void)
{
    lay_out("cd server; ln -s /mnt/root folder; ln -s ../root/public file; ln -s /mnt/root/none new;"
            "ln -s /mnt/other other; chown -h 64001 *; ln -s /mnt/server/file by-root");
    CU_ASSERT_EQUAL(read_file("root/private", SERVER), ERR_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(err.text, "root/private cannot be read by the user 64001"));
    CU_ASSERT_EQUAL(read_file("server/folder/private", 0), ERR_REFUSED);
    CU_ASSERT_EQUAL(replace_file("root/public", SERVER), ERR_REFUSED);
    CU_ASSERT_EQUAL(replace_file("root/none", SERVER), ERR_REFUSED);
    CU_ASSERT_EQUAL(replace_file("server/folder/public", 0), ERR_REFUSED);
    CU_ASSERT_EQUAL(replace_file("server/file", 0), ERR_REFUSED);
    CU_ASSERT_EQUAL(replace_file("server/by-root", 0), ERR_REFUSED);
    CU_ASSERT_EQUAL(replace_file("server/new", 0), ERR_REFUSED);
    CU_ASSERT_EQUAL(replace_file("server/other/file", 0), ERR_REFUSED);
    CU_ASSERT_EQUAL(replace_file("server/file", OTHER), ERR_REFUSED);
    CU_ASSERT_EQUAL(foreign_remove("server/folder/public", 0, &err), ERR_REFUSED);
    CU_ASSERT_EQUAL(foreign_remove("server/file", 0, &err), ERR_OK);
    CU_ASSERT(has_text("root/public", "public\n") && access("root/none", F_OK) != 0);
    CU_ASSERT(has_text("root/private", "secret\n")); /* root has its rights back */
}

static void test_hard_links_pipes_and_circles(void)
{
    lay_out(
        "ln root/private server/hard; mkdir -m 775 shared; ln root/private shared/hard; mkfifo server/pipe;"
        "ln -s circle server/circle; ln -s ../root/private server/moved");
    CU_ASSERT_EQUAL(read_file("server/hard", 0), ERR_REFUSED);
    CU_ASSERT_EQUAL(read_file("shared/hard", 0), ERR_IO);
    CU_ASSERT_EQUAL(read_file("server/pipe", 0), ERR_IO);
    CU_ASSERT(read_file("server/circle", 0) == ERR_IO && errno == ELOOP);
    CU_ASSERT_EQUAL(read_file("server/moved", 0), ERR_REFUSED);
}

static void test_ordinary_layouts_work(void)
{
    lay_out(
        "cd server; echo old >own; echo old >roots; chown 64001:64002 own; chown 0:64001 roots;"
        "chmod 640 own roots; mkdir closed joe; echo old >closed/file; chown 64002 joe;"
        "ln -s /mnt/root/public vouched; ln -s own alias; chown -h 64001 alias; ln -s /mnt/server ../data;"
        "echo old >../root/lent; chown 64001 ../root/lent");
    CU_ASSERT_EQUAL(replace_file("/mnt/server/alias", 0), ERR_OK);
    CU_ASSERT(has_text("server/own", "new\n") && has_access("server/own", SERVER, OTHER, 0640));
    CU_ASSERT_EQUAL(replace_file("data/roots", SERVER), ERR_OK);
    CU_ASSERT(has_text("server/roots", "new\n") && has_access("server/roots", 0, SERVER, 0640));
    CU_ASSERT_EQUAL(replace_file("server/closed/file", 0), ERR_OK);
    CU_ASSERT_EQUAL(replace_file("server/joe/file", 0), ERR_OK);
    CU_ASSERT(has_access("server/joe/file", 0, 0, 0644));
    CU_ASSERT_EQUAL(replace_file("server/named", SERVER), ERR_OK);
    CU_ASSERT(has_access("server/named", SERVER, SERVER, 0644));
    CU_ASSERT_EQUAL(replace_file("server/vouched", 0), ERR_OK);
    CU_ASSERT(has_text("root/public", "new\n"));
    CU_ASSERT_EQUAL(replace_file("root/lent", SERVER), ERR_OK);
    CU_ASSERT(has_access("root/lent", SERVER, 0, 0644));
}

static void test_a_folder_exchanged_meanwhile_changes_nothing(void)
{
    struct foreign_place place;

    lay_out("mkdir server/conf; chown 64001 server/conf");
    CU_ASSERT_EQUAL_FATAL(foreign_enter("server/conf/public", 0, true, &place, &err), ERR_OK);
    CU_ASSERT(rename("server/conf", "server/moved") == 0 && symlink("/mnt/root", "server/conf") == 0);
    CU_ASSERT_EQUAL(foreign_replace(&place, &(struct file_order){"new\n", 4, .mode = 0644}, &err), ERR_OK);
    foreign_leave(&place);
    CU_ASSERT(has_text("root/public", "public\n") && has_text("server/moved/public", "new\n"));
}

static enum error_code give_folder(const char *path, uid_t named_by)
{
    int fd;
    enum error_code code =
        foreign_give_folder(path, named_by, (struct file_owner){SERVER, SERVER}, &fd, &err);

    io_close(&fd);
    return code;
}

static void test_a_user_gets_no_folder_of_roots(void)
{
    struct file_owner owner;

    lay_out("ln -s /mnt/root/empty server/link; chown -h 64001 server/link");
    CU_ASSERT_EQUAL(give_folder("server/link", 0), ERR_REFUSED);
    CU_ASSERT_EQUAL(give_folder("root/empty", SERVER), ERR_REFUSED);
    CU_ASSERT_EQUAL(give_folder("root/new", SERVER), ERR_REFUSED);
    CU_ASSERT_EQUAL(give_folder("root", 0), ERR_OK);
    CU_ASSERT(has_access("root/empty", 0, 0, 0755) && has_access("root", 0, 0, 0755));
    CU_ASSERT(foreign_find_owner("server/link", &owner) && owner.uid == SERVER);
    CU_ASSERT(foreign_find_owner("root/empty", &owner) && owner.uid == 0);
    for (const char *const *path = ARGV("root/empty", "root/new", "other/new", "other/new"); *path; path++)
        CU_ASSERT(give_folder(*path, 0) == ERR_OK && has_access(*path, SERVER, SERVER, 0700));
    CU_ASSERT_EQUAL(give_folder("server/new", SERVER), ERR_OK);
}

static void test_a_command_cannot_reach_the_terminal(void)
{
    int terminal, status;
    pid_t pid = forkpty(&terminal, NULL, NULL, NULL);

    if (pid == 0)
        _exit(open("/dev/tty", O_RDWR) < 0 ||
              run_capture(ARGV_SHELL("! (: </dev/tty)"), NULL, RUN_QUERY_MS, NULL, &err) != ERR_OK);
    CU_ASSERT(pid > 0 && waitpid(pid, &status, 0) == pid && status == 0);
    io_close(&terminal);
}

static bool opens_typed(const char *path, int flags)
{
    int fd = foreign_open_typed(path, flags);
    bool opened = fd >= 0;

    io_close(&fd);
    return opened;
}

static void test_a_typed_path_is_roots_until_a_link_leads(void)
{
    int ends[2];

    lay_out("cp -p root/private server/; cd server; ln -s ../root folder; ln -s ../root/private file;"
            "chown -h 64001 folder file");
    CU_ASSERT_TRUE(opens_typed("server/private", O_RDONLY));
    CU_ASSERT_TRUE(opens_typed("server/new", O_WRONLY | O_CREAT | O_EXCL));
    CU_ASSERT_TRUE(has_access("server/new", 0, 0, 0600));
    CU_ASSERT_FALSE(opens_typed("server/file", O_RDONLY));
    CU_ASSERT_EQUAL(errno, EACCES);
    CU_ASSERT_FALSE(opens_typed("server/file", O_WRONLY | O_CREAT | O_EXCL));
    CU_ASSERT_EQUAL(errno, EEXIST);
    CU_ASSERT_FALSE(opens_typed("server/folder/new", O_WRONLY | O_CREAT | O_EXCL));
    CU_ASSERT_EQUAL_FATAL(pipe(ends), 0);
    CU_ASSERT_TRUE(opens_typed(SPRINTF("/dev/fd/%d", ends[0]), O_RDONLY));
    io_close(&ends[0]);
    io_close(&ends[1]);
}

/* With a file that it trusts, it gets as far as the missing data directory. */
static bool restore_distrusts(const char *agent_file)
{
    static struct command command = {.settings.member = true, .options.datadir = "missing"};
    static struct swap swap;

    snprintf(command.settings.agent_path, sizeof command.settings.agent_path, "%s", agent_file);
    CU_ASSERT_NOT_EQUAL(swap_open(&command, &swap, &err), ERR_OK);
    return text_after(err.text, "a user other than root can change ") != NULL;
}

static void test_a_restore_runs_only_roots_commands(void)
{
    lay_out("touch root/given root/open server/inside; chown 64001 root/given; chmod g+w root/open;"
            "ln -s public root/link; chown -h 64001 root/link");
    CU_ASSERT_FALSE(restore_distrusts("root/public"));
    CU_ASSERT_TRUE(restore_distrusts("root/given"));
    CU_ASSERT_TRUE(restore_distrusts("root/open"));
    CU_ASSERT_TRUE(restore_distrusts("root/link"));
    CU_ASSERT_TRUE(restore_distrusts("server/inside"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (geteuid() != 0 || !mounts_make_private() || mount("empty", "/mnt", "tmpfs", 0, "mode=755") != 0 ||
        chdir("/mnt") != 0 || mkdir("trial", 0700) != 0 || chown("trial", SERVER, SERVER) != 0) {
        puts("skipped: it needs root and other users");
        return 0;
    }
    CU_initialize_registry();
    suite = CU_add_suite("other users' files", NULL, NULL);
    CU_ADD_TEST(suite, test_a_user_cannot_lead_root_to_its_files);
    CU_ADD_TEST(suite, test_hard_links_pipes_and_circles);
    CU_ADD_TEST(suite, test_ordinary_layouts_work);
    CU_ADD_TEST(suite, test_a_folder_exchanged_meanwhile_changes_nothing);
    CU_ADD_TEST(suite, test_a_user_gets_no_folder_of_roots);
    CU_ADD_TEST(suite, test_a_command_cannot_reach_the_terminal);
    CU_ADD_TEST(suite, test_a_typed_path_is_roots_until_a_link_leads);
    CU_ADD_TEST(suite, test_a_restore_runs_only_roots_commands);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
