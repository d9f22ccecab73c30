/* What somebody who has the public key can do to a repository, with the real zstd, age and rclone (a local remote). */
#include <fcntl.h>

#include "backup/mysql/needs.h"
#include "backup/repository/gaps.h"
#include "backup/repository/keep.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "tests/unit/repository_fixture.h"

#define FORGED(call) FAILS(call, ERR_CORRUPT, "forged")
#define ENCRYPT "age -r $(age-keygen -y key)"
#define NOBODY 65534

static const struct line_name first = {1, 5, 1};

static enum error_code reopen(void)
{
    repository_close(repository);
    OK(repository_open(&settings, &repository, &err));
    return repository_check_present(repository, &err);
}

static void begin(const char *cluster, bool signed_only)
{
    strcpy(settings.cluster, cluster);
    FAILS(reopen(), ERR_REFUSED, "no repository");
    OK(repository_claim(repository, &(struct repository_owner){"aa", "mariadb", signed_only}, &err));
}

static struct path on_disk(struct path path)
{
    return path_join(settings.cluster, path.text);
}

static void write_file(struct path path, const char *text)
{
    FILE *file;

    SHELL("mkdir -p $(dirname %s)", path.text);
    file = fopen(path.text, "w");
    CU_ASSERT(file && fputs(text, file) >= 0 && fclose(file) == 0);
}

static void write_record(struct path path, char *text)
{
    write_file(on_disk(path), text);
    free(text);
}

/* Piece N is from day N, and leads from transaction N to N + 1. */
static struct piece_name piece(uint64_t number)
{
    return (struct piece_name){number, 5, 5, number * DAY_US, 0};
}

static struct path piece_file(struct piece_name name)
{
    return on_disk(path_of_piece(first, &name));
}

static void put_piece(uint64_t number)
{
    struct piece_name name = piece(number);
    struct piece_head head = {at(number), at(number + 1), name.time_us, .bytes = 4};
    int plain = io_memory_file("plain", "ours"), packed = io_memory_file("packed", "");

    OK(repository_pack_piece(repository, first, &name, &head, plain, packed, &err));
    OK(repository_put_piece(repository, first, &name, packed, &err));
    close(plain);
    close(packed);
}

/* As 0.3.0 does it, or anybody else. */
static void put_unsigned_head(struct piece_name name, char *head)
{
    int frame = creat("frame", 0600);

    OK(pack_write_frame(frame, head, &err));
    close(frame);
    write_file(piece_file(name), "");
    SHELL("{ cat frame; printf else | zstd -q; } | " ENCRYPT " >%s", piece_file(name).text);
}

static void put_unsigned_piece(struct piece_name name)
{
    struct piece_head head = {at(name.number), at(name.number + 1), name.time_us, .bytes = 4};

    put_unsigned_head(name, codec_format_head(&head));
}

static enum error_code read_pieces(size_t from, size_t count)
{
    struct piece_reader *reader;
    struct piece_head head;
    enum error_code code;
    struct line line;
    int plain;

    OK(repository_read_line(repository, first, false, &line, &err));
    reader = piece_reader_new(repository, &line, from, count);
    while (!(code = piece_reader_next(reader, &head, &plain, &err)) && plain >= 0) {
        char text[8] = "";

        CU_ASSERT(read(plain, text, 7) == 4 && strcmp(text, head.is_unsigned ? "else" : "ours") == 0);
        close(plain);
    }
    piece_reader_free(reader);
    line_free(&line);
    return code;
}

static struct manifest *copy_of_day(uint64_t day)
{
    static struct manifest manifest;

    manifest = (struct manifest){"", "db2", "", day * DAY_US, day * DAY_US, at(day), at(day), .mark = 0};
    manifest_set_name(&manifest);
    return &manifest;
}

static struct path copy_file(uint64_t day, const char *file)
{
    return on_disk(path_in_copy(first, copy_of_day(day)->name, file));
}

static void put_copy(uint64_t day)
{
    struct manifest *manifest = copy_of_day(day);
    struct stream_writer *writer;

    OK(stream_writer_open(repository, first, manifest, "base", &writer, &err));
    OK(stream_writer_add(writer, "ours", 4, &err));
    OK(stream_writer_finish(writer, &err));
    stream_writer_free(writer);
    OK(repository_put_manifest(repository, first, manifest, &err));
}

static void put_unsigned_stream(uint64_t day)
{
    write_file(copy_file(day, "base.0000"), "");
    SHELL("printf else | zstd -q | " ENCRYPT " >%s", copy_file(day, "base.0000").text);
}

static void put_unsigned_copy(uint64_t day)
{
    struct manifest *manifest;
    int part;

    put_unsigned_stream(day);
    part = open(copy_file(day, "base.0000").text, O_RDONLY);
    manifest = copy_of_day(day);
    manifest->streams[manifest->stream_count++] =
        (struct copy_stream){"base", 1, 4, (uint64_t)lseek(part, 0, SEEK_END)};
    close(part);
    write_record(path_in_copy(first, manifest->name, MANIFEST_FILE), codec_format_manifest(manifest));
}

/* After an error not a byte has come out. */
static enum error_code read_copy(uint64_t day)
{
    static struct manifest manifest;
    int out = io_memory_file("out", "");
    char text[8] = "";
    enum error_code code =
        repository_read_manifest(repository, first, copy_of_day(day)->name, &manifest, &err)
            ?: repository_get_stream(repository, first, &manifest, 0, out, &err);

    CU_ASSERT(pread(out, text, 7, 0) >= 0);
    CU_ASSERT_STRING_EQUAL(text, code ? "" : manifest.is_unsigned ? "else" : "ours");
    close(out);
    return code;
}

static struct copy_entry first_copy(void)
{
    struct copy_entry entry;
    struct line line;

    OK(repository_read_line(repository, first, true, &line, &err));
    entry = line.copies[0];
    line_free(&line);
    return entry;
}

static void put_unsigned_owner(unsigned number, const char *identity)
{
    struct repository_owner owner = {.kind = "mariadb"};

    strcpy(owner.identity, identity);
    write_record(path_join("owner", name_of_owner(number, identity, 0).text),
                 codec_format_owner(&owner, repository->key.public));
}

static void test_pieces_cannot_be_forged_or_moved(void)
{
    begin("pieces", true);
    put_piece(1);
    put_piece(2);
    OK(read_pieces(0, 2));
    SHELL("cp %s %s", piece_file(piece(2)).text, piece_file(piece(3)).text);
    FORGED(read_pieces(2, 1));
    put_unsigned_piece(piece(2));
    FORGED(read_pieces(0, 2));

    SHELL("cp -r pieces renamed");
    strcpy(settings.cluster, "renamed");
    FAILS(reopen(), ERR_CORRUPT, "cluster name");
    FORGED(read_pieces(0, 1));
}

static void test_copies_cannot_be_forged_or_moved(void)
{
    begin("copies", true);
    put_copy(1);
    put_copy(2);
    OK(read_copy(1));
    SHELL("cp -r %s %s", copy_file(1, "").text, copy_file(3, "").text);
    FORGED(read_copy(3));
    SHELL("cp %s %s", copy_file(1, "base.0000").text, copy_file(2, "base.0000").text);
    FORGED(read_copy(2));
    put_unsigned_stream(2);
    FORGED(read_copy(2));
    SHELL("sed -i 2d %s", copy_file(2, MANIFEST_FILE).text);
    FORGED(read_copy(2));
    SHELL("sed -i s/db2/db3/ %s", copy_file(1, MANIFEST_FILE).text);
    FORGED(read_copy(1));
    put_unsigned_copy(4);
    FORGED(read_copy(4));
    settings.allows_unsigned = true;
    OK(read_copy(4));
    FORGED(read_copy(1));
    settings.allows_unsigned = false;
}

static void test_false_records_do_not_count(void)
{
    struct gap gap = {at(1), .cause = "ours"};
    struct gaps gaps;

    begin("records", true);
    put_copy(1);
    OK(repository_put_verdict(repository, first, copy_of_day(1)->name, VERDICT_FAILED, "cause", &err));
    write_file(copy_file(1, "damaged.20990101T000000Z.000000.txt"), "false\n");
    SHELL("cd %s && cp failed.* verified.20990102T000000Z.000000.txt", copy_file(1, "").text);
    CU_ASSERT(first_copy().failed_us && !first_copy().verified_us && !first_copy().damaged);

    OK(gaps_put(repository, first, 1, &gap, &err));
    strcpy(gap.cause, "false");
    write_record(path_in_line(first, "gap/000000002.1.json"), codec_format_gap(&gap));
    OK(gaps_read(repository, first, GAPS_LAST, GAPS_LAST, &gaps, &err));
    CU_ASSERT(gaps.count == 1 && strcmp(gaps.list->cause, "ours") == 0);
    free(gaps.list);

    put_unsigned_owner(2, "bb");
    OK(reopen());
    CU_ASSERT(repository_is_signed_only(repository) && repository_is_ours(repository));
}

static void check_earlier_files(const char *cluster)
{
    begin(cluster, false);
    put_unsigned_owner(1, "aa");
    put_unsigned_copy(1);
    write_file(copy_file(1, "verified.19700103T000000Z.000000.txt"), "\n");
    put_unsigned_piece(piece(999));
    put_unsigned_piece(piece(1000));
    put_piece(1001);
    OK(reopen());
    OK(read_copy(1));
    OK(repository_demand_signatures(repository, true, &err));

    put_unsigned_piece(piece(1002));
    put_unsigned_copy(2);
    OK(reopen());
    OK(read_copy(1));
    OK(read_pieces(0, 3));
    CU_ASSERT(first_copy().verified_us);
    FORGED(read_pieces(2, 2));
    FORGED(read_copy(2));
}

static bool is_before_1000(void *context, const struct piece_name *name)
{
    (void)context;
    return name->number < 1000;
}

static void test_only_the_unsigned_files_on_record_count(void)
{
    check_earlier_files("earlier");
    SHELL("cp %s %s", piece_file(piece(1000)).text, piece_file(piece(1002)).text);
    FORGED(read_pieces(3, 1));
    /* The same name, size and content, but another file key. */
    put_unsigned_piece(piece(999));
    FORGED(read_pieces(0, 1));
    put_unsigned_stream(1);
    FORGED(read_copy(1));
    SHELL("head -c 200 %s | sha256sum | sed 's/-/base.0000/' >>%s", copy_file(1, "base.0000").text,
          copy_file(1, "unsigned.txt").text);
    OK(reopen());
    FORGED(read_copy(1));

    OK(repository_remove_pieces(repository, first, is_before_1000, NULL, &err));
    SHELL("cd earlier/line-*/log && test ! -e 0000 -a -e 0001/unsigned.txt");
}

/* The script fails in any case, as these are no servers' files. */
static bool script_says(const char *words)
{
    return system(
               path_format("bash %s/restore-by-hand.sh key into >said 2>&1; grep -qF '%s' said || ! cat said",
                           settings.cluster, words)
                   .text) == 0;
}

static void check_names_are_bound(const char *cluster)
{
    begin(cluster, false);
    put_unsigned_copy(1);
    SHELL("printf more | zstd -q | " ENCRYPT " >%s", copy_file(1, "other.0000").text);
    for (unsigned i = 0; i < 4; i++)
        put_unsigned_piece(piece(1 + i * 3 % 4));
    OK(repository_demand_signatures(repository, true, &err));
    OK(read_copy(1));
    OK(read_pieces(0, 4));
    SHELL("cd %s && head -c 200 other.0000 | sha256sum | sed 's/-/other.0000/' | grep -qxFf - unsigned.txt",
          copy_file(1, "").text);

    SHELL("cp %s %s", copy_file(1, "other.0000").text, copy_file(1, "base.0000").text);
    FORGED(read_copy(1));
    SHELL("cp %s %s", piece_file(piece(3)).text, piece_file(piece(4)).text);
    FORGED(read_pieces(3, 1));
}

static void test_files_on_record_cannot_be_swapped(void)
{
    check_names_are_bound("swapped");
    CU_ASSERT(script_says("000000004.e5.e5.19700105T000000Z.zst.age is damaged or forged"));
}

#define RUNS "PATH[$(touch $RAN)]" /* in bash's arithmetic */

/* An unsigned backup that is in order, but for `key` of the manifest or the piece. `said` follows "has an invalid";
 * NULL: the script accepts it. */
static void check_value(const char *kind, bool in_piece, const char *key, const char *value, const char *said)
{
    bool postgres = strcmp(kind, "postgresql") == 0;
    const char *position = postgres ? "1@0/1000000" : "0-1-1";
    const char *const manifest[][2] = {
        {"from", position},
        {"to", position},
        {"ended_us", "1"},
        {"server_version", "1.0"},
        {"detail",
         postgres ? "major=1 segment_bytes=16777216 redo=0/1000028 max_prepared_transactions=0" : ""}};
    struct text text = {0};

    SHELL("rm -rf values/line-* ran into && sed -i '/\"kind\"/s/: .*/: \"%s\",/' values/owner/*.json", kind);
    for (size_t i = 0; i < sizeof manifest / sizeof *manifest; i++)
        text_add(&text, "  \"%s\": \"%s\",\n", manifest[i][0],
                 !in_piece && strcmp(key, manifest[i][0]) == 0 ? value : manifest[i][1]);
    text_add(&text, "      \"name\": \"%s\",\n", strcmp(key, "name") == 0 ? value : "base");
    write_file(copy_file(1, MANIFEST_FILE), text.data);
    text_free(&text);
    put_unsigned_head(piece(1), strdup(path_format("format 1\nfrom %s\nto %s\ntime_us 1\n",
                                                   in_piece ? value : position, position)
                                           .text));
    CU_ASSERT(script_says(said ? path_format("has an invalid %s:", said).text : "Restoring line-"));
    SHELL("test ! -e ran");
}

static void test_the_script_checks_each_value(void)
{
    char names[] = NEEDS_VARIABLES ", 'plugin_load_add'", detail[2048] = "";

    setenv("RAN", path_join(top, "ran").text, 1);
    begin("values", false);
    put_unsigned_owner(1, "aa");
    check_value("postgresql", false, "to", "1@0/800000,3@0/1000000", NULL);
    check_value("mariadb", false, "ended_us", RUNS, "ended_us");
    check_value("postgresql", false, "from", "1@0+" RUNS "/0", "from");
    check_value("postgresql", true, "from", "1@0/0+" RUNS, "from");
    check_value("postgresql", false, "to", "1@0/0+" RUNS, "to");
    check_value("postgresql", false, "name", "tablespace-../../x", "name");
    check_value("postgresql", false, "detail", "major=15 segment_bytes=PATH[0]", "segment_bytes");
    check_value("mariadb", false, "detail", "init_file=x", "detail");
    check_value("mariadb", false, "detail", "plugin_load_add=/tmp/x.so", "detail");
    check_value("other", false, "", "", "kind");

    for (char *name = strtok(names, "', "); name; name = strtok(NULL, "', "))
        text_append(detail, sizeof detail, "%s%s=\\\"a:1;b\\\"", *detail ? " " : "", name);
    check_value("mariadb", false, "detail", detail, NULL);
}

static void test_root_reads_only_its_own_settings(void)
{
    static struct backup_settings read;
    struct path path = path_join(top, "etc/backup.conf");

    write_file(path, "server_programs = \"/opt\";\n");
    SHELL("chmod 755 . etc && chmod 644 etc/backup.conf");
    OK(backup_settings_read(path.text, &read, &err));
    if (geteuid() != 0 || chown(path.text, NOBODY, NOBODY) != 0) /* it takes a second user */
        return;
    FAILS(backup_settings_read(path.text, &read, &err), ERR_REFUSED, "other than root can change");
    SHELL("chown 0 etc/backup.conf && chmod g+w etc/backup.conf");
    FAILS(backup_settings_read(path.text, &read, &err), ERR_REFUSED, "chmod go-w");
    SHELL("chmod g-w etc/backup.conf && chown %d etc", NOBODY);
    FAILS(backup_settings_read(path.text, &read, &err), ERR_REFUSED, "its folder");
    CU_ASSERT_STRING_EQUAL(read.server_programs, "");
}

static void test_a_repository_is_made_to_look_old(void)
{
    begin("downgrade", true);
    OK(repository_remember(repository, &err));
    SHELL("rm -r downgrade");
    put_unsigned_owner(1, "aa");
    put_unsigned_copy(1);
    put_unsigned_piece(piece(1));
    FAILS(reopen(), ERR_REFUSED, "--allow-unsigned");
    FORGED(read_copy(1));

    SHELL("rm signed-only.*"); /* a new host */
    OK(reopen());
    OK(read_copy(1));
    SHELL("{ printf '# signed-only \\r\\n'; cat key; } >marked");
    strcpy(settings.key_file, "marked");
    FAILS(reopen(), ERR_REFUSED, "--allow-unsigned");
    FAILS(repository_claim(repository, &(struct repository_owner){"bb", "mariadb", true}, &err), ERR_REFUSED,
          "only unsigned backups");
    settings.allows_unsigned = true;
    OK(reopen());
    OK(read_copy(1));
    settings.allows_unsigned = false;
    strcpy(settings.key_file, "key");
}

/* A digit for each of our copies (enum keep), and one for each of our pieces. */
static struct path what_is_kept(void)
{
    struct inventory inventory;
    struct retention retention;
    struct path kept = {""};

    OK(reopen());
    repository_sift_chains(repository);
    OK(inventory_read(repository, &inventory, &err));
    CU_ASSERT_FATAL(keep_decide(&inventory, 8 * DAY_US, 1, 1, &retention));
    for (size_t i = 0; i < inventory.copy_count; i++)
        if (inventory.copies[i].entry->began_us < 7 * DAY_US)
            text_append(kept.text, sizeof kept.text, "%d", retention.copies[i]);
    for (uint64_t number = 1; number <= 8; number++) {
        struct piece_name name = piece(number);

        text_append(kept.text, sizeof kept.text, "%s%d", number == 1 ? " " : "",
                    keep_piece(&retention, inventory.lines, &name));
    }
    keep_free(&retention);
    inventory_free(&inventory);
    return kept;
}

static void test_false_files_do_not_change_what_is_kept(void)
{
    const struct piece_name false_pieces[] = {
        {1, 9, 0, 8 * DAY_US, 0}, /* a chain of its own */
        {2, 9, 9, 8 * DAY_US, 0},
        {4, 5, 1, 4 * DAY_US + SECOND_US, 0}}; /* it cuts off all before */
    struct path before;

    begin("retention", true);
    for (uint64_t number = 1; number <= 8; number++)
        put_piece(number);
    put_copy(1);
    put_copy(3);
    put_copy(6);
    before = what_is_kept();
    CU_ASSERT_STRING_EQUAL(before.text, "102 11001111");

    put_unsigned_copy(7);
    write_file(copy_file(1, "damaged.19700108T000000Z.000000.txt"), "false\n");
    write_file(copy_file(6, "base.0001"), "false");
    for (size_t i = 0; i < sizeof false_pieces / sizeof *false_pieces; i++)
        put_unsigned_piece(false_pieces[i]);
    CU_ASSERT_STRING_EQUAL(what_is_kept().text, before.text);
}

static void test_the_texts_are_corrected(void)
{
    bool differed;

    begin("texts", true);
    SHELL("cp texts/restore-by-hand.sh ours.sh && echo id >>texts/restore-by-hand.sh && echo old "
          ">texts/README");
    OK(repository_correct_texts(repository, &differed, &err));
    CU_ASSERT(differed);
    SHELL("cmp ours.sh texts/restore-by-hand.sh && grep -q signature texts/README");
    OK(repository_correct_texts(repository, &differed, &err));
    CU_ASSERT(!differed);
}

/* ---- rclone, behind a script that notes who calls it and how ---- */

static void use_rclone(const char *script)
{
    write_file(path_format("bin/rclone"), script);
    SHELL("chmod -R a+rx bin && : >calls && chmod a+w calls && rm -f rclone.conf");
    write_file(path_format("rclone.conf"), "[here]\ntype = local\n");
    SHELL("chmod 600 rclone.conf");
    sprintf(settings.repository, "rclone:here:%s", top);
    sprintf(settings.rclone_config, "%s/rclone.conf", top);
}

static void test_rclone(void)
{
    use_rclone("#!/bin/sh\necho \"$(id -u) $https_proxy $*\" >>\"${0%/*}/../calls\"\nPATH=${PATH#*:} exec "
               "rclone \"$@\"\n");
    setenv("https_proxy", "http://127.0.0.1:1", 1);
    check_earlier_files("remote");
    SHELL("! grep -v '^[0-9]* http://127.0.0.1:1 ' calls");
    SHELL("grep -q ' rcat .*[.]age~' calls && ! grep -E ' rcat [^~]*$' calls && ! find remote -name '*~*' | "
          "grep .");
    SHELL("test $(grep -c 'backend features' calls) = 1");
    if (geteuid() != 0 || chown("rclone.conf", NOBODY, NOBODY) != 0) /* it takes a second user */
        return;

    SHELL(": >calls && chmod a+x . && chmod -R a+rX remote && mkdir -m 700 private");
    sprintf(settings.state_dir, "%s/private", top);
    OK(read_pieces(0, 3));
    SHELL("grep -q ' copy ' calls && ! grep -v '^%d ' calls", NOBODY);

    SHELL("chown 0 rclone.conf && chmod g+w rclone.conf");
    FAILS(read_copy(1), ERR_IO, "chmod go-w");
    SHELL(": >calls && chmod g-w rclone.conf && chown %d .", NOBODY);
    OK(repository_check_present(repository, &err));
    SHELL("chown 0 . && grep -q -e '--config /proc/self/fd/3 ' calls");
}

static void test_a_remote_may_answer_in_another_order(void)
{
    use_rclone("#!/bin/sh\nPATH=${PATH#*:}\ncase $* in *--head=*) ;; *) exec rclone \"$@\" ;; esac\n"
               "tac | while read -r name; do echo \"$name\" | rclone \"$@\"; done\n");
    check_names_are_bound("reversed");
}

static void test_an_upload_is_asked_to_end(void)
{
    static char bytes[1 << 20];
    struct stream_writer *writer;

    use_rclone("#!/bin/sh\ncd \"${0%/*}/..\"\ntrap 'echo aborted >>calls; exit' TERM\n"
               "exec 3<&0\ncat <&3 >/dev/null &\necho begun >started\nwait\necho completed >>calls\n");
    SHELL("mkfifo started");
    OK(stream_writer_open(repository, first, copy_of_day(9), "base", &writer, &err));
    OK(stream_writer_add(writer, bytes, sizeof bytes, &err));
    SHELL("grep -q begun started");
    stream_writer_free(writer);
    SHELL("grep -qx aborted calls && ! grep completed calls");
}

int main(void)
{
    CU_pSuite suite = fixture_begin("backup: trust");

    strcpy(settings.state_dir, top);
    setenv("PATH", path_format("%s/bin:/usr/local/bin:/usr/bin:/bin", top).text, 1);
    CU_ADD_TEST(suite, test_pieces_cannot_be_forged_or_moved);
    CU_ADD_TEST(suite, test_copies_cannot_be_forged_or_moved);
    CU_ADD_TEST(suite, test_false_records_do_not_count);
    CU_ADD_TEST(suite, test_only_the_unsigned_files_on_record_count);
    CU_ADD_TEST(suite, test_files_on_record_cannot_be_swapped);
    CU_ADD_TEST(suite, test_the_script_checks_each_value);
    CU_ADD_TEST(suite, test_root_reads_only_its_own_settings);
    CU_ADD_TEST(suite, test_a_repository_is_made_to_look_old);
    CU_ADD_TEST(suite, test_false_files_do_not_change_what_is_kept);
    CU_ADD_TEST(suite, test_the_texts_are_corrected);
    CU_ADD_TEST(suite, test_rclone);
    CU_ADD_TEST(suite, test_a_remote_may_answer_in_another_order);
    CU_ADD_TEST(suite, test_an_upload_is_asked_to_end);
    return fixture_run();
}
