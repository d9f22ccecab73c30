/* Copies that are stored by blocks, judged against what tar and mbstream make of the same streams. */
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "backup/repository/file_list.h"
#include "backup/repository/inventory.h"
#include "backup/repository/layer_choice.h"
#include "backup/repository/sealed.h"
#include "backup/restore/feed.h"
#include "backup/restore/unpack.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "tests/unit/repository_fixture.h"

#define PART_BYTES (256 << 10)
#define HOUR_US (DAY_US / 24)

static struct restore_plan plan;
static uint64_t now_us = 100 * DAY_US;
static const char *why_full;

static void begin(const char *cluster)
{
    repository_close(repository);
    strcpy(settings.cluster, cluster);
    strcpy(settings.state_dir, top);
    OK(repository_open(&settings, &repository, &err));
    repository->part_content_bytes = PART_BYTES;
    OK(repository_claim(repository, &(struct repository_owner){"aa", "mariadb", true}, &err));
    OK(repository_next_line(repository, 5, &plan.line.name, &err));
}

/* The file `stream`, in pieces of any size, becomes plan.manifest. After `limit` bytes it is interrupted. */
static enum error_code copy_some(const char *node, size_t limit)
{
    static char buffer[50000];
    struct manifest *manifest = &plan.manifest;
    struct stream_writer *writer = NULL;
    int in = open("stream", O_RDONLY);
    enum error_code code;
    struct line line;
    ssize_t got;

    *manifest = (struct manifest){.began_us = now_us += HOUR_US};
    strcpy(manifest->node, node);
    manifest_set_name(manifest);
    OK(repository_read_line(repository, plan.line.name, false, &line, &err));
    OK(layers_choose(repository, &line, (struct layer_wishes){0}, manifest, &why_full, &err));
    line_free(&line);
    code = repository_begin_blocks(repository, plan.line.name, manifest, &err);
    code = code ?: stream_writer_open(repository, plan.line.name, manifest, "base", &writer, &err);
    while (!code && (got = read(in, buffer, 1 + (size_t)rand() % (rand() % 4 ? sizeof buffer : 30))) > 0)
        code = (size_t)lseek(in, 0, SEEK_CUR) > limit ? ERR_BUSY
                                                      : stream_writer_add(writer, buffer, (size_t)got, &err);
    code = code ?: stream_writer_finish(writer, &err);
    stream_writer_free(writer);
    close(in);
    code = repository_finish_blocks(repository, code, &err);
    code = code ?: repository_put_manifest(repository, plan.line.name, manifest, &err);
    return code ?: repository_read_manifest(repository, plan.line.name, manifest->name, manifest, &err);
}

/* Returns how much it stored. */
static uint64_t copy(void)
{
    OK(copy_some("db2", SIZE_MAX));
    return plan.manifest.streams[0].stored_bytes;
}

/* Into the folder `out`, as it is. */
static enum error_code unpack(void)
{
    struct path out = path_join(top, "out");
    const struct restore_order order = {.manifest = &plan.manifest, .directory = out.text, .top = out.text};
    enum error_code code;
    int ends[2];
    pid_t feeder;

    mkdir("out", 0700);
    CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0);
    if ((feeder = fork()) == 0) {
        close(ends[1]);
        feed_serve(ends[0], repository, &plan, (struct feed_pace){.file = -1}, &(struct feed_damage){0});
        _exit(0);
    }
    close(ends[0]);
    code = unpack_blocks(&order, &(struct unpack_places){0}, &(struct feed){ends[1]}, &err);
    close(ends[1]);
    waitpid(feeder, NULL, 0);
    return code;
}

static void expect_files_of(const char *folder)
{
    SHELL("rm -rf out");
    OK(unpack());
    SHELL("diff -rq %s out", folder);
}

static uint64_t copy_folder(void)
{
    uint64_t stored_bytes;

    SHELL("tar -c -b 256 -f stream -C data .");
    stored_bytes = copy();
    expect_files_of("data");
    return stored_bytes;
}

#define NOISE(file, bytes) "head -c " #bytes " /dev/urandom >data/" file
#define CHANGE(file, offset) "echo x | dd of=data/" file " bs=1 seek=" #offset " conv=notrunc status=none"

static void test_only_changes_are_stored(void)
{
    begin("changes");
    SHELL(
        "mkdir -p data/a/empty && " NOISE("a/big", 2000001) " && " NOISE("small", 100) " && : >data/nothing");
    SHELL("cd data && long=$(printf %%0200d 1) && mkdir $long && echo a >$long/$long && echo b >\"$(printf "
          "'a \\\\x41\\n\\303\\244.')\"");
    CU_ASSERT(copy_folder() > 2000000 && !plan.manifest.base[0]);
    CU_ASSERT(copy_folder() < 1000 && plan.manifest.base[0]);
    SHELL(CHANGE("a/big", 8191) " && " CHANGE("a/big", 2000000));
    CU_ASSERT(copy_folder() < 3 * 8192);

    /* What an earlier layer has must not show through. */
    SHELL("cp data/a/big was && truncate -s 10000 data/a/big && rm data/small");
    CU_ASSERT(copy_folder() < 8192);
    SHELL("truncate -s 100000 data/a/big && mkdir data/small");
    copy_folder();
    SHELL("cp was data/a/big");
    CU_ASSERT(copy_folder() < 200000 && plan.manifest.layer_count == 6);
}

static void test_random_histories(void)
{
    begin("random");
    SHELL("rm -rf data && mkdir data && " NOISE("kept", 3000000));
    for (unsigned round = 0; round < 12; round++) {
        for (unsigned i = 0; i < 6; i++)
            if (rand() % 3) {
                SHELL("head -c %d /dev/urandom | dd of=data/%d seek=%d oflag=seek_bytes conv=notrunc "
                      "status=none",
                      rand() % 60000, rand() % 4, rand() % 200000);
            } else {
                SHELL("truncate -s %d data/%d", rand() % 30 * 8192 + rand() % 2 * rand() % 8192, rand() % 4);
            }
        if (round % 3 == 1) {
            SHELL("tar -c -f stream -C data .");
            CU_ASSERT(copy_some("db2", 3000000) == ERR_BUSY);
        } else {
            copy_folder();
        }
    }
}

static void test_when_a_copy_is_full(void)
{
    begin("full");
    SHELL("rm -rf data && mkdir data && " NOISE("file", 100000));
    copy_folder();
    OK(copy_some("db1", SIZE_MAX)); /* another node's files differ */
    CU_ASSERT(!plan.manifest.base[0]);
    CU_ASSERT(copy() < 1000);
    OK(repository_put_verdict(repository, plan.line.name, plan.manifest.name, VERDICT_DAMAGED, "", &err));
    CU_ASSERT(copy() > 100000 && strstr(why_full, "verification"));
    CU_ASSERT(copy() < 1000);
    now_us += 7 * DAY_US - 3 * HOUR_US;
    CU_ASSERT(copy() > 100000 && strstr(why_full, "full_days"));
    for (unsigned i = 0; i < 3; i++) {
        SHELL(NOISE("file", 80000));
        copy_folder();
        CU_ASSERT(!plan.manifest.base[0] == (i == 2));
    }
    SHELL("rm full/*/copy/%s/parts/000000", plan.manifest.name);
    FAILS(repository_check_parts(repository, plan.line.name, &plan.manifest, &err), ERR_CORRUPT, "missing");
    CU_ASSERT(copy() > 80000 && strstr(why_full, "damaged"));
}

static void test_interruptions(void)
{
    begin("interrupted");
    SHELL("rm -rf data out && mkdir data && " NOISE("file", 4000000) " && tar -c -f stream -C data .");
    CU_ASSERT(copy_some("db2", 3000000) == ERR_BUSY);
    CU_ASSERT(copy() < 1000000 + 4 * PART_BYTES && plan.manifest.layer_count == 2 && !plan.manifest.base[0]);

    SHELL("cd interrupted/*/copy/%s/parts && mv 000001 away && cp 000000 000001", plan.manifest.name);
    FAILS(unpack(), ERR_CORRUPT, "parts/000001: damaged or forged");
    SHELL("cd interrupted/*/copy/%s/parts && mv away 000001 && rm ../../*/parts/000000", plan.manifest.name);
    SHELL("cp -a out crashed && cp -a out emptied");
    OK(unpack());
    SHELL("diff -rq data out");

    SHELL("rm -r out && mv emptied out && rm out/*");
    FAILS(unpack(), ERR_CORRUPT, "parts/000000: the file is missing");

    /* After a crash of the host, only what was synced counts. */
    SHELL("rm -r out && mv crashed out && sed -i 's/ [0-9a-f-]\\{36\\} / another-boot /' out/" UNPACK_NOTE);
    FAILS(unpack(), ERR_CORRUPT, "parts/000000: the file is missing");
}

/* As on PostgreSQL, where a copy can go on from one that another node is still making. */
static void test_a_needed_copy_is_not_removed(void)
{
    struct path first, second;
    struct line before;
    uint64_t held_us = clock_wall_us();

    begin("needed");
    SHELL("rm -rf data && mkdir data && " NOISE("file", 4000000) " && tar -c -f stream -C data .");
    CU_ASSERT(copy_some("db2", 3000000) == ERR_BUSY);
    first = path_format("%s", plan.manifest.name);
    OK(repository_read_line(repository, plan.line.name, false, &before, &err));
    CU_ASSERT(copy() && plan.manifest.layer_count == 2);
    second = path_format("%s", plan.manifest.name);
    FAILS(repository_remove_copy(repository, plan.line.name, first.text, &err), ERR_REFUSED, second.text);
    FAILS(repository_remove_due_copy(repository, &before, first.text, &err), ERR_REFUSED, second.text);
    FAILS(repository_remove_due_copy(repository, &before, second.text, &err), ERR_REFUSED, second.text);
    expect_files_of("data");
    line_free(&before);

    OK(repository_read_line(repository, plan.line.name, false, &before, &err));
    OK(repository_hold_copy(repository, plan.line.name, second.text, held_us, &err));
    OK(repository_hold_copy(repository, plan.line.name, second.text, held_us + 1, &err));
    repository_end_hold(repository, plan.line.name, second.text, held_us);
    FAILS(repository_remove_due_copy(repository, &before, second.text, &err), ERR_REFUSED, "a restore");
    repository_end_hold(repository, plan.line.name, second.text, held_us + 1);
    OK(repository_remove_due_copy(repository, &before, second.text, &err));
    OK(repository_remove_copy(repository, plan.line.name, first.text, &err));
    SHELL("test -z \"$(find needed -path '*/copy/*')\"");
    line_free(&before);
}

/* A letter for each copy. Without a log, none gets further than COPY_WITHOUT_LOG. */
static void expect_states(const char *expected)
{
    struct inventory inventory;
    char states[16] = "";

    OK(inventory_read(repository, &inventory, &err));
    for (size_t i = 0; i < inventory.copy_count; i++) {
        states[i] = inventory_shown_state(&inventory.copies[i]) == COPY_DAMAGED ? 'd' : '-';
        CU_ASSERT_EQUAL(inventory.copies[i].state == COPY_DAMAGED, inventory.copies[i].entry->damaged);
    }
    CU_ASSERT_STRING_EQUAL(states, expected);
    inventory_free(&inventory);
}

/* The next copy can be made while a verification is still reading. */
static void test_damage_spoils_what_builds_on_it(void)
{
    struct path first, second;

    begin("spoilt");
    SHELL("rm -rf data && mkdir data && " NOISE("file", 100000));
    copy_folder();
    first = path_format("%s", plan.manifest.name);
    copy();
    second = path_format("%s", plan.manifest.name);
    OK(copy_some("db1", SIZE_MAX));
    expect_states("---");
    OK(repository_put_verdict(repository, plan.line.name, first.text, VERDICT_DAMAGED, "", &err));
    expect_states("dd-");
    OK(repository_put_outcome(repository, plan.line.name, second.text, &(struct outcome){0}, &err));
    expect_states("d--");
}

/* ---- a full storage ---- */

static bool tell_kernel(const char *name, const char *text)
{
    FILE *file = fopen(path_join("/proc/self", name).text, "w");

    if (file)
        fputs(text, file);
    return file && fclose(file) == 0;
}

/* Only this process and its children see it. */
static bool mount_small_disk(const char *folder)
{
    unsigned user = geteuid(), group = getegid();

    if (unshare(CLONE_NEWNS | (user ? CLONE_NEWUSER : 0)) != 0)
        return false;
    if (user && !(tell_kernel("setgroups", "deny") &&
                  tell_kernel("uid_map", path_format("%u %u 1", user, user).text) &&
                  tell_kernel("gid_map", path_format("%u %u 1", group, group).text)))
        return false;
    return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 && mkdir(folder, 0700) == 0 &&
           mount("tmpfs", folder, "tmpfs", 0, "size=1m") == 0;
}

static void expect_no_room(const char *cluster, const char *words)
{
    begin(cluster);
    FAILS(copy_some("db2", SIZE_MAX), ERR_IO, words);
    CU_ASSERT(err.no_room);
    SHELL("rm -r small/*");
}

static void test_a_full_storage_is_told_from_other_failures(void)
{
    if (!mount_small_disk("small")) {
        printf("skipped, as nothing can be mounted here ");
        return;
    }
    SHELL("rm -rf data && mkdir data && " NOISE("file", 2000000) " && tar -c -f stream -C data .");
    SHELL("printf '[here]\\ntype = local\\n' >rclone.conf && chmod 600 rclone.conf");
    snprintf(settings.rclone_config, sizeof settings.rclone_config, "%s/rclone.conf", top);
    snprintf(settings.repository, sizeof settings.repository, "rclone:here:%s/small", top);
    expect_no_room("remote", "no space left");
    snprintf(settings.repository, sizeof settings.repository, "%s/small", top);
    expect_no_room("share", "No space left");

    begin("reserve");
    settings.member = true;
    SHELL("! cat /dev/zero >small/rest 2>/dev/null");
    FAILS(copy_some("db2", SIZE_MAX), ERR_IO, "nearly full");
    CU_ASSERT(err.no_room);
    settings.member = false;
    SHELL("rm small/rest");

    begin("quota");
    OK(storage_put_text(&repository->storage, "file", "text", &err));
    FAILS(storage_put_text(&repository->storage, "file/below", "text", &err), ERR_IO, "quota");
    CU_ASSERT(!err.no_room);
    CU_ASSERT(umount("small") == 0);
    strcpy(settings.repository, top);
}

static void test_a_full_disk_is_named_and_its_files_are_given_up(void)
{
    begin("unpacked");
    SHELL("rm -rf data out && mkdir data && " NOISE("file", 2000000) " && tar -c -f stream -C data .");
    copy();
    if (!mount_small_disk("out")) {
        printf("skipped, as nothing can be mounted here ");
        return;
    }
    FAILS(unpack(), ERR_IO, "cannot write the unpacked copy: base/file: No space left");
    SHELL("test ! -e out/" UNPACK_NOTE);
    CU_ASSERT(umount("out") == 0);
}

static void test_a_state_dir_that_takes_no_sums(void)
{
    begin("sumless");
    SHELL("rm -rf data && mkdir data && " NOISE("file", 100000));
    copy_folder();
    strcat(settings.state_dir, "/gone");
    FAILS(copy_some("db2", SIZE_MAX), ERR_IO, path_format("copy's sums in %s/gone/sums: No such", top).text);
    SHELL("mkdir gone");
    CU_ASSERT(copy_folder() < 1000);
}

/* ---- xbstream ---- */

static FILE *stream;

static void begin_xbstream(void)
{
    stream = fopen("stream", "w");
}

static void put_number(uint64_t number, unsigned bytes)
{
    for (; bytes-- > 0; number >>= 8)
        fputc((int)(number & 0xff), stream);
}

static void put_path(const char *path)
{
    put_number(strlen(path), 4);
    fputs(path, stream);
}

static void put_chunk(char type, unsigned flags, const char *path)
{
    fprintf(stream, "XBSTCK01%c%c", flags, type);
    put_path(path);
}

static void put_data(const char *path, unsigned flags, uint64_t offset, size_t size, char letter)
{
    uint32_t crc = ~0u;

    for (size_t i = 0; i < 8 * size; i++) {
        crc ^= i % 8 ? 0 : (uint8_t)letter;
        crc = crc >> 1 ^ (crc & 1 ? 0xedb88320u : 0);
    }
    put_chunk('P', flags, path);
    put_number(size, 8);
    put_number(offset, 8);
    put_number(~crc, 4);
    while (size-- > 0)
        fputc(letter, stream);
}

static void put_file(const char *path, unsigned flags, size_t size, char letter)
{
    put_data(path, flags, 0, size, letter);
    put_chunk('E', 0, path);
}

static void put_seek(const char *path, uint64_t offset)
{
    put_chunk('S', 0, path);
    put_number(offset, 8);
}

static void expect_what_mbstream_makes(void)
{
    fclose(stream);
    copy();
    SHELL("rm -rf theirs && mkdir theirs && mbstream -x -C theirs <stream");
    expect_files_of("theirs");
}

static void test_xbstream(void)
{
    enum { REWRITE = 2 };

    begin("xbstream");
    begin_xbstream();
    put_file("log", 0, 50000, 'a');
    put_file("shop/t.MAD", 0, 30000, 'b');
    put_file("holes", 0, 40000, 'c');
    put_file("again", 0, 8192, 'd');
    put_chunk('E', 0, "empty");
    expect_what_mbstream_makes();

    begin_xbstream();
    put_data("log", 0, 0, 10000, 'a');
    put_file("shop/t.MAD", 0, 30000, 'b');
    put_data("log", 0, 10000, 10000, 'e');
    put_chunk('E', 0, "log");
    put_chunk('R', 0, "shop/t.MAD");
    put_path("shop/u.MAD");
    put_file("shop/t.MAD", 0, 20000, 'f');
    put_file("shop/gone", 0, 10, 'g');
    put_chunk('D', 0, "shop/gone");
    put_file("twice", 0, 20000, 'h');
    put_file("twice", REWRITE, 9000, 'i');
    put_data("holes", 0, 0, 100, 'c');
    put_seek("holes", 30000);
    put_data("holes", 0, 30000, 100, 'c');
    put_chunk('E', 0, "holes");
    put_data("again", 0, 0, 8192, 'j');
    put_seek("again", 0);
    put_file("again", 0, 8192, 'd');
    expect_what_mbstream_makes();
}

static void test_streams_that_are_refused(void)
{
    begin("refused");
    SHELL("head -c 5000 /dev/urandom >stream");
    FAILS(copy_some("db2", SIZE_MAX), ERR_REFUSED, "full_days = 0");
    SHELL("rm -rf data && mkdir data && " NOISE("file", 9000) " && tar -c -C data . | head -c 5000 >stream");
    FAILS(copy_some("db2", SIZE_MAX), ERR_REFUSED, "ends inside a file");
    SHELL("ln -s /etc data/link && tar -c -f stream -C data .");
    FAILS(copy_some("db2", SIZE_MAX), ERR_REFUSED, "link is neither a file nor a folder");
    begin_xbstream();
    put_file("shop/../../key", 0, 10, 'a');
    fclose(stream);
    FAILS(copy_some("db2", SIZE_MAX), ERR_REFUSED, "it has the path");
}

/* sscanf takes a minus, and a mode of -1 would have the set-user-ID bit. */
static void test_negative_numbers(void)
{
    const char *part = SPRINTF("%032d %19d %10d\nabc", 0, -1, 3);
    char *mode = SPRINTF("f 0 1 -1 base/a\n"), *size = SPRINTF("f 0 -1 600 base/a\n");
    struct listed_file file;

    FAILS(extents_parse((const uint8_t *)part, strlen(part), NULL, NULL, &err), ERR_CORRUPT, "extent");
    FAILS(file_list_parse_line(&mode, &file, &err), ERR_CORRUPT, "list of files");
    FAILS(file_list_parse_line(&size, &file, &err), ERR_CORRUPT, "list of files");
}

/* ---- age ---- */

static enum error_code decrypt(const char *from)
{
    int in = open(from, O_RDONLY), out = creat("plain", 0600);
    struct age_reader *reader;
    struct span bytes = {0};
    enum error_code code = age_open(&repository->key.identity, 1, in, &reader, &err);

    while (!code && !(code = age_read(reader, &bytes, &err)) && bytes.size)
        CU_ASSERT(write(out, bytes.data, bytes.size) == (ssize_t)bytes.size);
    age_free(reader);
    close(in);
    close(out);
    return code;
}

static void test_what_age_encrypts(void)
{
    static const unsigned sizes[] = {0, 65535, 65536, 65537, 300 << 16, 1};
    struct stat about;
    int file;

    begin("age");
    SHELL("age-keygen -o other 2>/dev/null");
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        SHELL("head -c %u /dev/urandom | tee content | age %s -r %s >sealed", sizes[i],
              i % 2 ? "" : "-r $(age-keygen -y other)", repository->key.public);
        OK(decrypt("sealed"));
        SHELL("cmp content plain");
    }
    CU_ASSERT_FATAL((file = open("sealed", O_RDWR)) >= 0 && fstat(file, &about) == 0);
    for (off_t at = 0; at < about.st_size; at++)
        for (unsigned bit = 0; bit < 8; bit++) {
            uint8_t byte = 0;

            CU_ASSERT(pread(file, &byte, 1, at) == 1 &&
                      pwrite(file, &(uint8_t){byte ^ 1 << bit}, 1, at) == 1);
            CU_ASSERT(decrypt("sealed") != ERR_OK && pwrite(file, &byte, 1, at) == 1);
        }
    for (off_t size = about.st_size; size-- > 0;)
        CU_ASSERT(ftruncate(file, size) == 0 && decrypt("sealed") != ERR_OK);
    close(file);
    SHELL("head -c 65537 /dev/zero | age -r %s | head -c -17 >sealed", repository->key.public);
    FAILS(decrypt("sealed"), ERR_CORRUPT, "cut short");
    SHELL("echo a | age -r $(age-keygen -y other) >sealed");
    FAILS(decrypt("sealed"), ERR_REFUSED, "another key");
}

int main(void)
{
    CU_pSuite suite = fixture_begin("backup: blocks");

    CU_ADD_TEST(suite, test_only_changes_are_stored);
    CU_ADD_TEST(suite, test_random_histories);
    CU_ADD_TEST(suite, test_when_a_copy_is_full);
    CU_ADD_TEST(suite, test_interruptions);
    CU_ADD_TEST(suite, test_a_needed_copy_is_not_removed);
    CU_ADD_TEST(suite, test_damage_spoils_what_builds_on_it);
    CU_ADD_TEST(suite, test_a_full_storage_is_told_from_other_failures);
    CU_ADD_TEST(suite, test_a_full_disk_is_named_and_its_files_are_given_up);
    CU_ADD_TEST(suite, test_a_state_dir_that_takes_no_sums);
    CU_ADD_TEST(suite, test_xbstream);
    CU_ADD_TEST(suite, test_streams_that_are_refused);
    CU_ADD_TEST(suite, test_negative_numbers);
    CU_ADD_TEST(suite, test_what_age_encrypts);
    return fixture_run();
}
