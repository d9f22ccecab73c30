#include "backup/postgres/kept.h"

#include <dirent.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/postgres/history.h"
#include "backup/postgres/restore.h"
#include "common/base/file.h"
#include "common/base/note.h"

#define SEGMENT_NAME_LENGTH 24

static bool path_matches(const char *pattern, const char *path)
{
    return fnmatch(pattern, path, FNM_PATHNAME) == 0;
}

static bool is_segment(const char *name)
{
    return strspn(name, "0123456789ABCDEF") == SEGMENT_NAME_LENGTH;
}

static unsigned major_of(const char *datadir)
{
    char text[16];

    note_read(SPRINTF("%s/PG_VERSION", datadir), text, sizeof text);
    return (unsigned)strtoul(text, NULL, 10);
}

/* At least what data_in and remove_old of postgresql-receive take. */
enum local_keep pg_keep(const char *datadir, const char *relative, const struct stat *facts)
{
    const char *name = basename(relative);
    unsigned major;
    bool kept = true;

    if (strcmp(relative, "pg_wal") == 0)
        return KEEP_LOG_FOLDER;
    if (path_matches("pg_tblspc/*", relative))
        return KEEP_TABLESPACE;
    if (path_matches("pg_tblspc/*/*", relative)) /* another version's server may share the place */
        kept = sscanf(name, "PG_%u_", &major) == 1 && major == major_of(datadir);
    else if (path_matches("pg_wal/*", relative))
        kept = is_segment(name) || path_matches("*.history", name) || path_matches("archive_status", name) ||
               path_matches("summaries", name);
    else if (path_matches("pg_*", relative))
        kept = S_ISDIR(facts->st_mode) && !path_matches("pg_log", name) && !path_matches("pg_hba*", name) &&
               !path_matches("pg_ident*", name);
    else if (path_matches("*", relative))
        kept = path_matches("base", name) || path_matches("global", name) ||
               path_matches("PG_VERSION", name) || path_matches("backup_label", name);
    return kept ? KEEP_IT : KEEP_NOT;
}

static enum error_code begin_restore(struct pg_restore *restore, struct error *err)
{
    const char *directory = restore->order->directory;

    restore->format.major = major_of(directory);
    restore->until = history_end(&restore->order->until);
    if (chdir(directory) != 0)
        return pg_restore_failed("enter", directory, err);
    TRY(pg_replay_find_programs(restore, err));
    return pg_replay_read_control(restore, err);
}

/* With a control file of its own, this server only adds to the WAL, and the data directory's would replay that. */
static enum error_code copy_control_file(struct error *err)
{
    struct text old = {0};
    enum error_code code = ERR_OK;

    /* It may be the only one left, so there is a whole one at every moment. */
    if (file_read(PG_CONTROL_FILE, &old, NULL) != ERR_OK || old.size == 0)
        code = pg_restore_failed("read", PG_CONTROL_FILE, err);
    else if (file_replace(PG_CONTROL_FILE,
                          &(struct file_order){.data = old.data, .size = old.size, .mode = 0600},
                          NULL) != ERR_OK)
        code = pg_restore_failed("copy", PG_CONTROL_FILE, err);
    text_free(&old);
    return code;
}

enum error_code pg_prove(const struct restore_order *order, struct error *err)
{
    struct pg_restore restore = {.order = order, .kept = PG_KEPT_PROVE};

    TRY(begin_restore(&restore, err));
    TRY(copy_control_file(err));
    TRY(pg_replay(&restore, err));
    return pg_places_sync(&restore, err);
}

/* An undo that was not carried out has taken it beyond its position's. */
static uint32_t find_timeline(void)
{
    DIR *folder = opendir("pg_wal");
    const struct dirent *entry;
    uint32_t newest = 1, timeline;

    if (!folder)
        return newest;
    while ((entry = readdir(folder)))
        if (is_segment(entry->d_name) && sscanf(entry->d_name, "%8" SCNx32, &timeline) == 1)
            newest = MAX(newest, timeline);
    closedir(folder);
    return newest;
}

/* The server takes the first timeline that has no history file. */
static enum error_code skip_timelines(struct pg_restore *restore, struct error *err)
{
    struct text text = {0};
    enum error_code code = ERR_OK;

    restore->until.timeline = find_timeline();
    for (uint32_t timeline = pg_restore_new_timeline(restore) - 1;
         code == ERR_OK && timeline > restore->until.timeline; timeline--) {
        text_clear(&text);
        history_write(&(struct position){0}, timeline, &text);
        code = pg_restore_write(SPRINTF("pg_wal/%08" PRIX32 ".history", timeline), &text, err);
    }
    text_free(&text);
    return code;
}

enum error_code pg_revive(const struct restore_order *order, bool proved, struct text *advice,
                          struct error *err)
{
    struct pg_restore restore = {.order = order, .kept = PG_KEPT_REVIVE};

    (void)proved, (void)advice;
    TRY(begin_restore(&restore, err));
    TRY(skip_timelines(&restore, err));
    TRY(pg_replay(&restore, err));
    return pg_places_sync(&restore, err);
}
