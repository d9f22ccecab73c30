/* MySQL's errant transactions without mysqlbinlog, which its container image lacks: their events are copied from
 * the server's files into a binary log of their own. Whole files would soon fill the disk. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "common/base/io.h"
#include "db/mysql/log_files.h"
#include "rebuild/mysql/rebuild.h"

#define MAGIC "\376bin"
#define MAGIC_BYTES 4
#define EVENTS_PER_CHECK 1024

enum {
    AT_TYPE = 4,
    AT_SIZE = 9,
    AT_FLAGS = 17,
    HEADER_BYTES = 19,
    AT_UUID = 20,
    AT_NUMBER = 36,
    GTID_BYTES = 44
};
enum {
    STOP = 3,
    ROTATE = 4,
    FORMAT = 15,
    GTID = 33,
    ANONYMOUS_GTID = 34,
    PREVIOUS_GTIDS = 35,
    TAGGED_GTID = 42
};
#define FLAG_IN_USE 1 /* not part of the checksum */

struct extract {
    const struct errant *errant;
    FILE *to;
    bool wanted; /* the current event */
    uint64_t transactions;
};

static uint64_t number_at(const uint8_t *bytes, size_t size)
{
    uint64_t number = 0;

    memcpy(&number, bytes, size);
    return le64toh(number);
}

/* Tags are not decoded: if one tagged transaction is errant, all tagged ones are kept. */
static bool is_errant(const struct errant *errant, const uint8_t *event)
{
    uint64_t number = number_at(event + AT_NUMBER, 8);

    for (const struct errant_range *range = errant->ranges; range < errant->ranges + errant->count; range++)
        if (range->tag[0]
                ? event[AT_TYPE] == TAGGED_GTID
                : event[AT_TYPE] == GTID && memcmp(range->uuid, event + AT_UUID, sizeof range->uuid) == 0 &&
                      number >= range->first && number <= range->last)
            return true;
    return false;
}

static void judge_event(struct extract *extract, uint8_t *event, size_t size)
{
    uint8_t type = event[AT_TYPE];

    if (type == FORMAT) {
        event[AT_FLAGS] &= (uint8_t)~FLAG_IN_USE;
        extract->wanted = true;
    } else if (type == GTID || type == TAGGED_GTID) {
        extract->wanted = size >= GTID_BYTES && is_errant(extract->errant, event);
        extract->transactions += extract->wanted;
    } else if (type == STOP || type == ROTATE || type == ANONYMOUS_GTID || type == PREVIOUS_GTIDS) {
        extract->wanted = false;
    }
}

/* false: it is incomplete. */
static bool copy_event(struct extract *extract, FILE *from)
{
    uint8_t bytes[1 << 16];
    uint64_t left;

    if (fread(bytes, HEADER_BYTES, 1, from) != 1 || (left = number_at(bytes + AT_SIZE, 4)) < HEADER_BYTES)
        return false;
    for (size_t known = HEADER_BYTES; left; known = 0) {
        size_t size = MIN(left, sizeof bytes);

        if (fread(bytes + known, 1, size - known, from) != size - known)
            return false;
        if (known)
            judge_event(extract, bytes, size);
        if (extract->wanted)
            fwrite(bytes, 1, size, extract->to);
        left -= size;
    }
    return true;
}

static enum error_code copy_file(struct rebuild_run *run, struct extract *extract, const char *name,
                                 struct error *err)
{
    char path[PATH_MAX], magic[MAGIC_BYTES];
    enum error_code code = ERR_OK;
    FILE *from;

    snprintf(path, sizeof path, "%s/%s", run->settings->rebuild.binlog_dir, name);
    if (!(from = fopen(path, "re")))
        return error_set(err, ERR_IO, "%s: %s; check rebuild.binlog_dir", path, strerror(errno));
    if (fread(magic, sizeof magic, 1, from) != 1 || memcmp(magic, MAGIC, sizeof magic) != 0)
        code = error_set(err, ERR_IO, "%s is encrypted or damaged; install mysqlbinlog", path);
    for (unsigned events = 0; code == ERR_OK && ungetc(getc(from), from) != EOF; events++) {
        if (!copy_event(extract, from)) {
            code = error_set(err, ERR_IO, "%s has an incomplete event", path);
        } else if (events % EVENTS_PER_CHECK == 0) {
            rebuild_run_lives(run);
            code = rebuild_run_check(run, err);
        }
    }
    if (ferror(from))
        code = error_set(err, ERR_IO, "%s: %s", path, strerror(errno));
    fclose(from);
    return code;
}

static enum error_code copy_files(struct rebuild_run *run, const struct save_parts *parts,
                                  struct extract *extract, struct error *err)
{
    char(*files)[LOG_FILE_BYTES] = NULL;
    unsigned count = 0, i = 0;
    enum error_code code = log_files_list(parts->own, &files, &count, err);

    while (code == ERR_OK && i < count && strcmp(files[i], parts->list[0].file) != 0)
        i++;
    for (; code == ERR_OK && i < count; i++)
        code = copy_file(run, extract, files[i], err);
    free(files);
    return code;
}

enum error_code binlog_write_raw(struct rebuild_run *run, const struct save_parts *parts,
                                 const struct save_place *place, const struct errant *errant,
                                 uint64_t *written, struct error *err)
{
    struct extract extract = {.errant = errant};
    char path[PATH_MAX];
    enum error_code code;
    int fd;

    snprintf(path, sizeof path, "%s/" BINLOG_RAW_FILE, place->dir);
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 || !(extract.to = fdopen(fd, "w"))) {
        error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
        io_close(&fd);
        return ERR_IO;
    }
    fputs(MAGIC, extract.to);
    code = copy_files(run, parts, &extract, err);
    if (code == ERR_OK && (fflush(extract.to) != 0 || ferror(extract.to) || fsync(fd) != 0))
        code = error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
    fclose(extract.to);
    unlink(place->events);
    *written = extract.transactions;
    return code == ERR_OK ? code : error_prefix(err, "cannot save this node's errant transactions");
}
