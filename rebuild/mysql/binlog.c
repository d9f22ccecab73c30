/* This server's errant transactions, as mysqlbinlog or mariadb-binlog reads it from the binary log. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/private.h"
#include "common/base/quote.h"
#include "db/peer_tls.h"
#include "rebuild/mysql/rebuild.h"

#define POLL_US 500000u

/* An option file for mysqlbinlog in memory: a password on a command line is for all to see. -1: none. */
static int make_options(const struct rebuild_run *run, bool mariadb)
{
    const struct db_settings *settings = &run->settings->database;
    char user[DB_TEXT_BYTES], password[QUOTE_BYTES];
    struct text tls = {0};
    int fd = memfd_create("options", MFD_CLOEXEC);

    if (fd < 0)
        return -1;
    quote_print(password, quote_add, QUOTE_MYSQL_OPTION, settings->replication_password);
    query_other_user(settings, user, sizeof user);
    peer_tls_for_program(settings, mariadb, &tls);
    /* one that all may write is not read */
    if (tls.failed || fchmod(fd, 0600) != 0 ||
        dprintf(fd, "[client]\nprotocol=tcp\nhost=%s\nport=%u\nuser=%s\npassword=%s\n%s%s", settings->host,
                settings->port, QUOTED(MYSQL_OPTION, user), password,
                /* a replica's log may have a number twice (db/mysql/mariadb_own.c) */
                mariadb ? "loose-skip-gtid-strict-mode\n" : "", tls.data) < 0)
        io_close(&fd);
    text_free(&tls);
    explicit_bzero(password, sizeof password);
    return fd;
}

/* "#261231 13:00:00 server id 1  end_log_pos 4 ...". Rows follow "###", and their statements "#Q>". */
static bool is_event_header(const char *line)
{
    int length = 0;

    sscanf(line, "#%*u %*u:%*u:%*u server id %*u end_log_pos %n", &length);
    return length > 0;
}

/* The event that ends there is in the file, behind `from`, and the file ends with a whole statement. */
static bool was_read_to_end(const struct save_place *place, off_t from, uint64_t end)
{
    static const char delimiter[] = "/*!*/;\n";
    FILE *file = fopen(place->events, "re");
    char *line = NULL, wanted[64];
    size_t room = 0;
    ssize_t length;
    bool found = false, whole = false;

    snprintf(wanted, sizeof wanted, " end_log_pos %" PRIu32 " ", (uint32_t)end);
    if (file)
        fseeko(file, from, SEEK_SET);
    while (file && (length = getline(&line, &room, file)) > 0) {
        found = found || (is_event_header(line) && strstr(line, wanted));
        whole = found && length >= (ssize_t)sizeof delimiter - 1 &&
                strcmp(line + length - (sizeof delimiter - 1), delimiter) == 0;
    }
    free(line);
    if (file)
        fclose(file);
    return whole;
}

/* Runs it to its end; growth of its file is progress. */
static enum error_code run_binlog(struct rebuild_run *run, struct save_place *place,
                                  const struct save_part *part, const char *const *argv, int options,
                                  struct error *err)
{
    const struct run_order order = {.argv = argv,
                                    .in = RUN_NULL,
                                    .out = place->events_fd,
                                    .err = RUN_KEPT,
                                    .third = options,
                                    .kept_file = place->log_fd};
    struct run program;
    const struct run_result *result = &program.result;
    off_t from = lseek(place->events_fd, 0, SEEK_END);
    bool ended = false;
    enum error_code code = run_start(&program, &order, err);

    while (code == ERR_OK && !ended) {
        struct stat st;
        code =
            rebuild_run_wait_until(run, program.child.pidfd, POLLIN, clock_now_us() + POLL_US, &ended, err);
        if (fstat(place->events_fd, &st) == 0)
            rebuild_run_progress(run, (uint64_t)st.st_size, 0);
    }
    if (code == ERR_OK)
        run_finish(&program);
    run_stop(&program);
    if (code != ERR_OK || result->status == 0)
        return code;
    /* it stops at the first event behind `end`, and there is none */
    if (part->torn && result->status == 1 && was_read_to_end(place, from, part->end))
        return ERR_OK;
    if (result->status == 127) /* as in a shell: it could not be executed */
        return error_set(err, ERR_IO,
                         "cannot save this node's errant transactions: there is no program %s; install it, "
                         "or name it in rebuild.mysqlbinlog",
                         argv[0]);
    return error_set(err, ERR_IO, "cannot save this node's errant transactions: %s %s: %s", argv[0],
                     result->how, PRIVATE(result->cause));
}

static enum error_code copy_parts(struct rebuild_run *run, const struct save_parts *parts,
                                  struct save_place *place, const struct errant *errant, struct error *err)
{
    bool mariadb = errant->kind == POSITION_GTID_LIST;
    const char *named = run->settings->rebuild.mysqlbinlog;
    const char *program = named[0] ? named : mariadb ? "mariadb-binlog" : "mysqlbinlog";
    const char *option = "--defaults-file=/dev/fd/3";
    char start[64], stop[64], include[ERRANT_TEXT_BYTES + 32] = "--include-gtids=";
    int options = make_options(run, mariadb);
    enum error_code code = ERR_OK;

    if (options < 0)
        return error_set(err, ERR_IO, "no option file for mysqlbinlog: %s", strerror(errno));
    if (!mariadb)
        errant_format(errant, include + strlen(include), ERRANT_TEXT_BYTES);
    for (unsigned i = 0; code == ERR_OK && i < parts->count; i++) {
        const struct save_part *part = &parts->list[i];
        const char *const of_mysql[] = {
            program,    option, "--read-from-remote-server", "--verbose", "--to-last-log", include,
            part->file, NULL};
        const char *const of_mariadb[] = {
            program, option, "--read-from-remote-server", "--verbose", start, stop, part->file, NULL};
        snprintf(start, sizeof start, "--start-position=%" PRIu64, part->first);
        snprintf(stop, sizeof stop, "--stop-position=%" PRIu64, part->end);
        code = run_binlog(run, place, part, mariadb ? of_mariadb : of_mysql, options, err);
    }
    close(options);
    return code;
}

/* How many of the wanted transactions the file names. */
static uint64_t count_transactions(const struct save_place *place, const struct errant *errant)
{
    FILE *file = fopen(place->events, "re");
    char *line = NULL;
    size_t room = 0;
    uint64_t count = 0;

    while (file && getline(&line, &room, file) > 0) {
        uint32_t domain, server;
        uint64_t sequence;
        const char *at;
        if (errant->kind == POSITION_GTID_SET)
            count += strncmp(line, "SET @@SESSION.GTID_NEXT= '", 26) == 0 && line[26] != 'A';
        else if (is_event_header(line) && (at = strstr(line, "\tGTID ")) &&
                 sscanf(at, "\tGTID %" SCNu32 "-%" SCNu32 "-%" SCNu64, &domain, &server, &sequence) == 3)
            count += errant_has_item(errant, domain, server, sequence);
    }
    free(line);
    if (file)
        fclose(file);
    return count;
}

enum error_code binlog_write(struct rebuild_run *run, const struct save_parts *parts,
                             struct save_place *place, const struct errant *errant, uint64_t *written,
                             struct error *err)
{
    if (parts->raw)
        return binlog_write_raw(run, parts, place, errant, written, err);
    TRY(copy_parts(run, parts, place, errant, err));
    *written = count_transactions(place, errant);
    return ERR_OK;
}

void binlog_explain(struct text *text, const struct save_parts *parts, const struct errant *errant)
{
    bool mariadb = errant->kind == POSITION_GTID_LIST;

    if (parts->raw)
        text_add(text, "\nmysqlbinlog was not installed. Run this first, on a machine that has it:\n"
                       "    mysqlbinlog --verbose " BINLOG_RAW_FILE " >transactions.sql\n");
    text_add(text,
             "\n"
             "transactions.sql contains them as %s read them from the binary log, from\n",
             mariadb ? "mariadb-binlog" : "mysqlbinlog");
    for (unsigned i = 0; i < parts->count; i++)
        if (mariadb)
            text_add(text, "    %s, position %" PRIu64 " to %" PRIu64 "\n", parts->list[i].file,
                     parts->list[i].first, parts->list[i].end);
        else
            text_add(text, "    %s and the files after it\n", parts->list[i].file);
    text_add(text,
             "\n"
             "To review them: each changed row appears in comment lines that begin with \"###\":\n"
             "    grep '^###' transactions.sql\n"
             "To replay some of them on the primary, after reviewing each one:\n"
             "    %s\n"
             "They may conflict with what was written since; nothing checks that for you. Each keeps its "
             "GTID%s.\n",
             mariadb ? "LC_ALL=C grep -av gtid_seq_no part-of-transactions.sql | mariadb"
                     : "mysql < part-of-transactions.sql",
             mariadb ? " in the comments only" : "");
}
