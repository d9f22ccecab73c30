/* Reads a server's own transactions in its binary log, for mariadb_own.c. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "db/mysql/mariadb.h"

/* ---- statements ---- */

static const char *after_word(const char *text, const char *word)
{
    size_t length = strlen(word);

    return strncasecmp(text, word, length) == 0 && !isalnum((unsigned char)text[length]) &&
                   text[length] != '_'
               ? text + length
               : NULL;
}

/* Blanks and comments; not those that a server executes. */
static const char *skip_blanks_and_comments(const char *text)
{
    for (;;) {
        const char *end = NULL;
        if (isspace((unsigned char)*text))
            end = text + 1;
        else if (*text == '#' || (strncmp(text, "--", 2) == 0 && isspace((unsigned char)text[2])))
            end = text + strcspn(text, "\n");
        else if (strncmp(text, "/*", 2) == 0 && text[2] != '!' && strncmp(text + 2, "M!", 2) != 0)
            end = strstr(text + 2, "*/") ? strstr(text + 2, "*/") + 2 : NULL;
        if (!end)
            return text;
        text = end;
    }
}

bool mariadb_changes_no_data(const char *statement)
{
    static const char *const on_tables[] = {"ANALYZE", "OPTIMIZE", "REPAIR"};
    const char *rest;

    /* SHOW BINLOG EVENTS: "use `shop`; ANALYZE TABLE t" */
    if (strncmp(statement, "use `", 5) == 0) {
        statement += 5;
        while (*statement && (*statement != '`' || statement[1] == '`'))
            statement += *statement == '`' ? 2 : 1;
        if (strncmp(statement, "`; ", 3) != 0)
            return false;
        statement += 3;
    }
    statement = skip_blanks_and_comments(statement);
    if (after_word(statement, "FLUSH"))
        return true;
    for (size_t i = 0; i < sizeof on_tables / sizeof on_tables[0]; i++) {
        rest = after_word(statement, on_tables[i]);
        if (rest) /* ANALYZE UPDATE ... updates */
            return after_word(skip_blanks_and_comments(rest), "TABLE") ||
                   after_word(skip_blanks_and_comments(rest), "TABLES");
    }
    return false;
}

/* ---- the log ---- */

/* Reading more in one probe would look like a hang. */
#define EVENTS_MAX 200000u

struct reader {
    struct mariadb_scan *scan;
    unsigned events;
    uint64_t found; /* the newest of the scan's transactions so far */
    bool open;      /* its statement comes next */
};

static void watch_for_gap(struct mariadb_scan *scan, uint32_t server, uint64_t sequence)
{
    if (mariadb_own_number(server) != mariadb_own_number(scan->last.server)) {
        if (!scan->gap && sequence > scan->taken)
            scan->gap = scan->taken;
        scan->taken = 0;
    } else if (server == scan->last.server && sequence > scan->before && !scan->taken) {
        scan->taken = sequence;
    }
}

static void read_event(void *context, MYSQL_ROW row)
{
    struct reader *reader = context;
    struct mariadb_scan *scan = reader->scan;
    const char *type = row[2] ? row[2] : "", *info = row[5] ? row[5] : "";
    const char *gtid = strcmp(type, "Gtid") == 0 ? strstr(info, "GTID ") : NULL;
    unsigned domain, server;
    unsigned long long sequence;

    reader->events++;
    if (reader->open && (strcmp(type, "Query") != 0 || !mariadb_changes_no_data(info)))
        scan->changes = true;
    reader->open = false;
    if (!gtid || sscanf(gtid, "GTID %u-%u-%llu", &domain, &server, &sequence) != 3 ||
        domain != scan->last.domain)
        return;
    watch_for_gap(scan, server, sequence);
    if (server != scan->last.server || sequence <= scan->before || sequence > scan->last.sequence)
        return;
    reader->open = true;
    reader->found = sequence;
    scan->changes = scan->changes || gtid != info; /* "BEGIN GTID ...": rows, or several statements */
}

/* "bin.000009" is followed by "bin.000010". */
static void next_file(struct mariadb_log_place *place)
{
    char *dot = strrchr(place->file, '.');

    if (dot)
        snprintf(dot, sizeof place->file - (size_t)(dot - place->file), ".%06lu",
                 strtoul(dot + 1, NULL, 10) + 1);
    place->position = 4;
}

enum error_code mariadb_scan_log(struct session *session, const struct mariadb_log_place *from,
                                 const struct mariadb_log_place *now, struct mariadb_scan *scan,
                                 struct error *err)
{
    struct reader reader = {.scan = scan};

    for (struct mariadb_log_place at = *from;; next_file(&at)) {
        char position[32], limit[16];

        snprintf(position, sizeof position, "%llu", (unsigned long long)at.position);
        snprintf(limit, sizeof limit, "%u", EVENTS_MAX - reader.events);
        TRY(session_ask_rows(session, STATEMENT_LOG_EVENTS, ARGUMENTS(at.file, position, limit), read_event,
                             &reader, err));
        if (reader.events >= EVENTS_MAX)
            return error_set(err, ERR_REFUSED, "more than %u events since the last probe", EVENTS_MAX);
        if (strcmp(at.file, now->file) == 0)
            break;
    }
    scan->changes = scan->changes || reader.open || reader.found != scan->last.sequence;
    return ERR_OK;
}

static void note_place(void *context, MYSQL_ROW row)
{
    struct mariadb_log_place *place = context;

    if (row[0] && row[1] && strcasecmp(row[0], "Binlog_snapshot_file") == 0)
        snprintf(place->file, sizeof place->file, "%s", row[1]);
    else if (row[0] && row[1])
        place->position = strtoull(row[1], NULL, 10);
}

enum error_code mariadb_log_place(struct session *session, struct mariadb_log_place *out, struct error *err)
{
    memset(out, 0, sizeof *out);
    return session_ask_rows(session, STATEMENT_LOG_PLACE, NO_ARGUMENTS, note_place, out, err);
}
