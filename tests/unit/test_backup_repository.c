/* A repository in a directory, with the real zstd and age. */
#include <fcntl.h>
#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "backup/prune.h"
#include "backup/repository/inventory.h"
#include "backup/repository/trust.h"
#include "backup/restore/target.h"
#include "common/base/io.h"
#include "tests/unit/mounts.h"
#include "tests/unit/repository_fixture.h"

static struct line_name first;
static uint64_t shift; /* of the next pieces' positions */
static uint64_t token; /* of the writer of the next pieces; all write the same first one */

static void begin(const char *cluster)
{
    repository_close(repository);
    strcpy(settings.cluster, cluster);
    strcpy(settings.identity, "aa");
    OK(repository_open(&settings, &repository, &err));
    OK(repository_claim(repository, &(struct repository_owner){"aa", "mariadb", false}, &err));
    OK(repository_next_line(repository, 5, &first, &err));
}

/* Piece N leads from transaction N to N + 1. */
static enum error_code put_at(uint64_t second, struct line_name line, uint64_t number, uint64_t epoch,
                              const char *content)
{
    struct piece_head head = {at(number + shift), at(number + shift + 1), second * SECOND_US,
                              .mark = UINT64_MAX, .detail = "a=\"b c\""};
    struct piece_name name = {number, epoch, 5, head.time_us, 0};
    int plain = io_memory_file("plain", content), packed = io_memory_file("packed", "");
    enum error_code code;

    head.token = token * 100 * number;
    head.follows = number == 2 && token ? 100 : token * 100 * (number - 1);
    code = repository_pack_piece(repository, line, &name, &head, plain, packed, &err);
    code = code ?: repository_put_piece(repository, line, &name, packed, &err);
    close(plain);
    close(packed);
    return code;
}

static enum error_code put(struct line_name line, uint64_t number, uint64_t epoch, const char *content)
{
    return put_at(10 * number, line, number, epoch, content);
}

/* `expected` is what comes before the end or the error. */
static enum error_code read_log(const char *expected)
{
    struct piece_reader *reader;
    struct piece_head head;
    enum error_code code;
    struct line line;
    char text[64] = "";
    int plain;

    OK(repository_read_line(repository, first, false, &line, &err));
    reader = piece_reader_new(repository, &line, 0, line.piece_count);
    while (!(code = piece_reader_next(reader, &head, &plain, &err)) && plain >= 0) {
        CU_ASSERT(read(plain, text + strlen(text), 4) >= 0);
        CU_ASSERT(head.mark == UINT64_MAX && strcmp(head.detail, "a=\"b c\"") == 0);
        close(plain);
    }
    CU_ASSERT_STRING_EQUAL(text, expected);
    piece_reader_free(reader);
    line_free(&line);
    return code;
}

static void test_pieces(void)
{
    static const char *const contents[] = {"a", "", "c", "d", "e", "f"};

    begin("pieces");
    for (unsigned i = 0; i < 6; i++)
        OK(put(first, i + 1, 5, contents[i]));
    OK(read_log("acdef"));
    SHELL("set -e; for p in pieces/*/log/*/*; do age -d -i key $p | zstd -d; done >out; grep -qx acdef out");
    SHELL("truncate -s -1 pieces/*/log/*/*06.e*");
    FAILS(read_log("acde"), ERR_CORRUPT, "000000006.e5.e5.19700101T000100Z.zst.age: damaged");
    shift = 1;
    OK(put(first, 5, 5, "e"));
    shift = 0;
    FAILS(read_log("acd"), ERR_CORRUPT, "does not begin where");
    SHELL("rm pieces/*/log/*/*04.e*");
    FAILS(read_log("ac"), ERR_CORRUPT, "piece 4 is missing");
    SHELL("head -c 3000000 /dev/zero | tee pieces/*/log/*/*03.e* >/dev/null");
    FAILS(read_log("a"), ERR_CORRUPT, "damaged");
    SHELL("rm -r pieces");
    FAILS(put(first, 7, 5, "g"), ERR_IO, "No such file");
    FAILS(repository_check_owner(repository, &err), ERR_REFUSED, "mounted");
}

static enum error_code get(const struct manifest *manifest, const char *path)
{
    int out = creat(path, 0600);
    enum error_code code = repository_get_stream(repository, first, manifest, 0, out, &err);

    close(out);
    return code;
}

static void test_copies(void)
{
    static struct manifest manifest = {.node = "db2", .mark = UINT64_MAX, .detail = "a=\"\\x0a\""}, again;
    static char buffer[100000];
    struct stream_writer *writer;
    int in;

    begin("copies");
    SHELL("head -c 5000000 /dev/urandom >data");
    in = open("data", O_RDONLY);
    repository->part_bytes = 2 << 20;
    manifest_set_name(&manifest);
    OK(stream_writer_open(repository, first, &manifest, "base", &writer, &err));
    for (ssize_t got; (got = read(in, buffer, 1 + (size_t)rand() % sizeof buffer)) > 0;)
        OK(stream_writer_add(writer, buffer, (size_t)got, &err));
    OK(stream_writer_finish(writer, &err));
    stream_writer_free(writer);
    close(in);
    OK(repository_put_manifest(repository, first, &manifest, &err));
    OK(repository_read_manifest(repository, first, manifest.name, &again, &err));
    CU_ASSERT(again.streams[0].parts == 3 && memcmp(&manifest, &again, sizeof again) == 0);
    OK(get(&again, "out"));
    SHELL("cmp data out");
    FAILS(get(&again, "/dev/full"), ERR_IO, "No space");

    SHELL("cat copies/*/copy/*/base.* | age -d -i key | zstd -d | cmp - data");
    SHELL("rm copies/*/copy/*/base.0002");
    FAILS(get(&again, "out"), ERR_CORRUPT, "base.0002: the file is missing");
    FAILS(repository_put_manifest(repository, first, &manifest, &err), ERR_CORRUPT, "missing");
    SHELL("cd copies/*/copy/* && echo damage | dd of=base.0000 seek=9 conv=notrunc status=none");
    FAILS(get(&again, "out"), ERR_CORRUPT, "base.*: damaged");
    SHELL("cd copies/*/copy/* && rm base.0000 && mkfifo base.0000");
    FAILS(get(&again, "out"), ERR_CORRUPT, "base.0000: the file is missing");
    SHELL("rm copies/*/copy/*/base.0000");
    OK(trust_put_record(repository, path_in_copy(first, manifest.name, MANIFEST_FILE).text,
                        strdup("{\n  \"format\": 1\n}\n"), &err));
    FAILS(repository_read_manifest(repository, first, manifest.name, &again, &err), ERR_CORRUPT,
          "a field is missing");
    OK(trust_put_record(repository, path_in_copy(first, manifest.name, MANIFEST_FILE).text,
                        strdup("{\n  \"format\": 3\n}\n"), &err));
    FAILS(repository_read_manifest(repository, first, manifest.name, &again, &err), ERR_NEWER, "upgrade");
    FAILS(repository_remove_copy(repository, first, "", &err), ERR_INVALID, "");
    FAILS(repository_remove_copy(repository, first, manifest.name, &err), ERR_NEWER, "format 3");
    SHELL("echo damaged >copies/%s", path_in_copy(first, manifest.name, MANIFEST_FILE).text);
    OK(repository_remove_copy(repository, first, manifest.name, &err));
    SHELL("test ! -e copies/line-*");
}

static enum error_code remove_unlisted(const void *path, int file, struct error *error)
{
    (void)file;
    return storage_directory.remove(&repository->storage, "", io_memory_file("names", path), error);
}

static void test_no_link_is_followed(void)
{
    static const char *const folders[] = {"links/line-*/copy/*", "links/line-*/copy", "links/line-*",
                                          "links"};
    const char *copy = "20260101T020000Z-db2";
    struct copy_entry entry = {.failed_us = SECOND_US, .failure = VERDICT_FAILED};
    char cause[ERROR_TEXT_BYTES];
    struct path verdict;
    char *text = NULL;

    begin("links");
    strcpy(entry.name, copy);
    verdict = path_in_copy(first, copy, name_of_verdict(VERDICT_FAILED, SECOND_US).text);
    OK(storage_put_text(&repository->storage, verdict.text, "cause\n", &err));
    SHELL("echo private >secret && ln -sf $PWD/secret links/%s", verdict.text);
    FAILS(repository_read_failure(repository, first, &entry, cause, &err), ERR_CORRUPT, "missing");
    CU_ASSERT_STRING_EQUAL(cause, "");
    FAILS(storage_get_text(&repository->storage, verdict.text, &text, &err), ERR_CORRUPT, "missing");
    OK(storage_put_text(&repository->storage, verdict.text, "cause\n", &err));
    SHELL("grep -qx private secret");

    for (unsigned i = 0; i < sizeof folders / sizeof *folders; i++) {
        SHELL("f=$(echo %s) && mv $f outside && ln -s $PWD/outside $f && cp -a outside before", folders[i]);
        FAILS(storage_get_text(&repository->storage, verdict.text, &text, &err), ERR_IO, "symbolic link");
        FAILS(repository_read_failure(repository, first, &entry, cause, &err), ERR_IO, "symbolic link");
        FAILS(storage_put_text(&repository->storage, verdict.text, "other\n", &err), ERR_IO, "symbolic link");
        FAILS(repository_remove_copy(repository, first, copy, &err), ERR_IO, "symbolic link");
        /* The link may also appear after the listing. */
        FAILS(storage_run(&repository->storage, "",
                          (struct storage_job_order){.work = remove_unlisted, .context = verdict.text}, &err),
              ERR_IO, "symbolic link");
        SHELL("f=$(echo %s) && diff -r before outside && rm -r before $f && mv outside $f", folders[i]);
    }

    /* The operator's own path may have one. */
    SHELL("ln -s . named");
    strcat(settings.repository, "/named");
    begin("links");
    OK(storage_get_text(&repository->storage, verdict.text, &text, &err));
    CU_ASSERT_STRING_EQUAL(text, "cause\n");
    *strrchr(settings.repository, '/') = '\0';
    free(text);
}

/* Its number; 0: there is none. */
static uint64_t first_piece(const struct line *line, const struct manifest *manifest, size_t last)
{
    struct found_piece piece;

    OK(inventory_first_piece(repository, line, manifest, last, &piece, &err));
    return piece.exists ? line->pieces[piece.index].number : 0;
}

static void test_a_copy_is_found_by_position_whatever_its_clock(void)
{
    struct manifest manifest = {.from = at(4), .to = at(6)};
    struct piece_range needs;
    struct line line;

    begin("clock");
    for (unsigned i = 1; i <= 9; i++)
        OK(i == 2 ? ERR_OK : put(first, i, 5, ""));
    OK(repository_read_line(repository, first, false, &line, &err));
    for (unsigned second = 0; second <= 100; second += 50) {
        manifest.began_us = manifest.ended_us = second * SECOND_US;
        OK(inventory_locate(repository, &line, &manifest, &needs, &err));
        CU_ASSERT(line.pieces[needs.first].number <= 4 && line.pieces[needs.last].number >= 5);
    }
    for (size_t last = 2; last < line.piece_count; last++)
        CU_ASSERT(first_piece(&line, &manifest, last) == 4);
    manifest.from = at(2);
    CU_ASSERT(first_piece(&line, &manifest, line.piece_count - 1) == 0);
    FAILS(inventory_locate(repository, &line, &manifest, &needs, &err), ERR_CORRUPT, "missing");

    SHELL("truncate -s -1 clock/*/log/*/*0[379].e*");
    for (unsigned from = 4; from <= 8; from++) {
        manifest.from = at(from);
        CU_ASSERT(first_piece(&line, &manifest, line.piece_count - 1) == (from == 7 ? 6 : from));
    }
    manifest.from = at(3);
    FAILS(inventory_first_piece(repository, &line, &manifest, 4, &(struct found_piece){0}, &err), ERR_CORRUPT,
          "000000003");
    line_free(&line);
}

static void test_a_time_is_found_after_a_wrong_date(void)
{
    static const uint64_t seconds[] = {5010, 5020, 900000, 900010, 5050, 5060, 7, 5080, 5090};
    static struct restore_plan plan;
    struct target target = {.kind = TARGET_TIME};

    begin("date");
    for (unsigned i = 0; i < 9; i++)
        OK(put_at(seconds[i], first, i + 1, 5, ""));
    OK(repository_read_line(repository, first, false, &plan.line, &err));
    for (const unsigned *number = (const unsigned[]){2, 6, 9, 0}; *number; number++) {
        target.time_us = (seconds[*number - 1] - 5) * SECOND_US;
        FAILS(target_reach(repository, &(struct log_kind){0}, &target, &plan, &err), ERR_REFUSED,
              "no full copy");
        CU_ASSERT_EQUAL(plan.until.items[0].sequence, *number + 1);
    }
    target.time_us = 5100 * SECOND_US;
    FAILS(target_reach(repository, &(struct log_kind){0}, &target, &plan, &err), ERR_REFUSED, "ends earlier");
    line_free(&plan.line);
}

static unsigned current_line(void)
{
    struct line_name *names;
    unsigned number;
    size_t count;

    OK(repository_list_lines(repository, &names, &count, &err));
    number = names[count - 1].number;
    free(names);
    return number;
}

static void test_lines_and_owners(void)
{
    struct line_name late, taken;

    begin("lines");
    OK(put(first, 999, 7, ""));
    OK(put(first, 1000, 5, ""));
    OK(repository_next_line(repository, 6, &late, &err));
    OK(put(late, 1, 6, ""));
    CU_ASSERT(late.number == 2 && current_line() == 1);

    FAILS(repository_claim(repository, &(struct repository_owner){"00", "mysql", false}, &err), ERR_REFUSED,
          "mariadb");
    OK(repository_claim(repository, &(struct repository_owner){"00", "mariadb", false}, &err));
    FAILS(repository_next_line(repository, 8, &taken, &err), ERR_REFUSED, "another cluster");
    strcpy(settings.identity, "00");
    OK(repository_next_line(repository, 1, &taken, &err));
    OK(put(taken, 1, 1, ""));
    late.number = 4;
    OK(put(late, 1, 9, ""));
    CU_ASSERT(current_line() == 3 && repository_owns_line(repository, taken) &&
              !repository_owns_line(repository, late));
    settings.cluster[0] = '\0';
    FAILS(repository_find_cluster(&settings, &err), ERR_REFUSED, "several clusters");
}

static void test_pieces_of_two_writers_are_not_mixed(void)
{
    begin("twins");
    token = 1;
    OK(put(first, 1, 5, "a"));
    OK(put(first, 2, 5, "b"));
    OK(put(first, 3, 5, "c"));
    OK(read_log("abc"));
    token = 2;
    OK(put_at(21, first, 2, 5, "x"));
    FAILS(read_log("ax"), ERR_CORRUPT, "from a different writer");
    token = 0; /* as 0.3.0 writes them */
    OK(put_at(22, first, 2, 5, "b"));
    OK(read_log("abc"));
}

static void test_a_lost_owner(void)
{
    struct repository_owner owner;

    begin("lost");
    OK(put(first, 1, 5, "a"));
    OK(put(first, 2, 5, "b"));
    SHELL("rm -r lost/owner lost/README lost/*.sh && truncate -s -1 lost/*/log/*/*01.e*");
    OK(repository_read_owner(repository, &owner, &err));
    CU_ASSERT(repository_owner_is_lost(&owner) && strcmp(owner.kind, "mariadb") == 0);
    FAILS(repository_check_owner(repository, &err), ERR_REFUSED, "has been removed");
    OK(repository_renew(repository, &err));
    OK(repository_check_owner(repository, &err));
    CU_ASSERT(repository_owns_line(repository, first));
    SHELL("test -s lost/README -a -s lost/restore-by-hand.sh && rm lost/README");
    OK(repository_renew(repository, &err));
    SHELL("test ! -e lost/README");

    /* A renewal with a wrong date neither ends the renewals nor causes one for each piece. */
    SHELL("rm lost/owner/*.json");
    OK(trust_put_record(repository, "owner/0001-aa_20990101T000000Z.json",
                        codec_format_owner(&repository->owner, repository->key.public), &err));
    OK(repository_check_owner(repository, &err));
    OK(repository_renew(repository, &err));
    SHELL("rm lost/README");
    OK(repository_renew(repository, &err));
    SHELL("test ! -e lost/README");
}

static enum error_code try_key(const char *command)
{
    struct backup_settings other = settings;
    struct repository *opened;
    enum error_code code;

    SHELL("(%s) <key >saved 2>/dev/null", command);
    strcpy(other.key_file, "saved");
    code = repository_open(&other, &opened, &err) ?: repository_check_owner(opened, &err);
    repository_close(opened);
    return code;
}

static void test_keys(void)
{
    begin("keys");
    OK(try_key("printf '\\357\\273\\277%s ' $(tail -n 1)"));
    OK(try_key("sed 's/$/\\r/' | env -u GCONV_PATH iconv -t UTF-16"));
    FAILS(try_key("age-keygen"), ERR_REFUSED, "wrong key");
    FAILS(try_key("age-keygen -y"), ERR_INVALID, "not a key");
    FAILS(try_key("cat; age-keygen"), ERR_INVALID, "several keys");
    FAILS(try_key("head -c -3"), ERR_INVALID, "72 characters");
    FAILS(try_key("sed 's/......$/QQQQQQ/'"), ERR_INVALID, "mistyped");
}

/* As a read from a bucket would be that went on in a file that was stored again meanwhile. */
static void test_two_versions_of_a_file_are_not_mixed(void)
{
    begin("versions");
    OK(put(first, 1, 5, "a"));
    SHELL("head -c -20 versions/*/log/*/* >spliced");
    OK(put(first, 1, 5, "a"));
    SHELL("tail -c 20 versions/*/log/*/* >>spliced && cp spliced versions/*/log/*/*");
    FAILS(read_log(""), ERR_CORRUPT, "damaged");
}

/* So that root too is refused by a folder's mode. */
static void obey_modes(bool obeys)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2] = {0};

    CU_ASSERT(syscall(SYS_capget, &header, data) == 0);
    data[0].effective = data[0].permitted & ~(obeys ? CAP_TO_MASK(CAP_DAC_OVERRIDE) : 0);
    CU_ASSERT(syscall(SYS_capset, &header, data) == 0);
}

/* https://github.com/pgbackrest/pgbackrest/issues/2635 */
static void test_files_that_stay_keep_no_others(void)
{
    static struct command command = {.options = {.from = top, .keep_days = "1", .keep_monthly = "0"}};
    struct line_name second;

    begin("staying");
    OK(put(first, 1, 5, "a"));
    OK(repository_next_line(repository, 5, &second, &err));
    for (unsigned day = 1; day <= 4; day++)
        OK(put_at(day * 86400, second, day, 5, "b"));
    SHELL("cd staying/line-0001*/log && for f in $(seq 10 29); do mkdir 00$f && "
          "touch $(seq -f 00$f/0000$f%%03g.e5.e5.19700101T000010Z.zst.age~0 100); done && chmod a-w "
          "00?[13579]");
    command.settings = settings;
    obey_modes(true);
    FAILS(backup_prune(&command, &err), ERR_IO, "cannot remove");
    obey_modes(false);
    SHELL("test -z \"$(find staying/line-0001*/log -name '00?[02468]')\"");
    SHELL("test -z \"$(find staying/line-0002*/log -name '000000001.*')\"");
    SHELL("chmod -R u+w staying");
}

/* As in a locked bucket, after the answer to the first attempt was lost. */
static void test_a_refused_piece_counts_if_it_is_there(void)
{
    struct piece_name name = {1, 5, 5, SECOND_US, 0}, next = {2, 5, 5, SECOND_US, 0};
    int piece, longer;

    if (!mounts_make_private()) {
        printf("skipped, as nothing can be mounted here ");
        return;
    }
    CU_ASSERT_FATAL(mkdir("bucket", 0700) == 0 && mount_empty("bucket"));
    SHELL("printf '[here]\\ntype = local\\n' >rclone.conf && chmod 600 rclone.conf");
    snprintf(settings.rclone_config, sizeof settings.rclone_config, "%s/rclone.conf", top);
    snprintf(settings.repository, sizeof settings.repository, "rclone:here:%s/bucket", top);
    begin("locked");
    piece = io_memory_file("piece", "a");
    longer = io_memory_file("longer", "ab");
    OK(repository_put_piece(repository, first, &name, piece, &err));
    CU_ASSERT(mount(NULL, "bucket", NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL) == 0);
    CU_ASSERT_EQUAL(repository_put_piece(repository, first, &name, piece, &err), ERR_OK);
    FAILS(repository_put_piece(repository, first, &name, longer, &err), ERR_IO, "read-only");
    FAILS(repository_put_piece(repository, first, &next, piece, &err), ERR_IO, "read-only");
    close(piece);
    close(longer);
    CU_ASSERT(umount("bucket") == 0);
    strcpy(settings.repository, top);
}

int main(void)
{
    CU_pSuite suite = fixture_begin("backup: repository");

    CU_ADD_TEST(suite, test_pieces);
    CU_ADD_TEST(suite, test_copies);
    CU_ADD_TEST(suite, test_no_link_is_followed);
    CU_ADD_TEST(suite, test_a_copy_is_found_by_position_whatever_its_clock);
    CU_ADD_TEST(suite, test_a_time_is_found_after_a_wrong_date);
    CU_ADD_TEST(suite, test_lines_and_owners);
    CU_ADD_TEST(suite, test_pieces_of_two_writers_are_not_mixed);
    CU_ADD_TEST(suite, test_a_lost_owner);
    CU_ADD_TEST(suite, test_two_versions_of_a_file_are_not_mixed);
    CU_ADD_TEST(suite, test_files_that_stay_keep_no_others);
    CU_ADD_TEST(suite, test_keys);
    CU_ADD_TEST(suite, test_a_refused_piece_counts_if_it_is_there);
    return fixture_run();
}
